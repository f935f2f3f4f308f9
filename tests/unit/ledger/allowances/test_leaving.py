"""Account closure with allowances: when it is allowed and how the allowances are booked."""

import pytest
from tests.support.allowance_harness import UNIT_UG, AllowanceBench, allocation
from tests.support.ledger_harness import Signed

from gridpact.core.model import Verdict
from gridpact.ledger.allowances.types import Basis
from gridpact.ledger.rules.transactions import CloseAccount, Kind


@pytest.fixture
def bench() -> AllowanceBench:
    """Ann has banked 6 of 10 allowances, Bob owes 2 beside his 5."""
    bench = AllowanceBench("ann", "bob", "dan")
    bench.accept(bench.part("ann", 10), bench.part("bob", 5))
    bench.accept(bench.opening(allocation(Basis.STATED, 15)))
    bench.barrier()
    bench.accept(bench.emitted("ann", 4 * UNIT_UG), bench.emitted("bob", 7 * UNIT_UG))
    bench.accept(bench.verification())
    bench.barrier()
    bench.accept(bench.surrender("ann", 4), bench.surrender("bob", 5))
    return bench


def leaving(bench: AllowanceBench, member: str) -> Signed:
    return bench.write("operator", Kind.CLOSE_ACCOUNT, CloseAccount(member, 0))


def test_account_cannot_close_before_the_cycle_closes(bench: AllowanceBench) -> None:
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCOUNT_IN_USE


def test_banked_allowances_lapse_on_account_closure(bench: AllowanceBench) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    assert (bench.cycle().flows.banked, bench.cycle().flows.lapsed) == (6, 0)
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCEPTED
    assert (bench.cycle().flows.banked, bench.cycle().flows.lapsed) == (0, 6)
    assert not bench.has_holding("ann")


def test_a_member_leaves_between_two_cycles_of_one_barrier(bench: AllowanceBench) -> None:
    """Within one barrier the cycle closes, then the account, and then the next cycle opens."""
    bench.accept(bench.closing(), leaving(bench, "ann"))
    bench.barrier()
    assert not bench.has_holding("ann")
    bench.refuse(bench.part("ann", 1, 2), Verdict.UNKNOWN_PARTY)


def test_member_without_an_allocation_can_leave_during_the_cycle(bench: AllowanceBench) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    bench.accept(bench.part("dan", 3, 2))
    days = ("2024-01-01", "2024-01-31")
    assert bench.by_claim(bench.opening(allocation(Basis.STATED, 3), 2, *days)) == Verdict.ACCEPTED
    assert bench.cycle(2).flows.carried == 6
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCEPTED
    assert (bench.cycle(2).flows.carried, bench.cycle().flows.lapsed) == (0, 6)


def test_member_that_owes_or_has_sold_carried_allowances_cannot_leave(
    bench: AllowanceBench,
) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    assert bench.by_claim(leaving(bench, "bob")) == Verdict.ACCOUNT_IN_USE
    bench.accept(bench.gift("ann", "dan", 1))
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCOUNT_IN_USE
