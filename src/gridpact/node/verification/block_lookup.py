"""Lookup of a document's block in the ledgers that a validator has run.

A document is confirmed only if the ledger has its block, and has closed its bill without further
energy. The times and heights that a document claims can turn "cannot be confirmed" into a
rejection, but never into a confirmation.
"""

from contextlib import closing
from datetime import UTC, date, datetime
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple

from gridpact.core.codec import decode, sha256
from gridpact.core.model import BillLine
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.days.types import issued_key
from gridpact.ledger.kernel.archive import archive_key
from gridpact.ledger.kernel.blocks import Record, record_hash
from gridpact.ledger.kernel.key_parts import parse_bill_key
from gridpact.ledger.kernel.proofs import StateClaim
from gridpact.ledger.policy.carried import get_carried_policy
from gridpact.ledger.policy.moves import PAUSE
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.identities import IDENTITIES_SINCE, IDENTITY, Identity
from gridpact.ledger.succession.types import HANDOVER
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.store import LedgerStore

_SAMPLED_IDENTITIES = 8


class BlockClaim(NamedTuple):
    """The block and the bill that a document's proof names. A forger can choose every value."""

    ledger: bytes
    """Genesis hash of the block's ledger."""
    height: int
    block_hash: bytes
    time_s: int
    """Header time of the block, in Unix seconds."""
    last_day: date
    """Last day of the document's period."""
    bill: str = ""
    """State key of the proved bill, such as `bill/m1/2026-11`; empty if there is no document."""
    last_line: bytes = b""
    """sha256(salt || data) of the last proved line; empty for a bill without lines."""


def build_claim(record: Record, last_day: date, bill: StateClaim | None) -> BlockClaim:
    """Return the claim of a document whose bill is proved under a block."""
    claim = BlockClaim(record.genesis, record.height, record_hash(record), record.time_s, last_day)
    if bill is None:
        return claim
    last_line = b"".join(sha256(line.salt + line.data) for line in bill.documents[-1:])
    return claim._replace(bill=bill.key, last_line=last_line)


class Finding(StrEnum):
    """The result of a lookup. All but the first three contradict the document."""

    CONFIRMED = "confirmed"
    BEHIND = "behind"
    """The block may be newer than this validator's last one, or the bill is not issued yet."""
    BEFORE = "before"
    """The block may be older than this validator's first one."""
    OTHER_LEDGER = "other-ledger"
    OTHER_BLOCK = "other-block"
    ENDED_LEDGER = "ended-ledger"
    """The block's ledger had ended by a move before the block or the document's period."""
    EARLY_BLOCK = "early-block"
    """The block is genuine, but the bill was not complete in it."""

    @property
    def is_contradiction(self) -> bool:
        """Whether an honest office cannot have issued the document."""
        return self not in {Finding.CONFIRMED, Finding.BEHIND, Finding.BEFORE}


def look_up_block(ledger: Path, claim: BlockClaim, *, is_running: bool = True) -> Finding:
    """Compare a block with a ledger and its predecessors, by reading the rows of one bill.

    Args:
        is_running: whether the ledger's node runs, and so would have heard of a move.

    Raises:
        InputError: the folder holds no ledger.
        StoreError: a ledger cannot be read.
    """
    with closing(LedgerStore.open(ledger, writable=False)) as store, store.one_moment():
        if genesis_hash(store.genesis) == claim.ledger:
            return _look_up_stored(store, claim, store)
        # The validators may have moved on while this one was down.
        is_moving = store.encoded_value(PAUSE) or store.encoded_value(HANDOVER)
        height = store.height()
        is_later = height == 0 or claim.time_s > store.record(height).time_s
        if is_moving or (is_later and not is_running):
            finding = Finding.BEHIND
        else:
            finding = _judge_unknown_ledger(store, claim)
        for folder in list_predecessors(store.folder, store.genesis):
            with closing(LedgerStore.open(folder, writable=False)) as frozen:
                if genesis_hash(frozen.genesis) == claim.ledger:
                    return _look_up_stored(frozen, claim, store)
                if finding is not Finding.BEHIND:  # The oldest ledger decides.
                    finding = _judge_unknown_ledger(frozen, claim)
    return finding


def has_identities_from_start(genesis: Genesis) -> bool:
    """Return whether the office had to record its members' hashes before any document."""
    return genesis.app_version >= IDENTITIES_SINCE and len(genesis.validators) > 1


def needs_recipient(store: LedgerStore, claim: BlockClaim) -> bool:
    """Return whether documents under a confirmed block must carry the proof of their recipient."""
    if genesis_hash(store.genesis) == claim.ledger and has_identities_from_start(store.genesis):
        return True
    # The state does not say when the rules were raised, but the office then records all hashes.
    # At the latest it does so in the very block under which it proves the next documents.
    for key in store.keys_with_prefix(f"{IDENTITY}/")[:_SAMPLED_IDENTITIES]:
        identity = decode(Identity, store.encoded_value(key) or b"")
        if min(identity.name_since_s, identity.iban_since_s, identity.vat_since_s) <= claim.time_s:
            return True
    return False


def _look_up_stored(store: LedgerStore, claim: BlockClaim, current: LedgerStore) -> Finding:
    """Look up a block in `store`, and its bill in `current`, to which every move has carried it."""
    has_ended = store is not current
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
    if not claim.bill:
        is_early = _begins_after(claim.last_day, record.time_s)
        return Finding.EARLY_BLOCK if is_early else Finding.CONFIRMED
    finding = _look_up_bill(current, claim)
    is_after_move = has_ended and _judge_unknown_ledger(current, claim).is_contradiction
    return Finding.ENDED_LEDGER if finding is Finding.BEHIND and is_after_move else finding


def _look_up_bill(store: LedgerStore, claim: BlockClaim) -> Finding:
    """Compare a bill that is proved under a genuine block with the bill as it was closed.

    A block from the middle of the month would prove half of a seller's credit. Lines are only
    appended, so the proof is complete if no line of a slot follows its last one.
    """
    lines = store.documents(claim.bill)
    hashes = [b"", *(sha256(line.salt + line.data) for line in lines)]
    is_complete = (
        claim.last_line in hashes
        and not any(
            decode(
                BillLine, line.data
            ).slot_start_s  # Fees and VAT follow at the issue, without one.
            for line in lines[hashes.index(claim.last_line) :]
        )
    )
    if not is_complete:
        # Only the holder of a salted line learns more. An erased member has no lines here.
        return Finding.EARLY_BLOCK if claim.last_line in hashes[1:] else Finding.BEHIND
    key = parse_bill_key(claim.bill)
    closing_keys = issued_key(key.member, key.name), archive_key(key.period)
    return Finding.CONFIRMED if any(map(store.encoded_value, closing_keys)) else Finding.BEHIND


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
