"""A member of a community on four validators trades, leaves, and is erased from all of them.

The search for Ben's data uses bytes that are read from the ledger before the erasure.
"""

import json
import shutil
from contextlib import closing
from datetime import date

import pytest
from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.daemons import find_port_pair
from tests.support.erasure_cases import find_files
from tests.support.forked_starts import IS_FORKED
from tests.support.node_runs import HOUR_S, read_phase, read_value
from tests.support.running_community import Processes
from tests.support.searches import cases
from tests.support.trading_community import admit, init, run

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import LEDGER, MARKET, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.community.views.backups.office_copy import read_status
from gridpact.core.model import Phase, SlotState
from gridpact.ledger.accounts.erasures import ErasureRequest, erasure_key
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.privacy.personal_data import transactions_about
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import read_ledger

DAY, PERIOD = date(2026, 6, 30), "2026-06"
SPEED, OPENING_S, GATE_S = 1500, (30 if IS_FORKED else 55), 8
"""Market seconds per second, and real time for the start of all processes and for orders."""
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;;\nSun GmbH;{SUN};Erzeugung;;9\nBen Kern;{BEN};Verbrauch;{DAY};\n"
)
READINGS = (Kind.DAY_ENERGY, Kind.MARKED_DAY_ENERGY, Kind.READING_BATCH)
INVOICES = ("documents/", "office.sqlite")
"""The law requires the office to keep invoices, whose proofs contain the bill and its lines."""


def write_day(path, day):
    """Write a grid operator's file in which no two of Ada's and Ben's readings are equal."""
    rows = [f"Zeit;{ADA};{SUN};{BEN}"]
    for hour in range(24):
        step = hour * 7 % 24  # steadily rising values would be read as a register
        values = (1.103 + 0.017 * step, 3 * (hour in SUNNY), 0.701 + 0.013 * step)
        cells = (f"{value:.3f}".replace(".", ",") for value in values)
        rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join(rows) + "\n", "utf-8")
    return path


def collect_needles(folder, member):
    """Return a member's readings with payload salts and secret, and the salts of its bills."""
    with read_ledger(folder / LEDGER) as view:
        store, entries = view.store, dict(view.store.entries())
        own = [item for item in transactions_about(store, entries, member) if item.row.sealed]
        readings = [item.row.sealed[-32:] for item in own if item.envelope.kind in READINGS]
        assert readings
        assert any(item.envelope.kind == Kind.ORDER_BATCH for item in own)
        salts = [item.row.sealed[:SALT_BYTES] for item in own]
        secret = entries[f"secret/{member}"].encoded[-32:]
        bills = [entry.salt for key, entry in entries.items() if key.startswith(f"bill/{member}/")]
        lines = [line.salt for name in store.series_of(member) for line in store.documents(name)]
        assert bills
        assert lines
    return [*readings, *salts, secret], [*bills, *lines]


def list_confirmed(folder):
    request = read_value(folder, erasure_key("m3"), ErasureRequest)
    return [] if request is None else request.confirmed


def count_proposals(folder):
    with read_ledger(folder / LEDGER) as view:
        return len(list_proposals(view))


def list_voters(folder):
    with read_ledger(folder / LEDGER) as view:
        return get_seats(view.genesis, view).list_active()


@pytest.fixture
def processes(tmp_path):
    with closing(Processes(tmp_path)) as started:
        yield started


@cases("engine", ["pbft"], ["cometbft"])  # test_cometbft_seats.py also erases on CometBFT
def test_no_validator_keeps_an_erased_member(tmp_path, processes, request, engine):
    if engine == "cometbft":
        request.getfixturevalue("cometbft")
    options = ["--start", DAY, "--rehearsal", SPEED, "--local-validators", 4, "--engine", engine]
    options += ["--term", f"opening={OPENING_S * SPEED}s", "--term", f"gate={GATE_S * SPEED}s"]
    options += ["--term", "wait=12h", "--term", "correction_days=1"]
    office = init(tmp_path, "auction", *options)
    nodes = {path.name: path for path in sorted(locate_local_validators(office).iterdir())}
    nodes["operator"] = office
    for name, folder in nodes.items():
        processes.start(name, "node", folder)
    admit(office, TABLE)
    history = write_day(tmp_path / "history.csv", date(2026, 6, 23))  # for the agents' forecasts
    run("community", "import", office, history, "--set", "unit=kwh")

    start_s = compute_day_bounds_s(DAY, "Europe/Vienna")[0]
    slots = range(start_s, start_s + 24 * HOUR_S, HOUR_S)
    processes.wait_until(lambda: read_phase(office, slots[-1]) >= Phase.DELIVERED)
    archived = write_day(office / "inbox/imported/day.csv", DAY)
    run("community", "import", office, archived, "--set", "unit=kwh")
    processes.wait_until(lambda: all(read_phase(office, s) == Phase.FINAL for s in slots))
    assert any(read_value(office, slot_key(MARKET, s), SlotState).trades for s in slots)
    (ben, bens_bills), (ada, _) = collect_needles(office, "m3"), collect_needles(office, "m1")
    processes.wait_until(lambda: read_phase(office, start_s + 48 * HOUR_S) >= Phase.DELIVERED)
    run("community", "close", office, PERIOD)  # This also ends the day's correction period.
    invoices = {item.member: item.document for item in issued_documents(Office.open(office))}
    amount = f"{invoices['m3'].total_cents / 100:.2f}".replace(".", ",")
    payment = f"02.07.2026;{invoices['m3'].reference};+{amount};EUR"
    (tmp_path / "bank.csv").write_text(f"Buchungsdatum;Text;Betrag;Währung\n{payment}\n", "utf-8")
    run("community", "bank", "import", office, tmp_path / "bank.csv")

    processes.kill("validator-4")
    for folder in nodes.values():
        holders = find_files(folder, ben)
        assert any(name.startswith(f"{LEDGER}/ledger.sqlite") for name in holders)
        assert engine != "pbft" or "pbft.wal" in holders
    output = run("community", "forget", office, "Ben Kern", "--accept", "erasure_final")
    assert "inbox/imported/day.csv may still have data of m3" in output
    archived.unlink()
    processes.kill("validator-3")  # during its erasure, or just before or after it
    processes.start("validator-3")
    processes.wait_until(lambda: len(list_confirmed(office)) == 3)
    status = run("community", "status", office)
    assert "confirmed by operator, validator-2, validator-3; outstanding: validator-4" in status
    assert find_files(nodes["validator-4"], ben)
    processes.start("validator-4")
    processes.wait_until(lambda: len(list_confirmed(office)) == 4)
    assert "rasure" not in run("community", "status", office)
    serial = read_status(office).head.head.serial
    (office / "news.json").write_text("[]")  # The node's copy follows a change without a command.
    processes.wait_until(lambda: read_status(office).has_confirmed(serial + 1))
    processes.wait_until(lambda: len(read_status(office).holders) == 3)

    nodes["coop"], candidate = tmp_path / "coop", tmp_path / "coop.candidate"
    options = ["--name", "coop", "--engine", engine, "--port", find_port_pair()]
    run("community", "candidate", nodes["coop"], *options, "-o", candidate)
    run("validator", "proposal", "new", office, "--admit", candidate)
    for name in ("validator-2", "validator-4"):
        processes.wait_until(lambda name=name: count_proposals(nodes[name]))
        run("validator", "proposal", "approve", nodes[name], 1)
    run("community", "join", nodes["coop"], "--genesis", office / LEDGER / "genesis.json")
    processes.start("coop", "node", nodes["coop"])
    processes.wait_until(lambda: "coop" in list_voters(office) and "coop" in list_confirmed(office))

    for name in nodes:
        processes.kill(name)  # so that SQLite's logs stay as they are
    for folder in nodes.values():
        assert find_files(folder, ben) == []
        assert [n for n in find_files(folder, bens_bills) if not n.startswith(INVOICES)] == []
        assert find_files(folder, ada)
        assert folder == office or find_files(folder, [BEN.lower().encode(), b"Moser"]) == []
        report = json.loads(run("ledger", "audit", folder / LEDGER, "--json"))
        assert report["ok"]
        proof = tmp_path / f"{folder.name}.proof"
        run("ledger", "prove", folder / LEDGER, "--state", f"bill/m1/{PERIOD}", "-o", proof)
        assert "proof ok" in run("verify", proof, "--root", report["record_hash"])
    invoice = shutil.copy(office / "documents" / PERIOD / f"{invoices['m1'].number}.pdf", tmp_path)
    assert "fits the check code" in run("verify", invoice, "--root", invoices["m1"].check_code)
