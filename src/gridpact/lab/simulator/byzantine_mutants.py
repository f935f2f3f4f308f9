"""Mutants of PBFT and related protocols with one bug each; see `mutants`."""

from collections.abc import Iterable, Iterator, Mapping

import msgspec

from gridpact.consensus.dpos.hardened.queue import Proposers
from gridpact.consensus.dpos.hardened.replica import ScoreReplica
from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import NewView
from gridpact.consensus.pbft.records import Accepted, Decided, Locked, open_record, record_bytes
from gridpact.consensus.pbft.view_change import ViewChanger
from gridpact.consensus.pbft.voting import Voting
from gridpact.consensus.quorum import half, majority
from gridpact.consensus.sdbft.hardened.replica import DelegateReplica
from gridpact.consensus.sdbft.hardened.view_change import SynchronousViewChanger
from gridpact.consensus.sdbft.hardened.voting import SynchronousVoting
from gridpact.consensus.state_machine import Effect, Event, Persist
from gridpact.lab.simulator.subjects import with_parts


class ForgetfulReplica(PbftReplica):
    """Does not persist votes, so it may vote differently after a restart."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process an event and strip the votes from its writes."""
        effects = super().step(event, now_ms)
        blocks = {item.height: item.payload for item in self.state.decided}
        return [
            Persist(tuple(_without_votes(item.records, blocks)), item.token)
            if isinstance(item, Persist)
            else item
            for item in effects
        ]


def _without_votes(records: Iterable[bytes], blocks: Mapping[int, bytes]) -> Iterator[bytes]:
    """Yield the log records without votes; commit records get the block that votes would store."""
    for data in records:
        record = open_record(data)
        if isinstance(record, Decided):
            yield record_bytes(msgspec.structs.replace(record, payload=blocks[record.height]))
        elif not isinstance(record, Accepted | Locked):
            yield data


class HidingViewChanger(ViewChanger):
    """Omits the prepared certificate from view-change messages."""

    def _send_view_change(self) -> None:
        state = self._state
        locked, state.locked = state.locked, None
        super()._send_view_change()
        state.locked = locked


class CarelessViewChanger(ViewChanger):
    """Starts a new view without the prepared block, although the view changes reported it."""

    def _enter(self, message: NewView) -> None:
        changes = [
            (name, msgspec.structs.replace(left, locked=None), signature)
            for name, left, signature in message.changes
        ]
        super()._enter(msgspec.structs.replace(message, changes=changes))


class WaitingLeader(Voting):
    """Mutant: a new leader never finds the prepared block that it must propose again."""

    def _find_carried_block(self, digest: bytes) -> bytes | None:
        return None


class MajorityMembers(Members):
    """Uses simple majorities, so two quorums may intersect only in a Byzantine member."""

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether these members hold more than half of the weight."""
        return majority(self.weight(names), self.total)


class HalfProposers(Proposers):
    """Uses half of the weight as a quorum, so two quorums may be disjoint."""

    def is_quorum(self, names: Iterable[str]) -> bool:
        """Return whether the members hold at least half the weight."""
        return half(self.weight(names), self.total)


class HastyVoting(SynchronousVoting):
    """Commits a block without waiting for evidence of a conflicting one."""

    def _accept(self, payload: bytes, subject: bytes) -> None:
        super()._accept(payload, subject)
        self._settled = self._settling


class AbruptViewChanger(SynchronousViewChanger):
    """Mutant: delegates send view changes at once, before they can learn of prepared blocks."""

    def leave(self, view: int) -> None:
        """Leave the view without the pause of `SynchronousViewChanger`."""
        ViewChanger.leave(self, view)


HidingReplica = with_parts(PbftReplica, changing_kind=HidingViewChanger)
CarelessReplica = with_parts(PbftReplica, changing_kind=CarelessViewChanger)
WaitingReplica = with_parts(PbftReplica, voting_kind=WaitingLeader)
MajorityReplica = with_parts(PbftReplica, members_kind=MajorityMembers)
HalfReplica = with_parts(ScoreReplica, members_kind=HalfProposers)
HastyDelegate = with_parts(DelegateReplica, voting_kind=HastyVoting)
AbruptDelegate = with_parts(DelegateReplica, changing_kind=AbruptViewChanger)
