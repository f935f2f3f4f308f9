"""Sentences of the market comparison that appear both on its HTML page and in the terminal."""

from collections.abc import Iterator, Sequence

from gridpact.core.text.amounts import counted, money_text, money_with_code, percent_text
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

CLOSE_PERCENT = 5
"""Largest lead over the next market, relative to the gain, that the headline calls small."""
LOSERS_NAMED = 5
SAME = (
    "Members, their consumption and generation, tariffs, grid and seed are the same in all markets."
)


def heading_of(comparison: Comparison) -> str:
    """Return a heading with the scenario, day, member count and slot count."""
    members, slots = counted(comparison.members, "member"), counted(comparison.slots, "slot")
    return f" {DOT} ".join((comparison.scenario, comparison.day, members, slots))


def lead_of(comparison: Comparison) -> str:
    """Introduce the comparison: members' losses, common inputs, and gains from later sharing."""
    words = f"{_describe_addition(comparison)}{losses_of(comparison)}{SAME}"
    if unequal := comparison.unequal_markets:
        words += (
            " The markets are not compared on equal terms: even without trading, bills differ in "
            f"{', '.join(unequal)}. {UNEQUAL_TERMS}"
        )
    if unsolved := [NAMES.get(d.market, d.market) for d in comparison.days if d.unsolved_slots]:
        words += (
            f" The grid cannot carry the load of some slots with {', '.join(unsolved)}. The gains "
            "assume that it can."
        )
    if violating := [NAMES.get(d.market, d.market) for d in comparison.days if d.violations]:
        is_everywhere = len(violating) == len(comparison.days)
        where = "and without a market" if is_everywhere else ", ".join(violating)
        words += (
            f" Grid limits are violated with {where}. Violations cost nothing, "
            'so read the gains beside "Limits violated" and "Spilled".'
        )
    if not any(day.shared_later_wh for day in comparison.days):
        return words
    return (
        f"{words} In some markets meters share afterwards what orders left over. That adds to "
        'gains without being due to the rule: see "Of it shared later". To compare order books '
        'without it, write settlement = "firm" under [market].'
    )


def _describe_addition(comparison: Comparison) -> str:
    """Say how much the best market adds to plain sharing; empty unless both were compared."""
    sharing = comparison.sharing
    others = [day for day in comparison.markets if day is not sharing]
    if sharing is None or not others:
        return ""
    best = max(others, key=lambda day: day.gain_nano)
    added_nano = best.gain_nano - sharing.gain_nano
    if change_of(added_nano) <= 0:
        reason = "" if comparison.own_tariffs else "; all members have the same tariff"
        return f"No market gains more than plain sharing{reason}. "
    amount = money_with_code(added_nano, comparison.currency)
    share = f", or {percent_text(added_nano, sharing.gain_nano)}," if sharing.gain_nano > 0 else ""
    return f"With {best.market} members gain {amount}{share} more than by plain sharing. "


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
    words = f"Members gained most with {where}: {amount} together on one day, {comparison.day}."
    others = [day for day in markets if day.market not in alike]
    if second := max(others, key=lambda day: day.gain_nano, default=None):
        lead_nano = shown_nano - round_money(second.gain_nano, 2)
        if 100 * lead_nano <= CLOSE_PERCENT * shown_nano:
            lead = f"{money_text(lead_nano)} {comparison.currency}"
            words += f" That is only {lead} more than with {second.market}."
    return words


def rules_of(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield the name and the rules of each market."""
    for day in comparison.days:
        if day.market == TARIFFS:
            words = "all energy is sold at the feed-in tariff and bought at the retail tariff"
            if comparison.own_tariffs:
                words += f"; own tariffs apply to {counted(comparison.own_tariffs, 'member')}"
            yield NAMES[TARIFFS], words
        else:
            yield day.market, day.rules


def list_comparison_notes(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield (label, note) on unequal run conditions, the common import peak and skipped markets."""
    labels_by_note: dict[str, list[str]] = {}
    for label, note in (*_name_losers(comparison), *differences(comparison)):
        labels_by_note.setdefault(note, []).append(label)
    for note, labels in labels_by_note.items():
        yield (labels[0], note) if len(labels) == 1 else ("several", f"{', '.join(labels)}: {note}")
    peak = import_peak_of(comparison)
    if peak is not None:
        yield "all", f"together members drew at most {peak} from outside, whatever the market."
    names_by_reasons: dict[tuple[str, ...], list[str]] = {}
    for name, reasons in comparison.refused.items():
        names_by_reasons.setdefault(reasons, []).append(NAMES.get(name, name))
    for reasons, names in names_by_reasons.items():
        yield "left out", f"{', '.join(names)}: {_join_reasons(reasons)}"


def _name_losers(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield (market, note) with the members who lose most."""
    for day in comparison.markets:
        if losers := day.losers:
            named = [
                f"{name} loses {money_with_code(-day.gains_nano[name], comparison.currency)}"
                for name in losers[:LOSERS_NAMED]
            ]
            others = len(losers) - len(named)
            rest = f"; the JSON data name {others:,} more" if others else ""
            yield day.market, f"{', '.join(named)}{rest}."


def _join_reasons(reasons: Sequence[str]) -> str:
    """Join problems of the form `where: message`, stating each message once."""
    places_by_message: dict[str, list[str]] = {}
    for reason in reasons:
        where, _, message = reason.partition(": ")
        places_by_message.setdefault(message, []).append(where)
    return "; ".join(
        f"{', '.join(places)}: {message}" if message else "; ".join(places)
        for message, places in places_by_message.items()
    )
