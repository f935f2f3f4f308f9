"""Faulty compute providers for demonstrations: `python -m gridpact.lab.faulty_providers KIND`.

They speak the protocol of `simulation.outsourcing.providers` on standard input and output. They run
only when their behaviour is requested by name.
"""

import os
import signal
import sys
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.carbon.masking import solve_masked
from gridpact.simulation.outsourcing.providers import HONEST

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.masking.masks import MaskedProblem


def zeros(task: MaskedProblem) -> FloatArray:
    """Return zeros without solving the task."""
    return np.zeros_like(task.right)


def scaled(task: MaskedProblem) -> FloatArray:
    """Return the solution scaled up by 10 %."""
    return 1.1 * solve_masked(task)


def single(task: MaskedProblem) -> FloatArray:
    """Return the solution rounded to single precision."""
    return solve_masked(task).astype(np.float32).astype(np.float64)


def silent(task: MaskedProblem) -> FloatArray:
    """Accept the task and never respond."""
    signal.pause()
    return task.right


KINDS: dict[str, Callable[[MaskedProblem], FloatArray]] = {
    provider.__name__: provider for provider in (zeros, scaled, single, silent)
}


def command_of(behaviour: str) -> tuple[str, ...]:
    """Return the command of a provider: an honest one, or one of `KINDS`."""
    if behaviour == "honest":
        return HONEST
    return (sys.executable, "-m", "gridpact.lab.faulty_providers", behaviour)


if __name__ == "__main__":
    from gridpact.simulation.outsourcing.providers.worker import serve

    serve(partial(os.read, sys.stdin.fileno()), sys.stdout.buffer, KINDS[sys.argv[1]])
