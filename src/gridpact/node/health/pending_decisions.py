"""The decisions that wait for one validator's people, for `/health?strict` and the log.

Conditions describe the whole consortium. A decision is pending only at the validators that can
still answer it, so that an alarm ends with a partner's own answer.
"""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.governance.validation import count_missing_approvals
from gridpact.ledger.limits.approvals import list_approvers
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.health.gauges import SAMPLE_S
from gridpact.node.health.office_conditions import (
    read_disputed_days,
    read_due_notices,
    read_open_requests,
)
from gridpact.node.health.stored_state import StoredState
from gridpact.node.membership.layout import LEDGER
from gridpact.node.membership.settings import NODE
from gridpact.node.storage.store import LedgerStore

IDLE_SAMPLE_S = 600.0
"""Interval of the log's samples without a new block; a cancellation becomes due by the clock."""
_READ_ERRORS = GridpactError, OSError, msgspec.MsgspecError

_log = get_logger(__name__)


class PendingDecision(NamedTuple):
    """A change notice, a request for approval, a proposal or a day with disputed readings."""

    kind: Literal["notice", "approval", "vote", "readings"]
    name: str
    """The name that the command for its answer takes. It may hold a member's pseudonym."""


class _Identity(msgspec.Struct, frozen=True):
    """The part of `node.json` that all engines share."""

    name: str


def list_pending_decisions(state: StoredState, validator: str) -> Iterator[PendingDecision]:
    """Yield the decisions that wait for a validator."""
    seats, now_s = get_seats(state.genesis, state), state.read_time_s()
    if validator not in seats.list_active():
        return
    if validator in list_approvers(state.genesis, state):
        for notice in read_due_notices(state):
            if validator not in notice.acknowledged_by:
                yield PendingDecision("notice", f"notice-{notice.number}")
        for name, request in read_open_requests(state).items():
            if validator not in (request.requester, *request.approvals):
                yield PendingDecision("approval", name)
    for proposal in list_proposals(state):
        has_voted = validator in (*proposal.approvals, *proposal.rejections)
        if proposal.is_open(now_s) and not has_voted and count_missing_approvals(seats, proposal):
            yield PendingDecision("vote", str(proposal.number))
    # Everybody can end a dispute: the office and the witness by an import, the others by accepting.
    for day in read_disputed_days(state):
        yield PendingDecision("readings", day)


def _read_decisions(home: Path) -> list[PendingDecision]:
    name = msgspec.json.decode((home / NODE).read_bytes(), type=_Identity).name
    with closing(LedgerStore.open(home / LEDGER, writable=False)) as store, store.one_moment():
        return list(list_pending_decisions(StoredState(store), name))


def read_pending_kinds(home: Path) -> list[str]:
    """Return the kinds of a folder's pending decisions, or `unreadable` if they are unknown.

    Anybody may read the result, because it has no names, days or counts.
    """
    try:
        decisions = _read_decisions(home) if (home / NODE).is_file() else []
    except _READ_ERRORS:
        return ["unreadable"]
    return sorted({decision.kind for decision in decisions})


class DecisionLog:
    """Logs each decision once when it begins to wait, and once more after a restart."""

    def __init__(self, home: Path, get_height: Callable[[], int]) -> None:
        self._home, self._get_height = home, get_height
        self._logged: set[PendingDecision] = set()

    def sample(self) -> None:
        """Read the stored ledger, and log the decisions that are new."""
        decisions = _read_decisions(self._home)
        for decision in decisions:
            if decision not in self._logged:
                _log.warning("a decision waits for you", kind=decision.kind, name=decision.name)
        self._logged = set(decisions)

    async def run(self) -> None:
        """Take samples until cancelled, in a thread so that they never delay consensus."""
        sampled_height, due_s = -1, 0.0
        while True:
            height, now_s = self._get_height(), time.monotonic()
            if height != sampled_height or now_s >= due_s:
                with suppress(*_READ_ERRORS):  # `/health` reports them as `unreadable`.
                    await asyncio.to_thread(self.sample)
                    sampled_height, due_s = height, now_s + IDLE_SAMPLE_S
            await asyncio.sleep(SAMPLE_S)
