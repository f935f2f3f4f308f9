"""A running validator's part in a move: it prepares and confirms, and later sends the import.

This is no duty, because duties wait for a quorum, and a frozen chain soon has none.
"""

import shutil
import time
from collections import Counter
from contextlib import contextmanager
from threading import Event, Thread
from typing import TYPE_CHECKING

from gridpact.community.actions.succession.move import read_old_chain
from gridpact.community.actions.succession.parts import divide_entries, import_parts
from gridpact.community.actions.succession.successor import derive_genesis
from gridpact.community.actions.succession.switch import CONFIRMATION, STAGING
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.core.codec import decode, encode
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.files import temporary_folder, write_atomically
from gridpact.core.log import get_logger
from gridpact.core.model import Role, Verdict
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.policy.moves import PAUSE, PROBLEM_MAX, CancelMove, ConfirmMove, Pause
from gridpact.ledger.policy.office import list_office_validators
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.succession.agreement import find_approved_move
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.ledger.succession.types import IMPORT, PendingImport
from gridpact.node.client.submission import NONCE_RACES, send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import open_duty_author
from gridpact.node.membership.layout import ENDING
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.relocation import choose_node_id, write_successor_home
from gridpact.node.storage.store import DATABASE
from gridpact.operations.doctor.facts import read_validator_facts
from gridpact.operations.doctor.ports import probe_peers
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

POLL_S = 1.0
PAUSE_MAX_S = 3600
"""Time after which a validator cancels an attempt that another one has not confirmed."""
LINGER_S = 5.0
"""Time for which a frozen chain keeps running, so that slower peers learn of the freeze."""
TURN_S = 20.0
"""Time without progress after which the next operator's node sends the import."""
SPACE_FACTOR = 4
"""Free space per carried byte, for the import's payloads, its rows and the engine's log."""
_COMMIT_S = 60
_PARTS = "import"

_log = get_logger(__name__)


@contextmanager
def follow_move(home: Path, on_frozen: Callable[[], None]) -> Iterator[None]:
    """Take part in moves from a thread, which calls `on_frozen` once `switch_chain` is due."""
    stop = Event()

    def follow() -> None:
        participant = Participant(home)
        last_error = ""
        while not stop.wait(POLL_S):
            try:
                if participant.take_step():
                    if not stop.wait(LINGER_S):
                        on_frozen()
                    return
            except Exception as error:  # noqa: BLE001 - an unattended node tries again
                if str(error) != last_error and (home / STAGING).exists():
                    last_error = str(error)
                    _log.warning("move delayed", reason=last_error)

    # Every step can be repeated, so a stop does not wait for a long one.
    Thread(target=follow, name="move", daemon=True).start()
    try:
        yield
    finally:
        stop.set()


class Participant:
    """Derives a validator's next step of a move from its ledger and its staging folder."""

    def __init__(self, home: Path) -> None:
        self._home = home
        self._staging = home / STAGING
        self._idle_stamp: object = None
        """The state of the ledger's files when it last had no move."""
        self._stage: tuple[object, float] = (None, 0.0)
        """The attempt or the import's progress, and the time at which it was first seen."""

    def take_step(self) -> bool:
        """Do the step that is due, and return whether the old chain has ended."""
        stamp = [path.stat().st_mtime_ns for path in (self._home / LEDGER).glob(f"{DATABASE}*")]
        if stamp == self._idle_stamp:
            return False
        with read_ledger(self._home / LEDGER) as view:
            pause = view.get(PAUSE, Pause)
            pending = view.get(IMPORT, PendingImport)
        if pause is not None:
            self._staging.mkdir(mode=0o700, exist_ok=True)
            if pause.is_complete or self._fetch_ending():
                return True
            self._answer(pause)
        elif pending is not None:
            self._import(pending)
        else:
            shutil.rmtree(self._staging, ignore_errors=True)
            # A block is visible only after its write has reached the disk.
            is_settled = time.time_ns() - max(stamp) > TURN_S * 10**9
            self._idle_stamp = stamp if is_settled else None
        return False

    def _measure_wait_s(self, stage: object) -> float:
        if stage != self._stage[0]:
            self._stage = stage, time.monotonic()
        return time.monotonic() - self._stage[1]

    def _open_author(self, view: StoreView) -> Author:
        return open_duty_author(self._home, dict(view.store.read_entries(only="party")))

    def _answer(self, pause: Pause) -> None:
        """Confirm the attempt, or cancel it with the reason why it cannot succeed."""
        confirmation = None
        with read_ledger(self._home / LEDGER) as view:
            if view.get(PAUSE, Pause) != pause:
                return
            author = self._open_author(view)
            problem = self._find_problem(view, pause, author.party)
            if not problem and author.party not in dict(pause.confirmations):
                try:
                    confirmation = self._prepare(view, pause)
                except (GridpactError, OSError) as error:
                    problem = str(error)
        if confirmation is not None:
            verdict = self._send(author, Kind.CONFIRM_MOVE, confirmation)
            if verdict not in (Verdict.ACCEPTED, *NONCE_RACES):
                problem = f"the ledger rejected its confirmation with {verdict.name}"
        if problem:
            _log.error("cancelling the move", reason=problem)
            self._send(author, Kind.CANCEL_MOVE, CancelMove(pause.height, problem[:PROBLEM_MAX]))

    def _find_problem(self, view: StoreView, pause: Pause, name: str) -> str:
        genesis = view.genesis
        if find_approved_move(genesis, view, read_market_time_s(view)) is None:
            return "the proposal is no longer approved"
        is_office = (self._home / SETTINGS).is_file()
        is_office &= name not in list_office_validators(genesis, view)[:-1]
        if is_office and read_old_chain(self._home) != genesis_hash(genesis):
            return "the move was not begun in the office's folder"
        if self._measure_wait_s(pause.height) > PAUSE_MAX_S:
            late = set(get_seats(genesis, view).list_active()) - dict(pause.confirmations).keys()
            return f"no confirmation has come from {', '.join(sorted(late))}"
        return ""

    def _prepare(self, view: StoreView, pause: Pause) -> ConfirmMove:
        """Try the successor's folder, store the import, and return the confirmation of both."""
        path = self._staging / CONFIRMATION
        # It may have been sent before a crash, so its parts must stay.
        if (
            path.is_file()
            and (sent := decode(ConfirmMove, path.read_bytes())).height == pause.height
        ):
            return sent
        changes = pause.changes
        node_id = choose_node_id(self._home, changes.engine)
        with temporary_folder(path, path) as trial:
            write_successor_home(self._home, trial, derive_genesis(view, changes), changes.engine)
        live = dict(view.store.entries(encoded=LEAVES))
        seats = get_seats(view.genesis, view)
        keys, _ = select_entries(
            view.genesis, live, LEAVES, keeps_market=changes.keeps_market, seats=seats
        )
        roots = divide_entries(view.store, live, keys, self._staging / _PARTS)
        needed = SPACE_FACTOR * sum(p.stat().st_size for p in (self._staging / _PARTS).iterdir())
        if shutil.disk_usage(self._home).free < needed:
            raise InputError(
                [Problem("disk", f"the new ledger needs {needed >> 20} MB; free them")]
            )
        confirmation = ConfirmMove(pause.height, roots.root, roots.archived, node_id)
        write_atomically(path, encode(confirmation))
        return confirmation

    def _send(self, author: Author, kind: Kind, body: ConfirmMove | CancelMove) -> Verdict:
        request = TransactionRequest(author, kind, body, None)
        return send(self._home / LEDGER, [request], _COMMIT_S)[0]

    def _fetch_ending(self) -> bool:
        """Store the old chain's last blocks if peers have moved; return whether they have."""
        if not (self._staging / CONFIRMATION).is_file():
            return False  # The chain cannot freeze without this validator.
        validator = read_validator_facts(self._home)
        probes = probe_peers(validator).values()
        faults = count_tolerated_faults(validator.engine, len(probes))
        endings = Counter(probe.received.status.ending for probe in probes if probe.received)
        for ending, peers in endings.items():
            if ending and peers > faults:  # At least one of these peers is honest.
                write_atomically(self._staging / ENDING, ending)
                return True
        return False

    def _import(self, pending: PendingImport) -> None:
        if not (self._staging / _PARTS).is_dir():
            return
        with read_ledger(self._home / LEDGER) as view:
            author = self._open_author(view)
            operators = view.holders(Role.OPERATOR)
            senders = [seat.name for seat in view.genesis.seats if seat.name in operators]
        if author.party in senders[: 1 + int(self._measure_wait_s(pending) / TURN_S)]:
            import_parts(self._home / LEDGER, self._staging / _PARTS, author)
