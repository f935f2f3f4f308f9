"""The end-to-end ids of the office's next direct debits and payouts."""

from __future__ import annotations

from collections import Counter
from itertools import count
from typing import TYPE_CHECKING

from gridpact.community.banking.sepa_rules import make_end_to_end_id
from gridpact.community.payments.balances import entries_of, read_all_batches

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.banking.items import Batch, OpenItem
    from gridpact.community.office import Office


class EndToEndIds:
    """Chooses ids by which a bank rejects a payment that it has already, and no other.

    A batch's id derives from its first end-to-end id. After a restore the office may lack batches,
    so the statements count as evidence of earlier payments too.
    """

    def __init__(self, office: Office, batches: Sequence[Batch]) -> None:
        # `batches` lacks withdrawn files, and those that a crash has left unwritten.
        known = [batch for batch in read_all_batches(office) if batch.is_withdrawn]
        known += [batch for batch in batches if not batch.is_withdrawn]
        items = [item for batch in known for item in batch.items]
        self._written = Counter(item.reference for item in items)
        entries = entries_of(office).values()
        self._seen = {(entry.row.end_to_end_id, entry.row.net_cents) for entry in entries}
        # An entry that pays no invoice yet must not free its payment to be sent under a new id.
        booked = [entry for entry in entries if entry.is_from_bank and entry.payment.parts]
        self._used = {entry.row.end_to_end_id for entry in booked}
        self._used.update(item.end_to_end_id for item in items)
        self._bookings = Counter(
            (reference, cents > 0) for entry in booked for reference, cents in entry.payment.parts
        )

    def choose(self, item: OpenItem, attempts: int) -> str:
        """Return the id for an open amount that is known to have been sent `attempts` times."""
        reference, is_debit = item.reference, item.open_cents > 0
        earlier = max(self._written[reference], attempts)
        # A debit leaves a rest only if its invoice is replaced. Otherwise the member paid a part.
        if not is_debit or len(item.documents) > 1:
            earlier = max(earlier, self._bookings[reference, is_debit])
        bare = make_end_to_end_id(reference)
        # The member's own transfer may have had the bare reference as its id.
        if not earlier and (bare, item.open_cents) not in self._seen:
            return bare
        ids = (make_end_to_end_id(reference, f"-R{number}") for number in count(earlier + 1))
        return next(candidate for candidate in ids if candidate not in self._used)
