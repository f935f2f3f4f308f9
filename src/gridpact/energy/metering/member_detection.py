"""Who takes part, by the names of meters, columns and files, and which way their energy went."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import datetime
from itertools import count
from typing import TYPE_CHECKING
from unicodedata import normalize

import numpy as np

from gridpact.energy.metering.directions import home_in, is_tariff, role_in
from gridpact.energy.metering.file_groups import plain_name

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo

    from gridpact.energy.metering.file_detection import Curve, FoundFile
    from gridpact.energy.metering.file_groups import Group

Members = dict[str, dict[str, list["Found"]]]
"""For each id the series of the keys of [[participant]]."""
NIGHT_HOURS = (22, 23, 0, 1, 2, 3)
NIGHT_SHARE_MAX = 0.002
"""Of its energy, that a solar plant's meter counts at night."""
ID_MAX = 42
_LETTERS = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d"}
)
"""Letters that are not a plain one with a mark, or are written as two."""
_NUMBER = re.compile(r"\d{10}")
"""What only meters are called."""


@dataclass(frozen=True, slots=True, eq=False)
class Found:
    """A series of a member."""

    name: str
    """What the scenario calls it."""
    column: str
    """What its file calls it."""
    curve: Curve
    """Of the first file that has it."""
    start_s: int
    """Start of its first interval in all files, seconds UTC."""
    end_s: int
    """End of its last one."""
    home: str
    """Whose it is, as the file writes it; empty when it does not say."""


def members_of(groups: Sequence[Group], zone: tzinfo) -> Members:
    """Find out who takes part; `zone` tells when it is night."""
    found: dict[tuple[str, str], list[Found]] = {}
    for group in groups:
        for home, role, series in _series(group, zone):
            found.setdefault((id_of(home), role), []).append(series)
    members: Members = {}
    for (home, role), several in found.items():
        for meter in _meters(several):
            id_ = home
            numbers = count(2)
            while role in members.get(id_, {}):
                id_ = f"{home[: ID_MAX - 3]}-{next(numbers)}"
            members.setdefault(id_, {})[role] = meter
    return {id_: _as_keys(roles) for id_, roles in members.items()}


def _series(group: Group, zone: tzinfo) -> Iterator[tuple[str, str, Found]]:
    """Yield the series of some files, each with whose it is and its direction."""
    names = dict.fromkeys(name for file in group.files for name in file.curves)
    one_home = group.prefix and group.home and len(set(map(home_in, names))) == 1
    for name in names:
        files = [file for file in group.files if name in file.curves]
        curve = files[0].curves[name]
        home = home_in(name)
        if _NUMBER.search(home):
            home = (len(group.files) > 1 and _owner(files)) or home
        if one_home or not home:
            home = group.home
        elif group.prefix:
            home = f"{group.home} {home}"
        spans = [file.span(name) for file in files]
        yield (
            home,
            role_in(name) or _role_of(files[0], curve, zone),
            Found(
                name=group.prefix + name,
                column=name,
                curve=curve,
                start_s=min(start_s for start_s, _ in spans),
                end_s=max(end_s for _, end_s in spans),
                home=home,
            ),
        )


def _owner(files: Sequence[FoundFile]) -> str:
    """Return whose some files are by their names; empty when they are not one home's alone."""
    if any(len(set(map(home_in, file.curves))) > 1 for file in files):
        return ""
    owners = {home_in(plain_name(file)) for file in files}
    return owners.pop() if len(owners) == 1 else ""


def _role_of(file: FoundFile, curve: Curve, zone: tzinfo) -> str:
    """Find the direction of a column that does not say it, from above the header or the file."""
    for text in (" ".join(file.table.told), file.table.path.stem):
        role = role_in(text)
        if role == "export" and not role_in(
            re.sub(r"\w*export\w*", " ", text, flags=re.IGNORECASE)
        ):
            # An export may as well be one of data; then the curve tells.
            role = "export" if is_sun(curve, zone) else ""
        if role:
            return role
    return "load"


def _meters(several: list[Found]) -> list[list[Found]]:
    """Divide series of one home and direction into meters; those of tariffs are added up."""
    tariffs = [series for series in several if is_tariff(series.column)]
    others = [series for series in several if series not in tariffs]
    together = sum(float(series.curve.numbers.sum()) for series in tariffs)
    if tariffs and others and np.isclose(others[0].curve.numbers.sum(), together, rtol=0.001):
        return [[series] for series in others]  # a register like 1.8.0, which counts them together
    return [*([tariffs] if tariffs else []), *([series] for series in others)]


def _as_keys(roles: dict[str, list[Found]]) -> dict[str, list[Found]]:
    """Choose between gross energies, `load` and `pv`, and registers of the connection.

    Beside these `pv` is what the plant's own meter counted.
    """
    # Beside what the grid gave, consumption is the same and what a plant added to it.
    taken = roles.get("import") or roles.get("load")
    if "export" in roles:
        own = {"pv": roles["pv"]} if "pv" in roles else {}
        return {**({"import": taken} if taken else {}), "export": roles["export"], **own}
    if "pv" in roles:
        used = roles.get("load") or taken
        return {**({"load": used} if used else {}), "pv": roles["pv"]}
    return {"import": roles["import"]} if "import" in roles else roles


def is_sun(curve: Curve, zone: tzinfo) -> bool:
    """Tell whether a curve has its energy by day alone, for at least a day; a register is none."""
    times_s, numbers = curve.times_s, curve.numbers
    if len(times_s) < 2 or times_s[-1] - times_s[0] < 20 * 3600:
        return False
    hours, place = np.unique(times_s // 3600, return_inverse=True)
    dark = np.array(
        [datetime.fromtimestamp(int(h) * 3600, zone).hour in NIGHT_HOURS for h in hours]
    )
    total = float(numbers.sum())
    return total > 0 and float(numbers[dark[place]].sum()) <= NIGHT_SHARE_MAX * total


def id_of(name: str) -> str:
    """Write a name as the ledger takes it.

    >>> id_of("Müller, Top 3"), id_of("Łukasz"), id_of("17"), id_of("")
    ('mueller-top-3', 'lukasz', 'home-17', 'home')
    """
    spelt = normalize("NFC", name).casefold().translate(_LETTERS)
    ascii_name = normalize("NFKD", spelt).encode("ascii", "ignore").decode()
    plain = re.sub(r"[^a-z0-9]+", "-", ascii_name).strip("-")
    if len(plain) > ID_MAX:  # numbers of metering points differ at their ends
        plain = f"{plain[: ID_MAX // 2].strip('-')}-{plain[-ID_MAX // 3 :].strip('-')}"
    return f"home-{plain}" if plain.isdecimal() and len(plain) < 5 else plain or "home"
