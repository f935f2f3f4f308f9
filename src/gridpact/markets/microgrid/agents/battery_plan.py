"""The coming course of a member's battery: its agreements, and then the latest clearing's plan.

A clearing optimises the rest of the day, but only its first slot becomes binding. The other slots
of its plan are what the market expects, until the next clearing replaces them.
"""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.codec import decode
from gridpact.core.model import (
    Agreement,
    Certificate,
    MicrogridBid,
    Phase,
    SlotBid,
    SlotPrices,
    SlotState,
    SlotTariff,
    Storage,
)
from gridpact.core.model.microgrids import Column
from gridpact.core.units import PERMILLE, UWH_PER_WH
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.kernel.key_parts import parse_start_s
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import ProposeClearing
from gridpact.markets.microgrid.agents.bids import (
    compute_content_change_uwh,
    limit_battery_wh,
    predict_left_uwh,
)
from gridpact.markets.microgrid.agents.solver_duty import read_bids
from gridpact.markets.microgrid.bargaining import (
    CERTIFICATE_TYPES,
    rank_clearing,
    summarize_clearing,
)
from gridpact.markets.microgrid.settings import NO_STORAGE
from gridpact.node.storage.rows import StoredTransaction
from gridpact.operations.agents.battery import BatteryReport
from gridpact.operations.agents.controller import Mode, choose_mode
from gridpact.operations.view import StoreView

_SEARCH_DEPTHS = (2**5, 2**8, 2**11, 2**14, 2**17)
"""Numbers of recent blocks in which a clearing is looked for, since no index leads to it."""


class Level(NamedTuple):
    """A battery's stored energy at one moment."""

    time_s: int
    stored_wh: int


class BatteryPlan(NamedTuple):
    """The stored energy of a battery from now on."""

    capacity_wh: int
    levels: list[Level]
    """The corners of the curve in chronological order, starting now."""
    agreed_until_s: int
    """End of the last cleared slot, or now. The levels after it are only expected."""


class RecordedClearing(NamedTuple):
    """An accepted clearing, with its proposer and its block."""

    body: ProposeClearing
    certificate: Certificate
    sender: str
    height: int


def plan_battery_mode(
    bid: MicrogridBid, agreed: Agreement, window: Sequence[SlotPrices | SlotTariff]
) -> tuple[Mode, int, int]:
    """Return a slot's mode, with the planned charge and export in Wh.

    Ours: a battery that ran the agreed energies would import while it could cover the load. So it
    follows the meter, unless a trade, a price or its target is the reason for the plan.
    """
    surplus_wh = bid.renewable_wh[0] + agreed.turbine_wh - bid.load_wh[0]
    battery_wh = agreed.charge_wh - agreed.discharge_wh
    export_wh = surplus_wh - battery_wh
    mode = choose_mode(battery_wh, limit_battery_wh(bid.storage, surplus_wh), surplus_wh)
    if mode is Mode.DISCHARGE:
        # A plan feeds in all energy above its target, although the battery could keep it.
        if window[0].feed_in_micro_per_kwh == min(slot.feed_in_micro_per_kwh for slot in window):
            export_wh = sum(flow.energy_wh for flow in agreed.sales)
        has_reason = export_wh > 0
    else:
        highest = max(slot.retail_micro_per_kwh for slot in window)
        is_short = predict_left_uwh(bid) < bid.storage.content_end_uwh
        has_reason = bool(agreed.purchases) or window[0].retail_micro_per_kwh < highest or is_short
    return (mode, battery_wh, export_wh) if mode and has_reason else (Mode.FOLLOW, 0, 0)


def read_battery_plan(
    view: StoreView, member: str, now_s: int, report: BatteryReport | None
) -> BatteryPlan | None:
    """Return the plan of a member's battery; None if no current bid offers one.

    Args:
        report: the current state of charge. Without it, the latest bid's assumption is used.
    """
    market, length_s = view.genesis.markets[0].market, view.genesis.markets[0].slot_length_s
    bid_keys = {parse_start_s(key): key for key in view.keys(f"bids/{member}/{market}/")}
    latest_s = max(bid_keys, default=0)
    latest = view.get(bid_keys[latest_s], SlotBid) if latest_s + length_s > now_s else None
    if latest is None or (storage := latest.bid.storage) == NO_STORAGE:
        return None
    known_s, content_uwh = latest_s, storage.content_start_uwh
    if report is not None:
        known_s = report.at_s
        content_uwh = storage.content_max_uwh * report.charge_permille // PERMILLE
    agreed = {
        parse_start_s(key): compute_content_change_uwh(storage, item.charge_wh, item.discharge_wh)
        for key in view.keys(f"agreements/{member}/{market}/")
        if parse_start_s(key) + length_s > min(known_s, now_s)
        and (item := view.get(key, Agreement))
    }
    for start_s, change_uwh in agreed.items():
        # The content is known before or after now, so this moves it forwards or back in time.
        before_s, after_s = (min(max(at_s - start_s, 0), length_s) for at_s in (known_s, now_s))
        content_uwh += change_uwh * (after_s - before_s) // length_s
    cleared = [
        start_s
        for start_s in bid_keys
        if start_s + length_s > now_s
        and (slot := view.get(slot_key(market, start_s), SlotState))
        and slot.phase >= Phase.CLEARED
    ]
    # In a slot that was cleared without an agreement, the battery stays idle.
    changes_uwh = {start_s: agreed.get(start_s, 0) for start_s in cleared}
    if cleared and max(cleared) in agreed:
        changes_uwh |= _read_expected_changes(view, member, max(cleared), storage)
    return BatteryPlan(
        _convert_to_wh(storage, storage.content_max_uwh),
        trace_levels(storage, now_s, content_uwh, changes_uwh, length_s),
        max(cleared) + length_s if cleared else now_s,
    )


def trace_levels(
    storage: Storage, now_s: int, content_uwh: int, changes_uwh: dict[int, int], length_s: int
) -> list[Level]:
    """Follow the changes of the slots, by their start, until the battery is full or at its reserve.

    A plan reaches beyond these limits if the battery has reported another content than it assumed.
    """
    content_uwh = min(max(content_uwh, 0), storage.content_max_uwh)
    contents_uwh = {now_s: content_uwh}
    for start_s, change_uwh in sorted(changes_uwh.items()):
        from_s, end_s = max(start_s, now_s), start_s + length_s
        contents_uwh[from_s] = content_uwh
        wanted_uwh = content_uwh + change_uwh * (end_s - from_s) // length_s
        lowest_uwh = min(content_uwh, storage.content_min_uwh)
        reached_uwh = min(max(wanted_uwh, lowest_uwh), storage.content_max_uwh)
        if reached_uwh != wanted_uwh:
            stop_s = from_s + (reached_uwh - content_uwh) * length_s // change_uwh
            contents_uwh[stop_s] = reached_uwh
        contents_uwh[end_s] = content_uwh = reached_uwh
    return [Level(time_s, _convert_to_wh(storage, uwh)) for time_s, uwh in contents_uwh.items()]


def _convert_to_wh(storage: Storage, content_uwh: int) -> int:
    """Return the energy in the battery, since a content is net of the losses of discharging."""
    return round(content_uwh * PERMILLE / (storage.discharge_permille * UWH_PER_WH))


def _read_expected_changes(
    view: StoreView, member: str, start_s: int, storage: Storage
) -> dict[int, int]:
    """Return the changes of content that a slot's clearing plans for the later slots."""
    from gridpact.markets.microgrid.exact import plan_of  # It loads NumPy.

    if (clearing := find_clearing(view, start_s)) is None:
        return {}
    market, (body, certificate, *_) = view.genesis.markets[0], clearing
    bids = read_bids(view, market.market, start_s)
    owners, periods = (
        [name for name in bids if name not in body.left_out],
        len(bids[member].load_wh),
    )
    if member not in owners or len(owners) != len(certificate.cost_nano):
        return {}  # Without the right order of bidders, the row could be another member's.
    own = plan_of(certificate, len(owners), periods)[:, owners.index(member)].tolist()
    return {
        start_s + period * market.slot_length_s: compute_content_change_uwh(
            storage, own[Column.CHARGE][period], own[Column.DISCHARGE][period]
        )
        for period in range(1, periods)
    }


def find_clearing(view: StoreView, start_s: int) -> RecordedClearing | None:
    """Return the winning clearing of a slot; None if its payload is not stored."""
    proposals = []
    for body, row in _list_recent_proposals(view, start_s):
        if body.slot_start_s == start_s and row.sealed is not None:
            envelope = decode(Envelope, row.envelope)
            certificate = open_payload(CERTIFICATE_TYPES[envelope.kind], row.sealed)
            proposals.append(RecordedClearing(body, certificate, envelope.sender, row.height))
    return min(
        proposals,
        key=lambda item: rank_clearing(summarize_clearing(item.body, item.certificate, [])),
        default=None,
    )


def _list_recent_proposals(
    view: StoreView, start_s: int
) -> list[tuple[ProposeClearing, StoredTransaction]]:
    """Return accepted clearings with their transactions, back to those before a slot."""
    height, proposals = view.store.height(), []
    for depth in _SEARCH_DEPTHS:
        proposals = [
            (decode(ProposeClearing, decode(Envelope, row.envelope).public), row)
            for row in view.store.accepted_of_kinds(list(CERTIFICATE_TYPES), height - depth)
        ]
        # All proposals for a slot come after those for the slot before it.
        if depth >= height or any(body.slot_start_s < start_s for body, _ in proposals):
            break
    return proposals
