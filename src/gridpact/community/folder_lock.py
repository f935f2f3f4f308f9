"""The lock by which one program at a time changes a community."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import LOCK, take_lock
from gridpact.core.text.translation import Message
from gridpact.node.client.outages import find_outage
from gridpact.node.client.submission import runs_by_itself
from gridpact.node.membership.layout import LEDGER

if TYPE_CHECKING:
    from pathlib import Path


LOCK_WAIT_S = 60.0


@contextmanager
def lock_folder(folder: Path, on_wait: Callable[[], None] = lambda: None) -> Iterator[None]:
    """Lock a community against other programs. The lock ends with the process that holds it.

    Args:
        on_wait: called once if another program holds the lock.
    Raises:
        InputError: that program has not finished within `LOCK_WAIT_S`.
    """
    _observe_node(folder)
    deadline = time.monotonic() + LOCK_WAIT_S
    with (folder / LOCK).open("ab") as file:
        if not take_lock(file.fileno()):
            on_wait()
            while not take_lock(file.fileno()):
                if time.monotonic() > deadline:
                    text = Message(
                        "another command is changing this community; try again when it has finished"
                    )
                    raise InputError([Problem(str(folder), text)])
                _observe_node(folder)
                time.sleep(0.1)
        yield


def is_locked(folder: Path) -> bool:
    """Return whether a program is changing a community right now."""
    with (folder / LOCK).open("ab") as file:
        return not take_lock(file.fileno())


def _observe_node(folder: Path) -> None:
    """Start timing an outage now, so that a wait for the lock and one for a quorum overlap."""
    if runs_by_itself(folder / LEDGER):
        find_outage(folder)
