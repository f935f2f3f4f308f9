"""The batches of one SEPA file that a bank may book as a single sum.

A file has a batch for each due date and sequence type, such as one with FRST and one with RCUR.
Many banks show one row for the whole file, or for all its payments of one day.
"""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.banking.items import Batch, Payment


class BatchGroups:
    """An index of batches by their file."""

    def __init__(self, batches: Iterable[Batch]) -> None:
        self._batches = {batch.id: batch for batch in batches}
        self._files: dict[tuple[str, bool], list[Batch]] = defaultdict(list)
        self._ids: dict[tuple[str, bool, str], list[str]] = defaultdict(list)
        for batch in self._batches.values():
            if batch.file:  # Early versions stored no name.
                self._files[batch.file, batch.is_withdrawn].append(batch)
                for item in batch.items:
                    self._ids[batch.file, batch.is_withdrawn, item.reference].append(batch.id)

    def join(self) -> Iterator[Batch]:
        """Yield each group of several batches as one, which has the id of its first batch.

        For a whole file, that is the id of its message.
        """
        for batches in self._files.values():
            days = {batch.day for batch in batches}
            by_day = [[batch for batch in batches if batch.day == day] for day in sorted(days)]
            for group in [batches, *by_day] if len(days) > 1 else [batches]:
                items = tuple(item for batch in group for item in batch.items)
                # A reference occurs once in a file, so a repetition means two files of one name.
                if len(group) > 1 and len({item.reference for item in items}) == len(items):
                    unexecuted = tuple(name for batch in group for name in batch.unexecuted)
                    yield replace(group[0], items=items, unexecuted=unexecuted)

    def locate(self, batch_id: str, reference: str) -> str:
        """Return the id of the batch that has a reference's payment in the file of `batch_id`."""
        if (batch := self._batches.get(batch_id)) is None:
            return batch_id
        ids = self._ids.get((batch.file, batch.is_withdrawn, reference), [])
        return ids[0] if len(ids) == 1 else batch_id

    def list_ids(self, batch: Batch) -> set[str]:
        """Return the id of a batch, and those of the others if it is a group."""
        return {batch.id, *(self.locate(batch.id, item.reference) for item in batch.items)}

    def list_settled(self, payment: Payment) -> list[str]:
        """Return the ids of the batches whose total a payment is or includes, in their order."""
        ids = (self.locate(payment.batch, reference) for reference, _ in payment.parts)
        return list(dict.fromkeys((payment.batch, *ids))) if payment.batch else []
