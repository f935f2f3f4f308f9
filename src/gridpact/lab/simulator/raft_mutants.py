"""Raft mutants with one bug each; see `mutants`."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import msgspec

from gridpact.consensus.configuration import Configuration, configuration_of
from gridpact.consensus.quorum import CountedQuorum, QuorumRule, WeightMajority
from gridpact.consensus.raft import JointChange, RaftReplica, Role, Rules
from gridpact.consensus.raft.elections import Elections
from gridpact.consensus.raft.follower import FollowerRole
from gridpact.consensus.raft.leader import LeaderRole
from gridpact.consensus.raft.messages import Append, VoteRequest
from gridpact.consensus.raft.records import Entries, RaftRecord, Vote, record_bytes
from gridpact.consensus.state_machine import Effect, Event, Persist, ReadReady, Send
from gridpact.lab.simulator.subjects import MakeReplica, with_parts

_read_record = msgspec.msgpack.Decoder(RaftRecord).decode


class ForgetfulVoter(RaftReplica):
    """Does not persist its vote."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process an event and persist the term without the candidate voted for."""
        return _replace_votes(super().step(event, now_ms), lambda vote: (Vote(vote.term, ""),))


class Amnesiac(RaftReplica):
    """Persists only log entries, so a restart returns to an old term."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process an event and drop all vote records."""
        return _replace_votes(super().step(event, now_ms), lambda _: ())


def _replace_votes(
    effects: list[Effect], instead: Callable[[Vote], Iterable[Vote]]
) -> list[Effect]:
    """Return the effects with each vote record replaced by the result of `instead`."""
    result: list[Effect] = []
    for effect in effects:
        if isinstance(effect, Persist):
            records = []
            for data in effect.records:
                record = _read_record(data)
                votes = instead(record) if isinstance(record, Vote) else None
                records += [data] if votes is None else [record_bytes(vote) for vote in votes]
            result.append(Persist(tuple(records), effect.token))
        else:
            result.append(effect)
    return result


class HastyReplica(RaftReplica):
    """Sends messages before the state that they promise is durable."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process an event and move all sends ahead of the writes."""
        effects = super().step(event, now_ms)
        return sorted(effects, key=lambda effect: not isinstance(effect, Send))


class OldTermCounting(LeaderRole):
    """Commits entries of earlier terms by counting replicas. Source: Ongaro 2014, figure 3.7."""

    def decide(self) -> None:
        """Commit the highest index that a quorum holds, regardless of its term."""
        matched = {peer: progress.matched for peer, progress in self.progress.items()}
        matched[self._state.name] = min(self._state.durable, self._state.log.last_index)
        reached = self._state.membership.reached(matched)
        if reached > self._state.commit:
            self._advance(reached)


class BoastfulCounting(LeaderRole):
    """A leader counts its own entries before they are durable."""

    def decide(self) -> None:
        """Treat the whole log as durable, then advance the commit index."""
        self._state.durable = self._state.log.last_index
        super().decide()


class HastyReading(LeaderRole):
    """Serves reads without confirming its leadership, until it learns of another leader.

    Raft without sections 6.2 and 6.4 of Ongaro 2014.
    """

    def on_read(self, token: int) -> None:
        """Serve the read immediately at the current commit index."""
        if self._state.role is Role.LEADER:
            self._state.effects.append(ReadReady(token, self._state.commit))
        else:
            self._refuse(token)

    def _has_active_quorum(self) -> bool:
        return True


class EagerTruncating(FollowerRole):
    """An append drops all later entries, whether they conflict or not."""

    def on_append(self, peer: str, message: Append) -> None:
        """Truncate the log after the previous index, then handle the append."""
        state = self._state
        first = message.previous_index + 1
        known = state.log.term_at(message.previous_index) == message.previous_term
        if message.term == state.term and message.entries and known and first > state.commit:
            state.log.replace_from(first, [])
            state.unsaved.append(Entries(first, []))
        super().on_append(peer, message)


class TrustfulVoting(Elections):
    """Mutant: votes for the first candidate, even if the candidate's log is out of date."""

    def on_vote_request(self, peer: str, request: VoteRequest) -> None:
        """Handle the request as if the candidate's log were up to date."""
        super().on_vote_request(peer, msgspec.structs.replace(request, last_term=2**62))


OldTermCounter = with_parts(RaftReplica, leading_kind=OldTermCounting)
BoastfulLeader = with_parts(RaftReplica, leading_kind=BoastfulCounting)
HastyReader = with_parts(RaftReplica, leading_kind=HastyReading)
EagerTruncater = with_parts(RaftReplica, following_kind=EagerTruncating)
TrustfulVoter = with_parts(RaftReplica, elections_kind=TrustfulVoting)


def with_rules(**changed: object) -> MakeReplica:
    """Return a factory of Raft replicas with some rules replaced."""

    def make(name: str, stored: object, rules: Rules, *rest: Any) -> RaftReplica:
        return RaftReplica(name, stored, replace(rules, **changed), *rest)  # type: ignore[arg-type]

    return make


class OneStepChange(JointChange):
    """Switches to new weights when they are appended, without a joint configuration."""

    def next_step(
        self, held: Configuration, weights: Mapping[str, int], rule: QuorumRule
    ) -> Configuration:
        """Return the final configuration directly."""
        return configuration_of(held.number + 1, weights)


@dataclass(frozen=True, slots=True)
class HalfQuorum(WeightMajority):
    """Mutant: accepts exactly half of the voting weight as a quorum, instead of a majority."""

    def elects(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether the voters hold at least half of the weight."""
        return 2 * weight >= total

    def commits(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether the acknowledging replicas hold at least half of the weight."""
        return 2 * weight >= total


@dataclass(frozen=True, slots=True)
class CarelessFlexibleQuorum(CountedQuorum):
    """Combines a small commit quorum with a majority election quorum, which need not intersect."""

    def elects(self, weight: int, count: int, total: int, members: int) -> bool:
        """Return whether the voters are a simple majority."""
        return 2 * count > members
