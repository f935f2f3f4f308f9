"""Options for parsing a bank statement: the expected account, and ambiguous format details."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from stdnum import iban

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

CHOICES = {
    "direction": ("in", "out"),
    "date_order": ("dmy", "mdy", "ymd"),
    "decimal_mark": ("comma", "point"),
    "fees": ("included", "separate"),
}
"""The values of each option that has a fixed set of them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReadOptions:
    """Options for parsing bank statements. Format options apply only if a file is ambiguous."""

    currency: str = "EUR"
    """ISO 4217 code of the community's currency."""
    own_iban: str = ""
    """The community's account; if empty, a statement of any account is accepted."""
    qr_iban: str | None = None
    """The Swiss QR-IBAN of that account."""
    account: str | None = None
    """IBAN or number of another account of the community, such as a former one."""
    direction: str | None = None
    """Whether amounts without a sign are money `in` or money `out`."""
    debit_mark: str | None = None
    """The word with which a table marks outgoing payments; commas separate several."""
    date_order: str | None = None
    """`dmy`, `mdy` or `ymd`, for dates such as 03/04/26."""
    decimal_mark: str | None = None
    """`comma` or `point`, for amounts such as 1.250."""
    fees: str | None = None
    """Whether a table's fee column is `included` in the amount or `separate` from it."""
    columns: str | None = None
    """Lines of `COLUMN=ROLE`, for a table whose names do not give its date and its amounts."""
    mappings: Mapping[str, str] = field(default_factory=dict)
    """The remembered values of `columns`, by the key of the table's layout."""
    is_replay: bool = False
    """Whether to accept doubtful columns, to find the entries that were once made of them."""

    def owns(self, account: str) -> bool:
        """Return whether an IBAN or a national account number is one of the community's."""
        accounts = [compact(own) for own in (self.own_iban, self.qr_iban, self.account) if own]
        if any(own in compact(account) for own in accounts):
            return True
        if re.search(r"[A-Z]{2}\d\d[A-Z\d]{11}", compact(account)):
            return False
        # An IBAN contains the national number, which follows the bank code in "19043/4711".
        digits = re.sub(r"\D", "", account.rpartition("/")[2]).lstrip("0")
        return len(digits) > 0 and any(
            own.endswith(digits) or (len(digits) >= 6 and digits in own) for own in accounts
        )

    def identify(self, account: str) -> str:
        """Return the community's IBAN, or its other account, for what a file calls the account."""
        is_own = bool(account) and replace(self, account=None).owns(account)
        return compact(self.account if self.account and not is_own else self.own_iban)

    def check_account(self, account: str, place: str) -> None:
        """Reject the statement of an account that is not the community's."""
        if account and self.own_iban and not self.owns(account):
            message = Message(
                "This is a statement of account {account}, but the community's account is {own}. "
                "If both belong to the community, add --account {account}.",
                account=re.sub(r"[^\w/.-]", "", account),
                own=self.own_iban,
            ).in_browser(
                Message(
                    "This is a statement of account {account}, but the community's account is "
                    "{own}.",
                    account=re.sub(r"[^\w/.-]", "", account),
                    own=self.own_iban,
                )
            )
            raise rejection(place, message)

    def check_currency(self, currency: str, place: str) -> None:
        """Reject amounts that are not in the community's currency."""
        if currency and currency.upper() != self.currency:
            message = Message(
                "The currency is {currency}, but the community uses {own}. "
                "Download the statement of the account in {own}.",
                currency=repr(currency[:10]),
                own=self.currency,
            )
            raise rejection(place, message)


def rejection(place: str, message: Message) -> InputError:
    """Return the error that rejects a file because of one problem."""
    return InputError([Problem(place, message)])


def check_balances(opening_cents: int, total_cents: int, closing_cents: int, place: str) -> None:
    """Reject a statement whose entries do not lead from its opening to its closing balance."""
    if opening_cents + total_cents != closing_cents:
        message = Message(
            "The opening balance {opening} plus the entries of {total} does not equal the closing "
            "balance {closing}. Download the complete statement again, without filters.",
            opening=f"{opening_cents / 100:.2f}",
            total=f"{total_cents / 100:.2f}",
            closing=f"{closing_cents / 100:.2f}",
        )
        raise rejection(place, message)


def compact(account: str) -> str:
    """Return an account number in capitals and without spaces."""
    return "".join(account.split()).upper()


def parse_iban(text: str) -> str:
    """Return the compact IBAN that a text consists of, or an empty string."""
    number = compact(text)
    valid = re.fullmatch(r"[A-Z]{2}\d\d[A-Z\d]{11,30}", number, re.ASCII) and iban.is_valid(
        number, check_country=False
    )
    return number if valid else ""


def reference_or_empty(text: str | None) -> str:
    """Return a SEPA reference, or an empty string for the placeholders of a missing one."""
    reference = " ".join((text or "").split())
    return "" if reference.upper() in {"NOTPROVIDED", "NONREF"} else reference
