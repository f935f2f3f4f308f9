"""Calls that use Polars in a process that was forked.

A fork copies Polars' thread pool without its threads, so the child's next query waits forever. The
pool cannot be restarted, and nobody can ask whether it has started. A child that inherited the
module therefore leaves its queries to a new interpreter.
"""

import os
import pickle
import subprocess
import sys
from collections.abc import Callable
from typing import cast

from gridpact.core.errors import InputError, Problem, invariant

_PROGRAM = (
    "import pickle, sys; sys.path[:] = pickle.load(sys.stdin.buffer); "
    "from gridpact.node.runtime.forks import _serve; _serve()"
)
_inherited: set[str] = set()
"""The modules that were already imported when this process was forked."""
if hasattr(os, "register_at_fork"):  # Windows has no fork.
    os.register_at_fork(after_in_child=lambda: _inherited.update(sys.modules))


def has_inherited_polars() -> bool:
    """Return whether this process is a fork of one that had imported Polars."""
    return "polars" in _inherited


def call_in_new_process[Value](function: Callable[..., Value], *arguments: object) -> Value:
    """Call a module's function in a new interpreter; arguments and result are pickled.

    Raises:
        InputError: the function raised it.
    """
    # Not `multiprocessing`, whose daemonic workers may not have children.
    request = pickle.dumps(sys.path) + pickle.dumps((function, arguments))
    command = [sys.executable, "-c", _PROGRAM]
    process = subprocess.run(command, input=request, stdout=subprocess.PIPE, check=False)  # noqa: S603
    invariant(not process.returncode, f"{function.__name__} ended with {process.returncode}")
    value, problems = pickle.loads(process.stdout)  # noqa: S301 - from our own child
    if problems:
        raise InputError(list(problems))
    return cast("Value", value)


def _serve() -> None:
    output, sys.stdout = sys.stdout.buffer, sys.stderr  # A print must not corrupt the response.
    function, arguments = pickle.load(sys.stdin.buffer)  # noqa: S301 - from our own parent
    response: tuple[object, tuple[Problem, ...]]
    try:
        response = function(*arguments), ()
    except InputError as error:
        response = None, error.problems
    pickle.dump(response, output)
    output.flush()
