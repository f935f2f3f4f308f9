"""Rules of the SEPA schemes: valid accounts and mandates, dates and amendments."""

import unicodedata
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, Literal

from stdnum import iban
from stdnum.eu import at_02

from gridpact.community.banking.attempts import sum_underway
from gridpact.community.banking.business_days import choose_execution_day
from gridpact.community.banking.items import BatchItem, Creditor
from gridpact.community.banking.returns import check_returns
from gridpact.community.banking.sepa_area import is_outside_eea, is_outside_sepa
from gridpact.community.banking.sepa_xml import (
    Amendment,
    Transaction,
    describe_creditor,
    format_bic,
    has_full_address,
    to_latin,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import OpenItem
    from gridpact.community.invoicing.types import Mandate, Party

MANDATE_LIFETIME = timedelta(days=3 * 365)
"""A mandate expires 36 months after its last use."""

NO_MEMBER_IBAN = Message(
    "The member has no IBAN. Add it to the member's details, or settle the amount by hand."
)
_ID_LETTERS = "äöüÄÖÜßłŁøØđĐ"
_OWN_ACCOUNT = Message(
    "The member has the community's own IBAN, so the amount is in no file. Correct the IBAN, or "
    "write the amount off if the member is the community itself."
)
_NO_COMMUNITY_IBAN = Message("The community has no IBAN. Enter it in the settings.")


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
    reuses_reference: bool = False
    """Whether the mandate is new, but has the reference of an earlier one that was debited."""
    is_taken_over: bool = False
    """Whether the mandate was signed while another program billed, which may have used it."""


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
    # Banks reject a duplicate by its id, so ids keep the spelling of version 0.4, which omitted
    # all other letters that are more than A to Z with an accent.
    kept = "".join(
        part
        for char in unicodedata.normalize("NFC", reference.replace("/", "-").replace("&", "+"))
        for part in (char if char in _ID_LETTERS else unicodedata.normalize("NFKD", char))
        if part.isascii() or char in _ID_LETTERS
    ).replace("&", " ")
    return (to_latin(kept, 35 - len(suffix)) or "NOTPROVIDED") + suffix


def locate(item: OpenItem) -> str:
    """Return the label that identifies an open item in an error message."""
    return f"{item.member.name}, {item.reference}"


def schedule(
    community: Party,
    orders: Iterable[Order],
    today: date,
    retries: Mapping[str, float],
    check_parties: Callable[[Party, Party], Iterable[Message]] | None = None,
) -> tuple[list[Transaction], list[Problem]]:
    """Turn open amounts into dated SEPA debits and transfers, and explain each one skipped.

    Args:
        retries: how often an amount is sent again after a return, by reason code.
        check_parties: another payment system's checks of the community and an account's holder,
            which replace SEPA's rules for accounts outside the EEA.
    """
    transactions, problems = [], []
    used: set[Mandate] = set()
    creditor = describe_creditor(community)
    for order in orders:
        item = order.item
        mandate = item.mandate if item.open_cents > 0 else None
        account = iban.compact(item.member.iban)
        holder = replace(item.member, name=order.account_holder or item.member.name)
        day = choose_execution_day(item.due, today, is_debit=mandate is not None)
        route, signed = (mandate.reference, mandate.signed) if mandate else (account, None)
        sent = BatchItem(
            item.reference, item.open_cents, route, account, signed, order.end_to_end_id
        )
        faults = list(_check_account(holder, NO_MEMBER_IBAN))
        if account and account == iban.compact(community.iban):
            faults.append(_OWN_ACCOUNT)
        faults += check_returns(sent, order.history, retries)
        if check_parties:
            faults += check_parties(community, holder)
        else:
            faults += _check_outside_eea(community, holder, is_debit=mandate is not None)
        if mandate:
            faults += _check_mandate(mandate, order, day)
        if faults:
            problems += [Problem(locate(item), fault) for fault in faults]
            continue
        sequence: Literal["FRST", "RCUR", ""] = ""
        amendment = Amendment()
        if mandate:
            amendment = _find_amendment(sent, creditor, order.history)
            # RCUR is valid for a first debit too, while FRST is wrong for a mandate in use.
            is_used = order.history or order.is_taken_over or mandate in used
            sequence = "RCUR" if is_used else "FRST"
            used.add(mandate)
        transactions.append(
            Transaction(
                item=item,
                batch_item=sent,
                account_holder=holder,
                day=day,
                sequence=sequence,
                amendment=amendment,
            )
        )
    return transactions, problems


def check_community(community: Party, transactions: Sequence[Transaction]) -> None:
    """Raise InputError if the bank would reject the community's own data in these transactions."""
    faults = list(_check_account(community, _NO_COMMUNITY_IBAN)) if transactions else []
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


def explain_reused_reference(mandate: Mandate) -> Message:
    """Return the reason why a new mandate cannot be debited under an earlier one's reference."""
    return Message(
        "The mandate of {signed} is not debited, because an earlier mandate was debited under "
        "its reference {reference}. Enter a new mandate reference.",
        signed=mandate.signed,
        reference=mandate.reference,
    )


def _check_account(holder: Party, if_missing: Message) -> Iterator[Message]:
    if not holder.iban:
        yield if_missing
    elif not iban.is_valid(holder.iban):
        yield Message(
            "IBAN '{iban}' is not valid. Copy it from a statement of the account.", iban=holder.iban
        )
    elif is_outside_sepa(holder.iban):
        yield Message(
            "IBAN {iban} is outside the SEPA area. Settle the amount by an international transfer.",
            iban=holder.iban,
        )
    # Other scripts have several romanizations, and only the holder knows that of the account.
    scripts = [unicodedata.name(char, "") for char in holder.name if char.isalpha()]
    if not to_latin(holder.name) or (scripts and not any("LATIN" in name for name in scripts)):
        yield Message(
            "The name '{name}' has no Latin letters. Enter the account holder in Latin letters.",
            name=holder.name,
        )


def _check_outside_eea(community: Party, holder: Party, *, is_debit: bool) -> Iterator[Message]:
    """Ask for the payer's address and the foreign bank's BIC if an account is outside the EEA."""
    if is_outside_eea(holder.iban) and not format_bic(holder):
        yield Message(
            "Account {iban} is outside the European Economic Area, so banks need its BIC. Enter "
            "a BIC of 8 or 11 letters and digits for this member.",
            iban=holder.iban,
        )
    payer = holder if is_debit else community
    abroad = [party.iban for party in (holder, community) if is_outside_eea(party.iban)]
    if abroad and not has_full_address(payer):
        yield Message(
            "Account {iban} is outside the European Economic Area, so banks need the payer's "
            "address. Enter the street, town and country of {name}.",
            iban=abroad[0],
            name=payer.name,
        )


def _check_mandate(mandate: Mandate, order: Order, day: date) -> Iterator[Message]:
    name = mandate.reference
    last_used = max((attempt.day for attempt in order.history), default=mandate.signed)
    if order.reuses_reference:
        yield explain_reused_reference(mandate)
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


def _find_amendment(sent: BatchItem, creditor: Creditor, history: Sequence[Attempt]) -> Amendment:
    """Return the changes of reference, creditor and IBAN since the last successful debit."""
    history = sorted(history, key=lambda attempt: attempt.day)
    accepted = (
        i for i, attempt in enumerate(history) if attempt.is_booked and not attempt.returned
    )
    history = history[max(accepted, default=0) :]
    items = [attempt.item for attempt in history]
    creditors = [attempt.creditor for attempt in history if attempt.creditor]
    return Amendment(
        next((item.route for item in items if item.route != sent.route), ""),
        next((old.name for old in creditors if old.name != creditor.name), ""),
        next((old.identifier for old in creditors if old.identity != creditor.identity), ""),
        any(item.iban not in {"", sent.iban} for item in items),
    )
