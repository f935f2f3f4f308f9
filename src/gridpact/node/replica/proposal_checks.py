"""Proposals of other validators that the protocol asks about before it votes."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from gridpact.consensus.state_machine import Judge, Judged
from gridpact.node.replica.replicated_ledger import Replicated
from gridpact.node.replica.thread import NetworkThread

ACCEPTED = b"\x00"
"""What an answer calls a proposal that has no block."""
QUESTIONS_MAX = 64
"""Proposals that wait to be judged; a replica that has more has forgotten the oldest."""


class Questions:
    """Judges proposals by the ledger; one ahead of it waits for the blocks before it.

    Args:
        weights: see `ReplicaEngine`.
    """

    def __init__(
        self,
        ledger: Replicated,
        network: NetworkThread,
        weights: Callable[[], tuple[tuple[str, int], ...]],
    ) -> None:
        self._ledger, self._network, self._weights = ledger, network, weights
        self._waiting: deque[Judge] = deque(maxlen=QUESTIONS_MAX)

    def ask(self, question: Judge) -> None:
        """Answer, or keep the question until the ledger has the blocks before the proposal."""
        subject = self._ledger.judge(question.payload) if question.payload else ACCEPTED
        if subject is None:
            self._waiting.append(question)
            return
        wanted = self._weights()
        if wanted and question.weights and question.weights != wanted:
            subject = b""
        self._network.feed(Judged(question.token, subject))

    def ask_again(self) -> None:
        """Look at those that wait: the ledger has grown."""
        waiting = tuple(self._waiting)
        self._waiting.clear()
        for question in waiting:
            self.ask(question)
