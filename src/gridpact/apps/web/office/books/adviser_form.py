"""The form for the accountant's numbers, which are stored in the table of accounts."""

from typing import TYPE_CHECKING

from gridpact.apps.web.framework.forms import Form
from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.views.books.accountant.table import DatevTable, parse_table
from gridpact.community.views.books.accountant.tax_cases import NO_DEDUCTION, REVERSE_CHARGE
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.views.books.accountant.table import AccountTable, Number

_DATEV_RANGES = {
    "consultant": (1001, 9_999_999),
    "client": (1, 99_999),
    "first_month": (1, 12),
    "account_length": (4, 8),
    "reverse_charge_case": (1, 999),
}
_REQUIRED = ("first_month", "account_length")
_BMD_CASES = (REVERSE_CHARGE, NO_DEDUCTION, "sales_reverse_charge")
"""The tax cases for which the included table has no key."""


def fill_form(text: str, program: str) -> Form:
    """Return the form with a table's numbers; raise InputError if the table is invalid."""
    table = parse_table(text, program)
    if isinstance(table, DatevTable):
        values = {name: getattr(table, name) for name in _DATEV_RANGES}
    else:
        values = {name: case.key for name, case in table.vat.items() if name in _BMD_CASES}
    return Form({name: str(value) for name, value in values.items() if value})


def apply_form(form: Form, text: str, program: str) -> str:
    """Return a table with the form's numbers, or record the errors of its fields.

    Raises:
        InputError: the table is invalid.
    """
    table, changes = parse_table(text, program), dict[tuple[str, ...], object]()
    if isinstance(table, DatevTable):
        numbers = {name: _read_number(form, name, *span) for name, span in _DATEV_RANGES.items()}
        changes |= {(name,): number for name, number in numbers.items()}
        if (length := numbers["account_length"]) and length != table.account_length:
            for path, number in _list_accounts(table):
                changes[path] = _resize(number, length - table.account_length)
    else:
        changes |= {("vat", name, "key"): _read_number(form, name, 1, 9999) for name in _BMD_CASES}
    return edit_settings(text, changes)


def _read_number(form: Form, name: str, lowest: int, highest: int) -> int | None:
    number = form.read_decimal(name, 0, required=name in _REQUIRED)
    if number is not None and not lowest <= number <= highest:
        text = Message("Enter a number from {low} to {high}.", low=str(lowest), high=str(highest))
        form.reject(name, text)
    return None if number is None or name in form.errors else int(number)


def _list_accounts(table: AccountTable) -> Iterator[tuple[tuple[str, ...], Number]]:
    for section in ("accounts", "carry_forward", "categories"):
        yield from (((section, name), number) for name, number in getattr(table, section).items())
    for case, rule in table.vat.items():
        yield from ((("vat", case, "accounts", name), n) for name, n in rule.accounts.items())


def _resize(number: Number, digits: int) -> Number:
    """Add or remove zeros on the right. Other digits stay, so that the table's check names them.

    >>> _resize(8400, 2), _resize("08000", -1), _resize(84001, -1)
    (840000, '0800', 84001)
    """
    text = str(number) + "0" * digits if digits > 0 else str(number).removesuffix("0" * -digits)
    return int(text) if isinstance(number, int) else text
