"""Stepped green demand: the first step is served first, and the last is shed first.

This module is independent of plans and markets. A bid without lower steps has one shortage cost.
"""

from collections.abc import Sequence

import msgspec

from gridpact.core.errors import Problem
from gridpact.core.model.microgrids import STEPS_MAX, GreenStep, MicrogridBid, SteppedBid
from gridpact.core.units import ceil_divide, money_nano


def lower_steps(bid: MicrogridBid) -> list[GreenStep]:
    """Return a bid's green demand steps after the first, which have lower shortage costs."""
    return bid.lower_steps if isinstance(bid, SteppedBid) else []


def without_steps(bid: MicrogridBid) -> MicrogridBid:
    """Return the bid with all its green demand valued at the first step's shortage cost."""
    return MicrogridBid(*(getattr(bid, name) for name in MicrogridBid.__struct_fields__))


def with_steps(bid: MicrogridBid, steps: Sequence[GreenStep]) -> MicrogridBid:
    """Return the bid with these lower steps, or unchanged if there are none."""
    if not steps:
        return bid
    return SteppedBid(**msgspec.structs.asdict(without_steps(bid)), lower_steps=list(steps))


def later_steps(steps: Sequence[GreenStep], period: int) -> list[GreenStep]:
    """Return the green demand steps without their energies before `period`."""
    return [msgspec.structs.replace(step, energy_wh=step.energy_wh[period:]) for step in steps]


def advance_bid(bid: MicrogridBid, content_uwh: int) -> MicrogridBid:
    """Return the bid without its first period, starting from the clamped storage content."""
    store = bid.storage
    content = min(max(content_uwh, store.content_min_uwh), store.content_max_uwh)
    later = msgspec.structs.replace(
        without_steps(bid),
        load_wh=bid.load_wh[1:],
        green_demand_wh=bid.green_demand_wh[1:],
        renewable_wh=bid.renewable_wh[1:],
        storage=msgspec.structs.replace(store, content_start_uwh=content),
    )
    return with_steps(later, later_steps(lower_steps(bid), 1))


def fit_steps(
    steps: Sequence[GreenStep], stated_wh: Sequence[int], demand_wh: Sequence[int]
) -> list[GreenStep]:
    """Return the lower steps of a reduced green demand; the lowest steps are reduced first.

    Args:
        steps: the original lower steps.
        stated_wh: the original total green demand of each period.
        demand_wh: the reduced total of each period.
    """
    if not steps:
        return []
    parts = zip(*(step.energy_wh for step in steps), strict=True)
    excess = [
        max(stated, sum(part)) - demand
        for stated, demand, part in zip(stated_wh, demand_wh, parts, strict=True)
    ]
    reduced = []
    for step in reversed(steps):
        cut = [min(pair) for pair in zip(excess, step.energy_wh, strict=True)]
        excess = [wh - less for wh, less in zip(excess, cut, strict=True)]
        left = [wh - less for wh, less in zip(step.energy_wh, cut, strict=True)]
        reduced.append(GreenStep(left, step.shortage_micro_per_kwh))
    return reduced[::-1]


def step_problems(where: str, bid: MicrogridBid) -> list[Problem]:
    """Return the problems of a bid's lower steps, assuming that its green demand is valid."""
    steps, periods = lower_steps(bid), len(bid.green_demand_wh)
    if not steps:
        return []
    problems: list[Problem] = []
    if len(steps) >= STEPS_MAX:
        fact = f"has {len(steps)} steps below the first; allowed: 0..{STEPS_MAX - 1}"
        problems.append(Problem(f"{where}.lower_steps", f"{fact}; merge the lowest steps"))
    before = bid.shortage_micro_per_kwh
    for index, step in enumerate(steps):
        at, loss = f"{where}.lower_steps[{index}]", step.shortage_micro_per_kwh
        if len(step.energy_wh) != periods:
            fact = f"has {len(step.energy_wh)} periods, but the green demand has {periods}"
            problems.append(Problem(f"{at}.energy_wh", f"{fact}; give one number per period"))
        if loss >= before:
            fact = f"{loss} is not below the previous step's shortage cost, {before}"
            remedy = "list the steps by decreasing shortage cost"
            problems.append(Problem(f"{at}.shortage_micro_per_kwh", f"{fact}; {remedy}"))
        before = loss
    for period, parts in enumerate(zip(*(step.energy_wh for step in steps), strict=False)):
        demand = bid.green_demand_wh[period] if period < periods else 0
        if sum(parts) > demand:
            fact = (
                f"the steps total {sum(parts)} Wh in period {period}, which exceeds the green "
                "demand"
            )
            problems.append(Problem(f"{where}.lower_steps", f"{fact}; allowed: 0..{demand} Wh"))
    return problems


def loss_nano(bid: MicrogridBid, period: int, short_wh: int) -> int:
    """Return the shortage cost of a period in which `short_wh` of green demand is unmet."""
    loss = 0
    for step in reversed(lower_steps(bid)):
        part_wh = min(short_wh, step.energy_wh[period])
        loss += money_nano(step.shortage_micro_per_kwh, part_wh)
        short_wh -= part_wh
    return loss + money_nano(bid.shortage_micro_per_kwh, short_wh)


def mean_loss_micro_per_kwh(bid: MicrogridBid, served_wh: int, purchased_wh: int) -> int:
    """Return the mean shortage cost per kWh that first-period purchases avoid, rounded up.

    The mean is over the last steps served, as far as purchases serve them. Because the lowest steps
    are shed first, it bounds the buyer's loss per kWh for any undelivered part. A buyer that
    purchases for storage gets the cost of the first step, which later periods may lose.

    Args:
        bid: the buyer's bid.
        served_wh: its planned served green demand.
        purchased_wh: its planned purchases from other microgrids.
    """
    served_wh = max(served_wh, 1)
    lost_wh = max(1, min(served_wh, purchased_wh))
    short_wh = max(0, bid.green_demand_wh[0] - served_wh)
    lost_nano = loss_nano(bid, 0, short_wh + lost_wh) - loss_nano(bid, 0, short_wh)
    return ceil_divide(lost_nano, lost_wh)
