"""The rehearsal's checks, on an embedded community with a stepped clock."""

import json
import shutil
from datetime import date
from pathlib import Path
from random import Random

import pytest
from msgspec.structs import replace
from tests.support.node_runs import advance
from tests.support.trading_community import run
from tests.support.witnessed_office import found_witnessed
from tests.test_architecture import list_imports
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import LEDGER, SETTINGS
from gridpact.community.witness.duty import WitnessRoster
from gridpact.core.model import TieRule
from gridpact.lab.faults.history import read_chain
from gridpact.lab.faults.rehearsal import documents, invoices, slots
from gridpact.lab.faults.rehearsal.checks import (
    check_ledgers,
    check_numbers,
    check_readings,
    check_signing,
    search_folders,
)
from gridpact.lab.faults.rehearsal.documents import (
    compare_documents,
    compute_documents,
    read_documents,
)
from gridpact.lab.faults.rehearsal.invoices import Recomputation
from gridpact.lab.faults.rehearsal.readings import count_confirmed_days, list_unaccepted
from gridpact.lab.faults.rehearsal.slots import BUY, SELL, Item, Order, Trade
from gridpact.lab.faults.rehearsal.transcript import read_transcript
from gridpact.lab.faults.rehearsal.village import Village, write_terms
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match
from gridpact.node.guard.files import write_evidence
from gridpact.node.guard.witness import Evidence
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import read_ledger

VILLAGE = Village(6, seed=1)
DAYS = FAULTY, LATE, NEXT_MONTH = date(2027, 1, 30), date(2027, 1, 31), date(2027, 2, 1)
TERMS = VILLAGE.build_terms(DAYS)
# The members leave after one day of February, which the recomputation knows only as a fee's end.
TERMS = TERMS._replace(meter_fee={**TERMS.meter_fee, date(2027, 2, 2): 0})


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """Three days of trading. January is closed with wrong readings and estimates, and corrected.

    The witness gets the same files as the office, and only the day of estimates is released.
    """
    parent = tmp_path_factory.mktemp("rehearsal")
    header, *rows = VILLAGE.write_table(parent / "members.csv").read_text().splitlines()
    # Without members, the rest of February is cheap.
    table = "\n".join([f"{header},to", *(f"{row},{NEXT_MONTH}" for row in rows)])
    consortium = found_witnessed(parent, "--start", FAULTY, "--term", "wait=2h", table=table)
    folder, roster = consortium.office, WitnessRoster(consortium.witness)
    write_terms(folder / SETTINGS, TERMS)
    consortium.adopt("--fees")
    consortium.adopt("--vat")

    def community(command, *arguments):
        run("community", command, folder, *arguments)

    def deliver(*paths):
        for home in (folder, consortium.witness):
            run("community", "import", home, *paths)
        with read_ledger(folder / LEDGER) as view:
            now_s = read_market_time_s(view)
        assert not advance(folder, now_s, roster)

    community("import", VILLAGE.write_file(parent, date(2027, 1, 29)))
    community("advance", "2027-01-29T20:00")
    for member, limit in VILLAGE.list_limits():
        community("instruct", member, "--set", limit)
    community("advance", LATE)
    deliver(VILLAGE.write_file(parent, FAULTY, is_faulty=True))
    community("advance", "2027-02-02")
    assert list_unaccepted(folder / LEDGER, [FAULTY, LATE]) == [str(LATE)]
    run("validator", "approval", "approve", consortium.third, LATE)
    community("close", "2027-01", "--accept", "market_estimates")
    assert count_confirmed_days(folder / LEDGER, DAYS) == 1
    deliver(*(VILLAGE.write_file(parent, day) for day in DAYS))
    community("advance", "2027-03-01T03:00")
    community("close", "2027-02")
    return folder


@pytest.fixture(scope="module")
def transcript(office):
    return read_transcript(office / LEDGER)


@pytest.fixture(scope="module")
def issued(office):
    return read_documents(office, call("community", "invoices", office, "--json").json["invoices"])


def compare(issued, transcript, terms=TERMS):
    recomputed = compute_documents(Recomputation(transcript), terms, ["2027-01", "2027-02"])
    return compare_documents(issued, recomputed)


def test_every_document_equals_the_recomputation(issued, transcript):
    assert compare(issued, transcript) == []
    market = Recomputation(transcript)
    assert check_readings(market, VILLAGE, DAYS) == []
    assert sum(slot.has_trades for slot in market.settlements.values()) > 48
    assert len(market.corrected) == 48
    assert any(transaction.kind == "cancel" for transaction in transcript)
    rows = {document.key: document.amounts.rows for document in issued}
    assert len(rows["2027-02", "m2", "invoice"]) == 6  # traded, shared, old, new and two fees
    assert {rate for own in rows.values() for _, _, rate in own} == {0, 130, 200}


def test_only_the_day_of_estimates_was_released_and_all_days_end_confirmed(office, transcript):
    assert [t.body.day for t in transcript if t.kind == "release_readings"] == [str(LATE)]
    assert count_confirmed_days(office / LEDGER, DAYS) == len(DAYS)


@pytest.mark.parametrize(
    "change",
    [
        {"monthly_fee": VILLAGE.build_terms(DAYS, is_changed=False).monthly_fee},
        {"meter_fee": {**TERMS.meter_fee, FAULTY: 1_330_000}},
        {"single_fee": {}},
        {"community_status": "private"},
        {"statuses": {**TERMS.statuses, "m3": "standard"}},
    ],
    ids=lambda change: next(iter(change)),
)
def test_another_fee_or_vat_status_is_detected(issued, transcript, change):
    assert compare(issued, transcript, TERMS._replace(**change))


@pytest.mark.parametrize("total", ["net_cents", "vat_cents", "total_cents"])
def test_a_total_that_is_a_cent_off_is_detected(issued, transcript, total):
    first, *others = issued
    amounts = first.amounts._replace(**{total: getattr(first.amounts, total) + 1})
    [problem] = compare([first._replace(amounts=amounts), *others], transcript)
    assert first.number in problem


def replace_payload(transcript, old, **fields):
    new = old._replace(payload=replace(old.payload, **fields))
    return [new if transaction is old else transaction for transaction in transcript]


def test_one_changed_reading_is_detected(issued, transcript):
    batch = next(t for t in transcript if t.kind == "reading_batch" and t.body.owner == "m2")
    first, *others = batch.payload.readings
    changed = replace_payload(transcript, batch, readings=[replace(first, import_wh=0), *others])
    assert any("2027-01 m2 invoice) has" in problem for problem in compare(issued, changed))


def test_one_changed_reading_of_a_correction_is_detected(issued, transcript):
    files = [t for t in transcript if t.kind == "day_energy" and t.body.participant == "m2"]
    [file] = [t for t in files if t.body.day == str(LATE)]
    [point] = file.payload.points
    point = replace(point, taken_wh=[0, *point.taken_wh[1:]])
    changed = replace_payload(transcript, file, points=[point])
    assert any("2027-02 m2 invoice) has" in problem for problem in compare(issued, changed))
    [problem] = check_readings(Recomputation(changed), VILLAGE, DAYS)
    assert str(LATE) in problem


def test_a_missing_repeated_or_extra_document_is_detected(issued, transcript):
    first = issued[0]
    assert "0 valid documents" in compare(issued[1:], transcript)[0]
    assert "2 valid documents" in compare([*issued, first._replace(number="x")], transcript)[0]
    assert "gives no document" in compare_documents([first], {})[0]


def test_a_number_that_a_new_office_issues_again_is_detected(office, tmp_path):
    shutil.copytree(office / "documents", tmp_path / "documents")
    assert check_numbers(office, tmp_path) == []
    path = tmp_path / "documents/2027-01/issued.json"
    entries = json.loads(path.read_text())
    entries[0]["documents"][0]["due"] = "2027-12-31"
    path.write_text(json.dumps(entries))
    next(path.parent.glob("*.pdf")).write_bytes(b"")
    problems = check_numbers(office, tmp_path)
    assert [problem.split(":")[0] for problem in problems] == ["lost", "lost", "numbers"]


def test_the_byte_search_finds_each_kind_of_personal_data_in_an_office(office):
    problems = search_folders([office], VILLAGE.list_secrets())
    assert {problem.partition("member's ")[2] for problem in problems} == {*VILLAGE.list_secrets()}


def test_a_report_of_double_signing_is_detected(tmp_path):
    (tmp_path / "logs").mkdir()
    (tmp_path / "logs/coop-node.log").write_text('{"event": "double signing"}')
    (signer := tmp_path / "coop/signer").mkdir(parents=True)
    assert len(check_signing(tmp_path, ["coop"])) == 1
    write_evidence(signer, (Evidence("standby", bytes(32), "height 7"),))
    assert len(check_signing(tmp_path, ["coop"])) == 2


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


@pytest.mark.parametrize("module", [slots, invoices, documents])
def test_the_recomputation_imports_nothing_of_the_product(module):
    origins = {origin for _, origin, _ in list_imports(Path(module.__file__).read_text("utf-8"))}
    own = {slots.__name__, invoices.__name__}
    assert {origin for origin in origins if origin.startswith("gridpact")} <= own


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
