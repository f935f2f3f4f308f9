"""A provider's main loop: read tasks, solve them and write results until the input ends.

The provider sees only masked data.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, BinaryIO

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.energy.carbon.masking import price_masked, solve_masked
from gridpact.node.runtime.frames import FrameError, FrameReader
from gridpact.simulation.outsourcing.providers.protocol import (
    FRAME_BYTES_MAX,
    REASON_CHARACTERS_MAX,
    VERSION,
    ProtocolError,
    Rejection,
    Result,
    encode_frame,
    read_task,
    result_of,
)

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray
    from gridpact.energy.carbon.masking.masks import MaskedProblem


def serve(
    read: Callable[[int], bytes],
    sink: BinaryIO,
    solve: Callable[[MaskedProblem], FloatArray] = solve_masked,
) -> None:
    """Answer tasks until the input ends or a frame exceeds the size limit.

    Args:
        read: see `FrameReader.wait`.
    """
    tasks = FrameReader(FRAME_BYTES_MAX)
    while True:
        try:
            response = answer(tasks.wait(read), solve)
        except ConnectionResetError:
            return
        except FrameError as error:
            sink.write(encode_frame(_build_rejection(0, error)))
            sink.flush()
            return
        sink.write(encode_frame(response))
        sink.flush()


def answer(data: bytes, solve: Callable[[MaskedProblem], FloatArray]) -> Result | Rejection:
    """Solve one task, or return its rejection."""
    try:
        task, problem, curves = read_task(data)
    except ProtocolError as error:
        return _build_rejection(_extract_task_number(data), error)
    try:
        return result_of(task.number, solve(problem), *price_masked(curves))
    except GridpactError as error:
        return _build_rejection(task.number, error)


def _build_rejection(number: int, error: GridpactError) -> Rejection:
    return Rejection(VERSION, number, str(error)[:REASON_CHARACTERS_MAX])


def _extract_task_number(data: bytes) -> int:
    """Extract the number of an otherwise invalid task for its rejection; 0 if unreadable."""
    try:
        fields = msgspec.msgpack.decode(data, type=list[msgspec.Raw])
        return msgspec.msgpack.decode(fields[2], type=int)
    except msgspec.DecodeError, IndexError:
        return 0
