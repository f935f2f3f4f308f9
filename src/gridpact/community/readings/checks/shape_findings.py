"""The findings on faults in the shape of imported readings, with their remedies."""

from decimal import Decimal
from statistics import median
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.readings.checks.day_totals import FEED_IN
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import date

    from gridpact.community.readings.checks.level_shifts import Shift

POWER_FACTOR, POWER_TOLERANCE = 4, 1.6
"""A quarter-hour's kW are four times its kWh. A factor fits that within the variation of days."""


def _advise_unit(factor: float) -> Message | str:
    """Return the remedy for a factor that fits a mix-up of power and energy, or else ""."""
    if 1 / POWER_TOLERANCE <= factor / POWER_FACTOR <= POWER_TOLERANCE:
        return Message(
            "If the whole file has power in kW, import it by itself with --set unit=kw."
        ).in_browser(Message("If the whole file has power in kW, upload it again with that unit."))
    # A stored format applies its unit to every file with the same header.
    if 1 / POWER_TOLERANCE <= factor * POWER_FACTOR <= POWER_TOLERANCE:
        return Message(
            "If the file has kWh that were read as kW, import it by itself with --set unit=kwh."
        ).in_browser(
            Message("If the file has kWh that were read as kW, upload it again with the unit kWh.")
        )
    return ""


def _mention_absence(fault: Message, direction: int, factor: Decimal) -> Message:
    """Add to a question on a low consumption that it need not be a fault."""
    if direction == FEED_IN or factor >= 1:
        return fault
    absence = Message("The readings can also be right, for example during an absence.")
    return join_messages(" ", fault, absence)


def report_fault(
    code: str,
    name: str,
    direction: int,
    ratios: Mapping[date, float],
    *,
    is_explained: bool,
    is_alone: bool,
) -> Finding:
    """Return the finding on days with their factors.

    Args:
        is_explained: whether own use or an earlier answer explains a weak plant.
        is_alone: whether the other meters are as usual, so that the file's unit is right.
    """
    quantity = name_quantity(direction)
    factor = _round_median(ratios)
    fault = {
        "register_as_energy": Message(
            "The {quantity} never falls, like a meter's running total. Ask the sender for the "
            "energy of each interval.",
            quantity=quantity,
        ),
        "swapped_directions": Message(
            "The consumption follows the sun. Check whether consumption and feed-in are swapped."
        ),
        "night_feed_in": Message(
            "The plant feeds in at night. If it is a solar plant without a battery, check the "
            "times and the direction of the readings."
        ),
        "constant_factor": Message(
            "The {quantity} is {factor} times the usual amount throughout the day. Check the unit, "
            "and ask the sender about the meter's multiplier.",
            quantity=quantity,
            factor=factor,
        ),
        "weak_plant": Message(
            "The feed-in is only {factor} times the usual amount. Unless there is snow, check the "
            "plant and the unit.",
            factor=factor,
        ),
    }[code]
    if code in {"constant_factor", "weak_plant"} and not is_alone:
        fault = join_messages(" ", fault, _advise_unit(float(factor)))
    if code == "constant_factor":
        fault = _mention_absence(fault, direction, factor)
    weak_level = Level.WARNING if is_explained else Level.CONFIRM
    level = weak_level if code == "weak_plant" else Level.CONFIRM
    return Finding(code, level, _add_days(name, ratios, fault))


def report_part(name: str, direction: int, ratios: Mapping[date, float]) -> Finding:
    """Return the question on a wrong factor in a part of some days."""
    fault = Message(
        "In a part of the day, the {quantity} is {factor} times the usual amount of these "
        "hours. Check the unit of the file that has this part.",
        quantity=name_quantity(direction),
        factor=_round_median(ratios),
    )
    return Finding("constant_factor", Level.CONFIRM, _add_days(name, ratios, fault))


def report_shift(name: str, direction: int, shift: Shift) -> Finding:
    """Return the question on a meter's change of level."""
    factor = _round_median({shift.first_day: shift.factor})
    if shift.is_relative:
        fault = Message(
            "Compared with the other plants, the feed-in is {factor} times the usual amount. Check "
            "the meters' multipliers, and whether two plants' columns are swapped.",
            factor=factor,
        )
    else:
        fault = Message(
            "The {quantity} is {factor} times the usual amount at all hours. Ask the sender about "
            "the meter's multiplier.",
            quantity=name_quantity(direction),
            factor=factor,
        )
        fault = _mention_absence(fault, direction, factor)
    text = Message(
        "{name}, from about {day} on: {fault}", name=name, day=shift.first_day, fault=fault
    )
    return Finding("constant_factor", Level.CONFIRM, text)


def name_quantity(direction: int) -> Message:
    """Return the word for a direction."""
    return Message("feed-in") if direction == FEED_IN else Message("consumption")


def _round_median(ratios: Mapping[date, float]) -> Decimal:
    return Decimal(f"{median(ratios.values()):.2g}") + 0


def _add_days(name: str, ratios: Mapping[date, float], fault: Message) -> Message:
    return Message(
        "{name}, on {first}: {fault}",
        "{name}, on {count} days from {first} on: {fault}",
        count=len(ratios),
        name=name,
        first=min(ratios),
        fault=fault,
    )
