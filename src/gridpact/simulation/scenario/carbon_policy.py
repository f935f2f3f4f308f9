"""The [carbon] table of a scenario file: intensities of imported, generated and supplied energy."""

from datetime import timedelta
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, shown
from gridpact.core.model import CarbonPolicy, CarbonRules
from gridpact.core.model.trace_jobs import PROVIDER_BEHAVIOURS, PROVIDERS_MAX
from gridpact.core.units import MG_PER_KWH_MAX
from gridpact.energy.carbon.io.intensity_series import IntensitySeries, read_intensity_series
from gridpact.energy.tables.calendar import midnight_s

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.energy.tables.toml_table import TableReader
    from gridpact.simulation.scenario.homes import RunDays

KEYS = ("import_mg_per_kwh", "imports", "generation_mg_per_kwh", "supplier_mg_per_kwh")
REMEDY = "give mg/kWh: 400 g/kWh is 400000"


def read_carbon(
    table: TableReader, folder: Path, *, has_network: bool, run: RunDays
) -> CarbonPolicy | None:
    """Read the [carbon] table, resolving files relative to `folder`; None if it is empty."""
    given = {key for key in (*KEYS, "validator_checks", "providers") if table.has(key)}
    if not given:
        table.finish()
        return None
    if not has_network:
        table.refuse(KEYS, "carbon tracing needs a power flow, but the scenario has no network")
    has_series = "imports" in given
    if has_series and "import_mg_per_kwh" in given:
        table.refuse(("import_mg_per_kwh",), "imports already gives this value as a time series")
    constant = (
        None if has_series else table.integer("import_mg_per_kwh", 0, MG_PER_KWH_MAX, remedy=REMEDY)
    )
    file = None
    if has_series:
        name = table.text("imports", "a CSV file with the columns start and mg_per_kwh")
        file = folder / name if name else None
        if file is not None:
            _check_file(table, file, run)
    generation = table.integer("generation_mg_per_kwh", 0, MG_PER_KWH_MAX, default=0, remedy=REMEDY)
    supplier = table.integer(
        "supplier_mg_per_kwh", 0, MG_PER_KWH_MAX, default=constant, remedy=REMEDY
    )
    checks = table.boolean("validator_checks", default=True)
    providers = _read_providers(table)
    table.finish()
    return CarbonPolicy(CarbonRules(generation, supplier), constant or 0, file, checks, providers)


def _read_providers(table: TableReader) -> tuple[str, ...]:
    allowed = f"a list of up to {PROVIDERS_MAX} of {', '.join(PROVIDER_BEHAVIOURS)}"
    providers = table.text("providers", allowed, default="", joined="\n").splitlines()
    if len(providers) > PROVIDERS_MAX or not set(providers) <= set(PROVIDER_BEHAVIOURS):
        table.problem("providers", f"{shown(providers)} is not allowed; allowed: {allowed}")
    return tuple(providers)


def import_mg_per_kwh(
    policy: CarbonPolicy, starts_s: Sequence[int], lengths_s: Sequence[int] | int = 1
) -> list[int]:
    """Return the mean carbon intensity of imports in the slots with these starts and lengths.

    Raises:
        InputError: the intensity file does not cover one of the slots.
    """
    if policy.imports is None:
        return [policy.import_mg_per_kwh] * len(starts_s)
    return read_imports(policy.imports).require_means(starts_s, lengths_s)


def read_imports(file: Path) -> IntensitySeries:
    """Read the file `imports`. In a scenario, values that seem to be grams only get a warning."""
    return read_intensity_series(file, checks_unit=False)


def _check_file(table: TableReader, file: Path, run: RunDays) -> None:
    end_s = midnight_s(run.first_day + timedelta(days=run.days), run.zone)
    try:
        read_imports(file).require_means([run.slots.start_s], end_s - run.slots.start_s)
    except InputError as error:
        for problem in error.problems:
            table.problem("imports", str(problem))
