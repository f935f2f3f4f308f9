"""Transaction types: public bodies and private payloads.

A tag never changes its meaning or its schema; a new schema needs a new tag. `tests/golden/ledger`
pins the encoding of each.
"""

from typing import Annotated, Literal

from msgspec import Meta

from gridpact.core.codec import (
    Hash,
    Name,
    Natural,
    PositiveQuantity,
    PublicKey,
    Quantity,
    Text,
    Wire,
    encode,
    tagged_hash,
)
from gridpact.core.model import (
    AccountMode,
    MemberCarbon,
    MicrogridBid,
    Phase,
    Quality,
    Side,
    SlotCarbon,
    SlotTariff,
)
from gridpact.core.model.microgrids import SteppedBid
from gridpact.core.model.trace_jobs import (
    SUBSTATIONS_MAX,
    TraceComparison,
    TraceResidualCheck,
    TraceTerms,
)
from gridpact.ledger.rules.kinds import Kind as Kind  # noqa: PLC0414 (a released name)


class RegisterParticipant(Wire, frozen=True):
    """A new member. Active from the next barrier."""

    participant: Name
    public_key: PublicKey
    submitted_ms: Natural


class ParticipantPayload(Wire, frozen=True):
    """A new member's private data, visible only to the member and to executing replicas."""

    secret: Hash
    """Secret from which the salts of the member's entries are derived."""
    mode: AccountMode
    limit_nano: Annotated[int, Meta(ge=0, le=2**62)]
    """Credit limit; 0 unless the mode is `credit_limit`."""


class RegisterMeter(Wire, frozen=True):
    """A new meter of a participant. Active from the next barrier."""

    meter: Name
    public_key: PublicKey
    owner: Name
    reporter: Name
    """Party that may report besides the meter; the meter's own id when none."""
    submitted_ms: Natural


class GrantRole(Wire, frozen=True):
    """Grants or revokes a party's role from the next barrier."""

    party: Name
    role: Literal[1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048]
    """One `Role`."""
    granted: Annotated[int, Meta(ge=0, le=1)]
    submitted_ms: Natural


class RotateKey(Wire, frozen=True):
    """Replaces the sender's key from the next barrier on."""

    public_key: PublicKey
    submitted_ms: Natural


class CloseAccount(Wire, frozen=True):
    """Closes an account: the next barrier pays out the balance and deletes the personal state.

    The id can never be reused.
    """

    participant: Name
    submitted_ms: Natural


class RaiseRules(Wire, frozen=True):
    """Puts the next version of the rules in force from the next barrier on."""

    version: Natural
    """New version, which must be the current version plus one."""
    submitted_ms: Natural


class CastBallot(Wire, frozen=True):
    """Casts the sender's vote in the validator election; the ballot is the payload."""


class Ballot(Wire, frozen=True):
    """A member's vote in the validator election. Only its latest ballot counts."""

    validators: list[Name]
    """Validators that the member supports; an empty list withdraws the ballot."""


class Deposit(Wire, frozen=True):
    """Money that reached the operator's bank for a participant; credited at the next barrier."""

    participant: Name
    submitted_ms: Natural


class Withdraw(Wire, frozen=True):
    """A withdrawal by the sender: escrowed immediately and paid at the next barrier."""

    submitted_ms: Natural


class MoneyPayload(Wire, frozen=True):
    """An amount with the reference of the bank transfer."""

    amount_nano: Annotated[int, Meta(ge=1, le=2**62)]
    reference: Text


class SetTariff(Wire, frozen=True):
    """Prices of a range of slots that are not open yet. In force from the next barrier."""

    market: Name
    first_start_s: Natural
    slots: PositiveQuantity
    tariff: SlotTariff
    submitted_ms: Natural

    def __post_init__(self) -> None:
        """Reject negative prices, which only `SetDayTariff` supports."""
        if self.tariff.retail_micro_per_kwh < 0:
            raise ValueError("retail_micro_per_kwh is below 0; set prices by day")
        if self.tariff.feed_in_micro_per_kwh < 0:
            raise ValueError("feed_in_micro_per_kwh is below 0; set prices by day")


NEGATIVE_RETAIL_SINCE = 7
"""Earlier rules reject a negative retail price as a malformed body."""


class SetDayTariff(Wire, frozen=True):
    """Like `SetTariff`, but the last slot has its own length so that it ends with the day.

    Markets that bill by meter accept any prices; slots without a price spread are settled entirely
    with the grid.
    """

    market: Name
    first_start_s: Natural
    slots: PositiveQuantity
    last_length_s: PositiveQuantity
    tariff: SlotTariff
    submitted_ms: Natural


class PlaceOrder(Wire, frozen=True):
    """Places an order in an open slot; its terms are in the payload."""

    market: Name
    slot_start_s: Natural


class OrderPayload(Wire, frozen=True):
    """The private terms of an order."""

    side: Side
    price_micro_per_kwh: Quantity
    energy_wh: PositiveQuantity
    limit_micro_per_kwh: Quantity
    """Worst price that the second stage may use."""
    submitted_ms: Natural


ORDER_BATCH_SINCE = 9
"""First version of the rules in which one transaction can place orders in many slots."""
BATCH_ORDERS_MAX = 400
"""Maximum number of orders in a batch. Their slots' starts fit an envelope of 4,096 bytes."""


class PlaceOrderBatch(Wire, frozen=True):
    """Places one order in each of several open slots; their terms are in the payload."""

    market: Name
    slot_starts_s: Annotated[list[Natural], Meta(min_length=1, max_length=BATCH_ORDERS_MAX)]
    """Starts of the slots, in strictly ascending order."""


class OrderBatchPayload(Wire, frozen=True):
    """The private terms of a batch's orders, slot by slot."""

    orders: Annotated[list[OrderPayload], Meta(min_length=1, max_length=BATCH_ORDERS_MAX)]


class PlaceBid(Wire, frozen=True):
    """A microgrid's bid for the window that begins with an open slot."""

    market: Name
    slot_start_s: Natural


class BidPayload(Wire, frozen=True):
    """Costs and limits, one number for each slot of the window."""

    bid: MicrogridBid


class SteppedBidPayload(Wire, frozen=True):
    """A microgrid bid whose green demand is given in steps, each with its own loss."""

    bid: SteppedBid


class ProposeClearing(Wire, frozen=True):
    """A clearing of a closed slot's bids, with its proof as the payload; the best one counts."""

    market: Name
    slot_start_s: Natural
    left_out: list[Name]
    """Sorted microgrids whose bids cannot be cleared with the others. They get no contracts, and
    their deposits are released.
    """


class SealOrder(Wire, frozen=True):
    """Places a sealed order in an open slot, disclosing only a commitment to it."""

    market: Name
    slot_start_s: Natural
    commitment: Hash
    """`order_commitment` of the payload hash that the reveal will name."""


class _SealedIdentity(Wire, frozen=True):
    """The preimage of an order commitment. It includes the sender to prevent copying."""

    sender: Name
    market: Name
    slot_start_s: Natural
    payload_hash: Hash


def order_commitment(sender: str, market: str, slot_start_s: int, payload_hash: bytes) -> bytes:
    """Compute a sealed order's commitment from the payload hash of its later reveal."""
    identity = _SealedIdentity(sender, market, slot_start_s, payload_hash)
    return tagged_hash(b"gridpact/seal/v1", encode(identity))


class RevealOrder(Wire, frozen=True):
    """Reveals one of the sender's sealed orders; the payload is the order."""

    market: Name
    slot_start_s: Natural
    order_nonce: Natural


class CancelOrder(Wire, frozen=True):
    """Cancels one of the sender's open orders."""

    market: Name
    slot_start_s: Natural
    order_nonce: Natural


class MovePhase(Wire, frozen=True):
    """Advances a range of slots by one phase, after applying the deferred transactions."""

    market: Name
    number: Natural
    """Previous phase number plus one, counted across all markets."""
    phase: Phase
    first_start_s: Natural
    slots: PositiveQuantity
    not_before_s: Natural
    """Earliest header time of a block that may include the transaction; 0 in simulations."""


class Barrier(Wire, frozen=True):
    """Applies the deferred transactions without advancing a slot, even if no slot exists."""

    number: Natural
    """Previous phase number plus one, in the same sequence as `MovePhase.number`."""


class Curtail(Wire, frozen=True):
    """Names the slot whose trades are curtailed, or whose path hash is recorded."""

    market: Name
    slot_start_s: Natural
    submitted_ms: Natural


class CurtailedTrade(Wire, frozen=True):
    """The curtailment of one trade."""

    trade: Natural
    curtailed_wh: PositiveQuantity
    bound_by: Annotated[str, Meta(min_length=1, max_length=100, pattern=r"^[ -~]*\Z")]
    """Branch or bus whose limit caused the curtailment."""


class CurtailmentPayload(Wire, frozen=True):
    """The curtailed trades, each listed once."""

    trades: Annotated[list[CurtailedTrade], Meta(min_length=1)]


class ReportReading(Wire, frozen=True):
    """A meter's reading of one slot."""

    market: Name
    slot_start_s: Natural
    owner: Name
    meter: Name


class ReadingPayload(Wire, frozen=True):
    """The metered energy."""

    version: Annotated[int, Meta(ge=1, le=2**31 - 1)]
    quality: Quality
    import_wh: Quantity
    export_wh: Quantity


class ReportBatch(Wire, frozen=True):
    """A meter's readings for consecutive slots, such as one day."""

    market: Name
    first_start_s: Natural
    owner: Name
    meter: Name


class SlotReading(Wire, frozen=True):
    """The metered energy of one slot of a batch."""

    quality: Quality
    import_wh: Quantity
    export_wh: Quantity


class BatchPayload(Wire, frozen=True):
    """The readings, slot by slot."""

    version: Annotated[int, Meta(ge=1, le=2**31 - 1)]
    readings: Annotated[list[SlotReading], Meta(min_length=1)]


class AllotMemberCarbon(Wire, frozen=True):
    """A member's carbon for consecutive settled slots, pending until `AllotSlotCarbon`."""

    market: Name
    first_start_s: Natural
    participant: Name
    submitted_ms: Natural


class MemberCarbonPayload(Wire, frozen=True):
    """The member's part, slot by slot."""

    slots: Annotated[list[MemberCarbon], Meta(min_length=1)]


class AllotSlotCarbon(Wire, frozen=True):
    """Carbon totals of consecutive settled slots, which activate the members' parts.

    The allocation is applied atomically at the next barrier.
    """

    market: Name
    first_start_s: Natural
    slots: Annotated[list[SlotCarbon], Meta(min_length=1)]
    connections: Hash
    """Hash of the network and connection points; with the parts, these determine the trace."""
    submitted_ms: Natural


class RequestTrace(Wire, frozen=True):
    """Outsources a carbon trace to untrusted providers, paid for by the sending grid operator."""

    market: Name
    """Market whose clock the deadlines refer to."""
    terms: TraceTerms


class SendPackage(Wire, frozen=True):
    """A substation's commitment to the data of its part of the network."""

    grid_company: Name
    job: Natural
    """Nonce of the request."""
    package: Hash
    """Hash of the encrypted package: load, P and Q, topology, r and x."""


class SendResult(Wire, frozen=True):
    """A hired provider's commitment to its result, made before results are compared."""

    grid_company: Name
    job: Natural
    task: Hash
    """Hash of the provider's input."""
    result: Hash


class JudgeResults(Wire, frozen=True):
    """The grid operator's verification of the results of its job."""

    job: Natural
    same: Annotated[list[TraceComparison], Meta(max_length=64)]
    right: Annotated[list[TraceResidualCheck], Meta(max_length=32)]


class PublishRates(Wire, frozen=True):
    """Publishes the hashes of a job's carbon rates and of each substation's share."""

    job: Natural
    rates: Hash
    shares: Annotated[list[Hash], Meta(min_length=1, max_length=SUBSTATIONS_MAX)]
    """One hash per substation, in the order of the request."""


class Claim(Wire, frozen=True):
    """A deferred transaction, stored until the next barrier."""

    kind: Natural
    submitted_ms: Natural
    """The result of `KindRule.priority`, which for most types is the signed time."""
    body: bytes
    payload: bytes
    """Canonical payload without its salt, which instead salts this state entry."""


class Endorsement(Wire, frozen=True):
    """Validators' requests to advance a phase without the operator."""

    bodies: list[Annotated[list[bytes], Meta(min_length=2, max_length=2)]]
    """Pairs of validator id and canonical body, sorted by validator."""
