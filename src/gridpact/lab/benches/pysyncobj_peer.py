"""PySyncObj baseline: three processes, a replicated counter and one call at a time.

`python -m gridpact.lab.benches.pysyncobj_peer N` prints the commit latency of N calls in
milliseconds. PySyncObj writes its journal to files but does not sync them to disk.
"""

import sys
import time
from multiprocessing import get_context
from pathlib import Path
from typing import Any

from gridpact.core.scratch import scratch_folder
from gridpact.node.runtime.ports import free_ports

TURN_S = 0.001
"""PySyncObj's polling interval for sockets and queues; its default is 50 ms."""
LEADER_WAITS_S = 30.0


def _counter(own: str, others: list[str], journal: Path) -> Any:
    from pysyncobj import SyncObj, SyncObjConf, replicated

    class Counter(SyncObj):  # type: ignore[misc]
        """A replicated sum."""

        def __init__(self) -> None:
            conf = SyncObjConf(
                journalFile=str(journal),
                fullDumpFile=str(journal) + ".dump",
                autoTickPeriod=TURN_S,
                appendEntriesUseBatch=False,
                dynamicMembershipChange=False,
            )
            super().__init__(own, others, conf)
            self._sum = 0

        @replicated  # type: ignore[untyped-decorator]
        def add(self, value: int) -> int:
            """Add and return the sum."""
            self._sum += value
            return self._sum

    return Counter()


def _peer(own: str, others: list[str], journal: Path) -> None:
    _counter(own, others, journal)
    time.sleep(3600)


def main(calls: int) -> None:
    """Start three replicas, call one of them and print the latency of each call."""
    addresses = [f"127.0.0.1:{port}" for port in free_ports("127.0.0.1", 3)]
    with scratch_folder() as folder:
        context = get_context("spawn")
        peers = [
            context.Process(
                target=_peer,
                args=(own, [a for a in addresses if a != own], folder / f"{index}"),
                daemon=True,
            )
            for index, own in enumerate(addresses[1:], start=1)
        ]
        for peer in peers:
            peer.start()
        counter = _counter(addresses[0], addresses[1:], folder / "0")
        until = time.monotonic() + LEADER_WAITS_S
        while not counter.isReady() and time.monotonic() < until:
            time.sleep(0.05)
        for _ in range(calls):
            began = time.perf_counter()
            counter.add(1, sync=True, timeout=10)
            print(f"{(time.perf_counter() - began) * 1000:.4f}")  # noqa: T201
        counter.destroy()
        for peer in peers:
            peer.terminate()


if __name__ == "__main__":
    main(int(sys.argv[1]))
