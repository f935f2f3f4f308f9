"""A mutant validator that returns receipts before its transactions are committed."""

import asyncio
import sys
from collections.abc import Sequence
from pathlib import Path

from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.replica import serve
from gridpact.node.replica.engine import ReplicaEngine


async def _at_once(_: ReplicaEngine, ids: Sequence[bytes]) -> list[Receipt]:
    return [Receipt(transaction, int(Verdict.ACCEPTED), b"") for transaction in ids]


if __name__ == "__main__":
    ReplicaEngine.receipts = _at_once  # type: ignore[assignment]
    asyncio.run(serve(Path(sys.argv[1])))
