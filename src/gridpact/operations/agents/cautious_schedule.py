"""A real battery's modes for an uncertain future, in which each past day is one possible case.

Selling a stored kWh may gain nine cents, and lose fifteen if the home then needs it. The scheduler
therefore only proposes departures from the meter, and a departure is taken if it clearly pays over
all cases. Amounts are estimates that nobody is billed, so they are floats. Ours.
"""

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.units import UWH_PER_WH
from gridpact.operations.agents.controller import Mode, choose_modes, compute_setpoints_wh
from gridpact.operations.agents.slot_costs import SlotMarket, SlotOutlook, add_outlook, build_tiers
from gridpact.operations.agents.storage import Storage, path
from gridpact.operations.agents.store_schedule import Store, schedule_store

if TYPE_CHECKING:
    from collections.abc import Iterator

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

RIVALS = 2
"""A battery expects one in this many parts of unmet demand or supply, since others see it too."""
CAUTION = 1.0
"""Number of standard errors that are deducted from the mean saving of a departure."""
SAVING_NANO_MIN = 2_000_000
"""Saving below which a departure is not worth a change of mode: a fifth of a cent."""
DELAY_MICRO_PER_KWH = 20_000
"""Penalty on a local trade now that falls to 0 at the horizon, since later plans know more."""


class Cases(NamedTuple):
    """The possible courses of the coming slots; each array has the shape (cases, slots)."""

    surplus_wh: IntArray
    """The home's net energy without its battery; positive for a surplus."""
    demand_wh: IntArray
    """Import of all other members; `supply_wh` is their export."""
    supply_wh: IntArray
    purchase_margin: IntArray
    """Gain of buying from neighbours instead of the grid, in micro-currency per kWh."""
    sale_margin: IntArray


class SlotTerms(NamedTuple):
    """A home's tariff in one slot, and the exchange up to which its battery may drive the meter."""

    tariff: SlotMarket
    import_max_wh: int
    export_max_wh: int


class Situation(NamedTuple):
    """The input of a battery's schedule."""

    storage: Storage
    stored_uwh: int
    terms: list[SlotTerms]
    cases: Cases

    @property
    def leftover_micro_per_kwh(self) -> int:
        """Value of energy at the horizon, which may replace import or be displaced by sunshine."""
        lowest_buy = min(slot.tariff.buy_micro_per_kwh for slot in self.terms)
        return (lowest_buy + min(slot.tariff.sell_micro_per_kwh for slot in self.terms)) // 2


class ScheduledSlot(NamedTuple):
    """The arguments of the controller in one slot, and their mean result over all cases."""

    mode: Mode
    battery_wh: int
    """Positive to charge. Like `net_wh`, it is 0 in the mode `FOLLOW`, which needs neither."""
    net_wh: int
    """Planned energy at the meter; positive for export."""
    expected_net_wh: int
    expected_stored_wh: int
    """Energy in the cells at the end of the slot."""


def schedule_cautiously(situation: Situation) -> list[ScheduledSlot]:
    """Start from following the meter, and add the best departure as long as one clearly pays."""
    # A schedule has three rows: the modes, the battery's energy and the meter's energy.
    chosen = np.zeros((3, len(situation.terms)), np.int64)
    departures = list(_propose_departures(situation))
    while True:
        schedules = np.array([chosen, *(chosen + departure for departure in departures)])
        net_wh, stored_uwh = _simulate(situation, schedules)
        costs_nano = _estimate_costs_nano(situation, net_wh, stored_uwh[..., -1])
        savings = costs_nano[0] - costs_nano
        scores = savings.mean(axis=1) - CAUTION * savings.std(axis=1) / savings.shape[1] ** 0.5
        if scores.max() < SAVING_NANO_MIN:
            break
        chosen = schedules[scores.argmax()]
        departures = [other for other in departures if not (other[0] * chosen[0]).any()]
    means = np.rint(np.mean([net_wh[0], stored_uwh[0] / situation.storage.cell_uwh], axis=1))
    rows = np.vstack([chosen, means.astype(np.int64)]).T.tolist()
    return [ScheduledSlot(Mode(mode), *energies_wh) for mode, *energies_wh in rows]


def _propose_departures(situation: Situation) -> Iterator[IntArray]:
    """Yield the cheapest schedules of poor, average and rich days, whole and run by run."""
    cases_wh, markets = situation.cases.surplus_wh, list(_build_markets(situation))
    for group_wh in np.array_split(cases_wh[cases_wh.sum(axis=1).argsort(kind="stable")], 3):
        surplus_wh = (group_wh.sum(axis=0) // len(group_wh)).tolist()
        schedule = _schedule_forecast(situation, surplus_wh, markets)
        yield schedule
        for mode, run in groupby(range(len(markets)), schedule[0].__getitem__):
            if mode != Mode.FOLLOW:
                part, slots = np.zeros_like(schedule), list(run)
                part[:, slots] = schedule[:, slots]
                yield part


def _build_markets(situation: Situation) -> Iterator[SlotMarket]:
    """Yield each slot's tariff, with tiers for the energy that neighbours left to the grid."""
    cases = situation.cases
    days, slots = cases.surplus_wh.shape
    delay = DELAY_MICRO_PER_KWH * np.arange(slots, 0, -1) // slots
    unmet_wh = (cases.demand_wh - cases.supply_wh) // RIVALS
    purchases = np.stack([-unmet_wh, cases.purchase_margin - delay]).clip(0).T * (1, -1)
    sales = np.stack([unmet_wh, cases.sale_margin - delay]).clip(0).T
    for slot, bought, sold in zip(situation.terms, purchases.tolist(), sales.tolist(), strict=True):
        outlook = SlotOutlook(
            build_tiers(slot.tariff.buy_micro_per_kwh, bought, days),
            build_tiers(slot.tariff.sell_micro_per_kwh, sold, days),
            0,
        )
        yield add_outlook(slot.tariff, outlook, 0, 0)


def _schedule_forecast(
    situation: Situation, surplus_wh: list[int], markets: list[SlotMarket]
) -> IntArray:
    """Return the cheapest schedule if a forecast comes true."""
    storage, stored_uwh, terms, _ = situation
    storages, floor_uwh = [storage] * len(terms), [0] * len(terms)
    slots = list(zip(terms, surplus_wh, strict=True))
    store = Store(
        storage,
        stored_uwh,
        [min(storage.charge_max_wh, max(0, slot.import_max_wh + wh)) for slot, wh in slots],
        [min(storage.discharge_max_wh, max(0, slot.export_max_wh - wh)) for slot, wh in slots],
        floor_uwh,
        wear_micro_per_kwh=0,
        useful_uwh=storage.max_uwh,
    )
    wanted_wh = schedule_store(store, surplus_wh, markets, situation.leftover_micro_per_kwh)
    planned = path(storages, stored_uwh, wanted_wh)
    modes = np.array(choose_modes(storages, stored_uwh, surplus_wh, planned, floor_uwh))
    net_wh = np.subtract(surplus_wh, planned.battery_wh)
    # Export that only postpones charging must keep within the limit too.
    net_wh = np.minimum(net_wh, [slot.export_max_wh for slot in terms])
    return np.where(modes == Mode.FOLLOW, 0, np.array([modes, planned.battery_wh, net_wh]))


def _simulate(situation: Situation, schedules: IntArray) -> tuple[IntArray, IntArray]:
    """Return the meter's energy and the battery's level, of the shape (schedules, cases, slots)."""
    storage, cases_wh = situation.storage, situation.cases.surplus_wh
    surplus_wh = np.broadcast_to(cases_wh, (len(schedules), *cases_wh.shape))
    modes, battery_wh, net_wh = schedules.swapaxes(0, 1)[:, :, None]
    wanted_wh = compute_setpoints_wh(modes, battery_wh, net_wh, surplus_wh)
    wanted_wh = wanted_wh.clip(-storage.discharge_max_wh, storage.charge_max_wh)
    wanted_uwh = wanted_wh * np.where(wanted_wh > 0, storage.gain_uwh, UWH_PER_WH)
    levels = [np.full(surplus_wh.shape[:2], situation.stored_uwh)]
    for step_uwh in np.moveaxis(wanted_uwh, 2, 0):
        levels.append((levels[-1] + step_uwh).clip(storage.min_uwh, storage.max_uwh))
    stored_uwh = np.stack(levels, axis=2)
    change_uwh = np.diff(stored_uwh)
    taken_wh = change_uwh // np.where(change_uwh > 0, storage.gain_uwh, UWH_PER_WH)
    return surplus_wh - taken_wh, stored_uwh[..., 1:]


def _estimate_costs_nano(
    situation: Situation, net_wh: IntArray, leftover_uwh: IntArray
) -> NDArray[np.float64]:
    """Return the cost of each schedule in each case, if members share their energy pro rata."""
    cases, tariffs = situation.cases, [slot.tariff for slot in situation.terms]
    import_wh, export_wh = np.maximum(-net_wh, 0), np.maximum(net_wh, 0)
    bought = np.minimum(1, cases.supply_wh / np.maximum(1, cases.demand_wh + import_wh))
    sold = np.minimum(1, cases.demand_wh / np.maximum(1, cases.supply_wh + export_wh))
    buy = [tariff.buy_micro_per_kwh for tariff in tariffs] - bought * cases.purchase_margin
    sell = [tariff.sell_micro_per_kwh for tariff in tariffs] + sold * cases.sale_margin
    costs_nano: NDArray[np.float64] = (import_wh * buy - export_wh * sell).sum(axis=2)
    return costs_nano - leftover_uwh / UWH_PER_WH * situation.leftover_micro_per_kwh
