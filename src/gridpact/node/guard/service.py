"""The guard in a running validator: its files, timers, log lines and peer connections."""

import asyncio
import os
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from gridpact.core.log import get_logger
from gridpact.ledger.app.application import Application
from gridpact.ledger.rules.seats import separates_duties
from gridpact.node.guard.files import StatementFiles, read_evidence, write_evidence
from gridpact.node.guard.messages import GUARD_CHANNEL
from gridpact.node.guard.report import SigningReport, describe_rollback
from gridpact.node.guard.state_machine import Guard, Phase
from gridpact.node.guard.validators import RosterValidators
from gridpact.node.guard.witness import Witness
from gridpact.node.p2p import Mesh
from gridpact.node.signer.recovery import Rollback, read_rollback, write_rollback
from gridpact.node.signer.statements import Point, Reader

TICK_S = 1.0
"""Interval of repeated requests, and the longest that a peer's statement stays unsynced."""
PATIENCE_S = 5.0
"""Time after which a validator without a quorum of answers says so, and starts fetching blocks."""
_ONE_COPY = "its administrator must stop one copy; if no second one is known, replace the validator"

_log = get_logger(__name__)


def must_ask(application: Application) -> bool:
    """Return whether a validator waits for a quorum's answers under the rules in force."""
    return separates_duties(application.rules, application.state.draft(application.phase))


class GuardService:
    """Drives a `Guard` on the event loop of the peer connections.

    Every method but `report` belongs to that loop, and raises StoreError if a write fails.

    Args:
        folder: the signer's folder.
        record: see `Guard`.
    """

    def __init__(
        self,
        name: str,
        folder: Path,
        reader: Reader,
        validators: RosterValidators,
        record: Mapping[int, Point],
        *,
        must_ask: bool,
    ) -> None:
        self._folder, self._reader, self._validators = folder, reader, validators
        self._rollback, self._evidence = read_rollback(folder), read_evidence(folder)
        self._files = StatementFiles(folder)
        self._witness = Witness(reader, validators.find_key, self._files.read(), self._evidence)
        self.guard = Guard(
            name,
            os.urandom(16),
            reader,
            validators,
            self._witness,
            record,
            must_ask=must_ask,
            rollback=self._rollback,
        )
        self.changed: Callable[[], None] = lambda: None
        """Called when the phase or `is_overdue` has changed."""
        self.on_tick: Callable[[], None] = lambda: None
        """Called at most once per `TICK_S`, and only while something happens."""
        self.is_overdue = False
        """Whether the asking has lasted longer than `PATIENCE_S`."""
        self._mesh: Mesh | None = None
        self._phase, self._copies = self.guard.phase, list[str]()
        self._written = self._synced = self._witness.version
        self._started_s = time.monotonic()
        self._timer: asyncio.TimerHandle | None = None

    def start(self, mesh: Mesh) -> None:
        """Use a mesh that is about to start; its owner passes `GUARD_CHANNEL` to `receive`."""
        self._mesh, self._started_s = mesh, time.monotonic()
        mesh.connected = self._on_connected
        if self._phase is Phase.SILENT:
            _log.error("validator is silent", reason=self.report().silence)
        for evidence in self.report().evidence:
            _log.error("double signing", validator=evidence.validator, position=evidence.position)
        self.guard.ask_again()  # a validator may be a quorum by itself
        self.flush()

    def close(self) -> None:
        """Sync and close the files; call it after the mesh has closed."""
        self._mesh = None
        if self._timer is not None:
            self._timer.cancel()
        try:
            self._sync()
        finally:
            self._files.close()

    def report(self) -> SigningReport:
        """Return the current state. It is cheap, and any thread may call it."""
        phase, silence = self.guard.phase, ""
        if phase is Phase.SILENT:
            silence = describe_rollback(self._folder.parent, self._rollback.position)
        elif phase is Phase.ASKING:
            silence = (
                "does not vote until a quorum has told it what it signed last; no answer from "
                f"{', '.join(self.guard.list_unanswered())}"
            )
        # A case is closed once its key has been rotated or its validator removed.
        get_key = self._validators.get_key
        evidence = [
            known for known in self._evidence if known.key == (get_key(known.validator) or None)
        ]
        copies = self.guard.list_copies(_now_ms())
        return SigningReport(
            silence, phase is Phase.SILENT, evidence, copies, is_asking=phase is Phase.ASKING
        )

    def receive(self, peer: str, data: bytes) -> None:
        """Handle a message of a peer's guard."""
        self.guard.on_message(peer, data, _now_ms())
        copies = self.guard.list_copies(_now_ms())
        for name in set(copies) - set(self._copies):
            _log.error("a second copy of a validator is running", validator=name, remedy=_ONE_COPY)
        self._copies = copies
        self.flush()

    def write_statements(self) -> None:
        """Write the peers' statements, before the validator acts on them durably."""
        if self._written != self._witness.version:
            self._files.write(self._witness.list_stored())
            self._written = self._witness.version

    def forget_blocks(self) -> None:
        """Remove all transactions from the guard's memory and files, for an erasure."""
        self._witness.forget_blocks()
        self.flush()

    def flush(self) -> None:
        """Store and log the guard's findings, and send its messages."""
        guard = self.guard
        if guard.shown is not None and guard.shown != self._rollback.shown:
            position = self._reader.describe(guard.shown.point)
            self._rollback = Rollback(guard.shown, guard.floor, position)
            write_rollback(self._folder, self._rollback)
            _log.error("validator is silent", reason=self.report().silence)
        if self._witness.evidence is not self._evidence:
            self._store_evidence()
        if self._mesh is None:
            return
        for peer, data in guard.take_messages():
            self._mesh.send(peer, GUARD_CHANNEL, data)
        if guard.phase is not self._phase:
            self._phase = guard.phase
            if self._phase is Phase.CLEARED:
                _log.info("a quorum has confirmed the signing record")
            self.changed()
        is_busy = self._phase is Phase.ASKING or self._synced != self._witness.version
        if is_busy and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(TICK_S, self._tick)

    def _store_evidence(self) -> None:
        evidence = self._witness.evidence
        if evidence != self._evidence:
            write_evidence(self._folder, evidence)
        for new in evidence[len(self._evidence) :]:
            _log.error("double signing", validator=new.validator, position=new.position)
        self._evidence = evidence

    def _on_connected(self, peer: str) -> None:
        self.guard.on_connected(peer, _now_ms())
        self.flush()

    def _tick(self) -> None:
        self._timer = None
        self._sync()
        if self.guard.phase is Phase.ASKING:
            self.guard.ask_again()
            if not self.is_overdue and time.monotonic() - self._started_s >= PATIENCE_S:
                self.is_overdue = True
                _log.warning("validator is waiting", reason=self.report().silence)
                self.changed()
        self.on_tick()
        self.flush()

    def _sync(self) -> None:
        if self._synced != self._witness.version:
            self._files.sync(self._witness.list_stored())
            self._synced = self._witness.version


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000
