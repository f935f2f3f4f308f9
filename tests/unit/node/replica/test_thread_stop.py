"""Calls between two event loops while one of them is busy."""

import asyncio
import os
import signal
import threading
from collections.abc import Callable, Coroutine
from typing import Any, cast

import pytest
from tests.support.waiting import HANG_S

from gridpact.consensus.protocol import Leadership
from gridpact.node.replica.host import Host, ReplicaOutput
from gridpact.node.replica.thread import NetworkThread

MANY = 2_000
"""More calls than the loop's wake-up pipe can hold."""


class _NoHost:
    def stop(self) -> None:
        pass


async def _nothing() -> None:
    pass


def _leadership(term: int) -> Leadership:
    return Leadership(term, "", ready=False)


async def _make_host(thread: NetworkThread) -> tuple[Host, Callable[..., None], Any]:
    return cast(Host, _NoHost()), lambda *_: None, _nothing


async def _flood_thread(told: list[ReplicaOutput]) -> NetworkThread:
    """Return a thread that has queued many outputs while this loop was busy."""

    async def make_and_record(thread: NetworkThread) -> Any:
        threads.append(thread)
        return await _make_host(thread)

    threads: list[NetworkThread] = []
    thread = NetworkThread(make_and_record, told.append, lambda *_: None, lambda _: None)
    await thread.start()

    def flood() -> None:
        for term in range(MANY):
            thread.emit(_leadership(term))

    flooding = threading.Thread(target=flood)
    flooding.start()
    flooding.join()
    return thread


def _run(main: Coroutine[Any, Any, None]) -> None:
    async def run_with_timeout() -> None:
        async with asyncio.timeout(HANG_S):
            await main

    asyncio.run(run_with_timeout())


def test_outputs_are_delivered_in_order() -> None:
    async def run() -> None:
        told: list[ReplicaOutput] = []
        thread = await _flood_thread(told)
        for _ in range(MANY):
            await asyncio.sleep(0)
        await thread.close()
        assert told == [_leadership(term) for term in range(MANY)]

    _run(run())


def test_backlog_of_outputs_hides_no_signal() -> None:
    """A validator that executes many blocks in a row must still notice SIGTERM."""

    async def run() -> None:
        thread = await _flood_thread([])
        seen = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, seen.set)
        os.kill(os.getpid(), signal.SIGTERM)
        await seen.wait()
        await thread.close()

    _run(run())


def test_other_tasks_run_during_a_backlog_of_outputs() -> None:
    async def run() -> None:
        told: list[ReplicaOutput] = []
        thread = await _flood_thread(told)
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert 0 < len(told) < MANY
        await thread.close()

    _run(run())


def test_nothing_is_delivered_after_close() -> None:
    """Pending blocks are executed after the next start, so shutdown need not wait for them."""

    async def run() -> None:
        told: list[ReplicaOutput] = []
        thread = await _flood_thread(told)
        await thread.close()
        await asyncio.sleep(0)
        assert told == []

    _run(run())


def test_failing_callback_does_not_block_the_next() -> None:
    async def run() -> None:
        both = asyncio.Event()

        def take(what: ReplicaOutput) -> None:
            if what == _leadership(0):
                raise ValueError("refused")
            both.set()

        raised: list[object] = []
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: raised.append(context["exception"]))
        thread = NetworkThread(_make_host, take, lambda *_: None, lambda _: None)
        await thread.start()
        thread.emit(_leadership(0))
        thread.emit(_leadership(1))
        await both.wait()
        await thread.close()
        assert [type(error) for error in raised] == [ValueError]

    _run(run())


@pytest.mark.parametrize("error", [ValueError("no"), OSError("taken")])
def test_startup_error_is_raised(error: Exception) -> None:
    async def fail_to_start(_: NetworkThread) -> Any:
        raise error

    async def run() -> None:
        thread = NetworkThread(fail_to_start, lambda _: None, lambda *_: None, lambda _: None)
        with pytest.raises(type(error)):
            await thread.start()
        await thread.close()

    _run(run())
