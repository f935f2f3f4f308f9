"""The list of overdue work: each task with its due time and the responsible party."""

import contextlib
import time
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import msgspec

from gridpact.core.codec import Wire, decode
from gridpact.core.errors import StoreError
from gridpact.core.files import write_atomically
from gridpact.core.model import Phase, Role
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.engine.clock import compute_market_time_s, is_stepped
from gridpact.node.membership.layout import LEDGER
from gridpact.node.rpc.server import is_listening, rpc_socket_path
from gridpact.operations.duty import Context, Job, OverdueWork, Request
from gridpact.operations.erasures import list_unconfirmed_erasures
from gridpact.operations.metering import list_missing_readings
from gridpact.operations.roles import RoleDuty, list_duties
from gridpact.operations.view import LedgerView, StoreView, read_ledger

FAILURES = "node-failures.json"
"""File in which a node lists the work that it cannot do, for other programs to show."""
TOLERANCE_S = 30
"""Real time for which work may be due before it counts as overdue."""
_Work = tuple[int, int]
"""A kind of transaction, with its phase if it moves one, and otherwise 0."""
_FINAL: _Work = Kind.PHASE, Phase.FINAL
_PREREQUISITES: dict[_Work, set[_Work]] = {
    (Kind.READING_BATCH, 0): {
        (Kind.DAY_ENERGY, 0),
        (Kind.MARKED_DAY_ENERGY, 0),
        (Kind.OVERRIDE_DEVICES, 0),
        _FINAL,
    },
    _FINAL: {(Kind.PHASE, Phase.SETTLED), (Kind.SLOT_CARBON, 0), _FINAL},
    (Kind.CERTIFICATE_CEILINGS, 0): {_FINAL},
    (Kind.ISSUE_CERTIFICATES, 0): {_FINAL, (Kind.ISSUE_CERTIFICATES, 0)},
    (Kind.ADVANCE_CYCLE, 0): {_FINAL, (Kind.ADVANCE_CYCLE, 0)},
}
"""The transactions for which work can have to wait long after its time in the timetable.

A monthly import makes weeks of such work possible at once. The state does not say when that
happened, so the tolerance counts from the latest block with one of these transactions.
"""


def overdue_work(folder: Path, view: StoreView, now_s: int) -> list[OverdueWork]:
    """Return the overdue work on the ledger and in the node's own report, oldest first.

    This needs no running node, because it asks the duties what they would do now.
    """
    latest_s = now_s - _compute_tolerance_s(view)
    earliest: dict[tuple[str, str], OverdueWork] = {}
    read_recent_work = cache(lambda: _read_work_after(view, latest_s))

    def was_blocked(step: Request | Job) -> bool:
        needed = isinstance(step, Request) and _PREREQUISITES.get(_classify(step.kind, step.body))
        return bool(needed and needed & read_recent_work())

    for market in view.genesis.markets:
        for item in _list_due_work(folder, Context(view, market, "", now_s), latest_s, was_blocked):
            if item.since_s <= latest_s:
                key = (item.what, item.responsible)
                earliest[key] = min(item, earliest.get(key, item))
    return sorted([*earliest.values(), *_load_failures(folder)], key=lambda o: (o.since_s, o))


def read_overdue_work(folder: Path) -> list[OverdueWork]:
    """Return `overdue_work` for the current state and market time of a node's folder."""
    with read_ledger(folder / LEDGER) as view:
        now_s = read_market_time_s(view)
        overdue = overdue_work(folder, view, now_s)
        # Market time never falls behind the last block, so a clock that is behind stops it.
        lag_s = now_s - compute_market_time_s(view.genesis, time.time())
        if not is_stepped(view.genesis) and lag_s > _compute_tolerance_s(view):
            what = f"correct the clock: it is {lag_s} s behind the last block"
            overdue.append(OverdueWork(what, now_s, "operator"))
        return overdue


def report_overdue_work(folder: Path) -> list[OverdueWork]:
    """Return the overdue work to show to users.

    A stopped validator's ledger may be outdated, so its list only says to start the validator and
    repeats the node's last failures.
    """
    if not runs_by_itself(folder / LEDGER) or is_listening(rpc_socket_path(folder)):
        return read_overdue_work(folder)
    with read_ledger(folder / LEDGER) as view:
        height = view.store.height()
        since_s = view.store.record(height).time_s if height else read_market_time_s(view)
    what = "start this validator; its copy of the ledger ends here, but the others may have gone on"
    return [OverdueWork(what, since_s, "node"), *_load_failures(folder)]


def _compute_tolerance_s(view: LedgerView) -> int:
    rehearsal = view.genesis.rehearsal
    return TOLERANCE_S * (1 if rehearsal is None else rehearsal.speed)


def read_market_time_s(view: StoreView) -> int:
    """Return the current market time of a stored ledger."""
    height = view.store.height()
    header_s = view.store.record(height).time_s if height else 0
    return compute_market_time_s(view.genesis, time.time(), header_s)


def save_failures(folder: Path, failures: list[OverdueWork]) -> None:
    """Publish a node's failures. On a full disk they are only in its log."""
    with contextlib.suppress(OSError, StoreError):
        if failures:
            write_atomically(folder / FAILURES, msgspec.json.encode(failures))
        else:
            (folder / FAILURES).unlink(missing_ok=True)


def _load_failures(folder: Path) -> list[OverdueWork]:
    try:
        return msgspec.json.decode((folder / FAILURES).read_bytes(), type=list[OverdueWork])
    except FileNotFoundError:
        return []
    except (OSError, msgspec.MsgspecError) as error:
        return [OverdueWork(f"read {FAILURES}: {error}", 0, "node")]


def _classify(kind: int, body: Wire | None) -> _Work:
    return kind, body.phase if isinstance(body, MovePhase) else 0


def _read_work_after(view: StoreView, time_s: int) -> set[_Work]:
    """Return the work that was accepted in the blocks after a market time."""
    store, work = view.store, set()
    height = store.height()
    # A validator that started from a snapshot lacks the blocks before it.
    while height and store.record_bytes(height) and store.record(height).time_s > time_s:
        height -= 1
    for _, data in store.accepted_envelopes(height):
        envelope = decode(Envelope, data)
        phase = decode(MovePhase, envelope.public) if envelope.kind == Kind.PHASE else None
        work.add(_classify(envelope.kind, phase))
    return work


def _list_due_work(
    folder: Path, context: Context, latest_s: int, was_blocked: Callable[[Request | Job], bool]
) -> Iterator[OverdueWork]:
    missing = RoleDuty("missing readings", "office", Role(0), list_missing_readings)
    erasures = RoleDuty("unconfirmed erasures", "validators", Role(0), list_unconfirmed_erasures)
    for entry in (missing, erasures, *list_duties(folder, context.market)):
        try:
            for step in entry.duty(context):
                if isinstance(step, OverdueWork):
                    yield step
                elif (
                    isinstance(step, Request | Job)
                    and step.due_s is not None
                    # A stepped clock has no tolerance, and its next step begins with this work.
                    and step.due_s < context.now_s
                    and not was_blocked(step)
                ):
                    yield OverdueWork(step.what, step.due_s, entry.responsible)
        except Exception as error:  # noqa: BLE001 - one broken duty must not hide the others
            what = f"{entry.name}: {type(error).__name__}: {error}"
            yield OverdueWork(what, latest_s, entry.responsible)
