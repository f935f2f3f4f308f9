"""Names of everything in the state: readable paths, since a member asks for them by hand.

Ids contain no slash, so a key is never ambiguous. The second part of an owned key is its owner.
"""

from __future__ import annotations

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
from gridpact.ledger.rules.transactions import Ballot, Claim, Endorsement, Kind, MoneyPayload
from gridpact.ledger.settlement.score_parts import ScoreParts

CLOCK = "clock"
RULES = "rules"
VOTING = "voting"
PREFERENCE = "preference"


class RulesInForce(Wire, frozen=True):
    """Version of the rules; absent while it is that of the genesis file."""

    version: Natural


class VotingWeights(Wire, frozen=True):
    """Who decides the next block; absent while it is those of the genesis file.

    Validators that are not in it have no vote.
    """

    epoch: PositiveQuantity
    """How often the weights have changed."""
    weights: list[tuple[str, int]]
    """(party, voting weight), by party."""


class RoundDeal(Wire, frozen=True):
    """What a participant contracted with another one in a settlement round, and kept of it."""

    counterparty: Name
    side: Side
    contracted_wh: Natural
    """Less what the grid could not carry."""
    kept_wh: Natural
    """What the participant's own meters gave or took of it."""
    failed: Natural
    """1 when a line failed under it."""


class RoundDeals(Wire, frozen=True):
    """All of a participant's, by counterparty and side."""

    deals: list[RoundDeal]


class Rounds(Wire, frozen=True):
    """Settlement rounds of a market that have ended, counted where members have scores."""

    ended: Natural


class Participation(Wire, frozen=True):
    """Validators that took part in the last decision of a settlement round."""

    number: PositiveQuantity
    """Of the round."""
    weights: list[tuple[Name, PositiveQuantity]]
    """Of those who could decide, by name."""
    leader: str
    """Empty until it is reported."""
    acknowledged: list[Name]
    """Validators whose acknowledgements the decision waited for, by name."""


@dataclass(frozen=True, slots=True)
class Leaf(Namespace):
    """One kind of state entry, and what barriers and auditors have to know about it."""

    of_a_slot: bool = False
    """What a member has in a slot until it is final; while there is any, its account stays open."""
    held_nano: Callable[[Any, Phase], int] | None = None
    """Of what holds money: escrow of a value in a slot of this phase; outside slots the phase is
    `open`."""
    keeps_open: Callable[[Any], bool] | None = None
    """Whether this value keeps its owner's account open."""
    leave: Callable[[Draft, str], None] | None = None
    """Called with the key when the value leaves the state with its owner's account: changes sums
    that it is part of."""


def party_key(party: str) -> str:
    """Name the key of a party: its public key, roles and nonce."""
    return f"party/{party}"


def metering_key(owner: str) -> str:
    """Name the key of a participant's meters."""
    return f"metering/{owner}"


def slot_key(market: str, start_s: int) -> str:
    """Name the key of a slot's public state."""
    return f"slot/{market}/{start_s}"


def tariff_key(market: str, start_s: int) -> str:
    """Name the key of the tariff of a slot that is not open yet."""
    return f"tariff/{market}/{start_s}"


def position_key(what: str, owner: str, market: str, start_s: int) -> str:
    """Name the key of a participant's orders, contracts or readings in one slot."""
    return f"{what}/{owner}/{market}/{start_s}"


def position_group(what: str, market: str, start_s: int) -> str:
    """Name the set of all participants' such keys of one slot."""
    return f"{what}/{market}/{start_s}"


def bill_key(owner: str, billing_day: str) -> str:
    """Name the key of a participant's bill of one day."""
    return f"bill/{owner}/{billing_day}"


def credit_key(owner: str, billing_day: str) -> str:
    """Name the key of the credit note to a participant's bill of one day."""
    return f"credit/{owner}/{billing_day}"


def shared_key(market: str, start_s: int) -> str:
    """Name the key of what all members shared in a slot."""
    return f"shared/{market}/{start_s}"


def slot_carbon_key(market: str, start_s: int) -> str:
    """Name the key of a slot's carbon over all members."""
    return f"slot-carbon/{market}/{start_s}"


def carbon_key(owner: str, billing_day: str) -> str:
    """Name the key of a participant's carbon statement of one day."""
    return f"carbon/{owner}/{billing_day}"


def carbon_store_key(owner: str, market: str) -> str:
    """Name the key of the carbon in a participant's storage."""
    return f"carbon-store/{owner}/{market}"


def score_key(owner: str, market: str) -> str:
    """Name the key of the parts of a participant's score in a market."""
    return f"score/{owner}/{market}"


def dealt_key(owner: str, market: str, billing_day: str) -> str:
    """Name the key of a participant's deals in a settlement round that has not ended."""
    return f"dealt/{owner}/{market}/{billing_day}"


def rounds_key(market: str) -> str:
    """Name the key of the number of a market's ended settlement rounds."""
    return f"rounds/{market}"


def participation_key(market: str) -> str:
    """Name the key of who took part in the last decision of a market's last settlement round."""
    return f"participation/{market}"


def closure_key(party: str) -> str:
    """Name the key of what stays of a member that has left."""
    return f"closure/{party}"


def power_key(owner: str) -> str:
    """Name the key of what a participant's devices can give and take; absent without any."""
    return f"power/{owner}"


def ballot_key(member: str) -> str:
    """Name the key of a member's ballot on validators."""
    return f"ballot/{member}"


def preference_key(member: str) -> str:
    """Name the key of a member's preference for sellers; absent without one."""
    return f"{PREFERENCE}/{member}"


def claim_key(sender: str, nonce: int) -> str:
    """Name the key of a transaction that waits for the next barrier."""
    return f"claim/{sender}/{nonce}"


def endorsement_key(number: int) -> str:
    """Name the key of validators' requests for a phase."""
    return f"endorsement/{number}"


def open_job_key(grid_company: str, nonce: int) -> str:
    """Name the key of a trace job that has not ended."""
    return f"tracing/{grid_company}/{nonce}"


def ended_job_key(grid_company: str, nonce: int) -> str:
    """Name the key of an ended trace job, which barriers skip."""
    return f"traced/{grid_company}/{nonce}"


def provider_key(provider: str) -> str:
    """Name the key of a trace provider's strikes; absent until its first wrong result."""
    return f"provider/{provider}"


def of_slot(key: str) -> str:
    """Name the set of all members' such keys of one slot or day."""
    what, _, rest = key.split("/", 2)
    return f"{what}/{rest}"


def of_kind(key: str) -> str:
    """Name the set of all keys of one kind."""
    return key.partition("/")[0]


def of_zone(key: str) -> str:
    """Name the set of all zones of a market; it is empty where nothing is certified."""
    what, market, _ = key.split("/")
    return f"{what}/{market}"


def _withdrawn_nano(claim: Claim, _: Phase) -> int:
    """Return what a claim holds: the amount, if it is a withdrawal."""
    return decode(MoneyPayload, claim.payload).amount_nano if claim.kind == Kind.WITHDRAW else 0


def _hired_nano(job: TraceJob, _: Phase) -> int:
    """Return what a grid company has set aside for a job."""
    return job.escrow_nano


CORE_LEAVES = (
    Leaf(CLOCK, Clock, Privacy.PUBLIC),
    Leaf(RULES, RulesInForce, Privacy.PUBLIC),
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
    Leaf("rounds", Rounds, Privacy.PUBLIC, of_kind),
    Leaf("participation", Participation, Privacy.PUBLIC),
    Leaf("closure", Closure, Privacy.PUBLIC),
    Leaf("readings", SlotReadings, Privacy.OWNED, of_slot, of_a_slot=True),
    Leaf("tracing", TraceJob, Privacy.PUBLIC, of_kind, held_nano=_hired_nano),
    Leaf("traced", TraceJob, Privacy.PUBLIC, held_nano=_hired_nano),
    Leaf("provider", ProviderStanding, Privacy.PUBLIC),
)
"""Of every chain; mechanisms add theirs."""
