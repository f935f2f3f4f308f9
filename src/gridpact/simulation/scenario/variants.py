"""Every combination of other values for some fields of a scenario, checked before any is run."""

from __future__ import annotations

import hashlib
import json
from dataclasses import dataclass
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.plugins import versions
from gridpact.core.registry import MARKETS
from gridpact.core.version import __version__
from gridpact.simulation.scenario.fields import with_changes
from gridpact.simulation.scenario.loader import DATA_ROOTS, load_scenario
from gridpact.simulation.scenario.market_settings import in_market
from gridpact.simulation.scenario.profiles import load_profiles

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.core.model import Scenario

VARIANTS_MAX = 10_000
Changes = dict[str, object]
"""Values by field."""


@dataclass(frozen=True, slots=True)
class Variant:
    """One combination."""

    changes: Changes
    inputs_sha256: str
    """Hash of what results follow from: scenario, profiles, versions of gridpact and plug-ins."""

    def __str__(self) -> str:
        return ", ".join(f"{field} = {shown(value)}" for field, value in self.changes.items())


def read_variant(file: Path, content: Mapping[str, Any], changes: Changes) -> Scenario:
    """Read a scenario with other values for some fields.

    A name as value of `market` puts the members into that market, whatever the file says of theirs.

    Raises:
        InputError: everything that is wrong with it.
    """
    market, others = _split(changes)
    scenario = load_scenario(file, with_changes(content, others))
    return in_market(scenario, market) if market else scenario


def _split(changes: Changes) -> tuple[str, Changes]:
    """Return the market to put members into, empty to leave them, and changes of the file.

    Raises:
        InputError: there is no such market.
    """
    market = changes.get("market")
    if not isinstance(market, str):
        return "", changes
    if market not in MARKETS:
        raise InputError([Problem("market", f"{market!r} is not one of: {', '.join(MARKETS)}")])
    return market, {field: value for field, value in changes.items() if field != "market"}


def read_variants(
    file: Path, content: Mapping[str, Any], grid: Mapping[str, Sequence[object]]
) -> list[Variant]:
    """Read a scenario and its profiles with every combination of the values in `grid`.

    Args:
        file: of the scenario; files that it names lie relative to it.
        content: what it holds.
        grid: values by field.
    Raises:
        InputError: everything that is wrong, each with the values that it comes with.
    """
    if not 1 <= (size := prod(map(len, grid.values()))) <= VARIANTS_MAX:
        message = f"gives {size:,} combinations; allowed: 1 to {VARIANTS_MAX:,}; change the values"
        raise InputError([Problem("vary", message)])
    found = []
    sources: dict[str, tuple[str, ...]] = {}
    wrong: dict[Problem, list[Changes]] = {}
    for values in product(*grid.values()):
        changes = dict(zip(grid, values, strict=True))
        blamed = changes
        try:
            scenario = read_variant(file, content, changes)
            # Reading profiles takes longest, and most fields do not change them.
            blamed = {field: changes[field] for field in changes if _chooses_data(field)}
            chosen = repr(blamed)
            if chosen not in sources:
                sources[chosen] = ()
                sources[chosen] = load_profiles(scenario).sources
        except InputError as error:
            for problem in error.problems:
                wrong.setdefault(problem, []).append(blamed)
            continue
        market, others = _split(changes)
        same = {"file": with_changes(content, others), "market": market}
        found.append(Variant(changes, _hash(same, sources[chosen])))
    if wrong:
        several = {field for field, values in grid.items() if len(values) > 1}
        raise InputError([_with_values(*each, several) for each in wrong.items()])
    return found


def _chooses_data(field: str) -> bool:
    """Whether a field may decide what is read; `market` does, as some markets need no history."""
    return field.partition(".")[0].partition("[")[0] in DATA_ROOTS | {"market"}


def _hash(content: Mapping[str, Any], sources: Sequence[str]) -> str:
    plain = json.dumps(content, default=str)
    # 1 and 1.0 mean the same, and a file may list its keys in any order.
    same = json.dumps(json.loads(plain, parse_int=float), sort_keys=True)
    return hashlib.sha256(
        "\n".join((__version__, *versions(), same, *sources)).encode()
    ).hexdigest()


def _with_values(problem: Problem, runs: Sequence[Changes], several: set[str]) -> Problem:
    """Add to a problem the values that all runs with it share, unless it names their field."""
    shared = [
        f"{field} = {shown(value)}"
        for field, value in runs[0].items()
        if field in several
        and not problem.where.endswith(field)
        and all(run[field] == value for run in runs)
    ]
    with_these = f" (with {', '.join(shared)})" if shared else ""
    return Problem(problem.where, problem.message + with_these)
