"""The rehearsal's checks, on an embedded community with a stepped clock."""

from datetime import date
from pathlib import Path
from random import Random

import pytest
from msgspec.structs import replace
from tests.support.trading_community import init, run
from tests.test_architecture import list_imports

from gridpact.community.office import LEDGER
from gridpact.core.model import TieRule
from gridpact.lab.faults.history import read_chain
from gridpact.lab.faults.rehearsal import invoices, slots
from gridpact.lab.faults.rehearsal.checks import check_ledgers, check_readings
from gridpact.lab.faults.rehearsal.invoices import Recomputation, compare_documents, read_documents
from gridpact.lab.faults.rehearsal.slots import BUY, SELL, Item, Order, Trade
from gridpact.lab.faults.rehearsal.transcript import read_transcript
from gridpact.lab.faults.rehearsal.village import Village
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match

VILLAGE = Village(6, seed=1)
DAYS = FAULTY, LATE, NEXT_MONTH = date(2027, 1, 30), date(2027, 1, 31), date(2027, 2, 1)


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """Three days of trading. January is closed with wrong readings and estimates, and corrected."""
    parent = tmp_path_factory.mktemp("rehearsal")
    folder = init(parent, "auction", "--start", FAULTY, "--term", "wait=2h")
    table = VILLAGE.write_table(parent / "members.csv")
    header, *rows = table.read_text().splitlines()
    # Without members, the rest of February is cheap.
    table.write_text("\n".join([f"{header},to", *(f"{row},{NEXT_MONTH}" for row in rows)]))
    for command, *arguments in (
        ("members", table),
        ("import", VILLAGE.write_file(parent, date(2027, 1, 29))),
        ("advance", "2027-01-29T20:00"),
        *(("instruct", member, "--set", limit) for member, limit in VILLAGE.list_limits()),
        ("advance", LATE),
        ("import", VILLAGE.write_file(parent, FAULTY, is_faulty=True)),
        ("advance", "2027-02-02"),
        ("close", "2027-01"),
        *(("import", VILLAGE.write_file(parent, day)) for day in DAYS),
        ("advance", "2027-03-01T03:00"),
        ("close", "2027-02"),
    ):
        run("community", command, folder, *arguments)
    return folder


@pytest.fixture(scope="module")
def transcript(office):
    return read_transcript(office / LEDGER)


def compare(office, transcript):
    return compare_documents(read_documents(office), Recomputation(transcript).compute_documents())


def test_every_document_equals_the_recomputation(office, transcript):
    assert compare(office, transcript) == []
    market, issued = Recomputation(transcript), read_documents(office)
    assert check_readings(market, VILLAGE, DAYS) == []
    assert sum(slot.has_trades for slot in market.settlements.values()) > 48
    assert len(market.corrected) == 48
    assert any(transaction.kind == "cancel" for transaction in transcript)
    assert len(issued["2027-02", "m2", "invoice"]) == 4  # traded, shared, old and new amount


def replace_payload(transcript, old, **fields):
    new = old._replace(payload=replace(old.payload, **fields))
    return [new if transaction is old else transaction for transaction in transcript]


def test_one_changed_reading_is_detected(office, transcript):
    batch = next(t for t in transcript if t.kind == "reading_batch" and t.body.owner == "m2")
    first, *others = batch.payload.readings
    changed = replace_payload(transcript, batch, readings=[replace(first, import_wh=0), *others])
    assert any("2027-01 m2 invoice has" in problem for problem in compare(office, changed))


def test_one_changed_reading_of_a_correction_is_detected(office, transcript):
    files = [t for t in transcript if t.kind == "day_energy" and t.body.participant == "m2"]
    [file] = [t for t in files if t.body.day == str(LATE)]
    [point] = file.payload.points
    point = replace(point, taken_wh=[0, *point.taken_wh[1:]])
    changed = replace_payload(transcript, file, points=[point])
    assert any("2027-02 m2 invoice has" in problem for problem in compare(office, changed))
    [problem] = check_readings(Recomputation(changed), VILLAGE, DAYS)
    assert str(LATE) in problem


def test_a_missing_or_extra_document_is_detected(office):
    issued = read_documents(office)
    fewer = dict(list(issued.items())[1:])
    assert "has no rows" in compare_documents(fewer, issued)[0]
    assert "gives no rows" in compare_documents(issued, fewer)[0]


def test_a_ledger_that_lacks_or_changes_an_acknowledged_transaction_is_detected(office):
    chains = {name: read_chain(office / LEDGER) for name in ("a", "b")}
    receipts = [receipt for _, receipt in chains["a"].places.values()]
    assert check_ledgers(chains, receipts) == []
    changed = replace(receipts[7], verdict=20)
    assert len(check_ledgers(chains, [changed])) == 2
    del chains["b"].places[receipts[7].transaction]
    [problem] = check_ledgers(chains, receipts)
    assert problem.startswith("lost: b lacks 1 ")
    chains["b"].records[3] = bytes(32)
    assert check_ledgers(chains, []) == ["blocks: b diverges from the other validators"]


@pytest.mark.parametrize("module", [slots, invoices])
def test_the_recomputation_imports_nothing_of_the_product(module):
    origins = {origin for _, origin, _ in list_imports(Path(module.__file__).read_text("utf-8"))}
    assert {origin for origin in origins if origin.startswith("gridpact")} <= {slots.__name__}


def test_the_example_of_the_manual_is_settled_and_corrected():
    bid, offer = Order("ada", BUY, 0, 0, 2000), Order("sun", SELL, 0, 0, 2000)
    readings = {"ada": (3000, 0), "ben": (4000, 0), "sun": (0, 5000)}
    first = slots.settle_slot([Trade(bid, offer, 2000, 260_000)], readings, 180_000)
    corrected = slots.correct_slot(first, readings | {"ben": (2000, 0)}, 180_000)
    assert first.money_nano[Item("ben", BUY, "shared")] == 384_000_000
    assert corrected.money_nano[Item("ben", BUY, "shared")] == 320_000_000


def test_both_implementations_of_the_auction_agree_in_both_stages():
    """The agents quote their limits, so the rehearsal itself never reaches the second stage."""
    rng, stages = Random(1), set()
    for _ in range(200):
        sides = [[], []]
        for number in range(9):
            side, price, margin = number % 2, rng.randint(10, 16), rng.randint(0, 4)
            limit = price + margin if side == BUY else price - margin
            sides[side].append(Order(f"m{number}", side, price, limit, rng.randint(1, 50)))
        books = [
            Orders.of(**{name: [getattr(o, name) for o in side] for name in Order._fields[2:]})
            for side in sides
        ]
        trades = match(*books, TieRule.PRO_RATA).trades
        stages.update(trades.stage)
        columns = trades.bid, trades.offer, trades.energy_wh, trades.price_sum_micro_per_kwh
        assert slots.clear_auction([*sides[BUY], *sides[SELL]]) == [
            Trade(sides[BUY][bid], sides[SELL][offer], *amounts)
            for bid, offer, *amounts in zip(*columns, strict=True)
        ]
    assert stages == {1, 2}
