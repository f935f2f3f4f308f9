"""Allocation of allowances, hand-calculated for the two households of `carbon_harness`.

Ann used 2,000 Wh and emitted 576,978,022 ug; Bob used 200 Wh, generated 900 and emitted 8,000,000.
"""

import msgspec
import pytest
from tests.support.allowance_harness import RULES, UNIT_UG, AllowanceBench, allocation
from tests.support.ledger_harness import LENGTH_S, SLOT, TARIFF

from gridpact.core.model import Phase, Verdict
from gridpact.ledger.allowances.types import Basis, Emissions

TODAY = "2023-11-14"
NEXT = ("2023-11-15", "2023-11-30")
TRACED = msgspec.structs.replace(RULES, emissions=Emissions.USED)


@pytest.fixture
def bench() -> AllowanceBench:
    bench = AllowanceBench(rules=TRACED)
    bench.trade_a_day()
    return bench


def read_allocations(bench: AllowanceBench, cycle: int = 1) -> dict[str, int]:
    """Return each member's allocation after checking the public total."""
    by_member = {name: bench.holding(name).flows.allocated for name in ("ann", "bob")}
    assert sum(by_member.values()) == bench.cycle(cycle).flows.allocated
    return by_member


@pytest.mark.parametrize(
    ("basis", "budget", "rate", "expected"),
    [
        (Basis.EQUAL, 21, 0, {"ann": 11, "bob": 10}),
        (Basis.USE, 1_000, 400_000, {"ann": 80, "bob": 8}),
        (Basis.OUTPUT, 1_000, 400_000, {"ann": 0, "bob": 36}),
        (Basis.HISTORY, 1_000, 900, {"ann": 51, "bob": 0}),
        (Basis.USE, 44, 400_000, {"ann": 40, "bob": 4}),
    ],
)
def test_allocation_by_energy_or_emissions_of_the_reference_days(
    bench: AllowanceBench, basis: Basis, budget: int, rate: int, expected: dict[str, int]
) -> None:
    how = allocation(basis, budget, rate, TODAY, TODAY)
    assert bench.by_claim(bench.opening(how, 1, *NEXT)) == Verdict.ACCEPTED
    assert read_allocations(bench) == expected


def test_reference_days_must_be_final(bench: AllowanceBench) -> None:
    how = allocation(Basis.HISTORY, 100, 900, TODAY, NEXT[0])
    assert bench.by_claim(bench.opening(how, 1, *NEXT)) == Verdict.DAYS_NOT_FINAL


def test_declared_emissions_can_be_the_historical_basis() -> None:
    """95 % of 40 and of 4 allowances; the reference days must be those of the last cycle."""
    bench = AllowanceBench("ann", "bob")
    bench.accept(bench.opening(allocation(Basis.EQUAL, 80), 1, TODAY, TODAY))
    bench.barrier()
    bench.accept(bench.emitted("ann", 40 * UNIT_UG), bench.emitted("bob", 4 * UNIT_UG))
    bench.accept(bench.verification())
    bench.barrier()
    bench.accept(bench.closing())
    bench.barrier()
    other = allocation(Basis.HISTORY, 100, 950, TODAY, NEXT[0])
    assert bench.by_claim(bench.opening(other, 2, *NEXT)) == Verdict.ALLOCATION_WRONG
    how = allocation(Basis.HISTORY, 100, 950, TODAY, TODAY)
    assert bench.by_claim(bench.opening(how, 2, *NEXT)) == Verdict.ACCEPTED
    assert read_allocations(bench, 2) == {"ann": 38, "bob": 3}


def test_stated_allocations_must_sum_to_the_budget(bench: AllowanceBench) -> None:
    bench.accept(bench.part("ann", 3), bench.part("ann", 5), bench.part("bob", 2))
    short = bench.opening(allocation(Basis.STATED, 8), 1, *NEXT)
    assert bench.by_claim(short) == Verdict.ALLOCATION_WRONG
    whole = bench.opening(allocation(Basis.STATED, 7), 1, *NEXT)
    assert bench.by_claim(whole) == Verdict.ACCEPTED
    assert read_allocations(bench) == {"ann": 5, "bob": 2}


def test_traced_emissions_need_a_market_with_carbon_rules() -> None:
    bench = AllowanceBench()
    markets = [msgspec.structs.replace(market, carbon=None) for market in bench.genesis.markets]
    bench.application.rules.markets.update({market.market: market for market in markets})
    bench.refuse(bench.rules(TRACED, "other"), Verdict.SCHEME_WRONG)
    bench.accept(bench.rules(RULES, "other"))


def test_cycle_can_be_verified_once_its_last_day_is_reached(bench: AllowanceBench) -> None:
    """A tariff for a later day is not enough, but a final slot of that day is."""
    later_s = SLOT + 50 * LENGTH_S
    later = msgspec.structs.replace(TARIFF, billing_day="2023-12-01")
    bench.accept(bench.opening(allocation(Basis.EQUAL, 2), 1, TODAY, "2023-11-30"))
    bench.barrier()
    bench.accept(bench.tariff(later, first_s=later_s))
    bench.barrier()
    assert bench.by_claim(bench.verification()) == Verdict.DAYS_NOT_FINAL
    bench.move(Phase.OPEN, first_s=later_s)
    bench.walk(Phase.DELIVERED, first_s=later_s)
    for member in ("ann", "bob"):
        bench.accept(bench.batch(member, [0], sender=f"{member}.meter", first_s=later_s))
    bench.walk(Phase.FINAL, first_s=later_s)
    assert bench.by_claim(bench.verification()) == Verdict.ACCEPTED
    assert bench.holding("ann").duty.emitted_ug == 576_978_022
