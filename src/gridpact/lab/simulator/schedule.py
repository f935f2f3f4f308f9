"""Derives the plan of a run from a seed: group, network, workload and fault schedule.

As in swarm testing, each seed enables only a subset of the fault kinds, so that some runs
concentrate on a few of them.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from random import Random

from gridpact.consensus.raft import (
    Profile,
    Rules,
    Timing,
    flexible_raft,
    raft,
    weighted_raft,
)
from gridpact.lab.simulator.faults import IDLE, KINDS, Action, Draw
from gridpact.lab.simulator.network import LATENCIES, NetworkPlan, delays, slowest_us

PBFT_NAME, IMPROVED_NAME, SDBFT_NAME = "pbft", "improved-pbft", "sdbft"
SCORE_NAME, AGENTS_NAME, DPOS_NAME = "score-dpos", "ea-dpos", "dpos"
TOLERATES_BYZANTINE = (PBFT_NAME, IMPROVED_NAME, SDBFT_NAME, SCORE_NAME, AGENTS_NAME)
ONE_PROFILE = (PBFT_NAME, IMPROVED_NAME, AGENTS_NAME, DPOS_NAME, "chains", "seats", "keys")
"""Protocols without a `paper` profile, because our sources give no detailed variant of them."""
PROTOCOLS = ("raft", "weighted-raft", "flexible-raft", *TOLERATES_BYZANTINE, DPOS_NAME)
CHAINS_NAME = "chains"
"""Name of the two-level simulation, a PBFT parent chain with child chains; see `levels`."""
SEATS_NAME = "seats"
"""Name of the simulation of PBFT with validators that join and leave; see `seats`."""
KEYS_NAME = "keys"
"""Name of the same simulation with validators that also rotate their keys."""
CHAIN = b"gridpact simulator".ljust(32, b"\x00")
GROUPS = (1, 2, 3, 3, 3, 4, 5, 5, 5, 6, 7)
BYZANTINE_GROUPS = (4, 4, 4, 5, 6, 7)
"""Group sizes for protocols that tolerate a Byzantine member."""
RESERVED_GROUPS = (4, 5, 5, 6, 6, 8)
"""Group sizes for protocols that keep members in reserve."""
PATIENCE_ONE_WAYS = 20
"""PBFT timeout in worst-case message delays; a commit needs three messages and four writes."""
ACTIONS_MAX = 12
ACTIVE_UNITS = 24
"""Length of the fault period, in minimum election timeouts."""


@dataclass(frozen=True, slots=True)
class Traits:
    """Simulation parameters that depend on the protocol."""

    meaningless: tuple[str, ...] = ()
    """Fault kinds that do not apply to the protocol."""
    groups: tuple[int, ...] = GROUPS
    weight_max: int = 1
    byzantine_group_min: int = 0
    """Smallest group that tolerates one Byzantine member; 0 if none does."""
    needs_time: bool = False
    """Whether Byzantine tolerance requires timely messages."""
    forks_late: bool = False
    """Whether late messages alone can cause a fork."""
    live_units: int = 40
    """Liveness bound after healing, in minimum election timeouts.

    By then there must be a leader and a new decision, and every member must have caught up. Where
    timeouts double with each view, the last one may be as long as the whole fault period.
    """
    compact_every: tuple[int, ...] = (0, 0, 3, 10, 40)
    """Possible values of `Plan.compact_every`."""
    newcomers: tuple[int, ...] = ()
    """Possible numbers of spare hosts, if they do not depend on the faults."""


TRAITS = {
    "raft": Traits(("weights",)),
    "flexible-raft": Traits(("weights",)),
    "weighted-raft": Traits(weight_max=40),
    PBFT_NAME: Traits(("transfer",), BYZANTINE_GROUPS, 3, byzantine_group_min=4, live_units=80),
    IMPROVED_NAME: Traits(
        ("weights", "members", "transfer"),
        RESERVED_GROUPS,
        byzantine_group_min=4,
        live_units=80,
        compact_every=(3, 3, 5, 10),
    ),
    SDBFT_NAME: Traits(
        ("transfer",), BYZANTINE_GROUPS, 3, byzantine_group_min=3, needs_time=True, live_units=80
    ),
}
TRAITS[SCORE_NAME] = TRAITS[CHAINS_NAME] = TRAITS[PBFT_NAME]
TRAITS[SEATS_NAME] = Traits(
    ("weights", "members", "transfer"),
    (4, 4, 4, 5),
    byzantine_group_min=4,
    live_units=80,
    compact_every=(0, 3, 3, 10),
    newcomers=(1, 2, 3, 4, 4),
)
TRAITS[KEYS_NAME] = replace(TRAITS[SEATS_NAME], newcomers=(0, 0, 1, 2))
TRAITS[AGENTS_NAME] = replace(TRAITS[IMPROVED_NAME], compact_every=Traits().compact_every)
TRAITS[DPOS_NAME] = Traits(("weights", "members", "transfer"), BYZANTINE_GROUPS, forks_late=True)
PAPER_TRAITS = {
    # [AEPS22], section 2.2, assumes synchrony.
    SDBFT_NAME: Traits(("weights", "members", "transfer"), BYZANTINE_GROUPS, forks_late=True),
    SCORE_NAME: Traits(("weights", "members", "transfer"), BYZANTINE_GROUPS),
}
"""Parameters of the profiles `paper` that differ from those of `hardened`."""


SEAT_ENGINES = ("raft", "weighted-raft", *TOLERATES_BYZANTINE)
"""Protocols that can run with a ledger that changes their validators, weights and keys."""


def _with_seats(traits: Traits) -> Traits:
    """Return a protocol's parameters for runs in which only the ledger changes the voters."""
    return replace(
        traits,
        meaningless=(*traits.meaningless, "weights", "members"),
        groups=(4, 4, 4, 5, 6),
        newcomers=(1, 1, 2, 2, 4),
    )


def traits_of(protocol: str, profile: Profile) -> Traits:
    """Return the simulation parameters of a protocol in a profile."""
    is_other = protocol in PAPER_TRAITS and profile is Profile.PAPER
    return PAPER_TRAITS[protocol] if is_other else TRAITS[protocol]


LATE = frozenset(
    ("partition", "one-way", "deaf", "clog", "flap", "loss", "slow-disk", "pause", "clock")
)
"""Fault kinds that delay messages beyond the bound that a synchronous protocol assumes."""


@dataclass(frozen=True, slots=True)
class Plan:
    """Complete specification of a simulation run."""

    protocol: str
    profile: Profile
    seed: int
    weights: dict[str, int]
    """Weights of the initial voters."""
    spare: int
    """Number of extra hosts that may become members."""
    rules: Rules | None
    """Rules of a Raft variant; None for other protocols."""
    unit_ms: int
    """Minimum election timeout."""
    network: NetworkPlan
    disk_us: int
    """Mean duration of a disk write."""
    ppm: tuple[int, ...]
    """Drift of each host's clock, in parts per million."""
    clients: int
    reads: float
    """Share of requests that read."""
    payload_bytes: int
    think_us: int
    """Mean pause of a client between two requests."""
    compact_every: int
    """Decisions between two snapshots of a host; 0 for none."""
    actions: tuple[Action, ...]
    active_us: int
    """Length of the fault period."""
    twins: int = 0
    """Number of hosts, from the first on, that run twice with the same name and key."""
    chain: bytes = CHAIN
    """Hash that identifies the chain, 32 bytes."""

    @property
    def names(self) -> list[str]:
        """Names of all hosts: voters first, twins last."""
        names = [f"n{index}" for index in range(len(self.weights) + self.spare)]
        return [*names, *names[: self.twins]]

    @property
    def tolerates_byzantine(self) -> bool:
        """Whether the protocol must tolerate one Byzantine replica in this run."""
        traits = traits_of(self.protocol, self.profile)
        groups = [
            sum(map(bool, action.arguments)) for action in self.actions if action.kind == "members"
        ]
        if (
            not traits.byzantine_group_min
            or min(groups, default=traits.byzantine_group_min) < traits.byzantine_group_min
        ):
            return False
        return not (traits.needs_time and self.is_late)

    @property
    def is_late(self) -> bool:
        """Whether messages come later than a synchronous protocol assumes."""
        return bool(self.network.lost) or any(action.kind in LATE for action in self.actions)

    @property
    def unit_us(self) -> int:
        """Minimum election timeout, in microseconds."""
        return self.unit_ms * 1000


def pace_of(
    protocol: str, profile: Profile, one_way_ms: int, acknowledgements: int
) -> tuple[Rules | None, int]:
    """Return the Raft rules, if any, and the minimum election timeout in milliseconds."""
    if not protocol.endswith("raft"):
        return None, PATIENCE_ONE_WAYS * one_way_ms
    timing = Timing(one_way_ms)
    rules = raft(profile, timing)
    if protocol == "weighted-raft":
        rules = weighted_raft(profile, timing)
    elif protocol == "flexible-raft":
        rules = flexible_raft(profile, timing, acknowledgements)
    return rules, rules.timeouts.least_ms


def plan_of(
    protocol: str,
    profile: Profile,
    seed: int,
    kinds: Sequence[str] | None = None,
    *,
    seats: bool = False,
) -> Plan:
    """Draw the plan of a seed.

    Args:
        protocol: one of `PROTOCOLS`.
        kinds: allowed fault kinds, a subset of `KINDS`; None means all.
        seats: whether the plan is for a `SeatsTrial` of one of `SEAT_ENGINES`.
    """
    random = Random(f"{protocol}/{seed}")
    traits = traits_of(protocol, profile)
    if seats:
        traits = _with_seats(traits)
    enabled = _draw_fault_kinds(random, traits.meaningless)
    voters = random.choice(traits.groups)
    spare = random.randint(0, 2) if "members" in enabled and random.random() < 0.6 else 0
    if traits.newcomers:
        spare = random.choice(traits.newcomers)
    weights = {f"n{index}": random.randint(1, traits.weight_max) for index in range(voters)}
    model = random.choice(LATENCIES)
    middle_us = int(300 * 100 ** random.random())
    disk_us = int(100 * 30 ** random.random())
    tables = delays(model, middle_us, voters + spare, random)
    one_way_ms = -(-(slowest_us(tables) + 3 * disk_us) // 1000)
    acknowledgements = random.randint(1, voters // 2 + 1)
    rules, unit_ms = pace_of(protocol, profile, one_way_ms, acknowledgements)
    unit_us = unit_ms * 1000
    active_us = ACTIVE_UNITS * unit_us
    draw = Draw(
        random, voters=voters, hosts=voters + spare, weight_max=traits.weight_max, unit_us=unit_us
    )
    actions = [
        draw.action(random.choice(enabled), active_us)
        for _ in range(random.randint(2, ACTIONS_MAX))
    ]
    if kinds is not None:
        actions = [action for action in actions if action.kind in kinds]
    skewed = random.random() < 0.4
    noisy = random.random() < 0.3
    return Plan(
        protocol,
        profile,
        seed,
        weights,
        spare,
        rules,
        unit_ms,
        NetworkPlan(
            model,
            tables,
            ordered=random.random() < 0.3,
            lost=random.random() * 0.1 if noisy and (kinds is None or "loss" in kinds) else 0.0,
            duplicated=(
                random.random() * 0.2 if noisy and (kinds is None or "duplicates" in kinds) else 0.0
            ),
        ),
        disk_us,
        tuple(random.randint(-20_000, 20_000) if skewed else 0 for _ in range(voters + spare)),
        clients=random.randint(2, 6),
        reads=random.random() * 0.6,
        payload_bytes=random.choice((16, 16, 100, 2000)),
        think_us=unit_us // random.choice((2, 5, 10, 20)),
        compact_every=random.choice(traits.compact_every),
        actions=tuple(sorted(actions, key=lambda action: (action.at_us, action.kind))),
        active_us=active_us,
    )


def _draw_fault_kinds(random: Random, meaningless: Collection[str]) -> list[str]:
    """Enable each applicable fault kind with probability 0.5, and always at least one."""
    possible = [kind for kind in KINDS if kind not in (*meaningless, IDLE)]
    enabled = [kind for kind in possible if random.random() < 0.5]
    return enabled or [random.choice(possible)]
