"""Anchoring of a community's blocks on its parent chain, and its requests to that chain.

Nothing here changes the community's records or ledger. It therefore needs neither the folder's lock
nor the office's key, and no other work ever depends on it.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import batched
from pathlib import Path
from threading import Event, Thread

import msgspec
from msgspec.structs import replace

from gridpact.community.backups.origin import find_original, record_origin
from gridpact.community.office import LEDGER, SETTINGS, is_moving
from gridpact.community.settings import read_settings
from gridpact.community.views.governance.anchoring import (
    ANCHOR_KEY,
    ANCHORING,
    CONTACT,
    AnchorStatus,
    Contact,
    compare_with_anchors,
    read_contact,
)
from gridpact.core.codec import Name
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import LOCK, OWNER_ONLY, take_lock, write_atomically
from gridpact.core.log import get_logger
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.anchoring.communities import (
    BLOCKS_AT_ONCE,
    AnchorHashes,
    ChildLedger,
    CommunityChange,
)
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.parent import TIMEOUT_S, ParentClient, ParentError
from gridpact.node.duty_key import has_duties
from gridpact.node.signer.keyfile import new_key, public_key, unlock_with
from gridpact.node.transactions.signing import Author, TransactionRequest, sign_transaction
from gridpact.node.verification.anchor_history import AnchorHistory, open_ledgers

POLL_S = 10.0
RETRY_S = 60
"""Pause after an attempt that failed, or that found the community not admitted or diverged."""
INTERVAL_S = SECONDS_PER_DAY
"""Time after which a market's new blocks are anchored, and an idle community checks its anchors."""
COMMAND_WAIT_S = 5.0
"""Longest time for which a command waits for the parent chain, after its own work is done."""

_log = get_logger(__name__)


def anchor_now(folder: Path) -> AnchorStatus:
    """Anchor all new blocks. A failure of the parent chain is part of the result.

    Raises:
        InputError: the community has no parent chain, or cannot be read.
    """
    address = _require_address(folder)
    with _lock(folder, TIMEOUT_S):
        return _anchor(folder, ParentClient(address))


def anchor_if_due(folder: Path, *, in_background: bool = False) -> AnchorStatus | None:
    """Anchor any due blocks, and return the result if the parent was asked. It never fails."""
    try:
        if not (folder / ANCHOR_KEY).is_file() or is_moving(folder):
            return None
        address = read_settings(folder / SETTINGS).parent
        if address and _is_due(folder, address, in_background=in_background):
            with _lock(folder, 0):
                return _anchor(
                    folder, ParentClient(address, TIMEOUT_S if in_background else COMMAND_WAIT_S)
                )
    except (GridpactError, OSError) as error:  # The status shows the lag that results.
        _log.debug("nothing anchored", reason=str(error))
    return None


@contextmanager
def follow_ledger(folder: Path) -> Iterator[None]:
    """Anchor in a thread, for as long as a node or a server runs."""
    stop = Event()

    def follow() -> None:
        while not stop.wait(POLL_S):
            try:
                anchor_if_due(folder, in_background=True)
            except Exception:  # noqa: BLE001 - an unattended program tries again
                _log.exception("anchoring failed")

    # The thread is not joined, so that a silent parent cannot delay a shutdown.
    Thread(target=follow, name="anchoring", daemon=True).start()
    try:
        yield
    finally:
        stop.set()


def _is_due(folder: Path, address: str, *, in_background: bool) -> bool:
    contact, now_s = read_contact(folder, address), time.time()
    if not 0 <= now_s - contact.tried_s < INTERVAL_S:
        return True
    status = compare_with_anchors(folder, contact)
    if contact.error or status.state not in {"behind", "current"}:
        # A command may be the last one for weeks, so it pauses only to spare scripts the timeout.
        return now_s - contact.tried_s >= RETRY_S or not (in_background or contact.error)
    # A market makes blocks all day. Without one, each block is a change by the office.
    return bool(status.unanchored_documents or (status.unanchored and not has_duties(folder)))


def _anchor(folder: Path, client: ParentClient) -> AnchorStatus:
    now_s = int(time.time())
    contact = replace(read_contact(folder, client.address), tried_s=now_s, error="")
    try:
        history = client.fetch_history(_list_chains(folder))
        contact = replace(contact, answered_s=now_s, history=history)
        status = compare_with_anchors(folder, contact)
        if history is not None and status.state == "behind":
            _send_anchors(folder, client, history, status)
            contact = replace(contact, history=client.fetch_history(_list_chains(folder)))
            # Otherwise a server that drops anchors would get them again at every poll.
            after = compare_with_anchors(folder, contact).unanchored
            if any(
                set(after.get(chain, ())) & set(sent) for chain, sent in status.unanchored.items()
            ):
                raise ParentError(f"{client.address} accepted anchors, but does not show them")
    except GridpactError as error:  # also an unreadable key
        contact = replace(contact, error=str(error))
    _save_contact(folder, contact)
    return compare_with_anchors(folder, contact)


def _send_anchors(
    folder: Path, client: ParentClient, history: AnchorHistory, status: AnchorStatus
) -> None:
    original = find_original(folder)
    if original and (original / ANCHOR_KEY).is_file():  # Its ledger would contradict our anchors.
        text = f"is a copy of {original}; to anchor from here, delete {original / ANCHORING}"
        raise InputError([Problem(str(folder), text)])
    author, nonce = Author(history.community, unlock_with(folder / ANCHOR_KEY).sign), history.nonce
    for chain, blocks in status.unanchored.items():
        for batch in batched(blocks, BLOCKS_AT_ONCE):
            body = AnchorHashes(chain, list(batch))
            nonce += 1
            written = TransactionRequest(author, Kind.ANCHOR_HASHES, body, None)
            client.submit(sign_transaction(history.parent, written, nonce)[0])


def build_request(
    folder: Path, name: str, *, discards: bool = False, replaces_key: bool = False
) -> CommunityChange:
    """Return the change with which the parent chain would anchor this folder as it is now.

    It creates the anchor key if there is none, and can be repeated.

    Args:
        name: the community's name on the parent chain; may be empty once it is admitted.
        discards: whether to ask that the anchors from which the ledger differs be discarded.

    Raises:
        InputError: a choice is wrong or missing, or there is nothing to request.
        ParentError: the parent chain does not answer.
    """
    address, chains, now_s = _require_address(folder), _list_chains(folder), int(time.time())
    history = ParentClient(address).fetch_history(chains)
    contact = Contact(address, now_s, "", now_s, history)
    status, name = compare_with_anchors(folder, contact), _choose_name(name, history)
    if status.divergences and not discards:
        problems = [Problem(str(folder), item.describe()) for item in status.divergences.values()]
        text = "add this option if the folder was restored from a backup, or its key was stolen"
        if status.state == "catching_up":
            text = "let the validator catch up first; add this option only if that does not help"
        raise InputError([*problems, Problem("--discard-anchors", text)])
    if status.state in {"behind", "current"} and not replaces_key:
        text = f"is admitted as {name} and agrees with its anchors, so there is nothing to request"
        raise InputError([Problem(str(folder), text)])
    with _lock(folder, TIMEOUT_S):
        if replaces_key:
            (folder / ANCHOR_KEY).unlink(missing_ok=True)
        if not (folder / ANCHOR_KEY).is_file():
            new_key(folder / ANCHOR_KEY, None)
        _save_contact(folder, contact)
    ledgers = []
    for chain in reversed(chains):
        known = history.find_ledger(chain) if history else None
        restores = list(known.restores) if known else []
        if divergence := status.divergences.get(chain):
            restores.append(divergence.kept_height)
        ledgers.append(ChildLedger(chain, restores))
    return CommunityChange(name, public_key(folder / ANCHOR_KEY), ledgers)


def _choose_name(name: str, history: AnchorHistory | None) -> str:
    if history is not None:
        if name not in {"", history.community}:
            text = f"the parent chain knows this community as {history.community}; leave it out"
            raise InputError([Problem("--name", text)])
        return history.community
    try:
        msgspec.convert(name, Name)
    except msgspec.ValidationError as error:
        text = "give the community a name of up to 48 lower-case letters, digits and hyphens"
        raise InputError([Problem("--name", text)]) from error
    return name


def _require_address(folder: Path) -> str:
    if not (folder / SETTINGS).is_file() or is_moving(folder):
        text = f"has no {SETTINGS}, or is being moved; name the folder of a community's office"
        raise InputError([Problem(str(folder), text)])
    if not (address := read_settings(folder / SETTINGS).parent):
        text = (
            'has no parent chain; add a first line such as parent = "https://anchors.example.org"'
        )
        raise InputError([Problem(str(folder / SETTINGS), text)])
    return address


def _list_chains(folder: Path) -> list[bytes]:
    return [genesis_hash(store.genesis) for store in open_ledgers(folder / LEDGER)]


def _save_contact(folder: Path, contact: Contact) -> None:
    record_origin(folder)
    write_atomically(folder / CONTACT, msgspec.json.encode(contact), OWNER_ONLY)


@contextmanager
def _lock(folder: Path, wait_s: float) -> Iterator[None]:
    """Keep a node, a server and a command from using the same nonce."""
    (folder / ANCHORING).mkdir(mode=0o700, exist_ok=True)
    deadline = time.monotonic() + wait_s
    with (folder / ANCHORING / LOCK).open("ab") as file:
        while not take_lock(file.fileno()):
            if time.monotonic() >= deadline:
                text = "another program is anchoring this community; try again in a minute"
                raise InputError([Problem(str(folder), text)])
            time.sleep(0.1)
        yield
