"""The ids of the office's next direct debits and payouts, and of their batches."""

import hashlib
from collections import Counter, defaultdict
from itertools import count
from typing import TYPE_CHECKING

from gridpact.community.banking.mentions import compact
from gridpact.community.banking.sepa_rules import make_end_to_end_id
from gridpact.community.payments.balances import entries_of, read_all_batches

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.banking.items import Batch, OpenItem
    from gridpact.community.office import Office


def derive_batch_id(community_id: bytes, end_to_end_id: str, cents: int) -> str:
    """Return the id of the batch that begins with this payment."""
    # End-to-end ids are unique, so the first one suffices. Unlike a hash of all items, it stays the
    # same if another member's amount has changed.
    digest = hashlib.sha256(community_id + end_to_end_id.encode()).hexdigest()
    return f"{'DD' if cents > 0 else 'CT'}-{digest[:20]}"


class EndToEndIds:
    """Chooses ids by which a bank rejects a payment that it has already, and no other.

    After a restore the office may lack batches, so the statements count as evidence of earlier
    payments too.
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
        self._community = office.genesis_hash
        self._texts: dict[str, str] = defaultdict(str)
        """The texts of each reference's bank rows, in which the ids of lost batches may be."""
        for entry in booked:
            for reference, _ in entry.payment.parts:
                self._texts[reference] += compact(entry.row.text + entry.row.batch_id)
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
        return next(candidate for candidate in ids if not self._is_used(candidate, item))

    def _is_used(self, end_to_end_id: str, item: OpenItem) -> bool:
        batch_id = derive_batch_id(self._community, end_to_end_id, item.open_cents)
        return end_to_end_id in self._used or compact(batch_id) in self._texts[item.reference]
