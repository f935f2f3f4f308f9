"""A note on stderr while the first run after installation compiles code."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

NOTE = "compiling, once after installation: it can take a few minutes; later runs load the result\n"


@contextmanager
def compiling_noted(*, quiet: bool) -> Iterator[None]:
    """Say on stderr when code is compiled, not when it comes from the cache on disk.

    Args:
        quiet: whether to be silent in any case.
    """
    if quiet:
        yield
        return
    from numba.core import event

    class Note(event.Listener):
        """Speaks at the first pass of the compiler; loading from the cache runs none."""

        said = False

        def on_start(self, event: object) -> None:
            if not self.said:
                self.said = True
                sys.stderr.write(NOTE)

        def on_end(self, event: object) -> None:
            """Say nothing."""

    with event.install_listener("numba:run_pass", Note()):
        yield
