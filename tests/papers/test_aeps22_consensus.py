"""Claims of [AEPS22], section 3.3, about consensus between microgrids, and their limits.

Microgrids 2 to 4 are delegates, 2 leads first, and 2 and 3 sell. Leaders solve the stand-in day;
real replicas of SDBFT run in the simulator. Our copy gives neither times nor prices, so outcomes
are compared, and messages exactly.
"""

import json
from collections.abc import Collection

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.core.codec import encode
from gridpact.core.model import Verdict
from gridpact.markets.microgrid.io.days import standin_window
from gridpact.papers.aeps22.byzantine.alterations import (
    first_costs,
    gains,
    sale_prices,
    with_chosen_plans,
    with_moved_money,
    with_wasted_surplus,
)
from gridpact.papers.aeps22.byzantine.clearing import (
    ACCEPTED,
    DIFFERS,
    MISSING,
    Market,
    Result,
    market_of,
)
from gridpact.papers.aeps22.byzantine.ledger import Hour, Submission, clear_hour, grind_proof
from gridpact.papers.aeps22.byzantine.messages import PROTOCOLS, decide_block
from gridpact.papers.aeps22.byzantine.rounds import (
    HARDENED,
    PAPER,
    PROFILES,
    REFUSED,
    Case,
    count_committed_results,
    simulate_round,
)

both_profiles = pytest.mark.parametrize("profile", PROFILES)


@pytest.fixture(scope="module")
def market() -> Market:
    return market_of(standin_window())


@pytest.fixture(scope="module")
def right(market: Market) -> Result:
    return market.solve()


# Case 1: a bad follower


@both_profiles
@pytest.mark.parametrize("case", [Case("dead", dead="mg3"), Case("silent", silent="mg3")])
def test_a_silent_follower_does_not_block_a_commit(
    market: Market, right: Result, profile: str, case: Case
) -> None:
    """Two signatures of three are enough. Source: section 3.3, case 1."""
    played = simulate_round(market, profile, case)
    assert (played.leaders, played.decided) == (("mg2",), encode(right))


@both_profiles
def test_a_follower_that_calls_for_the_next_leader_does_not_block_a_commit(
    market: Market, right: Result, profile: str
) -> None:
    """The others check its request before they follow it. Source: section 3.3."""
    decided = simulate_round(market, profile, Case("refuses", refusing="mg3"))
    assert decided.verdicts == {"mg3": REFUSED, "mg4": ACCEPTED}
    assert (decided.leaders, decided.decided) == (("mg2",), encode(right))


# Case 2: a bad leader


@both_profiles
def test_the_next_delegate_solves_again_for_a_dead_leader(
    market: Market, right: Result, profile: str
) -> None:
    """Source: section 3.3, case 2."""
    played = simulate_round(market, profile, Case("dead", dead="mg2"))
    assert (played.leaders, played.decided) == (("mg3",), encode(right))


@both_profiles
def test_a_leader_that_moves_money_from_its_rival_is_refused(
    market: Market, right: Result, profile: str
) -> None:
    """It lowers the price of the other seller and raises its own. Source: section 3.3, case 2."""
    forged = with_moved_money(right, "mg2", "mg3", 10)
    before, after = sale_prices(market, right), sale_prices(market, forged)
    assert after["mg2"] > before["mg2"]
    assert after["mg3"] == pytest.approx(0.9 * before["mg3"])
    played = simulate_round(market, profile, Case("moves money", forged=forged))
    assert played.verdicts == {"mg3": "transfers wrong", "mg4": "transfers wrong"}
    assert (played.leaders, played.decided) == (("mg2", "mg3"), encode(right))


@both_profiles
def test_mutant_without_validation_commits_a_tampered_result(
    market: Market, right: Result, profile: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def trusting(self: Market, data: bytes, known: Collection[str]) -> str:
        return ACCEPTED

    monkeypatch.setattr(Market, "validate", trusting)
    forged = with_moved_money(right, "mg2", "mg3", 10)
    played = simulate_round(market, profile, Case("moves money", forged=forged))
    assert (played.leaders, played.decided) == (("mg2",), encode(forged))


def test_a_worse_plan_for_the_rival_alone_is_refused(market: Market, right: Result) -> None:
    """Costs and transfers match the plan and the others would gain 309 USD; the bound fails."""
    forged = with_wasted_surplus(market, right, "mg3")
    change = {name: gain - gains(right, right)[name] for name, gain in gains(right, forged).items()}
    assert change == pytest.approx({"mg1": 309, "mg2": 309, "mg3": -927, "mg4": 309}, abs=1)
    assert market.validate(encode(forged), ["mg2"]) == "alone gap too wide"


def test_delegates_reject_duplicate_and_forged_bids(market: Market, right: Result) -> None:
    def validate(names: list[str], *bids: int) -> str:
        chosen = [right.bids[index] for index in bids]
        return market.validate(encode(Result(names, chosen, right.certificate)), [])

    assert (
        validate(["mg1", "mg1"], 0, 0) == validate(["mg1"], 0, 1) == "bids and bidders do not match"
    )
    assert validate(["mg1", "mg2"], 1, 1) == validate(["mg1", "mg9"], 0, 1) == "a bid is forged"
    assert market.validate(b"", []) == "unreadable"


# Omitted bids


@both_profiles
@pytest.mark.parametrize("left_out", ["mg1", "mg3"])
def test_bids_that_only_the_leader_knows_can_be_left_out(
    market: Market, profile: str, left_out: str
) -> None:
    """Here bids go only to the leader. Nobody notices that the bid of microgrid 1 is
    missing, and only microgrid 3 notices its own. Under our rules, its rejection is outvoted.
    """
    forged = market.solve(left_out)
    played = simulate_round(market, profile, Case("left out", forged=forged, bids_with_leader=True))
    assert (played.leaders, played.decided) == (("mg2",), encode(forged))


@both_profiles
def test_bids_that_all_know_cannot_be_left_out(market: Market, right: Result, profile: str) -> None:
    played = simulate_round(market, profile, Case("left out", forged=market.solve("mg1")))
    assert played.verdicts == {"mg3": MISSING, "mg4": MISSING}
    assert (played.leaders, played.decided) == (("mg2", "mg3"), encode(right))


def test_leaving_out_its_rival_gains_a_leader_nothing(market: Market, right: Result) -> None:
    """All lose: the rival 2,276 USD over the day, the others 14 each."""
    honest, without = gains(right, right), gains(right, market.solve("mg3"))
    lost = {name: honest[name] - without[name] for name in honest}
    assert lost == pytest.approx({"mg1": 13.7, "mg2": 13.7, "mg3": 2275.5, "mg4": 13.7}, abs=0.1)


# Remaining manipulations by a leader


@both_profiles
def test_a_leader_can_choose_among_plans_of_the_same_cost(
    market: Market, right: Result, profile: str
) -> None:
    """Our followers accept any optimal plan, so the leader can choose the first-hour part
    of equal-cost plans, by which that hour is settled. It gains 47 USD in this hour through a
    better price than its rival's, the daily cost is unchanged, and every delegate signs.
    """
    chosen = with_chosen_plans(market, right, "mg2")
    played = simulate_round(market, profile, Case("chooses", forged=chosen))
    assert (played.leaders, played.decided) == (("mg2",), encode(chosen))
    before, after = sale_prices(market, right), sale_prices(market, chosen)
    assert after["mg2"] > before["mg2"]
    assert after["mg3"] < before["mg3"]
    paid = first_costs(market, right)["mg2"] - first_costs(market, chosen)["mg2"]
    assert paid == pytest.approx(46.7, abs=1)
    assert gains(right, chosen) == pytest.approx(gains(right, right), abs=1e-6)


@both_profiles
def test_followers_that_solve_again_reject_chosen_plans(
    market: Market, right: Result, profile: str
) -> None:
    chosen = with_chosen_plans(market, right, "mg2")
    played = simulate_round(market, profile, Case("chooses", forged=chosen, solves_again=True))
    assert played.verdicts == {"mg3": DIFFERS, "mg4": DIFFERS}
    assert (played.leaders, played.decided) == (("mg2", "mg3"), encode(right))


def test_an_equivocating_leader_forks_only_followers_that_accept_both_results(
    market: Market, right: Result
) -> None:
    """Each of the two results is optimal, but only one equals a follower's own solution."""
    chosen = with_chosen_plans(market, right, "mg2")
    assert count_committed_results(PAPER, right, chosen) == 2
    assert count_committed_results(PAPER, right, chosen, market.solve_and_compare) == 1
    assert count_committed_results(HARDENED, right, chosen) == 1


def test_forks_after_late_messages_are_outside_the_paper_s_assumption() -> None:
    """Section 2.2 assumes synchrony."""
    words = ["lab", "consensus", "sdbft", "--profile", "paper", "--seeds", "7:10", "--json"]
    report = json.loads(CliRunner().invoke(app, words).stdout)
    assert report["violations"] == []
    assert {finding["property"] for finding in report["outside_model"]} == {
        "state machine agreement"
    }


# On a ledger


def first_transfers(result: Result) -> dict[str, float]:
    """Return each microgrid's first-hour transfer under a result, in currency."""
    nano = result.certificate.first_transfer_nano
    return {name: amount / 1e9 for name, amount in zip(result.bidders, nano, strict=True)}


def test_a_ledger_clears_all_bids_as_soon_as_one_sender_does(market: Market, right: Result) -> None:
    lacking, whole = market.solve("mg3"), Submission("validator-2", right)
    named = Submission("validator-1", lacking, ("mg3",))
    silent = clear_hour(market, [Submission("validator-1", lacking), named])
    assert silent == Hour(
        [Verdict.CLEARING_SHAPE_WRONG, Verdict.ACCEPTED], first_transfers(lacking)
    )
    for order in ((named, whole), (whole, named)):
        assert clear_hour(market, order) == Hour([Verdict.ACCEPTED] * 2, first_transfers(right))


def test_a_ledger_rejects_moved_money_and_accepts_chosen_plans(
    market: Market, right: Result
) -> None:
    moved = Submission("validator-1", with_moved_money(right, "mg2", "mg3", 10))
    chosen = grind_proof(market, with_chosen_plans(market, right, "mg2"), right)
    sent = [moved, Submission("validator-1", chosen), Submission("validator-2", right)]
    hour = clear_hour(market, sent)
    assert hour.verdicts == [Verdict.CLEARING_TRANSFERS_WRONG, *[Verdict.ACCEPTED] * 2]
    assert hour.transfers == first_transfers(chosen)


# Cost of a block


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize("delegates", [3, 4, 10, 31])
def test_messages_follow_the_formulas(protocol: str, delegates: int) -> None:
    """O(K) for SDBFT and O(K^2) for PBFT. Source: section 2.2."""
    block = decide_block(protocol, delegates, b"block")
    assert block.messages == block.formula
    others = delegates - 1
    assert (
        block.formula
        == {
            "our reading of SDBFT": 3 * others,
            "PBFT": others + others**2 + delegates * others,
            "SDBFT, hardened": others * (1 + 3 * delegates + others),
        }[protocol]
    )


def test_fewer_messages_save_hardly_any_time_among_four_delegates(
    market: Market, right: Result
) -> None:
    """The paper expects SDBFT to be faster than PBFT. Both wait for three messages of 10 ms; the
    hardened profile waits for twice delta, 100 ms, in place of one of them.
    """
    paper, pbft, hardened = (decide_block(name, 4, encode(right)).took_ms for name in PROTOCOLS)
    assert 30 < paper < 40
    assert pbft == pytest.approx(paper, abs=1)
    assert hardened == pytest.approx(paper + 90, abs=2)


def test_the_command_refuses_options_of_other_studies() -> None:
    for option in (["--seeds", "3"], ["--day", "day.json"]):
        result = CliRunner().invoke(app, ["lab", "study", "byzantine", *option])
        assert result.exit_code != 0
        assert f"omit {option[0]}" in str(result.exception) + result.output
