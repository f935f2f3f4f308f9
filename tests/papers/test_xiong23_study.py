"""Claims of [XIONG23], section 5.2, about elections and latency, and their limits.

Our copy gives no delays or volumes, so single numbers cannot match; each test states what
it compares and how close. All runs are seeded and give the same numbers everywhere. "(N)" marks
what our copy does not show but its formulas give, as computed before this code existed.
"""

from random import Random

import pytest
from tests.support.searches import search, seeds, sized

from gridpact.consensus.raft import Profile, Timing, raft, weighted_raft
from gridpact.consensus.raft.protocol import WEIGHTED_RAFT, RaftProtocol
from gridpact.consensus.state_machine import Propose
from gridpact.lab.simulator import Violation
from gridpact.lab.simulator.timed.replicas import US_PER_MS, begin, record_decisions, world_of
from gridpact.papers.xiong23.consensus.attacks import (
    PAPER,
    REQUESTS,
    TWO_SIDES,
    favouring_leader,
    forgetful_voter,
    restless_voter,
    silent_leader,
    two_sides,
    vote_request,
)
from gridpact.papers.xiong23.consensus.elections import (
    HARDENED_RANK,
    PAPER_RANDOM,
    PAPER_RANK,
    WAN_MS,
    plain_elections,
    sweep_point,
    weighted_elections,
    winners,
)
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.consensus.rounds import (
    EQUAL,
    NEAR_US,
    ROUNDS,
    WIDE_US,
    WeightMajority,
    by_score,
    decide_round,
    draw_rtts_us,
    plain_rounds,
    time_saved,
    weighted_rounds,
)
from gridpact.papers.xiong23.consensus.savings import (
    EPOCH_FAULTS,
    EQUAL_US,
    FLEXIBLE,
    LEADER,
    NO_PART,
    SEEDS,
    Mean,
    correlation_point,
    crash_savings,
    epoch_kind,
    savings,
    season_of,
)
from gridpact.papers.xiong23.consensus.savings import PAPER as BY_SCORE

POINT = 0.01
"""One hundredth of plain Raft's time."""


@pytest.fixture(scope="module")
def near() -> dict[str, Mean]:
    return savings(NEAR_US)


@pytest.fixture(scope="module")
def wide() -> dict[str, Mean]:
    return savings(WIDE_US)


# Elections


@seeds(1, 3)
def test_three_participants_share_all_weighted_elections(seed: int) -> None:
    """With our fitted volumes and seeds 0 to 2, only 1, 2 and 5 win, and 1 wins more than half.

    Source: section 5.2.1, table 4, with gamma = 0.
    """
    won = winners(weighted_elections(season_of(seed)))
    assert won["p01"] + won["p02"] + won["p05"] == 200
    assert won["p01"] > 100
    assert min(won["p02"], won["p05"]) >= 20


def test_plain_elections_are_about_equal() -> None:
    """Chi-squared of 200 elections over 30 stays below 58.3, its 99.9th percentile for 29 degrees
    of freedom; seed 0. Source: section 5.2.1, table 3.
    """
    won = winners(plain_elections(0))
    assert sum(won.values()) == 200
    mean = 200 / len(NAMES)
    assert sum((count - mean) ** 2 / mean for count in won.values()) < 58.3
    assert min(won.values()) >= 1


# Times


def test_plain_rounds_always_take_as_long() -> None:
    """Source: section 5.2.2, "the intermediate node is unchanged"."""
    rounds = plain_rounds(draw_rtts_us(0, WIDE_US)[LEADER], LEADER, ROUNDS)
    assert len(set(rounds)) == 1
    assert len(rounds[0].credited) == 15


@pytest.mark.parametrize("leader", ["p01", "p02", "p05"])
def test_weighted_rounds_fluctuate_and_fall(leader: str) -> None:
    """The intermediate node changes; the last 50 rounds are no slower than the first 50, and the
    place of the intermediate node falls from 13 to 15 down to 11. Source: figures 1 to 3.
    """
    rounds = weighted_rounds(season_of(0), draw_rtts_us(0, WIDE_US)[leader], leader, by_score)
    times = [entry.time_us for entry in rounds]
    assert len(set(times)) >= 3
    assert sum(times[-50:]) <= sum(times[:50])
    assert 13 <= len(rounds[0].credited) <= 15
    assert len(rounds[-1].credited) == 11
    assert rounds[0].credited[-1] != rounds[-1].credited[-1]


@pytest.mark.parametrize("leader", ["p01", "p02", "p05"])
def test_total_time_falls_behind_plain_in_all_three_scenarios(leader: str) -> None:
    """Source: figures 4 to 6, tables 5 to 7."""
    rtts_us = draw_rtts_us(0, WIDE_US)[leader]
    weighted = weighted_rounds(season_of(0), rtts_us, leader, by_score)
    plain = plain_rounds(rtts_us, leader, ROUNDS)
    shares = [time_saved(weighted[:count], plain[:count]) for count in (50, 100, 150, 200)]
    assert shares == sorted(shares)
    assert shares[-1] > 5 * POINT


def test_equal_delays_save_nothing() -> None:
    """(N) The saving is exactly 0 under every weighting; 3 seeds."""
    assert {mean.mean for mean in savings(EQUAL_US, 3).values()} == {0.0}


def test_weights_save_time_with_the_fitted_delays(near: dict[str, Mean]) -> None:
    """The manual's figure, over 40 seeds. The delays are fitted, so it is no evidence for 5.2.3."""
    assert near[BY_SCORE].mean == pytest.approx(0.091, abs=0.1 * POINT)


def test_wider_delays_save_more(wide: dict[str, Mean]) -> None:
    """13.6 % (N); here 13.8 % with a standard error of 1.3, 40 seeds."""
    assert wide[BY_SCORE].mean == pytest.approx(0.138, abs=0.1 * POINT)
    assert abs(wide[BY_SCORE].mean - 0.136) < wide[BY_SCORE].error


def test_counting_thirteen_saves_nearly_as_much(
    near: dict[str, Mean], wide: dict[str, Mean]
) -> None:
    """10.9 % (N), without its delays; here 8.2 % and 12.4 %, on both sides of it, 40 seeds.

    Drawn evenly, the 12th of 29 replies lies 3/30 of the range before the 15th: 9.0 and 13.3 %.
    """
    assert near[FLEXIBLE].mean == pytest.approx(0.082, abs=0.1 * POINT)
    assert wide[FLEXIBLE].mean == pytest.approx(0.124, abs=0.1 * POINT)
    assert abs(near[FLEXIBLE].mean - 0.090) < 2 * near[FLEXIBLE].error
    assert abs(wide[FLEXIBLE].mean - 0.133) < 2 * wide[FLEXIBLE].error


def test_most_of_the_saving_comes_from_the_participation_score(near: dict[str, Mean]) -> None:
    """Ours: 2.2 % of 9.1 % are left without it; bounded weights that change by epoch save 4.0 %
    (9 of 30 may crash) and 2.6 % (13 may).
    """
    assert near[NO_PART].mean == pytest.approx(0.022, abs=0.1 * POINT)
    bounded = [near[epoch_kind(faulty)].mean for faulty in EPOCH_FAULTS]
    assert bounded == pytest.approx([0.040, 0.026], abs=0.1 * POINT)


# Cases in which weights increase latency


def test_heavy_members_far_away_are_slower() -> None:
    """-11 % (N) without the participation term; here -7.6 % with leader 1, -9.0 % with leader 13,
    40 seeds. With the term it stays a saving.
    """
    first = correlation_point(1.0)
    assert first.correlation > 0.999
    assert first.without_part.mean == pytest.approx(-0.076, abs=0.1 * POINT)
    assert first.with_part.mean > 0
    light = correlation_point(1.0, leader="p13")
    assert light.without_part.mean == pytest.approx(-0.090, abs=0.1 * POINT)


@search
def test_savings_fall_as_heavy_members_move_away() -> None:
    """Ours: five correlations, with 10 seeds at full size."""
    points = [correlation_point(wanted, sized(3, 10)) for wanted in (-1.0, -0.5, 0.0, 0.5, 1.0)]
    shares = [point.without_part.mean for point in points]
    assert shares == sorted(shares, reverse=True)
    assert shares[0] > 5 * POINT > 0 > shares[-1]


def test_after_the_heaviest_crash_it_is_slower() -> None:
    """(N) slower; here -4.2 % for ten rounds, until the live followers have gained weight."""
    assert SEEDS == 40
    by_span = crash_savings()
    assert by_span["100 rounds before"].mean > 5 * POINT
    assert by_span["10 rounds after"].mean == pytest.approx(-0.042, abs=0.1 * POINT)
    assert by_span["100 rounds after"].mean < 3 * POINT


# Real replicas


def test_the_round_model_matches_real_replicas() -> None:
    """With 30 replicas on the sampled links and the weights of a late round, the leader commits at
    the exact microsecond that the model predicts, both plain and weighted.
    """
    rtts_us = draw_rtts_us(0, WIDE_US)
    season = season_of(0)
    seats = dict.fromkeys(
        weighted_rounds(season, rtts_us[LEADER], LEADER, by_score)[-1].credited, 70000000
    )
    patient = Timing(one_way_ms=1000)
    for weights, rules in (
        (by_score(season.boards[-1], seats, ROUNDS), weighted_raft(Profile.HARDENED, patient)),
        (EQUAL, raft(Profile.HARDENED, patient)),
    ):
        world = world_of(
            RaftProtocol("raft", lambda *_, rules=rules: rules),
            weights,
            one_way_us=lambda source, target: rtts_us[source].get(target, 0) // 2,
            disk_us=0,
        )
        begin(world)
        leader = world.leader()
        assert leader is not None
        world.run(world.now_us + 10**6)
        began_us, decisions = world.now_us, record_decisions(world)
        world.step(leader, Propose(1, b"entry"))
        world.run(began_us + 10**6)
        even_rtts_us = {name: us // 2 * 2 for name, us in rtts_us[leader.name].items()}
        model = decide_round(even_rtts_us, weights, leader.name, WeightMajority())
        assert model is not None
        first = decisions[0]
        assert (first.host, first.at_us) == (leader, began_us + model.time_us)


@search
def test_the_rank_timeout_is_fast_near_and_elects_nobody_far() -> None:
    """105 against 165 ms on a LAN, never at 40 to 100 ms one way (N).

    Here 30 members, seeds 0 to 4: 108 and 150 to 180 ms at 1 ms; far away no election in ten
    seconds, while random timeouts and hardened ranks always elect. Source: eq. (7).
    """
    lan = sweep_point((0.75, 1.25), seeds=5)
    assert lan.median_ms[PAPER_RANK] == pytest.approx(107, abs=1)
    assert 150 < lan.median_ms[PAPER_RANDOM] < 180
    assert lan.median_ms[HARDENED_RANK] < lan.median_ms[PAPER_RANK]
    count = sized(2, 5)
    wan = sweep_point(WAN_MS, seeds=count)
    assert wan.elected == {PAPER_RANK: 0, PAPER_RANDOM: count, HARDENED_RANK: count}


def test_few_members_with_fast_links_may_still_elect() -> None:
    """Ours: with 5 members at 40 to 100 ms, seeds 0 to 19, the paper's timeout elects sometimes."""
    wan = sweep_point(WAN_MS, members=5, seeds=20)
    assert 0 < wan.elected[PAPER_RANK] < 10
    assert wan.elected[HARDENED_RANK] == 20


# One Byzantine member


@pytest.mark.parametrize("attack", TWO_SIDES)
def test_one_equivocating_member_forks_weighted_raft(attack: str) -> None:
    """Section 6 leaves this to later work. Among five, one equivocating leader or voter suffices.

    Among four equal members it cannot form a second majority, but with twice the weight it can.
    """
    if "4 equal" in attack:
        assert two_sides(WEIGHTED_RAFT, *TWO_SIDES[attack])[0] == 1
    else:
        with pytest.raises(Violation, match="state machine agreement"):
            two_sides(WEIGHTED_RAFT, *TWO_SIDES[attack])


def test_a_voter_that_forgets_lets_a_decision_be_contradicted() -> None:
    with pytest.raises(Violation, match="state machine agreement"):
        forgetful_voter(WEIGHTED_RAFT)


def test_a_leader_that_ignores_its_clients_is_never_replaced() -> None:
    assert silent_leader(WEIGHTED_RAFT) == (0, 0)


def test_a_disruptive_candidate_halts_only_the_paper_s_profile() -> None:
    assert restless_voter(PAPER, vote_request)[0] == 0
    assert restless_voter(WEIGHTED_RAFT, vote_request)[:2] == (REQUESTS, 0)


def test_a_leader_can_steer_participation_scores_to_its_allies() -> None:
    """Signatures prove that acknowledgements were sent, but not their order of arrival."""
    honest, favoured = favouring_leader(draw_rtts_us(0, NEAR_US)[LEADER], LEADER)
    assert favoured == 100.0
    assert honest < 10


def test_links_are_drawn_once_for_both_directions() -> None:
    rtts_us = draw_rtts_us(7, NEAR_US)
    source, target = Random(1).sample(NAMES, 2)
    assert rtts_us[source][target] == rtts_us[target][source]
    assert min(rtts_us[source].values()) >= NEAR_US[0]
    assert max(rtts_us[source].values()) <= NEAR_US[1]
    assert US_PER_MS * 30 == sum(NEAR_US) // 2 == sum(WIDE_US) // 2
