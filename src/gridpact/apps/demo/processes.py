"""A running demo village in a temporary folder.

Its market, its history, each validator and the parent chain get a process of their own. All of them
end when a pipe from this process closes, so none outlives it.
"""

import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import StoreError
from gridpact.core.scratch import scratch_folder
from gridpact.node.runtime.ports import free_ports

if TYPE_CHECKING:
    from gridpact.lab.demo_village.faults import Faults
    from gridpact.node.devnet import Devnet

FOUNDED = "founded"
"""Name of an empty file beside the village's folder, which lets the validators start."""
POLL_S = 0.1
HEAD_START_S = 10
"""Time after the founding for which other work waits, so that the first page appears sooner."""
PROGRAM = (sys.executable, "-P", "-m", "gridpact.apps.demo")


class Village(NamedTuple):
    """A demo community whose node is starting or running."""

    folder: Path
    is_preparing: Callable[[], bool]
    """Returns whether its past months are still being entered."""
    faults: Faults | None = None
    """The faults that guests can inject; None without validators."""
    wait_for_node: Callable[[], object] = bool
    """Returns once blocks can be committed, and raises StoreError if a process has failed."""


@contextmanager
def run_village(
    speed: int,
    begin_hour: int,
    meanwhile: Callable[[], object],
    *,
    has_validators: bool,
    paper: str,
) -> Iterator[Village]:
    """Found a village and run it; afterwards, stop it and delete its folder.

    Args:
        meanwhile: called while the village is being founded.
    Raises:
        StoreError: the village could not be founded, for example on a full disk.
    """
    with ExitStack() as stack:
        folder = stack.enter_context(scratch_folder("demo-")) / "sonnfeld"
        (port,) = free_ports("127.0.0.1", 1)
        parent = f"http://127.0.0.1:{port}" if has_validators else ""
        market = stack.enter_context(_start("market", folder, speed, begin_hour, parent, paper))
        # The founding takes longest, so all other code is loaded while it runs.
        from gridpact.lab.demo_village.faults import Faults
        from gridpact.lab.demo_village.founding import locate_validators
        from gridpact.node.devnet import Devnet

        meanwhile()
        _read_progress(market, folder)  # The folders exist.
        validators = Devnet(list(locate_validators(folder).values()))
        validators.program = (*PROGRAM, "validator", str(folder))
        stack.callback(validators.kill)
        validators.start()
        if has_validators:
            stack.enter_context(_start("parent_chain", folder, port, speed))
        _read_progress(market, folder)  # The first day is traded.
        folder.with_name(FOUNDED).touch()
        history = stack.enter_context(_start("history", folder))
        yield Village(
            folder,
            lambda: history.poll() is None,
            Faults(validators, folder) if has_validators else None,
            partial(wait_until_well, folder, partial(_check_processes, folder, market, validators)),
        )


def wait_until_well(folder: Path, check: Callable[[], object] = bool) -> None:
    """Wait until a folder's node can commit blocks, and call `check` while it cannot."""
    from gridpact.node.client.submission import read_peer_status

    while not ((status := read_peer_status(folder)) and status.is_well):
        check()
        time.sleep(POLL_S)


def _check_processes(folder: Path, market: subprocess.Popen[bytes], validators: Devnet) -> None:
    if stopped := validators.stopped:
        raise StoreError(f"{folder}: {validators.why_stopped(stopped[0])}")
    if market.poll() is not None:
        raise _describe_failure(folder)


def _read_progress(market: subprocess.Popen[bytes], folder: Path) -> None:
    """Wait until the market's process reports the end of its next step."""
    if market.stdout is None or not market.stdout.readline():
        raise _describe_failure(folder)


def _describe_failure(folder: Path) -> StoreError:
    return StoreError(f"{folder}: the demo community could not be created; see the error above")


@contextmanager
def _start(*arguments: object) -> Iterator[subprocess.Popen[bytes]]:
    """Run a module of this package as a process until the `with` block ends."""
    # In a session of its own, so that Ctrl-C reaches only the server, which then stops it.
    with subprocess.Popen(  # noqa: S603 - our own module
        [*PROGRAM, *map(str, arguments)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        start_new_session=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()
