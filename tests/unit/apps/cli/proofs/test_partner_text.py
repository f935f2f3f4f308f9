"""A partner confirms only the values of a document that its ledger or its own setting backs."""

import re
import shutil
from contextlib import closing
from dataclasses import replace
from itertools import dropwhile, takewhile
from random import Random

import msgspec
import pytest
from tests.support.document_forgeries import XML, page_with
from tests.support.issued_documents import (
    ACCOUNT,
    OTHER_ACCOUNT,
    PERIOD,
    found_with_a_day,
    issue_by_contracts,
    issue_by_sharing,
    list_issued,
)
from tests.support.partner_check import format_query, read_claim
from tests.support.sepa_office import configure
from tests.support.site_client import connect
from tests.support.trading_community import run
from tests.support.witnessed_invoices import read_attachments
from tests.support.witnessed_office import Witnessed
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.proofs import invoice_text
from gridpact.apps.sites.folder import open_site
from gridpact.community.billing.recipients import RECIPIENT
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.invoicing.types import Vat
from gridpact.community.office import LEDGER
from gridpact.community.views.proofs import issued
from gridpact.community.views.proofs.issued import DocumentClaim, Status, ask_partner
from gridpact.core.codec import sha256
from gridpact.node.membership.community_accounts import COMMUNITY_ACCOUNTS
from gridpact.node.verification.block_lookup import Finding

VALUE = re.compile(rb"(Amount|Percent|ID|Reference|Code)( [^>]*)?>([^<]*\d[^<]*|EUR)<")


def state_account(consortium, text=ACCOUNT):
    (consortium.third / COMMUNITY_ACCOUNTS).write_text(text)
    return consortium


@pytest.fixture(scope="module")
def sharing(tmp_path_factory):
    return state_account(issue_by_sharing(tmp_path_factory.mktemp("sharing")))


@pytest.fixture(scope="module")
def contracts(tmp_path_factory):
    return state_account(issue_by_contracts(tmp_path_factory.mktemp("contracts")))


def copy(consortium, parent):
    return Witnessed(shutil.copytree(consortium.office.parent, parent / "copy", symlinks=True))


def verify(consortium, pdf):
    """Return the exit code, the document's status and the names of its confirmed values."""
    outcome = call("verify", pdf, "--validators", consortium.third, "--json")
    return outcome.code, outcome.json.get("document"), outcome.json.get("confirmed", [])


def verify_files(consortium, files):
    path = consortium.office.parent / "reprint.pdf"
    path.write_bytes(page_with(files))
    return verify(consortium, path)


def read_box(consortium, files):
    """Return the lines in which `verify` prints confirmed values."""
    path = consortium.office.parent / "reprint.pdf"
    path.write_bytes(page_with(files))
    outcome = call("verify", path, "--validators", consortium.third)
    assert outcome.code in {0, 1, 2}
    lines = list(dropwhile(lambda line: not line.startswith("issued"), outcome.out.splitlines()))
    box = set(takewhile(lambda line: line.startswith(" "), lines[1:]))
    assert bool(box) == (outcome.code == 0)
    return box


def drop(files, *names):
    return {name: data for name, data in files.items() if name not in names}


def list_reprints(files, document):
    """Return a document's attachments with the issued JSON, with its own, and with none."""
    files = files | {XML: write_xml(document)}
    return files, files | {STORED_FORM: msgspec.json.encode(document)}, drop(files, STORED_FORM)


def list_changes(document, rng):
    """Return a document with one value changed at a time, and with the sums that follow."""
    *lines, last = document.lines
    cents = rng.randrange(1, 10**5)
    fee = replace(last, unit="month", item=msgspec.UNSET, quantity_milli=1000)
    fee = replace(fee, price_micro=cents * 10**4, net_cents=cents)
    changes = [
        {"number": f"{document.number[:-2]}{rng.randrange(60, 100)}"},
        {"number": f"2099{document.number[4:]}"},
        {"reference": "RF18539007547034"},
        {"lines": (*document.lines, fee)},
        {"lines": (*lines, replace(last, vat=Vat("S", rng.choice((100, 200)))))},
        {"account_cents": -rng.randrange(1, 10**5)},
        {"account_cents": msgspec.UNSET, "set_off": msgspec.UNSET, "paid_cents": 0},
        {"carried_forward": not document.carried_forward},
        {"non_sepa_currency": "CHF"},
        {"kind": "self_billed" if document.kind == "invoice" else "invoice"},
        {"cancels": "" if document.cancels else document.number, "replaces": ""},
        {"replaces": "" if document.replaces else document.number, "cancels": ""},
        {"seller": replace(document.seller, iban=OTHER_ACCOUNT)},
        {"organiser": replace(document.community, iban=OTHER_ACCOUNT), "through_organiser": True},
    ]
    return [replace(document, **change) for change in changes]


def change_digit(xml, rng):
    """Change one character of a number, an amount, a rate, a code or an account."""
    match = rng.choice(list(VALUE.finditer(xml)))
    index = rng.randrange(*match.span(3))
    return xml[:index] + rng.choice(b"0123456789").to_bytes() + xml[index + 1 :]


def test_honest_documents_are_confirmed_until_they_are_cancelled(sharing, contracts):
    documents = [(item, *pair) for item in (sharing, contracts) for pair in list_issued(item)]
    cancelled = {document.cancels for _, document, _ in documents}
    for field in ("set_off", "brought_forward", "carried_forward", "replaces", "through_organiser"):
        assert any(getattr(document, field) for _, document, _ in documents), field
    for consortium, document, pdf in documents:
        code, status, confirmed = verify(consortium, pdf)
        if document.number in cancelled:
            assert (code, status, confirmed) == (2, "cancelled", [])
            continue
        expected = {"total"}
        if not document.organiser:
            expected |= {"number", "reference", "account"}
            is_payable = not (document.cancels or document.carried_forward)
            expected |= (
                {"due"} if is_payable and document.due_cents == document.total_cents else set()
            )
        elif not document.cancels:
            expected.add("account")
        assert (code, status, set(confirmed)) == (0, "issued", expected), document.number


@pytest.mark.parametrize("market", ["sharing", "contracts"])
@pytest.mark.parametrize("is_old_ledger", [False, True])
def test_no_change_puts_a_false_value_among_the_confirmed(
    request, market, is_old_ledger, monkeypatch
):
    consortium, rng = request.getfixturevalue(market), Random(f"{market}{is_old_ledger}")
    if is_old_ledger:  # Its documents may lack both attachments.
        monkeypatch.setattr(issued, "needs_recipient", lambda *_: False)
        monkeypatch.setattr(invoice_text, "has_identities_from_start", lambda _: False)
    documents = list_issued(consortium)
    accepted = 0
    for document, pdf in documents:
        files = read_attachments(pdf)
        true_lines = set()
        for other, path in documents:  # A change can turn it into its true successor.
            if document.number in (other.number, other.cancels, other.replaces):
                true_lines |= read_box(consortium, read_attachments(path))
        forgeries = [rng.choice(list_reprints(files, item)) for item in list_changes(document, rng)]
        forgeries += [files | {XML: change_digit(files[XML], rng)} for _ in range(4)]
        for forgery in rng.sample(forgeries, 9):
            box = read_box(consortium, drop(forgery, *[RECIPIENT] * is_old_ledger))
            # A seller's invoice can be rerouted, but only to the community's true account.
            assert {line for line in box if line.split()[-1] != ACCOUNT} <= true_lines, forgery[XML]
            accepted += bool(box)
    assert accepted


def test_another_total_debt_or_number_is_not_confirmed(sharing):
    document, pdf = list_issued(sharing)[0]
    files, (energy, fee) = read_attachments(pdf), document.lines
    dearer = {"lines": (energy, replace(fee, price_micro=902 * 10**6, net_cents=90_200))}
    not_issued = [(1, None), (2, "other-content"), (2, "no-attachment")]
    for change, expected in (
        (dearer, [(1, None), (1, "other-total"), (1, "other-total")]),
        ({"non_sepa_currency": "CHF"}, [(1, "other-total")] * 3),
        ({"account_cents": -50_000}, not_issued),
        ({"number": "2027-0099"}, not_issued),
        ({"replaces": document.number}, [(1, None), (2, "not-yet"), (2, "not-yet")]),
    ):
        reprints = list_reprints(files, replace(document, **change))
        assert [verify_files(sharing, item)[:2] for item in reprints] == expected, change


def test_an_old_document_has_only_its_total_confirmed_and_may_demand_no_more(sharing, monkeypatch):
    monkeypatch.setattr(issued, "needs_recipient", lambda *_: False)
    document, pdf = list_issued(sharing)[0]
    files = read_attachments(pdf)
    assert verify_files(sharing, drop(files, STORED_FORM)) == (0, "issued", ["total"])
    *_, indebted = list_reprints(files, replace(document, account_cents=-1))
    assert verify_files(sharing, indebted) == (2, "no-attachment", [])


def test_another_number_does_not_revive_a_sellers_cancelled_invoice(contracts):
    document, pdf = list_issued(contracts)[0]
    renumbered = replace(document, number=f"{document.number[:-2]}99")
    for files in list_reprints(read_attachments(pdf), renumbered):
        assert verify_files(contracts, files) == (2, "cancelled", [])


def test_a_replacement_from_a_restored_backup_is_not_confirmed(sharing, tmp_path):
    backup = copy(sharing, tmp_path)
    earlier = list_issued(backup)
    run("community", "cancel", backup.office, earlier[-1][0].number)
    run("community", "close", backup.office, PERIOD)
    forged = [pdf for document, pdf in list_issued(backup)[len(earlier) :]]
    assert [verify(backup, pdf)[0] for pdf in forged] == [0, 0]
    assert [verify(sharing, pdf) for pdf in forged] == [(2, "not-yet", [])] * 2


def test_a_reversed_document_gives_way_to_the_one_that_bills_it_again(tmp_path):
    consortium = found_with_a_day(tmp_path)
    office, records = consortium.office, tmp_path / "records"
    shutil.copytree(office, records, ignore=shutil.ignore_patterns(LEDGER))
    run("community", "close", office, "2026-10")
    lost = shutil.copy(list_issued(consortium)[0][1], tmp_path)
    (office / LEDGER).rename(records / LEDGER)
    shutil.rmtree(office)
    records.rename(office)
    run("community", "reverse", office, "all", "--accept", "entry_reversed")
    assert verify(consortium, lost) == (2, "cancelled", [])
    run("community", "close", office, "2026-10")
    assert verify(consortium, lost) == (2, "cancelled", [])
    assert {verify(consortium, pdf)[:2] for _, pdf in list_issued(consortium)} == {(0, "issued")}


def test_a_changed_account_is_not_confirmed_once_the_partner_states_the_true_one(tmp_path):
    consortium = found_with_a_day(tmp_path)
    configure(consortium.open(), iban=f'"{OTHER_ACCOUNT}"', minimum_amount=0)
    run("community", "close", consortium.office, "2026-10")
    document, pdf = list_issued(consortium)[0]
    assert verify(consortium, pdf) == (0, "issued", ["total", "number", "reference", "due"])
    box = "".join(read_box(consortium, read_attachments(pdf)))
    assert OTHER_ACCOUNT not in box
    assert "8.000 kWh" in box  # No witness vouches for them.
    state_account(consortium)
    assert verify(consortium, pdf) == (2, "other-account", [])
    state_account(consortium, f"\ufeff{ACCOUNT}  # until October\r\n\nde02 1203 0000 0000 2020 51")
    [instruction] = (line for line in read_box(consortium, read_attachments(pdf)) if "pay" in line)
    assert all(value in instruction for value in ("2.96 EUR", OTHER_ACCOUNT, document.reference))
    state_account(consortium, OTHER_ACCOUNT[:-1])
    outcome = call("verify", pdf, "--validators", consortium.third)
    assert (outcome.code, COMMUNITY_ACCOUNTS in outcome.err) == (2, True)


def test_the_route_answers_only_to_a_secret_of_the_document(sharing):
    document, pdf = list_issued(sharing)[0]
    block = format_query(read_claim(pdf))
    claim = {"currency": "EUR", "number": document.number, "due": "total"}
    true_nano, secret = -document.total_cents * 10**7, sha256(msgspec.json.encode(document))
    site = open_site(sharing.third)
    with closing(site.accounts), connect(site) as client:

        def ask(**values):
            return client.get("/check/block", params=block | claim | values).json()

        answer = ask(total_nano=true_nano, document_hash=secret.hex(), account=[ACCOUNT])
        assert answer["confirmed"] == ["total", "number", "reference", "due", "account"]
        both = [ACCOUNT, OTHER_ACCOUNT]  # as with a Swiss QR-IBAN
        answer = ask(total_nano=true_nano, document_hash=secret.hex(), account=both)
        assert (answer["document"], answer["confirmed"]) == ("other-account", [])
        for last_line in ("", "0" * 64):
            guesses = (ask(total_nano=nano, last_line=last_line) for nano in (true_nano, -1))
            assert next(guesses) == next(guesses)

    # Without the proof of a line, even a bill that is known to be closed reveals no total.
    with closing(issued.LedgerStore.open(sharing.third / LEDGER, writable=False)) as store:
        guess = read_claim(pdf)._replace(last_line=b"")
        for nano in (true_nano, -1):
            claimed = DocumentClaim(nano, "EUR", document.number)
            assert issued._judge_document(store, guess, claimed) is Status.UNKNOWN


def test_a_stopped_partner_does_not_reject_a_later_ledger(sharing, monkeypatch):
    honest = read_claim(list_issued(sharing)[0][1])
    earlier = honest._replace(ledger=bytes(32))
    later = earlier._replace(time_s=2**40)
    assert ask_partner(sharing.third, later, None).finding is Finding.BEHIND
    assert ask_partner(sharing.third, earlier, None).finding is Finding.OTHER_LEDGER
    monkeypatch.setattr(issued, "is_listening", lambda _: True)
    assert ask_partner(sharing.third, later, None).finding is Finding.OTHER_LEDGER


def test_a_photo_is_bad_input_and_no_forgery(sharing, tmp_path):
    for start in (b"\xff\xd8\xff\xe0", b"\x89PNG\r\n", b"\0\0\0\x18ftypheic"):
        (tmp_path / "photo").write_bytes(start + bytes(100))
        assert call("verify", tmp_path / "photo", "--validators", sharing.third).code == 2
