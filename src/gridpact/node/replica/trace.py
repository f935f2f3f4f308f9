"""Trace recording: each step of the replica is written before any of its effects runs.

The trace of a killed validator therefore covers everything that its peers can have observed. The
file is not synced, so a power failure may lose the last steps. Traces are only diagnostic: if a
write fails or the size limit is reached, recording stops and the validator continues.
"""

import os
import re
from itertools import count
from pathlib import Path

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.state_machine import Effect, Event, Replica, Signer, Verifier
from gridpact.consensus.trace import (
    TRACE,
    End,
    Step,
    begin_bytes,
    digest,
    frame_bytes,
)
from gridpact.core.log import get_logger
from gridpact.node.storage.errors import store_errors

TRACE_BYTES_MAX = 2**30
"""Maximum size of one trace file."""

_log = get_logger(__name__)


def delete_traces(home: Path) -> None:
    """Delete the traces of all starts, which hold every block that the replica has seen."""
    with store_errors(home):
        for path in home.glob(f"{TRACE}*"):
            if re.fullmatch(rf"{TRACE}(-\d+)?", path.name) and path.is_file():
                path.unlink()


class Recorder:
    """Records a replica's events and effects, and wraps its signer and verifier."""

    def __init__(self, home: Path, origin: Origin, signer: Signer, verifier: Verifier) -> None:
        """Start a new trace file in a validator's home folder.

        Args:
            origin: the replica's initial conditions.
            signer: the replica's signer.
            verifier: verifies the frames of all validators.
        """
        self._signer, self._verifier = signer, verifier
        self._state_hash = protocol_of(origin.kind).state_hash
        self._current: tuple[int, Event | None] | None = None
        """(time, event) of the step in progress."""
        self._signatures: list[bytes] = []
        self._verdicts: list[bool] = []
        self.path, self._size = home / TRACE, 0
        self._file = -1
        """File descriptor, or -1 once recording has stopped."""
        for number in count(1):
            try:
                self._file = os.open(self.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
                break
            except FileExistsError:
                self.path = home / f"{TRACE}-{number}"
            except OSError as error:
                self.stop(error.strerror)
                break
        self._write(begin_bytes(origin))

    def sign(self, data: bytes) -> bytes:
        """Sign the data and record the signature."""
        signature = self._signer.sign(data)
        self._signatures.append(signature)
        return signature

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Verify a signature and record the result."""
        verdict = self._verifier.verify(sender, data, signature)
        self._verdicts.append(verdict)
        return verdict

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Verify a signature under a certified key and record the result."""
        verdict = self._verifier.verify_key(key, data, signature)
        self._verdicts.append(verdict)
        return verdict

    def record_event(self, now_ms: int, event: Event | None) -> None:
        """Record the replica's next event; None stands for its start."""
        self._current = (now_ms, event)

    def record_effects(self, effects: list[Effect]) -> None:
        """Record the effects of the current step, before any of them runs."""
        self._step([digest(effect) for effect in effects])

    def close(self, replica: Replica) -> None:
        """End the trace with the replica's state hash, unless its last step raised."""
        if self._current is None:
            self._write(frame_bytes(End(self._state_hash(replica))))
        else:
            self._step(None)
        if self._file >= 0:
            os.close(self._file)
            self._file = -1

    def _step(self, digests: list[bytes] | None) -> None:
        if self._current is not None:
            step = Step(*self._current, self._signatures, self._verdicts, digests)
            self._write(frame_bytes(step))
        self._current = None
        self._signatures.clear()
        self._verdicts.clear()

    def _write(self, data: bytes) -> None:
        if self._file < 0:
            return
        if self._size + len(data) > TRACE_BYTES_MAX:
            self.stop(f"it has {self._size} bytes")
            return
        self._size += len(data)
        try:
            while data:
                data = data[os.write(self._file, data) :]
        except OSError as error:
            self.stop(error.strerror)

    def stop(self, why: str | None) -> None:
        """Record nothing more until the validator is started again."""
        _log.warning("trace ends", path=str(self.path), reason=why)
        if self._file >= 0:
            os.close(self._file)
            self._file = -1
