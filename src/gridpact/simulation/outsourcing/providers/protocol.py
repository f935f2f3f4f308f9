"""Wire protocol between the grid operator and a provider, version 1.

A frame holds a MessagePack array. The grid operator sends one `Task` at a time and reads one
`Result` or `Rejection` with the same number. Arrays are little-endian float64 or int32 bytes in
row-major order. Matrices are in compressed sparse column form.

Incoming data are untrusted: counts are validated before anything is allocated from them. The
receiver makes its own copy of every array.
"""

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
"""Frame size limit; a dense mask of 2,000 nodes with 1,000 sources takes 64 MB."""
NODES_MAX = 200_000
SOURCES_MAX = 20_000
REASON_CHARACTERS_MAX = 200


class ProtocolError(GridpactError):
    """The peer sent data that violate the protocol."""


class DeclinedError(ProtocolError):
    """The provider declined the task, which counts as no answer."""


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    version: int
    number: int
    """Task number, chosen by the grid operator."""


class Task(_Message, frozen=True, tag=1):
    """Request to solve A' X' = B' and to compute the coal and carbon of k units."""

    nodes: int
    sources: int
    start: bytes
    """Offset in `row` and `value` at which each column of A' starts; int32, nodes + 1 items."""
    row: bytes
    """Row index of each non-zero element of A'; int32, ascending in each column."""
    value: bytes
    """Non-zero elements of the masked matrix A'; float64."""
    right: bytes
    """Masked right-hand side B'; float64, shape (nodes, sources)."""
    units: int
    curves: bytes
    """Masked coal curve coefficients K'; float64, shape (units, 3)."""
    powers: bytes
    """Masked power terms T'; float64, shape (units, 3)."""
    zeta: bytes
    """Masked factors zeta' of `MaskedCurves`; float64, shape (units,)."""
    theta: bytes
    """Masked factors theta' of `MaskedCurves`; float64, shape (units,)."""


class Result(_Message, frozen=True, tag=2):
    """A provider's answer to a task: the masked solution X', coal rates w' and intensities e'."""

    solution: bytes
    """Masked solution X'; float64, shape (nodes, sources)."""
    coal: bytes
    """Masked coal rate w' of each unit; float64, shape (units,)."""
    carbon: bytes
    """Masked carbon intensity e' of each unit; float64, shape (units,)."""


class Rejection(_Message, frozen=True, tag=3):
    """Response of a provider that declines a task."""

    reason: str


_encoder = msgspec.msgpack.Encoder()
_tasks = msgspec.msgpack.Decoder(Task)
_results = msgspec.msgpack.Decoder(Result | Rejection)


def encode_frame(message: Task | Result | Rejection) -> bytes:
    """Encode a message as a frame; raise FrameError if it exceeds the size limit."""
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
    """Decode and validate a task.

    Raises:
        ProtocolError: the data are not a task, have another version, or hold inconsistent arrays.
    """
    try:
        task = _tasks.decode(data)
    except msgspec.DecodeError as error:
        raise ProtocolError(f"cannot decode the task: {error}") from None
    if task.version != VERSION:
        raise ProtocolError(protocol_problem(task.version, VERSION))
    nodes, sources, units = task.nodes, task.sources, task.units
    for name, count, limit in (
        ("nodes", nodes, NODES_MAX),
        ("sources", sources, SOURCES_MAX),
        ("units", units, SOURCES_MAX),
    ):
        if not 0 <= count <= limit:
            raise ProtocolError(f"the task has {count} {name}; allowed: 0 to {limit}")
    start = _read_int32("start", task.start, nodes + 1)
    row = _read_int32("row", task.row, len(task.value) // 8)
    value = _read_float64("value", task.value, (len(row),))
    monotonic = start[0] == 0 and start[-1] == len(row) and (np.diff(start) >= 0).all()
    if not monotonic or not ((row >= 0) & (row < nodes)).all():
        raise ProtocolError("the matrix has invalid column offsets")
    matrix = csc_array((value, row, start), shape=(nodes, nodes))
    if not matrix.has_canonical_format:
        raise ProtocolError("the row indices of a matrix column are not ascending")
    problem = MaskedProblem(matrix, _read_float64("right", task.right, (nodes, sources)))
    curves = MaskedCurves(
        _read_float64("curves", task.curves, (units, 3)),
        _read_float64("powers", task.powers, (units, 3)),
        _read_float64("zeta", task.zeta, (units,)),
        _read_float64("theta", task.theta, (units,)),
    )
    return task, problem, curves


def result_of(number: int, solution: FloatArray, coal: FloatArray, carbon: FloatArray) -> Result:
    """Make the message for a result."""
    return Result(VERSION, number, _bytes(solution), _bytes(coal), _bytes(carbon))


def read_result(data: bytes, task: Task) -> tuple[FloatArray, FloatArray, FloatArray]:
    """Decode the three arrays of a task's `Result`, checking their shapes but not their values.

    Raises:
        DeclinedError: the provider declined the task.
        ProtocolError: the data are not a result, or have another task number, version or shape.
    """
    try:
        result = _results.decode(data)
    except msgspec.DecodeError as error:
        raise ProtocolError(f"cannot decode the result: {error}") from None
    if (result.version, result.number) != (VERSION, task.number):
        received = f"version {result.version}, task {result.number}"
        raise ProtocolError(f"received {received}; expected version {VERSION}, task {task.number}")
    if isinstance(result, Rejection):
        raise DeclinedError(f"the provider declined: {result.reason[:REASON_CHARACTERS_MAX]!r}")
    return (
        _read_float64("solution", result.solution, (task.nodes, task.sources)),
        _read_float64("coal", result.coal, (task.units,)),
        _read_float64("carbon", result.carbon, (task.units,)),
    )


def _bytes(numbers: FloatArray) -> bytes:
    return np.ascontiguousarray(numbers, dtype="<f8").tobytes()


def _read_float64(name: str, data: bytes, shape: tuple[int, ...]) -> FloatArray:
    expected = 8 * int(np.prod(shape, dtype=np.int64))
    if len(data) != expected:
        raise ProtocolError(f"the array {name} has {len(data)} bytes; expected: {expected}")
    return np.frombuffer(data, dtype="<f8").reshape(shape).astype(np.float64)


def _read_int32(name: str, data: bytes, count: int) -> np.ndarray[tuple[int], np.dtype[np.int32]]:
    if len(data) != 4 * count:
        raise ProtocolError(f"the array {name} has {len(data)} bytes; expected: {4 * count}")
    return np.frombuffer(data, dtype="<i4").astype(np.int32)
