"""The carbon audit passes on an honest chain and detects corruption.

The tests first corrupt single state values and then mutate the handler itself.
"""

from collections.abc import Callable, Sequence

import msgspec
import pytest
from tests.support.carbon_harness import (
    NEXT,
    SLOTS,
    allotment,
    barrier,
    fresh,
    settle,
    slot_sums,
)
from tests.support.ledger_harness import DAY, MARKET, OPERATOR, SLOT, Bench

from gridpact.core.model import (
    CarbonLine,
    CarbonStatement,
    CarbonStore,
    MemberCarbon,
    Phase,
    SlotCarbon,
)
from gridpact.ledger.carbon import allocation as carbon_allocation
from gridpact.ledger.carbon.balance import SUMMED, CarbonBalance, carbon_residuals
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import carbon_key, carbon_store_key, slot_carbon_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.ledger.settlement.carbon import add_carbon

FIRST = slot_carbon_key(MARKET, SLOT)
STORE = carbon_store_key("bob", MARKET)
Patch = pytest.MonkeyPatch


def settled_bench() -> Bench:
    bench = fresh()
    settle(bench)
    return bench


@pytest.fixture
def bench() -> Bench:
    """Both slots have their carbon."""
    bench = settled_bench()
    bench.accept(*allotment(bench))
    barrier(bench)
    return bench


def tamper(bench: Bench, key: str, **changes: object) -> None:
    """Overwrite fields of one state value without a transaction."""
    entry = bench.application.state.entries[key]
    value = msgspec.structs.replace(entry.value, **changes)
    bench.application.state.entries[key] = msgspec.structs.replace(entry, value=value)


def audit_carbon(bench: Bench) -> list[str]:
    return carbon_residuals(bench.application.state)


def test_an_honest_chain_adds_up(bench: Bench) -> None:
    assert audit_carbon(bench) == []
    assert audit_carbon(fresh()) == []


@pytest.mark.parametrize("by", [-1, 1])
@pytest.mark.parametrize("field", SUMMED)
@pytest.mark.parametrize("member", ["ann", "bob"])
def test_altered_statement_is_detected(bench: Bench, member: str, field: str, by: int) -> None:
    key = carbon_key(member, DAY)
    here = getattr(bench.value(key, CarbonStatement), field) + by
    tamper(bench, key, **{field: here})
    there = sum(getattr(slot, field) for slot in SLOTS)
    assert audit_carbon(bench) == [
        f"carbon of {DAY}: {field} is {there + by} in statements, {there} in slots",
    ]


def test_a_statement_of_a_day_without_carbon(bench: Bench) -> None:
    state = bench.application.state
    state.put(carbon_key("ann", "2023-11-16"), state.entries[carbon_key("ann", DAY)])
    assert "carbon of 2023-11-16: load_wh is 2000 in statements, 0 in slots" in audit_carbon(bench)


@pytest.mark.parametrize("field", SlotCarbon.__struct_fields__[1:])
def test_sums_that_do_not_balance(bench: Bench, field: str) -> None:
    tamper(bench, FIRST, **{field: getattr(slot_sums(bench), field) + 3})
    told = audit_carbon(bench)[0]
    assert told.startswith(f"{FIRST}: ")
    assert told.endswith("3 Wh, 0 ug from balancing" if field.endswith("_wh") else "from balancing")
    assert slot_sums(bench).residual_wh in {0, 3, -3}


def test_altered_but_balanced_totals_are_detected(bench: Bench) -> None:
    first = slot_sums(bench)
    tamper(bench, FIRST, load_ug=first.load_ug + 5, lost_ug=first.lost_ug - 5)
    assert audit_carbon(bench) == [
        f"carbon of {DAY}: load_ug is 584978022 in statements, 584978027 in slots",
    ]
    tamper(bench, FIRST, load_ug=first.load_ug, charged_ug=first.charged_ug + 5)
    assert len(audit_carbon(bench)) == 2  # statements and storages


def test_altered_storage_content_is_detected(bench: Bench) -> None:
    tamper(bench, STORE, held_ug=2_000_001)
    told = f"carbon of {MARKET}: storages hold 2000001 ug, slots say 2000000 ug"
    assert audit_carbon(bench) == [told]
    draft = bench.application.state.draft(0)
    draft.delete(STORE)
    draft.commit()
    assert audit_carbon(bench) == [told.replace("2000001", "0")]


def test_a_storage_in_a_market_without_carbon(bench: Bench) -> None:
    state = bench.application.state
    state.put(carbon_store_key("bob", "lv2"), state.entries[STORE])
    assert audit_carbon(bench) == ["carbon of lv2: storages hold 2000000 ug, slots say 0 ug"]


def test_after_a_closure_member_sums_may_be_lower_but_never_higher() -> None:
    bench = settled_bench()
    bench.accept(*allotment(bench))
    bench.move(Phase.FINAL, slots=2)
    bench.accept(bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("bob", 0)))
    bench.move(Phase.FINAL, slots=2)
    assert audit_carbon(bench) == []
    tamper(bench, carbon_key("ann", DAY), load_ug=584_978_022)
    assert audit_carbon(bench) == []  # equal to the slot totals, so it is undetectable
    tamper(bench, carbon_key("ann", DAY), load_ug=584_978_023)
    assert audit_carbon(bench) == [
        f"carbon of {DAY}: load_ug is 584978023 in statements, 584978022 in slots",
    ]
    tamper(bench, carbon_key("ann", DAY), load_ug=0)
    state = bench.application.state
    entry = msgspec.structs.replace(state.entries[FIRST], value=CarbonStore(2_000_001))
    state.put(carbon_store_key("ann", MARKET), entry)
    assert len(audit_carbon(bench)) == 1


# Mutants: the bench audits these sums after every block


def booked_twice(patch: Patch) -> None:
    def twice(
        statement: CarbonStatement, lines: Sequence[CarbonLine], frontier: list[bytes]
    ) -> CarbonStatement:
        return add_carbon(add_carbon(statement, lines, frontier), lines, frontier)

    patch.setattr(carbon_allocation, "add_carbon", twice)


def only_the_last_line(patch: Patch) -> None:
    patch.setattr(carbon_allocation, "add_carbon", lambda s, lines, f: add_carbon(s, lines[-1:], f))


def a_storage_that_does_not_give(patch: Patch) -> None:
    honest = carbon_allocation._store_after

    def held_after(
        draft: Draft, market: Market, owner: str, slots: Sequence[MemberCarbon]
    ) -> CarbonStore | None:
        taken = [msgspec.structs.replace(part, discharged_ug=0) for part in slots]
        return honest(draft, market, owner, taken)

    patch.setattr(carbon_allocation, "_store_after", held_after)


def a_storage_that_forgets(patch: Patch) -> None:
    patch.setattr(carbon_allocation, "_store_after", lambda *_: None)


def sums_nobody_checks(patch: Patch) -> None:
    patch.setattr(carbon_allocation, "_validate_slots", lambda *_: 0)


def parts_nobody_checks(patch: Patch) -> None:
    patch.setattr(carbon_allocation, "_validate_parts", lambda *_: 0)


def keeps_an_honest_day(bench: Bench) -> None:
    bench.accept(*allotment(bench))
    barrier(bench)


def keeps_sums_off_by_one(bench: Bench) -> None:
    slots = (SLOTS[0], msgspec.structs.replace(SLOTS[1], lost_ug=SLOTS[1].lost_ug + 1))
    *parts, _ = allotment(bench)
    bench.wallet._nonces[OPERATOR] -= 1
    bench.accept(*parts, bench.slot_carbon(*slots))
    barrier(bench)


def keeps_shifted_sums(bench: Bench) -> None:
    """One microgram is moved from a load to the losses."""
    last = SLOTS[1]
    shifted = msgspec.structs.replace(last, load_ug=last.load_ug - 1, lost_ug=last.lost_ug + 1)
    *parts, _ = allotment(bench)
    bench.wallet._nonces[OPERATOR] -= 1
    bench.accept(*parts, bench.slot_carbon(SLOTS[0], shifted))
    barrier(bench)


@pytest.mark.parametrize(
    ("twin", "play", "said"),
    [
        (booked_twice, keeps_an_honest_day, "load_wh is 4400 in statements, 2200 in slots"),
        (only_the_last_line, keeps_an_honest_day, "load_wh is 1100 in statements, 2200 in slots"),
        (a_storage_that_does_not_give, keeps_an_honest_day, "storages hold 8000000 ug"),
        (a_storage_that_forgets, keeps_an_honest_day, "storages hold 0 ug"),
        (sums_nobody_checks, keeps_sums_off_by_one, f"slot-carbon/{MARKET}/{NEXT}: 0 Wh, -1 ug"),
        (parts_nobody_checks, keeps_shifted_sums, "584978021 in slots"),
    ],
)
def test_mutant_handler_is_detected(
    monkeypatch: Patch,
    twin: Callable[[Patch], None],
    play: Callable[[Bench], None],
    said: str,
) -> None:
    bench = settled_bench()
    twin(monkeypatch)
    with pytest.raises(AssertionError, match=said):
        play(bench)


@pytest.mark.parametrize("key", [FIRST, carbon_key("ann", DAY)])
def test_a_running_balance_follows_changes(bench: Bench, key: str) -> None:
    balance = CarbonBalance(bench.application.state)
    assert balance.find_violations() == []
    tamper(bench, key, charged_ug=5)
    balance.note_changes([key])
    assert balance.find_violations() == balance.find_violations() == audit_carbon(bench) != []
