"""Who may close its account with allowances, and what becomes of them."""

from __future__ import annotations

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


def test_nobody_leaves_before_the_cycle_is_closed(bench: AllowanceBench) -> None:
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCOUNT_IN_USE


def test_what_was_banked_lapses_with_the_account(bench: AllowanceBench) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    assert (bench.cycle().flows.banked, bench.cycle().flows.lapsed) == (6, 0)
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCEPTED
    assert (bench.cycle().flows.banked, bench.cycle().flows.lapsed) == (0, 6)
    assert not bench.has_holding("ann")


def test_a_member_leaves_between_two_cycles_of_one_barrier(bench: AllowanceBench) -> None:
    """The cycle closes, the account does, and only then the next cycle may open."""
    bench.accept(bench.closing(), leaving(bench, "ann"))
    bench.barrier()
    assert not bench.has_holding("ann")
    bench.refuse(bench.part("ann", 1, 2), Verdict.UNKNOWN_PARTY)


def test_who_was_left_out_of_the_next_cycle_may_leave_in_it(bench: AllowanceBench) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    bench.accept(bench.part("dan", 3, 2))
    days = ("2024-01-01", "2024-01-31")
    assert bench.by_claim(bench.opening(allocation(Basis.STATED, 3), 2, *days)) == Verdict.ACCEPTED
    assert bench.cycle(2).flows.carried == 6
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCEPTED
    assert (bench.cycle(2).flows.carried, bench.cycle().flows.lapsed) == (0, 6)


def test_who_owes_allowances_or_has_sold_what_it_carried_stays(bench: AllowanceBench) -> None:
    bench.accept(bench.closing())
    bench.barrier()
    assert bench.by_claim(leaving(bench, "bob")) == Verdict.ACCOUNT_IN_USE
    bench.accept(bench.gift("ann", "dan", 1))
    assert bench.by_claim(leaving(bench, "ann")) == Verdict.ACCOUNT_IN_USE
