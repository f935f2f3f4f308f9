"""State keys and core namespaces. Keys are readable paths because members type them.

Ids contain no slash, so a key is never ambiguous. The second segment of an owned key is its owner.
Keys are hashed into the state root, so their spelling never changes.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from gridpact.core.codec import Name, Natural, PositiveQuantity, Wire, decode
from gridpact.core.model import (
    Bill,
    CarbonStatement,
    CarbonStore,
    Clock,
    Closure,
    CreditNote,
    MemberParts,
    Metering,
    Party,
    Phase,
    SharedEnergy,
    Side,
    SlotCarbon,
    SlotReadings,
    SlotState,
    SlotTariff,
)
from gridpact.core.model.certificates import PowerLimits
from gridpact.core.model.preferences import Preference
from gridpact.core.model.trace_jobs import ProviderStanding, TraceJob
from gridpact.ledger.kernel import Account, Draft, Namespace, Privacy, Secret
from gridpact.ledger.kernel.namespaces import of_slot as of_slot  # noqa: PLC0414
from gridpact.ledger.rules.transactions import Ballot, Claim, Endorsement, Kind, MoneyPayload
from gridpact.ledger.settlement.composite_score import CompositeParts, RoundEnergy
from gridpact.ledger.settlement.score_parts import ScoreParts

CLOCK = "clock"
RULES = "rules"
UPGRADE = "upgrade"
VOTING = "voting"
PREFERENCE = "preference"
UNBILLED = "unbilled"
"""Namespace of a slot's readings that another reading outranks, or whose source is not billed."""


class RulesInForce(Wire, frozen=True):
    """The current version of the rules; absent until it differs from the genesis version."""

    version: Natural


class Upgrade(Wire, frozen=True):
    """The moment at which a version of the rules came into force on a running chain."""

    phase: Natural
    """Number of the last phase transaction. Slots that were open by then predate the version."""


class VotingWeights(Wire, frozen=True):
    """The validator set for the next block; absent until it differs from the genesis set.

    Validators that are not listed have no vote.
    """

    epoch: PositiveQuantity
    """Number of times the weights have changed."""
    weights: list[tuple[str, int]]
    """Pairs of party and voting weight, sorted by party."""


class RoundDeal(Wire, frozen=True):
    """A participant's contracted and delivered energy with one counterparty in a round."""

    counterparty: Name
    side: Side
    contracted_wh: Natural
    """Contracted energy, net of curtailment."""
    kept_wh: Natural
    """Part of the contracted energy that the participant's own meters exported or imported."""
    failed: Natural
    """1 if a line fault affected the delivery, otherwise 0."""


class RoundDeals(Wire, frozen=True):
    """A participant's deals in one round, sorted by counterparty and side."""

    deals: list[RoundDeal]


class Rounds(Wire, frozen=True):
    """The number of completed settlement rounds of a market with scores."""

    ended: Natural


class Participation(Wire, frozen=True):
    """The validators that took part in the last commit of a settlement round."""

    number: PositiveQuantity
    """Number of the round."""
    weights: list[tuple[Name, PositiveQuantity]]
    """Voting weights of the eligible validators, sorted by name."""
    leader: str
    """Leader of the commit; empty until it is reported."""
    acknowledged: list[Name]
    """Validators whose acknowledgements formed the quorum, sorted by name."""


@dataclass(frozen=True, slots=True)
class Leaf(Namespace):
    """A state namespace with the metadata that barriers and auditors need."""

    of_a_slot: bool = False
    """Whether entries are a member's position in a non-final slot, which blocks account closure."""
    held_nano: Callable[[Any, Phase], int] | None = None
    """Returns the escrow that a value reserves, given its slot's phase (`open` outside slots)."""
    keeps_open: Callable[[Any], bool] | None = None
    """Returns whether a value blocks the closure of its owner's account."""
    leave: Callable[[Draft, str], None] | None = None
    """Hook called with the key before account closure deletes the entry, to update aggregates."""


def party_key(party: str) -> str:
    """Return the key of a party's public key, roles and nonce."""
    return f"party/{party}"


def metering_key(owner: str) -> str:
    """Return the key of a participant's meters."""
    return f"metering/{owner}"


def slot_key(market: str, start_s: int) -> str:
    """Return the key of a slot's public state."""
    return f"slot/{market}/{start_s}"


def tariff_key(market: str, start_s: int) -> str:
    """Return the key of the tariff of a slot that is not yet open."""
    return f"tariff/{market}/{start_s}"


def position_key(what: str, owner: str, market: str, start_s: int) -> str:
    """Return the key of a participant's orders, contracts or readings in one slot."""
    return f"{what}/{owner}/{market}/{start_s}"


def position_group(what: str, market: str, start_s: int) -> str:
    """Return the group of all participants' position keys of one type in one slot."""
    return f"{what}/{market}/{start_s}"


def bill_key(owner: str, billing_day: str) -> str:
    """Return the key of a participant's daily bill."""
    return f"bill/{owner}/{billing_day}"


def credit_key(owner: str, billing_day: str) -> str:
    """Return the key of the credit note for a participant's daily bill."""
    return f"credit/{owner}/{billing_day}"


def shared_key(market: str, start_s: int) -> str:
    """Return the key of a slot's total shared energy."""
    return f"shared/{market}/{start_s}"


def slot_carbon_key(market: str, start_s: int) -> str:
    """Return the key of a slot's carbon totals."""
    return f"slot-carbon/{market}/{start_s}"


def carbon_key(owner: str, billing_day: str) -> str:
    """Return the key of a participant's daily carbon statement."""
    return f"carbon/{owner}/{billing_day}"


def carbon_store_key(owner: str, market: str) -> str:
    """Return the key of the carbon in a participant's storage."""
    return f"carbon-store/{owner}/{market}"


def score_key(owner: str, market: str) -> str:
    """Return the key of a participant's score components in a market."""
    return f"score/{owner}/{market}"


def dealt_key(owner: str, market: str, billing_day: str) -> str:
    """Return the key of a participant's deals in an unfinished settlement round."""
    return f"dealt/{owner}/{market}/{billing_day}"


def composite_key(owner: str, market: str) -> str:
    """Return the key of the components of a participant's composite score in a market."""
    return f"composite/{owner}/{market}"


def round_energy_key(owner: str, market: str, billing_day: str) -> str:
    """Return the key of a participant's totals for the composite score of an unfinished round."""
    return f"round-energy/{owner}/{market}/{billing_day}"


def rounds_key(market: str) -> str:
    """Return the key of a market's count of completed settlement rounds."""
    return f"rounds/{market}"


def participation_key(market: str) -> str:
    """Return the key of the validator participation in a market's last settlement round."""
    return f"participation/{market}"


def closure_key(party: str) -> str:
    """Return the key of the record of a closed account."""
    return f"closure/{party}"


def power_key(owner: str) -> str:
    """Return the key of a participant's power limits; it is absent without devices."""
    return f"power/{owner}"


def ballot_key(member: str) -> str:
    """Return the key of a member's ballot in validator elections."""
    return f"ballot/{member}"


def preference_key(member: str) -> str:
    """Return the key of a member's seller preference; it is absent without a preference."""
    return f"{PREFERENCE}/{member}"


def claim_key(sender: str, nonce: int) -> str:
    """Return the key of a transaction deferred to the next barrier."""
    return f"claim/{sender}/{nonce}"


def endorsement_key(number: int) -> str:
    """Return the key of validators' requests to advance to a phase."""
    return f"endorsement/{number}"


def open_job_key(grid_company: str, nonce: int) -> str:
    """Return the key of an open trace job."""
    return f"tracing/{grid_company}/{nonce}"


def ended_job_key(grid_company: str, nonce: int) -> str:
    """Return the key of a finished trace job, which barriers skip."""
    return f"traced/{grid_company}/{nonce}"


def provider_key(provider: str) -> str:
    """Return the key of a trace provider's strikes; it is absent until the first wrong result."""
    return f"provider/{provider}"


def of_kind(key: str) -> str:
    """Group a key by its namespace."""
    return key.partition("/")[0]


def of_zone(key: str) -> str:
    """Group a zone key by market; the group is empty in markets without certificates."""
    namespace, market, _ = key.split("/")
    return f"{namespace}/{market}"


def _withdrawn_nano(claim: Claim, _: Phase) -> int:
    """Return the escrow of a deferred transaction, which is nonzero only for withdrawals."""
    return decode(MoneyPayload, claim.payload).amount_nano if claim.kind == Kind.WITHDRAW else 0


def _hired_nano(job: TraceJob, _: Phase) -> int:
    """Return the grid operator's escrow for a trace job."""
    return job.escrow_nano


CORE_LEAVES = (
    Leaf(CLOCK, Clock, Privacy.PUBLIC),
    Leaf(RULES, RulesInForce, Privacy.PUBLIC),
    Leaf(UPGRADE, Upgrade, Privacy.PUBLIC),
    Leaf(VOTING, VotingWeights, Privacy.PUBLIC),
    Leaf("party", Party, Privacy.PUBLIC),
    Leaf("metering", Metering, Privacy.PUBLIC, of_kind),
    Leaf("system", Account, Privacy.PUBLIC, of_kind),
    Leaf("slot", SlotState, Privacy.PUBLIC),
    Leaf("tariff", SlotTariff, Privacy.PUBLIC),
    Leaf("shared", SharedEnergy, Privacy.PUBLIC),
    Leaf("endorsement", Endorsement, Privacy.PUBLIC),
    Leaf("claim", Claim, Privacy.SEALED, of_kind, held_nano=_withdrawn_nano),
    Leaf("secret", Secret, Privacy.SEALED),
    Leaf("account", Account, Privacy.OWNED, of_kind),
    Leaf("ballot", Ballot, Privacy.OWNED, of_kind),
    Leaf(PREFERENCE, Preference, Privacy.OWNED, of_kind),
    Leaf("power", PowerLimits, Privacy.OWNED),
    Leaf("bill", Bill, Privacy.OWNED, of_slot),
    Leaf("credit", CreditNote, Privacy.OWNED, of_slot),
    Leaf("slot-carbon", SlotCarbon, Privacy.PUBLIC, of_kind),
    Leaf("carbon", CarbonStatement, Privacy.OWNED, of_slot),
    Leaf("parts", MemberParts, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("carbon-store", CarbonStore, Privacy.OWNED, of_kind),
    Leaf("score", ScoreParts, Privacy.OWNED, of_slot),
    Leaf("dealt", RoundDeals, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("composite", CompositeParts, Privacy.OWNED, of_slot),
    Leaf("round-energy", RoundEnergy, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("rounds", Rounds, Privacy.PUBLIC, of_kind),
    Leaf("participation", Participation, Privacy.PUBLIC),
    Leaf("closure", Closure, Privacy.PUBLIC),
    Leaf("readings", SlotReadings, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf(UNBILLED, SlotReadings, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("tracing", TraceJob, Privacy.PUBLIC, of_kind, held_nano=_hired_nano),
    Leaf("traced", TraceJob, Privacy.PUBLIC, held_nano=_hired_nano),
    Leaf("provider", ProviderStanding, Privacy.PUBLIC),
)
"""Namespaces of every chain; mechanisms add their own."""
