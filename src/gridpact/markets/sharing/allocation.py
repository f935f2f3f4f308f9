"""The split of one interval after another, under the rules that hold then."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar

from gridpact.core.units import QUANTITY_MAX, floor_divide, split_by_largest_remainder
from gridpact.markets.sharing.keys import (
    by_pair,
    by_priority,
    dynamic,
    static,
    static_then_dynamic,
)
from gridpact.markets.sharing.rules import WHOLE_PERCENT, SharingKey, SharingRules

Value = TypeVar("Value")


@dataclass(frozen=True, slots=True)
class Allocation:
    """What one interval came to, by meter."""

    allocated_wh: list[int]
    """Of what each takes, the part that came from plants of the community."""
    shared_wh: list[int]
    """Of what each feeds in, the part that went to meters of the community; the rest is surplus."""
    pairs_wh: list[list[int]] | None = None
    """Of key PAIRS: what each meter, as a plant, gave to each other. With other keys everybody gets
    the same mixture."""


@dataclass(frozen=True, slots=True)
class _Terms:
    """What holds for each meter in a while."""

    percents: list[int]
    """0 for meters that do not take part."""
    priorities: list[int]
    shares_ppm: list[list[int]]
    """Of the sum in one row, or by plant."""


class Community:
    """Splits energy among meters by the rules in force.

    Args:
        rules: without problems.
        meters: by id, since equal remainders go to the first.
    """

    def __init__(self, rules: SharingRules, meters: Sequence[str]) -> None:
        self._key, self._meters = rules.key, meters
        participations: dict[str, list[tuple[int, int, tuple[int, int]]]] = defaultdict(list)
        for one in rules.participations:
            terms = (one.percent, one.priority)
            participations[one.meter].append((one.since_s, one.until_s, terms))
        shares: dict[tuple[str, str], list[tuple[int, int, int]]] = defaultdict(list)
        for share in rules.shares:
            span = (share.since_s, share.until_s, share.share_ppm)
            shares[share.plant, share.meter].append(span)
        self._participations = {meter: _OverTime(rows) for meter, rows in participations.items()}
        self._shares = {pair: _OverTime(rows) for pair, rows in shares.items()}
        spans = [(one.since_s, one.until_s) for one in rules.participations]
        spans += [(share.since_s, share.until_s) for share in rules.shares]
        self._changes_s = sorted({moment for span in spans for moment in span})
        self._held: tuple[int, _Terms] | None = None

    def split(self, start_s: int, fed_in_wh: Sequence[int], taken_wh: Sequence[int]) -> Allocation:
        """Split one interval, given the export and import registers of each meter."""
        terms = self._terms(start_s)
        fed_in = _part(fed_in_wh, terms.percents)
        taken = _part(taken_wh, terms.percents)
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
        """Return what holds at a moment; the last answer serves until something changes."""
        place = bisect_right(self._changes_s, start_s)
        if self._held is None or self._held[0] != place:
            self._held = (place, self._terms_at(start_s))
        return self._held[1]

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


class _OverTime(Generic[Value]):
    """Values that hold one after the other: (from, up to, value)."""

    def __init__(self, rows: list[tuple[int, int, Value]]) -> None:
        self._rows = sorted(rows, key=lambda row: row[0])
        self._since_s = [row[0] for row in self._rows]

    def at(self, moment_s: int, otherwise: Value) -> Value:
        """Return the value that holds at a moment."""
        place = bisect_right(self._since_s, moment_s) - 1
        if place < 0 or self._rows[place][1] <= moment_s:
            return otherwise
        return self._rows[place][2]


def _part(energy_wh: Sequence[int], percents: Sequence[int]) -> list[int]:
    """Return what takes part of each meter's energy, rounded down.

    So the parts of a meter in several communities never sum to more than it saw.
    """
    if all(percent == WHOLE_PERCENT for percent in percents):
        return list(energy_wh)
    return [
        floor_divide(wh * percent, WHOLE_PERCENT)
        for wh, percent in zip(energy_wh, percents, strict=True)
    ]
