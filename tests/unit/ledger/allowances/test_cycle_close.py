"""The end of a cycle under each policy; every number is worked out by hand."""

from __future__ import annotations

import msgspec
import pytest
from tests.support.allowance_harness import PERSONAL, RULES, UNIT_UG, AllowanceBench, allocation

from gridpact.core.model import Side, Verdict
from gridpact.ledger.allowances.types import AllowanceStatement, Basis, Emissions, SchemeRules

PARTS = {"ann": 10, "bob": 10, "dan": 10}
EMITTED = {"ann": 16, "bob": 4, "dan": 7}
"""In allowances."""


def verified(rules: SchemeRules, **emitted_ug: int) -> AllowanceBench:
    """A cycle of three members whose emissions are known."""
    bench = AllowanceBench(*PARTS, rules=rules)
    bench.accept(*(bench.part(name, quantity) for name, quantity in PARTS.items()))
    bench.accept(bench.opening(allocation(Basis.STATED, 30)))
    bench.barrier()
    for name, units in EMITTED.items():
        bench.accept(bench.emitted(name, emitted_ug.get(name, units * UNIT_UG)))
    bench.accept(bench.verification())
    bench.barrier()
    return bench


def closed(bench: AllowanceBench) -> dict[str, AllowanceStatement]:
    assert bench.by_claim(bench.closing()) == Verdict.ACCEPTED
    return {name: bench.statement(name) for name in PARTS}


def rules(**changes: int) -> SchemeRules:
    return msgspec.structs.replace(RULES, **changes)


def test_holding_is_not_surrendering() -> None:
    """Bob has enough and does nothing: all that is due is missing, and what he has stays his."""
    end = closed(verified(RULES))
    assert [end[name].missing for name in PARTS] == [16, 4, 7]
    assert end["bob"].fine_nano == 4 * 1_000 * 1_000
    assert (end["bob"].flows.banked, end["bob"].owed) == (10, 4)


def test_cancelling_covers_no_emissions() -> None:
    bench = verified(RULES)
    bench.accept(bench.cancellation("bob", 4))
    end = closed(bench)["bob"]
    assert (end.flows.cancelled, end.flows.surrendered, end.missing) == (4, 0, 4)


def test_personal_accounts_pay_those_who_use_less() -> None:
    """Ann lacks 6 at 7; Bob has 6 left, Dan 3, so they share 42 as 28 and 14."""
    personal = msgspec.structs.replace(PERSONAL, emissions=Emissions.STATED, fine_micro=7)
    bench = verified(personal)
    before = {name: bench.account(name)[0] for name in PARTS}
    end = closed(bench)
    assert [end[name].flows.surrendered for name in PARTS] == [10, 4, 7]
    gained = [bench.account(name)[0] - before[name] for name in PARTS]
    assert gained == [-42_000, 28_000, 14_000]
    assert bench.system("fund") == 0
    assert [end[name].flows.lapsed for name in PARTS] == [0, 6, 3]
    assert not any(bench.has_holding(name) for name in PARTS), "nothing is owed or banked"


@pytest.mark.parametrize(
    ("policy", "banked"),
    [
        (rules(banked_permille=500), [5, 5, 5]),
        (rules(banked_permille=0), [0, 0, 0]),
        (rules(banked_max=3), [3, 3, 3]),
        (rules(automatic=1), [0, 6, 3]),
    ],
)
def test_banking_has_caps(policy: SchemeRules, banked: list[int]) -> None:
    end = closed(verified(policy))
    assert [end[name].flows.banked for name in PARTS] == banked


def test_below_the_threshold_nothing_is_due() -> None:
    bench = verified(rules(threshold=7), bob=7 * UNIT_UG - 1)
    assert [bench.holding(name).duty.due for name in PARTS] == [16, 0, 7]


def test_emissions_below_one_allowance_count_in_the_next_cycle() -> None:
    """0.7 and then 0.7 allowances: nothing is due, then one."""
    emitted_ug = UNIT_UG * 7 // 10
    bench = verified(rules(automatic=1), bob=emitted_ug)
    end = closed(bench)["bob"]
    assert (end.duty.due, end.rest_ug) == (0, emitted_ug)
    bench.accept(bench.part("bob", 1, 2))
    bench.accept(bench.opening(allocation(Basis.STATED, 1), 2, "2024-01-01", "2024-01-31"))
    bench.barrier()
    bench.accept(bench.emitted("bob", emitted_ug, 2), bench.verification(2))
    bench.barrier()
    assert bench.holding("bob").duty.due == 1


def test_fine_by_the_average_price() -> None:
    """2 sold at 100 and 1 at 400: three times the mean of 200 is above the fixed fine."""
    bench = verified(rules(fine_micro=500, fine_price_permille=3_000))
    for price, quantity in ((100, 2), (400, 1)):
        bench.accept(bench.good("bob", Side.OFFER, price, quantity))
        bench.accept(bench.good("ann", Side.BID, price, quantity), bench.matching())
        bench.barrier()
    assert (bench.cycle().traded, bench.cycle().turnover_nano) == (3, 600_000)
    end = closed(bench)
    assert bench.cycle().fine_micro == 600
    assert end["dan"].fine_nano == 7 * 600_000


def test_what_is_owed_is_due_in_the_next_cycle_even_without_an_allocation() -> None:
    bench = verified(rules(owed_permille=500))
    assert closed(bench)["ann"].owed == 8
    bench.accept(bench.part("bob", 1, 2))
    bench.accept(bench.opening(allocation(Basis.STATED, 1), 2, "2024-01-01", "2024-01-31"))
    bench.barrier()
    bench.accept(bench.emitted("bob", 0, 2), bench.verification(2))
    bench.barrier()
    assert bench.holding("ann").duty.due == 8
    bench.accept(bench.surrender("ann", 8, 2))


def test_orders_go_back_when_the_cycle_closes() -> None:
    bench = verified(rules(automatic=1))
    bench.accept(bench.good("bob", Side.OFFER, 9, 10), bench.good("ann", Side.BID, 8, 5))
    money = sum(bench.account("ann"))
    end = closed(bench)
    assert bench.account("ann") == (money - end["ann"].fine_nano, 0)
    assert end["bob"].flows.surrendered == 4
    bench.refuse(bench.withdrawal_of("bob", bench.party("bob").nonce), Verdict.UNKNOWN_ORDER)


def test_scores_are_of_those_who_were_allocated_allowances() -> None:
    """Left after emissions: Ann -6, Bob 6 less 3 that he gave to Eve, Dan 3."""
    bench = AllowanceBench("eve", *PARTS)
    bench.accept(*(bench.part(name, quantity) for name, quantity in PARTS.items()))
    bench.accept(bench.opening(allocation(Basis.STATED, 30)))
    bench.barrier()
    bench.accept(*(bench.emitted(name, units * UNIT_UG) for name, units in EMITTED.items()))
    bench.accept(bench.gift("bob", "eve", 3), bench.verification())
    bench.barrier()
    end = closed(bench)
    assert [end[name].score_micro for name in PARTS] == [0, 100_000_000, 100_000_000]
    assert bench.statement("eve").score_micro is None
    assert bench.statement("eve").missing == 0


def test_a_closed_cycle_is_named_as_such_when_the_next_one_is_open() -> None:
    bench = AllowanceBench("ann")
    bench.accept(bench.part("ann", 3))
    assert bench.by_claim(bench.opening(allocation(Basis.STATED, 3))) == Verdict.ACCEPTED
    bench.accept(bench.emitted("ann", 0))
    for step in (bench.verification(), bench.closing(), bench.part("ann", 2, 2)):
        assert bench.by_claim(step) == Verdict.ACCEPTED
    second = bench.opening(allocation(Basis.STATED, 2), 2, "2023-11-15", "2023-11-15")
    assert bench.by_claim(second) == Verdict.ACCEPTED
    bench.refuse(bench.surrender("ann", 1, 1), Verdict.CYCLE_STATE_WRONG)
    bench.refuse(bench.surrender("ann", 1, 2), Verdict.EMISSIONS_UNVERIFIED)
    bench.refuse(bench.surrender("ann", 1, 3), Verdict.UNKNOWN_CYCLE)


def test_a_day_that_no_calendar_has_opens_no_cycle() -> None:
    bench = AllowanceBench("ann")
    opening = bench.opening(allocation(Basis.EQUAL, 1), 1, "2023-11-14", "2023-11-31")
    bench.refuse(opening, Verdict.CYCLE_DAYS_WRONG)
