"""A mutant of the kill test's writer that acknowledges blocks before they are durable."""

import sys
from pathlib import Path

from gridpact.lab.faults.kill_writer import write
from gridpact.ledger.app.application import BlockResult, Candidate
from gridpact.ledger.kernel.blocks import Proposal
from gridpact.node import LedgerStore


class LateStore(LedgerStore):
    """Stores only the first block of a ledger, so that a kill at any later time loses data."""

    def save_block(
        self,
        proposal: Proposal,
        candidates: list[Candidate],
        result: BlockResult,
        proof: bytes = b"",
    ) -> None:
        if proposal.height == 1:
            super().save_block(proposal, candidates, result, proof)


if __name__ == "__main__":
    write(Path(sys.argv[1]), int(sys.argv[2]), LateStore)
