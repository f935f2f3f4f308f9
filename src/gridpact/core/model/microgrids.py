"""Bids and clearing results of microgrids that bargain over green power.

Energies are in Wh per period and prices in micro-currency per kWh, so price x energy is in
nano-currency. Costs are in pico-currency, which the quadratic term needs. Stored energy is counted
in micro-Wh at the output side of the storage, so that each charged Wh adds an integer.
"""

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Name, Natural, PositiveQuantity, Quantity, Wire

PERIODS_MAX = 192
"""Maximum number of periods in a window: two days of quarter hours."""
MICROGRIDS_MAX = 512
"""Maximum number of microgrids in one clearing."""
STEPS_MAX = 4
"""Maximum number of green demand steps in one bid."""

Price = Annotated[int, Meta(ge=-(2**31), le=2**31 - 1)]
"""A price in micro-currency per kWh; grid prices may be negative."""
Permille = Annotated[int, Meta(ge=1, le=1000)]
Content = Annotated[int, Meta(ge=0, le=2**61)]
"""Stored energy in micro-Wh, net of discharge losses."""


class Turbine(Wire, frozen=True):
    """Gas turbine whose cost for the energy e of a period is quadratic x e^2 + linear x e.

    Source: [AEPS22], section 1.1.1.
    """

    quadratic_pico_per_wh2: Annotated[int, Meta(ge=0, le=2**20)]
    linear_micro_per_kwh: Quantity
    energy_max_wh: Quantity
    """Maximum energy per period."""


class Storage(Wire, frozen=True):
    """Storage unit that holds green energy only, as we read [AEPS22], section 1.1.1."""

    energy_max_wh: Quantity
    """Maximum energy charged or discharged per period."""
    charge_permille: Permille
    discharge_permille: Permille
    content_min_uwh: Content
    content_max_uwh: Content
    content_start_uwh: Content
    content_end_uwh: Content
    """Target content after the window; a shortfall costs the market's `end_micro_per_kwh`."""


class MicrogridBid(Wire, frozen=True):
    """Costs and limits that one microgrid submits for a window.

    Source: [AEPS22], section 1.1.1 and eqs. (1)-(12).
    """

    load_wh: list[Quantity]
    green_demand_wh: list[Quantity]
    """Part of the load that should be green; at most the load."""
    renewable_wh: list[Quantity]
    """Forecast generation."""
    shortage_micro_per_kwh: Quantity
    """Penalty per kWh of unmet green demand."""
    turbine: Turbine
    storage: Storage


class GreenStep(Wire, frozen=True):
    """Step of the green demand that is valued lower than the steps before it."""

    energy_wh: list[Quantity]
    """Green demand of this step in each period."""
    shortage_micro_per_kwh: Quantity
    """Penalty per kWh of this step that is not met."""


LowerSteps = Annotated[list[GreenStep], Meta(max_length=STEPS_MAX - 1)]


class SteppedBid(MicrogridBid, frozen=True):
    """Bid whose green demand has steps of different value.

    `green_demand_wh` is the total. `shortage_micro_per_kwh` is the penalty of the first step, which
    is the demand that no lower step covers. Without lower steps this equals a `MicrogridBid`. Ours:
    [AEPS22] uses one linear penalty, and allows other forms.
    """

    lower_steps: LowerSteps
    """Steps in descending order of penalty, all below that of the first step. Their sum is at most
    the green demand in every period."""


class MicrogridTerms(Wire, frozen=True):
    """Prices that apply to all microgrids in a window."""

    retail_micro_per_kwh: list[Price]
    feed_in_micro_per_kwh: list[Price]
    fee_per_side_micro_per_kwh: Quantity
    """Network fee that seller and buyer each pay, as we read [AEPS22], eq. (5)."""
    end_micro_per_kwh: Quantity
    """Price of stored energy that is missing after the window."""

    def since(self, period: int) -> MicrogridTerms:
        """Return the prices for the periods from `period` on."""
        return MicrogridTerms(
            self.retail_micro_per_kwh[period:],
            self.feed_in_micro_per_kwh[period:],
            self.fee_per_side_micro_per_kwh,
            self.end_micro_per_kwh,
        )


class SlotBid(Wire, frozen=True):
    """A microgrid's bid for the window that begins with a slot; its id is (microgrid, nonce)."""

    nonce: Natural
    bid: MicrogridBid
    escrow_nano: Natural
    """Worst-case cost of the slot, held in escrow until the slot is cleared."""


class SlotSteps(Wire, frozen=True):
    """The lower-valued green demand steps of a slot's bid, stored separately if it has any."""

    lower_steps: LowerSteps


Packed = Annotated[bytes, Meta(max_length=2**25)]


class Certificate(Wire, frozen=True):
    """Optimality certificate: joint and stand-alone plans, their duals, costs and transfers.

    Arrays are packed (`markets.microgrid.exact`) in the order of `Column` and `Row`, microgrids
    outer, periods inner.
    """

    plan: Packed
    duals: Packed
    """Dual values in pico per Wh; for the STORED rows, per Wh of content."""
    balance_duals: Packed
    alone_plan: Packed
    """Each microgrid's plan without trade, with all columns except SELL and PURCHASE."""
    alone_duals: Packed
    cost_nano: list[Int64]
    """Cost of each microgrid under the joint plan, before transfers, rounded down."""
    alone_cost_nano: list[Int64]
    """Cost of each microgrid without trade (its disagreement point), rounded down."""
    transfer_nano: list[Int64]
    """Transfer of each microgrid for the whole window; + = receives."""
    first_transfer_nano: list[Int64]
    """Transfer for the first period alone, without the value of stored energy."""


class StorageCertificate(Certificate, frozen=True):
    """Certificate that also proves the value of the stored energy that the first period leaves.

    It has a plan without trade for the later periods, for each microgrid whose storage the joint
    plan leaves at another content than its stand-alone plan. To keep the certificate small, only
    the storage is stated; the cheapest dispatch of everything else follows from it.
    """

    later_plan: Packed
    """Charge in Wh; negative for a discharge."""
    later_duals: Packed
    """Dual values of the STORED rows; none is positive."""


class Carry(Wire, frozen=True):
    """The difference between a microgrid's agreed and bargained transfers, until midnight."""

    billing_day: Name
    amount_nano: Int64
    """+ = it was agreed more than the bargain gave it."""


class Flow(Wire, frozen=True):
    """Energy traded between two microgrids in a slot, as stored by one of them."""

    counterparty: Name
    energy_wh: PositiveQuantity
    compensation_micro_per_kwh: Natural
    """Compensation that the seller owes per undelivered kWh. Source: [AEPS22], eq. (19).

    Where only confirmed energy is paid, the buyer's copy has the highest price that it may pay.
    """


class Agreement(Wire, frozen=True):
    """One microgrid's commitment in a slot: the first period of a cleared window."""

    transfer_nano: Int64
    """Payment for all of the microgrid's trades, regardless of delivery; + = it receives."""
    green_wh: Quantity
    """Green energy that serves the microgrid's own load."""
    charge_wh: Quantity
    discharge_wh: Quantity
    turbine_wh: Quantity
    sales: list[Flow]
    purchases: list[Flow]
    escrow_nano: Natural
    """Amount held in escrow until the slot is settled."""


class Clearing(Wire, frozen=True):
    """Best verified clearing of a slot so far; anyone may propose one.

    Proposals are ranked by fewest excluded microgrids, then by lowest cost, then by hash.
    """

    left_out: list[Name]
    """Microgrids that bid but are excluded from the clearing, sorted."""
    costs_nano: Int64
    """Sum of all microgrids' joint and stand-alone costs over the window. Stand-alone costs count
    so that a proposal which overstates one for the proposer's gain ranks lower."""
    certificate: Hash
    """Hash of the transaction body and the certificate."""
    agreements: list[Agreement]
    """Agreements of the included microgrids, sorted by id."""


class Column(IntEnum):
    """Decision variables of one microgrid in one period: Wh >= 0, but `CONTENT` in micro-Wh."""

    BUY = 0
    """Energy bought from the grid."""
    TURBINE = 1
    CHARGE = 2
    DISCHARGE = 3
    EXPORT = 4
    """Green surplus exported to the grid."""
    CURTAIL = 5
    GREEN_DEMANDED = 6
    """Green energy that serves the green demand; the rest of that demand is unmet."""
    GREEN_OTHER = 7
    """Green energy that serves the rest of the load."""
    CONTENT = 8
    """Storage content at the end of the period."""
    SELL = 9
    """Energy sold to other microgrids."""
    PURCHASE = 10
    """Energy bought from other microgrids."""
    MISSING = 11
    """Shortfall of stored energy after the window, modelled as an inflow in the last period
    only."""


class Row(IntEnum):
    """Constraints per microgrid and period; each period also has one for sales = purchases.

    GREEN: renewable + DISCHARGE - CHARGE - EXPORT - CURTAIL - SELL + PURCHASE
           - GREEN_DEMANDED - GREEN_OTHER = 0
    POWER: GREEN_DEMANDED + GREEN_OTHER + TURBINE + BUY = load
    STORED: CONTENT - CONTENT before - (charge x discharge permille) CHARGE
            + 10^6 DISCHARGE - 10^6 MISSING = 0

    Source: [AEPS22], section 1.1.1.
    """

    GREEN = 0
    POWER = 1
    STORED = 2
