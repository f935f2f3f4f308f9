"""Validation of other validators' proposals before the replica votes on them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from gridpact.consensus.state_machine import Judge, Judged
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.thread import NetworkThread

ACCEPTED = b"\x00"
"""Subject reported for a valid proposal without a block."""
QUESTIONS_MAX = 64
"""Maximum proposals awaiting validation; a replica with more has discarded the oldest."""


class ProposalChecks:
    """Validates proposals against the ledger; one that is ahead waits for its predecessors.

    Args:
        weights: see `ReplicaEngine`.
    """

    def __init__(
        self,
        ledger: ReplicatedLedger,
        network: NetworkThread,
        weights: Callable[[], tuple[tuple[str, int], ...]],
    ) -> None:
        self._ledger, self._network, self._weights = ledger, network, weights
        self._waiting: deque[Judge] = deque(maxlen=QUESTIONS_MAX)

    def ask(self, question: Judge) -> None:
        """Validate a proposal, or defer it until the ledger holds the preceding blocks."""
        subject = self._ledger.judge(question.payload) if question.payload else ACCEPTED
        if subject is None:
            self._waiting.append(question)
            return
        wanted = self._weights()
        if wanted and question.weights and question.weights != wanted:
            subject = b""
        self._network.feed(Judged(question.token, subject))

    def ask_again(self) -> None:
        """Retry the deferred proposals after the ledger has grown."""
        waiting = tuple(self._waiting)
        self._waiting.clear()
        for question in waiting:
            self.ask(question)
