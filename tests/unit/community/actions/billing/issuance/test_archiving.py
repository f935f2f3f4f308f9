"""Closing a period archives it, and every reader still gives the same answers."""

import json
import re
import shutil
import sqlite3
from contextlib import closing
from functools import partial

import msgspec
import pytest
from pypdf import PdfReader
from tests.support.archived_community import PERIOD, archive_november
from tests.support.node_runs import at
from tests.support.snapshots import read_snapshot, snapshot_bytes
from tests.support.trading_community import day, day_file, run
from tests.support.trading_invoices import catch_up, list_documents, trade
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.issuance import close
from gridpact.community.banking import BankRow, Payment
from gridpact.community.database import invoices
from gridpact.community.database.bank import Entry, State, save_entry
from gridpact.community.database.connection import write_database
from gridpact.community.ledger.disk import MEMBER_SLOTS, ArchiveIndex
from gridpact.community.ledger.trial import TrialState
from gridpact.community.office import KEY, LEDGER, MARKET, Office, Task
from gridpact.community.payments.balances import dues
from gridpact.community.views.energy_history.service import History
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import ProofError, check_proof
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.node.privacy.erasure import remove_closed
from gridpact.node.privacy.export import export_participant
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.snapshot import open_snapshot, restore_ledger, snapshot_ledger
from gridpact.node.storage.store import DATABASE
from gridpact.node.verification.audit import audit_ledger
from gridpact.node.verification.audit_checkpoint import CHECKPOINT, create_draft
from gridpact.node.verification.audit_daily import SLICES, audit_daily
from gridpact.node.verification.prover import prove_state
from gridpact.operations.view import read_ledger

BILL, SLOT = "bill/m1/2026-11-30", f"slot/{MARKET}/{at(30, 12)}"
replace = msgspec.structs.replace


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    return archive_november(tmp_path_factory.mktemp("archive"), "auction", "--carbon", 200)


@pytest.fixture
def folder(folders, tmp_path):
    """Return a copy of the archived community that a test may change."""
    return shutil.copytree(folders[1], tmp_path / "c")


def read_keys(folder):
    with read_ledger(folder / LEDGER) as view:
        return set(dict(view.store.entries()))


def list_november(keys):
    starts = [str(at(29, hour)) for hour in range(48)]
    return {key for key in keys if PERIOD in key or key.rpartition("/")[2] in starts}


def prove(ledger, key):
    with read_ledger(ledger) as view:
        return prove_state(view.store, key)


def verify(proof):
    return open_claim(check_proof(proof, record_hash(read_record(proof.record))).state)


def execute(ledger, statement, key):
    with closing(sqlite3.connect(ledger / DATABASE)) as db, db:
        assert db.execute(statement, [key]).rowcount


def test_nothing_of_the_period_stays_live_but_its_root(folders):
    before, after = map(read_keys, folders)
    stale = list_november(before)
    assert {key.partition("/")[0] for key in stale} >= {"bill", "issued", "carbon", "day", "slot"}
    assert after == before - stale | {f"archive/{PERIOD}", f"archived-days/{MARKET}"}


def test_the_store_reads_archived_entries_like_live_ones(folders):
    def read_all(folder):
        with read_ledger(folder / LEDGER) as view:
            keys = [
                key for name in ("bill/", "slot/", "day/", "issued/") for key in view.keys(name)
            ]
            entries = dict(view.store.read_entries())
            assert dict(view.store.read_entries(only="bill")).keys() == set(view.keys("bill/"))
            rows = view.store.public_rows("slot/", "slot0")
            return [(key, view.value(key), entries[key]) for key in keys], rows

    assert read_all(folders[0]) == read_all(folders[1])


@pytest.mark.parametrize(
    "command", [("status",), ("invoices",), ("books", 2026), ("account", "Ada Moser", 2026)]
)
def test_the_office_gives_the_same_answers(folders, command):
    before, after = (
        run("community", command[0], folder, *command[1:]).replace(str(folder), "")
        for folder in folders
    )
    assert before == after


def test_the_office_finds_the_entries_that_it_leaves_on_disk(folders):
    office = Office.open(folders[1])
    entries = office.entries
    with read_ledger(office.folder / LEDGER) as view:
        stored = dict(view.store.read_entries())
        for prefix in ("", "sl", "slot/", "bill/m1/", "orders/m1/"):
            assert office.view.keys(prefix) == view.keys(prefix) != []
    waiting = {key for key in stored if key.partition("/")[0] in MEMBER_SLOTS}
    assert entries.loaded.keys().isdisjoint({BILL, SLOT, f"issued/m1/{PERIOD}", *waiting})
    assert dict(entries) == stored
    assert ("m1", PERIOD) in entries.bills


def test_an_archived_document_with_another_total_is_noticed(folder):
    with write_database(folder) as db:
        db.execute("UPDATE invoices SET owed_cents = owed_cents + 1 WHERE member_id = 'm1'")
    with pytest.raises(InputError, match=PERIOD):
        Office.open(folder)


def test_a_month_is_billed_without_the_paid_documents_of_an_archived_one(folder, monkeypatch):
    amounts = dues(Office.open(folder))
    assert amounts
    with write_database(folder) as db:
        for number, due in enumerate(amounts, 1):
            row = BankRow(due.item.due, due.cents, due.item.reference)
            payment = Payment(row, ((due.item.reference, due.cents),))
            save_entry(db, None, Entry(number, State.BOOKED, payment))

    def reject(_):
        pytest.fail("an archived period was read")

    monkeypatch.setattr(invoices, "_decode_document", reject)
    monkeypatch.setattr(ArchiveIndex, "period_entries", property(reject))
    monkeypatch.setattr(close, "_require_settled", lambda *_: None)  # December has only begun.
    run("community", "status", folder)
    run("community", "import", folder, day_file(folder.parent, day(31)))
    catch_up(folder, 34, 2)
    run("community", "close", folder, "2026-12", "--dry-run")


def test_a_trial_can_delete_an_entry_on_disk(folders):
    office = Office.open(folders[1])
    key = office.view.keys("orders/")[0]
    group = LEAVES["orders"].group(key)
    trial = TrialState(office.entries)
    assert key in trial.group(group)
    draft = trial.draft(0)
    draft.delete(key)
    draft.commit()
    planned = office.with_changes(trial.changes)
    for keys in (trial.group(group), trial.entries, planned.entries, planned.view.keys("orders/")):
        assert key not in keys
    assert key in office.entries


def test_monthly_steps_read_no_entry_on_disk(folder, monkeypatch):
    monkeypatch.delattr("gridpact.community.ledger.disk.read_ledger")
    run("community", "status", folder)
    trade(folder, 34, 2)
    run("community", "import", folder, day_file(folder.parent, day(33)))
    run("community", "close", folder, PERIOD)


def test_the_history_of_the_web_app_is_the_same(folders):
    def read(folder):
        ledger = folder / LEDGER
        with closing(History(ledger, partial(read_ledger, ledger), None, is_demo=False)) as history:
            totals = history.list_days("m1", day(29), day(30))
            return totals, history.read_slots("m2", day(30)), history.read_community_slots(day(29))

    before, after = map(read, folders)
    assert [len(part) for part in after] == [2, 24, 24]
    assert before == after


def test_an_export_is_the_same(folders):
    before, after = (export_participant(folder / LEDGER, "m1") for folder in folders)
    assert len(after["bills"]) > 2
    assert {name for name in before if before[name] != after[name]} == {"height", "record"}


def test_an_export_has_each_of_the_members_entries_once(folders):
    ledger = folders[0] / LEDGER
    with closing(sqlite3.connect(ledger / "ledger.sqlite")) as database:
        stored = [key for (key,) in database.execute("SELECT key FROM private_state")]
    exported = re.findall(r'"key": "([^"]+)", "salt"', json.dumps(export_participant(ledger, "m1")))
    assert sorted(exported) == sorted(key for key in stored if key.split("/")[1:2] == ["m1"])


def test_an_invoice_is_reprinted_and_verified_as_before(folders, folder):
    (name,) = (path.relative_to(folder) for path in folder.glob("documents/*/2026-0001.pdf"))
    (folder / name).unlink()
    run("community", "close", folder, PERIOD)
    before, after = (PdfReader(copy / name) for copy in (folders[0], folder))
    assert before.pages[0].extract_text() == after.pages[0].extract_text()
    assert dict(before.attachments) == dict(after.attachments)
    (invoice,) = list_documents(folder, "m1")
    run("verify", folder / name, "--root", invoice.check_code)
    run("ledger", "audit", folder / LEDGER, "--root", invoice.check_code)


def test_archived_entries_are_proved_with_their_lines(folders, tmp_path):
    for key in (BILL, SLOT, f"bill/m2/{PERIOD}", f"issued/m3/{PERIOD}", "carbon/m1/2026-11-29"):
        before, after = (prove(folder / LEDGER, key) for folder in folders)
        assert (before.version, after.version) == (1, 3)
        assert verify(before) == verify(after)
    path = tmp_path / "proof.json"
    run("ledger", "prove", folders[1] / LEDGER, "--bill", "m1", "--day", "2026-11-30", "-o", path)
    root = record_hash(read_record(after.record)).hex()
    assert json.loads(path.read_text())["version"] == 3
    run("verify", path, "--root", root)


def test_a_forged_proof_of_an_archived_entry_is_rejected(folders):
    proof, other = (prove(folders[1] / LEDGER, key) for key in (BILL, "bill/m3/2026-11-30"))
    claim, link = proof.state, proof.state.archive
    for forged in (
        replace(claim, key=other.state.key),
        replace(claim, value=None),
        replace(claim, salt=other.state.salt),
        replace(claim, archive=None),
        replace(claim, archive=replace(link, period="2026-12")),
        replace(claim, archive=replace(link, index=link.index + 1)),
        replace(claim, archive=replace(link, siblings=link.siblings[:-1])),
        replace(claim, archive=replace(link, value=msgspec.msgpack.encode([3, []]))),
    ):
        with pytest.raises(ProofError):
            verify(replace(proof, state=forged))


def test_an_audit_from_genesis_misses_nothing_but_a_deleted_row(folder):
    execute(folder / LEDGER, "DELETE FROM private_archive WHERE key = ?", SLOT)
    (violation,) = audit_ledger(folder / LEDGER).violations
    assert violation.startswith(f"archive/{PERIOD} has ")


@pytest.mark.parametrize(
    ("statement", "text"),
    [
        ("DELETE FROM private_archive WHERE key = ?", "but the state commits to"),
        ("UPDATE private_archive SET value = x'90' WHERE key = ?", "was changed"),
        ("UPDATE private_archive SET period = '2026-10' WHERE key = ?", "2026-10 has 1"),
        ("DELETE FROM private_document_packs WHERE series = ? AND idx = 0", BILL),
    ],
)
def test_a_restored_ledger_has_the_archive_and_its_audit_guards_it(
    folders, tmp_path, statement, text
):
    ledger = tmp_path / "ledger"
    restore_ledger(snapshot_ledger(folders[1] / LEDGER)[0], ledger, where="snapshot")
    assert audit_ledger(ledger).violations == []
    assert verify(prove(ledger, BILL)) == verify(prove(folders[0] / LEDGER, BILL))
    execute(ledger, statement, BILL)
    assert text in " ".join(audit_ledger(ledger).violations)


def test_the_daily_audit_continues_across_archiving_and_rechecks_the_archive(folders, folder):
    ledger = folder / LEDGER
    for number, audited in ((0, folders[0] / LEDGER), (SLICES, ledger), (SLICES + 1, ledger)):
        draft = create_draft(ledger)
        report = audit_daily(audited, draft, number)
        assert (report.violations, report.since_height > 0) == ([], number > 0)
        draft.replace(draft.with_name(CHECKPOINT))
    execute(ledger, "DELETE FROM private_archive WHERE key = ?", SLOT)
    assert not audit_daily(ledger, None, 2 * SLICES + 1).ok


def test_a_damaged_archive_is_neither_proved_nor_passed_on(folder):
    execute(folder / LEDGER, "DELETE FROM private_archive WHERE key = ?", SLOT)
    with pytest.raises(StoreError, match="gridpact ledger audit"):
        prove(folder / LEDGER, BILL)
    with pytest.raises(StoreError, match="gridpact ledger audit"):
        snapshot_ledger(folder / LEDGER)


def test_a_snapshot_with_a_wrong_archive_is_rejected(folders):
    snapshot = read_snapshot(snapshot_ledger(folders[1] / LEDGER)[0])
    first, *rest = snapshot.archive
    withheld = replace(first, salt=b"", value=b"", erased=first.compute_commitment())
    shifted = replace(first, salt=first.salt[:-1], value=first.salt[-1:] + first.value)
    for rows in ([], rest, [first, first, *rest], [withheld, *rest], [shifted, *rest]):
        with pytest.raises(InputError, match=f"archive/{PERIOD}"):
            open_snapshot(snapshot_bytes(replace(snapshot, archive=rows)), "snapshot")


def test_erasure_reaches_the_archive_and_keeps_other_proofs_and_the_totals(folders, folder):
    live = shutil.copytree(folders[0], folder.with_name("live"))
    with read_ledger(folder / LEDGER) as view:
        salts = [row.salt for row in view.store.read_archive() if "/m2/" in row.key]
    since = open_snapshot(snapshot_ledger(folder / LEDGER)[0], "snapshot")
    totals = []
    for copy in (live, folder):
        task = Task(Kind.CLOSE_ACCOUNT, CloseAccount("m2", 0), None, "closure")
        Office.open(copy).write([task], unlock(copy / KEY))
        assert not [key for key in Office.open(copy).entries if "/m2/" in key]
        if copy is folder:
            assert audit_ledger(folder / LEDGER, since=since).violations == []
        totals.append(remove_closed(copy / LEDGER, "m2").totals)
    assert totals[0] == totals[1]
    data = b"".join(path.read_bytes() for path in (folder / LEDGER).glob(f"{DATABASE}*"))
    assert len(salts) > 3
    assert not [salt for salt in salts if salt in data]
    assert verify(prove(folder / LEDGER, BILL)).lines
    assert audit_ledger(folder / LEDGER).violations == []
    data, record = snapshot_ledger(folder / LEDGER)
    assert read_snapshot(data).archive
    assert open_snapshot(data, "snapshot").record == record


def test_the_market_goes_on_and_rejects_readings_of_archived_days(folder):
    done = call("community", "import", folder, day_file(folder.parent, day(30), sun=3.0))
    assert "2026-11-30" in done.out + done.err
    trade(folder, 34, 2)
    keys = read_keys(folder)
    assert f"slot/{MARKET}/{at(34)}" in keys
    assert not [key for key in keys if key.endswith("2026-11-30")]


@pytest.mark.parametrize("market", ["continuous", "bilateral", "requests", "blocks", "microgrid"])
def test_no_market_leaves_entries_of_archived_slots(tmp_path, market):
    _, folder = archive_november(tmp_path, market)
    assert list_november(read_keys(folder)) == {f"archive/{PERIOD}"}
    trade(folder, 33, 4)
    catch_up(folder, 34)
    assert audit_ledger(folder / LEDGER).violations == []


def test_days_stay_live_until_their_certificates_have_expired(tmp_path, monkeypatch):
    monkeypatch.setitem(SCHEMES, "granular", replace(SCHEMES["granular"], valid_days=5))
    _, folder = archive_november(tmp_path, "auction", "--certificates", "granular")
    assert {f"archive/{PERIOD}", BILL, "use/m1/2026-11-30"} <= read_keys(folder)
    catch_up(folder, 39)
    run("community", "close", folder, PERIOD)
    assert list_november(read_keys(folder)) == {f"archive/{PERIOD}"}
    assert verify(prove(folder / LEDGER, "use/m1/2026-11-30")).use
    catch_up(folder, 40)
    assert audit_ledger(folder / LEDGER).violations == []
