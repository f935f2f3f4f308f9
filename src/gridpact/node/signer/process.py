"""Running a signer: this process as one, or one as a child of a node."""

from __future__ import annotations

import argparse
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import IO, Any, cast

import structlog

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.core.errors import GridpactError, invariant
from gridpact.node.signer.cometbft_signer import CometbftSigner
from gridpact.node.signer.errors import SignerGoneError
from gridpact.node.signer.folder import (
    POSITION,
    SETTINGS,
    SOCKET,
    Settings,
    first_position,
    read_settings,
)
from gridpact.node.signer.keyfile import SigningKey, key_path, unlock_with
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.replica_signer import ReplicaSigner
from gridpact.node.signer.service import SignerService
from gridpact.node.signer.sign_state import PositionFile

READY = b"ready\n"
"""What a child writes once it can be reached."""
LOCK_WAITS_S = 3.0
"""How long the signer of a node that has just been killed may take to end."""
STOP_WAITS_S = 5.0

_log = structlog.get_logger(__name__)


def run(
    folder: Path,
    *,
    passphrase_file: Path | None = None,
    parent: int | None = None,
    ready: Callable[[], None] = lambda: None,
) -> None:
    """Be the signer of a folder until SIGTERM or SIGINT.

    Args:
        passphrase_file: see `unlock_with`.
        parent: descriptor of a pipe; when its other end closes, this ends too.
        ready: called once nodes can connect.
    Raises:
        InputError: no such folder, or no way to unlock its key.
        StoreError: the position is damaged or used by another signer, or cannot be kept.
    """
    settings = read_settings(folder)
    key = unlock_with(key_path(folder, settings.key), passphrase_file=passphrase_file)
    woken, waker = socket.socketpair()
    with _opened(folder, settings, key) as serve:
        for number in (signal.SIGTERM, signal.SIGINT):
            if parent is None:
                signal.signal(number, lambda *_: waker.close())
            else:  # a child that ended before its node would leave it without signatures
                signal.signal(number, signal.SIG_IGN)
        _log.info("signer started", name=settings.name, public=key.public.hex())
        ready()
        try:
            serve(woken.fileno() if parent is None else parent)
        finally:
            _log.info("signer stopped", name=settings.name)


@contextmanager
def _opened(folder: Path, settings: Settings, key: SigningKey) -> Iterator[Callable[[int], None]]:
    """Take the position, and give what serves until its argument can be read."""
    recovery, kind = Recovery(folder), type(first_position(settings.kind))
    with closing(PositionFile[Any](folder / POSITION, kind, wait_s=LOCK_WAITS_S)) as file:
        if not ENGINES[settings.kind].protocol:
            # the protocol of CometBFT loads all of its room, which needs this one
            from gridpact.node.signer.privval import CometbftService

            cometbft_signer = CometbftSigner(key, file, recovery)
            yield CometbftService(folder / SOCKET, settings.chain_id, cometbft_signer).serve
            return
        promises, chain = protocol_of(settings.kind).promises, bytes.fromhex(settings.chain)
        signer = ReplicaSigner(key, promises, chain, settings.name, file, recovery)
        with closing(SignerService(folder, settings, key.public, signer)) as service:
            yield service.serve


class SignerProcess:
    """A signer as a child; it also ends when this process ends or is killed.

    Args:
        passphrase_file: see `unlock_with`; the child knows the environment too.
    Raises:
        SignerGoneError: it did not start; says why.
    """

    def __init__(self, folder: Path, *, passphrase_file: Path | None = None) -> None:
        if not (folder / SETTINGS).is_file():
            raise SignerGoneError(
                f"{folder} has no signer: it is in no backup, and without its key this validator "
                "cannot vote again. Look for it on the old disk; if it is lost, the others go on "
                "with one validator fewer until a new genesis"
            )
        command = [sys.executable, "-m", "gridpact.node.signer", str(folder), "--child"]
        if passphrase_file is not None:
            command += ["--passphrase-file", str(passphrase_file)]
        log = folder / "signer.log"
        with log.open("ab") as sink:
            self._process = subprocess.Popen(  # noqa: S603 (this interpreter, our module)
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=sink
            )
        if self._output.readline() != READY:
            self.stop()
            said = log.read_text(encoding="utf-8", errors="replace").splitlines()
            raise SignerGoneError(f"{folder}: the signer did not start: {said[-1] if said else ''}")

    @property
    def pid(self) -> int:
        """Of the child."""
        return self._process.pid

    def fileno(self) -> int:
        """Return a descriptor that can be read once the child has ended."""
        return self._output.fileno()

    @property
    def _output(self) -> IO[bytes]:
        """The child's standard output, on which it only says that it is ready."""
        invariant(self._process.stdout is not None, "the child was started with pipes")
        return cast("IO[bytes]", self._process.stdout)

    def stop(self) -> None:
        """Ask the child to end, and kill it when it does not."""
        for pipe in (self._process.stdin, self._process.stdout):
            if pipe is not None:
                pipe.close()
        try:
            self._process.wait(STOP_WAITS_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()


def main(arguments: Sequence[str]) -> int:
    """`python -m gridpact.node.signer FOLDER`; returns the exit code."""
    parser = argparse.ArgumentParser(prog="gridpact.node.signer")
    parser.add_argument("folder", type=Path, help="folder of the signer")
    parser.add_argument("--passphrase-file", type=Path, help="only its owner may read it")
    parser.add_argument("--child", action="store_true", help="end when standard input closes")
    options = parser.parse_args(arguments)

    def say_ready() -> None:
        sys.stdout.buffer.write(READY)
        sys.stdout.buffer.flush()

    structlog.configure(logger_factory=structlog.WriteLoggerFactory(file=sys.stderr))
    try:
        run(
            options.folder,
            passphrase_file=options.passphrase_file,
            parent=sys.stdin.fileno() if options.child else None,
            ready=say_ready,
        )
    except GridpactError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0
