"""The file for the accountant's program, for a year or a month."""

import re
from calendar import monthrange
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.database.journal import Account, JournalRow
from gridpact.community.database.opening_balances import OPENING_BALANCE
from gridpact.community.findings import Finding, Level
from gridpact.community.views.books.accountant.bmd import write_bmd
from gridpact.community.views.books.accountant.bookings import list_bookings
from gridpact.community.views.books.accountant.datev import check_batch, write_datev
from gridpact.community.views.books.accountant.numbering import number_bookings
from gridpact.community.views.books.accountant.table import (
    FOLDER,
    DatevTable,
    locate_table,
    parse_table,
    read_table_text,
)
from gridpact.community.views.books.cash_tables import describe_duplicate
from gridpact.community.views.books.money_accounts import (
    find_possible_duplicate,
    list_bank_accounts,
    list_money_accounts,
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
    bookings = list_bookings(_add_opening_balances(office, records), *days)
    if office.is_rehearsal:
        mark = Message("Rehearsal", context="column").translate(office.settings.language)
        bookings = [item._replace(text=f"{mark}: {item.text}") for item in bookings]
    rows = number_bookings(bookings, table, f"{FOLDER}/{program}.toml")
    findings = list(_check_books(records, bookings, *days))
    duplicate = find_possible_duplicate(records, list_bank_accounts(office))
    if duplicate and any(item.voucher == duplicate for item in bookings):
        findings.append(
            Finding("opening_balance_repeated", Level.WARNING, describe_duplicate(duplicate))
        )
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
        ).in_browser(
            Message(
                "The file has placeholders for the numbers of the consultant and the client. Ask "
                "the accountant for them, and enter them below."
            )
        )
        findings.append(Finding("datev_numbers_missing", Level.WARNING, text))
    content = write_datev(rows, table, days, office.settings.currency, clock.now(office))
    return AccountantFile(f"EXTF_Buchungsstapel_{period}.csv", content, len(rows), findings)


def _add_opening_balances(office: Office, records: Records) -> Records:
    """Return the records with rows for the balances with which the bank and the cash began."""
    rows = []
    for money in list_money_accounts(office, records):
        if cents := money.opening_cents:
            # A statement may name its account with characters that DATEV rejects in a voucher.
            name = re.sub(r"[^0-9A-Za-z]", "", money.number)[-4:] or money.account
            day, voucher = money.start, f"opening-{name}"
            # A balance at the end of a year opens the next one, unless that year has entries.
            if (day.month, day.day) == (12, 31) and all(x.day > day for x in money.movements):
                day += timedelta(days=1)
            accounts = money.account, Account.NEUTRAL
            rows.append(JournalRow(0, day, *accounts, cents, voucher, "", "", OPENING_BALANCE))
    return replace(records, journal=[*rows, *records.journal])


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
    if amounts := [item.amount for item in bookings if item.amount.is_reverse_charge]:
        currency = records.settings.currency
        text = Message(
            "The community owes {vat} of VAT on purchases of {amount} under reverse charge. Ask "
            "the accountant to check that the import books it, and in the right line of the "
            "return.",
            vat=Money(sum(item.owed_cents for item in amounts) * NANO_PER_CENT, currency),
            amount=Money(sum(item.net_cents for item in amounts) * NANO_PER_CENT, currency),
        )
        yield Finding("reverse_charge_exported", Level.WARNING, text)
    if any(item.is_opening for item in bookings):
        text = Message(
            "The file books opening balances, with vouchers that begin with “opening”. If the "
            "accountant's books have these balances already, the accountant must delete them."
        )
        yield Finding("opening_balances_exported", Level.NOTE, text)
