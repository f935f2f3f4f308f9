"""The version-independent, in-memory form of a chain's genesis.

`ledger.app.genesis_files` reads and writes the files; `genesis3` to `genesis6` define the
file schemas.
"""

import dataclasses
from collections.abc import Sequence
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import Hash, Name, Natural, PositiveQuantity, PublicKey, Text, Wire
from gridpact.core.model import CarbonRules
from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.terms import MarketTerms
from gridpact.ledger.settlement.score_parts import GENERATOR_FACTORS, POINT_MICRO, PartMicro
from gridpact.ledger.settlement.scores import PAPER_RULES

Port = Annotated[int, Meta(ge=0, le=2**16 - 1)]


class GenesisParty(Wire, frozen=True):
    """A party registered at genesis."""

    party: Name
    public_key: PublicKey
    roles: Natural
    """Sum of `Role` values."""


class Validator(Wire, frozen=True):
    """A validator with its voting weight in the first settlement round."""

    party: Name
    weight: PositiveQuantity


class Seat(Wire, frozen=True):
    """A validator's public identity, with which the others connect to it and check its votes."""

    name: Name
    """Party id."""
    consensus_key: Annotated[bytes, Meta(max_length=32)]
    """Ed25519 key that signs its consensus messages."""
    certificate: Annotated[bytes, Meta(max_length=1024)]
    """TLS certificate in DER form."""
    host: Text
    port: Port
    node_id: Text
    """CometBFT's id of the node; empty on other engines."""
    node_port: Port
    """Port of CometBFT's own connections; 0 on other engines."""


def list_seat_problems(seat: Seat, others: Sequence[Seat], former: Sequence[Seat]) -> list[str]:
    """Return the reasons why a new seat cannot join the other seats, each with its remedy."""
    problems = []
    if len(seat.consensus_key) != 32 or not (seat.certificate and seat.host and seat.port):
        problems.append(f"{seat.name} lacks a key or an address; create its candidate file again")
    for other in (*others, *former):
        shared = [
            field.replace("_", " ")
            for field in ("name", "consensus_key", "certificate", "node_id")
            if getattr(seat, field) and getattr(seat, field) == getattr(other, field)
        ]
        # A replacement may take over the address of a removed validator, but never its keys.
        ports = {seat.port, seat.node_port} & {other.port, other.node_port} - {0}
        if other in others and seat.host == other.host and ports:
            shared.append("address")
        if shared:
            problems.append(
                f"{seat.name} has the same {' and '.join(shared)} as {other.name}; give it its own"
            )
    return problems


class Limits(Wire, frozen=True):
    """Size limits that prevent one sender from filling the replicas' disks."""

    envelope_bytes: PositiveQuantity
    payload_bytes: PositiveQuantity
    block_transactions: PositiveQuantity
    slots_per_phase: PositiveQuantity
    """Maximum number of slots in one phase or tariff transaction."""


class FallbackRule(Wire, frozen=True):
    """Conditions under which validators may advance a phase without the operator."""

    quorum: PositiveQuantity
    """Number of validators that must send identical requests."""
    delay_s: Natural
    """Minimum time between the end of the slot and `not_before_s` of such a phase."""


PARTICIPATION_MAX = GENERATOR_FACTORS.participation_permille
"""Maximum participation weight in permille, at which all score factors sum to 1."""


class Scoring(Wire, frozen=True):
    """Parameters of the score formulas, documented in `ledger.settlement.scores.ScoreRules`."""

    smallest_permille: Annotated[int, Meta(ge=0, le=PERMILLE - 1)]
    step_micro: PartMicro
    decay_every: PositiveQuantity
    decay_micro: Annotated[int, Meta(ge=0, le=POINT_MICRO)]
    tolerance_permille: Annotated[int, Meta(ge=0, le=PERMILLE)]
    participation_permille: Annotated[int, Meta(ge=0, le=PARTICIPATION_MAX)]
    """Weight gamma of consensus participation; with 0, participation is not reported."""


PAPER_SCORING = Scoring(**dataclasses.asdict(PAPER_RULES), participation_permille=0)
HOUSEHOLD_SCORING = msgspec.structs.replace(PAPER_SCORING, tolerance_permille=250)
"""A real market's default: a household may miss a quarter of a day's contracts, as forecasts do."""


class Deviations(Wire, frozen=True):
    """The choice of a real microgrid market to settle deviations as in [AEPS22]."""


class CommunityRules(Wire, frozen=True):
    """The choice of a simulated market to clear and settle as a real one, without having terms."""


class Rehearsal(Wire, frozen=True):
    """The clock of a ledger that rehearses a market at another date or speed."""

    start_s: Natural
    """Market time at which the rehearsal starts, in Unix seconds."""
    wall_start_s: Natural
    """Wall-clock time at which the rehearsal starts, in Unix seconds."""
    speed: Annotated[int, Meta(ge=0, le=86_400)]
    """Market seconds per wall-clock second. With 0, time moves only in explicit jumps."""


class Succession(Wire, frozen=True):
    """The link to a frozen chain, whose last block is `Genesis.previous`."""

    chain: Hash
    """Genesis hash of that chain."""
    root: Hash
    """Root of the entries that are carried over; see `ledger.succession.carry_over`."""
    sharing_key: Annotated[int, Meta(ge=1, le=6)]
    """The `SharingKey` that divides the days before the first trading day."""


class Market(msgspec.Struct, frozen=True):
    """One market, fixed for the life of the chain."""

    market: str
    slot_length_s: int
    mechanism: str
    """Name of the market mechanism."""
    rules: Wire
    """Parameters of the mechanism."""
    carbon: CarbonRules | None = None
    """Emission factors, or None if the market allocates no carbon."""
    scores: Scoring | None = None
    """Score parameters, or None if members are not scored."""
    deviations: Deviations | None = None
    """None unless a real microgrid market charges damages for deviations."""
    community_rules: CommunityRules | None = None
    """None unless the market is that of a scenario of version 2. A real market has terms."""


class Genesis(msgspec.Struct, frozen=True):
    """Everything that all replicas must agree on before the first block."""

    version: int
    """Version of the file format: 3 to 6."""
    app_version: int
    """Version of the rules in force from the first block."""
    chain: str
    currency: str
    network: str
    """Reference of the network model; empty without one."""
    previous: bytes
    """Final block hash of the predecessor chain; empty if there is none."""
    markets: list[Market]
    parties: list[GenesisParty]
    validators: list[Validator]
    limits: Limits
    fallback: FallbackRule
    voting: str = "fixed"
    """Key of `voting.POLICIES`: the policy that updates voting weights after each round."""
    genesis3_file: Wire | None = None
    """The original file if it has version 3, kept because its hash is the chain id."""
    terms: list[MarketTerms] = []
    """Initial terms, at most one per market; only in files of version 5."""
    rehearsal: Rehearsal | None = None
    """Rehearsal clock, or None for the wall clock; only in files of version 5."""
    seats: list[Seat] = []
    """The identities of `validators` in the same order, or none; only in files of version 5."""
    succession: Succession | None = None
    """The chain that this one continues, or None; only in files of version 5."""
    policy: Wire | None = None
    """The `policy.carried.CarriedPolicy` of a file of version 6, which otherwise is like 5."""


Currency = Annotated[str, Meta(pattern=r"^[A-Z]{3}\Z")]
PreviousHash = Annotated[bytes, Meta(max_length=32)]

DEFAULT_LIMITS = Limits(
    envelope_bytes=4096, payload_bytes=65536, block_transactions=10_000, slots_per_phase=4096
)
