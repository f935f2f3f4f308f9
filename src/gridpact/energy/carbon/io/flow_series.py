"""Common representation of the snapshots to trace, from files, networks or arrays.

Carbon intensities are filled in as snapshots are read: from factors per source or source kind, and
from the time series of import intensity.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.model.carbon import FlowToTrace, SourceKind
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.carbon import FACTORS
from gridpact.energy.carbon.checks import T_PER_MWH_MAX
from gridpact.energy.carbon.io.intensity_series import MG_PER_KWH_PER_T_PER_MWH

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, FlowNetwork
    from gridpact.core.model.grid import Network
    from gridpact.energy.carbon import Store
    from gridpact.energy.carbon.emissions import CoalUnit
    from gridpact.energy.carbon.io.intensity_series import IntensitySeries

KIND_NAMES = {"import": SourceKind.IMPORT, "generation": SourceKind.GENERATION}
"""Factor names that apply to all sources of a kind."""


@dataclass(frozen=True, slots=True)
class ArgumentNames:
    """How messages name the options of a command, or the arguments of a Python function."""

    option: Callable[[str], str]
    """The name of an option, from its name in Python."""
    factor: Callable[[str], str]
    """The name of a source's factor, from the source's id."""
    example: Callable[[str], str]
    """An example that gives a source 0.4 t/MWh."""


COMMAND_NAMES = ArgumentNames(
    lambda name: "--" + "-".join(name.split("_")), "--factor {}".format, "--factor {}=0.4".format
)
PYTHON_NAMES = ArgumentNames(str, "t_per_mwh[{!r}]".format, "t_per_mwh={{{!r}: 0.4}}".format)


@dataclass(frozen=True, slots=True)
class Intensities:
    """Carbon intensities given separately from the flow file."""

    factors: Mapping[str, tuple[float, float]]
    """Lower and upper bound in t/MWh, keyed by source id, `import` or `generation`.

    These override the values in a flow file.
    """
    imports: IntensitySeries | None = None
    """Time series for all imports; it overrides `factors["import"]` but not a source's factor."""
    names: ArgumentNames = COMMAND_NAMES
    unit_names: Mapping[str, str] = field(default_factory=dict)
    """The network's own name of each unit by id, for messages."""


@dataclass(frozen=True, slots=True)
class FlowSeries:
    """Snapshots of one network, read in batches."""

    network: FlowNetwork
    stores: tuple[Store, ...]
    """Storage states before the first snapshot."""
    hours: float
    """Duration of each snapshot."""
    many: bool
    """Whether the input is a time series, even of length one, rather than a single flow."""
    parts: Iterator[FlowToTrace]
    """Batches of snapshots; they can be iterated only once."""
    left_out: Sequence[str] = ()
    """Descriptions of the elements, loads and snapshots that the flows do not include. They are
    complete only after `parts` has been read."""
    grid: Network | None = None
    """The network, if the flows were solved from its nominal loads."""
    expected_snapshots: int = 0
    """Number of snapshots that complete totals need; 0 if the input cannot skip any."""
    coal_units: Mapping[str, CoalUnit] = field(default_factory=dict)
    """Running sources to which the file of a single snapshot gives a coal curve, by id."""


def fill_intensities(
    parts: Iterator[FlowToTrace],
    stores: tuple[Store, ...],
    intensities: Intensities,
    hours: float = 0.0,
) -> Iterator[FlowToTrace]:
    """Fill in the carbon intensity of every active source in each batch.

    Imports get their mean over the `hours` of each snapshot, or with 0 the value at its start.

    Raises:
        InputError: a factor matches no source, a source has no factor, or the import intensity file
            does not cover a snapshot.
    """
    length_s = to_length_s(hours)
    for part in parts:
        yield _fill_batch(part, {store.store_id for store in stores}, intensities, length_s)


def to_length_s(hours: float) -> int:
    """Return the time over which a snapshot's imports are averaged, at least one second."""
    return round(min(max(hours * SECONDS_PER_HOUR, 1), 2**32))  # The cap avoids an overflow.


def _fill_batch(
    part: FlowToTrace, store_ids: set[str], intensities: Intensities, length_s: int
) -> FlowToTrace:
    """Give each source its own factor, else that of its kind, else the value in the file."""
    network = part.flow.network
    names = intensities.names
    low, high = part.low_t_per_mwh.copy(), part.high_t_per_mwh.copy()
    factors: dict[str, tuple[FloatArray | float, FloatArray | float]] = {**intensities.factors}
    if intensities.imports is not None:
        if part.start_s is None:
            message = f"needs {names.option('at')}, the start of the snapshot; give both"
            raise InputError([Problem(names.option("imports"), message)])
        means = intensities.imports.require_means(part.start_s.tolist(), length_s)
        over_time = np.array(means) / MG_PER_KWH_PER_T_PER_MWH
        factors["import"] = over_time, over_time
    used = set()
    for column, (name, kind) in enumerate(
        zip(network.source_ids, network.source_kind.tolist(), strict=True)
    ):
        candidates = [name, *(word for word, word_kind in KIND_NAMES.items() if word_kind == kind)]
        chosen = next((word for word in candidates if word in factors), None)
        if chosen is not None and name not in store_ids:
            used.add(chosen)
            low[:, column], high[:, column] = factors[chosen]
    known = [*KIND_NAMES, *(name for name in network.source_ids if name not in store_ids)]
    problems = [
        Problem(names.factor(name), _explain_unused_factor(name, known, store_ids, intensities))
        for name in factors
        if name not in used and name not in KIND_NAMES
    ]
    missing = (part.flow.p_source_mw > 0.0) & np.isnan(low)
    for column in np.flatnonzero(missing.any(axis=0)).tolist():
        if network.source_ids[column] in store_ids:
            continue
        kind = "import" if network.source_kind[column] == SourceKind.IMPORT else "generation"
        message = f"has no intensity; give it, as in {names.example(kind)}, in t/MWh"
        problems.append(Problem(f"source {network.source_ids[column]}", message))
    if problems:
        raise InputError(problems)
    return replace(part, low_t_per_mwh=low, high_t_per_mwh=high)


def _explain_unused_factor(
    name: str, known: list[str], store_ids: set[str], intensities: Intensities
) -> str:
    if name in store_ids:
        return "names a store, which has an intensity of its own; leave it out"
    if ids := [source for source in known if intensities.unit_names.get(source) == name]:
        return f"is the name of {', '.join(ids)}; give the factor under the source's id"
    hint = closest(name, known)
    return f"names no source here{hint}; use one of: {shown(', '.join(known))}"


def parse_factor(text: str) -> tuple[str, tuple[float, float]]:
    """Parse `ID=VALUE` into a name and an interval; VALUE is t/MWh, LOW..HIGH or a technology.

    Raises:
        InputError: the syntax is wrong, the technology is unknown, or a number is out of range.

    >>> parse_factor("import=0.3..0.45")
    ('import', (0.3, 0.45))
    """
    name, sign, value = text.rpartition("=")
    where = f"--factor {text}"
    if not sign or not name:
        raise InputError([Problem(where, "is not of the form ID=VALUE; example: import=0.4")])
    if value in FACTORS:
        return name, technology_factor(value, where)
    try:
        numbers = [float(part) for part in value.split("..")]
    except ValueError:
        return name, technology_factor(value, where)
    if len(numbers) > 2:
        message = f"{shown(value)} is not allowed; allowed: VALUE or LOW..HIGH, as in 0.3..0.45"
        raise InputError([Problem(where, message)])
    return name, checked_interval(numbers[0], numbers[-1], where)


def technology_factor(name: str, where: str) -> tuple[float, float]:
    """Return a technology's direct emission factor as an interval.

    Raises:
        InputError: the technology is unknown.
    """
    if name not in FACTORS:
        message = f"{shown(name)} is neither a number nor a technology{closest(name, FACTORS)}"
        raise InputError([Problem(where, f"{message}; allowed: {', '.join(FACTORS)}")])
    direct = FACTORS[name].direct_t_per_mwh
    return direct, direct


def checked_interval(low: float, high: float, where: str) -> tuple[float, float]:
    """Validate an interval in t/MWh and return it.

    Raises:
        InputError: a bound is out of range, or `low` exceeds `high`.
    """
    if not 0.0 <= low <= high <= T_PER_MWH_MAX:
        message = f"{low:g}..{high:g} is not allowed; allowed: VALUE or LOW..HIGH from 0 to"
        raise InputError([Problem(where, f"{message} {T_PER_MWH_MAX:g} t/MWh")])
    return low, high
