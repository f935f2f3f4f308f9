"""Lookup of a document's block in the ledgers that a validator has run.

Only a stored block with the same hash confirms a document. The times and heights that a document
claims can turn "cannot be confirmed" into a rejection, but never into a confirmation.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, date, datetime
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple

from gridpact.core.codec import decode
from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.days.types import (
    BillDay,
    IssueDocuments,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
)
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.policy.carried import get_carried_policy
from gridpact.ledger.policy.moves import PAUSE
from gridpact.ledger.rules.identities import IDENTITIES_SINCE, IDENTITY, Identity
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.succession.types import HANDOVER
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.store import LedgerStore

SEARCHED_TRANSACTIONS = 5_000
"""Most transactions that a lookup reads on each side of a block. An office issues its documents
right after the block of their proofs, so only the traffic of those minutes lies between.
"""
_BILLING_BODIES: dict[int, type[SettleDay | BillDay | IssueDocuments]] = {
    Kind.SETTLE_DAY: SettleDay,
    Kind.SETTLE_TIMED_DAY: SettleTimedDay,
    Kind.SETTLE_GRID_DAY: SettleGridDay,
    Kind.BILL_DAY: BillDay,
    Kind.ISSUE_DOCUMENTS: IssueDocuments,
}
_SAMPLED_IDENTITIES = 8
_SELECT = "SELECT envelope, verdict FROM transactions WHERE height "
_LATER = f"{_SELECT} > ? ORDER BY height, seq LIMIT ?"
_EARLIER = f"{_SELECT} <= ? ORDER BY height DESC, seq DESC LIMIT ?"


class BlockClaim(NamedTuple):
    """The block that a document's proof names. A forger can choose every value."""

    ledger: bytes
    """Genesis hash of the block's ledger."""
    height: int
    block_hash: bytes
    time_s: int
    """Header time of the block, in Unix seconds."""
    last_day: date
    """Last day of the document's period."""
    period: str = ""
    """Period in the key of the proved bill, such as `2026-11`; empty if there is no document."""


class Finding(StrEnum):
    """The result of a lookup. All but the first three contradict the document."""

    CONFIRMED = "confirmed"
    BEHIND = "behind"
    """The block may be newer than this validator's last one, or its bills are not issued yet."""
    BEFORE = "before"
    """The block may be older than this validator's first one."""
    OTHER_LEDGER = "other-ledger"
    OTHER_BLOCK = "other-block"
    ENDED_LEDGER = "ended-ledger"
    """The block's ledger had ended by a move before the block or the document's period."""
    EARLY_BLOCK = "early-block"
    """The block is genuine, but the period's bills were not complete in it."""

    @property
    def is_contradiction(self) -> bool:
        """Whether an honest office cannot have issued the document."""
        return self not in {Finding.CONFIRMED, Finding.BEHIND, Finding.BEFORE}


def look_up_block(ledger: Path, claim: BlockClaim) -> Finding:
    """Compare a block with a ledger and its predecessors, by reading a bounded number of rows.

    Raises:
        InputError: the folder holds no ledger.
        StoreError: a ledger cannot be read.
    """
    with closing(LedgerStore.open(ledger, writable=False)) as store, store.one_moment():
        if genesis_hash(store.genesis) == claim.ledger:
            return _look_up_stored(store, claim, has_ended=False)
        # The validators may have moved on while this one was down.
        if store.encoded_value(PAUSE) or store.encoded_value(HANDOVER):
            finding = Finding.BEHIND
        else:
            finding = _judge_unknown_ledger(store, claim)
        predecessors = list(list_predecessors(store.folder, store.genesis))
    for folder in predecessors:
        with closing(LedgerStore.open(folder, writable=False)) as frozen:
            if genesis_hash(frozen.genesis) == claim.ledger:
                return _look_up_stored(frozen, claim, has_ended=True)
            if finding is not Finding.BEHIND:  # The oldest ledger decides.
                finding = _judge_unknown_ledger(frozen, claim)
    return finding


def needs_recipient(store: LedgerStore, claim: BlockClaim) -> bool:
    """Return whether documents under a confirmed block must carry the proof of their recipient."""
    if (
        store.genesis.app_version >= IDENTITIES_SINCE
        and genesis_hash(store.genesis) == claim.ledger
    ):
        return True
    # The state does not say when the rules were raised, but the office then records all hashes.
    for key in store.keys_with_prefix(f"{IDENTITY}/")[:_SAMPLED_IDENTITIES]:
        identity = decode(Identity, store.encoded_value(key) or b"")
        if min(identity.name_since_s, identity.iban_since_s, identity.vat_since_s) < claim.time_s:
            return True
    return False


def _look_up_stored(store: LedgerStore, claim: BlockClaim, *, has_ended: bool) -> Finding:
    """Look up a block of the ledger that is in this store."""
    height = store.height()
    if claim.height > height:
        if has_ended:
            return Finding.ENDED_LEDGER
        # Header times never decrease, so a block that we still lack is not older than our last.
        is_overtaken = height > 0 and 0 < claim.time_s < store.record(height).time_s
        return Finding.OTHER_BLOCK if is_overtaken else Finding.BEHIND
    if store.record_bytes(claim.height) is None:  # This ledger began from a snapshot.
        is_possible = claim.height > 0 and not _is_after_first_block(store, claim)
        return Finding.BEFORE if is_possible else Finding.OTHER_BLOCK
    record = store.record(claim.height)
    if record_hash(record) != claim.block_hash:
        return Finding.OTHER_BLOCK
    if not claim.period:
        is_early = _begins_after(claim.last_day, record.time_s)
        return Finding.EARLY_BLOCK if is_early else Finding.CONFIRMED
    # A genuine block from the middle of the month would prove half of a seller's credit.
    earlier = _list_batches(store, _EARLIER, claim)
    pending = next(earlier)
    following = next(filter(None, _list_batches(store, _LATER, claim)), set[int]())
    if (pending | following) - {Kind.ISSUE_DOCUMENTS}:
        return Finding.EARLY_BLOCK
    # An office that has lost its records proves the bills again after they were issued.
    if pending or following or Kind.ISSUE_DOCUMENTS in next(filter(None, earlier), set[int]()):
        return Finding.CONFIRMED
    return Finding.ENDED_LEDGER if has_ended else Finding.BEHIND


def _list_batches(store: LedgerStore, query: str, claim: BlockClaim) -> Iterator[set[int]]:
    """Yield the kinds of accepted transactions that fill or issue the period, barrier by barrier.

    They are deferred, so all that lie between two barriers take effect together at the second.
    """
    period = claim.period.partition(".")[0]  # Sellers' bills and replacements have a suffix.
    kinds: set[int] = set()
    for data, verdict in store.stream_rows(query, claim.height, SEARCHED_TRANSACTIONS):
        if verdict != Verdict.ACCEPTED:
            continue
        envelope = decode(Envelope, data)
        body_type = _BILLING_BODIES.get(envelope.kind)
        if body_type and decode(body_type, envelope.public).period.partition(".")[0] == period:
            kinds.add(envelope.kind)
        elif envelope.kind in {Kind.BARRIER, Kind.PHASE}:
            yield kinds
            kinds = set()
    yield kinds


def _judge_unknown_ledger(oldest: LedgerStore, claim: BlockClaim) -> Finding:
    """Judge a block of a ledger that the validator has not run, given the oldest that it has."""
    succession = oldest.genesis.succession
    if succession is None:
        return Finding.OTHER_LEDGER
    # A community may move in January and invoice December afterwards, so times do not suffice.
    policy = get_carried_policy(oldest.genesis)
    is_unbilled = policy is not None and claim.last_day.isoformat() >= policy.first_unbilled_day
    # A genesis names only its direct predecessor, so any id may be that of a still older ledger.
    if not (is_unbilled or _is_after_first_block(oldest, claim)):
        return Finding.BEFORE
    return Finding.ENDED_LEDGER if succession.chain == claim.ledger else Finding.OTHER_LEDGER


def _is_after_first_block(store: LedgerStore, claim: BlockClaim) -> bool:
    """Return whether the claimed block or period is clearly later than the first stored block."""
    base = store.base()
    first = max(1, base.first - 1) if base else 1
    if first > store.height():
        return False
    first_s = store.record(first).time_s
    # The clock of an earlier ledger may have been ahead.
    is_later_block = 0 < first_s < claim.time_s - SECONDS_PER_DAY
    return is_later_block or _begins_after(claim.last_day, first_s)


def _begins_after(day: date, time_s: int) -> bool:
    """Return whether a day begins after a header time; False for a block without a time.

    A period is invoiced after its last day, which ends after this UTC date began in every zone.
    """
    return time_s > 0 and day > datetime.fromtimestamp(time_s, UTC).date()
