"""Committee rotation: each checkpoint updates the points, which select the next committee.

Ours. Validators sign an attestation at each checkpoint, and the leader commits the attestations in
a block. All replicas derive the same points from it, so a leader can omit an attestation but cannot
forge one.
"""

from collections.abc import Collection
from typing import cast

import msgspec
from msgspec.structs import replace

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.improved.committee import Group
from gridpact.consensus.pbft.improved.messages import Present, Turn, read_turn
from gridpact.consensus.pbft.improved.points import group_size, next_group, next_points
from gridpact.consensus.pbft.messages import digest_of
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes
from gridpact.consensus.pbft.state import State
from gridpact.consensus.pbft.views import replaced_in

Presents = list[tuple[str, Present, bytes]]
"""Triples of (sender, attestation, signature), sorted by sender."""

_encode = msgspec.msgpack.Encoder().encode


class Turns:
    """Collects attestations, and builds and validates rotation blocks."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._presents: dict[str, list[tuple[Present, bytes]]] = {}
        """The last two attestations of each validator, with their signatures for this replica."""
        self.is_due = False
        """Whether a newer checkpoint exists, so that all had time to attest the previous one."""
        self.admits_contacts = True
        """Whether any connected replica may join the reserve, because the ledger has no seats."""

    def on_checkpoint(self, height: int, summary: bytes) -> None:
        """Attest a checkpoint to the committee."""
        state = self._state
        points = self._points()
        newcomers = sorted(state.contacts - points.keys()) if self.admits_contacts else []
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
                and self._state.is_still_signed(peer, present, signature)
            ]
            change = self._change(name, presents)
            if change is not None:
                return change_bytes(change)
        return b""

    def is_valid(self, change: Change) -> bool:
        """Return whether a proposed rotation follows from validly signed attestations."""
        state = self._state
        turn = read_turn(change.notes)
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
        change = self._select_committee(next_points(points, names, replaced), holder, presents)
        return replace(change, rotated=state.period.rotated)

    def reseat(self, seats: Collection[str]) -> Change:
        """Return the change to other seats. Validators keep their points; newcomers have none."""
        before, last = self._points(), self._last_turn()
        points = {name: min(before.get(name, 0), group_size(len(seats))) for name in seats}
        # The last attestations are carried over, so that their checkpoint is not scored again.
        return self._select_committee(points, last.holder, last.presents)

    def _select_committee(self, points: dict[str, int], holder: str, presents: Presents) -> Change:
        """Return the change to the committee with the best points; new members get the maximum."""
        current = self._state.members.names
        group = next_group(current, points)
        promoted = {name: len(group) for name in group if name not in current}
        notes = Turn(self._state.view, holder, presents, sorted((points | promoted).items()))
        return Change([(name, 1) for name in group], _encode(notes))

    def _points(self) -> dict[str, int]:
        """Return the reputation points of all validators before this turn."""
        return dict(self._last_turn().points)

    def _last_scored_height(self) -> int:
        """Return the height of the checkpoint that the last rotation scored."""
        presents = self._last_turn().presents
        return presents[0][1].height if presents else 0

    def _last_turn(self) -> Turn:
        return cast(Group, self._state.members).turn
