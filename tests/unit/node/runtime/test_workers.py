"""A worker pool stops its queued work when it is interrupted."""

from concurrent.futures import Future

import pytest

from gridpact.node.runtime.workers import worker_pool

TASKS = 200
WORK = range(200_000)
"""Work per task, enough that tasks are still queued after the last is submitted."""


def test_interrupt_cancels_queued_tasks() -> None:
    tasks: list[Future[int]] = []

    def work() -> None:
        with worker_pool(1) as pool:
            tasks.extend(pool.submit(sum, WORK) for _ in range(TASKS))
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        work()
    assert any(task.cancelled() for task in tasks)


def test_all_tasks_complete_without_an_interrupt() -> None:
    with worker_pool(2) as pool:
        tasks = [pool.submit(sum, range(number)) for number in range(5)]
        assert [task.result() for task in tasks] == [0, 0, 1, 3, 6]
