"""The leader's replication progress and flow control for one follower."""

from dataclasses import dataclass

INFLIGHT_MAX = 64
"""Maximum number of unacknowledged messages with entries per follower."""


@dataclass(slots=True)
class Progress:
    """Replication state of one follower. It starts by probing for the match index."""

    next_index: int
    matched: int = 0
    """Match index: the follower's durable log equals the leader's up to here."""
    probing: bool = True
    """Whether to send one message at a time until the match index is found."""
    waiting: bool = False
    """Whether a probe or snapshot awaits its reply."""
    inflight: int = 0
    heard_ms: int = 0
    answered: int = 0
    """The latest heartbeat round that the follower has echoed."""

    @property
    def may_send(self) -> bool:
        """Whether flow control allows another message with entries."""
        return not self.waiting and self.inflight < INFLIGHT_MAX

    def record_reply(self, now_ms: int, question: int) -> None:
        """Record a reply, whether it accepts or rejects."""
        self.heard_ms = now_ms
        self.answered = max(self.answered, question)
        if self.inflight:
            self.inflight -= 1

    def record_send(self, entries: int) -> None:
        """Record that a message with this many entries was sent."""
        if self.probing:
            self.waiting = True
        else:
            self.next_index += entries
            self.inflight += 1

    def probe(self) -> None:
        """Return to probing for the match index."""
        self.probing, self.waiting, self.inflight = True, False, 0

    def record_rejection(self, hint: int) -> bool:
        """Move `next_index` back after a failed consistency check.

        Args:
            hint: The follower's next index to try, or 0 if it rejected a stale term.

        Returns:
            False if the rejection is stale. Resending for every duplicated reply would multiply
            messages.
        """
        if hint == 0:
            return False  # ours: a reply to a message from an earlier term
        next_index = max(hint, self.matched + 1)
        if self.probing and hint <= self.matched and self.next_index == self.matched + 1:
            # ours: the follower rejects entries that it had acknowledged, so it rejoined without
            # its disk. Lower its match index.
            self.matched, next_index = hint - 1, hint
        elif hint >= self.next_index or (self.probing and next_index >= self.next_index):
            return False
        self.probe()
        self.next_index = next_index
        return True

    def record_match(self, index: int) -> bool:
        """Record a match up to `index`, and return whether the match index advanced."""
        advanced = index > self.matched
        if advanced or self.probing:
            self.waiting = False  # ours: a stale duplicate must not end the wait for a snapshot
        self.probing = False
        if advanced:
            self.matched = index
        if index >= self.next_index:
            self.next_index = index + 1
        if self.matched + 1 == self.next_index:
            self.inflight = 0  # ours: everything is acknowledged, even if some replies were lost
        return advanced
