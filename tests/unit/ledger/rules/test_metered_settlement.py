"""Settlement by metered energy, with hand-calculated amounts."""

import pytest
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    PRICES,
    SLOT,
    UNIT,
    Bench,
    genesis_with,
    settled_by,
)

from gridpact.core.codec import decode
from gridpact.core.model import (
    AccountMode,
    BillLine,
    LineKind,
    Phase,
    Settlement,
    SharedEnergy,
    SlotTariff,
    Verdict,
)
from gridpact.ledger.rules.keys import shared_key
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.node import SimulatedKeys

NO_ROOM = SlotTariff(120_000, 80_000, 50_000, "north", DAY)
COSTLY = SlotTariff(300_000, -20_000, 20_000, "north", DAY)


@pytest.fixture
def bench() -> Bench:
    """Three prepaid members with a meter and one currency unit each, in an open slot."""
    keys = SimulatedKeys(7)
    bench = Bench(settled_by(Settlement.METERED, genesis_with(keys)), keys)
    bench.join("ann", "bob", "dan", deposit_nano=UNIT)
    bench.open()
    return bench


def lines_of(bench: Bench, member: str) -> list[BillLine]:
    """Return the bill lines that the last block wrote for a member."""
    assert bench.result is not None
    documents = bench.result.documents
    return [decode(BillLine, document.data) for document in documents if document.owner == member]


def shared_energy(bench: Bench, start_s: int = SLOT) -> SharedEnergy:
    return bench.value(shared_key(MARKET, start_s), SharedEnergy)


def test_contracts_are_settled_only_as_far_as_both_meters_confirm_them(bench: Bench) -> None:
    """Bob offers 1,000 Wh and exports 500; Ann bids 800 and imports 900; Dan imports 100.

    The contract is for 800 Wh at 0.15, of which 800 x 500 / 1,000 = 400 count. Ann and Dan still
    need 500 and 100 Wh, so they get 83 and 17 of Bob's remaining 100.
    """
    bench.accept(bench.offer("bob", 100_000, 1_000), bench.bid("ann", 200_000, 800))
    assert bench.account("bob") == (UNIT, 0)
    assert bench.account("ann") == (UNIT - 176_000_000, 176_000_000)
    bench.walk(Phase.DELIVERED)
    assert bench.account("ann") == (UNIT - 136_000_000, 136_000_000)
    bench.accept(bench.reading("bob", 0, 500), bench.reading("ann", 900), bench.reading("dan", 100))
    bench.move(Phase.METERED)
    bench.move(Phase.SETTLED)
    assert shared_energy(bench) == SharedEnergy(500, 1_000, 500, 400, 75_000_000, 150_000)
    trade, rest = f"{MARKET}.{SLOT}.0", f"{MARKET}.{SLOT}.shared"
    assert lines_of(bench, "ann") == [
        BillLine(SLOT, LineKind.PURCHASE, 0, trade, 400, 300_000, -60_000_000),
        BillLine(SLOT, LineKind.NETWORK_FEE, 0, trade, 400, 40_000, -8_000_000),
        BillLine(SLOT, LineKind.PURCHASE, 0, rest, 83, 300_000, -12_450_000),
        BillLine(SLOT, LineKind.NETWORK_FEE, 0, rest, 83, 40_000, -1_660_000),
        BillLine(SLOT, LineKind.GRID_IMPORT, 0, "ann.meter/v1", 417, 600_000, -125_100_000),
    ]
    assert [line.energy_wh for line in lines_of(bench, "bob")] == [400, 100]
    assert [line.energy_wh for line in lines_of(bench, "dan")] == [17, 17, 83]
    assert bench.account("ann")[1] == 0


def test_one_late_reading_changes_every_bill(bench: Bench) -> None:
    """Without a contract the price is the middle of the band: (0.08 + 0.28) / 2."""
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.reading("bob", 0, 100), bench.reading("ann", 100), bench.reading("dan", 100))
    bench.move(Phase.METERED)
    bench.move(Phase.SETTLED)
    assert shared_energy(bench) == SharedEnergy(100, 200, 100, 0, 18_000_000, 180_000)
    bench.accept(bench.reading("dan", 0, version=2))
    bench.move(Phase.FINAL)
    assert shared_energy(bench) == SharedEnergy(100, 100, 100, 0, 18_000_000, 180_000)
    assert bench.credit("ann").change.bought_wh == 50
    assert bench.credit("ann").change.total_nano == 50 * (300_000 - 180_000 - 20_000)
    assert bench.credit("dan").change.grid_import_wh == -50
    assert bench.entry(f"credit/bob/{DAY}") is None
    assert (bench.slot().grid_import_wh, bench.slot().grid_export_wh) == (0, 0)


def test_order_prices_must_benefit_both_sides(bench: Bench) -> None:
    bench.refuse(bench.bid("ann", 280_001, 1), Verdict.PRICE_OUT_OF_BAND)
    bench.refuse(bench.offer("ann", 79_999, 1), Verdict.PRICE_OUT_OF_BAND)
    bench.accept(bench.bid("ann", 280_000, 1), bench.offer("ann", 80_000, 1))


@pytest.mark.parametrize(
    ("tariff", "shared_wh", "bob_nano"), [(NO_ROOM, 0, 8_000_000), (COSTLY, 100, 13_000_000)]
)
def test_any_tariff_may_hold_for_a_day(
    bench: Bench, tariff: SlotTariff, shared_wh: int, bob_nano: int
) -> None:
    """Energy goes to the grid without a price spread, but is shared at negative feed-in prices."""
    start_s = SLOT + LENGTH_S
    if tariff is NO_ROOM:
        bench.refuse(bench.tariff(tariff, first_s=start_s), Verdict.TARIFF_WRONG)
    body = SetDayTariff(MARKET, start_s, 1, LENGTH_S, tariff, 0)
    bench.accept(bench.write(PRICES, Kind.DAY_TARIFF, body))
    bench.move(Phase.OPEN, first_s=start_s)
    if tariff is NO_ROOM:
        bench.refuse(bench.bid("ann", 80_000, 1, slot_s=start_s), Verdict.PRICE_OUT_OF_BAND)
    bench.walk(Phase.DELIVERED, first_s=start_s)
    bench.accept(
        bench.reading("bob", 0, 100, slot_s=start_s),
        bench.reading("ann", 100, slot_s=start_s),
        bench.reading("dan", 0, slot_s=start_s),
    )
    bench.move(Phase.METERED, first_s=start_s)
    bench.move(Phase.SETTLED, first_s=start_s)
    assert shared_energy(bench, start_s).shared_wh == shared_wh
    assert bench.bill("bob").total_nano == bob_nano


def test_firm_markets_need_a_price_spread_in_every_slot() -> None:
    keys = SimulatedKeys(7)
    bench = Bench(genesis_with(keys), keys)
    bench.join("ann", mode=AccountMode.POSTPAID)
    body = SetDayTariff(MARKET, SLOT, 1, LENGTH_S, NO_ROOM, 0)
    bench.refuse(bench.write(PRICES, Kind.DAY_TARIFF, body), Verdict.TARIFF_WRONG)
