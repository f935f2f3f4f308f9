"""Rules of the SEPA schemes: valid accounts and mandates, dates, amendments and returns."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, Literal

from stdnum import iban
from stdnum.eu import at_02

from gridpact.community.banking.attempts import sum_underway
from gridpact.community.banking.items import BatchItem
from gridpact.community.banking.sepa_xml import Amendment, Transaction, to_latin
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import BankRow, OpenItem
    from gridpact.community.invoicing.types import Mandate, Party

LEAD_TIME = timedelta(days=6)
"""Minimum time from writing a file to its collection. It spans two business days, even over Easter:
one that the scheme requires between the banks, and one for the cut-off time of the creditor's bank.
Banks move a date that is no business day to the next one."""
MANDATE_LIFETIME = timedelta(days=3 * 365)
"""A mandate expires 36 months after its last use."""
SEPA_COUNTRIES = frozenset({
    "AD", "AL", "AT", "BE", "BG", "CH", "CY", "CZ", "DE", "DK", "EE", "ES", "FI", "FR",
    "GB", "GI", "GR", "HR", "HU", "IE", "IS", "IT", "LI", "LT", "LU", "LV", "MC", "MD",
    "ME", "MK", "MT", "NL", "NO", "PL", "PT", "RO", "RS", "SE", "SI", "SK", "SM", "VA",
})  # fmt: skip
"""IBAN prefixes of the SEPA area. Dependent territories use the prefix of their state."""
ACCOUNT_GONE = frozenset({"AC01", "AC04"})
"""Return reasons for an account that does not exist or is closed."""
MANDATE_ENDED = ACCOUNT_GONE | {"AC06", "AC13", "AG01", "MD01", "MD07", "SL01"}
"""Return reasons after which every further debit would fail too: the account is gone, blocked, of
the wrong type or barred for debits, there is no mandate, the debtor has died, or the debtor has
blocked this creditor."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Order:
    """An open amount to collect or to pay out."""

    item: OpenItem
    """The open item, with the IBAN and mandate to use. Amounts sent to the bank count as paid."""
    history: Sequence[Attempt]
    """Earlier debits under the same mandate or, for a payout, all transactions of the account."""
    end_to_end_id: str
    account_holder: str = ""
    """Name of the account's holder, if that is not the member."""


def deduct_underway(item: OpenItem, attempts: Iterable[Attempt]) -> OpenItem | None:
    """Subtract the amounts already sent to the bank from an item; None if nothing can be sent."""
    sent_cents = sum_underway(attempts)
    rest = item.after(sent_cents)
    # Money is not sent back for a transaction that may still fail.
    if not item.open_cents or not rest.open_cents or rest.open_cents * sent_cents < 0:
        return None
    return rest if rest.open_cents < 0 or rest.mandate else None


def make_end_to_end_id(reference: str, suffix: str = "") -> str:
    """Derive an end-to-end id from a payment reference, without the slashes that banks reject."""
    return (to_latin(reference.replace("/", "-"), 35 - len(suffix)) or "NOTPROVIDED") + suffix


def locate(item: OpenItem) -> str:
    """Return the label that identifies an open item in an error message."""
    return f"{item.member.name}, {item.reference}"


def schedule(
    orders: Iterable[Order], today: date, retries: Mapping[str, float]
) -> tuple[list[Transaction], list[Problem]]:
    """Turn open amounts into dated SEPA debits and transfers, and explain each one skipped.

    Args:
        retries: how often an amount is sent again after a return, by reason code.
    """
    transactions, problems = [], []
    used: set[Mandate] = set()
    for order in orders:
        item = order.item
        mandate = item.mandate if item.open_cents > 0 else None
        account = iban.compact(item.member.iban)
        holder = replace(item.member, name=order.account_holder or item.member.name)
        day = max(item.due, today + LEAD_TIME if mandate else today)
        route, signed = (mandate.reference, mandate.signed) if mandate else (account, None)
        sent = BatchItem(
            item.reference, item.open_cents, route, account, signed, order.end_to_end_id
        )
        faults = [*_check_account(holder), *_check_returns(sent, order.history, retries)]
        if mandate:
            faults += _check_mandate(mandate, order.history, day)
        if faults:
            problems += [Problem(locate(item), fault) for fault in faults]
            continue
        sequence: Literal["FRST", "RCUR", ""] = ""
        if mandate:
            sequence = "RCUR" if order.history or mandate in used else "FRST"
            used.add(mandate)
        transactions.append(
            Transaction(
                item=item,
                batch_item=sent,
                account_holder=holder,
                day=day,
                sequence=sequence,
                amendment=_find_amendment(sent, order.history) if mandate else Amendment(),
            )
        )
    return transactions, problems


def check_community(community: Party, transactions: Sequence[Transaction]) -> None:
    """Raise InputError if the bank would reject the community's own data in these transactions."""
    faults = list(_check_account(community)) if transactions else []
    collects = any(transaction.sequence for transaction in transactions)
    if collects and not at_02.is_valid(community.creditor_id):
        faults.append(
            Message(
                "The creditor identifier '{identifier}' is not valid. Ask the bank for one, such "
                "as AT61ZZZ01234567890.",
                identifier=community.creditor_id,
            )
        )
    if faults:
        raise InputError([Problem(community.name, fault) for fault in faults])


def is_outside_sepa(account: str) -> bool:
    """Tell whether a text is a valid IBAN of a country outside the SEPA area."""
    return iban.is_valid(account) and iban.compact(account)[:2] not in SEPA_COUNTRIES


def _check_account(holder: Party) -> Iterator[Message]:
    if not iban.is_valid(holder.iban):
        yield Message(
            "IBAN '{iban}' is not valid. Copy it from a statement of the account.", iban=holder.iban
        )
    elif is_outside_sepa(holder.iban):
        yield Message(
            "IBAN {iban} is outside the SEPA area. Settle the amount by an international transfer.",
            iban=holder.iban,
        )
    if not to_latin(holder.name):
        yield Message(
            "The name '{name}' has no Latin letters. Enter the account holder in Latin letters.",
            name=holder.name,
        )


def _check_mandate(mandate: Mandate, history: Sequence[Attempt], day: date) -> Iterator[Message]:
    name = mandate.reference
    last_used = max((attempt.day for attempt in history), default=mandate.signed)
    if day < mandate.signed:
        yield Message(
            "The mandate of {signed} is not valid on {day} yet. Check its date.",
            signed=mandate.signed,
            day=day,
        )
    elif day > last_used + MANDATE_LIFETIME:
        yield Message(
            "The mandate has expired, since no use is known in the 36 months after {day}. Enter "
            "the date of its last use, or ask for a new mandate.",
            day=last_used,
        )
    # Doubling both ends also finds a slash at the start or the end.
    if not 0 < len(name) <= 35 or to_latin(name) != name or "//" in f"{name[0]}{name}{name[-1]}":
        yield Message(
            "The mandate reference '{reference}' is not valid; allowed: 1 to 35 of A-Z, a-z, 0-9, "
            "'-' and '.', and single '/' inside.",
            reference=name,
        )


def _check_returns(
    sent: BatchItem, history: Sequence[Attempt], retries: Mapping[str, float]
) -> Iterator[Message]:
    """Explain why an earlier return rules out a transaction. A new account starts afresh."""
    history = [attempt for attempt in history if attempt.item.iban in {"", sent.iban}]
    if sent.cents > 0:
        fatal, relevant = MANDATE_ENDED, history
    else:
        # A later transaction that succeeded proves that the account exists after all.
        finished = [attempt for attempt in history if attempt.is_booked or attempt.returned]
        fatal, relevant = ACCOUNT_GONE, sorted(finished, key=lambda attempt: attempt.day)[-1:]
    for attempt in relevant:
        if attempt.returned and attempt.returned.reason in fatal:
            yield _explain_return(sent, attempt.returned)
            return
    outcomes = [
        attempt.returned
        for attempt in history
        if attempt.item.reference == sent.reference and attempt.item.cents * sent.cents > 0
    ]
    last = outcomes[-1] if outcomes else None
    if last and sum(row is not None for row in outcomes) > retries.get(last.reason, 0):
        yield _explain_return(sent, last)


def _explain_return(sent: BatchItem, row: BankRow) -> Message:
    reason = row.reason or Message("no reason given")
    if sent.cents < 0:
        return Message(
            "A payment with this account was returned on {day} ({reason}). Enter another IBAN, or "
            "pay the amount by hand.",
            day=row.day,
            reason=reason,
        )
    return Message(
        "A direct debit was returned on {day} ({reason}). Ask the member to transfer the amount, "
        "or enter a new mandate date or another IBAN.",
        day=row.day,
        reason=reason,
    )


def _find_amendment(sent: BatchItem, history: Sequence[Attempt]) -> Amendment:
    """Return the changes of mandate reference and IBAN since the last successful debit."""
    history = sorted(history, key=lambda attempt: attempt.day)
    accepted = (
        i for i, attempt in enumerate(history) if attempt.is_booked and not attempt.returned
    )
    earlier = [attempt.item for attempt in history[max(accepted, default=0) :]]
    return Amendment(
        next((item.route for item in earlier if item.route != sent.route), ""),
        any(item.iban not in {"", sent.iban} for item in earlier),
    )
