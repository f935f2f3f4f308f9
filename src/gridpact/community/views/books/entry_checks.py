"""Questions about other income and costs: money that counts twice, and VAT against the status."""

from typing import TYPE_CHECKING

from gridpact.community.database.connection import read_database
from gridpact.community.database.journal import Account
from gridpact.community.database.other_entries import select_balances, select_vouchers
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.payments.double_payments import CASH_SHIFT_MAX
from gridpact.community.views.books.records import charges_vat
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import date
    from sqlite3 import Connection

    from gridpact.community.database.other_entries import Entry
    from gridpact.community.office import Office


def check_counted_twice(office: Office, day: date, cents: int, *, is_cash: bool) -> list[Finding]:
    """Ask before money becomes income or a cost both as a cash entry and as a bank entry."""
    with read_database(office.folder) as db:
        texts = [
            Message(
                "Entry {entry} of {day} has the same amount, and counts as income or a cost "
                "already. Continue only if this is other money. Otherwise keep only the bank "
                "entry.",
                entry=entry.voucher,
                day=entry.day,
            )
            for entry in select_vouchers(db).values()
            if entry.cents == cents and abs(entry.day - day) <= CASH_SHIFT_MAX
            if entry.is_cash != is_cash and _is_in_result(db, entry)
        ]
    return list_findings("cash_repeated", Level.CONFIRM, texts)


def check_new_category(office: Office, voucher: str) -> list[Finding]:
    """Return `check_counted_twice` for an entry that is no income or cost so far."""
    with read_database(office.folder) as db:
        entry = select_vouchers(db).get(voucher)
        if entry is None or _is_in_result(db, entry):
            return []
    return check_counted_twice(office, entry.day, entry.cents, is_cash=entry.is_cash)


def check_entry_vat(office: Office, year: int | None = None) -> list[Finding]:
    """Ask about the entries that keep their VAT although the status of their day has none now."""
    with read_database(office.folder) as db:
        entries = select_vouchers(db).values()
    vouchers = [
        entry.voucher
        for entry in entries
        if entry.vat_permille and not entry.is_reversed and year in (None, entry.day.year)
        if not charges_vat(office.settings, entry.day)
    ]
    # The office cannot take the VAT off by itself: VAT that a bill has stated is owed anyway.
    text = Message(
        "These entries have VAT, but the community charges none on their days: {entries}. Give "
        "them their category again without VAT, or the VAT totals and the accountant's files "
        "keep it.",
        entries=", ".join(vouchers),
    )
    return [Finding("entry_vat_differs", Level.CONFIRM, text)] if vouchers else []


def _is_in_result(db: Connection, entry: Entry) -> bool:
    """Return whether an entry is income or a cost, unlike cash that is paid into the bank."""
    balances = select_balances(db, entry)
    return bool(balances[Account.OTHER_INCOME] or balances[Account.OTHER_COSTS])
