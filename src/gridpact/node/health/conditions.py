"""The conditions of a validator that need a person, for `/health`, metrics, `doctor` and pages.

An error means that this validator cannot get a transaction committed. Everything else is a warning,
because a service manager may restart a node that reports an error, and that would not help.
"""

import threading
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.core.model import Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.succession.types import IMPORT, PendingImport
from gridpact.node.guard.report import read_report
from gridpact.node.health.metrics import Condition
from gridpact.node.health.office_conditions import check_office
from gridpact.node.health.stored_state import StoredState
from gridpact.node.health.voting_monitor import has_retired_key
from gridpact.node.membership.accepted_keys import read_rotations
from gridpact.node.membership.layout import LEDGER, SIGNER
from gridpact.node.membership.settings import NODE
from gridpact.node.rpc.messages import NodeState
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.unusual_bookings import BookingSearch

REVIEWED = "reviewed-bookings.txt"
"""File with the height up to which a person has reviewed the unusual bookings."""
STALLED_AFTER_S = 60
"""Time without a block after which a waiting request is stuck; a change of leader takes seconds."""


class Monitor:
    """Finds the conditions of a folder. Keep it, so that each call reads only the new blocks."""

    def __init__(self, home: Path) -> None:
        self._home, self._lock = home, threading.Lock()
        self._search: tuple[Genesis, BookingSearch] | None = None

    def list_conditions(self, node: NodeState | None) -> list[Condition]:
        """Return the conditions, errors first; none for a community on one computer.

        Args:
            node: the state of the running validator; None if it does not answer.
        """
        if not (self._home / NODE).is_file():
            return []
        conditions = [*_check_stopped(self._home)] if node is None else [*_check_running(node)]
        if not (self._home / LEDGER).exists():  # a validator creates it at its first start
            return conditions
        try:
            with (
                self._lock,
                closing(LedgerStore.open(self._home / LEDGER, writable=False)) as store,
                store.one_moment(),
            ):
                state = StoredState(store)
                if has_retired_key(self._home / SIGNER, state.genesis, state):
                    # The key is the cause of these, and their remedies would mislead.
                    effects = {"behind", "stalled", "not-ready"}
                    conditions = [item for item in conditions if item.name not in effects]
                    conditions.insert(0, _describe_retired_key())
                conditions.extend(_check_evidence(self._home, state, node))
                conditions.extend(check_office(self._home, state))
                conditions.extend(check_import(state))
                conditions.extend(self._check_bookings(store))
        except (GridpactError, OSError) as error:
            message = Message("A file cannot be read, so some problems may go unnoticed.")
            remedy = Message("`gridpact validator doctor FOLDER` names the file.")
            conditions.append(Condition("unreadable", message, remedy, str(error)))
        return conditions

    def _check_bookings(self, store: LedgerStore) -> Iterator[Condition]:
        search, self._search = self._search, None  # one that fails halfway has skipped blocks
        if search is None or search[0] != store.genesis:
            search = store.genesis, BookingSearch(store.genesis)
        bookings, reviewed = search[1].update(store), _read_reviewed_height(self._home)
        self._search = search
        if heights := [booking.height for booking in bookings if booking.height > reviewed]:
            message = Message(
                "The ledger has {count} unusual booking.",
                "The ledger has {count} unusual bookings.",
                count=len(heights),
            )
            remedy = Message(
                "Review the list of `gridpact ledger audit FOLDER` with the office. Then run "
                "`gridpact validator doctor FOLDER --acknowledge {height}`.",
                height=str(max(heights)),
            )
            yield Condition("unusual-bookings", message, remedy)


def acknowledge_bookings(home: Path, height: int) -> None:
    """Record that a person has reviewed the unusual bookings up to a block.

    Raises:
        InputError: the folder is no validator's, or its ledger has no such block.
    """
    if not (home / NODE).is_file():
        raise InputError([Problem(str(home), "has no validator, so nothing can be acknowledged")])
    with closing(LedgerStore.open(home / LEDGER, writable=False)) as store:
        if not 0 <= height <= store.height():
            text = f"the ledger ends at block {store.height()}; give the block that doctor names"
            raise InputError([Problem(f"block {height}", text)])
    write_atomically(home / REVIEWED, f"{height}\n".encode())


def check_import(state: StoredState) -> Iterator[Condition]:
    """Yield a condition if a move's import was rejected, and none has been accepted since."""
    if state.get(IMPORT, PendingImport) is None:
        return
    rows = state.store.stream_rows(
        "SELECT verdict FROM transactions WHERE verdict IN (?, ?) ORDER BY seq DESC LIMIT 1",
        *map(int, (Verdict.ACCEPTED, Verdict.IMPORT_WRONG)),
    )
    if any(verdict == Verdict.IMPORT_WRONG for (verdict,) in list(rows)):
        message = Message("The ledger has rejected the data that the office sent for the move.")
        remedy = Message(
            "Nothing can be billed on this ledger yet. Ask the office to run `gridpact community "
            "move FOLDER` again, and accept no invoice until it has finished."
        )
        yield Condition("import-rejected", message, remedy)


def _read_reviewed_height(home: Path) -> int:
    try:
        return int((home / REVIEWED).read_bytes())
    except FileNotFoundError, ValueError:
        return 0


def _describe_rollback() -> Condition:
    message = Message("This validator is silent, because its folder is older than its last vote.")
    remedy = Message(
        "Make sure that no other copy runs. Stop it, run `gridpact validator signer allow FOLDER`, "
        "and start it again."
    )
    return Condition("silent", message, remedy)


def _describe_retired_key() -> Condition:
    message = Message("This validator cannot vote, because its folder lacks its current key.")
    remedy = Message(
        "The folder is a copy from before a key rotation. Put the newer `signer/` and "
        "`duty-key.json` back, as `gridpact manual runbook` describes, or replace the validator."
    )
    return Condition("retired-key", message, remedy)


def _check_stopped(home: Path) -> Iterator[Condition]:
    message = Message("This validator's node does not respond.")
    yield Condition("stopped", message, Message("Start or restart `gridpact node FOLDER`."))
    with suppress(GridpactError):  # `_check_evidence` reports damaged files
        if read_report(home / SIGNER).is_rolled_back:
            yield _describe_rollback()


def _check_running(node: NodeState) -> Iterator[Condition]:
    if not node.has_quorum:
        message = Message("Too few validators are reachable to commit a block.")
        remedy = Message("Check this computer's network, and call the other administrators.")
        yield Condition("no-quorum", message, remedy)
    if node.is_rolled_back:
        yield _describe_rollback()
    elif node.is_behind:
        message = Message("This validator stays behind its peers and receives no blocks.")
        remedy = Message(
            "Run `gridpact validator doctor FOLDER`. Read the node's log, and ask the other "
            "administrators whether theirs drop its messages."
        )
        yield Condition("behind", message, remedy)
    elif node.has_quorum and node.stalled_s >= STALLED_AFTER_S:
        message = Message("The validators are connected, but commit no waiting transactions.")
        remedy = Message(
            "Have every administrator run `gridpact validator doctor FOLDER`, which compares "
            "keys, clocks and versions, and read the node's log."
        )
        yield Condition("stalled", message, remedy)
    elif node.has_quorum and not node.is_well:
        message = Message("This validator cannot commit transactions yet.")
        remedy = Message("That is normal for a moment after a start. Otherwise read its log.")
        yield Condition("not-ready", message, remedy)
    if node.non_voters:
        message = Message(
            "A validator is running, but cannot vote: {names}.", names=", ".join(node.non_voters)
        )
        remedy = Message(
            "It does not count towards the quorum. Its administrator finds the reason with "
            "`gridpact validator doctor FOLDER`."
        )
        yield Condition("non-voting", message, remedy, validators=node.non_voters)
    if node.copies:
        message = Message(
            "A second copy of a validator is running: {names}.", names=", ".join(node.copies)
        )
        remedy = Message(
            "Its administrator must stop one copy. If no second one is known, the keys are "
            "stolen, and the validator must be replaced."
        )
        yield Condition("second-copy", message, remedy)


def _check_evidence(home: Path, state: StoredState, node: NodeState | None) -> Iterator[Condition]:
    if node is not None:
        names = set(node.double_signers)
    else:
        # A case is closed once its key has been rotated or its validator removed.
        retired = {entry.key for entry in list_retired_keys(state)}
        retired |= {bytes.fromhex(rotation.old_key) for rotation in read_rotations(home)}
        evidence = read_report(home / SIGNER).evidence
        names = {case.validator for case in evidence if case.key not in retired}
        names &= set(get_seats(state.genesis, state).list_connected())
    if names:
        message = Message(
            "A validator has signed conflicting blocks: {names}.", names=", ".join(sorted(names))
        )
        remedy = Message(
            "Its administrator must stop all copies but one and run `gridpact validator signer "
            "rotate FOLDER`. Otherwise remove the validator."
        )
        yield Condition("double-signing", message, remedy)
