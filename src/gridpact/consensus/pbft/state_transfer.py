"""Checkpoints, garbage collection and state transfer to lagging replicas.

Source: [CASTRO99], section 4.3, for checkpoints. Additions are marked `ours:`.
"""

from collections.abc import Iterable

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.messages import Answer, Checkpoint, Question, Summary, digest_of
from gridpact.consensus.pbft.records import Base, Decided
from gridpact.consensus.pbft.state import State
from gridpact.consensus.state_machine import SetTimer

CATCH_UP = "catch-up"
"""The timer that polls peers for missed commits while nothing commits locally."""
CATCH_UP_MS = 500
CHANGES_MAX = 256
"""Membership changes per `Summary`. Weights by score add one a day, which would outgrow a frame."""
DOUBLINGS_MAX = 5
DOUBLINGS_AFTER_DECISION = 2
"""Backoff exponent of the catch-up poll after a commit; the next commit usually comes sooner."""


class StateTransfer:
    """The catch-up and checkpoint logic of one replica."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._tries = 0
        """Backoff exponent of the `CATCH_UP` timer."""
        self._last_request = (0, "")
        """Height and peer of the last direct request, used to suppress duplicates."""
        self._checkpoints: dict[str, tuple[Checkpoint, bytes]] = {}
        """The latest checkpoint of each replica, with its signature for this replica."""
        self._summary = b""
        """The snapshot data of this replica's latest checkpoint."""

    @property
    def _stable_height(self) -> int:
        return self._state.base.height if self._state.base else 0

    # Requests

    def begin(self) -> None:
        """Ours: request the next block from all peers, and schedule a retry.

        Retries are needed because connections may not be up after a start, and because a replica
        that missed the latest commit would otherwise learn of it only with the next one.
        """
        self.request_from_all(waits=False)
        self._schedule_poll()

    def postpone_poll(self) -> None:
        """Postpone polling after a local commit."""
        if self._state.peers:
            self._tries = DOUBLINGS_AFTER_DECISION
            self._schedule_poll()

    def _schedule_poll(self) -> None:
        delay_ms = CATCH_UP_MS << min(self._tries, DOUBLINGS_MAX)
        self._state.effects.append(SetTimer(CATCH_UP, delay_ms))
        self._tries += 1

    def request_from_all(self, *, waits: bool) -> None:
        """Request the next block from all peers."""
        self._state.send_all(Question(self._state.view, self._state.height + 1, waits))

    def request_from(self, peer: str) -> None:
        """Request the next block or a missed `NewView` from one peer, without repeating."""
        question = (self._state.height + 1, peer)
        if self._last_request != question:
            self._last_request = question
            self._state.send(peer, Question(self._state.view, question[0], waits=False))

    # Responses

    def send_committed(self, peer: str, height: int) -> None:
        """Send the block at a height, or the stable checkpoint if that block is compacted."""
        state, base = self._state, self._state.base
        if base is not None and 0 < height <= base.height:
            # Ours: the peer knows the changes below its height, and gets the others in parts.
            # The last part is never full, by which the peer recognises it.
            known = state.history.changes_until(base.height)
            changes = [change for change in known if change.height >= height]
            for start in range(0, len(changes) + 1, CHANGES_MAX):
                message = Summary(
                    base.view,
                    base.height,
                    base.data,
                    base.certificate,
                    base.holder,
                    base.signatures,
                    changes[start : start + CHANGES_MAX],
                )
                state.send(peer, message)
        elif 0 < height <= state.height:
            block = state.decided[height - state.decided[0].height]
            state.send(peer, Answer(block.view, block.height, block.payload, block.certificate))

    def on_answer(self, peer: str, message: Answer, data: bytes) -> bool:
        """Commit a block that has a valid certificate; return whether the height advanced."""
        state, certificate = self._state, message.certificate
        if certificate.height != state.height + 1:
            return False
        # The sender is not trusted: the certificate must be valid and match the payload.
        if certificate.digest != digest_of(message.payload) or not state.checker.is_in_force(
            certificate
        ):
            state.suspect(peer, data)
            return False
        state.decide(message.payload, certificate)
        self.request_from(peer)
        return True

    def on_summary(self, peer: str, message: Summary, data: bytes) -> bool:
        """Install a stable checkpoint; return whether the height advanced."""
        state = self._state
        is_ahead = message.height > state.height
        # Ours: a replica also accepts a stable checkpoint at or below its own height if its own
        # checkpoint, at that height or earlier, still lacks a quorum. Its commits stay unchanged.
        own, _ = self._checkpoints.get(state.name, (None, b""))
        is_awaited = own is not None and self._stable_height < own.height <= message.height
        if not is_ahead and not is_awaited:
            return False
        is_valid = self._learn_changes(message.changes)
        if is_valid and len(message.changes) == CHANGES_MAX:
            return False  # More parts follow.
        if not is_valid or not state.checker.is_stable(message):
            state.suspect(peer, data)
            return False
        base = Base(
            message.view,
            message.height,
            message.data,
            message.certificate,
            message.holder,
            message.signatures,
        )
        state.take_base(base)
        self.request_from(peer)
        return is_ahead

    def _learn_changes(self, changes: Iterable[Answer]) -> bool:
        """Verify and record new membership changes; return False if one is invalid."""
        state = self._state
        for change in changes:
            if change.height <= state.history.latest.height:
                continue
            if not state.checker.is_next_change(change):
                return False
            state.persist(Decided(change.view, change.height, change.payload, change.certificate))
            state.history.add(change)
        return True

    # Garbage collection

    def on_compact(self, height: int, summary: bytes) -> None:
        """Broadcast a checkpoint of the host's snapshot. All hosts snapshot the same heights."""
        state = self._state
        if self._stable_height < height <= state.height:
            checkpoint = Checkpoint(0, height, digest_of(summary))
            self._summary = summary
            self._checkpoints[state.name] = (
                checkpoint,
                state.framing.signature(checkpoint, state.name),
            )
            state.send_all(checkpoint)
            self._stabilize_checkpoint()

    def on_checkpoint(self, peer: str, message: Checkpoint, data: bytes) -> None:
        """Record a replica's latest checkpoint."""
        previous = self._checkpoints.get(peer)
        if previous is None or previous[0].height < message.height:
            self._checkpoints[peer] = (message, signature_of(data))
            self._stabilize_checkpoint()
        elif message.height <= self._stable_height:
            # Ours: a peer that repeats its checkpoint has missed the signatures of the others.
            self.send_committed(peer, message.height)

    def _stabilize_checkpoint(self) -> None:
        """Discard the log prefix once a quorum has signed this replica's checkpoint."""
        state = self._state
        own, _ = self._checkpoints.get(state.name, (None, b""))
        if own is None or own.height <= self._stable_height:
            return
        last = state.decided[own.height - state.decided[0].height]
        signatures = sorted(
            (name, signature)
            for name, (checkpoint, signature) in self._checkpoints.items()
            if checkpoint == own and self._is_signed_in(last.view, name)
        )
        members = state.history.members_in(last.view)
        # Blocks may be discarded only when a quorum's signatures can prove the state instead.
        if members is None or not members.is_quorum(name for name, _ in signatures):
            return
        state.take_base(
            Base(last.view, own.height, self._summary, last.certificate, state.name, signatures)
        )

    def _is_signed_in(self, view: int, name: str) -> bool:
        """Return whether a replica's checkpoint has the signature of its key in a view.

        It signs with its current key, which may be newer than the checkpoint's last block.
        """
        state = self._state
        if name not in state.history.latest.keys:
            return True  # it has only ever had one key, with which the frame was verified
        checkpoint, signature = self._checkpoints[name]
        return state.checker.vouching_in(view)(name, state.name, checkpoint, signature)
