"""`gridpact`, with a record of every receipt that its clients get from a validator.

Usage: `python -m gridpact.lab.faults.rehearsal.receipts FILE COMMAND...`. The duties, the members'
agents and the office's commands all wait for their receipts in `RemoteEngine.receipts`.
"""

import os
import runpy
import sys
from collections.abc import Sequence
from pathlib import Path

from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.engine.port import Refusal
from gridpact.node.rpc import RemoteEngine


def record_receipts(path: Path) -> None:
    """Append each receipt to a file before the client of this process sees it."""
    # Unbuffered, so that SIGKILL loses no line, and appending, because processes share the file.
    descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    wait_for_receipts = RemoteEngine.receipts

    async def receipts(self: RemoteEngine, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        outcomes = await wait_for_receipts(self, ids)
        for outcome in outcomes:
            if isinstance(outcome, Receipt):
                os.write(descriptor, format_receipt(outcome).encode())
        return outcomes

    RemoteEngine.receipts = receipts  # type: ignore[method-assign]


def format_receipt(receipt: Receipt) -> str:
    """Return a receipt's line in the file."""
    return f"{receipt.transaction.hex()},{receipt.verdict:d},{receipt.postings_hash.hex()}\n"


def read_receipts(path: Path) -> list[Receipt]:
    """Return the distinct receipts of a file, to which processes may still be appending."""
    lines = path.read_text("ascii").split("\n")[:-1]
    return [
        Receipt(bytes.fromhex(transaction), int(verdict), bytes.fromhex(postings))
        for transaction, verdict, postings in (line.split(",") for line in dict.fromkeys(lines))
    ]


if __name__ == "__main__":
    record_receipts(Path(sys.argv.pop(1)))
    runpy.run_module("gridpact", run_name="__main__")
