"""Claims of [WANG24], section 4.2, about malicious delegates, and the reading they need."""

import json
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.ledger.settlement import composite_score
from gridpact.papers.claims import Verdict
from gridpact.papers.page import Study
from gridpact.papers.wang24.claims import CLAIMS
from gridpact.papers.wang24.delegates.reputation import (
    DELEGATES,
    NODES,
    Rules,
    malicious_share,
)
from gridpact.papers.wang24.delegates.study import (
    BANNED,
    LITERAL,
    NO_BAN,
    NO_BAN_BY_LOT,
    PLAIN,
    QUEUE,
    SEATED,
    SEATED_NO_BAN,
    SEATED_NO_BAN_BY_LOT,
    SEATED_PLAIN,
    SOON,
    DelegateResults,
    simulate,
)

SEEDS = 7


@pytest.fixture(scope="module")
def study() -> DelegateResults:
    return simulate(SEEDS)


def test_the_share_stays_below_half_where_banned_nodes_are_honest_again(
    study: DelegateResults,
) -> None:
    """Source: "has not exceeded 50% in 24 consensus times"; for bans of up to 12 rounds."""
    assert study.shares[SOON].max() < 0.5
    assert study.worst[0] < study.worst[-1]
    for banned in (1, 12):
        shares = [malicious_share(Rules(banned, heals=True), seed) for seed in range(SEEDS)]
        assert np.median(shares, axis=0).max() < 0.5


def test_in_plain_dpos_the_share_keeps_growing(study: DelegateResults) -> None:
    """Source: figure 3, except for its start, where both rules elect nodes without a history."""
    median = study.median(PLAIN)
    assert (np.diff(median) >= 0).all()
    assert median[-1] > 0.9
    assert abs(median[0] - study.median(SOON)[0]) < 0.05


def test_nodes_that_turn_for_good_outnumber_the_honest_ones(study: DelegateResults) -> None:
    """From round 17 on no election helps: at 10 % a round, about 25 of 150 nodes are honest."""
    assert NODES * 0.9**17 < DELEGATES / 2 + 0.1
    once = np.median([malicious_share(Rules(1), seed) for seed in range(SEEDS)], axis=0)
    assert 15 <= np.flatnonzero(once >= 0.5)[0] + 1 <= 18
    assert study.median(LITERAL)[-1] > 0.5


def test_if_only_seated_delegates_turn_the_score_keeps_their_share_below_half(
    study: DelegateResults,
) -> None:
    """The score does so even without bans, unlike a lottery or plain DPoS."""
    assert study.median(SEATED).max() < 0.5
    assert study.median(SEATED_NO_BAN).max() < 0.5
    assert study.median(SEATED_NO_BAN_BY_LOT)[-1] > 0.5
    assert study.median(SEATED_PLAIN)[-1] > 0.9


@pytest.mark.parametrize(
    ("variant", "verdict"), [(SEATED, "shape only"), (LITERAL, "cannot be known")]
)
def test_one_reading_of_permanent_malice_cannot_refute_figure_3(
    study: DelegateResults, variant: str, verdict: str
) -> None:
    shares = {name: {"median": study.median(name)} for name in study.shares}
    shares[SEATED] = shares[variant]
    results = {"delegates": Study("delegates", "", "", [], {"shares": shares}, [])}
    (claim,) = [claim for claim in CLAIMS if "permanently" in claim.claim]
    assert claim.answer(results).verdict == verdict


def test_bans_of_proposers_alone_come_too_late(study: DelegateResults) -> None:
    """Source: 3.3.2: losing a slot brings a ban, and an empty queue starts an election."""
    assert study.median(QUEUE)[8] > 0.5


def test_figure_3_is_not_called_reproduced_because_a_lottery_passes_too(
    study: DelegateResults,
) -> None:
    highest = {variant: shares.max() for variant, shares in study.shares.items()}
    results = {"delegates": Study("delegates", "", "", [], {"highest": highest}, [])}
    (claim,) = [claim for claim in CLAIMS if "delegates stay below half for" in claim.claim]
    finding = claim.answer(results)
    assert finding.verdict == Verdict.SHAPE
    assert "the control passes" in finding.gap


def test_without_bans_the_ledgers_score_holds_malicious_nodes_back(
    study: DelegateResults, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A lottery does not, and neither does the study once the ledger's scores are all 0."""
    assert study.median(NO_BAN)[9] < 0.2
    assert study.median(NO_BAN_BY_LOT)[9] > 0.5
    monkeypatch.setattr(composite_score, "floor_divide", lambda *_: 0)
    assert malicious_share(Rules(), seed=0)[9] > 0.5


def test_the_command_writes_a_page(tmp_path: Path) -> None:
    arguments = ["lab", "study", "delegates", "--seeds", "2", "--out", str(tmp_path)]
    result = CliRunner().invoke(app, arguments)
    assert result.exit_code == 0, result.output
    assert PLAIN in result.output
    content = json.loads((tmp_path / "study.json").read_text(encoding="utf-8"))
    assert len(content["claims"]) == 1
    assert content["halves_fork"] == {"paper": False, "hardened": False}
    assert str(BANNED) in content["worst"]
    refused = CliRunner().invoke(app, ["lab", "study", "delegates", "--day", "day.json"])
    assert refused.exit_code != 0
