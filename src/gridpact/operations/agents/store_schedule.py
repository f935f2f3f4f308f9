"""The cheapest schedule of a battery or a vehicle.

It needs no solver, because the cost of every slot is convex and piecewise linear. Ours.
"""

from bisect import insort
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PPM, UWH_PER_WH, ceil_divide

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.operations.agents.slot_costs import SlotMarket
    from gridpact.operations.agents.storage import Storage


class Store(NamedTuple):
    """A battery or a vehicle over T slots. Levels are drawable energy."""

    storage: Storage
    stored_uwh: int
    charge_limit_wh: Sequence[int]
    discharge_limit_wh: Sequence[int]
    floor_uwh: Sequence[int]
    """Lowest level after each slot."""
    wear_micro_per_kwh: int
    useful_uwh: int
    """Level up to which energy has a value at the end."""


@dataclass(order=True, slots=True)
class _Option:
    """A way to raise the level from one slot on, by charging or by discharging less."""

    price_micro_per_kwh: int
    """Cost per drawable kWh."""
    tie: tuple[bool, int]
    number: int = field(compare=False)
    energy_uwh: int = field(compare=False)


def schedule_store(
    store: Store,
    surplus_wh: Sequence[int],
    markets: Sequence[SlotMarket],
    leftover_micro_per_kwh: int,
) -> list[int]:
    """Return the cheapest energy of a store in each slot, positive to charge.

    This is dynamic programming on a convex cost, kept as a sorted list of its slopes. Every slot
    starts from full discharge and adds its options to raise the level. The cheapest options are
    taken when the level would fall below its floor, and the dearest are dropped when they would
    overfill the store. The result is optimal apart from self-discharge and rounding.
    """
    options: list[_Option] = []
    change_uwh = [-limit_wh * UWH_PER_WH for limit_wh in store.discharge_limit_wh]
    level_uwh, open_uwh = store.stored_uwh, 0

    def raise_level(goal_uwh: int, below_micro_per_kwh: int | None = None) -> None:
        nonlocal level_uwh, open_uwh
        while options and level_uwh < goal_uwh:
            option = options[0]
            if (
                below_micro_per_kwh is not None
                and option.price_micro_per_kwh >= below_micro_per_kwh
            ):
                return
            part_uwh = min(option.energy_uwh, goal_uwh - level_uwh)
            change_uwh[option.number] += part_uwh
            level_uwh, open_uwh = level_uwh + part_uwh, open_uwh - part_uwh
            option.energy_uwh -= part_uwh
            if not option.energy_uwh:
                del options[0]

    for number, (left_wh, market) in enumerate(zip(surplus_wh, markets, strict=True)):
        level_uwh += change_uwh[number]
        for option in _list_options(store, number, left_wh, market):
            insort(options, option)
            open_uwh += option.energy_uwh
        raise_level(max(store.floor_uwh[number], store.storage.min_uwh))
        while options and (excess_uwh := level_uwh + open_uwh - store.storage.max_uwh) > 0:
            part_uwh = min(options[-1].energy_uwh, excess_uwh)
            options[-1].energy_uwh -= part_uwh
            open_uwh -= part_uwh
            if not options[-1].energy_uwh:
                options.pop()
    raise_level(store.useful_uwh, leftover_micro_per_kwh)
    return [
        ceil_divide(change, store.storage.gain_uwh if change > 0 else UWH_PER_WH)
        for change in change_uwh
    ]


def _list_options(
    store: Store, number: int, surplus_wh: int, market: SlotMarket
) -> Iterator[_Option]:
    """Yield a slot's options from full discharge to full charge.

    In a tie a store discharges early and charges early, which is safest if the forecast is wrong.
    """
    out_wh, gain_uwh = store.discharge_limit_wh[number], store.storage.gain_uwh
    prices = []
    # Spreading the import is no reason to keep energy that tomorrow's sunshine may displace.
    for price, energy_wh in market.strip_steering().take_steps(surplus_wh + out_wh, out_wh):
        prices.append(price - store.wear_micro_per_kwh)
        yield _Option(max(prices), (False, -number), number, energy_wh * UWH_PER_WH)
    for price, energy_wh in market.take_steps(surplus_wh, store.charge_limit_wh[number]):
        # At a negative price, losses make charging seem cheaper than discharging less. A store
        # cannot do both at once, so an option never costs less than the one before it.
        prices.append(price * PPM // gain_uwh)
        yield _Option(max(prices), (True, number), number, energy_wh * gain_uwh)
