"""Summaries of blocks and transactions, without any payload."""

from collections import Counter
from datetime import datetime, tzinfo
from typing import NamedTuple

from gridpact.core.codec import decode
from gridpact.core.model import Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.kernel.blocks import Record, record_hash
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.storage.rows import StoredTransaction
from gridpact.node.storage.store import LedgerStore

CACHED_BLOCKS = 1000
_CATEGORIES = (
    # A sharing community has barriers too, but no market.
    (Message("Pending changes applied"), "BARRIER"),
    (
        Message("Market phases"),
        "PHASE CLEARING STORAGE_CLEARING BLOCK_PROPOSAL SLOT_QUOTES CURTAILMENT LINE_FAULT",
    ),
    (
        Message("Orders"),
        (
            "ORDER CANCEL SEALED_ORDER REVEAL BID STEPPED_BID REQUEST SUPPLY_OFFER BLOCK_ORDER "
            "ORDER_BATCH STANDING_ORDERS MATCH_BOOKS"
        ),
    ),
    (
        Message("Contracts"),
        (
            "CONTRACT CONTRACT_END CONTRACT_OFFER BINDING_OFFER ACCEPT_OFFER OFFER_SHARE "
            "WITHDRAW_SHARE ACCEPT_SHARE CHANGE_SUPPLY_PRICE END_SUPPLY"
        ),
    ),
    (
        Message("Meter readings"),
        "READING READING_BATCH DAY_ENERGY MARKED_DAY_ENERGY OVERRIDE_DEVICES",
    ),
    (
        Message("Settlement"),
        "SETTLE_DAY SETTLE_TIMED_DAY SETTLE_GRID_DAY BILL_DAY END_DAY ARCHIVE_PERIOD ARCHIVE_DAY",
    ),
    (Message("Invoices"), "ISSUE_DOCUMENTS"),
    (
        Message("Payments"),
        "DEPOSIT WITHDRAW PAYOUT REQUEST_APPROVAL REQUEST_PRICES DECIDE_APPROVAL",
    ),
    (Message("Prices"), "TARIFF DAY_TARIFF MARKET_TERMS"),
    (Message("Members' instructions"), "STANDING_INSTRUCTIONS PREFERENCE OWN_PRICES"),
    (
        Message("Members and keys"),
        (
            "REGISTER_PARTICIPANT REGISTER_METER GRANT_ROLE ROTATE_KEY CLOSE_ACCOUNT MEMBERSHIP "
            "PARTICIPATION MEMBER_KEY METER_SERVICE REPLACE_METER REQUEST_KEY REQUEST_ERASURE "
            "CONFIRM_ERASURE FREEZE IMPORT_STATE UNIT_LIMITS RATING SUSPEND_KEY ROTATE_SEAT_KEY "
            "PROPOSE_MOVE BEGIN_MOVE CONFIRM_MOVE CANCEL_MOVE RENAME_POINTS RECORD_IDENTITY"
        ),
    ),
    (
        Message("Carbon"),
        (
            "MEMBER_CARBON SLOT_CARBON CARBON_REPORT TRACE_REQUEST TRACE_PACKAGE TRACE_RESULT "
            "TRACE_JUDGEMENT TRACE_RATES FUEL INTENSITIES"
        ),
    ),
    (Message("Grid limits and paths"), "GRID_RULES GRID_LIMITS ROUTES PATHS"),
    (
        Message("Green certificates"),
        (
            "OPEN_ZONE REGISTER_DEVICE DEVICE_READINGS ISSUE_CERTIFICATES TRANSFER_CERTIFICATES "
            "RETIRE_CERTIFICATES LOCK_CERTIFICATES FREE_CERTIFICATES CORRECT_READING "
            "REPORT_OFFICIAL EXPIRE_CERTIFICATES CERTIFICATE_PREMIUM ENLARGE_DEVICE "
            "CERTIFICATE_CEILINGS"
        ),
    ),
    (
        Message("Proposals"),
        "PROPOSE VOTE ENACT TAKE_SEAT PROPOSE_POLICY DECLARE_FEES PROPOSE_OVERSIGHT PROPOSE_PRICES",
    ),
    (Message("First prices"), "DECLARE_PRICES"),
    (Message("First VAT status"), "DECLARE_VAT"),
    (Message("Key for the witness"), "WITNESS_KEY"),
    (Message("Readings checked by the witness"), "CONFIRM_READINGS"),
    (Message("Readings accepted by a partner"), "RELEASE_READINGS"),
    (Message("Changes acknowledged by a partner"), "ACKNOWLEDGE_NOTICES"),
    (Message("Elections"), "BALLOT BACK_VALIDATOR CONFIRM_ELECTION"),
    (Message("Other transactions"), ""),
)
_CATEGORY_OF = {
    int(Kind[name]): index for index, (_, names) in enumerate(_CATEGORIES) for name in names.split()
}
_REASONS = {
    "DUTY_KEY_FORBIDDEN": Message("Only the office may send this"),
    "NOT_DERIVED": Message("The values do not follow from the ledger"),
    "BEYOND_GRID_LIMIT": Message("The energy exceeds the connection's grid limit"),
    "GRID_CHECK_NOT_DUE": Message("The day takes no more grid limits"),
    "GRID_LIMITS_WRONG": Message("The grid limits are invalid"),
    "FEES_WRONG": Message("The fees are invalid"),
    "DEPUTY_WRONG": Message("The deputy is invalid"),
    "APPROVAL_MISSING": Message("A partner's approval is missing"),
    "APPROVAL_NEEDLESS": Message("No approval is needed"),
    "APPROVAL_UNKNOWN": Message("The request is no longer open"),
    "APPROVER_WRONG": Message("The sender may not approve this"),
    "WITNESS_WRONG": Message("The witness is invalid"),
    "READINGS_CHANGED": Message("The readings have changed in the meantime"),
    "READINGS_UNCONFIRMED": Message("The readings are neither confirmed nor accepted"),
    "VAT_WRONG": Message("The VAT status is invalid"),
    "KEY_NOT_ENDORSED": Message("The old and the new key must both sign"),
    "TOO_MANY_ROTATIONS": Message("The key was changed too often"),
    "KEY_SUSPENDED": Message("The key is suspended"),
}
_contents_by_hash: dict[bytes, list[tuple[Message, int]]] = {}
"""Cache of blocks' contents, since a block can have 10,000 transactions and never changes."""


class BlockSummary(NamedTuple):
    """A block as the pages show it."""

    record: Record
    hash: str
    time: datetime | None
    """Header time; None in simulations, whose blocks have none."""
    contents: list[tuple[Message, int]]
    """Number of transactions by category, the most frequent first."""


class TransactionSummary(NamedTuple):
    """The public part of a committed transaction, with its result."""

    id: str
    height: int
    category: Message
    kind: str
    sender: str
    nonce: int
    rejection: str
    """Name of the result code; empty if the transaction was accepted."""

    @property
    def reason(self) -> Message | None:
        """The rejection in words, if it concerns a consortium's safeguards."""
        return _REASONS.get(self.rejection)


def get_category(kind: int) -> Message:
    """Return the category of a transaction type."""
    return _CATEGORIES[_CATEGORY_OF.get(kind, -1)][0]


def summarize_block(store: LedgerStore, height: int, zone: tzinfo | None) -> BlockSummary | None:
    """Return a block's summary; None if this ledger does not have the block."""
    if not 0 < height <= store.height() or store.record_bytes(height) is None:
        return None
    record = store.record(height)
    block_hash = record_hash(record)
    if (contents := _contents_by_hash.get(block_hash)) is None:
        kinds = (decode(Envelope, stored.envelope).kind for stored in store.transactions(height))
        contents = Counter(map(get_category, kinds)).most_common()
        if len(_contents_by_hash) >= CACHED_BLOCKS:
            _contents_by_hash.clear()
        _contents_by_hash[block_hash] = contents
    time = datetime.fromtimestamp(record.time_s, zone) if record.time_s else None
    return BlockSummary(record, block_hash.hex(), time, contents)


def list_blocks(
    store: LedgerStore, last: int, count: int, zone: tzinfo | None
) -> list[BlockSummary]:
    """Return up to `count` blocks that end at a height, the latest first."""
    blocks = (summarize_block(store, height, zone) for height in range(last, last - count, -1))
    return [block for block in blocks if block is not None]


def summarize_transaction(stored: StoredTransaction) -> TransactionSummary:
    """Return the summary of a committed transaction."""
    envelope = decode(Envelope, stored.envelope)
    return TransactionSummary(
        stored.id.hex(),
        stored.height,
        get_category(envelope.kind),
        Kind(envelope.kind).name,
        envelope.sender,
        envelope.nonce,
        "" if stored.verdict == Verdict.ACCEPTED else Verdict(stored.verdict).name,
    )
