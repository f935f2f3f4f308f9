"""Messages between the grid operator and a provider, and their validation on both sides."""

import io
from random import Random
from typing import Any

import msgspec
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.papers.test_sun23_tracing import CURVES
from tests.unit.energy.carbon.flows import random_flow

from gridpact.energy.carbon.masking import (
    mask_curves,
    mask_problem,
    problem_of,
    solve_masked,
    sparse_mask,
)
from gridpact.node.runtime.frames import LENGTH_BYTES, FrameReader
from gridpact.simulation.outsourcing.providers.protocol import (
    FRAME_BYTES_MAX,
    DeclinedError,
    ProtocolError,
    Rejection,
    Result,
    Task,
    encode_frame,
    read_result,
    read_task,
    task_of,
)
from gridpact.simulation.outsourcing.providers.worker import serve

bits = Random(1).randbytes
PROBLEM = problem_of(random_flow(4, 6, 4, acyclic=True))
MASKED = mask_problem(PROBLEM, sparse_mask(PROBLEM, bits))
PRICED = mask_curves(CURVES, np.array([400.0, 100.0]), bits)[0]
TASK = task_of(7, MASKED, PRICED)
REPLACE = msgspec.structs.replace


def encode_message(message: Task | Result | Rejection) -> bytes:
    return encode_frame(message)[LENGTH_BYTES:]


def answers(data: bytes) -> list[bytes]:
    """Return the frames that a provider writes in response to `data`."""
    sink = io.BytesIO()
    serve(io.BytesIO(data).read, sink)
    reader, frames = FrameReader(FRAME_BYTES_MAX), []
    reader.feed(sink.getvalue())
    while (message := reader.next()) is not None:
        frames.append(message)
    return frames


def test_task_and_result_round_trip_exactly() -> None:
    task, problem, curves = read_task(encode_message(TASK))
    assert task == TASK
    assert (problem.matrix != MASKED.matrix).nnz == 0
    np.testing.assert_array_equal(problem.right, MASKED.right)
    np.testing.assert_array_equal(curves.powers, PRICED.powers)
    first, second = answers(encode_frame(TASK) + encode_frame(REPLACE(TASK, number=8)))
    np.testing.assert_array_equal(read_result(first, TASK)[0], solve_masked(MASKED))
    with pytest.raises(ProtocolError, match="task 8; expected version 1, task 7"):
        read_result(second, TASK)


def replace_number(data: bytes, at: int, value: int) -> bytes:
    numbers = np.frombuffer(data, dtype="<i4").copy()
    numbers[at] = value
    return numbers.tobytes()


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"version": 2}, "speaks version 2, this gridpact 1"),
        ({"nodes": -1}, "-1 nodes"),
        ({"nodes": 10**9}, "1000000000 nodes"),
        ({"sources": 10**9}, "1000000000 sources"),
        ({"units": 10**9}, "1000000000 units"),
        ({"units": 3}, "curves has"),
        ({"right": b""}, "right has 0 bytes"),
        ({"value": TASK.value[:-1]}, "row has"),
        ({"start": TASK.start[:-4]}, "start has"),
        ({"start": replace_number(TASK.start, 0, 1)}, "column offsets"),
        ({"start": replace_number(TASK.start, 1, 10**6)}, "column offsets"),
        ({"row": replace_number(TASK.row, 0, -1)}, "column offsets"),
        ({"row": replace_number(TASK.row, 0, TASK.nodes)}, "column offsets"),
        ({"row": np.zeros(len(TASK.row) // 4, dtype="<i4").tobytes()}, "not ascending"),
    ],
)
def test_invalid_tasks_are_rejected(change: dict[str, Any], words: str) -> None:
    """The rejection carries the task's number, and the provider keeps serving."""
    bad = REPLACE(TASK, **change)
    with pytest.raises(ProtocolError, match=words):
        read_task(encode_message(bad))
    refused, good = answers(encode_frame(bad) + encode_frame(TASK))
    with pytest.raises(DeclinedError, match=words):
        read_result(refused, TASK)
    read_result(good, TASK)


def test_a_singular_task_is_refused() -> None:
    zero = REPLACE(TASK, value=bytes(len(TASK.value)))
    with pytest.raises(DeclinedError, match="singular"):
        read_result(answers(encode_frame(zero))[0], TASK)


def test_a_length_is_refused_before_anything_is_read() -> None:
    (refused,) = answers((FRAME_BYTES_MAX + 1).to_bytes(LENGTH_BYTES, "big") + encode_frame(TASK))
    with pytest.raises(ProtocolError, match="task 0; expected"):
        read_result(refused, TASK)


def test_a_cut_stream_ends_quietly() -> None:
    assert answers(encode_frame(TASK)[:-1]) == []
    assert answers(b"\x00\x00") == []


@given(st.integers(0, len(encode_message(TASK)) - 1), st.integers(1, 255))
def test_a_changed_byte_breaks_nothing(at: int, by: int) -> None:
    """A corrupted task either parses as another task or raises ProtocolError."""
    data = bytearray(encode_message(TASK))
    data[at] ^= by
    try:
        task, problem, _ = read_task(bytes(data))
    except ProtocolError:
        return
    assert problem.right.shape == (task.nodes, task.sources)


@given(st.binary(max_size=200))
def test_noise_is_no_result(data: bytes) -> None:
    with pytest.raises(ProtocolError):
        read_result(data, TASK)
