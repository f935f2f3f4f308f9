"""A mutant validator that serves reads from its own ledger without a read barrier."""

import asyncio
import sys
from pathlib import Path

from gridpact.node.replica import serve
from gridpact.node.replica.engine import ReplicaEngine


async def _at_once(_: ReplicaEngine) -> None:
    """Skip the read barrier."""


if __name__ == "__main__":
    ReplicaEngine._until_readable = _at_once  # type: ignore[method-assign]
    asyncio.run(serve(Path(sys.argv[1])))
