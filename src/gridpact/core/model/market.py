"""Market records on the ledger. They are frozen, contain no floats and have no defaults."""

from enum import IntEnum, IntFlag

from gridpact.core.codec import (
    Hash,
    Int64,
    Name,
    Natural,
    PositiveQuantity,
    PublicKey,
    Quantity,
    SignedQuantity,
    Text,
    Wire,
)


class Role(IntFlag):
    """Permissions of a party, which may hold any number of roles."""

    OPERATOR = 1
    """Registers parties, books payments and advances phases."""
    ISSUER = 2
    VALIDATOR = 4
    """Advances a phase jointly with other validators if the operator does not."""
    METERING_OPERATOR = 8
    """Submits readings for the meters that name it as their reporter."""
    METER = 16
    MEMBER = 32
    """Trades energy."""
    AUDITOR = 64
    SUBSTATION = 128
    CLOUD_PROVIDER = 256
    GRID_COMPANY = 512
    ALLOWANCE_AUTHORITY = 1024
    PRICE_AUTHORITY = 2048
    """Sets tariffs and network fees."""
    WITNESS = 4096
    """Marks the first witness in a genesis file. It permits nothing; proposals name later ones."""


class Phase(IntEnum):
    """Stage in the lifecycle of a delivery slot.

    A slot advances one phase at a time, except where a market reopens it for another gate.
    """

    OPEN = 1
    CLOSED = 2
    """The gate is closed, so orders can be neither submitted nor cancelled."""
    REVEALED = 3
    """Sealed-bid markets only: orders that were not revealed have forfeited their deposit."""
    CLEARED = 4
    DELIVERED = 5
    METERED = 6
    """Every meter has reported."""
    SETTLED = 7
    FINAL = 8
    """The correction period is over; orders, contracts and readings are removed from the state."""


OPEN_PHASES = tuple(phase for phase in Phase if phase is not Phase.REVEALED)
"""Phase sequence of a slot in a market without sealed orders; it omits `REVEALED`."""


class Side(IntEnum):
    """An order's direction."""

    BID = 1
    """An order to buy."""
    OFFER = 2
    """An order to sell."""


class Quality(IntEnum):
    """Quality of a reading; a lower number is more reliable."""

    MEASURED = 1
    ESTIMATED = 2
    SUBSTITUTED = 3


class Party(Wire, frozen=True):
    """Identity that may send transactions. The id is permanent, and the key can be rotated."""

    public_key: PublicKey
    roles: Natural
    nonce: Natural
    """Last nonce used; 0 before the first transaction."""
    since_phase: Natural
    """Number of the phase transaction (barrier) at which the party became active."""


class Meter(Wire, frozen=True):
    """Meter and the party that may report for it."""

    meter: Name
    reporter: Name
    """Party that may submit readings besides the meter itself; the meter's own id if there is
    none."""
    since_phase: Natural
    """Number of the phase transaction (barrier) that activated the meter. Slots that open later
    need its readings."""


class Metering(Wire, frozen=True):
    """The meters of one participant, sorted by id."""

    meters: list[Meter]


class Order(Wire, frozen=True):
    """One open order; its id is (participant, nonce)."""

    nonce: Natural
    side: Side
    price_micro_per_kwh: Quantity
    energy_wh: PositiveQuantity
    limit_micro_per_kwh: Quantity
    """The member's private limit price: the worst price that it accepts in the auction's second
    stage."""
    submitted_ms: Natural
    """Submission time as signed by the sender; it breaks ties."""
    escrow_nano: Natural
    """Worst-case exposure, held in escrow for the order."""


class SlotOrders(Wire, frozen=True):
    """A participant's open orders in one slot, by nonce."""

    orders: list[Order]


class Seal(Wire, frozen=True):
    """Sealed order that is not yet revealed; its id is (participant, nonce)."""

    nonce: Natural
    commitment: Hash
    """Hash that the revealed order must match."""
    deposit_nano: Natural
    """Deposit held for the order, forfeited if it is not revealed."""


class SlotSeals(Wire, frozen=True):
    """A participant's sealed orders in one slot, by nonce."""

    seals: list[Seal]


class Contract(Wire, frozen=True):
    """Agreed delivery in a slot, as stored by one of its two parties."""

    trade: Natural
    """Number of the trade in the slot's clearing, from 0. The trade id is `<market>.<slot
    start>.<number>`."""
    side: Side
    stage: Natural
    counterparty: Name
    order_nonce: Natural
    energy_wh: PositiveQuantity
    price_sum_micro_per_kwh: Natural
    """Sum of the buyer's and the seller's quotes. The price is half of it; storing the sum avoids
    rounding."""
    payment_nano: Natural
    """Amount that this party pays (bid) or receives (offer)."""
    fee_nano: Natural
    """Network fee of the trade, recorded in the buyer's copy of the contract."""
    curtailed_wh: Natural
    """Energy that the grid could not carry, which is neither delivered nor paid."""
    bound_by: Text
    """Branch or bus whose limit caused the curtailment; empty if nothing was curtailed."""


class SlotContracts(Wire, frozen=True):
    """A participant's contracts in one slot."""

    escrow_nano: Natural
    """Amount held in escrow for all contracts until the slot is settled."""
    contracts: list[Contract]


class Reading(Wire, frozen=True):
    """Metered import and export of one meter in one slot."""

    meter: Name
    sender: Name
    version: Natural
    quality: Quality
    import_wh: Quantity
    export_wh: Quantity


class SlotReadings(Wire, frozen=True):
    """A participant's readings in one slot."""

    readings: list[Reading]
    """Latest version from each sender, sorted by (meter, sender)."""
    settled: list[Reading]
    """Readings that the settlement used, sorted by meter. They are saved when a reading is first
    corrected after settlement; until then the list is empty."""


class LineKind(IntEnum):
    """Kind of charge or credit on a bill line."""

    PURCHASE = 1
    SALE = 2
    NETWORK_FEE = 3
    GRID_IMPORT = 4
    """Metered demand that no contract or other member covers, at the retail tariff."""
    GRID_EXPORT = 5
    """Metered surplus that no contract or other member takes, at the feed-in tariff."""
    UNDELIVERABLE = 6
    """Curtailed part of a trade; the amount is zero."""
    LOST_DEPOSIT = 7
    """Forfeited deposit of a sealed order that was not revealed."""
    TRANSFER = 8
    """Bargaining transfer, paid or received regardless of delivery."""
    COMPENSATION = 9
    """Compensation for bargained energy that the seller did not deliver."""
    HANDLING_FEE = 10
    """Fee that each party of a bilateral contract pays."""
    DAMAGES = 11
    """Damages that the defaulting party of a contract pays to its counterparty."""
    FINE = 12
    """Fine that the defaulting party of a contract pays to others."""
    FINE_SHARE = 13
    """Share of such fines for a member that fulfilled its contracts."""
    PREMIUM = 14
    """Premium for the certificates of energy that another member bought."""


class BillLine(Wire, frozen=True):
    """One amount on a bill, with its price and the trade or reading that it is based on."""

    slot_start_s: Natural
    kind: LineKind
    correction: Int64
    """0 in the first settlement. In the n-th correction, -n for the reversal of an earlier line and
    +n for its replacement."""
    reference: Text
    """Trade id; `<market>.<slot start>.shared` for energy shared beyond contracts;
    `<meter>/v<version>` for each reading used; `<trade id>@<branch or bus>` for curtailed energy;
    or `order/<nonce>`."""
    energy_wh: Natural
    price_sum_micro_per_kwh: Int64
    """Twice the line's price, which keeps the midpoint of two quotes an integer."""
    amount_nano: Int64
    """Amount of the line; + = the participant receives it, - = the participant pays it."""


class Bill(Wire, frozen=True):
    """A participant's daily bill totals; the lines are stored separately under `lines_root`."""

    total_nano: Int64
    """Sum of all lines, + in the participant's favour."""
    purchases_nano: Int64
    """Purchases and premiums paid; in bargaining, transfers paid and compensation received."""
    sales_nano: Int64
    """Sales and premiums received; in bargaining, transfers received and compensation paid."""
    fees_nano: Int64
    """Network fees and handling fees."""
    grid_import_nano: Int64
    grid_export_nano: Int64
    lost_deposits_nano: Int64
    """Forfeited deposits; for bilateral contracts, damages and fines paid or received."""
    bought_wh: Int64
    sold_wh: Int64
    grid_import_wh: Int64
    grid_export_wh: Int64
    lines: Natural
    frontier: list[Hash]
    """Subtree hashes of the RFC 6962 tree over the salted lines."""


class CreditNote(Wire, frozen=True):
    """Corrections made after a bill was issued. The bill itself is never changed."""

    bill: Hash
    """Commitment to the corrected bill, sha256(salt || bill), as stored in the ledger state."""
    billed_nano: Int64
    """Total of the original bill; adding `change` gives the corrected total."""
    change: Bill
    """Totals of the reversing and replacing lines."""


class Clock(Wire, frozen=True):
    """Market time, which is the only clock that the ledger rules use."""

    phase: Natural
    """Number of the last phase transaction."""
    closed_s: list[Natural]
    """Start of the latest slot whose gate has closed, per market in genesis order. A market's
    transactions expire against its own entry, and all others against the maximum."""


class SlotTariff(Wire, frozen=True):
    """Prices of one slot, and the billing day to which the slot belongs."""

    retail_micro_per_kwh: SignedQuantity
    """Import price; from rules 7 it is negative if members are paid to import."""
    feed_in_micro_per_kwh: SignedQuantity
    """Feed-in tariff; negative if members must pay to export."""
    network_fee_micro_per_kwh: Quantity
    region: Name
    billing_day: Name


class SlotState(Wire, frozen=True):
    """Public state of one delivery slot: its phase and anonymous totals."""

    phase: Phase
    opened_phase: Natural
    """Number of the phase transaction that opened it."""
    tariff: SlotTariff
    orders: Natural
    trades: Natural
    traded_wh: Natural
    curtailed_wh: Natural
    """Part of `traded_wh` that the grid could not carry."""
    second_stage_wh: Natural
    turnover_nano: Natural
    """Total that buyers pay for traded energy, excluding fees."""
    reference_price_micro_per_kwh: Int64
    """Mean trade price of the auction's first stage; -1 if that stage made no trade."""
    grid_import_wh: Natural
    """Energy that members lacked in settlement and bought from the grid."""
    grid_export_wh: Natural
    archive: bytes
    """Merkle root of the commitments of the state entries that were removed when the slot became
    final; empty until then."""


class SharedEnergy(Wire, frozen=True):
    """Totals of the energy that members shared in a slot; each can verify its part from them."""

    surplus_wh: Natural
    """Sum of all export registers."""
    need_wh: Natural
    """Sum of all import registers."""
    shared_wh: Natural
    """Energy supplied by members to members; the rest is exchanged with the grid."""
    contracted_wh: Natural
    """Part of `shared_wh` that contracts cover."""
    turnover_nano: Int64
    """Total that buyers pay sellers for shared energy, without fees; negative if the price is."""
    price_micro_per_kwh: Int64 | None
    """Price of shared energy without a contract; None if the tariff leaves no price band."""


class Closure(Wire, frozen=True):
    """Record that remains in the state after a member has left."""

    phase: Natural
    """Number of the phase transaction (barrier) that closed the account."""
    archive: Hash
    """Merkle root of the commitments of all personal entries removed with the account."""
