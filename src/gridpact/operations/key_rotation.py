"""Rotation of a validator's signing key that is on the ledger, while the network runs."""

import time
from pathlib import Path

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.kernel.envelope import countersign_digest
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seat_keys import (
    ROTATION_SINCE,
    ROTATIONS_MAX,
    RotateSeatKey,
    format_statement,
)
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.candidacy import CANDIDATE, require_started
from gridpact.node.client.submission import NONCE_RACES, pace_attempts, send, wait_until_current
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import open_duty_author
from gridpact.node.membership.layout import GENESIS, LEDGER, SIGNER
from gridpact.node.replica.folders import read_genesis, rotates_on_ledger
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.folder import list_keys, read_settings, unlock_successor
from gridpact.node.signer.key_ring import find_key
from gridpact.operations.view import read_ledger

COMMIT_S = 60
"""Seconds to wait for the transaction, and again for the validator to change its key."""
POLL_S = 0.1
REPLACE = "replace the validator by proposal; see `gridpact manual validators`"
_EXPLANATIONS = {
    Verdict.TOO_MANY_ROTATIONS: f"a seat's key changes at most {ROTATIONS_MAX} times; {REPLACE}",
    Verdict.KEY_NOT_ENDORSED: "its key has just changed; repeat the command for another rotation",
}


def has_key_on_ledger(home: Path) -> bool:
    """Return whether the other validators take this validator's key from the ledger."""
    kind = read_settings(home / SIGNER).kind
    return (home / CANDIDATE).is_file() and rotates_on_ledger(home, kind)


def rotate_signing_key(home: Path, passphrase: bytes | None) -> bytes:
    """Replace the signing key of a running validator, and return the new public key.

    The validator changes over by itself once the transaction is committed, so this call may be
    interrupted at any point.

    Raises:
        InputError: the rules are too old, a key is missing, or as for `submit_rotation`.
        StoreError: the network committed nothing in time.
    """
    require_started(home)
    if not is_listening(rpc_socket_path(home)):
        text = f"its validator must run while its key changes; start it: gridpact node {home}"
        raise InputError([Problem(str(home), text)])
    wait_until_current(home / LEDGER)
    name = read_settings(home / SIGNER).name
    with read_ledger(home / LEDGER) as view:
        version, seats = rules_version(rules_of(view.genesis), view), get_seats(view.genesis, view)
        seat = next((seat for seat in seats.active if seat.name == name), None)
        if version < ROTATION_SINCE:
            text = (
                f"its ledger has rules version {version}, under which a seat keeps its key; "
                f"upgrade with `gridpact validator proposal new {home} --rules {version + 1}`"
            )
            raise InputError([Problem(str(home), text)])
        if seat is None:
            text = f"{name} has no active seat; only a validator that has one can rotate its key"
            raise InputError([Problem(str(home), text)])
        author = open_duty_author(home, dict(view.store.read_entries(only="party")))
    body = build_rotation(home, seat.consensus_key, passphrase)
    submit_rotation(home, author, body)
    return body.consensus_key


def build_rotation(home: Path, current: bytes, passphrase: bytes | None) -> RotateSeatKey:
    """Store the successor of a seat's current key, and return the transaction that installs it.

    Raises:
        InputError: the folder lacks the current key, or the passphrase is wrong.
    """
    folder = home / SIGNER
    if (number := find_key(folder, current)) is None:
        text = f"lacks the key {current.hex()} of its seat, which must endorse the next; {REPLACE}"
        raise InputError([Problem(str(folder), text)])
    old, new = unlock_successor(folder, number, passphrase)
    if (active := read_settings(folder).key) > number:
        # Statements under rules 8 have replaced the ledger's key, and their keys are not new.
        _, new = unlock_successor(folder, active, passphrase)
    statement = format_statement(read_settings(folder).name, old.public, new.public)
    digest = countersign_digest(genesis_hash(read_genesis(home / GENESIS)), statement)
    return RotateSeatKey(new.public, old.sign(digest), new.sign(digest))


def submit_rotation(home: Path, author: Author, body: RotateSeatKey) -> None:
    """Send a rotation through a running validator, and wait until that has erased its old key.

    Raises:
        InputError: the validator does not run, or the ledger rejects the rotation.
        StoreError: the network committed nothing in time.
    """
    written, verdict = (
        [TransactionRequest(author, Kind.ROTATE_SEAT_KEY, body, None)],
        Verdict.NONCE_USED,
    )
    for _ in pace_attempts():  # the node's duties use the same nonces
        [verdict] = send(home / LEDGER, written, COMMIT_S)
        if verdict not in NONCE_RACES:
            break
    if verdict != Verdict.ACCEPTED:
        text = _EXPLANATIONS.get(verdict, f"the ledger rejected it with {verdict.name}; try again")
        raise InputError([Problem(str(home), text)])
    folder, deadline = home / SIGNER, time.monotonic() + COMMIT_S
    while min(list_keys(folder)) < (find_key(folder, body.consensus_key) or 0):
        if time.monotonic() > deadline:
            raise StoreError(
                f"{home}: the new key is on the ledger, but not in use yet; keep the validator "
                "running, and it changes over by itself"
            )
        time.sleep(POLL_S)
