"""Closing a cycle under each policy, with hand-calculated expected values."""

import msgspec
import pytest
from tests.support.allowance_harness import PERSONAL, RULES, UNIT_UG, AllowanceBench, allocation

from gridpact.core.model import Side, Verdict
from gridpact.ledger.allowances.types import AllowanceStatement, Basis, Emissions, SchemeRules

PARTS = {"ann": 10, "bob": 10, "dan": 10}
EMITTED = {"ann": 16, "bob": 4, "dan": 7}
"""Each member's emissions, in allowances."""


def verified_bench(rules: SchemeRules, **emitted_ug: int) -> AllowanceBench:
    """Return a bench with a verified cycle of three members."""
    bench = AllowanceBench(*PARTS, rules=rules)
    bench.accept(*(bench.part(name, quantity) for name, quantity in PARTS.items()))
    bench.accept(bench.opening(allocation(Basis.STATED, 30)))
    bench.barrier()
    for name, units in EMITTED.items():
        bench.accept(bench.emitted(name, emitted_ug.get(name, units * UNIT_UG)))
    bench.accept(bench.verification())
    bench.barrier()
    return bench


def close_cycle(bench: AllowanceBench) -> dict[str, AllowanceStatement]:
    assert bench.by_claim(bench.closing()) == Verdict.ACCEPTED
    return {name: bench.statement(name) for name in PARTS}


def rules(**changes: int) -> SchemeRules:
    return msgspec.structs.replace(RULES, **changes)


def test_held_allowances_are_not_surrendered_automatically() -> None:
    """Bob holds enough but surrenders nothing, so he keeps it all and is fined in full."""
    end = close_cycle(verified_bench(RULES))
    assert [end[name].missing for name in PARTS] == [16, 4, 7]
    assert end["bob"].fine_nano == 4 * 1_000 * 1_000
    assert (end["bob"].flows.banked, end["bob"].owed) == (10, 4)


def test_cancelling_covers_no_emissions() -> None:
    bench = verified_bench(RULES)
    bench.accept(bench.cancellation("bob", 4))
    end = close_cycle(bench)["bob"]
    assert (end.flows.cancelled, end.flows.surrendered, end.missing) == (4, 0, 4)


def test_personal_carbon_accounts_pay_fines_to_low_emitters() -> None:
    """Ann is fined 7 for each of 6 units; Bob (6 left) and Dan (3 left) get 28 and 14."""
    personal = msgspec.structs.replace(PERSONAL, emissions=Emissions.STATED, fine_micro=7)
    bench = verified_bench(personal)
    before = {name: bench.account(name)[0] for name in PARTS}
    end = close_cycle(bench)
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
    end = close_cycle(verified_bench(policy))
    assert [end[name].flows.banked for name in PARTS] == banked


def test_below_the_threshold_nothing_is_due() -> None:
    bench = verified_bench(rules(threshold=7), bob=7 * UNIT_UG - 1)
    assert [bench.holding(name).duty.due for name in PARTS] == [16, 0, 7]


def test_emissions_below_one_allowance_count_in_the_next_cycle() -> None:
    """Two cycles emit 0.7 allowances each: nothing is due in the first and one in the second."""
    emitted_ug = UNIT_UG * 7 // 10
    bench = verified_bench(rules(automatic=1), bob=emitted_ug)
    end = close_cycle(bench)["bob"]
    assert (end.duty.due, end.rest_ug) == (0, emitted_ug)
    bench.accept(bench.part("bob", 1, 2))
    bench.accept(bench.opening(allocation(Basis.STATED, 1), 2, "2024-01-01", "2024-01-31"))
    bench.barrier()
    bench.accept(bench.emitted("bob", emitted_ug, 2), bench.verification(2))
    bench.barrier()
    assert bench.holding("bob").duty.due == 1


def test_fine_by_the_average_price() -> None:
    """2 sold at 100 and 1 at 400: three times the mean of 200 is above the fixed fine."""
    bench = verified_bench(rules(fine_micro=500, fine_price_permille=3_000))
    for price, quantity in ((100, 2), (400, 1)):
        bench.accept(bench.good("bob", Side.OFFER, price, quantity))
        bench.accept(bench.good("ann", Side.BID, price, quantity), bench.matching())
        bench.barrier()
    assert (bench.cycle().traded, bench.cycle().turnover_nano) == (3, 600_000)
    end = close_cycle(bench)
    assert bench.cycle().fine_micro == 600
    assert end["dan"].fine_nano == 7 * 600_000


def test_owed_units_are_due_in_the_next_cycle_even_without_an_allocation() -> None:
    bench = verified_bench(rules(owed_permille=500))
    assert close_cycle(bench)["ann"].owed == 8
    bench.accept(bench.part("bob", 1, 2))
    bench.accept(bench.opening(allocation(Basis.STATED, 1), 2, "2024-01-01", "2024-01-31"))
    bench.barrier()
    bench.accept(bench.emitted("bob", 0, 2), bench.verification(2))
    bench.barrier()
    assert bench.holding("ann").duty.due == 8
    bench.accept(bench.surrender("ann", 8, 2))


def test_open_orders_are_cancelled_when_the_cycle_closes() -> None:
    bench = verified_bench(rules(automatic=1))
    bench.accept(bench.good("bob", Side.OFFER, 9, 10), bench.good("ann", Side.BID, 8, 5))
    money = sum(bench.account("ann"))
    end = close_cycle(bench)
    assert bench.account("ann") == (money - end["ann"].fine_nano, 0)
    assert end["bob"].flows.surrendered == 4
    bench.refuse(bench.withdrawal_of("bob", bench.party("bob").nonce), Verdict.UNKNOWN_ORDER)


def test_only_members_with_an_allocation_are_scored() -> None:
    """Left after emissions: Ann -6, Bob 6 less 3 that he gave to Eve, Dan 3."""
    bench = AllowanceBench("eve", *PARTS)
    bench.accept(*(bench.part(name, quantity) for name, quantity in PARTS.items()))
    bench.accept(bench.opening(allocation(Basis.STATED, 30)))
    bench.barrier()
    bench.accept(*(bench.emitted(name, units * UNIT_UG) for name, units in EMITTED.items()))
    bench.accept(bench.gift("bob", "eve", 3), bench.verification())
    bench.barrier()
    end = close_cycle(bench)
    assert [end[name].score_micro for name in PARTS] == [0, 100_000_000, 100_000_000]
    assert bench.statement("eve").score_micro is None
    assert bench.statement("eve").missing == 0


def test_closed_cycle_is_reported_as_closed_after_the_next_one_opens() -> None:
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


def test_invalid_date_cannot_open_a_cycle() -> None:
    bench = AllowanceBench("ann")
    opening = bench.opening(allocation(Basis.EQUAL, 1), 1, "2023-11-14", "2023-11-31")
    bench.refuse(opening, Verdict.CYCLE_DAYS_WRONG)
