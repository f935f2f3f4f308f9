"""The office's part in a consortium's move: it proposes the move, and begins it once approved."""

import shlex
import shutil
import time
from contextlib import suppress
from dataclasses import dataclass
from datetime import date, timedelta
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community import clock
from gridpact.community.actions.succession.move import commit_settings, discard_move, read_old_chain
from gridpact.community.actions.succession.obstacles import KEEPS_MARKET, has_certificates
from gridpact.community.actions.succession.plan import (
    Destination,
    check_members,
    check_start,
    edit_market_settings,
    plan_successor,
    require_movable,
    select_carried,
)
from gridpact.community.actions.succession.successor import derive_genesis
from gridpact.community.governance.printable import make_printable
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import LEDGER, OFFICE, Office, command_line
from gridpact.core.codec import encode
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.app import genesis4
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.policy.moves import (
    MOVES_SINCE,
    PAUSE,
    BeginMove,
    MoveChanges,
    MoveProposal,
    Pause,
    ProposeMove,
    find_move_proposal,
    list_move_proposals,
)
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.ledger.succession.agreement import find_move_obstacle
from gridpact.ledger.succession.types import IMPORT, PendingImport
from gridpact.node.client.submission import author_of, read_peer_status, require_node, send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.devnet import find_engine
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.operations.view import StoreView

LIFETIME_S = 120 * SECONDS_PER_DAY
"""Lifetime of a proposal to move, in which the old market's days must get their monthly files."""
WAIT_S = 600
"""Time without progress after which the command stops waiting. The validators go on without it."""
RESTART_S = 45
"""Time that the office's node may take to change its chain, in which it does not answer."""
_ATTEMPTS = 5
_POLL_S = 0.5


@dataclass(frozen=True, slots=True)
class MoveDraft:
    """A proposal to move, in the form that `submit_proposal` takes."""

    changes: MoveChanges

    def build(self, view: StoreView) -> ProposeMove:
        """Return the body of the transaction that opens this proposal."""
        return ProposeMove(self.changes, 0, read_market_time_s(view) + LIFETIME_S, "")


def find_open_move(office: Office) -> MoveProposal | None:
    """Return the oldest open proposal to move, or None."""
    numbers = (item.number for item in list_proposals(office.view) if item.is_open(office.now_s()))
    return next(filter(None, (find_move_proposal(office.view, n) for n in numbers)), None)


def draft_move(office: Office, destination: Destination, files: Path) -> MoveDraft:
    """Check the choices for a successor, and copy any new grid model into the folder `files`.

    Raises:
        InputError: a choice is wrong, or the ledger could never make this move.
    """
    if office.rules_version < MOVES_SINCE:
        text = (
            f"has rules version {office.rules_version}, but validators move only with rules "
            f"version {MOVES_SINCE}; see `gridpact manual upgrading`"
        )
        raise InputError([Problem(str(office.folder), text)])
    if not destination.keeps_market and has_certificates(office):
        raise InputError([Problem(str(office.folder), KEEPS_MARKET)])
    genesis, _ = plan_successor(office, destination, files)
    changes = MoveChanges(
        destination.founding.consortium.engine,
        genesis.voting,
        encode(genesis4.write_market(genesis.markets[0])),
        [] if destination.keeps_market else genesis.terms,
        genesis.network,
        destination.certificates,
    )
    with office.ledger() as store:
        is_same = (changes.engine, changes.voting) == (find_engine(store), office.genesis.voting)
    if changes.keeps_market and is_same:
        text = "nothing would change; choose another --market, --engine or --voting"
        raise InputError([Problem("move", text)])
    if obstacle := find_move_obstacle(office.genesis, office.view, changes):
        raise InputError([Problem("move", obstacle.text)])
    derive_genesis(office.view, changes)
    return MoveDraft(changes)


def plan_attempt(office: Office, move: MoveProposal) -> tuple[BeginMove, str]:
    """Return the transaction that begins an approved move, and the successor's settings.

    Raises:
        InputError: something cannot be carried yet, or a validator is not running.
    """
    require_movable(office, own_proposal=move.number)
    changes = move.changes
    body = BeginMove(move.number, [])
    tomorrow = clock.today(office) + timedelta(days=1)
    if changes.terms and changes.terms[0].first_day < str(tomorrow):
        start_s = midnight_s(tomorrow, office.settings.zone)
        terms = replace(changes.terms[0], first_day=str(tomorrow), start_s=start_s)
        changes = replace(changes, terms=[terms])
        body = BeginMove(move.number, [(terms.first_day, start_s)])
    seats = get_seats(office.genesis, office.view)
    live, keys = select_carried(office, keeps_market=changes.keeps_market, seats=seats)
    genesis = derive_genesis(office.view, changes)
    first_day = date.fromisoformat(changes.terms[0].first_day) if changes.terms else None
    if first_day is not None:
        get_mode(office).require_movable()
        if problems := list(check_start(office, first_day)):
            raise InputError(problems)
    settings = edit_market_settings(office, genesis, first_day, changes.certificates)
    check_members(office, genesis, settings, live.keys() - keys)
    office.require_node()
    status = read_peer_status(office.folder)
    connected = [] if status is None else status.connected
    if len(connected) + 1 < len(seats.active):
        text = (
            f"all {len(seats.active)} validators must confirm it, but this one reaches only "
            f"{', '.join(connected) or 'itself'}; start the others, or remove a lost one"
        )
        raise InputError([Problem("move", text)])
    return body, settings


def begin_attempt(office: Office, move: MoveProposal, key: SigningKey) -> None:
    """Close the office and pause the ledger; raises like `plan_attempt`. Needs its lock."""
    author = author_of(office.entries, OFFICE, key)
    office.finish(key)
    body, settings = plan_attempt(office, move)
    commit_settings(office, settings)
    # A running market may defer a transaction, or take the barrier's number, at the same moment.
    requests = [
        TransactionRequest(author, Kind.BARRIER, Barrier(0), None),
        TransactionRequest(author, Kind.BEGIN_MOVE, body, None),
    ]
    verdict = Verdict.NOT_MOVABLE
    for _ in range(_ATTEMPTS):
        if (verdict := send(office.folder / LEDGER, requests)[-1]) == Verdict.ACCEPTED:
            return
    discard_move(office.folder)
    text = f"the ledger rejected it with {verdict.name}, and nothing has changed; try again"
    raise InputError([Problem("move", text)])


def await_successor(folder: Path, report: Callable[[str], None]) -> None:
    """Wait until the validators run the successor, and have imported its state.

    Raises:
        InputError: the attempt was cancelled, which opens the office again, or makes no progress.
    """
    seen, deadline = ("waiting for the node to open its ledger", 0), time.monotonic() + WAIT_S
    running_s = time.monotonic()
    while time.monotonic() < deadline:
        stage: tuple[str, int] | None = seen
        with suppress(GridpactError):  # The node is replacing the ledger.
            stage = _read_stage(folder)
        if stage is None and _is_over(folder):
            return
        if is_listening(rpc_socket_path(folder)):
            running_s = time.monotonic()
        elif time.monotonic() - running_s > RESTART_S:
            node = shlex.join(["gridpact", "node", str(folder)])
            text = f"its validator is not running; start `{node}`, and repeat this command"
            raise InputError([Problem(str(folder), text)])
        if stage is not None and stage != seen:
            if stage[0] != seen[0]:
                report(stage[0])
            seen, deadline = stage, time.monotonic() + WAIT_S
        time.sleep(_POLL_S)
    text = (
        f"is still {seen[0]}; check that the validators run, and finish with "
        f"`{command_line('move', folder)}`"
    )
    raise InputError([Problem(str(folder), text)])


def _read_stage(folder: Path) -> tuple[str, int] | None:
    """Return the description and the progress of the move under way, or None."""
    with read_ledger(folder / LEDGER) as view:
        pause = view.get(PAUSE, Pause)
        if (pending := view.get(IMPORT, PendingImport)) is not None:
            return "waiting for the new ledger's import", pending.imported
        if pause is None:
            return None
        names = get_seats(view.genesis, view).list_active()
    if late := [name for name in names if name not in dict(pause.confirmations)]:
        return f"waiting for {', '.join(late)} to confirm", 0
    return "waiting for the validators to leave the frozen ledger", 0


def _is_over(folder: Path) -> bool:
    """Return whether the successor is ready; raise InputError if the old ledger continues."""
    with read_ledger(folder / LEDGER) as view:
        if genesis_hash(view.genesis) != read_old_chain(folder):
            return not view.is_moving
        office = view.party(OFFICE)
    # A killed command's transaction may still be on its way into a block.
    require_node(folder / LEDGER, {OFFICE: office.nonce if office else 0})
    with read_ledger(folder / LEDGER) as view:
        if view.is_moving:
            return False
        failures = [make_printable(m.failure) for m in list_move_proposals(view)[-1:] if m.failure]
    discard_move(folder)
    cause = f"was cancelled by {failures[0]}" if failures else "was interrupted before it began"
    text = f"{cause}. The old ledger continues; try again with `{command_line('move', folder)}`"
    raise InputError([Problem("the move", text)])


def keep_grid(files: Path, folder: Path) -> None:
    """Give the community the grid model that `draft_move` has copied, for its successor."""
    for path in files.iterdir():
        if path.is_dir():
            shutil.copytree(path, folder / path.name, dirs_exist_ok=True)
        else:
            shutil.copyfile(path, folder / path.name)
