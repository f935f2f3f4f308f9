"""What green demand in steps is worth: the first step is served first, the last goes short first.

Knows no plan and no market; a bid without lower steps has one loss for all.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from gridpact.core.errors import Problem
from gridpact.core.model.microgrids import STEPS_MAX, GreenStep, MicrogridBid, SteppedBid
from gridpact.core.units import ceil_divide, money_nano


def lower_steps(bid: MicrogridBid) -> list[GreenStep]:
    """Return the steps of a bid that are worth less than the first."""
    return bid.lower_steps if isinstance(bid, SteppedBid) else []


def without_steps(bid: MicrogridBid) -> MicrogridBid:
    """Return the bid as if all of its green demand were worth what the first step is."""
    return MicrogridBid(*(getattr(bid, name) for name in MicrogridBid.__struct_fields__))


def with_steps(bid: MicrogridBid, steps: Sequence[GreenStep]) -> MicrogridBid:
    """Return the bid with these lower steps, as it is where there are none."""
    if not steps:
        return bid
    return SteppedBid(**msgspec.structs.asdict(without_steps(bid)), lower_steps=list(steps))


def later_steps(steps: Sequence[GreenStep], period: int) -> list[GreenStep]:
    """Return the same steps for the periods from one on."""
    return [msgspec.structs.replace(step, energy_wh=step.energy_wh[period:]) for step in steps]


def fitted_steps(
    steps: Sequence[GreenStep], stated_wh: Sequence[int], demand_wh: Sequence[int]
) -> list[GreenStep]:
    """Return the lower steps of a green demand that was cut: the lowest lose their energy first.

    Args:
        steps: as stated.
        stated_wh: whole green demand, as stated, of each period.
        demand_wh: what is left of it.
    """
    if not steps:
        return []
    parts = zip(*(step.energy_wh for step in steps), strict=True)
    excess = [
        max(stated, sum(part)) - demand
        for stated, demand, part in zip(stated_wh, demand_wh, parts, strict=True)
    ]
    found = []
    for step in reversed(steps):
        cut = [min(pair) for pair in zip(excess, step.energy_wh, strict=True)]
        excess = [wh - less for wh, less in zip(excess, cut, strict=True)]
        left = [wh - less for wh, less in zip(step.energy_wh, cut, strict=True)]
        found.append(GreenStep(left, step.shortage_micro_per_kwh))
    return found[::-1]


def step_problems(where: str, bid: MicrogridBid) -> list[Problem]:
    """Return what is wrong with the lower steps of a bid whose green demand is in order."""
    steps, periods = lower_steps(bid), len(bid.green_demand_wh)
    if not steps:
        return []
    found: list[Problem] = []
    if len(steps) >= STEPS_MAX:
        fact = f"has {len(steps)} steps below the first; allowed: 0..{STEPS_MAX - 1}"
        found.append(Problem(f"{where}.lower_steps", f"{fact}; join the lowest"))
    before = bid.shortage_micro_per_kwh
    for place, step in enumerate(steps):
        at, loss = f"{where}.lower_steps[{place}]", step.shortage_micro_per_kwh
        if len(step.energy_wh) != periods:
            fact = f"has {len(step.energy_wh)} periods, the green demand has {periods}"
            found.append(Problem(f"{at}.energy_wh", f"{fact}; give one number for each"))
        if loss >= before:
            fact = f"{loss} is not below the loss of the step before, {before}"
            remedy = "state steps in falling order of their losses"
            found.append(Problem(f"{at}.shortage_micro_per_kwh", f"{fact}; {remedy}"))
        before = loss
    for period, parts in enumerate(zip(*(step.energy_wh for step in steps), strict=False)):
        demand = bid.green_demand_wh[period] if period < periods else 0
        if sum(parts) > demand:
            fact = f"{sum(parts)} Wh in period {period} are more than the whole green demand"
            found.append(Problem(f"{where}.lower_steps", f"{fact}; allowed: 0..{demand} Wh"))
    return found


def loss_nano(bid: MicrogridBid, period: int, short_wh: int) -> int:
    """Return the loss of a period in which so much of the green demand is not met."""
    loss = 0
    for step in reversed(lower_steps(bid)):
        part_wh = min(short_wh, step.energy_wh[period])
        loss += money_nano(step.shortage_micro_per_kwh, part_wh)
        short_wh -= part_wh
    return loss + money_nano(bid.shortage_micro_per_kwh, short_wh)


def mean_loss_micro_per_kwh(bid: MicrogridBid, served_wh: int, purchased_wh: int) -> int:
    """Return what a kWh purchased in the first period is worth to the green demand, rounded up.

    It is the mean over the last steps served, as far as purchases serve them: whatever part does
    not come, the buyer loses no more than so much for each kWh of it, as the lowest go short first.
    Who purchases to store has the loss of the first step, which later periods may lose.

    Args:
        bid: of the buyer.
        served_wh: of its green demand, as planned.
        purchased_wh: from others, as planned.
    """
    served_wh = max(served_wh, 1)
    lost_wh = max(1, min(served_wh, purchased_wh))
    short_wh = max(0, bid.green_demand_wh[0] - served_wh)
    lost_nano = loss_nano(bid, 0, short_wh + lost_wh) - loss_nano(bid, 0, short_wh)
    return ceil_divide(lost_nano, lost_wh)
