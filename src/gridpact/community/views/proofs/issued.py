"""A partner's verdict on a document, which its page and `gridpact verify` both report.

For each issued document, the ledger has the total and the hash of its JSON. Nothing else in a PDF
counts as confirmed, except the accounts that the partner has stated itself.
"""

from contextlib import closing
from enum import StrEnum
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.database.ledger_bills import name_reversal, name_substitute
from gridpact.core.codec import decode, sha256
from gridpact.ledger.days.types import Issued, issued_key
from gridpact.ledger.kernel.key_parts import BillKey, parse_bill_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.membership.community_accounts import compact_iban, read_community_accounts
from gridpact.node.membership.layout import LEDGER
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.block_lookup import (
    BlockClaim,
    Finding,
    look_up_block,
    needs_recipient,
)

if TYPE_CHECKING:
    from pathlib import Path

Due = Literal["total", "higher", "other"]
"""Whether the total is to be paid as it is, more is demanded of the member, or neither."""


class DocumentClaim(NamedTuple):
    """The values that a document states about itself. A forger can choose each of them."""

    total_nano: int
    """Positive if the member receives it."""
    currency: str
    number: str
    cancels: str = ""
    replaces: str = ""
    document_hash: bytes = b""
    """Hash of the attached JSON, with which the other values agree; empty without one."""
    due: Due = "other"
    accounts: tuple[str, ...] = ()
    """The community's accounts that the document names, the one to pay to first."""


class Status(StrEnum):
    """The standing of a document on a partner's ledger. Only `OTHER_TOTAL` contradicts it."""

    ISSUED = "issued"
    OTHER_TOTAL = "other-total"
    CANCELLED = "cancelled"
    OTHER_ACCOUNT = "other-account"
    OTHER_CONTENT = "other-content"
    """Only its total was issued. An office that has lost a document rebuilds it like this."""
    NO_ATTACHMENT = "no-attachment"
    NOT_YET = "not-yet"
    """The ledger lacks it, but may get it in a later block."""
    UNKNOWN = "unknown"
    ERASED = "erased"


class Answer(NamedTuple):
    """A partner's response about a block, and about a document under it."""

    finding: Finding
    needs_recipient: bool = False
    status: Status = Status.UNKNOWN
    confirmed: tuple[str, ...] = ()
    """Those of `total`, `number`, `reference`, `due` and `account` that the partner vouches for."""


class _Entry(NamedTuple):
    """A closed bill on the ledger."""

    issued: Issued
    is_reversed: bool


def ask_partner(
    home: Path, block: BlockClaim, document: DocumentClaim | None, *, is_signed: bool = False
) -> Answer:
    """Compare a block and a document with the ledger and the stated accounts in a folder.

    Args:
        is_signed: whether the caller verifies a commit proof if the block is too old to be stored.

    Raises:
        InputError: the folder holds no ledger, or its stated accounts are malformed.
        StoreError: a ledger cannot be read.
    """
    finding = look_up_block(home / LEDGER, block, is_running=is_listening(rpc_socket_path(home)))
    if finding.is_contradiction:
        return Answer(finding)
    is_genuine = finding is Finding.CONFIRMED or (finding is Finding.BEFORE and is_signed)
    with closing(LedgerStore.open(home / LEDGER, writable=False)) as store, store.one_moment():
        answer = Answer(finding, is_genuine and needs_recipient(store, block))
        if document is None or not block.bill:
            return answer
        key = parse_bill_key(block.bill)
        if store.encoded_value(closure_key(key.member)):
            return answer._replace(status=Status.ERASED)
        if not is_genuine:
            return answer
        status = _judge_document(store, block, document)
    # Every version that proves recipients also attaches the JSON, so a forger has removed it.
    needs_attachment = answer.needs_recipient or document.due == "higher"
    lacks_attachment = not (document.document_hash or parse_seller(key.name))
    if status is Status.ISSUED and needs_attachment and lacks_attachment:
        status = Status.NO_ATTACHMENT
    if status is not Status.ISSUED:
        return answer._replace(status=status)
    stated = read_community_accounts(home)
    if stated and not set(map(compact_iban, document.accounts)) <= set(stated):
        return answer._replace(status=Status.OTHER_ACCOUNT)
    return answer._replace(status=status, confirmed=_list_confirmed(document, stated))


def _list_confirmed(document: DocumentClaim, stated: list[str]) -> tuple[str, ...]:
    confirmed = ["total"]
    # Without the JSON, a forger could renumber a document, or hide that a part of it was paid.
    if document.document_hash:
        confirmed += ["number", "reference"]
        if document.due == "total" and not document.cancels:
            confirmed.append("due")
    if stated and document.accounts:
        confirmed.append("account")
    return tuple(confirmed)


def _judge_document(store: LedgerStore, block: BlockClaim, document: DocumentClaim) -> Status:
    member, bill = parse_bill_key(block.bill)
    name = bill
    if document.cancels:
        name += f".cancelled-{document.cancels}"
    elif document.replaces:
        name += f".replaced-{document.replaces}"
    entries = _read_entries(store, BillKey(member, name))
    candidates = [(entry, item) for entry in reversed(entries) for item in entry.issued.documents]
    identical = [pair for pair in candidates if pair[1].content == document.document_hash]
    # Without one of the document's secrets, anybody could try totals until one is confirmed.
    hashes = (sha256(line.salt + line.data) for line in store.documents(block.bill))
    if not identical and block.last_line not in hashes:
        return Status.UNKNOWN
    matches = [
        entry
        for entry, item in identical or candidates
        if (item.total_nano, store.genesis.currency) == (document.total_nano, document.currency)
    ]
    if not matches:
        if identical or (entries and not entries[-1].is_reversed):
            return Status.OTHER_TOTAL
        return Status.NOT_YET if entries or name != bill else Status.UNKNOWN
    if document.document_hash and not identical:
        return Status.OTHER_CONTENT
    is_cancelled = _is_cancelled(store, BillKey(member, bill), matches[0], document)
    return Status.CANCELLED if is_cancelled else Status.ISSUED


def _is_cancelled(
    store: LedgerStore, bill: BillKey, entry: _Entry, document: DocumentClaim
) -> bool:
    if entry.is_reversed or document.cancels:  # A cancellation cannot be cancelled.
        return entry.is_reversed
    prefix = issued_key(bill.member, f"{bill.name}.cancelled-")
    for key in store.keys_with_prefix(prefix):
        for cancellation, is_reversed in _read_entries(store, parse_bill_key(key)):
            if document.document_hash:
                is_own = key == prefix + document.number
            else:  # The number may be forged, so any later cancellation of this total counts.
                is_own = cancellation.first_number > entry.issued.first_number and any(
                    item.total_nano == -document.total_nano for item in cancellation.documents
                )
            if is_own and not is_reversed:
                return True
    return False


def _read_entries(store: LedgerStore, key: BillKey) -> list[_Entry]:
    """Return a bill's entry and those that the office has issued in its place, oldest first."""

    def read(key: BillKey) -> bytes | None:
        return store.encoded_value(issued_key(*key))

    entries = []
    if not read(key):  # A bill of an archived period begins under its substitute name.
        key = name_substitute(key)
    while encoded := read(key):
        is_reversed = bool(read(name_reversal(key)) or read(name_substitute(key)))
        entries.append(_Entry(decode(Issued, encoded), is_reversed))
        key = name_substitute(key)
    return entries
