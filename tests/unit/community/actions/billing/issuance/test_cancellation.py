"""Documents are taken back, and others take their place: no energy is billed twice, or never."""

import re
from datetime import UTC, date, datetime, timedelta

import pytest
from facturx import get_xml_from_pdf
from tests.support.community_folder import (
    ADA,
    BOOKED,
    SUN,
    SUNS,
    TODAY,
    day_file,
    days_file,
    join,
    month,
    statement,
    take,
)
from tests.support.document_rules import broken_rules
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.actions.payments.bookings import book
from gridpact.community.billing.issue_log import DOCUMENTS, read_bills
from gridpact.community.invoicing import Document
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.payments.balance_report import open_lines
from gridpact.community.payments.balances import account_items
from gridpact.community.payments.batches import prepare, take_back
from gridpact.core.errors import InputError
from gridpact.ledger.days.types import DocumentCount, count_key
from gridpact.ledger.kernel import Account, account_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock


def balance(office: Office, member: str) -> int:
    """In cents; the ledger has no parts of them once all bills are closed."""
    account = office.value(account_key(member), Account)
    assert account is not None
    cents, rest = divmod(account.available_nano, 10_000_000)
    assert rest == 0
    return cents


def last_document(office: Office, period: str = "2026-11") -> Document:
    return read_bills(office, period)[-1].documents[0]


def test_a_cancelled_document_is_owed_by_nobody(office: Office) -> None:
    """A second command finds the first one's page; the next month goes on behind it."""
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    page = cancel(office, "2026-0001", key, TODAY)
    assert (page[0].name, cancel(office, "2026-0001", key, TODAY)) == ("2026-0003.pdf", page)
    assert balance(office, "m1") == 0
    assert [one.open_cents for one in account_items(office)] == [0, -2400]
    before = dict(office.entries)
    for number, told in (
        ("2026-0003", "cancellation of 2026-0001"),
        ("2026-0009", "is no document with"),
    ):
        with pytest.raises(InputError, match=told):
            cancel(office, number, key, TODAY)
    assert (office.entries, office.issued_periods()) == (before, {"2026-11"})
    assert take(office, day_file(office.folder.parent, date(2026, 12, 1))) == [date(2026, 12, 1)]
    assert audit_ledger(office.folder / LEDGER).ok


def test_closing_again_bills_what_was_taken_back(
    office: Office, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Ada has moved. She has paid already, and a full disk interrupts the second closing."""
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    book(office, [statement(office.folder.parent, ("2026-0001", "28,80"))], key, BOOKED)
    cancel(office, "2026-0001", key, TODAY)
    join(office, f"Name;Zählpunkt;Richtung;Ort\nAda Moser;{ADA};Verbrauch;Graz\n{SUNS}")
    monkeypatch.setattr(
        "gridpact.community.actions.billing.issuance.issue._make_task", lambda *_: 1 / 0
    )
    with pytest.raises(ZeroDivisionError):
        close(office, "2026-11", key, TODAY)
    monkeypatch.undo()
    for _ in range(2):
        pages = close(office, "2026-11", key, TODAY)
        assert [page.stem for page in pages] == [f"2026-000{n}" for n in (1, 2, 3, 4)]
    assert [broken_rules(get_xml_from_pdf(page.read_bytes())[1]) for page in pages] == [[]] * 4
    new = last_document(office)
    assert (new.replaces, new.total_cents, new.buyer.town) == ("2026-0001", 2880, "Graz")
    assert new.check_code == read_bills(office, "2026-11")[0].documents[0].check_code
    assert office.value(count_key("community"), DocumentCount) == DocumentCount(4)
    assert balance(office, "m1") == 0
    assert list(open_lines(office, TODAY)) == [
        "Sun GmbH gets 24.00 EUR, 2026-0002, due on 2026-12-17"
    ]
    assert {one.reference: one.open_cents for one in account_items(office)} == {
        "RF3120260001": 0,
        "RF0420260002": -2400,
    }
    assert audit_ledger(office.folder / LEDGER).ok


def test_a_new_document_has_corrections_that_the_next_ones_then_lack(office: Office) -> None:
    """Ada was to pay 10 cents, not 12. She leaves, so December has nothing but the correction."""
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    columns = "Name;Zählpunkt;Richtung;bis;Preis ct/kWh"
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;30.11.2026;10\n{SUNS[:-1]};\n")
    for cancelled in ("2026-0001", "2026-0004"):
        cancel(office, cancelled, key, TODAY)
        close(office, "2026-11", key, TODAY)
        new = last_document(office)
        assert [(one.quantity_milli, one.net_cents) for one in new.lines] == [(240_000, 2400)]
        page = office.folder / DOCUMENTS / "2026-11" / f"{new.number}.pdf"
        told = CliRunner().invoke(app, ["verify", str(page), "--root", new.check_code]).output
        assert told.splitlines()[1:-1] == [
            f"{new.number} of Ada Moser, which replaces {cancelled}:",
            "  energy 24.00 = 24.00 EUR in the PDF's data",
            "the ledger has these amounts, for its member m1 in 2026-11:",
            "  energy 28.80 for 240.000 kWh",
            "  not in this proof, as it was corrected later: energy -4.80",
            "nobody but the office vouches for the readings",
        ]
    days = [date(2026, 12, 1) + timedelta(days=n) for n in range(31)]
    take(office, *(day_file(office.folder.parent, day) for day in days))
    assert close(office, "2026-12", key, date(2027, 1, 3)) == []
    assert (balance(office, "m1"), balance(office, "m2")) == (-2400, 2400)
    assert next(open_lines(office, TODAY)) == (
        "Ada Moser owes 24.00 EUR, 2026-0006, replaces 2026-0004, due on 2026-12-17"
    )
    book(office, [statement(office.folder.parent, ("2026-0001", "24,00"))], key, BOOKED)
    end_days(office, key, date(2027, 6, 1))
    assert forget(office, "Ada Moser", key).removed.totals.keys() == {"2026"}
    assert audit_ledger(office.folder / LEDGER).ok


def test_erasure_waits_for_a_replacement_and_ends_cancellations(office: Office) -> None:
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    end_days(office, key, date(2027, 6, 1))
    cancel(office, "2026-0001", key, TODAY)
    # Her account is even now, but her energy would never be billed.
    with pytest.raises(InputError, match="2026-0001 is cancelled and has no replacement"):
        forget(office, "Ada Moser", key)
    close(office, "2026-11", key, TODAY)
    book(office, [statement(office.folder.parent, ("2026-0001", "28,80"))], key, BOOKED)
    forget(office, "Ada Moser", key)
    # The ledger could not record this number, so the next document would get it again.
    with pytest.raises(InputError, match="has been erased"):
        cancel(office, "2026-0004", key, TODAY)
    assert cancel(office, "2026-0002", key, TODAY)[0].name == "2026-0005.pdf"


def test_a_correction_is_announced_for_the_document_that_will_have_it(office: Office) -> None:
    """Ada's November is cancelled before her price changes; Sun earns what it did."""
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    path = office.folder.parent / "members.csv"
    path.write_text(f"Name;Zählpunkt;Preis ct/kWh\nAda Moser;{ADA};10\nSun GmbH;{SUN};10\n")
    span = "for the energy of 30 days from 2026-11-01 to 2026-11-30"
    assert update_of(office, path).corrections == [
        f"Ada Moser gets 4.80 EUR on the next regular document, {span}"
    ]
    cancel(office, "2026-0001", key, TODAY)
    assert update_of(office, path).corrections == [
        f"Ada Moser gets 4.80 EUR on the document in place of 2026-0001, {span}"
    ]


CHEAPER = f"Name;Zählpunkt;Richtung;Preis ct/kWh\nAda Moser;{ADA};Verbrauch;10\n{SUNS[:-1]};\n"


@pytest.mark.parametrize(
    ("paid", "due", "amount"),
    [
        ("28,80", "Schon bezahlt 28,80 € · Sie bekommen zurück", "4,80 €"),
        ("24,00", "Schon bezahlt 24,00 € · Nichts zu zahlen", "0,00 €"),
        ("10,00", "Schon bezahlt 10,00 € · Zu zahlen bis 17. Dezember 2026", "14,00 €"),
    ],
)
def test_a_new_document_asks_for_what_is_open(
    office: Office, paid: str, due: str, amount: str
) -> None:
    """Ada had paid some of 28.80 EUR, and owes 24.00. Who pays nothing gets no code to pay with."""
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    book(office, [statement(office.folder.parent, ("2026-0001", paid))], key, BOOKED, ["2026-0001"])
    cancel(office, "2026-0001", key, TODAY)
    join(office, CHEAPER)
    xml = get_xml_from_pdf(close(office, "2026-11", key, TODAY)[-1].read_bytes())[1]
    page = page_of(last_document(office))
    assert [page[name].replace("\xa0", " ") for name in ("due", "sum")] == [due, amount]
    assert bool((page["payment"] or {}).get("code")) == ("Zu zahlen" in due)
    assert broken_rules(xml) == []
    assert f"<ram:TotalPrepaidAmount>{paid.replace(',', '.')}<".encode() in xml
    open_cents = account_items(office)[0].open_cents
    assert f"<ram:DuePayableAmount>{open_cents / 100:.2f}<".encode() in xml
    cancel(office, last_document(office).number, key, TODAY)
    assert page_of(last_document(office))["sum"] == "24,00\xa0€"


def test_nothing_is_paid_back_before_the_new_document(office: Office) -> None:
    """Ada has paid 28.80 EUR, and owes 24.00 of them again; Sun gets its money meanwhile."""
    columns, own = "Name;Zählpunkt;Richtung;Preis ct/kWh;IBAN", "AT483200000012345864"
    suns = f"Sun GmbH;{SUN};Erzeugung;;AT026000000001349870\n"
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;12;{own}\n{suns}")
    month(office)
    key, now = unlock(office.folder / KEY), datetime(2026, 12, 20, tzinfo=UTC)
    close(office, "2026-11", key, TODAY)
    book(office, [statement(office.folder.parent, ("2026-0001", "28,80"))], key, BOOKED)
    cancel(office, "2026-0001", key, TODAY)
    assert next(open_lines(office, TODAY)) == (
        "Ada Moser gets 28.80 EUR, 2026-0003, cancels 2026-0001, "
        "waits for a new document: close 2026-11 again"
    )
    written, (told,) = prepare(office, now)
    assert list(written.values()) == ["1 payout, 24.00 EUR together"]
    assert str(told) == (
        "Ada Moser, RF3120260001: The document was cancelled, and no money moves until it "
        "is replaced. Close 2026-11 again."
    )
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;10;{own}\n{suns}")
    close(office, "2026-11", key, TODAY)
    written, left_out = prepare(office, now)
    assert (list(written.values()), left_out) == (["1 payout, 4.80 EUR together"], [])


def cancelled_while_collected(office: Office, *, at_bank: bool = True) -> tuple[Office, str]:
    """Cancel an invoice of 28.80 EUR in a file for the bank, and close again with 24.00 EUR."""
    path = office.folder / SETTINGS
    own = 'creditor_id = "AT61ZZZ01234567890"'
    path.write_text(path.read_text().replace('creditor_id = ""', own))
    office = Office.open(office.folder)
    mandate = "AT483200000012345864;M-1;01.10.2026"
    columns = "Name;Zählpunkt;Richtung;Preis ct/kWh;IBAN;Mandat-Ref.;Mandat-Dat."
    suns = f"{SUNS[:-1]};;;\n"
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;12;{mandate}\n{suns}")
    month(office)
    key = unlock(office.folder / KEY)
    close(office, "2026-11", key, TODAY)
    (file,), _ = prepare(office, datetime(2026, 12, 4, tzinfo=UTC))
    told = CliRunner().invoke(app, ["community", "cancel", str(office.folder), "2026-0001"]).output
    assert all(value in told for value in ("28.80", "2026-12-17"))
    assert f"bank withdraw {office.folder} {file.name}`" in told
    if not at_bank:
        take_back(office, file.name)
    office = Office.open(office.folder)
    join(office, f"{columns}\nAda Moser;{ADA};Verbrauch;10;{mandate}\n{suns}")
    xml = get_xml_from_pdf(close(office, "2026-11", key, TODAY)[-1].read_bytes())[1]
    assert broken_rules(xml) == []
    return office, file.name


def test_a_direct_debit_under_way_counts_on_the_new_document(office: Office) -> None:
    """Ada gets back what is too much."""
    office, _ = cancelled_while_collected(office)
    key, page = unlock(office.folder / KEY), page_of(last_document(office))
    assert page["due"] == "Lastschrift unterwegs 28,80\xa0€ · Sie bekommen zurück"
    assert (page["sum"], page["payment"]["title"]) == ("4,80\xa0€", "Auszahlung")
    rows = statement(office.folder.parent, ("2026-0001", "28,80"))
    rows.write_text(rows.read_text().replace("10.12.", "17.12."))
    book(office, [rows], key, BOOKED)
    written, _ = prepare(office, datetime(2026, 12, 20, tzinfo=UTC))
    assert list(written.values()) == ["1 payout, 4.80 EUR together"]


def is_collected_anew(office: Office) -> bool:
    """Tell whether the last document and the next file for the bank have the 24.00 EUR."""
    page = page_of(last_document(office))
    written, _ = prepare(office, datetime(2026, 12, 17, tzinfo=UTC))
    told = page["due"][:10], page["sum"], *written.values()
    return told == ("Wir buchen", "24,00\xa0€", "1 direct debit, 24.00 EUR together")


def test_a_direct_debit_that_was_taken_back_is_not_under_way(office: Office) -> None:
    office, _ = cancelled_while_collected(office, at_bank=False)
    assert is_collected_anew(office)


def test_a_document_that_counts_on_a_lost_file_is_named(office: Office) -> None:
    """With the commands that mend it."""
    office, file = cancelled_while_collected(office)
    said = CliRunner().invoke(
        app,
        [
            "community",
            "bank",
            "withdraw",
            str(office.folder),
            file,
            "--accept",
            "file_maybe_sent",
        ],
    )
    assert "! 2026-0004 still announces this payment." in said.output
    commands = re.findall(r"^  gridpact (.*)", said.output, re.MULTILINE)
    assert [CliRunner().invoke(app, one.split()).exit_code for one in commands] == [0, 0]
    assert is_collected_anew(Office.open(office.folder))


def test_a_correction_passes_another_periods_replacement_and_is_billed_later(
    office: Office,
) -> None:
    key, parent, today = unlock(office.folder / KEY), office.folder.parent, date(2027, 1, 3)
    month(office)
    days = (date(2026, 12, 1) + timedelta(n) for n in range(62))
    take(office, days_file(parent / "winter.csv", days))
    for period in ("2026-11", "2026-12"):
        close(office, period, key, today)
    take(office, day_file(parent, date(2026, 11, 30), sun=0))
    december = read_bills(office, "2026-12")[0].documents[0]
    cancel(office, december.number, key, today)
    close(office, "2026-12", key, today)
    assert last_document(office, "2026-12").total_cents == december.total_cents
    close(office, "2027-01", key, date(2027, 2, 3))
    assert read_bills(office, "2027-01")[0].documents[0].total_cents == december.total_cents - 96
