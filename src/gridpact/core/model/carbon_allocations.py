"""Carbon records on the ledger, in integer micrograms per slot and member.

Micrograms are exact, because they are mg/kWh times Wh. Physical (traced) carbon follows the
power flow, and contractual (market-based) carbon follows the contracts. They answer different
questions and are never added together.
"""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Natural, Quantity, Wire

Micrograms = Annotated[int, Meta(ge=0, le=2**62)]
"""A carbon mass in micrograms, up to 4.6 million tonnes; a sum beyond 64 bits is rejected."""
FUEL_MG_PER_KWH = {"gas": 610_000, "oil": 810_000}
"""Default emission factors of a member's plant, by fuel.

They are the factors of natural gas and diesel oil in [IPCC06], volume 2, table 2.2, at an assumed
electrical efficiency of 33 %, rounded to 10 g. None of the carbon is assigned to the plant's heat.
"""


class CarbonRules(Wire, frozen=True):
    """Agreed emission factors of a market in mg/kWh, fixed for the life of the chain."""

    generation_mg_per_kwh: Quantity
    """Emission factor of members' generation."""
    supplier_mg_per_kwh: Quantity
    """Supplier's declared factor for energy bought outside the market; market-based only."""


class SlotCarbon(Wire, frozen=True):
    """Public carbon balance of one slot over all members.

    imported + generated + discharged = load + charged + lost + exported, both in Wh and in
    micrograms.
    """

    import_mg_per_kwh: Quantity
    """Emission factor of the external grids in this slot."""
    imported_wh: Natural
    generated_wh: Natural
    """Members' generation, net of spilled energy."""
    discharged_wh: Natural
    load_wh: Natural
    charged_wh: Natural
    lost_wh: Int64
    """Losses in lines, transformers and shunts, including the rounding of the power flow to Wh."""
    exported_wh: Natural
    imported_ug: Natural
    generated_ug: Natural
    discharged_ug: Natural
    load_ug: Natural
    charged_ug: Natural
    lost_ug: Natural
    exported_ug: Natural

    @property
    def residual_wh(self) -> int:
        """Energy inflow minus outflow, which must be 0."""
        outflow_wh = self.load_wh + self.charged_wh + self.lost_wh + self.exported_wh
        return self.imported_wh + self.generated_wh + self.discharged_wh - outflow_wh

    @property
    def residual_ug(self) -> int:
        """Carbon inflow minus outflow, which must be 0."""
        outflow_ug = self.load_ug + self.charged_ug + self.lost_ug + self.exported_ug
        return self.imported_ug + self.generated_ug + self.discharged_ug - outflow_ug


class MemberCarbon(Wire, frozen=True):
    """Energy and carbon of one member in one slot, behind its meter."""

    load_wh: Natural
    generated_wh: Natural
    charged_wh: Natural
    discharged_wh: Natural
    load_ug: Micrograms
    charged_ug: Micrograms
    """Carbon charged into the member's storage."""
    discharged_ug: Micrograms
    """Carbon released from the member's storage."""

    @property
    def net_wh(self) -> int:
        """Net energy at the member's meters, + = export."""
        return self.generated_wh + self.discharged_wh - self.load_wh - self.charged_wh


class CarbonLine(Wire, frozen=True):
    """One slot of a member's carbon statement."""

    slot_start_s: Natural
    physical: MemberCarbon
    bought_wh: Natural
    """Energy contracted from other members, as far as it was deliverable and consumed."""
    bought_ug: Natural
    """Market-based carbon of `bought_wh`, at the market's generation factor."""
    supplied_wh: Natural
    """Metered energy beyond the contracts, which came from the supplier."""
    supplied_ug: Natural
    """Market-based carbon of `supplied_wh`, at the supplier's factor."""


class CarbonStatement(Wire, frozen=True):
    """A participant's daily carbon totals; `frontier` commits to the separately stored lines."""

    load_wh: Int64
    generated_wh: Int64
    charged_wh: Int64
    discharged_wh: Int64
    load_ug: Int64
    """Traced carbon of the consumption."""
    charged_ug: Int64
    discharged_ug: Int64
    bought_wh: Int64
    bought_ug: Int64
    """Market-based carbon of the energy bought from members."""
    supplied_wh: Int64
    supplied_ug: Int64
    """Market-based carbon of the energy from the supplier."""
    lines: Natural
    frontier: list[Hash]
    """Subtree hashes of the RFC 6962 tree over the salted lines."""


class CarbonStore(Wire, frozen=True):
    """Carbon held in a member's storage in one market; the initial charge counts as 0."""

    held_ug: Natural


class MemberParts(Wire, frozen=True):
    """A member's carbon records for consecutive slots, pending until the slot totals arrive."""

    slots: list[MemberCarbon]
