"""A person's decisions about bank entries: assigned to invoices, ignored or duplicate."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.banking.matching import booking_order
from gridpact.community.database.bank import PENDING, State
from gridpact.community.database.opening_balances import parse_account_reference
from gridpact.community.payments.bad_debts import require_bookable
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from gridpact.community.database.bank import Entry
    from gridpact.community.payments.reconciliation import Reconciliation

Places = dict[str, list[int | None]]
"""Entry ids of the imported bank rows, by FILE:LINE. A batch's transactions may share a line."""


def select(books: Reconciliation, places: Places, name: str) -> list[int]:
    """Return the entries that an id or a FILE:LINE stands for; pending ones take precedence.

    Raises:
        InputError: there is no such entry.
    """
    if name in places:
        ids = list(dict.fromkeys(entry_id for entry_id in places[name] if entry_id))
        if not ids:
            text = Message(
                "This money was read before, as a batch's total or as its parts. "
                "Name that entry by its id instead."
            )
            raise _reject(name, text)
        return [key for key in ids if books.entries[key].state in PENDING] or ids
    entry = books.find_entry(name)
    if entry is None or not entry.is_from_bank:
        raise _reject(name, Message("This is neither a bank entry's id nor a row of these files."))
    return [entry.id]


def assign(books: Reconciliation, name: str, ids: Sequence[int], targets: Iterable[str]) -> None:
    """Book an entry on references, a batch or a member's account, reversing its earlier booking.

    Raises:
        InputError: `name` is ambiguous, a target is unknown, or the amounts do not add up.
    """
    batches = books.matcher.scanner.batches
    row = books.entries[ids[0]].row
    wanted = list(dict.fromkeys(t if t in batches else books.find_target(t, row) for t in targets))
    for entry_id in ids:
        payment = books.entries[entry_id].payment
        if {*wanted} in ({payment.batch}, {*dict(payment.parts)}):
            return
    if len(ids) > 1:
        text = Message("Several entries are at this line. Name one by its id, such as E17.")
        raise _reject(name, text)
    entry = _require_single_payment(books.entries[ids[0]])
    books.change(entry.id, State.UNDONE)
    # The open amount of an account is no sum to pay in full.
    has_account = len(wanted) > 1 and any(map(parse_account_reference, wanted))
    allocation = None if has_account else books.matcher.allocate(entry.row, wanted)
    allocation = allocation or books.matcher.allocate_oldest_first(entry.row, wanted)
    if allocation is None:
        if len(wanted) == 1 and wanted[0] in batches:
            raise _reject(name, _explain_batch(books, wanted[0], entry))
        for target in wanted:
            require_bookable(books.office, target, name)
        items, currency = books.matcher.items, books.office.settings.currency
        open_cents = sum(items[target].open_cents for target in wanted if target in items)
        text = Message(
            "The open amounts of {references} add up to {open}, not to this entry's {amount}. "
            "Book a statement that has the single payments. If a document has a wrong amount, "
            "cancel and replace it first.",
            references=", ".join(wanted),
            open=Money(open_cents * NANO_PER_CENT, currency),
            amount=Money(entry.row.net_cents * NANO_PER_CENT, currency),
        )
        raise _reject(name, text)
    if (allocation := books.matcher.limit_return(allocation)) is None:
        text = Message(
            "This entry takes back a payment that is not booked on {reference}. Book the direct "
            "debit or payment first. {remedy}",
            reference=wanted[0],
            remedy=Message(
                "If the entry is a cost of the community, use `bank ignore`."
            ).in_browser(Message("If the entry is a cost of the community, book it as a cost.")),
        )
        raise _reject(name, text)
    books.change(entry.id, State.BOOKED, allocation)


def ignore(books: Reconciliation, entry_id: int) -> None:
    """Book an entry as the community's own income or cost."""
    if _require_single_payment(books.entries[entry_id]).state is not State.IGNORED:
        books.change(entry_id, State.IGNORED)


def mark_duplicate(books: Reconciliation, entry_id: int) -> None:
    """Confirm that an entry duplicates another one, which takes it out of the books."""
    entry = _require_single_payment(books.entries[entry_id])
    if entry.state is not State.DUPLICATE:
        books.change(entry_id, State.DUPLICATE)


def assign_references(
    books: Reconciliation, names: Sequence[str], scope: Collection[int], *, may_move: bool
) -> list[str]:
    """Book the named invoices, choosing for each the bank entry that pays it.

    Args:
        scope: the ids of the entries to choose from.
        may_move: whether an entry may be chosen even if the invoice is not suggested for it.
    Returns:
        the references that were skipped because one of these entries already pays them.
    Raises:
        InputError: no entry fits an invoice, or several do.
    """
    references = list(dict.fromkeys(map(books.find_reference, names)))
    choices = _choose_entries(books, references, [books.entries[key] for key in scope])
    for entry_id in sorted(choices, key=lambda key: booking_order(books.entries[key].row)):
        assign(books, books.entries[entry_id].label, [entry_id], choices[entry_id])
    assigned = {reference for targets in choices.values() for reference in targets}
    kept = []
    for reference in (name for name in references if name not in assigned):
        entries = [books.entries[key] for key in scope]
        if any(reference in dict(entry.payment.parts) for entry in entries):
            kept.append(reference)
            continue
        open_cents = books.matcher.items[reference].open_cents
        fits = [
            entry
            for entry in entries
            if entry.row.cents * open_cents > 0
            and not (entry.payment.batch or entry.is_cash)
            and (may_move or entry.state in PENDING)
        ]
        if not fits:
            raise _reject(reference, Message("None of these bank entries can be for this invoice."))
        if len(fits) > 1 or not may_move or fits[0].state is State.POSSIBLE_DUPLICATE:
            raise _ask_which(books, reference, fits)
        assign(books, reference, [fits[0].id], [reference])
    return kept


def _choose_entries(
    books: Reconciliation, references: Sequence[str], entries: Sequence[Entry]
) -> Mapping[int, Sequence[str]]:
    """Return by entry id which of the given payment references each unmatched bank entry pays."""
    matcher = books.matcher
    unmatched = [entry for entry in entries if entry.state in {State.UNMATCHED, State.UNDONE}]
    if len(references) > 1:
        totals = [entry for entry in unmatched if matcher.allocate(entry.row, references)]
        if len(totals) == 1:
            return {totals[0].id: references}
    chosen: dict[str, list[Entry]] = defaultdict(list)
    for entry in unmatched:
        items = [item for item in matcher.suggest(entry.row) if item.reference in references]
        scores = [matcher.score(entry.row, item) for item in items]
        if scores[1:] and scores[0] == scores[1]:
            raise _ask_which(books, items[0].reference, [entry])
        if items:
            chosen[items[0].reference].append(entry)
    for reference, rivals in chosen.items():
        # Several entries are instalments only if the open amount covers all of them.
        total_cents = sum(abs(entry.row.net_cents) for entry in rivals)
        if len(rivals) > 1 and total_cents > abs(matcher.items[reference].open_cents):
            raise _ask_which(books, reference, rivals)
    return {entry.id: [reference] for reference, rivals in chosen.items() for entry in rivals}


def _ask_which(books: Reconciliation, reference: str, entries: Sequence[Entry]) -> InputError:
    open_cents = books.matcher.items[reference].open_cents
    nearest = min(entries, key=lambda entry: abs(entry.row.net_cents - open_cents))
    # A new entry has no id yet, since a rejected command stores nothing.
    name = nearest.label if nearest.id in books.stored else nearest.row.place
    text = Message(
        'Say which entry is meant, such as --for "{entry}={reference}".',
        entry=name,
        reference=reference,
    )
    return _reject(reference, text)


def _explain_batch(books: Reconciliation, batch_id: str, entry: Entry) -> Message:
    """Return the reason why an entry cannot be booked on a batch, or on the file with its id."""
    currency, scanner = books.office.settings.currency, books.matcher.scanner
    sums = [batch for batch in scanner.sums if batch_id in scanner.groups.list_ids(batch)]
    if any(batch.cents == entry.row.net_cents for batch in sums):
        return Message("{batch} is booked already, in whole or in part.", batch=batch_id)
    nearest = min(sums, key=lambda batch: abs(batch.cents - entry.row.net_cents))
    return Message(
        "The total of {batch} is {total}, but this entry has {amount}. If the bank left out a "
        "payment, mark it as not executed.",
        batch=batch_id,
        total=Money(nearest.cents * NANO_PER_CENT, currency),
        amount=Money(entry.row.net_cents * NANO_PER_CENT, currency),
    )


def _require_single_payment(entry: Entry) -> Entry:
    if entry.payment.batch and len(entry.payment.parts) > 1:
        text = Message("This entry is booked as a whole batch. Undo that booking first.")
        raise _reject(entry.label, text)
    return entry


def _reject(name: str, text: Message) -> InputError:
    return InputError([Problem(name, text)])
