"""What markets are compared by, read from one run of each."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import energy_text
from gridpact.core.text.times import zone_of
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.physics import CarbonTotals, carbon_totals, grid_totals
from gridpact.simulation.reports.timeline import Timeline, timeline_of
from gridpact.simulation.reports.totals import accounts_of, elapsed_s, totals_of

SECONDS_PER_HOUR = 3600
TARIFFS = "tariffs"
"""Stands for feed-in and retail tariffs without a market."""


@dataclass(frozen=True, slots=True)
class MarketDay:
    """One market's run."""

    market: str
    """As `--market` takes it, or `TARIFFS`."""
    rules: str
    """By what rule it clears."""
    timeline: Timeline
    gains_nano: dict[str, int]
    """By member: its bill against feed-in and retail tariffs alone, for the same readings."""
    plant_gain_nano: int
    """Gain of all members with a plant."""
    paid_nano: int
    """By members, for slots in which they took energy."""
    received_nano: int
    """By members, for slots in which they fed energy in."""
    load_wh: int
    grid_import_wh: int
    """What members' bills have as energy of the grid."""
    traded_wh: int
    shared_later_wh: int
    """Part of it that no order agreed: meters shared what the market's own rule had left over."""
    net_wh: tuple[int, ...]
    """What all meters together saw in each slot, + = out of the members."""
    import_peak_w: int
    """Highest mean power of a slot that all members together drew; 0 when they never did."""
    import_peak_at: str
    """Local time at which that slot begins."""
    losses_wh: float | None
    """None without a network."""
    carbon: CarbonTotals | None
    """None where none is traced."""
    transactions: int
    transaction_bytes: int
    elapsed_s: float
    """Seconds of the run, without loading the market's solvers."""
    why_other_gains: str
    """Why `gridpact run` states other gains than the bills have; empty when it does not."""
    shading_gain_nano: int | None = None
    """What one member gains by asking for more, see `Comparison.shading`; None where members do
    not choose their quotes."""

    @property
    def gain_nano(self) -> int:
        """Gain of all members together."""
        return sum(self.gains_nano.values())

    @property
    def worst_off(self) -> tuple[str, int]:
        """The member that gained least, with its gain; the first by name of several."""
        return min(sorted(self.gains_nano.items()), key=lambda each: each[1], default=("", 0))

    @property
    def gini_permille(self) -> int | None:
        """How unevenly members gained, see the function `gini_permille`."""
        return gini_permille(list(self.gains_nano.values()))

    @property
    def self_sufficiency_permille(self) -> int | None:
        """Part of consumption that members did not buy of the grid; None without consumption."""
        if self.load_wh == 0:
            return None
        return 1000 - round(1000 * self.grid_import_wh / self.load_wh)


@dataclass(frozen=True, slots=True)
class Comparison:
    """The same day in every market that fits it."""

    scenario: str
    day: str
    """In words."""
    begins: str
    """The scenario's first day in words, where another is compared; else empty."""
    seed: int
    currency: str
    members: int
    slots: int
    days: tuple[MarketDay, ...]
    """The tariffs alone first, unless refused, then markets in the order of `MARKETS`."""
    refused: dict[str, tuple[str, ...]]
    """Markets that are left out, with the reasons."""
    shading: str
    """The member whose quotes were shaded; empty when no market has any."""
    settled_for: str
    """The market that the scenario has keys for, which no other reads; empty without such keys."""

    @property
    def markets(self) -> tuple[MarketDay, ...]:
        """All days but that of the tariffs alone."""
        return tuple(day for day in self.days if day.market != TARIFFS)


def market_day(result: RunResult, market: str) -> MarketDay:
    """Read the figures of one run."""
    totals, grid, report = totals_of(result), grid_totals(result), market_report(result)
    gains_nano = {each.participant_id: each.difference_nano for each in accounts_of(result)}
    owners = {
        member.participant_id
        for member in result.scenario.members
        if member.pv_column or member.plant.column
    }
    shared = [each.shared for each in result.slots if each.shared is not None]
    drawn_w = [
        -each.metered_net_wh * SECONDS_PER_HOUR // each.slot.length_s for each in result.slots
    ]
    peak = max(range(len(drawn_w)), key=drawn_w.__getitem__)
    at = datetime.fromtimestamp(result.slots[peak].slot.start_s, zone_of(result.scenario.time_zone))
    return MarketDay(
        market=market,
        rules=report.rules,
        timeline=timeline_of(result),
        gains_nano=gains_nano,
        plant_gain_nano=sum(nano for name, nano in gains_nano.items() if name in owners),
        paid_nano=result.gains.buyer_cost_nano,
        received_nano=result.gains.seller_income_nano,
        load_wh=totals.load_wh,
        grid_import_wh=totals.grid_import_wh,
        traded_wh=totals.traded_wh,
        # Where nobody orders, sharing is the market's own rule.
        shared_later_wh=sum(each.shared_wh - each.contracted_wh for each in shared)
        if totals.orders
        else 0,
        net_wh=tuple(each.metered_net_wh for each in result.slots),
        import_peak_w=max(0, drawn_w[peak]),
        import_peak_at=f"{at:%H:%M}",
        losses_wh=None if grid is None else grid.losses_wh,
        carbon=carbon_totals(result),
        transactions=result.ledger.transactions,
        transaction_bytes=result.sizes["envelopes"] + result.sizes["payloads"],
        elapsed_s=elapsed_s(result) - result.timings_s.get("compilation", 0.0),
        why_other_gains="" if report.gains_nano() == gains_nano else report.bills_text(),
    )


def gini_permille(gains: Sequence[int]) -> int | None:
    """Say how unevenly gains are spread: 0 when all gain the same, towards 1000 when one has all.

    Losses count as no gain, so that the result stays in this range. None when nobody gains.

    >>> gini_permille([5, 5, 5]), gini_permille([0, 0, 0, 8]), gini_permille([0, -1])
    (0, 750, None)
    """
    sorted_gains = sorted(max(0, gain) for gain in gains)
    count, whole = len(sorted_gains), sum(sorted_gains)
    if whole == 0:
        return None
    weighted = sum((2 * rank - count - 1) * gain for rank, gain in enumerate(sorted_gains, 1))
    return round(1000 * weighted / (count * whole))


def differences(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield what besides the rules differs between columns: the market, and words on it."""
    if comparison.begins:
        words = (
            f"the scenario begins on {comparison.begins}; {comparison.day} is the first day with "
            "the history that most markets forecast from."
        )
        yield "day", words
    first = comparison.days[0]
    alone_wh = first.net_wh if first.market == TARIFFS else None
    for day in comparison.markets:
        moved_wh = sum(
            abs(mine - its) for mine, its in zip(day.net_wh, alone_wh or day.net_wh, strict=True)
        )
        if moved_wh:
            words = (
                "homes behave differently here, because this market plans batteries in another way "
                f"or lines cut trades: meters saw {energy_text(moved_wh)} more or less than "
                "without a market, slot by slot. Gains are against the tariffs for the same "
                "readings."
            )
            yield day.market, words
        if day.why_other_gains:
            yield day.market, f"the gain shown is that of the bills. {day.why_other_gains}"
    if comparison.settled_for:
        words = (
            f"settings that the scenario has for {comparison.settled_for} mean nothing to them; "
            "they trade by their usual rules."
        )
        yield "all others", words
