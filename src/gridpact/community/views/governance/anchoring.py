"""How far a community's ledger is anchored on its parent chain, as of the latest contact."""

import shlex
import time
from dataclasses import dataclass, field
from datetime import date
from typing import TYPE_CHECKING, Literal

import msgspec

from gridpact.community.database.cache import cache_query
from gridpact.community.findings import Finding, Level
from gridpact.community.office import LEDGER
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.signer.keyfile import public_key
from gridpact.node.verification.anchor_history import (
    AnchoredBlock,
    AnchorHistory,
    Divergence,
    find_divergence,
    open_ledgers,
)

if TYPE_CHECKING:
    from pathlib import Path
    from sqlite3 import Connection

    from gridpact.community.settings import Settings

ANCHORING = "anchoring"
"""Folder of the anchor key and the latest contact. No backup or copy has it, so that none can
anchor in the community's name.
"""
ANCHOR_KEY, CONTACT = f"{ANCHORING}/key.json", f"{ANCHORING}/contact.json"
STALE_S = 2 * SECONDS_PER_DAY
"""Age of the latest anchor at which later blocks are worth a warning."""

State = Literal["unknown", "not_admitted", "diverged", "catching_up", "behind", "current"]
Block = tuple[int, bytes]
"""The height and the hash of a block."""


class Contact(msgspec.Struct, frozen=True):
    """The latest attempt to reach the parent chain, and its latest answer."""

    address: str
    tried_s: int = 0
    error: str = ""
    """Why the latest attempt failed; empty if it succeeded."""
    answered_s: int = 0
    history: AnchorHistory | None = None


@dataclass(slots=True)
class AnchorStatus:
    """The comparison of a community's ledgers with their anchors."""

    contact: Contact
    state: State = "current"
    height: int = 0
    """Height of the present ledger."""
    latest: AnchoredBlock | None = None
    """Its highest anchor."""
    unanchored: dict[bytes, list[Block]] = field(default_factory=dict)
    """The blocks to anchor, by the genesis hash of their ledger."""
    unanchored_documents: int = 0
    divergences: dict[bytes, Divergence] = field(default_factory=dict)

    @property
    def lag_blocks(self) -> int:
        """The number of blocks after the highest anchor."""
        return max(0, self.height - (self.latest.height if self.latest else 0))


def read_contact(folder: Path, address: str) -> Contact:
    """Return the latest contact with this address. The file is only a cache."""
    try:
        contact = msgspec.json.decode((folder / CONTACT).read_bytes(), type=Contact)
    except OSError, msgspec.MsgspecError, UnicodeDecodeError:
        return Contact(address)
    return contact if contact.address == address else Contact(address)


@cache_query
def _count_documents(db: Connection) -> dict[tuple[bytes, Block], int]:
    """Count the issued documents by the ledger and the block of their proofs."""
    rows = db.execute(
        "SELECT (SELECT proof FROM bills WHERE id = first_bill), documents FROM ("
        " SELECT min(bill_id) AS first_bill, count(*) AS documents"
        " FROM invoices JOIN bills ON bills.id = bill_id WHERE length(proof)"
        " GROUP BY json_extract(CAST(content AS TEXT), '$.check_code'))"
    )
    records = ((read_record(read_proof(proof).record), count) for proof, count in rows)
    return {(item.genesis, (item.height, record_hash(item))): count for item, count in records}


def compare_with_anchors(folder: Path, contact: Contact) -> AnchorStatus:
    """Compare a community's ledgers and documents with the parent chain's latest answer."""
    status, history, documents = AnchorStatus(contact), contact.history, _count_documents(folder)
    key = public_key(folder / ANCHOR_KEY) if (folder / ANCHOR_KEY).is_file() else None
    is_admitted = history is not None and history.is_active and history.public_key == key
    for index, store in enumerate(open_ledgers(folder / LEDGER)):
        chain = genesis_hash(store.genesis)
        ledger = history.find_ledger(chain) if history else None
        anchors = ledger.anchors if ledger else []
        is_admitted &= ledger is not None
        if ledger and (divergence := find_divergence(store, ledger)):
            status.divergences[chain] = divergence
        if index == 0:
            status.height, status.latest = store.height(), anchors[-1] if anchors else None
        # A document's own block is anchored, so that its PDF and the parent suffice to verify it.
        wanted = {block: count for (of, block), count in documents.items() if of == chain}
        if tip := store.tip():
            wanted.setdefault(tip, 0)
        if missing := wanted.keys() - {(anchor.height, anchor.record) for anchor in anchors}:
            status.unanchored[chain] = sorted(missing)
            status.unanchored_documents += sum(wanted[block] for block in missing)
    is_short = all(divergence.is_missing for divergence in status.divergences.values())
    if not contact.answered_s:
        status.state = "unknown"
    elif status.divergences:
        # A restored validator fetches the missing blocks from its partners.
        status.state = "catching_up" if is_short and runs_by_itself(folder / LEDGER) else "diverged"
    elif not is_admitted:
        status.state = "not_admitted"
    elif status.unanchored:
        status.state = "behind"
    return status


def check_anchors(folder: Path, settings: Settings) -> list[Finding]:
    """Return the findings on a community's anchors; none if it has no parent chain."""
    if not settings.parent:
        return []
    return describe_anchors(
        folder, compare_with_anchors(folder, read_contact(folder, settings.parent))
    )


def find_anchor_day(folder: Path, settings: Settings, check_code: str) -> date | None:
    """Return the day on which the block with a document's check code was anchored, or None."""
    history = read_contact(folder, settings.parent).history if settings.parent else None
    anchors = (anchor for ledger in history.ledgers for anchor in ledger.anchors) if history else ()
    anchor = next((anchor for anchor in anchors if code_of(anchor.record) == check_code), None)
    return None if anchor is None else anchor.day


def format_verify_command(folder: Path, settings: Settings, number: str) -> str:
    """Return the command that checks a document against the parent chain; empty without one."""
    if not settings.parent:
        return ""
    words = ["gridpact", "verify", f"{number}.pdf", "--parent", settings.parent]
    # Without the name, a document of any community on that chain would pass.
    if history := read_contact(folder, settings.parent).history:
        words += ["--community", history.community]
    return shlex.join(words)


def describe_anchors(folder: Path, status: AnchorStatus) -> list[Finding]:
    """Return the lag of the anchors, followed by any reason for it with its remedy."""
    latest, now_s = status.latest, time.time()
    # After a takeover or a change of the address, anchors exist of which the folder knows nothing.
    is_known = status.state != "unknown"
    if not is_known:
        lag = Message(
            "This folder has had no answer from the parent chain yet, so its anchors are unknown."
        )
    elif latest is None:
        lag = Message("The parent chain has no anchor of this ledger yet.")
    elif latest.height > status.height:
        lag = Message(
            "The parent chain has anchored block {anchored}, on {day}, but this ledger ends at "
            "block {height}.",
            anchored=latest.height,
            height=status.height,
            day=latest.day,
        )
    else:
        lag = Message(
            "The parent chain has anchored block {anchored} of {height}, on {day}.",
            anchored=latest.height,
            height=status.height,
            day=latest.day,
        )
    is_stale = status.lag_blocks > 0 and (latest is None or now_s - latest.time_s > STALE_S)
    findings = [Finding("anchor_lag", Level.WARNING if is_stale else Level.NOTE, lag)]
    if is_known and status.unanchored_documents:
        text = Message(
            "{count} document does not verify against the parent chain yet.",
            "{count} documents do not verify against the parent chain yet.",
            count=status.unanchored_documents,
        )
        findings.append(Finding("documents_unanchored", Level.WARNING, text))
    if status.contact.error:
        text = Message(
            "The last attempt to anchor failed, and will be repeated: {reason}.",
            reason=status.contact.error,
        )
        findings.append(Finding("parent_unreachable", Level.WARNING, text))
    if reason := _describe_obstacle(folder, status.state):
        # A missing key needs a new admission, whatever the parent last answered.
        state = status.state if status.state in ("diverged", "catching_up") else "not_admitted"
        findings.append(Finding(f"anchors_{state}", Level.WARNING, reason))
    return findings


def _describe_obstacle(folder: Path, state: State) -> Message | None:
    request = shlex.join(["gridpact", "ledger", "parent", "request", str(folder), "-o", "FILE"])
    if state == "diverged":
        return Message(
            "The ledger differs from its anchors, so nothing is anchored. If this folder was "
            "restored from a backup, run `{command}` and send the file to the parent's validators. "
            "Otherwise ask an auditor.",
            command=f"{request} --discard-anchors",
        ).in_browser(Message("The ledger differs from its anchors, so nothing is anchored."))
    if state == "catching_up":
        return Message(
            "The ledger lacks anchored blocks, so nothing is anchored. Let its node catch up with "
            "the partners. If they lack them too, ask an auditor."
        )
    if state == "not_admitted" or not (folder / ANCHOR_KEY).is_file():
        return Message(
            "The parent chain has not admitted this ledger with this folder's key. Unless you have "
            "done so, run `{command}` and send the file to the parent's validators.",
            command=request,
        ).in_browser(Message("The parent chain must approve a new request of this community."))
    return None
