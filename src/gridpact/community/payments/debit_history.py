"""Earlier direct debits, completed with the creditors and return reasons that they lack."""

from bisect import insort
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.returns import KNOWN_REASONS
from gridpact.community.banking.sepa import complete_creditors
from gridpact.community.banking.sepa_xml import find_creditor
from gridpact.community.database.bank import State
from gridpact.community.database.connection import read_database
from gridpact.community.database.return_reasons import select_return_reasons
from gridpact.community.office import command_line
from gridpact.community.payments.balances import (
    FOLDER,
    entries_of,
    payable_documents,
    read_attempts,
)
from gridpact.community.payments.lost_attempts import list_lost_attempts
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import BankRow, Batch, Creditor, OpenItem
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

UNKNOWN_REASON = "return_reason_unknown"
_HEADER_CHARACTERS = 8192
"""Length of the beginning of a SEPA file, within which it names the creditor."""


class UnclearReturn(NamedTuple):
    """A returned direct debit for which the statement has no reason code, or an unknown one."""

    entry: Entry
    answer: str
    """The reason code that a person has entered; empty while nobody has."""


class DebitHistory:
    """The outcomes of the direct debits and payouts in `batches`, and all other returns."""

    def __init__(self, office: Office, batches: Sequence[Batch]) -> None:
        self._office = office
        creditors = {batch.id: batch.creditor for batch in _complete_batches(office, batches)}
        stored = read_attempts(office)
        # A reference whose only order was not executed has an empty list: its next one is a retry.
        self.attempts = {
            reference: list(_complete_attempts(stored.get(reference, ()), creditors))
            for reference in dict.fromkeys(item.reference for b in batches for item in b.items)
        }
        """The attempts by payment reference, with the return reasons that a person has entered."""
        self.unclear: dict[str, UnclearReturn] = {}
        """The returns that need or have a person's answer, by the label of their entry."""
        self._entries = {
            _identify(entry.row): entry
            for entry in entries_of(office).values()
            if entry.state is State.BOOKED and entry.row.cents < 0
        }
        with read_database(office.folder) as db:
            answers = select_return_reasons(db)
        for lost in list(list_lost_attempts(office, self.attempts, answers)):
            attempts = self.attempts.setdefault(lost.item.reference, [])
            insort(attempts, lost, key=lambda attempt: attempt.day)
        for attempts in self.attempts.values():
            for index, attempt in enumerate(attempts):
                if entry := self._find_unclear_entry(attempt):
                    answer = answers.get(entry.id, "")
                    self.unclear[entry.label] = UnclearReturn(entry, answer)
                    if answer:
                        row = replace(entry.row, reason=answer)
                        attempts[index] = replace(attempt, returned=row)

    def ask_for_reason(self, item: OpenItem, uses: Sequence[Attempt]) -> Problem | None:
        """Return the question that must be answered before a mandate is debited again, if any.

        Args:
            uses: the mandate's earlier debits from the member's current account.
        """
        # A later debit that succeeded proves that the account is neither closed nor blocked.
        successes = [use.day for use in uses if use.is_booked and not use.returned]
        for use in uses:
            entry = self._find_unclear_entry(use)
            if entry and not any(day > entry.row.day for day in successes):
                return Problem(item.member.name, self._write_question(entry), UNKNOWN_REASON)
        return None

    def _find_unclear_entry(self, attempt: Attempt) -> Entry | None:
        row = attempt.returned
        if row is None or attempt.item.cents < 0 or row.reason in KNOWN_REASONS:
            return None
        return self._entries.get(_identify(row))

    def _write_question(self, entry: Entry) -> Message:
        reason = entry.row.reason or Message("no reason given")
        return Message(
            "The direct debit in entry {entry} was returned on {day} for an unknown reason "
            "({reason}), so this member is not debited. Ask the bank for the reason code, then "
            "run `{command}`.",
            entry=entry.label,
            day=entry.row.day,
            reason=reason,
            command=command_line("bank return-reason", self._office.folder, f"{entry.label}=CODE"),
        ).in_browser(
            Message(
                "A direct debit was returned on {day} for an unknown reason ({reason}), so this "
                "member is not debited.",
                day=entry.row.day,
                reason=reason,
            )
        )


def _identify(row: BankRow) -> tuple[BankRow, str]:
    return row, row.place


def _complete_attempts(
    attempts: Sequence[Attempt], creditors: Mapping[str, Creditor | None]
) -> Iterator[Attempt]:
    """Yield the attempts of the batches in `creditors`, each with its creditor."""
    for attempt in attempts:
        if attempt.batch_id in creditors:
            creditor = creditors[attempt.batch_id]
            yield attempt if attempt.creditor == creditor else replace(attempt, creditor=creditor)


def _complete_batches(office: Office, batches: Sequence[Batch]) -> Sequence[Batch]:
    """Add the creditors that versions before 0.3 did not store: from the file, or the invoice."""
    batches = [
        _read_creditor(office, batch) if _lacks_creditor(batch) else batch for batch in batches
    ]
    if not any(map(_lacks_creditor, batches)):
        return batches
    return complete_creditors(batches, (issued.document for issued in payable_documents(office)))


def _lacks_creditor(batch: Batch) -> bool:
    return batch.creditor is None and batch.cents > 0


def _read_creditor(office: Office, batch: Batch) -> Batch:
    path = office.folder / FOLDER / batch.file
    with suppress(OSError), path.open(encoding="utf-8", errors="replace") as file:
        return replace(batch, creditor=find_creditor(file.read(_HEADER_CHARACTERS)))
    return batch
