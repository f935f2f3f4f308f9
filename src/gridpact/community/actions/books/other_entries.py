"""The booking of income and costs that have no invoice."""

from dataclasses import replace
from datetime import date
from sqlite3 import Connection

from gridpact.community.database import bank
from gridpact.community.database.connection import write_database
from gridpact.community.database.journal import Account
from gridpact.community.database.other_entries import (
    Entry,
    insert_cash_entry,
    reverse_cash_entry,
    save_category,
    select_balances,
    select_vouchers,
)
from gridpact.community.database.year_lock import require_open_year
from gridpact.community.office import Office
from gridpact.community.views.books.entries import STATES, Category
from gridpact.community.views.books.records import charges_vat
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message


def add_cash_entry(office: Office, day: date, cents: int, text: str, category: Category) -> str:
    """Record money that did not pass through the bank account, and return its voucher.

    Raises:
        InputError: the category is invalid, or an identical entry exists.
    """
    _check_category(office, category, day)
    with write_database(office.folder) as db:
        for entry in select_vouchers(db).values():
            if (entry.day, entry.cents, entry.text, entry.is_reversed) == (day, cents, text, False):
                message = Message(
                    "This entry has the same day, amount and text. "
                    "To record a second one, give it another text."
                )
                raise InputError([Problem(entry.voucher, message)])
        voucher = insert_cash_entry(db, day, cents, text)
        _save(db, _find_entry(db, voucher), category)
    return voucher


def categorize_entry(office: Office, voucher: str, category: Category) -> None:
    """Set or change the category of a bank or cash entry.

    Raises:
        InputError: the entry is unknown, reversed, a possible duplicate or a member's payment.
    """
    with write_database(office.folder) as db:
        entry = _find_entry(db, voucher)
        _check_category(office, category, entry.day)
        balances = select_balances(db, entry)
        if not any(balances[account] for account in STATES):
            text = Message(
                "This entry pays an invoice, may be a duplicate or was reversed. "
                "It takes no category."
            )
            raise InputError([Problem(voucher, text)])
        # A new name posts nothing, but changes the year's result and the accountant's files.
        if " ".join(category.name.split()) != entry.category:
            require_open_year(office.folder, entry.day)
        if balances[Account.SUSPENSE]:  # a category implies that the entry pays no invoice
            old = bank.select_entries(db)[int(voucher[1:])]
            bank.save_entry(db, old, replace(old, state=bank.State.IGNORED))
        _save(db, entry, category)


def reverse_entry(office: Office, voucher: str) -> None:
    """Reverse a cash entry.

    Raises:
        InputError: the entry is unknown, already reversed or a bank entry.
    """
    with write_database(office.folder) as db:
        entry = _find_entry(db, voucher)
        if entry.is_reversed:
            raise InputError([Problem(voucher, Message("This entry is already reversed."))])
        if entry.keys[0] is not None:
            text = Message(
                "Only cash entries can be reversed. "
                "Undo the booking of a bank entry with `gridpact community bank undo`."
            )
            raise InputError([Problem(voucher, text)])
        reverse_cash_entry(db, entry)


def _find_entry(db: Connection, voucher: str) -> Entry:
    if entry := select_vouchers(db).get(voucher):
        return entry
    text = Message(
        "Entry not found. `gridpact community entry list` shows the vouchers."
    ).in_browser(Message("This entry does not exist."))
    raise InputError([Problem(voucher, text)])


def _save(db: Connection, entry: Entry, category: Category) -> None:
    name = " ".join(category.name.split())
    save_category(db, entry, name, category.vat_permille, is_neutral=category.is_neutral)


def _check_category(office: Office, category: Category, day: date) -> None:
    if not category.name.strip():
        raise InputError([Problem("category", Message("Give a category, such as Insurance."))])
    if category.vat_permille and category.is_neutral:
        text = Message("A neutral entry has no VAT. Leave out this option.")
    elif category.vat_permille and not charges_vat(office.settings, day):
        text = Message("The community charges no VAT and cannot deduct any. Leave out this option.")
    else:
        return
    raise InputError([Problem("--vat", text)])
