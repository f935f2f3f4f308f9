"""The bid of a microgrid, from its plants and its forecast; for simulated and real members."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.model import MicrogridBid
from gridpact.core.model.microgrids import GreenStep, SteppedBid
from gridpact.core.units import PERMILLE, UWH_PER_WH
from gridpact.ledger.rules.transactions import BidPayload, Kind, PlaceBid, SteppedBidPayload
from gridpact.markets.microgrid.demand_steps import with_steps

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.core.model import Storage
    from gridpact.markets.microgrid.settings import Site, SiteStep


def build_bid(
    site: Site, storage: Storage, load_wh: list[int], renewable_wh: list[int], first: int = 0
) -> MicrogridBid:
    """Return a microgrid's bid for a window that starts at slot `first` of the run."""

    def compute_green_wh(part: Site | SiteStep) -> list[int]:
        listed = list(part.green_wh[first : first + len(load_wh)])
        return listed or [wh * part.green_permille // PERMILLE for wh in load_wh]

    bid = MicrogridBid(
        load_wh=load_wh,
        green_demand_wh=compute_green_wh(site),
        renewable_wh=renewable_wh,
        shortage_micro_per_kwh=site.shortage_micro_per_kwh,
        turbine=site.turbine,
        storage=storage,
    )
    steps = [
        GreenStep(compute_green_wh(step), step.shortage_micro_per_kwh) for step in site.lower_steps
    ]
    return with_steps(bid, steps)


def build_bid_transaction(body: PlaceBid, bid: MicrogridBid) -> tuple[Kind, PlaceBid, Wire]:
    """Return the transaction kind, body and payload of a bid, with stepped green demand or not."""
    if isinstance(bid, SteppedBid):
        return Kind.STEPPED_BID, body, SteppedBidPayload(bid)
    return Kind.BID, body, BidPayload(bid)


def compute_content_change_uwh(storage: Storage, charged_wh: int, discharged_wh: int) -> int:
    """Return the change of a storage's content in a slot."""
    gained_uwh = storage.charge_permille * storage.discharge_permille * charged_wh
    return gained_uwh - UWH_PER_WH * discharged_wh
