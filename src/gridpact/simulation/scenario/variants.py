"""Parameter sweeps: all combinations of field overrides, validated before any of them runs."""

import hashlib
import json
import pickle
from dataclasses import dataclass
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.plugins import versions
from gridpact.core.registry import MARKETS
from gridpact.core.version import __version__
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.simulation.scenario.fields import with_changes
from gridpact.simulation.scenario.loader import DATA_ROOTS, load_scenario
from gridpact.simulation.scenario.market_settings import OWN_RULE, in_market
from gridpact.simulation.scenario.profiles import load_profiles
from gridpact.simulation.scenario.sources import list_sources

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from gridpact.core.model import Scenario

VARIANTS_MAX = 10_000
Changes = dict[str, object]
"""Override values, by the path of the scenario field."""
STRATEGY = "strategy"
"""The field of the members' strategies, which is not a key of a scenario file."""


@dataclass(frozen=True, slots=True)
class SweptFunction:
    """A market rule or the members' strategies as the value of a field."""

    label: str
    sha256: str
    """Hash of the code, and of the data that it refers to."""
    pickled: bytes

    def load(self) -> Any:
        """Return a new copy, so that no run sees the state that another has left in it."""
        return pickle.loads(self.pickled)  # noqa: S301 - written by the caller of this sweep


@dataclass(frozen=True, slots=True)
class Variant:
    """One combination of overrides."""

    changes: Changes
    inputs_sha256: str
    """Hash of all inputs: the scenario, its data files, and the gridpact and plug-in versions."""
    sources: tuple[str, ...] = ()
    """Name and hash of each data file when the sweep began."""

    def __str__(self) -> str:
        return ", ".join(_describe(field, value) for field, value in self.changes.items())


def select_functions(changes: Changes) -> dict[str, SweptFunction]:
    """Return the overrides that are functions, by field."""
    return {field: value for field, value in changes.items() if isinstance(value, SweptFunction)}


def _describe(field: str, value: object) -> str:
    return f"{field} = {value.label if isinstance(value, SweptFunction) else shown(value)}"


def read_variant(file: Path, content: Mapping[str, Any], changes: Changes) -> Scenario:
    """Read a scenario with some fields overridden.

    A market name as the value of `market` moves the members to that market, regardless of the
    file's market settings. Functions are left to the caller.

    Raises:
        InputError: the scenario is invalid; all problems are listed.
    """
    market, others = _split(changes)
    scenario = load_scenario(file, with_changes(content, others))
    return in_market(scenario, market) if market else scenario


def _split(changes: Changes) -> tuple[str, Changes]:
    """Split overrides into the target market (empty to keep it) and the file overrides.

    Raises:
        InputError: there is no such market.
    """
    changes = {k: value for k, value in changes.items() if not isinstance(value, SweptFunction)}
    market = changes.get("market")
    if not isinstance(market, str):
        return "", changes
    if market not in MARKETS:
        message = f"{market!r} is not one of: {', '.join(MARKETS)}; {OWN_RULE}"
        raise InputError([Problem("market", message)])
    return market, {field: value for field, value in changes.items() if field != "market"}


def read_variants(
    file: Path,
    content: Mapping[str, Any],
    grid: Mapping[str, Sequence[object]],
    read: Callable[[Path, Mapping[str, Any], Changes], Scenario] = read_variant,
) -> list[Variant]:
    """Read a scenario and its profiles with every combination of the values in `grid`.

    Args:
        file: the scenario file, which is the base of relative paths.
        content: the parsed content of the file.
        grid: the values to try for each field.
        read: replaces `read_variant`, to apply functions too.

    Raises:
        InputError: all problems, each with the overrides that cause it.
    """
    if not 1 <= (size := prod(map(len, grid.values()))) <= VARIANTS_MAX:
        message = f"gives {size:,} combinations; allowed: 1 to {VARIANTS_MAX:,}; change the values"
        raise InputError([Problem("vary", message)])
    variants = []
    sources: dict[str, tuple[str, ...]] = {}
    failures: dict[Problem, list[Changes]] = {}
    for values in product(*grid.values()):
        changes = dict(zip(grid, values, strict=True))
        relevant = changes
        try:
            scenario = read(file, content, changes)
            # Loading profiles is the slowest step, and most fields do not affect them.
            relevant = {field: changes[field] for field in changes if _affects_profiles(field)}
            cache_key = repr(relevant)
            if cache_key not in sources:
                sources[cache_key] = ()
                sources[cache_key] = load_profiles(scenario).sources
        except InputError as error:
            for problem in error.problems:
                failures.setdefault(problem, []).append(relevant)
            continue
        market, others = _split(changes)
        inputs = {"file": with_changes(content, others), "market": market}
        inputs |= {f"{k}()": value.sha256 for k, value in select_functions(changes).items()}
        files = list_sources(scenario, sources[cache_key])
        variants.append(Variant(changes, _hash(inputs, files), files))
    if failures:
        swept = {field for field, values in grid.items() if len(values) > 1}
        raise InputError([_with_values(*failure, swept) for failure in failures.items()])
    return variants


def _affects_profiles(field: str) -> bool:
    """Return whether a field affects the profiles; `market` does, as some need no history."""
    return field.partition(".")[0].partition("[")[0] in DATA_ROOTS | {"market"}


def _hash(content: Mapping[str, Any], sources: Sequence[str]) -> str:
    plain = json.dumps(content, default=str)
    # Normalize, so that 1 equals 1.0 and the order of keys does not matter.
    canonical = json.dumps(json.loads(plain, parse_int=float), sort_keys=True)
    parts = (__version__, f"rules {RULES_VERSION}", *versions(), canonical, *sources)
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()


def _with_values(problem: Problem, runs: Sequence[Changes], several: set[str]) -> Problem:
    """Append to a problem's message the other swept values that all failing variants share."""
    shared = [
        _describe(field, value)
        for field, value in runs[0].items()
        if field in several
        and not problem.where.endswith(field)
        and all(run[field] == value for run in runs)
    ]
    with_these = f" (with {', '.join(shared)})" if shared else ""
    return Problem(problem.where, problem.message + with_these)
