"""Sentences of the market comparison that appear both on its HTML page and in the terminal."""

from __future__ import annotations

from collections.abc import Iterator

from gridpact.core.text.amounts import counted, money_with_code
from gridpact.core.text.formatting import round_money
from gridpact.simulation.comparison.metrics import (
    TARIFFS,
    UNEQUAL_TERMS,
    Comparison,
    differences,
)
from gridpact.simulation.comparison.rows import NAMES, import_peak_of
from gridpact.simulation.reports.facts import DOT
from gridpact.simulation.reports.winners import change_of, sides_of

SAME = (
    "Members, their consumption and generation, tariffs, grid and seed are the same in all markets."
)


def heading_of(comparison: Comparison) -> str:
    """Return a heading with the scenario, day, member count and slot count."""
    members, slots = counted(comparison.members, "member"), counted(comparison.slots, "slot")
    return f" {DOT} ".join((comparison.scenario, comparison.day, members, slots))


def lead_of(comparison: Comparison) -> str:
    """Introduce the comparison: members' losses, common inputs, and gains from later sharing."""
    words = f"{losses_of(comparison)}{SAME}"
    if unequal := comparison.unequal_markets:
        words += (
            " The markets are not compared on equal terms: even without trading, bills differ in "
            f"{', '.join(unequal)}. {UNEQUAL_TERMS}"
        )
    if not any(day.shared_later_wh for day in comparison.days):
        return words
    return (
        f"{words} In some markets meters share afterwards what orders left over. That adds to "
        'gains without being due to the rule: see "Of it shared later". To compare order books '
        'without it, write settlement = "firm" under [market].'
    )


def losses_of(comparison: Comparison) -> str:
    """List the markets in which members lose, with the amounts; empty if there are none."""
    clauses = []
    for day in comparison.markets:
        lost = sides_of(day.gains_nano.values()).lost
        if lost:
            verb = "loses" if len(lost) == 1 else "lose up to"
            amount = money_with_code(-min(lost), comparison.currency)
            clauses.append(f"with {day.market} {counted(len(lost), 'member')} {verb} {amount}")
    words = ", ".join(clauses)
    return f"{words[0].upper()}{words[1:]}. " if clauses else ""


def headline(comparison: Comparison) -> str:
    """Return a sentence that names the market with the highest total gain, and the day."""
    markets = comparison.markets
    if not markets:
        return "No market fits this day."
    best = max(markets, key=lambda day: day.gain_nano)
    if change_of(best.gain_nano) <= 0:
        return f"Members gained by no market on the one day compared, {comparison.day}."
    amount = money_with_code(best.gain_nano, comparison.currency)
    shown_nano = round_money(best.gain_nano, 2)
    alike = [day.market for day in markets if round_money(day.gain_nano, 2) == shown_nano]
    where = " and ".join(filter(None, (", ".join(alike[:-1]), alike[-1])))
    return f"Members gained most with {where}: {amount} together, of one day, {comparison.day}."


def rules_of(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield the name and the rules of each market."""
    for day in comparison.days:
        if day.market == TARIFFS:
            words = "all energy is sold at the feed-in tariff and bought at the retail tariff"
            yield NAMES[TARIFFS], words
        else:
            yield day.market, day.rules


def list_comparison_notes(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield (label, note) on unequal run conditions, the common import peak and skipped markets."""
    yield from differences(comparison)
    peak = import_peak_of(comparison)
    if peak is not None:
        yield "all", f"together members drew at most {peak} from outside, whatever the market."
    names_by_reasons: dict[tuple[str, ...], list[str]] = {}
    for name, reasons in comparison.refused.items():
        names_by_reasons.setdefault(reasons, []).append(NAMES.get(name, name))
    for reasons, names in names_by_reasons.items():
        yield "left out", f"{', '.join(names)}: {'; '.join(reasons)}"
