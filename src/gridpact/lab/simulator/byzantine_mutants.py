"""Replicas of PBFT and its relatives with one thing wrong each: see `twins`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

import msgspec

from gridpact.consensus.dpos.hardened.queue import Proposers
from gridpact.consensus.dpos.hardened.replica import ScoreReplica
from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import NewView
from gridpact.consensus.pbft.records import Accepted, Decided, Locked, open_record, record_bytes
from gridpact.consensus.pbft.view_change import Changing
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.quorum import half, majority
from gridpact.consensus.sdbft.hardened.replica import DelegateReplica
from gridpact.consensus.sdbft.hardened.view_change import PausingChanging
from gridpact.consensus.sdbft.hardened.voting import WaitingVoting
from gridpact.consensus.state_machine import Effect, Event, Persist
from gridpact.lab.simulator.subjects import with_parts


class ForgetfulReplica(PbftReplica):
    """Votes are not durable: a replica that starts again may vote for something else."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
        effects = super().step(event, now_ms)
        blocks = {each.height: each.payload for each in self.state.decided}
        return [
            Persist(tuple(_without_votes(each.records, blocks)), each.token)
            if isinstance(each, Persist)
            else each
            for each in effects
        ]


def _without_votes(records: Iterable[bytes], blocks: Mapping[int, bytes]) -> Iterator[bytes]:
    """Yield all records but votes; decisions get the blocks that votes would hold."""
    for data in records:
        record = open_record(data)
        if isinstance(record, Decided):
            yield record_bytes(msgspec.structs.replace(record, payload=blocks[record.height]))
        elif not isinstance(record, Accepted | Locked):
            yield data


class HidingChanging(Changing):
    """Replicas that leave a view hide what a quorum has prepared in it."""

    def _say(self) -> None:
        state = self._state
        held, state.locked = state.locked, None
        super()._say()
        state.locked = held


class CarelessChanging(Changing):
    """A view begins without the block that a quorum had prepared, although all have shown it."""

    def _enter(self, message: NewView) -> None:
        changes = [
            (name, msgspec.structs.replace(left, locked=None), signature)
            for name, left, signature in message.changes
        ]
        super()._enter(msgspec.structs.replace(message, changes=changes))


class WaitingLeader(Voting):
    """A new leader waits for the prepared block, which only it may propose."""

    def _found(self, digest: bytes) -> bytes | None:
        return None


class MajorityMembers(Members):
    """More than half of the weight is a quorum: two of them may share a liar alone."""

    def is_quorum(self, names: Iterable[str]) -> bool:
        """See `Members.is_quorum`."""
        return majority(self.weight(names), self.total)


class HalfProposers(Proposers):
    """Half of the weight is a quorum: two of them may share no member."""

    def is_quorum(self, names: Iterable[str]) -> bool:
        """See `Members.is_quorum`. Source: [WANG24], 3.3.2."""
        return half(self.weight(names), self.total)


class HastyVoting(WaitingVoting):
    """Blocks are committed before another one could have been heard of."""

    def _accept(self, payload: bytes, subject: bytes) -> None:
        super()._accept(payload, subject)
        self._settled = self._settling


class AbruptChanging(PausingChanging):
    """Delegates leave a view and report at once, before they can know what was prepared."""

    def leave(self, view: int) -> None:
        """See `Changing.leave`: without the pause of `PausingChanging`."""
        Changing.leave(self, view)


HidingReplica = with_parts(PbftReplica, changing_kind=HidingChanging)
CarelessReplica = with_parts(PbftReplica, changing_kind=CarelessChanging)
WaitingReplica = with_parts(PbftReplica, voting_kind=WaitingLeader)
MajorityReplica = with_parts(PbftReplica, members_kind=MajorityMembers)
HalfReplica = with_parts(ScoreReplica, members_kind=HalfProposers)
HastyDelegate = with_parts(DelegateReplica, voting_kind=HastyVoting)
AbruptDelegate = with_parts(DelegateReplica, changing_kind=AbruptChanging)
