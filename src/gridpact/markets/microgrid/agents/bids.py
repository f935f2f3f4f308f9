"""The bid of a microgrid, from its plants and its forecast; for simulated and real members."""

from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.model import MicrogridBid
from gridpact.core.model.microgrids import GreenStep, SteppedBid
from gridpact.core.units import PERMILLE, UWH_PER_WH
from gridpact.ledger.rules.transactions import BidPayload, Kind, PlaceBid, SteppedBidPayload
from gridpact.markets.microgrid.demand_steps import advance_bid, with_steps

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import Agreement, Storage
    from gridpact.markets.microgrid.settings import Site, SiteStep

RELIABLE_PERMILLE = 500
"""Share of the next day's forecast generation on which a reserve counts. Buying a kWh back costs
its owner more than selling it gains, so the forecast itself would be too bold."""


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


def reserve_for_next_day(
    bid: MicrogridBid,
    next_load_wh: Sequence[int],
    next_renewable_wh: Sequence[int],
    spent_uwh: int = 0,
) -> MicrogridBid:
    """Raise a bid's storage target to the energy with which the next day needs no import.

    Ours: a window ends at midnight, so its plan would sell this energy, and the owner would buy it
    back at the retail price. The reserve is at most what following the meter would leave. A higher
    one would incur the penalty, and in dark weeks the battery would never discharge.

    Args:
        spent_uwh: the sum of `compute_spent_uwh` over the day's earlier slots. Without it, each
            sale would lower the reserve, and the owner would not be paid for that energy.
    """
    storage = bid.storage
    needed_uwh = 0
    for load_wh, renewable_wh in zip(next_load_wh[::-1], next_renewable_wh[::-1], strict=True):
        net_wh = renewable_wh * RELIABLE_PERMILLE // PERMILLE - load_wh
        needed_uwh = max(0, needed_uwh - _absorb_uwh(storage, net_wh))
    # A plan moves whole Wh, so it may be unable to fill the last one.
    left_uwh = min(predict_left_uwh(bid) + spent_uwh, storage.content_max_uwh) - UWH_PER_WH
    reserve_uwh = min(left_uwh, storage.content_min_uwh + needed_uwh)
    if reserve_uwh <= max(storage.content_end_uwh, storage.content_min_uwh):
        return bid
    return replace(bid, storage=replace(storage, content_end_uwh=reserve_uwh))


def compute_spent_uwh(bid: MicrogridBid, agreed: Agreement) -> int:
    """Return by how much a slot's agreement lowers `predict_left_uwh`; negative if it raises it."""
    storage = bid.storage
    surplus_wh = bid.renewable_wh[0] + agreed.turbine_wh - bid.load_wh[0]
    unsold_wh = surplus_wh - sum(flow.energy_wh for flow in agreed.sales)
    # A plan feeds in all energy above its target, but the battery keeps what is not sold.
    battery_wh = max(agreed.charge_wh - agreed.discharge_wh, limit_battery_wh(storage, unsold_wh))
    later = advance_bid(bid, storage.content_start_uwh + _absorb_uwh(storage, battery_wh))
    return predict_left_uwh(bid) - predict_left_uwh(later)


def predict_left_uwh(bid: MicrogridBid) -> int:
    """Return the content with which a storage would end the window by following the meter."""
    storage = bid.storage
    left_uwh = storage.content_start_uwh
    for load_wh, renewable_wh in zip(bid.load_wh, bid.renewable_wh, strict=True):
        left_uwh += _absorb_uwh(storage, renewable_wh - load_wh)
        left_uwh = min(max(left_uwh, storage.content_min_uwh), storage.content_max_uwh)
    return left_uwh


def _absorb_uwh(storage: Storage, net_wh: int) -> int:
    net_wh = min(max(net_wh, -storage.energy_max_wh), storage.energy_max_wh)
    return compute_content_change_uwh(storage, max(net_wh, 0), max(-net_wh, 0))


def limit_battery_wh(storage: Storage, wanted_wh: int) -> int:
    """Limit a charge (positive) or a discharge to the power and content of a bid's storage."""
    room_uwh = storage.content_max_uwh - storage.content_start_uwh
    room_wh = room_uwh // compute_content_change_uwh(storage, 1, 0)
    stored_wh = (storage.content_start_uwh - storage.content_min_uwh) // UWH_PER_WH
    return max(min(wanted_wh, room_wh, storage.energy_max_wh), -stored_wh, -storage.energy_max_wh)


def build_bid_transaction(body: PlaceBid, bid: MicrogridBid) -> tuple[Kind, PlaceBid, Wire]:
    """Return the transaction kind, body and payload of a bid, with stepped green demand or not."""
    if isinstance(bid, SteppedBid):
        return Kind.STEPPED_BID, body, SteppedBidPayload(bid)
    return Kind.BID, body, BidPayload(bid)


def compute_content_change_uwh(storage: Storage, charged_wh: int, discharged_wh: int) -> int:
    """Return the change of a storage's content in a slot."""
    gained_uwh = storage.charge_permille * storage.discharge_permille * charged_wh
    return gained_uwh - UWH_PER_WH * discharged_wh
