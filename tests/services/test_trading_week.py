"""Days of trading on four validators with real meter processes, through kills and a restore.

Ada (m1) and Sun (m2) hold their own keys, and their agents run in their meters. Ben (m3) has a
meter and the office's agent, and leaves. Dora (m4) joins without a device, so she is estimated.
Each step waits for the ledger. Only the share of traded slots depends on the machine's speed.
"""

import json
import shutil
from collections import Counter
from contextlib import closing
from datetime import date, timedelta

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.contract_days import list_accepted, list_orders
from tests.support.forked_starts import IS_FORKED
from tests.support.node_runs import HOUR_S, count_verdicts, read_phase, read_value
from tests.support.running_community import Processes, count_energy, set_up_meter
from tests.support.searches import cases
from tests.support.trading_community import admit, init, run

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.store import MeterStore
from gridpact.community.office import LEDGER, MARKET
from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.codec import decode
from gridpact.core.model import Bill, CreditNote, Phase, SlotState, Verdict
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.keys import bill_key, credit_key, slot_key
from gridpact.ledger.rules.timetable import Lapse, lapse_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.tariffs import compute_day_bounds_s
from gridpact.operations.view import read_ledger

LAST_DAY, PERIOD = date(2026, 6, 30), "2026-06"
OPENING_S, GATE_S, WAIT_S = (40 if IS_FORKED else 65), 12, 45
"""Real time for the start of all processes, for a standby's takeover, and for late readings."""
POWERS_KW = {"m1": (1, 0), "m2": (0, 2.5), "m3": (0.8, 0)}
NODE_FILES = ("signer", "*.wal", "cometbft/data")
"""Files that the manual says to move into a restored backup."""


def build_table(last_day_of_ben=None):
    """Return the member table. If Ben leaves, Dora joins on the next day."""
    rows = [
        "Name;Zählpunkt;Richtung;von;bis;Anlage (kWp)",
        f"Ada Moser;{ADA};Verbrauch;;;",
        f"Sun GmbH;{SUN};Erzeugung;;;9",
        f"Ben Kern;{BEN};Verbrauch;;{last_day_of_ben or ''};",
    ]
    if last_day_of_ben:
        rows.append(f"Dora Lenz;AT{4:031};Verbrauch;{last_day_of_ben + timedelta(days=1)};;")
    return "\n".join(rows) + "\n"


def list_slots(day, days=1):
    start_s = compute_day_bounds_s(day, "Europe/Vienna")[0]
    return range(start_s, start_s + days * 24 * HOUR_S, HOUR_S)


def count_phases(folder, sender):
    """Return how many phases a party has moved."""
    with read_ledger(folder / LEDGER) as view:
        rows = (row for row in view.store.all_transactions() if row.verdict == Verdict.ACCEPTED)
        envelopes = (decode(Envelope, row.envelope) for row in rows)
        return sum((item.kind, item.sender) == (Kind.PHASE, sender) for item in envelopes)


def list_acknowledged(home):
    """Return the energy of the slots that a meter has recorded as sent, by their start."""
    with closing(MeterStore(home / "meter.sqlite", Limits(HOUR_S, 100_000))) as store:
        slots = [slot.energy for slot in store.since(0) if slot.outcome == "sent"]
    return {slot.start_s: (slot.import_wh, slot.export_wh) for slot in slots}


def list_order_slots(folder, member):
    return {start_s for start_s, _ in list_orders(folder, member)}


def list_estimated(folder, slots):
    """Return the member and start of each of the slots that an operator has estimated."""
    return {
        (body.owner, start_s)
        for operator in ("operator", "validator-2")
        for body, batch in list_accepted(folder, Kind.READING_BATCH, operator)
        for index in range(len(batch.readings))
        if (start_s := body.first_start_s + index * HOUR_S) in slots
    }


def check_readings(folder, member, home, days):
    """Check that the ledger has every acknowledged reading, and that they add up to the bills."""
    acknowledged = list_acknowledged(home)
    stored = {
        body.slot_start_s: (reading.import_wh, reading.export_wh)
        for body, reading in list_accepted(folder, Kind.READING, f"{member}-meter1")
    }
    assert acknowledged.items() <= stored.items()
    # A slot is estimated while its device is cut off, but the late reading must be billed.
    measured = [day for day in days if acknowledged.keys() >= set(list_slots(day))]
    assert len(measured) > len(days) / 2
    for day in measured:
        bills = [read_value(folder, bill_key(member, str(day)), Bill)]
        if note := read_value(folder, credit_key(member, str(day)), CreditNote):
            bills.append(note.change)
        billed = (
            sum(bill.bought_wh + bill.grid_import_wh for bill in bills),
            sum(bill.sold_wh + bill.grid_export_wh for bill in bills),
        )
        readings = [acknowledged[start_s] for start_s in list_slots(day)]
        assert billed == tuple(map(sum, zip(*readings, strict=True)))


def audit_to_one_root(folders):
    """Audit each ledger, and return the height and hash of the last block that all of them have.

    The clock never stops, so the ledgers may end at different heights.
    """
    tips = []
    for folder in folders:
        with read_ledger(folder / LEDGER) as view:
            height = view.store.height()
            tips.append((height, record_hash(view.store.record(height)).hex()))
    height, root = min(tips)
    for folder in folders:
        report = json.loads(run("ledger", "audit", folder / LEDGER, "--root", root, "--json"))
        assert (report["ok"], report["expected_height"]) == (True, height)
    return height, root


def restore(folder, backup):
    """Replace the office's folder by its backup, as the manual describes."""
    old = folder.rename(folder.with_name("old"))
    shutil.copytree(backup, folder)
    for path in (path for pattern in NODE_FILES for path in old.glob(pattern)):
        path.rename(folder / path.relative_to(old))


@pytest.fixture
def processes(tmp_path):
    with closing(Processes(tmp_path)) as started:
        yield started


@cases(("engine", "days"), [("weighted-raft", 1)], [("pbft", 7), ("cometbft", 1)])
def test_members_trade_through_kills_and_get_invoices(tmp_path, processes, request, engine, days):
    if engine == "cometbft":
        request.getfixturevalue("cometbft")
    first_day = LAST_DAY - timedelta(days=days - 1)
    slots, last_day_of_ben = list_slots(first_day, days), first_day + timedelta(days=days // 2)
    speed = 1000 if days > 1 else 500  # Either way, the kills fall within the billed days.
    options = ["--start", first_day, "--rehearsal", speed, "--readings", "devices"]
    options += ["--local-validators", 4, "--engine", engine]
    for term, real_s in (("opening", OPENING_S), ("gate", GATE_S), ("wait", WAIT_S)):
        options += ["--term", f"{term}={real_s * speed}s"]
    office = init(tmp_path, "auction", *options)
    nodes = {path.name: path for path in sorted(locate_local_validators(office).iterdir())}
    nodes["operator"], witness = office, nodes["validator-4"]  # The witness is never killed.

    def wait_for_phase(folder, start_s, phase):
        processes.wait_until(lambda: read_phase(folder, start_s) >= phase)

    def find_undelivered():
        starts = list_slots(first_day, 1000)
        return next(s for s in starts if read_phase(witness, s) < Phase.DELIVERED)

    def wait_for_delivery(folder, last_s):
        for start_s in range(slots[0], last_s + HOUR_S, HOUR_S):
            wait_for_phase(folder, start_s, Phase.DELIVERED)

    def kill_for_three_slots(name, successor=None):
        """Kill a process and restart it later, once its successor has moved phases."""
        processes.kill(name)
        last_s = find_undelivered() + 2 * HOUR_S
        if successor:
            count = count_phases(witness, successor)
            processes.wait_until(lambda: count_phases(witness, successor) >= count + 3)
        wait_for_delivery(witness, last_s)
        processes.start(name)
        wait_for_delivery(nodes.get(name, witness), find_undelivered())

    for name, folder in nodes.items():
        processes.start(name, "node", folder)
    admit(office, build_table())
    office_port, witness_port = free_ports("127.0.0.1", 2)
    processes.start("office-web", "serve", office, "--port", office_port)
    processes.start("witness-web", "serve", witness, "--port", witness_port)
    homes = {
        "m1": set_up_meter(office, "m1", office_port, has_own_key=True),
        "m2": set_up_meter(office, "m2", witness_port, has_own_key=True),
        "m3": set_up_meter(office, "m3", witness_port, has_own_key=False),
    }
    for member, home in homes.items():
        processes.start(member, "meter", "run", home / "meter.toml")

    with count_energy({homes[member]: POWERS_KW[member] for member in homes}, speed):
        # The table changes on the day before Ben's last, while the day after it has not opened.
        wait_for_delivery(witness, list_slots(last_day_of_ben)[0] - 24 * HOUR_S)
        run("community", "backup", office, tmp_path / "backups")  # It will lack Dora.
        changes = admit(office, build_table(last_day_of_ben))
        assert "joins: Dora Lenz" in changes
        wait_for_delivery(witness, find_undelivered())

        kill_for_three_slots("operator", successor="validator-2")
        kill_for_three_slots("validator-2", successor="operator")
        kill_for_three_slots("validator-3")
        kill_for_three_slots("m2")

        wait_for_delivery(witness, slots[-1])
        for start_s in slots:
            wait_for_phase(witness, start_s, Phase.FINAL)

        processes.stop("office-web")
        processes.stop("operator")
        restore(office, *(tmp_path / "backups").iterdir())
        assert read_phase(office, slots[-1]) < Phase.FINAL
        processes.start("operator")
        wait_for_delivery(office, find_undelivered())
        processes.kill("operator")  # It must also start with a ledger that is ahead of its records.
        processes.start("operator")
        wait_for_delivery(office, find_undelivered())
        admit(office, build_table(last_day_of_ben))
        # Without this validator there is a BFT quorum only if the restored one votes again.
        kill_for_three_slots("validator-3")
        run("community", "confirm-restore", office)
        run("community", "close", office, PERIOD)
    for member in homes:
        processes.kill(member)
    last_s = find_undelivered()
    for folder in nodes.values():
        wait_for_delivery(folder, last_s)
    processes.close()

    trades = [read_value(witness, slot_key(MARKET, s), SlotState).trades for s in slots]
    estimated = list_estimated(witness, slots)
    figures = {
        "slots": len(slots),
        "lapsed": sum(bool(read_value(witness, lapse_key(MARKET, s), Lapse)) for s in slots),
        "with trades": sum(map(bool, trades)),
        "trades": sum(trades),
        "estimates": Counter(member for member, _ in estimated),
        "verdicts": {verdict.name: count for verdict, count in count_verdicts(witness).items()},
        "root": audit_to_one_root(nodes.values()),
    }
    print(figures)  # noqa: T201 - shown with -s, and after a failure
    assert figures["with trades"] > len(slots) / 2
    for member, home in homes.items():
        last_day = last_day_of_ben if member == "m3" else LAST_DAY
        check_readings(office, member, home, days_between(first_day, last_day))

    change_s = list_slots(last_day_of_ben)[-1] + HOUR_S
    assert max(list_order_slots(witness, "m3")) < change_s <= min(list_order_slots(witness, "m4"))
    assert max(list_acknowledged(homes["m3"])) < change_s

    documents = office / "documents" / PERIOD
    issued = json.loads((documents / "issued.json").read_text("utf-8"))
    invoice = next(entry for entry in issued if entry["member"] == "m1")["documents"][0]
    copy = shutil.copy(documents / f"{invoice['number']}.pdf", tmp_path)
    assert "fits the check code" in run("verify", copy, "--root", invoice["check_code"])
