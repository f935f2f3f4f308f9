"""A provider that misbehaves: `faulty_provider.py KIND`, on standard input and output."""

import os
import signal
import sys
from functools import partial
from pathlib import Path

import msgspec
import numpy as np

from gridpact.energy.carbon.masking import price_masked, solve_masked
from gridpact.energy.carbon.masking.masks import MaskedProblem
from gridpact.node.runtime.frames import FrameReader
from gridpact.simulation.outsourcing.providers.protocol import (
    FRAME_BYTES_MAX,
    Rejection,
    encode_frame,
    read_task,
    result_of,
)
from gridpact.simulation.outsourcing.providers.worker import answer, serve

READ = partial(os.read, 0)


def number(task: MaskedProblem) -> np.ndarray:
    solution = solve_masked(task)
    solution[0, 0] += 1e-3 * np.abs(solution).max()
    return solution


def single(task: MaskedProblem) -> np.ndarray:
    return solve_masked(task).astype(np.float32).astype(np.float64)


def scaled(task: MaskedProblem) -> np.ndarray:
    return 1.1 * solve_masked(task)


def zeros(task: MaskedProblem) -> np.ndarray:
    return np.zeros_like(task.right)


def nan(task: MaskedProblem) -> np.ndarray:
    return np.full_like(task.right, np.nan)


def shape(task: MaskedProblem) -> np.ndarray:
    return solve_masked(task)[:-1]


def crash(task: MaskedProblem) -> np.ndarray:
    os._exit(3)


def silent(task: MaskedProblem) -> np.ndarray:
    signal.pause()
    return task.right


def once(task: MaskedProblem) -> np.ndarray:
    """Return a wrong result for the first task only; a marker file survives restarts."""
    mark = Path(sys.argv[2])
    if mark.exists():
        return solve_masked(task)
    mark.touch()
    return zeros(task)


SOLVERS = {
    one.__name__: one for one in (number, single, scaled, zeros, nan, shape, crash, silent, once)
}


def wire(kind: str) -> None:
    """Violate the wire protocol while computing correct numbers."""
    tasks, sink = FrameReader(FRAME_BYTES_MAX), sys.stdout.buffer
    while True:
        good = answer(tasks.wait(READ), solve_masked)
        if kind == "number-of-another":
            sink.write(encode_frame(msgspec.structs.replace(good, number=good.number + 1)))
        elif kind == "refuses":
            sink.write(encode_frame(Rejection(good.version, good.number, "too busy")))
        elif kind == "noise":
            sink.write(b"\x00\x00\x00\x03\xff\x00\xff")
        elif kind == "huge":
            sink.write(b"\xff\xff\xff\xff")
        elif kind == "half":
            sink.write(encode_frame(good)[:-5])
            sink.flush()
            return
        sink.flush()


def cheat_on_curves() -> None:
    """Solve the flow correctly, but return 10 % too much coal and carbon."""
    tasks, sink = FrameReader(FRAME_BYTES_MAX), sys.stdout.buffer
    while True:
        task, problem, curves = read_task(tasks.wait(READ))
        coal, carbon = price_masked(curves)
        result = result_of(task.number, solve_masked(problem), 1.1 * coal, 1.1 * carbon)
        sink.write(encode_frame(result))
        sink.flush()


if __name__ == "__main__":
    if sys.argv[1] in SOLVERS:
        serve(READ, sys.stdout.buffer, SOLVERS[sys.argv[1]])
    elif sys.argv[1] == "curves":
        cheat_on_curves()
    else:
        wire(sys.argv[1])
