"""An RPC client that reads its validator's state directly, without a round of consensus.

A read through consensus waits for everything that anybody has committed, which on SDBFT costs as
much as a block. A simulation knows every writer of its ledger, and so needs that wait only when its
validator may be behind. Its own writes need no wait, because a validator returns a receipt only
after it has executed the block.
"""

import contextlib
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from gridpact.node.rpc import messages as api
from gridpact.node.rpc.client import Connection, DisconnectedError, RemoteEngine, expect_answer


class DirectReadEngine(RemoteEngine):
    """A client that reads its validator directly, and must be notified of other writers.

    The first read on each connection goes through consensus, and so does the first after
    `note_foreign_write`. The validators must know `LocalValues`, which older releases do not.
    """

    def __init__(self, doors: Sequence[Path]) -> None:
        super().__init__(doors)
        self._foreign_writes = 0
        self._caught_up: tuple[Connection, int] | None = None
        """The connection and the number of foreign writes when the last answered read began."""

    def note_foreign_write(self) -> None:
        """Send the next read through consensus, since another client may have written."""
        self._foreign_writes += 1

    async def _request_values(self, keys: list[str]) -> api.StateValues:
        while True:
            connection = await self._open()
            # A new connection may lead to another validator, or to one that has restarted. The pair
            # is taken before the request, because a read need not see a write that overlaps it.
            needed = connection, self._foreign_writes
            request = api.LocalValues if needed == self._caught_up else api.Values
            with contextlib.suppress(DisconnectedError):
                answer = expect_answer(
                    api.StateValues, await connection.ask(partial(request, keys=keys))
                )
                self._caught_up = needed
                return answer
