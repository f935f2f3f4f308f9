"""Turns: at each checkpoint the points of all are settled, and with them who decides next.

Ours. Who was there is agreed upon as everything else is: validators say so at each checkpoint, and
the leader's block holds what they have signed. All work out the same points from it, so a leader
can leave somebody out, and forge nothing.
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
"""(sender, its message, its signature), by name."""

_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Turn).decode


class Turns:
    """What one replica knows of who was there."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._presents: dict[str, list[tuple[Present, bytes]]] = {}
        """The last two of each validator, with its signature for this one."""
        self.is_due = False
        """Whether a later checkpoint has come, so that everybody had time to vouch for the one
        before."""

    def on_checkpoint(self, height: int, summary: bytes) -> None:
        """Say that this validator was there."""
        state = self._state
        held = self._points()
        newcomers = sorted(state.contacts - held.keys())
        own = Present(0, height, digest_of(summary), newcomers)
        self._keep(state.name, own, state.framing.signature(own, state.name))
        for peer in state.members.names:
            if peer != state.name:
                state.send(peer, own)
        self.is_due = True

    def on_present(self, peer: str, message: Present, data: bytes) -> None:
        """Keep what others say."""
        self._keep(peer, message, signature_of(data))

    def _keep(self, name: str, message: Present, signature: bytes) -> None:
        held = self._presents.setdefault(name, [])
        if not held or held[-1][0].height < message.height:
            self._presents[name] = [*held[-1:], (message, signature)]

    def block(self) -> bytes:
        """Return the block that ends this turn; empty while a quorum lacks that was there."""
        name = self._state.name
        earlier = self._presents.get(name, [])[:-1]
        known = sorted(self._points().keys() & self._presents.keys())
        for own, _ in earlier:
            presents = [
                (peer, one, signature)
                for peer in known
                for one, signature in self._presents[peer]
                if (one.height, one.digest) == (own.height, own.digest)
            ]
            change = self._change(name, presents)
            if change is not None:
                return change_bytes(change)
        return b""

    def is_right(self, change: Change) -> bool:
        """Return whether a leader has worked out a turn as everybody does."""
        state = self._state
        turn = _turn_of(change)
        return (
            turn is not None
            and change == self._change(turn.holder, turn.presents)
            and all(
                state.framing.vouches(name, turn.holder, one, signature)
                for name, one, signature in turn.presents
            )
        )

    def _change(self, holder: str, presents: Presents) -> Change | None:
        """Return what follows from who was there; None when that is nothing."""
        state, members = self._state, self._state.members
        names = [name for name, _, _ in presents]
        checkpoints = {(one.height, one.digest) for _, one, _ in presents}
        points = self._points()
        is_listed = names == sorted(set(names)) and points.keys() >= set(names)
        if not is_listed or len(checkpoints) != 1 or not members.is_quorum(names):
            return None
        if min(checkpoints)[0] <= self._settled():
            return None
        for newcomer in {name for _, one, _ in presents for name in one.newcomers}:
            if members.is_quorum(name for name, one, _ in presents if newcomer in one.newcomers):
                points.setdefault(newcomer, 0)
        replaced = [
            members.starter(state.view - back - 1) for back in range(replaced_in(state.view))
        ]
        after = next_points(points, names, replaced)
        group = next_group(members.names, after)
        for name in set(group).difference(members.names):
            after[name] = group_size(len(after))
        notes = Turn(state.view, holder, presents, sorted(after.items()))
        return Change([(name, 1) for name in group], _encode(notes))

    def _points(self) -> dict[str, int]:
        """Return the points before this turn, of all validators."""
        turn = self._last()
        if turn is not None:
            return dict(turn.points)
        first = self._state.members
        size = group_size(len(self._state.first))
        return {name: size if name in first.weights else 0 for name in self._state.first}

    def _settled(self) -> int:
        """Return the height of the checkpoint that the last turn was about."""
        turn = self._last()
        return turn.presents[0][1].height if turn is not None else 0

    def _last(self) -> Turn | None:
        shown = self._state.succession.latest.shown
        change = None if shown is None else read_change(shown.payload)
        return None if change is None else _turn_of(change)


def _turn_of(change: Change) -> Turn | None:
    try:
        return _decode(change.notes)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError):
        return None
