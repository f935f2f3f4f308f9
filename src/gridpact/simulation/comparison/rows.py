"""Rows of the comparison table, each with its explanation and formatting."""

from collections.abc import Callable
from dataclasses import dataclass

from gridpact.core.text.amounts import (
    NOT_AVAILABLE,
    count_text,
    fixed,
    kwh_text,
    money_fixed,
    money_text,
    real_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.units import UG_PER_KG, W_PER_KW
from gridpact.simulation.comparison.metrics import TARIFFS, Comparison, MarketDay

SHADING_PERCENT = 10
"""Mean shading of one member's quotes, in percent of the price band."""
BYTES_PER_KB = 1000
NAMES = {TARIFFS: "no market"}
"""Display names of the columns that are not markets."""


@dataclass(frozen=True, slots=True)
class Measure:
    """One metric in the comparison table."""

    title: str
    unit: str
    """Unit of the metric; empty for shares and counts."""
    meaning: str
    """Self-contained explanation for the reader."""
    text: Callable[[MarketDay], str]

    @property
    def heading(self) -> str:
        """Title with unit."""
        return f"{self.title}, {self.unit}" if self.unit else self.title


def column_name(day: MarketDay) -> str:
    """Return the display name of a market's column."""
    return NAMES.get(day.market, day.market)


def measures_of(comparison: Comparison) -> list[Measure]:
    """Return the metrics that apply to this comparison."""
    currency, days = comparison.currency, comparison.days
    measures = [*_build_money_measures(currency)]
    if comparison.sharing is not None and len(comparison.markets) > 1:
        # A terminal shows only the first metrics, and this one is mostly 0 without own tariffs.
        position = 3 if comparison.own_tariffs else len(measures)
        measures.insert(position, _build_added_measure(comparison))
    if comparison.unequal_markets:
        measures += _build_baseline_measures(currency)
    if any(day.charges_saved_nano for day in days):
        measures.append(
            Measure(
                "Grid charges saved",
                currency,
                'part of the gain that is in neither "Members paid" nor "Members got"',
                lambda day: money_text(day.charges_saved_nano, signed=True),
            )
        )
    if any(day.final_energy_nano for day in days):
        measures.append(
            Measure(
                "Final energy",
                currency,
                "part of the gain that is on no bill: the value of the energy left in batteries "
                "and cars at the end, less that without a market",
                lambda day: money_text(day.final_energy_nano, signed=True),
            )
        )
    if comparison.shading:
        measures.append(_build_shading_measure(comparison.shading, currency))
    if import_peak_of(comparison) is None:
        measures += _IMPORT
    if any(day.losses_wh is not None for day in days):
        measures.append(_LOSSES)
    if any(day.violations or day.unsolved_slots or day.curtailed_wh for day in days):
        measures += _CONGESTION
    if any(day.carbon is not None for day in days):
        measures.append(_CARBON)
    return [*measures, *_LEDGER]


def import_peak_of(comparison: Comparison) -> str | None:
    """Describe the import peak and its time; None if it differs between markets."""
    peaks = {(day.import_peak_w, day.import_peak_at) for day in comparison.days}
    if len(peaks) > 1:
        return None
    ((watts, at),) = peaks
    return f"{fixed(watts, W_PER_KW, 1)}{NO_BREAK}kW at {at}"


def _build_money_measures(currency: str) -> tuple[Measure, ...]:
    """Return the metrics of gains, payments and traded energy."""
    return (
        Measure(
            "All members gained",
            currency,
            "what they paid less, or got more, than in the same run without a market",
            lambda day: money_text(day.gain_nano, signed=True),
        ),
        Measure(
            "Those with a plant gained",
            currency,
            "part of it that went to members who generate",
            lambda day: money_text(day.plant_gain_nano, signed=True),
        ),
        Measure(
            "Those without gained",
            currency,
            "part of it that went to members who only consume",
            lambda day: money_text(day.gain_nano - day.plant_gain_nano, signed=True),
        ),
        Measure(
            "Members paid",
            currency,
            "for all energy they took, from members and from the grid, with fees",
            lambda day: money_text(day.paid_nano),
        ),
        Measure(
            "Members got",
            currency,
            "for all energy they fed in",
            lambda day: money_text(day.received_nano),
        ),
        Measure(
            "Traded",
            "kWh",
            "what members got from members",
            lambda day: kwh_text(day.traded_wh),
        ),
        Measure(
            "Of it shared later",
            "kWh",
            "what no order had agreed, and meters shared afterwards; the rest is the market's rule",
            lambda day: kwh_text(day.shared_later_wh),
        ),
        Measure(
            "Self-sufficiency",
            "%",
            "part of consumption that was not billed as import from the grid; it depends on the "
            "settlement, and is unknown if meter registers omit a home's own use of its generation",
            lambda day: _format_permille(day.self_sufficiency_permille, 10, 1),
        ),
        Measure(
            "Gini of gains",
            "",
            "how unevenly members gained: 0 all the same, near 1 one member everything",
            lambda day: _format_permille(day.gini_permille, 1000, 2),
        ),
        Measure(
            "Members who lost",
            "",
            "how many did worse than with their supplier alone",
            lambda day: count_text(len(day.losers)),
        ),
        Measure(
            "Worst-off member gained",
            currency,
            "the least that any member gained; below zero it lost",
            lambda day: money_text(day.worst_off[1], signed=True),
        ),
    )


def _build_added_measure(comparison: Comparison) -> Measure:
    """Return the metric that shows what a market adds to plain sharing."""

    def text(day: MarketDay) -> str:
        added_nano = comparison.compute_added_nano(day)
        return NOT_AVAILABLE if added_nano is None else money_fixed(added_nano, 2, signed=True)

    meaning = "all members' gain minus their gain with sharing by a key"
    return Measure("Added to sharing", comparison.currency, meaning, text)


def _build_baseline_measures(currency: str) -> tuple[Measure, ...]:
    """Return the payments of each market's paired run, from which its gain follows."""
    return (
        Measure(
            "Paid in paired run",
            currency,
            "what members pay without a market if they plan as in this market",
            lambda day: money_text(day.paid_without_market_nano),
        ),
        Measure(
            "Got in paired run",
            currency,
            'what they get in that run; gains are against these two sums, not the row "no market"',
            lambda day: money_text(day.received_without_market_nano),
        ),
    )


def _build_shading_measure(member: str, currency: str) -> Measure:
    """Return the metric that shows whether untruthful quotes pay off."""

    def text(day: MarketDay) -> str:
        if day.shading_gain_nano is None:
            return NOT_AVAILABLE
        return money_text(day.shading_gain_nano, signed=True)

    meaning = (
        f"what {member} gains by asking for more, and bidding less, than its true limit: "
        f"{SHADING_PERCENT}{NO_BREAK}% of the room between the tariffs on average; below zero "
        f"honesty pays; {NOT_AVAILABLE}: members choose no prices of their own"
    )
    return Measure("Gain by shading quotes", currency, meaning, text)


_IMPORT = (
    Measure(
        "Highest import",
        "kW",
        "the most that all members together drew from outside in a slot",
        lambda day: fixed(day.import_peak_w, W_PER_KW, 1),
    ),
    Measure("Highest import at", "", "local time", lambda day: day.import_peak_at),
)
_LOSSES = Measure(
    "Lost in lines",
    "kWh",
    "by power flow",
    lambda day: NOT_AVAILABLE if day.losses_wh is None else kwh_text(round(day.losses_wh)),
)
_CONGESTION = (
    Measure(
        "Limits violated",
        "",
        "grid limits that remain violated, counted in each slot; they cost members nothing",
        lambda day: NOT_AVAILABLE if day.violations is None else count_text(day.violations),
    ),
    Measure("Highest voltage", "pu", "by power flow", lambda day: real_text(day.vm_max_pu, 3)),
    Measure(
        "Curtailed",
        "kWh",
        "traded energy that the grid operator cut",
        lambda day: kwh_text(day.curtailed_wh),
    ),
    Measure(
        "Spilled", "kWh", "generation that was switched off", lambda day: kwh_text(day.spilled_wh)
    ),
)
_CARBON = Measure(
    "Carbon",
    "kg CO2",
    "emitted for what members used and stored, by power flow, less the imports that the final "
    "energy will replace",
    lambda day: NOT_AVAILABLE if day.carbon_ug is None else fixed(day.carbon_ug, UG_PER_KG, 1),
)
_LEDGER = (
    Measure(
        "Transactions",
        "",
        "messages that a ledger keeps: orders, readings, prices",
        lambda day: count_text(day.transactions),
    ),
    Measure(
        "Size of transactions",
        "kB",
        "all together, with signatures",
        lambda day: fixed(day.transaction_bytes, BYTES_PER_KB, 0),
    ),
    Measure(
        "Computing time",
        "s",
        "for the whole day without a ledger; the markets run in parallel",
        lambda day: real_text(day.elapsed_s, 1),
    ),
    Measure(
        "Engine",
        "",
        "arrays is the fast path; memory executes every transaction, with the same results",
        lambda day: day.engine,
    ),
)


def _format_permille(permille: int | None, whole: int, digits: int) -> str:
    """Format `permille` divided by `whole`, or `n/a` for None."""
    return NOT_AVAILABLE if permille is None else fixed(permille, whole, digits)
