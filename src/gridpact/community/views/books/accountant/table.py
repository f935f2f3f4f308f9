"""The table that gives each account and tax case of the journal its number and tax key.

Source: [DATEVKEYS] and [BMD] for the keys, and [CHARTS] for the included tables.
"""

import re
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, get_args

import msgspec
from msgspec import Meta

from gridpact.community.database.journal import RESULT_ACCOUNTS, Account
from gridpact.community.views.books.accountant.bookings import VAT_ACCOUNTS, Kind
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.text.translation import Message
from gridpact.core.toml_text import parse_toml

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


FOLDER = "accountant"
CHARTS = {"datev": ("skr03", "skr04"), "bmd": ("ekr",)}
"""The included tables of each program. The first one applies until the community saves its own."""
POSTED_ACCOUNTS = [name for name in Account if name not in (*VAT_ACCOUNTS, Account.RETAINED_RESULT)]
"""The accounts that need a number. The programs choose the VAT accounts by the tax key."""
_TAX_CASE = re.compile(
    r"(sales|purchases)_([1-9]\d?(_[1-9])?|reverse_charge)"
    r"|sales_exempt|purchases_reverse_charge_no_deduction",
    re.ASCII,
)
Number = int | str
"""An account's number, which is text if it begins with 0."""


class TaxCase(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """The tax key and the accounts of one VAT treatment."""

    key: Annotated[int, Meta(ge=1, le=9999)] | None = None
    accounts: dict[str, Number] = {}
    automatic: list[Annotated[str, Meta(pattern=r"^[0-9]{4}(-[0-9]{4})?\Z")]] = []
    """The first four digits, or ranges of them, of accounts that book this VAT without a key."""


class AccountTable(msgspec.Struct, forbid_unknown_fields=True, frozen=True, kw_only=True):
    """The part of a table that both programs have."""

    accounts: dict[str, Number]
    vat: dict[str, TaxCase] = {}
    categories: dict[str, Number] = {}
    carry_forward: dict[Literal["members", "bank", "cash"], Number] = {}
    """The counter account of each account's opening balance."""
    account_length: Annotated[int, Meta(ge=4, le=8)] = 4
    account_per_member: bool = False
    known_keys: ClassVar[dict[int, str]]
    """Patterns of the tax cases that the program's standard keys are for."""

    def has_member_length(self, digits: int) -> bool:
        """Return whether a personal account's number may have so many digits."""
        return self.account_length < digits <= 9

    def find_carry_forward(self, account: Account) -> str:
        """Return the counter account of an opening balance. Tables of version 0.3 name none."""
        numbers: dict[str, Number] = dict(self.carry_forward.items())
        usual = self.get_usual_carry_forward(account).ljust(self.account_length, "0")
        return str(numbers.get(account, usual))

    def get_usual_carry_forward(self, account: Account) -> str:
        """Return the carry-forward account of the Austrian chart, which has one for all."""
        return "9800"

    def find_automatic(self, number: str) -> str:
        """Return the tax case that an account books by itself, or an empty text."""
        for name, case in self.vat.items():
            if any(span[:4] <= number[:4] <= span[-4:] for span in case.automatic):
                return name if len(number) == self.account_length else ""
        return ""


class DatevTable(AccountTable, frozen=True, kw_only=True):
    """The table for DATEV."""

    consultant: Annotated[int, Meta(ge=1001, le=9_999_999)] | None = None
    client: Annotated[int, Meta(ge=1, le=99_999)] | None = None
    chart: Annotated[str, Meta(pattern=r"^([0-9]{2})?\Z")] = ""
    first_month: Annotated[int, Meta(ge=1, le=12)] = 1
    reverse_charge_case: Annotated[int, Meta(ge=1, le=999)] | None = None
    known_keys: ClassVar[dict[int, str]] = {
        2: "sales_7",
        3: "sales_19",
        8: "purchases_7",
        9: "purchases_19",
        40: "sales_exempt",  # This key switches an account's automatic VAT off.
        94: "purchases_reverse_charge",
        95: "purchases_reverse_charge_no_deduction",
    }

    def has_member_length(self, digits: int) -> bool:
        """Return whether a personal account's number may have so many digits."""
        return digits == self.account_length + 1

    def get_usual_carry_forward(self, account: Account) -> str:
        """Return the carry-forward account of the German charts, or of the Austrian SKR 07."""
        if self.chart == "07":
            return super().get_usual_carry_forward(account)
        return "9008" if account is Account.MEMBERS else "9000"


class BmdTable(AccountTable, frozen=True, kw_only=True):
    """The table for BMD NTCS."""

    symbols: dict[Kind, Annotated[str, Meta(pattern=r"^[A-Z0-9]{1,4}\Z")]]
    reverse_charge_percent: Annotated[int, Meta(ge=1, le=99)] = 20
    """The rate owed under reverse charge if the tax profile has no rate at all."""
    known_keys: ClassVar[dict[int, str]] = {
        1: r"sales_[\d_]+",
        2: r"purchases_[\d_]+",
        16: "sales_exempt",
    }


_TABLES: dict[str, Any] = {"datev": DatevTable, "bmd": BmdTable}


def locate_table(folder: Path, program: str) -> Path:
    """Return the path of a community's own table; raise InputError for an unknown program."""
    if program not in CHARTS:
        raise InputError([Problem(program, _suggest(program, CHARTS))])
    return folder / FOLDER / f"{program}.toml"


def read_chart(program: str, chart: str) -> str:
    """Return the text of an included table; raise InputError if the program has no such chart."""
    if chart not in CHARTS[program]:
        raise InputError([Problem(chart, _suggest(chart, CHARTS[program]))])
    return read_text(Path(__file__).with_name("charts") / f"{chart}.toml")


def read_table_text(folder: Path, program: str) -> str:
    """Return the text of the community's table, or else of the program's first included one."""
    path = locate_table(folder, program)
    text = read_text(path) if path.exists() else read_chart(program, CHARTS[program][0])
    # Tables that were saved before 0.8.0 have a choice that the tax profile now makes.
    return re.sub(r"(?m)^[ \t]*supply_dates[ \t]*=.*\n?", "", text.replace("\r\n", "\n"))


def parse_table(text: str, program: str) -> DatevTable | BmdTable:
    """Parse and check a table.

    Raises:
        InputError: with all problems of a table that has the right form, or else with the first.
    """
    name = f"{FOLDER}/{program}.toml"
    try:
        table: DatevTable | BmdTable = msgspec.convert(parse_toml(text), _TABLES[program])
    except (ValueError, msgspec.ValidationError) as error:
        message = Message(
            "{error}. Correct this entry, or start again from an included table.",
            error=str(error).replace("$.", ""),
        )
        raise InputError([Problem(name, message)]) from error
    if errors := [*_check_names(table), *_check_numbers(table)]:
        raise InputError([Problem(f"{name}, {key}", message) for key, message in errors])
    return table


def _suggest(name: str, known: Iterable[str]) -> Message:
    names = list(map(str, known))
    choices = ", ".join(get_close_matches(name, names, 1, 0.8) or names)
    return Message("This name is unknown. Use one of these: {names}.", names=choices)


def _check_names(table: DatevTable | BmdTable) -> Iterator[tuple[str, Message]]:
    sections = {f"vat.{name}.accounts": case.accounts for name, case in table.vat.items()}
    for section, accounts in ({"accounts": table.accounts} | sections).items():
        known = POSTED_ACCOUNTS if section == "accounts" else RESULT_ACCOUNTS
        for name in accounts:
            if name not in known:
                yield f"{section}.{name}", _suggest(name, known)
    for name, case in table.vat.items():
        if not _TAX_CASE.fullmatch(name):
            examples = ("sales_19", "purchases_7_8", "sales_exempt", "purchases_reverse_charge")
            text = Message("This is no tax case. Examples: {names}.", names=", ".join(examples))
            yield f"vat.{name}", text
        elif not re.fullmatch(table.known_keys.get(case.key or 0, ".*"), name):
            text = Message(
                "The tax key {key} books another kind or rate of VAT. Ask the accountant for the "
                "key of this case.",
                key=str(case.key),
            )
            yield f"vat.{name}.key", text
        if case.automatic and isinstance(table, BmdTable):
            yield f"vat.{name}.automatic", Message("BMD always needs a key. Remove this line.")
    if isinstance(table, BmdTable):
        for kind in get_args(Kind):
            if kind not in table.symbols:
                yield f"symbols.{kind}", Message("This line is missing. Add it.")


def _check_numbers(table: AccountTable) -> Iterator[tuple[str, Message]]:
    # A category may have any VAT, so its account is checked for each booking.
    entries: list[tuple[str, Number, str | None]] = [
        *((f"accounts.{name}", number, "") for name, number in table.accounts.items()),
        *((f"carry_forward.{name}", number, "") for name, number in table.carry_forward.items()),
        *((f"categories.{name}", number, None) for name, number in table.categories.items()),
    ]
    for case, section in table.vat.items():
        entries += [(f"vat.{case}.accounts.{n}", v, case) for n, v in section.accounts.items()]
    for key, value, tax_case in entries:
        number = str(value)
        is_number = bool(re.fullmatch(r"[0-9]+", number)) and bool(number.strip("0"))
        if key == "accounts.members":
            if not (is_number and table.has_member_length(len(number))):
                text = Message(
                    "{number} is no personal account. Give a number that is longer than the other "
                    "accounts: by one digit for DATEV.",
                    number=number,
                )
                yield key, text
        elif not is_number or len(number) != table.account_length:
            text = Message(
                "{number} is no account with {count} digit. Correct it or account_length.",
                "{number} is no account with {count} digits. Correct it or account_length.",
                number=number,
                count=table.account_length,
            )
            yield key, text
        elif tax_case is not None and table.find_automatic(number) not in ("", tax_case):
            yield key, describe_automatic(table, number)


def describe_automatic(table: AccountTable, number: str) -> Message:
    """Return the error for an automatic account that is used for another tax case."""
    return Message(
        "The account {number} books the VAT of {case} automatically, which would be wrong here. "
        "Choose another account.",
        number=number,
        case=table.find_automatic(number),
    )
