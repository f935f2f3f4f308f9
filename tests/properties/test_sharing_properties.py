"""No sharing key allocates more than a meter consumes, or more in total than was fed in.

Mutants with one fault must fail the same checks.
"""

from collections.abc import Callable, Sequence

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gridpact.core.model import SlotPrices
from gridpact.ledger.days.types import Participation, Share
from gridpact.markets.sharing.allocation import Allocation, Community
from gridpact.markets.sharing.market import price_of
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules

Split = Callable[[SharingRules, Sequence[str], Sequence[int], Sequence[int]], Allocation]
Case = tuple[SharingRules, list[str], list[int], list[int]]
ENERGY = st.integers(0, 2**31 - 1) | st.integers(0, 12)


@st.composite
def cases(draw: st.DrawFn) -> Case:
    """Draw meters, their energies, and rules with any sharing key."""
    count = draw(st.integers(1, 6))
    meters = [f"m{number}" for number in range(count)]
    key = draw(st.sampled_from(SharingKey))
    shares = []
    if key not in (SharingKey.DYNAMIC, SharingKey.PRIORITY):
        for plant in meters if key is SharingKey.PAIRS else [""]:
            cuts = sorted(draw(st.lists(st.integers(0, 10**6), min_size=count, max_size=count)))
            for meter, low, high in zip(meters, [0, *cuts], cuts, strict=False):
                shares.append(Share(meter, plant, 0, ALWAYS_S, high - low))
    members = [
        Participation(
            meter, 0, ALWAYS_S, draw(st.sampled_from([1, 33, 100])), draw(st.integers(0, 2))
        )
        for meter in meters
    ]
    fed_in, taken = (draw(st.lists(ENERGY, min_size=count, max_size=count)) for _ in range(2))
    return SharingRules(key, MIDDLE, members, shares), meters, fed_in, taken


def split(
    rules: SharingRules, meters: Sequence[str], fed_in: Sequence[int], taken: Sequence[int]
) -> Allocation:
    return Community(rules, meters).split(0, fed_in, taken)


def violations(case: Case, allocation: Allocation) -> set[str]:
    """Return the properties that an allocation violates."""
    rules, _, fed_in, taken = case
    wrong = set()
    if any(
        not 0 <= part <= whole for part, whole in zip(allocation.allocated_wh, taken, strict=True)
    ):
        wrong.add("more than taken")
    if any(
        not 0 <= part <= whole for part, whole in zip(allocation.shared_wh, fed_in, strict=True)
    ):
        wrong.add("more than fed in")
    if sum(allocation.allocated_wh) != sum(allocation.shared_wh):
        wrong.add("lost")
    if rules.key in (SharingKey.DYNAMIC, SharingKey.PRIORITY, SharingKey.STATIC_THEN_DYNAMIC):
        parts = [
            sum(
                wh * participation.percent // 100
                for wh, participation in zip(energy, rules.participations, strict=True)
            )
            for energy in (fed_in, taken)
        ]
        if sum(allocation.allocated_wh) != min(parts):
            wrong.add("less than possible")
    return wrong


@given(cases())
def test_every_wh_has_two_sides_and_nobody_gets_too_much(case: Case) -> None:
    assert violations(case, split(*case)) == set()


def _without_limit(
    rules: SharingRules, meters: Sequence[str], fed_in: Sequence[int], taken: Sequence[int]
) -> Allocation:
    """Mutant that allocates a share even if it is not consumed."""
    return Allocation([sum(fed_in) // len(meters)] * len(meters), list(fed_in))


def _each_rounded(
    rules: SharingRules, meters: Sequence[str], fed_in: Sequence[int], taken: Sequence[int]
) -> Allocation:
    """Mutant that rounds every share down independently."""
    whole = min(sum(fed_in), sum(taken))
    allocated = [whole * wh // max(1, sum(taken)) for wh in taken]
    return Allocation(allocated, [whole * wh // max(1, sum(fed_in)) for wh in fed_in])


@pytest.mark.parametrize(
    ("twin", "seen"), [(_without_limit, "more than taken"), (_each_rounded, "lost")]
)
def test_mutants_are_caught(twin: Split, seen: str) -> None:
    meters = ["a", "b", "c"]
    members = [Participation(meter, 0, ALWAYS_S, 100, 1) for meter in meters]
    case = (SharingRules(SharingKey.DYNAMIC, MIDDLE, members, []), meters, [10, 0, 0], [2, 3, 8])
    assert seen in violations(case, twin(*case))
    assert violations(case, split(*case)) == set()


PRICE = st.integers(0, 400_000)


def losers(price: int | None, tariff: SlotPrices) -> set[str]:
    """Return the sides that would be better off with the grid tariff."""
    if price is None:
        return set()
    sides = set()
    if price < tariff.feed_in_micro_per_kwh:
        sides.add("who feeds in")
    if price + tariff.network_fee_micro_per_kwh > tariff.retail_micro_per_kwh:
        sides.add("who takes")
    return sides


@given(st.builds(SlotPrices, PRICE, st.integers(-100_000, 400_000), PRICE), PRICE | st.just(MIDDLE))
def test_nobody_loses_by_the_price(tariff: SlotPrices, agreed: int) -> None:
    rules = SharingRules(SharingKey.DYNAMIC, agreed, [], [])
    price = price_of(rules, tariff)
    assert losers(price, tariff) == set()
    room = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    assert (price is None) == (room <= tariff.feed_in_micro_per_kwh)


@pytest.mark.parametrize(("agreed", "loser"), [(50_000, "who feeds in"), (290_000, "who takes")])
def test_a_price_as_agreed_would_make_losers(agreed: int, loser: str) -> None:
    """The mutant uses the agreed price without clamping it to the tariff band."""
    assert losers(agreed, SlotPrices(300_000, 80_000, 20_000)) == {loser}
