"""Grouping of meter files into copies, consecutive parts of one table, and separate households."""

import os
import re
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations, pairwise, takewhile
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.text.translation import Message
from gridpact.energy.metering.detection.vocabulary import HOME, owner_in

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.profile import Role

SAME_SHARE = 0.8
"""Minimum share of equal non-zero readings for two curves to count as the same meter's. The other
readings may have been corrected."""
_MONTHS = (
    "januar|january|janvier|enero|gennaio|februar|february|février|febrero|febbraio|märz|march|mars"
    "|marzo|april|avril|abril|aprile|mai|may|mayo|maggio|juni|june|juin|junio|giugno|juli|july"
    "|juillet|julio|luglio|august|août|agosto|september|septembre|septiembre|settembre|oktober"
    "|october|octobre|octubre|ottobre|november|novembre|noviembre|dezember|december|décembre"
    "|diciembre|dicembre"
)
_DATE = re.compile(
    r"[-_ .]*(?:(?<!\d)(?:19|20)\d\d(?:[-_ .]?\d\d){0,2}(?!\d)"
    rf"|(?<![^\W_])(?:{_MONTHS})(?![^\W\d_]))",
    re.IGNORECASE,
)
_COPY = re.compile(
    r" ?\(\d+\)$|[-_ ]+(kopie|copy|copie|copia)\b.*$|^(kopie|copy|copie|copia) (von|of|de|di) ",
    re.IGNORECASE,
)
"""Marks that operating systems add to the name of a file that is saved again."""
_METER_ID = re.compile(r"\d{3}")

_OWNER_ID = rf"[A-Z]{{2}}\d{{3,}}|\d{{9,}}|(?i:\b{HOME}[- ]?[1-9]\d*)"


class Curve(NamedTuple):
    """The energy of one meter and role in the slots that a file covers."""

    meter: str
    """Name of the meter; empty if the file does not name it."""
    role: Role
    starts_s: IntArray
    """Start of each slot in ascending order, in Unix seconds."""
    energy_wh: IntArray


class Grouping(NamedTuple):
    """Result of grouping several files: the meters that each one holds."""

    meters: dict[Path, dict[str, str]]
    """The final name of each file's meters. Copies of another file are absent."""
    notes: list[Message]


@dataclass(frozen=True, eq=False)
class _File:
    path: Path
    curves: dict[tuple[str, Role], Curve]
    first_s: int
    last_s: int

    @cached_property
    def meters(self) -> set[str]:
        return {meter for meter, _ in self.curves}

    @property
    def base_name(self) -> str:
        """The file's name without dates and marks of a copy."""
        return base_name_of(self.path)


def base_name_of(path: Path) -> str:
    """Return a file's name without dates and marks of a copy."""
    return _COPY.sub("", _DATE.sub("", path.stem))


def list_name_patterns(path: Path) -> tuple[str, ...]:
    """Return patterns for the names of a file, its copies and the same export of other dates.

    >>> from pathlib import Path
    >>> list_name_patterns(Path("dora_2026-11 (1).csv")), list_name_patterns(Path("m1.csv"))
    (('dora_2*.csv', 'dora_2* (*).csv'), ('m1.csv', 'm1 (*).csv'))
    """

    def generalise(date: re.Match[str]) -> str:
        # The year's first digit stays, so that a name that is only a date does not match any name.
        return re.sub(r"^([-_ .]*\d?).*", r"\1*", date[0])

    stem = _DATE.sub(generalise, _COPY.sub("", path.stem))
    return tuple(dict.fromkeys((f"{stem}{path.suffix}", f"{stem} (*){path.suffix}")))


def group_files(files: Mapping[Path, Sequence[Curve]]) -> Grouping:
    """Name the meters of some files, so that equal names mean the same meter.

    The files are parts of one table, such as months, unless two of them hold different readings
    for the same times. In that case each file name stands for a household.
    """
    kept, notes = _drop_copies([_summarise(path, curves) for path, curves in files.items()])
    meters: dict[Path, dict[str, str]] = {}
    households = _find_households(kept)
    for name, group in households:
        for file in group:
            # A column's name says nothing about the meter if every household's file has it.
            is_generic = len(households) > 1 and any(
                file.meters & other.meters and _are_apart(file, other)
                for other in kept
                if other is not file
            )
            meters[file.path] = {
                meter: _name_meter(
                    meter, name, is_generic=is_generic, is_alone=len(file.meters) < 2
                )
                for meter in file.meters
            }
        notes += _describe_continuations(group)
    return Grouping({path: meters[path] for path in files if path in meters}, notes)


def _name_meter(meter: str, household: str, *, is_generic: bool, is_alone: bool) -> str:
    if not meter or (is_generic and is_alone):
        return household
    return f"{household} {meter}" if is_generic else meter


def _summarise(path: Path, curves: Sequence[Curve]) -> _File:
    edges_s = [int(curve.starts_s[i]) for curve in curves if len(curve.starts_s) for i in (0, -1)]
    by_key = {(curve.meter, curve.role): curve for curve in curves}
    return _File(path, by_key, min(edges_s, default=0), max(edges_s, default=0))


def _drop_copies(files: Sequence[_File]) -> tuple[list[_File], list[Message]]:
    """Drop copies such as `ada (1).csv` that add no readings; return the other files and notes."""
    kept: list[_File] = []
    notes = []
    # The longest file comes first, and then the shorter name: `ada.csv` before `ada (1).csv`.
    for file in sorted(files, key=lambda f: (f.first_s - f.last_s, len(f.path.name), f.path.name)):
        # A file with meter ids is merged by them, and may differ in its quality codes alone.
        is_identified = any(map(_METER_ID.search, file.meters))
        original = None if is_identified else next((k for k in kept if _contains(k, file)), None)
        if original is not None:
            name, other = file.path.name, original.path.name
            if file.base_name == original.base_name:
                notes.append(
                    Message(
                        "{file} has the same readings as {other} and was skipped",
                        file=name,
                        other=other,
                    )
                )
                continue
            notes.append(
                Message(
                    "{file} has the same readings as {other}; if both are the same household, "
                    "omit one of them",
                    file=name,
                    other=other,
                )
            )
        kept.append(file)
    return [file for file in files if file in kept], sorted(notes, key=str)


def _common(first: Curve, second: Curve) -> tuple[IntArray, IntArray]:
    """Return the energy of each of two curves in the slots that both cover."""
    _, here, there = np.intersect1d(
        first.starts_s, second.starts_s, assume_unique=True, return_indices=True
    )
    return first.energy_wh[here], second.energy_wh[there]


def _contains(whole: _File, part: _File) -> bool:
    """Test whether `whole` contains every reading of `part`; False if `part` has only zeros."""
    if whole.first_s > part.first_s or whole.last_s < part.last_s:
        return False
    return (
        part.curves.keys() <= whole.curves.keys()
        and any(curve.energy_wh.any() for curve in part.curves.values())
        and all(
            np.array_equal(_common(whole.curves[key], curve)[0], curve.energy_wh)
            for key, curve in part.curves.items()
        )
    )


def _find_households(files: Sequence[_File]) -> list[tuple[str, Sequence[_File]]]:
    """Group meter files by household, and return each household's name with its files."""
    if not _any_apart(files):
        # The household of huber-old.csv and huber-new.csv is huber.
        names = [re.split(r"[-_ .]+", file.base_name) for file in files]
        columns = takewhile(lambda words: len(set(words)) == 1, zip(*names, strict=False))
        common = " ".join(words[0] for words in columns)
        return [(owner_in(files[0].base_name if len(files) == 1 else common) or "home", files)]
    by_name = defaultdict(list)
    for file in files:
        by_name[owner_in(file.base_name)].append(file)
    households: list[tuple[str, Sequence[_File]]] = []
    for name, group in by_name.items():
        rivals = (pair for pair in combinations(group, 2) if pair[0].curves.keys() & pair[1].curves)
        if any(_are_apart(*pair) for pair in rivals):
            stems = [file.path.stem for file in group]
            if len(set(stems)) < len(stems):
                # The folders tell them apart, by names that do not depend on the working directory.
                paths = [file.path.parent.resolve() / file.path.stem for file in group]
                root = os.path.commonpath([path.parent for path in paths])
                stems = [path.relative_to(root).as_posix() for path in paths]
            households += [(stem, [file]) for stem, file in zip(stems, group, strict=True)]
        else:
            households.append((name or "home", group))
    return households


def _any_apart(files: Sequence[_File]) -> bool:
    return any(_are_apart(first, second) for first, second in combinations(files, 2))


def _are_apart(first: _File, second: _File) -> bool:
    """Test whether two files with unnamed or equally named meters are from different meters."""
    meters = first.meters | second.meters
    if all(map(_METER_ID.search, meters)):
        return False
    # A new meter may begin with the slot in which the old one ended.
    if min(first.last_s, second.last_s) <= max(first.first_s, second.first_s):
        return "" in meters and _begin_differently(first, second)
    verdicts = {
        _is_same_meter(first.curves[key], second.curves[key])
        for key in first.curves.keys() & second.curves.keys()
    }
    if "" not in meters:
        # The name may be an unknown word for energy. If the files' names are alike too, merging
        # them reports the conflict.
        return verdicts - {None} == {False} and _begin_differently(first, second)
    # Without names, only equal readings in files that also differ show that the meter is the same.
    return verdicts - {None} != {True} or _contains(first, second) or _contains(second, first)


def _begin_differently(*files: _File) -> bool:
    """Test whether the files' names begin with different words, or have different meter ids."""
    owners = [owner_in(file.base_name) for file in files]
    words = {re.split(r"[\W\d_]", owner)[0] for owner in owners}
    ids = {tuple(re.findall(_OWNER_ID, owner)) for owner in owners}
    return len(words - {""}) > 1 or len(ids - {()}) > 1


def _is_same_meter(first: Curve, second: Curve) -> bool | None:
    """Test whether two curves are the same meter's; None if they share no slot with energy."""
    here, there = _common(first, second)
    has_energy = (here != 0) | (there != 0)
    return bool((here == there)[has_energy].mean() >= SAME_SHARE) if has_energy.any() else None


def _describe_continuations(files: Sequence[_File]) -> Iterator[Message]:
    for earlier, later in pairwise(sorted(files, key=lambda file: file.first_s)):
        is_unnamed = "" in earlier.meters & later.meters
        if is_unnamed and earlier.base_name != later.base_name and earlier.last_s <= later.first_s:
            yield Message(
                "{file} continues {other}, so both count as one meter",
                file=later.path.name,
                other=earlier.path.name,
            )
