"""The registry of consensus engines, and the only place that lists them.

Importing this module loads no engine, so `--help` can list them all cheaply.
"""

from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.core.errors import Problem, shown
from gridpact.core.plugins import list_plugins

if TYPE_CHECKING:
    from gridpact.consensus.protocol import ConsensusProtocol


class Engine(NamedTuple):
    """Properties of an engine that are known without loading it."""

    protocol: str = ""
    """Import path (`module:name`) of the `ConsensusProtocol` that `gridpact.node.replica` runs.

    Empty if the engine has its own host.
    """
    weighted: bool = True
    """Whether the ledger's voting weights apply.

    If not, the protocol selects its own committee, and block records weight all validators equally.
    """
    grows: bool = False
    """Whether `node.json` can add a learner to a running network whose ledger has no seats."""
    follows: bool = True
    """Whether a validator can stay without a vote, instead of only while it joins."""
    network: bool = True
    """Whether each validator runs in its own process."""
    idle_timers: tuple[str, ...] = ()
    """Timers that also fire on an idle network, and that the host may suspend while it is idle."""
    changes_seats: bool = False
    """Whether governance proposals can add and remove voting validators in a running network."""
    reports_participation: bool = False
    """Whether a commit names the validators that acknowledged it, for their scores."""
    leader_solves: bool = False
    """Whether the validators take turns running a market's solver, instead of the operator."""
    ranks_by_accuracy: bool = False
    """Whether elections use the accuracy of the validators' own carbon results."""
    named_after_scores: bool = False
    """Whether its name promises votes by score, which only the ledger's voting policy supplies."""
    seats_since: int = 9
    """First version of the rules under which `changes_seats` applies."""

    def follows_seats(self, rules_version: int) -> bool:
        """Return whether the ledger determines its validators and their keys under these rules."""
        return self.changes_seats and rules_version >= self.seats_since

    @property
    def elects(self) -> bool:
        """Whether members can elect some validators as voters, with the rest as learners."""
        return self.weighted and self.follows


VALIDATORS = 4
"""Default validator count for all engines: the minimum that tolerates one Byzantine fault."""
_HEARTBEATS, _POLLS = ("heartbeat", "election"), ("catch-up",)
ENGINES = {
    "embedded": Engine(network=False),
    "memory": Engine(network=False),
    "raft": Engine(
        "gridpact.consensus.raft.protocol:RAFT",
        changes_seats=True,
        follows=False,
        idle_timers=_HEARTBEATS,
        reports_participation=True,
    ),
    "weighted-raft": Engine(
        "gridpact.consensus.raft.protocol:WEIGHTED_RAFT",
        changes_seats=True,
        named_after_scores=True,
        follows=False,
        idle_timers=_HEARTBEATS,
        reports_participation=True,
    ),
    "sdbft": Engine(
        "gridpact.consensus.sdbft.hardened.protocol:HARDENED",
        changes_seats=True,
        grows=True,
        leader_solves=True,
    ),
    "pbft": Engine(
        "gridpact.consensus.pbft.protocol:PBFT",
        grows=True,
        idle_timers=_POLLS,
        changes_seats=True,
        seats_since=0,
    ),
    "improved-pbft": Engine(
        "gridpact.consensus.pbft.improved.protocol:IMPROVED",
        changes_seats=True,
        weighted=False,
        grows=True,
        idle_timers=_POLLS,
    ),
    "score-dpos": Engine(
        "gridpact.consensus.dpos.hardened.protocol:SCORE",
        changes_seats=True,
        grows=True,
        idle_timers=_POLLS,
        named_after_scores=True,
    ),
    "ea-dpos": Engine(
        "gridpact.consensus.dpos.agents.protocol:AGENTS",
        changes_seats=True,
        weighted=False,
        idle_timers=_POLLS,
        ranks_by_accuracy=True,
    ),
    "cometbft": Engine(changes_seats=True, seats_since=0),
}
"""Engines by the name used in block records and settings."""
_PLUGINS = list_plugins("protocols", ENGINES)
ENGINES |= {name: Engine(import_path) for name, import_path in _PLUGINS.items()}
NETWORK_ENGINES = tuple(name for name, engine in ENGINES.items() if engine.network)
"""Engines that start one process per validator."""
REPLICA_ENGINES = tuple(name for name, engine in ENGINES.items() if engine.protocol)
"""Engines that run a gridpact replica."""
VALIDATORS_MAX = 16
"""Maximum number of validator processes that a run or a test network starts on one machine."""
PUBLISHED_ENGINES = ("raft", "weighted-raft", "sdbft", "score-dpos")
"""Engines whose protocol the simulator also has as we read it in its paper."""
PAPER_ENGINES = (*PUBLISHED_ENGINES, *_PLUGINS)
"""Engines with the profile `paper`. A plug-in runs the same protocol in both profiles."""
PROFILES = {"paper": PAPER_ENGINES, "hardened": REPLICA_ENGINES}
"""The profiles in which members can vote on a simulated network, each with its engines."""
VOTERS = range(3, 151)
"""Numbers of voters with which a protocol can be simulated. [WANG24], 4.2, has 150."""
VOTERS_DEFAULT = 30
"""Number of members that vote in a simulation at most, unless it is set. Source: [XIONG23], 5.1."""


def check_engine(
    engine: str, validators: int | None, prefix: str = "", profile: str | None = None
) -> list[Problem]:
    """Return the problems of a run's engine and validators; `prefix` precedes their names."""
    if engine not in ENGINES:
        return [Problem(f"{prefix}engine", f"{engine!r} is not one of: {', '.join(ENGINES)}")]
    if profile is not None:
        return _check_profile(engine, validators, prefix, profile)
    if ENGINES[engine].network and validators is not None and not 1 <= validators <= VALIDATORS_MAX:
        message = f"{shown(validators)} is not in 1..{VALIDATORS_MAX} for {engine}"
        return [Problem(f"{prefix}validators", message)]
    return []


def _check_profile(engine: str, voters: int | None, prefix: str, profile: str) -> list[Problem]:
    problems = []
    if profile not in PROFILES:
        message = f"{shown(profile)} is not one of: {', '.join(PROFILES)}"
        problems.append(Problem(f"{prefix}profile", message))
    elif engine not in PROFILES[profile]:
        message = f"the profile {profile} needs one of {', '.join(PROFILES[profile])}, not {engine}"
        problems.append(Problem(f"{prefix}engine", message))
    if voters is not None and voters not in VOTERS:
        message = f"{shown(voters)} is not in {VOTERS[0]}..{VOTERS[-1]} for a simulated protocol"
        problems.append(Problem(f"{prefix}validators", message))
    return problems


@cache
def protocol_of(engine: str) -> ConsensusProtocol:
    """Load the protocol of one of `REPLICA_ENGINES`."""
    module, _, name = ENGINES[engine].protocol.partition(":")
    return cast("ConsensusProtocol", getattr(import_module(module), name))
