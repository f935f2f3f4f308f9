"""The invoices that an unmatched entry may pay, with the reasons."""

from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.office.payments.entry_rows import ListedEntry, describe_entry
from gridpact.apps.web.office.payments.listing import spell_amount
from gridpact.community.actions.payments.bookings import list_questions
from gridpact.community.members.directory import read_people
from gridpact.community.payments.other_items import can_book_on_account, make_account_item
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.banking import BankRow, Batch, OpenItem
    from gridpact.community.database.bank import Entry
    from gridpact.community.views.payments.finances import Finances

ITEMS_SHOWN, ACCOUNTS_SHOWN = 15, 3
_ID_PREFIX_MIN = 6
"""Length from which a query is compared with the beginnings of batch ids."""
_SAME_REFERENCE = Message("Reference matches")
_SAME_IBAN = Message("IBAN matches")
_REASONS = (_SAME_REFERENCE, _SAME_IBAN, Message("Amount matches"), Message("Name is similar"))


class Suggestion(NamedTuple):
    """An invoice that an entry may pay."""

    item: OpenItem
    reasons: list[Message]
    effect: Message


class Choices(NamedTuple):
    """An unmatched bank entry with the invoices and SEPA batches that it may belong to."""

    entry: ListedEntry
    suggestions: list[Suggestion]
    batches: tuple[Batch, ...]
    similar: ListedEntry | None
    """The entry that this one may duplicate."""
    note: Message | None


def suggest(finances: Finances, entries: Iterable[Entry]) -> list[Choices]:
    """Return the suggested bookings of each given bank entry that is still unmatched."""
    questions = list_questions(finances.books, (entry.id for entry in entries))
    return [
        Choices(
            describe_entry(finances, entry),
            _list_suggestions(finances, entry.row, candidates, accounts),
            batches,
            describe_entry(finances, similar) if similar else None,
            note,
        )
        for entry, candidates, batches, similar, note, accounts, _ in questions
    ]


def _list_suggestions(
    finances: Finances, row: BankRow, candidates: Sequence[OpenItem], accounts: Sequence[OpenItem]
) -> list[Suggestion]:
    """Put the payer's account after its invoices, but before those that only look similar."""
    items = finances.books.matcher.items
    effect = Message("The amount is set off against the member's open and coming documents.")
    suggestions = [_explain(finances, row, item) for item in candidates]
    suggestions += (
        Suggestion(item, [_SAME_IBAN], effect)
        for account in accounts
        if (item := items.get(account.reference, account)) not in candidates
    )
    return sorted(
        suggestions,
        key=lambda item: not (_SAME_REFERENCE in item.reasons or _SAME_IBAN in item.reasons),
    )


def search_items(finances: Finances, row: BankRow, query: str) -> tuple[list[OpenItem], int]:
    """Return the invoices that match a query, or the open ones without it, nearest amount first.

    Returns:
        the invoices to show, and the number of further matches.
    """
    if ordered := _search_batches(finances, query):
        return ordered, 0  # All are shown, because a sum needs all its parts.
    words, matches, cents = query.casefold().split(), [], row.cents
    for item in finances.books.matcher.items.values():
        party, amount = item.member, spell_amount(item.open_cents)
        text = " ".join((party.name, party.street, item.reference, *item.documents, amount))
        # A search also finds settled invoices, to which a return or a second payment belongs.
        if all(word in text.casefold() for word in words) and (
            words or item.open_cents * cents > 0
        ):
            matches.append(item)
    matches.reverse()
    matches.sort(key=lambda item: (not item.open_cents, abs(item.open_cents - cents)))
    shown = {item.reference: item for item in matches[:ITEMS_SHOWN]}
    for item in islice(_search_accounts(finances, row, words), ACCOUNTS_SHOWN):
        shown.setdefault(item.reference, finances.books.matcher.items.get(item.reference, item))
    return list(shown.values()), sum(item.reference not in shown for item in matches)


def _search_batches(finances: Finances, query: str) -> list[OpenItem]:
    """Return the invoices in the SEPA batch or file that a query names by its id or file name."""
    matcher = finances.books.matcher
    references = {
        item.reference: None
        for batch in (matcher.scanner.sums if len(query) >= _ID_PREFIX_MIN else ())
        if batch.id.upper().startswith(query.upper()) or batch.file == query
        for item in batch.items
    }
    return [matcher.items[reference] for reference in references if reference in matcher.items]


def _search_accounts(finances: Finances, row: BankRow, words: list[str]) -> Iterator[OpenItem]:
    """Yield the payments on account of the members who match a query, or else the payer."""
    for person in read_people(finances.office.folder) if can_book_on_account(row) else ():
        party = person.member.party
        text = f"{party.name} {party.street}".casefold()
        is_payer = party.name.casefold() in row.text.casefold() or "" != row.iban == party.iban
        has_account = not (person.is_forgotten or person.member.is_own)
        if has_account and (all(w in text for w in words) if words else is_payer):
            yield make_account_item(person, row.day)


def _explain(finances: Finances, row: BankRow, item: OpenItem) -> Suggestion:
    matcher = finances.books.matcher
    similarity = matcher.compare(row, item)
    reasons = [reason for reason, agrees in zip(_REASONS, similarity, strict=True) if agrees]
    payment = matcher.allocate(row, [item.reference])
    payment = payment and matcher.limit_return(payment)
    if payment is None:
        return Suggestion(item, reasons, Message("Book the payment that it takes back first."))
    rest_cents = item.open_cents - dict(payment.parts)[item.reference]
    amount = finances.as_money(abs(rest_cents))
    if rest_cents > 0:
        effect = Message("The member then owes {amount} on this document.", amount=amount)
    elif rest_cents < 0:
        effect = Message("The member is then owed {amount} on this document.", amount=amount)
    else:
        effect = Message("Nothing is open then.")
    return Suggestion(item, reasons, effect)
