"""Rotation of a node's duty key, and the duties of a running node that follow it."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import cast

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Party, Role, Verdict
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Barrier, Kind, RotateKey
from gridpact.node.client.submission import (
    NONCE_RACES,
    pace_attempts,
    runs_by_itself,
    send,
    wait_until_current,
)
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import DUTY_KEY, create_next_key, install_key, open_duty_author
from gridpact.node.membership.layout import LEDGER, SIGNER
from gridpact.node.signer.folder import read_settings
from gridpact.node.signer.keyfile import unlock_with
from gridpact.operations.duty import Assignment
from gridpact.operations.roles import assign_duties
from gridpact.operations.view import LedgerView, read_ledger

COMMIT_S = 60
"""Seconds to wait for the transaction, and again for the barrier that applies it."""
POLL_S = 0.1
_RACES = (*NONCE_RACES, Verdict.BAD_SIGNATURE)


class DutyRoster:
    """A party's duties, signed with the folder's key that the ledger has for the party."""

    def __init__(self, folder: Path, party: str) -> None:
        self._folder, self._party = folder, party
        self._public_key = b""
        self._duties: Sequence[Assignment] = ()

    def __call__(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the duties; raise InputError while the folder lacks the party's key."""
        public_key = cast("Party", view.party(self._party)).public_key
        if public_key != self._public_key:
            install_key(self._folder, self._party, public_key)
            key = unlock_with(self._folder / DUTY_KEY)
            if key.public != public_key:
                text = (
                    f"is not the key of {self._party} any more; see `gridpact validator duty-key "
                    "new`"
                )
                raise InputError([Problem(str(self._folder / DUTY_KEY), text)])
            self._duties = assign_duties(self._folder, view.genesis, Author(self._party, key.sign))
            self._public_key = public_key
        return self._duties


def rotate_duty_key(folder: Path) -> bytes:
    """Replace a folder's duty key, on the ledger too, and return the new public key.

    The node installs the new key by itself once it is in force, so this call may be interrupted at
    any point.

    Raises:
        InputError: the folder lacks the present key, or its validator does not run.
        StoreError: the network committed nothing in time.
    """
    author, party = _open_author(folder)
    public_key = create_next_key(folder, author.party)
    verdict = Verdict.NONCE_USED
    for _ in pace_attempts():  # The node uses the same nonces, or an earlier run changes the key.
        written = [TransactionRequest(author, Kind.ROTATE_KEY, RotateKey(public_key, 0), None)]
        if party.roles & Role.OPERATOR:  # Otherwise the node that runs the market sends it.
            written.append(TransactionRequest(author, Kind.BARRIER, Barrier(0), None))
        verdict = send(folder / LEDGER, written, COMMIT_S)[0]
        if verdict not in _RACES:
            break
        author, party = _open_author(folder)
    if verdict != Verdict.ACCEPTED:
        text = f"the ledger rejected the new key with {verdict.name}; try again"
        raise InputError([Problem(str(folder), text)])
    _wait_for_barrier(folder, author.party)
    if _open_author(folder)[1].public_key != public_key:
        text = "another new key of this folder has taken effect; repeat the command"
        raise InputError([Problem(str(folder), text)])
    return public_key


def prepare_duty_key(folder: Path) -> tuple[str, bytes]:
    """Store a duty key for a proposal to put in force; return the party and the public key.

    Raises:
        InputError: there are no other validators who could enact that proposal.
    """
    with read_ledger(folder / LEDGER) as view:
        is_shared = len(get_seats(view.genesis, view).active) > 1
    if not (is_shared and runs_by_itself(folder / LEDGER)):
        text = (
            "has no other validators who could replace its duty key; use `gridpact validator "
            "duty-key rotate`, or restore a lost key from a backup"
        )
        raise InputError([Problem(str(folder), text)])
    party = read_settings(folder / SIGNER).name
    return party, create_next_key(folder, party)


def _open_author(folder: Path) -> tuple[Author, Party]:
    wait_until_current(folder / LEDGER)
    with read_ledger(folder / LEDGER) as view:
        author = open_duty_author(folder, dict(view.store.read_entries(only="party")))
        return author, cast("Party", view.party(author.party))


def _wait_for_barrier(folder: Path, party: str) -> None:
    wait_until_current(folder / LEDGER)
    deadline = time.monotonic() + COMMIT_S
    while True:
        with read_ledger(folder / LEDGER) as view:
            if all(item.sender != party for item in view.pending(Kind.ROTATE_KEY)):
                return
        if time.monotonic() > deadline:
            raise StoreError(
                f"{folder}: the new key waits for a node that runs the market; keep the validator "
                "running, and it changes over by itself"
            )
        time.sleep(POLL_S)
