"""The state of the validators, as the node beside this server sees it."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.ledger.rules.elections import get_weights
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.devnet import find_engine
from gridpact.node.rpc.messages import PeerStatus
from gridpact.operations.view import StoreView


class ValidatorState(NamedTuple):
    """An active validator."""

    name: str
    weight: int
    state: Literal["online", "silent", "offline", "unknown"]
    is_local: bool
    is_leader: bool


@dataclass(frozen=True, slots=True)
class ValidatorSet:
    """The validators that vote on the next block."""

    engine: str
    members: list[ValidatorState]
    """The online validators first."""
    quorum: tuple[int, int] | None
    """Fraction of the weight that a block must exceed; None if a committee or one node commits."""
    unelected: Sequence[ValidatorState] = ()
    """The active validators that follow the chain without a vote."""

    @property
    def total_weight(self) -> int:
        """Voting weight of all validators."""
        return sum(member.weight for member in self.members)

    @property
    def online_weights(self) -> list[int]:
        """Voting weights of the validators that are online."""
        return [member.weight for member in self.members if member.state == "online"]

    def has_quorum(self, *, after_failure: bool = False) -> bool:
        """Return whether the online validators can commit, optionally without the heaviest."""
        numerator, denominator = self.quorum or (1, 2)
        weights = sorted(self.online_weights)
        weight = sum(weights[:-1] if after_failure else weights)
        return weight * denominator > self.total_weight * numerator


def read_validators(
    view: StoreView, peers: PeerStatus | None, non_voters: Collection[str] = ()
) -> ValidatorSet:
    """Combine the ledger's voting weights with a node's connections; None if it is not running."""
    weights = dict.fromkeys(get_seats(view.genesis, view).list_active(), 0)
    weights |= get_weights(view.genesis, view)[1]
    members = [ValidatorState(name, weights[name], "unknown", False, False) for name in weights]
    if peers is not None:
        online = {peers.name, *peers.connected}.difference(non_voters)
        members = [
            ValidatorState(
                name,
                weight,
                "online" if name in online else "silent" if name in non_voters else "offline",
                is_local=name == peers.name,
                is_leader=name == peers.leader,
            )
            for name, weight in weights.items()
        ]
    members.sort(key=lambda member: (member.state != "online", member.name))
    engine = find_engine(view.store)
    voters = [member for member in members if member.weight]
    unelected = [member for member in members if not member.weight]
    return ValidatorSet(engine, voters, _find_quorum(engine), unelected)


def _find_quorum(engine: str) -> tuple[int, int] | None:
    properties = ENGINES[engine]
    if not properties.network or not properties.weighted:
        return None
    # CometBFT is the only network engine without a protocol of our own.
    finality = protocol_of(engine).finality if properties.protocol else Finality.BYZANTINE
    return {Finality.CRASH: (1, 2), Finality.BYZANTINE: (2, 3)}.get(finality)
