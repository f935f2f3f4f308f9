"""The state of the validators, as the node beside this server sees it."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import accumulate
from typing import Literal, NamedTuple

from gridpact.apps.web.data.validators import label_validator, rank_validator
from gridpact.consensus.dpos.hardened.queue import BANNED_ELECTIONS
from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.scores.elections import get_weights
from gridpact.node.devnet import find_engine
from gridpact.node.membership.quorum import compute_quorum_weight
from gridpact.node.rpc.messages import NodeState, PeerStatus
from gridpact.operations.view import StoreView

State = Literal["online", "silent", "offline", "unknown"]


class Ban(NamedTuple):
    """A validator that may not propose blocks. Its vote still counts."""

    name: str
    rounds: int
    """Number of the coming proposer queues from which it is left out."""

    @property
    def is_double_signer(self) -> bool:
        """Whether it signed two blocks at one height, which alone earns a ban this long."""
        return self.rounds > BANNED_ELECTIONS


class ValidatorState(NamedTuple):
    """An active validator."""

    name: str
    weight: int
    state: State
    is_local: bool
    is_leader: bool
    ban: Ban | None = None

    @property
    def label(self) -> Message:
        """Its name on a page."""
        return label_validator(self.name)


@dataclass(frozen=True)
class ValidatorSet:
    """The validators that vote on the next block."""

    engine: str
    members: list[ValidatorState]
    """The online validators first."""
    unelected: Sequence[ValidatorState] = ()
    """The active validators that follow the chain without a vote."""

    @property
    def is_replicated(self) -> bool:
        """Whether each validator runs a node of its own."""
        return ENGINES[self.engine].network

    @property
    def has_committee(self) -> bool:
        """Whether the engine chooses the voters itself, so that only a running node knows them."""
        return not ENGINES[self.engine].weighted

    @property
    def signs_blocks(self) -> bool:
        """Whether votes are signatures that others can verify. Raft's members trust each other."""
        # CometBFT is the only network engine without a protocol of our own.
        has_protocol = bool(ENGINES[self.engine].protocol)
        return not has_protocol or protocol_of(self.engine).finality is not Finality.CRASH

    @property
    def everyone(self) -> list[ValidatorState]:
        """The voters and the unelected validators."""
        return [*self.members, *self.unelected]

    @property
    def bans(self) -> list[Ban]:
        """The bans of active validators."""
        return [member.ban for member in self.everyone if member.ban]

    @property
    def total_weight(self) -> int:
        """Voting weight of all validators."""
        return sum(member.weight for member in self.members)

    @property
    def online_count(self) -> int:
        """Number of voters that are online."""
        return len(self._online_weights)

    @property
    def online_weight(self) -> int:
        """Voting weight of the validators that are online."""
        return sum(self._online_weights)

    @cached_property
    def votes_needed(self) -> int:
        """The smallest voting weight that commits a block."""
        weights = {member.name: member.weight for member in self.members}
        return compute_quorum_weight(self.engine, weights)

    @property
    def enough_count(self) -> int:
        """The smallest number of voters that is a quorum whichever they are."""
        return self._count_quorum(heaviest_first=False)

    @property
    def fewest_count(self) -> int:
        """The smallest number of voters that can be a quorum."""
        return self._count_quorum(heaviest_first=True)

    @property
    def can_one_decide(self) -> bool:
        """Whether some validator is a quorum by itself."""
        return any(member.weight >= self.votes_needed for member in self.members)

    def has_quorum(self, *, after_failure: bool = False) -> bool:
        """Return whether the online validators can commit, optionally without the heaviest."""
        lost = max(self._online_weights, default=0) if after_failure else 0
        return self.online_weight - lost >= self.votes_needed

    def _count_quorum(self, *, heaviest_first: bool) -> int:
        weights = sorted((member.weight for member in self.members), reverse=heaviest_first)
        return 1 + sum(total < self.votes_needed for total in accumulate(weights))

    @property
    def _online_weights(self) -> list[int]:
        return [member.weight for member in self.members if member.state == "online"]


def list_bans(node: NodeState | None) -> list[Ban]:
    """Return the bans of proposers. They are the engine's state, so only a running node has them.

    Source: [WANG24], 3.3.2.
    """
    return [Ban(*pair) for pair in node.bans] if node else []


def read_validators(
    view: StoreView, peers: PeerStatus | None, node: NodeState | None = None
) -> ValidatorSet:
    """Combine the ledger's voting weights with a node's reports; None if it is not running."""
    engine = find_engine(view.store)
    weights = dict.fromkeys(get_seats(view.genesis, view).list_active(), 0)
    weights |= get_weights(view.genesis, view)[1]
    if not ENGINES[engine].weighted:
        committee = node.voters if node and node.voters else weights
        weights = {name: int(name in committee) for name in weights}
    bans = {ban.name: ban for ban in list_bans(node)}
    members = [
        ValidatorState(
            name,
            weight,
            _find_state(name, peers, node),
            is_local=peers is not None and name == peers.name,
            is_leader=peers is not None and name == peers.leader,
            ban=bans.get(name),
        )
        for name, weight in weights.items()
    ]
    members.sort(key=lambda member: (member.state != "online", rank_validator(member.name)))
    voters = [member for member in members if member.weight]
    return ValidatorSet(engine, voters, [member for member in members if not member.weight])


def _find_state(name: str, peers: PeerStatus | None, node: NodeState | None) -> State:
    if peers is None:
        return "unknown"
    if node is not None and name in node.non_voters:
        return "silent"
    return "online" if name == peers.name or name in peers.connected else "offline"
