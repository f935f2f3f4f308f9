"""Allocation of successive intervals under the rules in force at each one."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from gridpact.core.units import QUANTITY_MAX, floor_divide, split_by_largest_remainder
from gridpact.ledger.days.types import WHOLE_PERCENT
from gridpact.markets.sharing.keys import (
    by_pair,
    by_priority,
    dynamic,
    static,
    static_then_dynamic,
)
from gridpact.markets.sharing.rules import SharingKey, SharingRules


@dataclass(frozen=True, slots=True)
class Allocation:
    """Allocation of one interval, by meter."""

    allocated_wh: list[int]
    """Part of each meter's consumption that the community's plants supplied."""
    shared_wh: list[int]
    """Part of each meter's feed-in that was allocated to members; the rest is surplus."""
    pairs_wh: list[list[int]] | None = None
    """Energy from each plant to each meter under the key PAIRS; other keys pool all plants."""


@dataclass(frozen=True, slots=True)
class _Terms:
    """The meters' participation factors, priorities and shares between two changes of the rules."""

    percents: list[int]
    """Participation factors; 0 for meters that do not participate."""
    priorities: list[int]
    shares_ppm: list[list[int]]
    """One row of shares of the total feed-in, or one row per plant."""


class Community:
    """Allocates energy among meters by the rules in force.

    Args:
        rules: validated sharing rules.
        meters: sorted by id, because ties between remainders go to the first meter.
    """

    def __init__(self, rules: SharingRules, meters: Sequence[str]) -> None:
        self._key, self._meters = rules.key, meters
        participations: dict[str, list[tuple[int, int, tuple[int, int]]]] = defaultdict(list)
        for participation in rules.participations:
            terms = (participation.percent, participation.priority)
            participations[participation.meter].append(
                (participation.since_s, participation.until_s, terms)
            )
        shares: dict[tuple[str, str], list[tuple[int, int, int]]] = defaultdict(list)
        for share in rules.shares:
            span = (share.since_s, share.until_s, share.share_ppm)
            shares[share.plant, share.meter].append(span)
        self._participations = {
            meter: _StepFunction(rows) for meter, rows in participations.items()
        }
        self._shares = {pair: _StepFunction(rows) for pair, rows in shares.items()}
        spans = [
            (participation.since_s, participation.until_s) for participation in rules.participations
        ]
        spans += [(share.since_s, share.until_s) for share in rules.shares]
        self._changes_s = sorted({moment for span in spans for moment in span})
        self._cached: tuple[int, _Terms] | None = None

    def split(self, start_s: int, fed_in_wh: Sequence[int], taken_wh: Sequence[int]) -> Allocation:
        """Split one interval, given the export and import registers of each meter."""
        terms = self._terms(start_s)
        fed_in = _apply_participation(fed_in_wh, terms.percents)
        taken = _apply_participation(taken_wh, terms.percents)
        if self._key is SharingKey.PAIRS:
            pairs = [[0] * len(taken) for _ in fed_in]
            plants = [row for row, energy_wh in enumerate(fed_in) if energy_wh]
            given = by_pair(
                [fed_in[row] for row in plants], taken, [terms.shares_ppm[row] for row in plants]
            )
            for row, parts in zip(plants, given, strict=True):
                pairs[row] = parts
            allocated = [sum(column) for column in zip(*pairs, strict=True)]
            return Allocation(allocated, [sum(row) for row in pairs], pairs)
        available = sum(fed_in)
        if self._key is SharingKey.DYNAMIC:
            allocated = dynamic(available, taken)
        elif self._key is SharingKey.PRIORITY:
            allocated = by_priority(available, taken, terms.priorities)
        else:
            rule = static if self._key is SharingKey.STATIC else static_then_dynamic
            allocated = rule(available, taken, terms.shares_ppm[0])
        return Allocation(allocated, split_by_largest_remainder(sum(allocated), fed_in))

    def _terms(self, start_s: int) -> _Terms:
        """Return the participation factors, priorities and shares at an instant; cached."""
        index = bisect_right(self._changes_s, start_s)
        if self._cached is None or self._cached[0] != index:
            self._cached = (index, self._terms_at(start_s))
        return self._cached[1]

    def _terms_at(self, start_s: int) -> _Terms:
        always, never = (WHOLE_PERCENT, QUANTITY_MAX), (0, QUANTITY_MAX)
        parts = [
            self._participations[meter].at(start_s, never)
            if meter in self._participations
            else always
            for meter in self._meters
        ]
        plants = self._meters if self._key is SharingKey.PAIRS else [""]
        return _Terms(
            [percent for percent, _ in parts],
            [priority for _, priority in parts],
            [
                [
                    self._shares[plant, meter].at(start_s, 0)
                    if (plant, meter) in self._shares
                    else 0
                    for meter in self._meters
                ]
                for plant in plants
            ],
        )


class _StepFunction[Value]:
    """Piecewise-constant values over time, from rows of (start, end, value)."""

    def __init__(self, rows: list[tuple[int, int, Value]]) -> None:
        self._rows = sorted(rows, key=lambda row: row[0])
        self._since_s = [row[0] for row in self._rows]

    def at(self, moment_s: int, otherwise: Value) -> Value:
        """Return the value at an instant, or `otherwise` in a gap."""
        index = bisect_right(self._since_s, moment_s) - 1
        if index < 0 or self._rows[index][1] <= moment_s:
            return otherwise
        return self._rows[index][2]


def _apply_participation(energy_wh: Sequence[int], percents: Sequence[int]) -> list[int]:
    """Return the participating part of each meter's energy, rounded down.

    Rounding down ensures that a meter's parts in several communities never exceed its reading.
    """
    if percents.count(WHOLE_PERCENT) == len(percents):
        return list(energy_wh)
    return [
        floor_divide(wh * percent, WHOLE_PERCENT)
        for wh, percent in zip(energy_wh, percents, strict=True)
    ]
