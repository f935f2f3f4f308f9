"""Claims of [XIONG23], section 5.1, about contracts, penalties and their distribution.

Our copy lacks the tables of volumes and prices, so the tests check the paper's qualitative
statements on a short season.
"""

import json
from functools import cache
from pathlib import Path

import msgspec
import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.core.model import LineKind
from gridpact.markets.bilateral.rules import DEFAULT_RULES, PAPER_RULES, BilateralRules
from gridpact.papers.xiong23.consensus.market import DEFAULTERS, NAMES
from gridpact.papers.xiong23.contracts import study
from gridpact.papers.xiong23.contracts.incentives import (
    OUR_RULES,
    WASHERS,
    joint_default,
    mean_score,
)
from gridpact.papers.xiong23.contracts.season import Season, agree, simulate_season

ROUNDS = 8


@cache
def season() -> Season:
    return simulate_season(PAPER_RULES, rounds=ROUNDS)


def test_only_those_who_default_pay_penalties() -> None:
    """Source: 5.1, below table 2."""
    settled = season().settled
    payers = {name for name in NAMES if settled.sum_nano(name, LineKind.FINE)}
    assert payers == set(DEFAULTERS)
    assert sum(settled.sum_nano(name, LineKind.DAMAGES) for name in NAMES) == 0


def test_fines_go_to_the_others_in_full() -> None:
    """Source: 4.3.3 and (34)."""
    settled = season().settled
    fines = sum(settled.sum_nano(name, LineKind.FINE) for name in NAMES)
    assert fines < 0
    assert sum(settled.sum_nano(name, LineKind.FINE_SHARE) for name in NAMES) == -fines


def test_credit_grows_ever_slower_with_compliance_and_falls_after_a_default() -> None:
    """Source: 5.3.1, figure 7."""
    credit = [day["p01"] for day in season().credit]
    steps = [after - before for before, after in zip([0, *credit], credit, strict=False)]
    assert steps[0] > steps[3] > steps[7] > 0
    default, kept = season().credit[-1]["p17"], season().credit[-2]["p17"]
    assert default == pytest.approx(0.7 * kept, abs=1e-4)  # whole Wh


def test_a_joint_default_without_credit_is_free_under_both_readings_but_not_our_rules() -> None:
    """10 kWh at .55: losses of 1.60 and 1.50, and a tenth on top. Source: (32)-(33), epsilon."""
    assert joint_default(PAPER_RULES, 0) == 0
    assert joint_default(DEFAULT_RULES, 0) == pytest.approx(3.41)
    assert joint_default(PAPER_RULES, 50) == 100
    assert joint_default(study.MULTIPLIED_RULES, 0) == 0
    assert joint_default(study.MULTIPLIED_RULES, 50) == pytest.approx(50 * (1.60 + 1.50))


def test_wash_trading_lowers_other_scores_only_without_a_cap() -> None:
    """A member sells itself as much as all others trade. Ours."""
    capped = msgspec.structs.replace(DEFAULT_RULES, scored_pair_wh=500_000)

    def others_lose(rules: BilateralRules) -> float:
        washed = agree(*WASHERS, 10_000_000, 550_000)
        alone = simulate_season(rules, rounds=ROUNDS).settled
        beside = simulate_season(rules, lambda agreed: [*agreed, washed], rounds=ROUNDS).settled
        return mean_score(alone) - mean_score(beside)

    assert others_lose(capped) < 1
    assert others_lose(OUR_RULES) > 10


def test_the_study_judges_the_papers_rules(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        study, "simulate_season", lambda rules: simulate_season(rules, rounds=ROUNDS)
    )
    monkeypatch.setattr(study, "cheats", list)
    done = call("lab", "study", "contracts", "--out", tmp_path / "out", "--json")
    assert done.code == 0, done.err
    claims = {claim["name"]: claim for claim in done.json["claims"]}
    assert claims["participants that pay penalties"]["ours"] == "17 and 29"
    assert study.is_rising(done.json["fine_shares_nano"])
    assert len(json.loads((tmp_path / "out" / "study.json").read_text())["participants"]) == 30
    # Under our own rules the fine would be smaller, because it scales with the loss.
    row = json.loads((tmp_path / "out" / "study.json").read_text())["participants"][16]
    lost_points = season().credit[-2]["p17"] - season().credit[-1]["p17"]
    assert float(row["fine"]) == pytest.approx(-lost_points, abs=0.01)
    errors = json.loads((tmp_path / "out" / "study.json").read_text())["limit_errors"]
    assert errors == {"ours": 0, "control": 5}
    assert "Generators on the last day" in (tmp_path / "out" / "index.html").read_text("utf-8")
    assert call("lab", "study", "contracts", "--seeds", 2).code == 2
