"""Conservation residuals are zero on an honest chain and reveal tampering.

The bench checks them after every block of every test; these tests corrupt one value at a time.
"""

import msgspec
import pytest
from tests.support.balances import balance_violations
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, UNIT, Bench, genesis_with

from gridpact.core.codec import Wire
from gridpact.core.model import (
    Phase,
    Side,
    SlotContracts,
    SlotOrders,
    SlotReadings,
    SlotSeals,
    SlotState,
)
from gridpact.ledger.app.conservation import (
    energy_residual_wh,
    escrow_residual_nano,
    money_residual_nano,
)
from gridpact.ledger.kernel import Account, account_key, system_key
from gridpact.ledger.rules.keys import claim_key, position_key, slot_key
from gridpact.ledger.rules.transactions import OrderPayload
from gridpact.node import SimulatedKeys

NEXT = SLOT + LENGTH_S


@pytest.fixture
def bench() -> Bench:
    """`SLOT` is settled with a trade, grid import and grid export.

    `NEXT` has an open order, and Ann has a pending withdrawal.
    """
    bench = Bench()
    bench.join("ann", "bob", deposit_nano=10 * UNIT)
    bench.open(slots=2)
    bench.accept(bench.bid("ann", 200_000, 1_000), bench.offer("bob", 100_000, 600))
    bench.accept(bench.bid("ann", 200_000, 1_000, slot_s=NEXT))
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("ann", 1_000), bench.reading("bob", 0, 700))
    bench.walk(Phase.SETTLED)
    bench.accept(bench.withdraw("ann", 5))
    return bench


def tamper(bench: Bench, key: str, **changes: object) -> None:
    """Overwrite fields of one state value without a transaction."""
    entry = bench.application.state.entries[key]
    value = msgspec.structs.replace(entry.value, **changes)
    bench.application.state.entries[key] = msgspec.structs.replace(entry, value=value)


def field(bench: Bench, key: str, kind: type[Wire], name: str) -> int:
    return getattr(bench.value(key, kind), name)


def residual_wh(bench: Bench, start_s: int = SLOT) -> int:
    slot = bench.slot(start_s)
    return energy_residual_wh(
        bench.application.rules, bench.application.state, MARKET, start_s, slot
    )


def test_an_honest_chain_balances(bench: Bench) -> None:
    state = bench.application.state
    assert money_residual_nano(state) == escrow_residual_nano(state) == 0
    assert residual_wh(bench) == residual_wh(bench, NEXT) == 0
    assert balance_violations(state) == []


@pytest.mark.parametrize("name", ["available_nano", "escrow_nano"])
@pytest.mark.parametrize(
    "key", [account_key("ann"), system_key("grid"), system_key("network.north")]
)
def test_created_money_is_detected(bench: Bench, key: str, name: str) -> None:
    tamper(bench, key, **{name: field(bench, key, Account, name) + 3})
    assert money_residual_nano(bench.application.state) == 3
    assert balance_violations(bench.application.state)[0] == "money: accounts sum to 3 nano, not 0"


def test_balanced_tampering_is_not_detected_by_sums(bench: Bench) -> None:
    """Only re-execution can detect money that was moved between accounts."""
    for owner, amount in (("ann", 3), ("bob", -3)):
        key = account_key(owner)
        tamper(bench, key, available_nano=bench.account(owner)[0] + amount)
    assert balance_violations(bench.application.state) == []


def test_unbacked_escrow_is_detected(bench: Bench) -> None:
    available, escrow = bench.account("bob")
    tamper(bench, account_key("bob"), available_nano=available - 4, escrow_nano=escrow + 4)
    assert escrow_residual_nano(bench.application.state) == 4
    assert balance_violations(bench.application.state) == [
        "escrow: accounts hold 4 nano more than orders and contracts need"
    ]


def test_missing_escrow_of_an_order_withdrawal_or_contract_is_detected(bench: Bench) -> None:
    state = bench.application.state
    tamper(bench, position_key("orders", "ann", MARKET, NEXT), orders=[])
    assert escrow_residual_nano(state) == 220_000_000
    del state.entries[claim_key("ann", 3)]
    assert escrow_residual_nano(state) == 220_000_005


def test_missing_deposit_of_a_sealed_order_is_detected() -> None:
    keys = SimulatedKeys(7)
    bench = Bench(genesis_with(keys, sealed_deposit_nano=5), keys)
    bench.join("ann", deposit_nano=UNIT)
    bench.open()
    bench.accept(*(bench.seal("ann", OrderPayload(Side.BID, 1, 1, 1, 0)) for _ in "ab"))
    key = position_key("seals", "ann", MARKET, SLOT)
    seals = bench.value(key, SlotSeals).seals
    tamper(bench, key, seals=[seals[0], msgspec.structs.replace(seals[1], deposit_nano=2)])
    assert escrow_residual_nano(bench.application.state) == 3
    tamper(bench, key, seals=[])
    assert escrow_residual_nano(bench.application.state) == 10


def test_one_sided_curtailment_is_detected(bench: Bench) -> None:
    """The two contracts and the public total are checked against each other."""
    key = position_key("contracts", "bob", MARKET, SLOT)
    (contract,) = bench.value(key, SlotContracts).contracts
    tamper(bench, key, contracts=[msgspec.structs.replace(contract, curtailed_wh=4)])
    assert residual_wh(bench) == 4 + 4
    key = position_key("contracts", "ann", MARKET, SLOT)
    (contract,) = bench.value(key, SlotContracts).contracts
    tamper(bench, key, contracts=[msgspec.structs.replace(contract, curtailed_wh=4)])
    assert residual_wh(bench) == 4
    tamper(bench, slot_key(MARKET, SLOT), curtailed_wh=4)
    assert residual_wh(bench) == 0


def test_contracts_hold_escrow_from_clearing_to_settlement(bench: Bench) -> None:
    bench.accept(bench.offer("bob", 100_000, 600, slot_s=NEXT))
    bench.walk(Phase.CLEARED, first_s=NEXT)
    key = position_key("contracts", "bob", MARKET, NEXT)
    held = field(bench, key, SlotContracts, "escrow_nano")
    tamper(bench, key, escrow_nano=held - 7)
    assert escrow_residual_nano(bench.application.state) == 7
    draft = bench.application.state.draft(0)
    draft.delete(key)
    draft.commit()
    assert escrow_residual_nano(bench.application.state) == held
    assert residual_wh(bench, NEXT) == 1_200  # sold 0, bought 600, traded 600


def test_energy_sold_but_not_bought_is_detected(bench: Bench) -> None:
    key = position_key("contracts", "bob", MARKET, SLOT)
    (contract,) = bench.value(key, SlotContracts).contracts
    more = msgspec.structs.replace(contract, energy_wh=601)
    tamper(bench, key, contracts=[more])
    assert residual_wh(bench) == 1 + 1  # mismatches both the purchases and the public total


def test_wrong_public_total_is_detected(bench: Bench) -> None:
    for name, change in (("traded_wh", 2), ("grid_import_wh", 3), ("grid_export_wh", -4)):
        honest = bench.slot()
        key = slot_key(MARKET, SLOT)
        tamper(bench, key, **{name: field(bench, key, SlotState, name) + change})
        assert residual_wh(bench) == abs(change)
        tamper(bench, key, **{name: getattr(honest, name)})


@pytest.mark.parametrize("corrected", [False, True])
def test_reading_changed_after_settlement_is_detected(bench: Bench, corrected: bool) -> None:
    """When a later version arrives, the billed readings are stored separately."""
    if corrected:
        bench.accept(bench.reading("bob", 0, 650, version=2))
        assert residual_wh(bench) == 0
    key = position_key("readings", "bob", MARKET, SLOT)
    name = "settled" if corrected else "readings"
    (used,) = getattr(bench.value(key, SlotReadings), name)
    tamper(bench, key, **{name: [msgspec.structs.replace(used, export_wh=710)]})
    assert residual_wh(bench) == 10


def test_a_final_slot_has_nothing_left_to_compare(bench: Bench) -> None:
    bench.walk(Phase.FINAL)
    assert bench.slot().traded_wh == 600
    assert residual_wh(bench) == 0
    assert bench.orders("ann", NEXT) != []
    key = position_key("orders", "ann", MARKET, NEXT)
    assert sum(order.escrow_nano for order in bench.value(key, SlotOrders).orders) == 220_000_000
