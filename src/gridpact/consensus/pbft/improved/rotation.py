"""Committee rotation: each checkpoint updates the points, which select the next committee.

Ours. Validators sign an attestation at each checkpoint, and the leader commits the attestations in
a block. All replicas derive the same points from it, so a leader can omit an attestation but cannot
forge one.
"""

from __future__ import annotations

import msgspec

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.improved.messages import Present, Turn
from gridpact.consensus.pbft.improved.points import group_size, next_group, next_points
from gridpact.consensus.pbft.messages import digest_of
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, read_change
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.views import replaced_in

Presents = list[tuple[str, Present, bytes]]
"""Triples of (sender, attestation, signature), sorted by sender."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Turn).decode


class Turns:
    """Collects attestations, and builds and validates rotation blocks."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._presents: dict[str, list[tuple[Present, bytes]]] = {}
        """The last two attestations of each validator, with their signatures for this replica."""
        self.is_due = False
        """Whether a newer checkpoint exists, so that all had time to attest the previous one."""

    def on_checkpoint(self, height: int, summary: bytes) -> None:
        """Attest a checkpoint to the committee."""
        state = self._state
        points = self._points()
        newcomers = sorted(state.contacts - points.keys())
        attestation = Present(0, height, digest_of(summary), newcomers)
        self._keep(state.name, attestation, state.framing.signature(attestation, state.name))
        for peer in state.members.names:
            if peer != state.name:
                state.send(peer, attestation)
        self.is_due = True

    def on_present(self, peer: str, message: Present, data: bytes) -> None:
        """Store a peer's attestation."""
        self._keep(peer, message, signature_of(data))

    def _keep(self, name: str, message: Present, signature: bytes) -> None:
        recent = self._presents.setdefault(name, [])
        if not recent or recent[-1][0].height < message.height:
            self._presents[name] = [*recent[-1:], (message, signature)]

    def block(self) -> bytes:
        """Return the block that ends this turn, or b"" if a quorum of attestations is lacking."""
        name = self._state.name
        earlier = self._presents.get(name, [])[:-1]
        known = sorted(self._points().keys() & self._presents.keys())
        for own, _ in earlier:
            presents = [
                (peer, present, signature)
                for peer in known
                for present, signature in self._presents[peer]
                if (present.height, present.digest) == (own.height, own.digest)
            ]
            change = self._change(name, presents)
            if change is not None:
                return change_bytes(change)
        return b""

    def is_valid(self, change: Change) -> bool:
        """Return whether a proposed rotation follows from validly signed attestations."""
        state = self._state
        turn = _decode_turn(change)
        return (
            turn is not None
            and change == self._change(turn.holder, turn.presents)
            and all(
                state.framing.vouches(name, turn.holder, present, signature)
                for name, present, signature in turn.presents
            )
        )

    def _change(self, holder: str, presents: Presents) -> Change | None:
        """Derive the rotation from attestations; return None if they are insufficient or stale."""
        state, members = self._state, self._state.members
        names = [name for name, _, _ in presents]
        checkpoints = {(present.height, present.digest) for _, present, _ in presents}
        points = self._points()
        is_listed = names == sorted(set(names)) and points.keys() >= set(names)
        if not is_listed or len(checkpoints) != 1 or not members.is_quorum(names):
            return None
        # Each checkpoint is scored once, so that a leader cannot replay old attestations.
        if min(checkpoints)[0] <= self._last_scored_height():
            return None
        # A newcomer needs a quorum of attestations, so Byzantine members cannot invent validators.
        for newcomer in {name for _, present, _ in presents for name in present.newcomers}:
            if members.is_quorum(
                name for name, present, _ in presents if newcomer in present.newcomers
            ):
                points.setdefault(newcomer, 0)
        replaced = [
            members.starter(state.view - back - 1) for back in range(replaced_in(state.view))
        ]
        new_points = next_points(points, names, replaced)
        group = next_group(members.names, new_points)
        for name in set(group).difference(members.names):
            new_points[name] = group_size(len(new_points))
        notes = Turn(state.view, holder, presents, sorted(new_points.items()))
        return Change([(name, 1) for name in group], _encode(notes))

    def _points(self) -> dict[str, int]:
        """Return the reputation points of all validators before this turn."""
        turn = self._last_turn()
        if turn is not None:
            return dict(turn.points)
        first = self._state.members
        size = group_size(len(self._state.first))
        return {name: size if name in first.weights else 0 for name in self._state.first}

    def _last_scored_height(self) -> int:
        """Return the height of the checkpoint that the last rotation scored."""
        turn = self._last_turn()
        return turn.presents[0][1].height if turn is not None else 0

    def _last_turn(self) -> Turn | None:
        committed = self._state.history.latest.shown
        change = None if committed is None else read_change(committed.payload)
        return None if change is None else _decode_turn(change)


def _decode_turn(change: Change) -> Turn | None:
    try:
        return _decode(change.notes)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
        return None
