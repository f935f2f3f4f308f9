"""The gate between a replica and its host, which keeps the replica from voting when it must not.

Withholding signatures is not enough. A replica counts its own vote, and its timers move it to later
views, which would make an old record look current. So the gate also holds back the events that
lead to a vote.
"""

from collections import deque
from collections.abc import Callable
from typing import Any

from gridpact.consensus.protocol import Position
from gridpact.consensus.state_machine import (
    Effect,
    Event,
    Judged,
    Overdue,
    Propose,
    ReadRequest,
    Received,
    Reconfigure,
    Refused,
    SetTimer,
    Signer,
    TimerFired,
    TransferLeadership,
)
from gridpact.node.guard.readers import ELECTION, FrameReader
from gridpact.node.guard.state_machine import Guard, Phase
from gridpact.node.signer.replica_signer import WITHHELD
from gridpact.node.signer.statements import Mark

HELD_MAX = 32
"""Number of each peer's frames that wait for the end of the asking; older ones are dropped."""
RETRY_MS = 500
"""Delay after which a timer that was held back fires again."""


class Gate:
    """Filters a replica's events and signatures. It implements the consensus `Signer`.

    Args:
        read_log: returns the position of the replica's durable log.
    """

    def __init__(
        self,
        guard: Guard,
        reader: FrameReader,
        signer: Signer,
        read_log: Callable[[], Position],
        retry_ms: int = RETRY_MS,
    ) -> None:
        self.guard, self._reader, self._signer = guard, reader, signer
        self._read_log, self._retry_ms = read_log, retry_ms
        self.may_fetch = False
        """Whether the replica fetches blocks while it asks. The host sets it if the asking lasts,
        because the validators that could answer may have joined in those blocks."""
        self.has_seen_election = False
        """Whether a peer has voted for a new leader since the host last reset this."""
        self._has_caught_up = False
        self._held: dict[str, deque[Event]] = {}

    @property
    def is_open(self) -> bool:
        """Whether the replica may vote."""
        if self.guard.phase is not Phase.CLEARED:
            return False
        if not self._has_caught_up:
            floor = self.guard.floor
            self._has_caught_up = floor is None or self._reader.has_reached(self._read_log(), floor)
        # Without this validator the others may never commit the floor's height.
        return self._has_caught_up or self.guard.is_indispensable

    def intercept(self, event: Event) -> list[Effect] | None:
        """Return None if the replica may handle an event, and otherwise the effects instead."""
        if isinstance(event, Received):
            return None if self._receive(event) else []
        if self.is_open:
            return None
        if isinstance(event, TimerFired):
            is_poll = event.timer in self._reader.polls
            return None if is_poll else [SetTimer(event.timer, self._retry_ms)]
        if isinstance(event, Propose | ReadRequest | Reconfigure):
            return [Refused(event.token, "")]
        if isinstance(event, Judged):
            self._hold("", event)
        return [] if isinstance(event, Judged | Overdue | TransferLeadership) else None

    def release(self) -> list[Event]:
        """Return the events that were held back, once the replica may handle them."""
        if not self._held or not self.is_open:
            return []
        held, self._held = self._held, {}
        return [event for events in held.values() for event in events]

    def sign(self, data: bytes) -> bytes:
        """Sign, or return `WITHHELD` for a statement that the validator must not make."""
        message, mark = self._reader.parse(self.guard.name, data)
        if mark is not None and not self._permits(message, mark):
            return WITHHELD
        signature = self._signer.sign(data)
        if mark is not None and signature != WITHHELD:
            self.guard.on_signed(mark)
        return signature

    def _receive(self, event: Received) -> bool:
        """Show a frame to the guard, and return whether the replica may handle it."""
        statement = self._reader.open_frame(event.peer, self.guard.name, event.data)
        message, mark = self._reader.parse(event.peer, statement.data if statement else b"")
        if statement is None or message is None:
            return True  # the replica reports it
        if mark is not None:
            self.guard.on_statement(statement, mark)
            self.has_seen_election |= mark.lane == ELECTION
        if self._permits(message, mark):
            return True
        if self.guard.phase is Phase.ASKING:
            self._hold(event.peer, event)
        return False

    def _permits(self, message: Any, mark: Mark | None) -> bool:
        phase, floor = self.guard.phase, self.guard.floor
        if phase is Phase.SILENT:
            return False
        if phase is Phase.ASKING:
            return self.may_fetch and self._reader.is_catch_up(message, None)
        if not self.is_open:
            return self._reader.is_catch_up(message, floor)
        if floor is None or self._reader.is_above(message, mark, floor):
            return True
        # Raft's pre-votes and denials promise nothing, and may be the only way to learn the term.
        return mark is None and self.guard.is_indispensable

    def _hold(self, source: str, event: Event) -> None:
        self._held.setdefault(source, deque(maxlen=HELD_MAX)).append(event)
