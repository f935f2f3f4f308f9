"""The bid of a microgrid, from its plants and its forecast; for simulated and real members."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.model import MicrogridBid
from gridpact.core.model.microgrids import GreenStep, SteppedBid
from gridpact.core.units import PERMILLE, UWH_PER_WH
from gridpact.ledger.rules.transactions import BidPayload, Kind, PlaceBid, SteppedBidPayload
from gridpact.markets.microgrid.demand_steps import with_steps

if TYPE_CHECKING:
    from collections.abc import Sequence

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


def reserve_for_next_day(bid: MicrogridBid, next_load_wh: Sequence[int]) -> MicrogridBid:
    """Raise a bid's storage target to the next day's load, since that day may have no sun.

    Ours: a window ends at midnight, so its plan would sell this energy, and the owner would buy it
    back at the retail price. The reserve is at most what following the meter would leave. A higher
    one would incur the penalty, and in dark weeks the battery would never discharge.
    """
    storage, left_uwh = bid.storage, bid.storage.content_start_uwh
    for load_wh, renewable_wh in zip(bid.load_wh, bid.renewable_wh, strict=True):
        net_wh = min(max(renewable_wh - load_wh, -storage.energy_max_wh), storage.energy_max_wh)
        left_uwh += compute_content_change_uwh(storage, max(net_wh, 0), max(-net_wh, 0))
        left_uwh = min(max(left_uwh, storage.content_min_uwh), storage.content_max_uwh)
    needed_uwh = UWH_PER_WH * sum(min(wh, storage.energy_max_wh) for wh in next_load_wh)
    # A plan moves whole Wh, so it may be unable to fill the last one.
    reserve_uwh = min(left_uwh - UWH_PER_WH, storage.content_min_uwh + needed_uwh)
    if reserve_uwh <= max(storage.content_end_uwh, storage.content_min_uwh):
        return bid
    return replace(bid, storage=replace(storage, content_end_uwh=reserve_uwh))


def build_bid_transaction(body: PlaceBid, bid: MicrogridBid) -> tuple[Kind, PlaceBid, Wire]:
    """Return the transaction kind, body and payload of a bid, with stepped green demand or not."""
    if isinstance(bid, SteppedBid):
        return Kind.STEPPED_BID, body, SteppedBidPayload(bid)
    return Kind.BID, body, BidPayload(bid)


def compute_content_change_uwh(storage: Storage, charged_wh: int, discharged_wh: int) -> int:
    """Return the change of a storage's content in a slot."""
    gained_uwh = storage.charge_permille * storage.discharge_permille * charged_wh
    return gained_uwh - UWH_PER_WH * discharged_wh
