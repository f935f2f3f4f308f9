"""What goes between the grid company and a provider: frames and messages, version 1.

A frame holds a MessagePack array. The grid company writes one `Task` at a time and reads one
`Result` or `Refused` with the same number. Arrays are bytes: float64 and int32, little-endian, by
rows. Matrices are sparse by column.

What comes is not trusted: counts are refused before anything is made of them. Arrays are the
receiver's own copy.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import msgspec
import numpy as np
from scipy.sparse import csc_array

from gridpact.core.errors import GridpactError
from gridpact.energy.carbon.masking.curves import MaskedCurves
from gridpact.energy.carbon.masking.masks import MaskedProblem
from gridpact.ledger.kernel.versions import protocol_problem
from gridpact.node.runtime.frames import frame

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray

VERSION = 1
FRAME_BYTES_MAX = 256 * 2**20
"""A dense mask of 2,000 nodes with 1,000 sources has 64 MB."""
NODES_MAX = 200_000
SOURCES_MAX = 20_000
REASON_CHARACTERS_MAX = 200


class ProtocolError(GridpactError):
    """The other side sent what this protocol does not allow."""


class DeclinedError(ProtocolError):
    """The provider does not do the task, and says so: as good as no answer."""


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    version: int
    number: int
    """Of the task, chosen by the grid company."""


class Task(_Message, frozen=True, tag=1):
    """Solve A' X' = B', and work out k units' coal and carbon."""

    nodes: int
    sources: int
    start: bytes
    """int32, nodes + 1: where each column of A' starts."""
    row: bytes
    """int32, ascending in each column."""
    value: bytes
    """float64."""
    right: bytes
    """float64, (nodes, sources)."""
    units: int
    curves: bytes
    """float64, (units, 3)."""
    powers: bytes
    """float64, (units, 3)."""
    zeta: bytes
    """float64, (units,)."""
    theta: bytes
    """float64, (units,)."""


class Result(_Message, frozen=True, tag=2):
    """X', w' and e'."""

    solution: bytes
    """float64, (nodes, sources)."""
    coal: bytes
    """float64, (units,)."""
    carbon: bytes
    """float64, (units,)."""


class Refused(_Message, frozen=True, tag=3):
    """The provider does not do this task."""

    reason: str


_encoder = msgspec.msgpack.Encoder()
_tasks = msgspec.msgpack.Decoder(Task)
_results = msgspec.msgpack.Decoder(Result | Refused)


def framed(message: Task | Result | Refused) -> bytes:
    """Return the frame of a message; FrameError when the other end would not take it."""
    return frame(_encoder.encode(message), FRAME_BYTES_MAX)


def task_of(number: int, problem: MaskedProblem, curves: MaskedCurves) -> Task:
    """Make the message for a task."""
    matrix = problem.matrix
    nodes, sources = problem.right.shape
    return Task(
        VERSION,
        number,
        nodes,
        sources,
        matrix.indptr.astype("<i4").tobytes(),
        matrix.indices.astype("<i4").tobytes(),
        _bytes(matrix.data),
        _bytes(problem.right),
        len(curves.zeta),
        *map(_bytes, (curves.curves, curves.powers, curves.zeta, curves.theta)),
    )


def read_task(data: bytes) -> tuple[Task, MaskedProblem, MaskedCurves]:
    """Read a task.

    Raises:
        ProtocolError: not a task, of another version, or arrays that do not fit each other.
    """
    try:
        task = _tasks.decode(data)
    except msgspec.DecodeError as error:
        raise ProtocolError(f"not a task: {error}") from None
    if task.version != VERSION:
        raise ProtocolError(protocol_problem(task.version, VERSION))
    nodes, sources, units = task.nodes, task.sources, task.units
    for name, count, most in (
        ("nodes", nodes, NODES_MAX),
        ("sources", sources, SOURCES_MAX),
        ("units", units, SOURCES_MAX),
    ):
        if not 0 <= count <= most:
            raise ProtocolError(f"{name} {count} is not allowed; allowed: 0 to {most}")
    start = _whole("start", task.start, nodes + 1)
    row = _whole("row", task.row, len(task.value) // 8)
    value = _numbers("value", task.value, (len(row),))
    rising = start[0] == 0 and start[-1] == len(row) and (np.diff(start) >= 0).all()
    if not rising or not ((row >= 0) & (row < nodes)).all():
        raise ProtocolError("columns of the matrix do not start and end where they should")
    matrix = csc_array((value, row, start), shape=(nodes, nodes))
    if not matrix.has_canonical_format:
        raise ProtocolError("rows of a column of the matrix do not ascend")
    problem = MaskedProblem(matrix, _numbers("right", task.right, (nodes, sources)))
    curves = MaskedCurves(
        _numbers("curves", task.curves, (units, 3)),
        _numbers("powers", task.powers, (units, 3)),
        _numbers("zeta", task.zeta, (units,)),
        _numbers("theta", task.theta, (units,)),
    )
    return task, problem, curves


def result_of(number: int, solution: FloatArray, coal: FloatArray, carbon: FloatArray) -> Result:
    """Make the message for a result."""
    return Result(VERSION, number, _bytes(solution), _bytes(coal), _bytes(carbon))


def read_result(data: bytes, task: Task) -> tuple[FloatArray, FloatArray, FloatArray]:
    """Read X', w' and e' of a task; their values may still be anything.

    Raises:
        DeclinedError: the provider refuses.
        ProtocolError: not a result, of another task or version, or of another shape.
    """
    try:
        result = _results.decode(data)
    except msgspec.DecodeError as error:
        raise ProtocolError(f"not a result: {error}") from None
    if (result.version, result.number) != (VERSION, task.number):
        found = f"version {result.version}, task {result.number}"
        raise ProtocolError(f"{found}; asked was version {VERSION}, task {task.number}")
    if isinstance(result, Refused):
        raise DeclinedError(f"the provider refuses: {result.reason[:REASON_CHARACTERS_MAX]!r}")
    return (
        _numbers("solution", result.solution, (task.nodes, task.sources)),
        _numbers("coal", result.coal, (task.units,)),
        _numbers("carbon", result.carbon, (task.units,)),
    )


def _bytes(numbers: FloatArray) -> bytes:
    return np.ascontiguousarray(numbers, dtype="<f8").tobytes()


def _numbers(name: str, data: bytes, shape: tuple[int, ...]) -> FloatArray:
    expected = 8 * int(np.prod(shape, dtype=np.int64))
    if len(data) != expected:
        raise ProtocolError(f"{name} has {len(data)} bytes; allowed: {expected}")
    return np.frombuffer(data, dtype="<f8").reshape(shape).astype(np.float64)


def _whole(name: str, data: bytes, count: int) -> np.ndarray[tuple[int], np.dtype[np.int32]]:
    if len(data) != 4 * count:
        raise ProtocolError(f"{name} has {len(data)} bytes; allowed: {4 * count}")
    return np.frombuffer(data, dtype="<i4").astype(np.int32)
