"""A note on stderr when a large run waits for the compiler."""

import sys
from contextlib import AbstractContextManager, nullcontext
from functools import cache

from gridpact.core.jit import observe_compiler

NOTE = "Compiling code for a run of this size. This can take a minute; later runs reuse it.\n"


def announce_compilation(*, quiet: bool) -> AbstractContextManager[None]:
    """Print `NOTE` once if code is compiled, unless `quiet`. Loading cached code is silent."""

    @cache
    def print_once() -> None:
        sys.stderr.write(NOTE)

    return nullcontext() if quiet else observe_compiler(print_once)
