"""The file for the accountant's program, for a year or a month."""

from __future__ import annotations

import re
from calendar import monthrange
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.database.journal import Account
from gridpact.community.findings import Finding, Level
from gridpact.community.views.books.accountant.bmd import write_bmd
from gridpact.community.views.books.accountant.bookings import REVERSE_CHARGE, list_bookings
from gridpact.community.views.books.accountant.datev import check_batch, write_datev
from gridpact.community.views.books.accountant.numbering import number_bookings
from gridpact.community.views.books.accountant.table import (
    FOLDER,
    DatevTable,
    locate_table,
    parse_table,
    read_table_text,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.office import Office
    from gridpact.community.views.books.accountant.bookings import Booking
    from gridpact.community.views.books.records import Records

_PERIOD = re.compile(r"([2-9][0-9]{3})(?:-(0[1-9]|1[0-2]))?")


@dataclass(frozen=True, slots=True)
class AccountantFile:
    """An exported file."""

    name: str
    """The file's name. DATEV imports only files whose name begins with `EXTF_`."""
    content: bytes
    bookings: int
    findings: Sequence[Finding]


def export_bookings(office: Office, records: Records, program: str, period: str) -> AccountantFile:
    """Return the bookings of a year or a month, such as `2026-11`, for `datev` or `bmd`.

    Raises:
        InputError: the table of accounts is invalid or lacks something that a booking needs.
    """
    table = parse_table(read_table_text(office.folder, program), program)
    days = _parse_period(period)
    bookings = list_bookings(records, *days)
    if office.is_rehearsal:
        mark = Message("Rehearsal", context="column").translate(office.settings.language)
        bookings = [item._replace(text=f"{mark}: {item.text}") for item in bookings]
    rows = number_bookings(bookings, table, f"{FOLDER}/{program}.toml")
    findings = list(_check_books(records, bookings, *days))
    if not locate_table(office.folder, program).exists():
        text = Message(
            "The file uses the included account numbers. Have the accountant check the table of "
            "accounts before the first import."
        )
        findings.append(Finding("default_accounts", Level.NOTE, text))
    if not isinstance(table, DatevTable):
        return AccountantFile(f"BMD_{period}.csv", write_bmd(rows, table), len(rows), findings)
    check_batch(len(rows), table, *days)
    if not (table.consultant and table.client):
        text = Message(
            "The file has placeholders for the numbers of the consultant and the client. Ask the "
            "accountant for them, and enter them in the table of accounts."
        )
        findings.append(Finding("datev_numbers_missing", Level.WARNING, text))
    content = write_datev(rows, table, days, office.settings.currency, clock.now(office))
    return AccountantFile(f"EXTF_Buchungsstapel_{period}.csv", content, len(rows), findings)


def _parse_period(period: str) -> tuple[date, date]:
    if not (match := _PERIOD.fullmatch(period)):
        text = Message("This is neither a month such as 2026-11 nor a year such as 2026.")
        raise InputError([Problem(period, text)])
    year, first, last = int(match[1]), int(match[2] or 1), int(match[2] or 12)
    return date(year, first, 1), date(year, last, monthrange(year, last)[1])


def _check_books(
    records: Records, bookings: Sequence[Booking], first_day: date, last_day: date
) -> Iterator[Finding]:
    waiting = {item.voucher for item in bookings if item.account is Account.SUSPENSE} | {
        entry.voucher
        for entry in records.entries.values()
        if entry.is_possible_duplicate and first_day <= entry.day <= last_day
    }
    if waiting:
        text = Message(
            "{count} bank entry waits for a decision, which will change this file.",
            "{count} bank entries wait for a decision, which will change this file.",
            count=len(waiting),
        )
        yield Finding("export_provisional", Level.WARNING, text)
    amounts = [item.amount for item in bookings if item.amount.tax_case.startswith(REVERSE_CHARGE)]
    if amounts:
        cents = sum(amount.net_cents for amount in amounts)
        text = Message(
            "The community owes the VAT on purchases of {amount} under reverse charge. Ask the "
            "accountant to check that the import books it, and in the right line of the return.",
            amount=Money(cents * NANO_PER_CENT, records.settings.currency),
        )
        yield Finding("reverse_charge_exported", Level.WARNING, text)
