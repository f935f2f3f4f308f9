"""Validators know a member's name, IBAN and VAT status by salted hashes."""

from dataclasses import replace
from datetime import date

import msgspec
import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, BEN, SUN, day_file, join, new_office, take
from tests.support.contract_market import sign_contract
from tests.support.erasure_cases import find_files
from tests.support.monthly_run import open_session
from tests.support.questions import perform
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run

from gridpact.community.actions.billing.accepted_timeline import record_timeline
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.requests import Request
from gridpact.community.actions.succession.move import finish_move
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.billing.recipients import RECIPIENT, PartyProof
from gridpact.community.database.connection import write_database
from gridpact.community.database.identity_salts import read_salts
from gridpact.community.governance.notice_summaries import summarize_notices
from gridpact.community.members import identity_hashes
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.core.codec import sha256
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.proofs import check_proof, read_proof
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.identities import Identity, hash_field, identity_key
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

pytestmark = pytest.mark.usefixtures("quick_keys")
DAY = date(2026, 11, 30)
IBAN, OTHER_IBAN = "AT483200000012345864", "AT026000000001349870"


def write_table(ada="Ada", iban=IBAN, vat="private", ada_until="", more=""):
    return (
        "Mitgliedsnummer;Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;IBAN;VAT\n"
        f"1;{ada};{ADA};Verbrauch;{DAY};{ada_until};Weg 1;4020;Linz;{OTHER_IBAN};private\n"
        f"2;Sun;{SUN};Erzeugung;{DAY};{DAY if ada_until else ''};Weg 2;4020;Linz;{iban};{vat}\n"
    ) + more


def found(parent, market="sharing", **options):
    return found_sharing(parent, market, table=write_table(**options), witness="").office


def summarize(folder):
    with read_ledger(folder / LEDGER) as view:
        return summarize_notices(view)


def read_changes(folder):
    notices = (n for n in summarize(folder) if n.notice.kind == NoticeKind.CHANGED_IDENTITY)
    return [notice.to_json().get("changed_fields", {}) for notice in notices]


def close(folder, day=DAY, options=()):
    take(Office.open(folder), day_file(folder.parent, day))
    run("community", "close", folder, f"{day:%Y-%m}", *options)


def rename_unrecorded(folder):
    """Change Ada's name as a command does that is killed before it reaches the ledger."""
    ada, *others = read_people(folder)
    member = replace(ada.member, party=replace(ada.member.party, name="Eva"))
    write_people(folder, [msgspec.structs.replace(ada, member=member), *others])


@pytest.fixture(autouse=True)
def attachments(monkeypatch):
    """Collect each PDF's document and attachments, without typesetting it."""
    written = []

    def write_pdf(document, files, **_):
        written.append((document, files))
        return b"%PDF"

    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", write_pdf)
    return written


def list_proved(document, files):
    """Return each role and field whose value on a document has the hash of the bill's block."""
    root = record_hash(read_record(read_proof(files["bill.proof.json"]).record))
    proved = set()
    for role, party in msgspec.json.decode(files[RECIPIENT], type=dict[str, PartyProof]).items():
        stored = open_claim(check_proof(read_proof(party.proof), root).state).value
        for name in ("name", "iban"):
            text = getattr(getattr(document, role), name)
            if hash_field(getattr(party, name), text) == getattr(stored, name):
                proved.add(f"{role} {name}")
    return proved


def test_one_notice_names_the_changed_fields_and_documents_prove_them(tmp_path, attachments):
    folder = found(tmp_path)
    assert read_changes(folder) == []
    vat = "private, small_business from 2027-06-01"
    join(Office.open(folder), write_table("Eva", OTHER_IBAN, vat))
    assert read_changes(folder) == [{"m1": ["name"], "m2": ["iban", "vat"]}]
    assert "m2 (IBAN" in str(summarize(folder)[-1].text)
    close(folder, options=["--accept", "shared_iban"])
    assert {document.kind: list_proved(document, files) for document, files in attachments} == {
        "invoice": {"buyer name", "buyer iban"},
        "self_billed": {"seller name", "seller iban"},
    }


def test_a_month_with_a_joiner_and_a_leaver_raises_no_notice(tmp_path):
    move_clock(date(2026, 12, 2))
    folder = found(tmp_path)
    close(folder)
    before = summarize(folder)
    ben = f"3;Ben;{BEN};Verbrauch;2026-12-10;;Weg 3;4020;Linz;;private\n"
    table = write_table(more=ben).replace(f"Verbrauch;{DAY};", f"Verbrauch;{DAY};2026-12-09")
    join(Office.open(folder), table)
    move_clock(date(2027, 1, 2))
    days = (date(2026, 12, number) for number in range(1, 32))
    take(Office.open(folder), *(day_file(tmp_path, day, ben=True) for day in days))
    run("community", "close", folder, "2026-12")
    assert identity_key("m3") in Office.open(folder).entries
    assert summarize(folder) == before


def test_an_interrupted_change_is_recorded_before_documents_are_written(tmp_path, attachments):
    folder = found(tmp_path)
    rename_unrecorded(folder)
    close(folder)
    assert all(len(list_proved(*pdf)) == 2 for pdf in attachments)
    assert read_changes(folder) == [{"m1": ["name"]}]


def test_the_first_day_of_a_vat_status_is_recorded_with_the_next_update(tmp_path):
    folder = found(tmp_path)
    close(folder)
    session = open_session(folder, date(2027, 1, 2))
    record_timeline(session.office, session.today)
    join(session.office, write_table(vat="small_business"))
    undated = Office.open(folder).value(identity_key("m2"), Identity)
    perform(SetFirstDay("vat:m2", date(2027, 1, 1)), session, Request("command", "o"))
    join(Office.open(folder), write_table(vat="small_business"))
    assert Office.open(folder).value(identity_key("m2"), Identity).vat != undated.vat
    assert read_changes(folder) == [{"m2": ["vat"]}]


def test_neither_an_upgrade_nor_a_lost_salt_hides_a_change(tmp_path, monkeypatch):
    with monkeypatch.context() as earlier_rules:
        earlier_rules.setattr(identity_hashes, "IDENTITIES_SINCE", 99)
        folder = found(tmp_path)
    assert read_salts(folder) == {}
    join(Office.open(folder), write_table("Eva"))
    assert read_changes(folder) == [{"m1": ["name"]}]
    with write_database(folder) as db:
        db.execute("DELETE FROM identity_salts WHERE member_id = 'm2'")
    join(Office.open(folder), write_table("Eva"))
    assert read_changes(folder) == [{"m1": ["name"], "m2": ["name", "iban", "vat"]}]


def test_one_computer_has_no_hashes_until_it_moves_onto_validators(tmp_path, attachments):
    folder = new_office(tmp_path, write_table(ada_until=DAY)).folder
    close(folder)
    assert not read_salts(folder)
    assert not any(RECIPIENT in files for _, files in attachments)
    run("community", "move", folder, "--local-validators", 4)
    (folder / "node.json").unlink()
    finish_move(folder, unlock(folder / KEY))
    assert identity_key("m1") in Office.open(folder).entries
    assert read_changes(folder) == []


def test_nothing_on_the_ledger_confirms_a_guess_of_a_suppliers_price(tmp_path):
    folder = found(tmp_path, ada_until=DAY)
    run("community", "supplier", folder, "m1", "--retail", 27.5)
    close(folder)
    office = Office.open(folder)
    hashes = {item.content for own in office.entries.issued.values() for item in own.documents}
    (invoice,) = (item.document for item in issued_documents(office) if item.member == "m1")
    assert invoice.compared_parts[0].prices_micro_per_kwh[0] == 275_000
    assert sha256(msgspec.json.encode(invoice)) in hashes
    assert sha256(msgspec.json.encode(replace(invoice, blinding=msgspec.UNSET))) not in hashes


def test_an_invoice_between_members_has_no_suppliers_price(tmp_path):
    folder = found(tmp_path, "contracts", ada_until=DAY)
    run("community", "supplier", folder, "m1", "--retail", 27.5)
    sign_contract(Office.open(folder), "Ada", 50, 12, seller="Sun", first_day=DAY, last_day=DAY)
    close(folder)
    documents = (item.document for item in issued_documents(Office.open(folder)))
    (invoice,) = (document for document in documents if document.organiser)
    assert invoice.elsewhere_cents == invoice.energy_wh * (32 - 5) // 1000 > 0
    assert not invoice.compared_parts


def test_nothing_on_the_ledger_confirms_a_guess_of_an_erased_seller(tmp_path, attachments):
    folder = found(tmp_path, "contracts", ada_until=DAY)
    sign_contract(Office.open(folder), "Ada", 50, 12, seller="Sun", first_day=DAY, last_day=DAY)
    close(folder)
    ((document, files),) = (pdf for pdf in attachments if pdf[0].organiser)
    # Ada pays by transfer, so the seller's copy must not open her IBAN.
    assert list_proved(document, files) == {"buyer name", "seller name", "seller iban"}
    salts = read_salts(folder)
    shown = msgspec.json.decode(files[RECIPIENT], type=dict[str, PartyProof]).values()
    assert {*salts.values()}.isdisjoint(key for party in shown for key in (party.name, party.iban))

    join(Office.open(folder), write_table(ada_until=DAY, iban=OTHER_IBAN))
    stored = Office.open(folder).value(identity_key("m2"), Identity)
    secrets = [salts["m2"], stored.name, stored.iban]
    assert find_files(folder / LEDGER, secrets)
    move_clock(date(2027, 6, 1))
    run(
        "community",
        "forget",
        folder,
        "Sun",
        "--accept",
        "erasure_final",
        "--accept",
        "erasure_ends_days",
    )
    assert find_files(folder, secrets) == []
    assert read_changes(folder) == [{}]  # The partners still have to acknowledge the change.
    # The buyer's records keep the invoice's hash, which even a guess of all its text cannot match.
    office = Office.open(folder)
    hashes = {item.content for own in office.entries.issued.values() for item in own.documents}
    (kept,) = (item.document for item in issued_documents(office) if item.document.organiser)
    assert sha256(msgspec.json.encode(kept)) in hashes
    assert sha256(msgspec.json.encode(replace(kept, blinding=msgspec.UNSET))) not in hashes
