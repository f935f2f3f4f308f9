"""Running a signer, either in this process or as a child process of a node."""

import argparse
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import IO, Any, cast

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.core.errors import GridpactError, invariant
from gridpact.core.log import get_logger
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
from gridpact.node.signer.key_ring import KeyRing
from gridpact.node.signer.keyfile import SigningKey
from gridpact.node.signer.recovery import Recovery
from gridpact.node.signer.replica_signer import ReplicaSigner
from gridpact.node.signer.service import SignerService
from gridpact.node.signer.sign_state import PositionFile

READY = b"ready\n"
"""Line that a child writes once it accepts connections."""
LOCK_WAITS_S = 3.0
"""How long to wait for the signer of a just-killed node to release the lock."""
STOP_WAITS_S = 5.0

_log = get_logger(__name__)


def run(
    folder: Path,
    *,
    passphrase_file: Path | None = None,
    parent: int | None = None,
    ready: Callable[[], None] = lambda: None,
) -> None:
    """Serve as the signer of a folder until SIGTERM or SIGINT.

    Args:
        passphrase_file: see `unlock_with`.
        parent: a pipe descriptor; the signer exits when the pipe's other end closes.
        ready: called once nodes can connect.

    Raises:
        InputError: the folder is missing, or its key cannot be unlocked.
        StoreError: the sign state is corrupt, locked by another signer or cannot be written.
    """
    settings = read_settings(folder)
    key = KeyRing(folder, passphrase_file)
    woken, waker = socket.socketpair()
    with _open_service(folder, settings, key) as serve:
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
def _open_service(
    folder: Path, settings: Settings, key: SigningKey
) -> Iterator[Callable[[int], None]]:
    """Lock the sign state and yield a function that serves until a descriptor is readable."""
    recovery, kind = Recovery(folder), type(first_position(settings.kind))
    with closing(PositionFile[Any](folder / POSITION, kind, wait_s=LOCK_WAITS_S)) as file:
        if not ENGINES[settings.kind].protocol:
            # Imported late, because privval loads the cometbft package, which imports this one.
            from gridpact.node.signer.privval import CometbftService

            cometbft_signer = CometbftSigner(key, file, recovery)
            yield CometbftService(folder / SOCKET, settings.chain_id, cometbft_signer).serve
            return
        promises, chain = protocol_of(settings.kind).promises, bytes.fromhex(settings.chain)
        signer = ReplicaSigner(key, promises, chain, settings.name, file, recovery)
        with closing(SignerService(folder, settings, key.public, signer)) as service:
            yield service.serve


class SignerProcess:
    """A signer in a child process, which exits when this process exits or is killed.

    Args:
        passphrase_file: see `unlock_with`; the child also inherits the environment.

    Raises:
        SignerGoneError: the child did not start; the message gives the reason.
    """

    def __init__(self, folder: Path, *, passphrase_file: Path | None = None) -> None:
        if not (folder / SETTINGS).is_file():
            raise SignerGoneError(
                f"{folder} has no signer: it is in no backup, and without its key this validator "
                "cannot vote again. Look for it on the old disk; if it is lost, replace the "
                "validator by a proposal, as `gridpact manual validators` describes. For the "
                "office's folder, first ask the partners whether one of them has taken over; see "
                "`gridpact manual office-loss`"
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
            lines = log.read_text(encoding="utf-8", errors="replace").splitlines()
            raise SignerGoneError(
                f"{folder}: the signer did not start: {lines[-1] if lines else ''}"
            )

    @property
    def pid(self) -> int:
        """Process ID of the child."""
        return self._process.pid

    def fileno(self) -> int:
        """Return a descriptor that becomes readable when the child exits."""
        return self._output.fileno()

    @property
    def _output(self) -> IO[bytes]:
        """The child's standard output, which carries only the `READY` line."""
        invariant(self._process.stdout is not None, "the child process has no output pipe")
        return cast("IO[bytes]", self._process.stdout)

    def stop(self) -> None:
        """Ask the child to exit, and kill it after `STOP_WAITS_S`."""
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
    import structlog  # The package imports this module before `tune_process` can keep rich out.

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
