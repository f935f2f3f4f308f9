"""What members read about how far their documents are paid."""

from __future__ import annotations

import re
from datetime import UTC, date, datetime
from pathlib import Path
from shutil import copytree

import pytest
from tests.support.community_folder import ADA, BOOKED, KEY, SUN, TODAY, join, statement, unlock

from gridpact.apps.web.data.snapshot import CommunitySource
from gridpact.apps.web.member.invoice_list import paper_list
from gridpact.apps.web.words import Words
from gridpact.community.office import Office
from gridpact.community.payments.batches import prepare
from gridpact.community.payments.bookings import book, write_off
from gridpact.community.periods.cancellation import cancel
from gridpact.community.periods.close import close
from gridpact.core.text.markup import text_of

IBAN = "AT483200000012345864"


@pytest.fixture
def office(folder, tmp_path) -> Office:
    """A copy that a test may change."""
    return Office.open(Path(copytree(folder, tmp_path / "c")))


def said(office: Office, member: str = "m1") -> str:
    copy = CommunitySource(office.folder).read()
    return text_of(paper_list(Words("en", "AT"), copy, member)).replace("\N{NO-BREAK SPACE}", " ")


def pay(office: Office, *rows: tuple[str, str], today: date = BOOKED) -> str:
    path, numbers = statement(office.folder.parent, *rows), [number for number, _ in rows]
    book(office, [path], unlock(office.folder / KEY), today, numbers)
    return said(office)


def test_a_document_is_due_then_open_then_paid(office):
    assert "Checkdue on 17 December 2026" in said(office)
    text = pay(office, ("2026-0001", "20,00"))
    assert "€8.80 open, due on 17 December 2026" in text
    assert "Payments are entered up to 10 December 2026." in text
    assert "Checkpaid" in pay(office, ("2026-0001", "8,80"))


def test_a_document_is_overdue_once_later_payments_are_known(office):
    """Not by the calendar: the bank's file may be old."""
    path = statement(office.folder.parent, ("2026-0001", "28,00"))
    path.write_text(path.read_text("utf-8").replace("10.12.", "18.12."), "utf-8")
    book(office, [path], unlock(office.folder / KEY), date(2026, 12, 18), ["2026-0001"])
    assert "€0.80 overdue since 17 December 2026" in said(office)
    write_off(office, ["2026-0001"], unlock(office.folder / KEY), date(2027, 1, 5))
    text = said(office)
    assert "Checkpaid" in text
    assert "up to 18 December 2026" in text


def test_a_cancelled_document_asks_for_nothing(office):
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    text = said(office)
    assert "Checkcancelled" in text
    assert "Cancellation 2026-0003" in text
    assert "due on" not in text


def test_what_was_paid_waits_for_the_new_document(office):
    pay(office, ("2026-0001", "28,80"))
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    text = said(office)
    assert "Check€28.80 will be set off against the new document" in text
    assert "you get" not in text


def replace(office: Office, number: str, price: str) -> None:
    """Issue a document again with another price for the member's energy."""
    cents = {"2026-0001": (price, ""), "2026-0002": ("", price)}[number]
    columns = "Name;Zählpunkt;Richtung;IBAN;Preis ct/kWh"
    ada, sun = f"Ada Moser;{ADA};Verbrauch;{IBAN}", f"Sun GmbH;{SUN};Erzeugung;{IBAN}"
    join(office, f"{columns}\n{ada};{cents[0]}\n{sun};{cents[1]}\n")
    cancel(office, number, unlock(office.folder / KEY), TODAY)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)


def test_who_paid_more_than_a_new_invoice_asks_for_gets_the_rest(office):
    pay(office, ("2026-0001", "28,80"))
    replace(office, "2026-0001", "10")
    text = said(office)
    assert "Invoice 2026-0004€24.00" in text
    assert "Checkyou get €4.80Payments" in text
    assert "due" not in text
    assert "open" not in text
    prepare(office, datetime(2026, 12, 18, tzinfo=UTC))
    assert re.search("Checkyou get €4.80 on [0-9]+ December 2026", said(office))


def test_who_paid_less_than_a_new_invoice_asks_for_owes_the_rest(office):
    pay(office, ("2026-0001", "12,00"))
    replace(office, "2026-0001", "10")
    assert "€12.00 open, due on 17 December 2026" in said(office)


def test_who_got_more_than_a_new_credit_note_gives_pays_the_rest(office):
    pay(office, ("2026-0002", "-24,00"))
    replace(office, "2026-0002", "5")
    assert "€12.00 to pay by 17 December 2026" in said(office, "m2")


def test_credit_notes_say_when_the_money_comes(office):
    assert "Checkyou get €24.00 by 17 December 2026" in said(office, "m2")


def test_who_gets_money_is_asked_for_an_account(office):
    pay(office, ("2026-0001", "28,80"))
    assert "you get €24.00, but the office lacks your IBAN" in said(office, "m2")
    table = "Name;Zählpunkt;Richtung;IBAN"
    join(office, f"{table}\nAda Moser;{ADA};Verbrauch;\nSun GmbH;{SUN};Erzeugung;{IBAN}\n")
    assert "Checkyou get €24.00 by 17 December 2026" in said(office, "m2")
