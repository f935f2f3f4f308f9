"""Which of several meter files belong together: copies, parts of one table, files of one home."""

from __future__ import annotations

import re
from dataclasses import dataclass
from itertools import combinations, takewhile
from typing import TYPE_CHECKING, TypeVar

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.energy.metering.directions import home_in
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.energy.metering.file_detection import Curve, FoundFile

Item = TypeVar("Item")

SAME_SHARE = 0.8
"""Of common readings above zero, from which on two curves are one meter's, some corrected."""
_MONTHS = (
    "januar|january|janvier|enero|gennaio|februar|february|février|febrero|febbraio|märz|march|mars"
    "|marzo|april|avril|abril|aprile|mai|may|mayo|maggio|juni|june|juin|junio|giugno|juli|july"
    "|juillet|julio|luglio|august|août|agosto|september|septembre|septiembre|settembre|oktober"
    "|october|octobre|octubre|ottobre|november|novembre|noviembre|dezember|december|décembre"
    "|diciembre|dicembre"
)
_DATE = re.compile(
    rf"[-_ .]*(?:(?:19|20)\d\d(?:[-_ .]?\d\d){{0,2}}|(?<![^\W_])(?:{_MONTHS})(?![^\W\d_]))",
    re.IGNORECASE,
)
_COPY = re.compile(
    r" ?\(\d+\)$|[-_ ]+(kopie|copy|copie|copia)\b.*$|^(kopie|copy|copie|copia) (von|of|de|di) ",
    re.IGNORECASE,
)
"""What systems add to the name of a file that is saved again."""


@dataclass(frozen=True, slots=True, eq=False)
class Group:
    """Files whose columns go on from one to the next."""

    files: tuple[FoundFile, ...]
    home: str
    """Whose the files are, by their names; empty where columns or meters tell."""
    prefix: str
    """Before the names of their series in a scenario: `ada/`; empty where one group is all."""


def without_copies(files: Sequence[FoundFile]) -> tuple[list[FoundFile], list[str]]:
    """Leave out files that were saved twice: their readings are in another one of their name.

    Returns:
        the other files, and a sentence for each that has the readings of another one.
    """
    kept: list[FoundFile] = []
    remarks = {}
    # The longest span comes first, then the shorter name: `ada.csv` before `ada (1).csv`.
    for file in sorted(files, key=lambda f: (f.start_s - f.end_s, len(f.name), f.name)):
        whole = next((other for other in kept if _holds(other, file)), None)
        if whole is not None:
            same = f"{file.name} has the same readings as {whole.name}"
            if plain_name(file) == plain_name(whole):
                remarks[file.name] = f"{same}: left out"
                continue
            remarks[file.name] = f"{same}: is it one home twice? Then leave one of them out"
        kept.append(file)
    return [file for file in files if file in kept], [remarks[name] for name in sorted(remarks)]


def plain_name(file: FoundFile) -> str:
    """Return the name of a file without dates and signs of a copy."""
    return _COPY.sub("", _DATE.sub("", file.table.path.stem))


def _holds(whole: FoundFile, part: FoundFile) -> bool:
    """Tell whether a file has every reading of another one, of which some are above zero."""
    if whole.start_s > part.start_s or whole.end_s < part.end_s:
        return False
    if not part.curves.keys() <= whole.curves.keys():
        return False
    some = False
    for name, curve in part.curves.items():
        other = whole.curves[name]
        places = np.searchsorted(other.times_s, curve.times_s).clip(max=len(other.times_s) - 1)
        if len(places) and not (
            len(other.times_s)
            and (other.times_s[places] == curve.times_s).all()
            and (other.numbers[places] == curve.numbers).all()
        ):
            return False
        some = some or bool((curve.numbers > 0).any())
    return some


def groups_of(files: Sequence[FoundFile]) -> list[Group]:
    """Put files together that continue each other.

    They are one table, such as months of a whole community, unless two of them hold different
    readings of the same times. Then each is a home's, or several of the same name are.

    Raises:
        InputError: no pattern means the files of one home alone.
    """
    long = any(file.meter_column for file in files)  # meters have names in all files
    if long or not any(_apart(one, other) for one, other in combinations(files, 2)):
        # The home of huber-1 and huber-2 is huber.
        words = [re.split(r"[-_ .]+", _DATE.sub("", file.table.path.stem)) for file in files]
        return [Group(tuple(files), home_in(" ".join(_beginning(words))), "")]
    by_name: dict[str, list[FoundFile]] = {}
    for file in files:
        by_name.setdefault(plain_name(file), []).append(file)
    groups = []
    for name, some in by_name.items():
        if any(_apart(one, other) for one, other in combinations(some, 2)):
            groups += [_group([file], file.table.path.stem, files) for file in some]
        else:
            groups.append(_group(some, name, files))
    return groups


def _group(some: list[FoundFile], name: str, files: Sequence[FoundFile]) -> Group:
    """Name files of one home by a pattern that no other file matches."""
    stems = [file.table.path.stem for file in some]
    start = "".join(_beginning(stems))
    others = {file.table.path.stem for file in files} - set(stems)
    if len(stems) > 1 and any(other.startswith(start) for other in others):
        message = f"begins like a file of another home: {', '.join(sorted(others))}"
        raise InputError([Problem(some[0].name, f"{message}; rename one of them")])
    # Patterns give [ and ] a meaning, which a name in brackets does not have.
    pattern = re.sub(r"([\[*?])", r"[\1]", start) + "*" * (len(stems) > 1)
    return Group(tuple(some), home_in(name), f"{pattern}/")


def _beginning(rows: Sequence[Sequence[Item]]) -> list[Item]:
    """Return the first items that all rows have in common."""
    return [
        items[0] for items in takewhile(lambda each: len(set(each)) == 1, zip(*rows, strict=False))
    ]


def _apart(one: FoundFile, other: FoundFile) -> bool:
    """Tell whether two files hold different meters in columns of the same name, or of no name."""
    named = all(map(home_in, (*one.curves, *other.curves)))
    if not _overlap(one, other):
        return not named and _other_names(one, other)
    names = one.curves.keys() & other.curves.keys()
    shared = [same_meter(one.curves[name], other.curves[name]) for name in names]
    if named:
        return False in shared and True not in shared
    # A name such as "kWh" says nothing: only readings that go on show that it is the same meter.
    return False in shared or True not in shared or _holds(one, other) or _holds(other, one)


def _overlap(one: FoundFile, other: FoundFile) -> bool:
    """Tell whether two files have more than one interval in common.

    A new meter may begin with the reading at which the old one ended.
    """
    overlap_s = min(one.end_s, other.end_s) - max(one.start_s, other.start_s)
    return overlap_s > max(one.interval_s, other.interval_s)


def _other_names(one: FoundFile, other: FoundFile) -> bool:
    """Tell whether names of files begin with different words that are no dates and numbers."""
    first, second = (re.match(r"[^\W\d_]*", home_in(plain_name(file))) for file in (one, other))
    return bool(first and second and first[0] and second[0] and first[0] != second[0])


def disagreements(groups: Sequence[Group], zone: tzinfo) -> list[Problem]:
    """Name files that go on from one to the next but differ at times that both hold."""
    problems = []
    for group in groups:
        for one, other in combinations(group.files, 2):
            if not _overlap(one, other):
                continue
            for name in one.curves.keys() & other.curves.keys():
                times_s, first, second = _common(one.curves[name], other.curves[name])
                differ = times_s[first != second]
                if len(differ):
                    message = (
                        f"{name!r} has other values than in {one.name} at {len(differ)} of "
                        f"{len(times_s)} common times, first at {local_text(int(differ[0]), zone)}"
                        "; leave one of the files out"
                    )
                    problems.append(Problem(other.name, message))
    return problems


def _common(one: Curve, other: Curve) -> tuple[IntArray, FloatArray, FloatArray]:
    """Return the times that both curves hold, and the readings of each."""
    times_s, here, there = np.intersect1d(
        one.times_s, other.times_s, assume_unique=True, return_indices=True
    )
    return times_s, one.numbers[here], other.numbers[there]


def same_meter(one: Curve, other: Curve) -> bool | None:
    """Tell whether two curves are of one meter; None where they have nothing in common to tell."""
    _, first, second = _common(one, other)
    some = (first != 0) | (second != 0)
    if not some.any():
        return None
    return bool((first == second)[some].mean() >= SAME_SHARE)
