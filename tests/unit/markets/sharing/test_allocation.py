"""A community's participation factors and shares over time, and inconsistent rules."""

import pytest

from gridpact.ledger.days.types import Participation, Share
from gridpact.markets.sharing.allocation import Allocation, Community
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules, rule_problems

METERS = ["a", "b", "sun"]


def rules(
    key: SharingKey = SharingKey.DYNAMIC,
    participations: list[Participation] | None = None,
    shares: list[Share] | None = None,
) -> SharingRules:
    return SharingRules(key, MIDDLE, participations or [], shares or [])


def share(
    meter: str, ppm: int, plant: str = "", since_s: int = 0, until_s: int = ALWAYS_S
) -> Share:
    return Share(meter, plant, since_s, until_s, ppm)


def test_surplus_is_split_in_proportion_to_feed_in() -> None:
    community = Community(rules(), ["a", "sun", "wind"])
    result = community.split(0, [0, 3_000, 1_000], [2_000, 0, 0])
    assert result == Allocation([2_000, 0, 0], [0, 1_500, 500])


def test_a_factor_counts_for_both_registers_and_rounds_down() -> None:
    half = [Participation("a", 0, ALWAYS_S, 50, 1), Participation("sun", 0, ALWAYS_S, 33, 1)]
    result = Community(rules(participations=half), METERS).split(0, [0, 0, 1_000], [101, 900, 0])
    # 330 of 1,000 Wh for needs of 50 and 900
    assert result == Allocation([17, 313, 0], [0, 0, 330])


def test_participation_ends_with_its_last_moment() -> None:
    member = [Participation("a", 100, 200, 100, 1)]
    community = Community(rules(participations=member), METERS)
    allocated = {
        at: community.split(at, [0, 0, 10], [10, 0, 0]).allocated_wh[0] for at in range(0, 301, 50)
    }
    assert allocated == {0: 0, 50: 0, 100: 10, 150: 10, 200: 0, 250: 0, 300: 0}


def test_shares_change_over_time_in_any_order_of_queries() -> None:
    over_time = [share("a", 500_000, until_s=100), share("a", 100_000, since_s=100)]
    community = Community(rules(SharingKey.STATIC, shares=over_time), METERS)
    allocated = [
        community.split(at, [0, 0, 100], [99, 0, 0]).allocated_wh[0] for at in (0, 100, 99)
    ]
    assert allocated == [50, 10, 50]


def test_every_key_reads_its_own_terms() -> None:
    members = [Participation("a", 0, ALWAYS_S, 100, 2), Participation("b", 0, ALWAYS_S, 100, 1)]
    fed_in, taken = [0, 0, 100], [80, 60, 0]
    halves = [share("a", 500_000), share("b", 100_000)]
    pairs = [share("a", 200_000, "sun"), share("b", 800_000, "sun")]
    result = {
        key: Community(rules(key, members, shares), METERS).split(0, fed_in, taken).allocated_wh[:2]
        for key, shares in (
            (SharingKey.DYNAMIC, []),
            (SharingKey.STATIC, halves),
            (SharingKey.STATIC_THEN_DYNAMIC, halves),
            (SharingKey.PRIORITY, []),
            (SharingKey.PAIRS, pairs),
        )
    }
    assert result == {
        SharingKey.DYNAMIC: [57, 43],
        SharingKey.STATIC: [50, 10],
        SharingKey.STATIC_THEN_DYNAMIC: [65, 35],
        SharingKey.PRIORITY: [40, 60],
        SharingKey.PAIRS: [20, 60],
    }


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        (
            rules(
                participations=[Participation("a", 0, 9, 50, 1), Participation("a", 8, 20, 50, 1)]
            ),
            "participation of a is given twice",
        ),
        (rules(participations=[Participation("a", 9, 9, 50, 1)]), "participation of a"),
        (rules(SharingKey.STATIC, shares=[share("a", 1), share("a", 1)]), "share of a is given"),
        (
            rules(SharingKey.STATIC, shares=[share("a", 600_000), share("b", 500_000)]),
            "shares sum to 1100000 ppm",
        ),
        (
            rules(SharingKey.PAIRS, shares=[share("a", 600_000, "p"), share("b", 500_000, "p")]),
            "shares of p sum to 1100000 ppm",
        ),
        (rules(SharingKey.PAIRS, shares=[share("a", 1)]), "name the plant of each share"),
        (rules(SharingKey.STATIC, shares=[share("a", 1, "p")]), "leave the plants out"),
    ],
)
def test_rules_that_do_not_fit_together_are_named(wrong: SharingRules, words: str) -> None:
    (problem,) = map(str, rule_problems(wrong))
    assert words in problem


def test_shares_may_follow_each_other_up_to_the_whole() -> None:
    later = [share("a", 10**6, until_s=5), share("b", 10**6, since_s=5), share("b", 0, until_s=5)]
    assert rule_problems(rules(SharingKey.STATIC, shares=later)) == []
