"""A running demo village in a temporary folder.

Its node and its history each get a process, so that neither delays the pages or the other.
"""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from gridpact.core.errors import StoreError
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening

POLL_S = 0.05


class Village(NamedTuple):
    """A demo community whose node is running."""

    folder: Path
    is_preparing: Callable[[], bool]
    """Returns whether its past months are still being entered."""


@contextmanager
def run_village(speed: int, begin_hour: int, meanwhile: Callable[[], object]) -> Iterator[Village]:
    """Found a village and run it; afterwards, stop it and delete its folder.

    Args:
        meanwhile: called while the village is being founded.
    Raises:
        StoreError: the village could not be founded, for example on a full disk.
    """
    with ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory(prefix="gridpact-demo-")), "sonnfeld")
        market = stack.enter_context(_start("market", folder, speed, begin_hour))
        meanwhile()
        if market.stdout is not None:
            market.stdout.readline()
        # Without a listening node, the history's first command would open the ledger itself.
        while not is_listening(rpc_socket_path(folder)):
            if market.poll() is not None:
                raise StoreError(
                    f"{folder}: the demo community could not be created; see the error above"
                )
            time.sleep(POLL_S)
        history = stack.enter_context(_start("history", folder))
        yield Village(folder, lambda: history.poll() is None)


def _start(*arguments: object) -> subprocess.Popen[bytes]:
    """Start a process that ends when its `with` block closes its standard input."""
    command = [sys.executable, "-P", "-m", "gridpact.apps.demo", *map(str, arguments)]
    # In a session of its own, so that Ctrl-C reaches only the server, which then stops it.
    return subprocess.Popen(  # noqa: S603 - our own module
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True
    )
