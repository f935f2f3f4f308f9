"""Validation of other validators' proposals before the replica votes on them."""

from collections import deque
from collections.abc import Callable

from gridpact.consensus.state_machine import Judge, Judged
from gridpact.node.replica.keys import list_newcomer_keys, list_rotated_keys
from gridpact.node.replica.replicated_ledger import ReplicatedLedger
from gridpact.node.replica.thread import NetworkThread

ACCEPTED = b"\x00"
"""Placeholder block ID that reports success when a validation request contains no block."""
QUESTIONS_MAX = 64
"""Maximum number of proposals that await validation; beyond it the oldest is dropped."""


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
        subject = self._ledger.validate(question.payload) if question.payload else ACCEPTED
        if subject is None:
            self._waiting.append(question)
            return
        wanted = self._weights()
        # Where the ledger names no voters, a block may have any, but no leader may request others.
        is_checked = wanted or not question.payload
        if is_checked and question.weights and question.weights != wanted:
            subject = b""
        # Proofs and catching-up replicas trust these keys, so the leader must not choose them.
        application = self._ledger.application
        if not question.payload and question.keys != list_newcomer_keys(application, wanted):
            subject = b""
        # This also rejects a block that would be committed with a key that the ledger has retired.
        if question.rotated != list_rotated_keys(application):
            subject = b""
        accuracy = () if question.payload else application.carbon_accuracy
        self._network.feed(Judged(question.token, subject, accuracy))

    def ask_again(self) -> None:
        """Retry the deferred proposals after the ledger has grown."""
        waiting = tuple(self._waiting)
        self._waiting.clear()
        for question in waiting:
            self.ask(question)
