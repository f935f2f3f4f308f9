"""`gridpact.sweep` and `sweep_gains`: run a scenario over a grid of values, in parallel."""

import traceback
import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import CancelledError
from concurrent.futures.process import BrokenProcessPool
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import islice
from numbers import Number
from pathlib import Path
from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.apps.api.functions import add_functions
from gridpact.apps.api.runs import study_scenario
from gridpact.apps.api.sweep_functions import pack_functions
from gridpact.apps.api.sweep_results import (
    SweepGains,
    collect_gains,
    write_gains,
)
from gridpact.apps.api.sweep_table import FILE, FinishedRun, SweepTable, lock_folder, tabulate_run
from gridpact.apps.api.sweep_warnings import (
    describe_unsolved_runs,
    describe_violations,
    list_setting_warnings,
)
from gridpact.apps.api.version_notice import note_old_version
from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import (
    GridpactError,
    InputError,
    Problem,
    SettingWarning,
    describe_missing_package,
)
from gridpact.core.user_functions import UserFunctionError
from gridpact.energy.tables.toml_file import read_toml
from gridpact.node.runtime.forked_workers import has_forks, map_on_forks
from gridpact.simulation.scenario import scenario_file
from gridpact.simulation.scenario.dictionary import DICTIONARY, convert_dictionary
from gridpact.simulation.scenario.variants import (
    STRATEGY,
    VARIANTS_MAX,
    Changes,
    Variant,
    read_variant,
    read_variants,
    select_functions,
)
from gridpact.simulation.study import run_study
from gridpact.simulation.study.physics import PhysicsCache

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

JOBS_MAX = 1024
"""Maximum number of processes that a sweep starts on this computer."""
CONNECT_S = 10
"""Timeout for connecting to a Dask scheduler."""
FILE_CHANGED = (
    "differs from the file with which the sweep began; "
    "restore it to resume, or start again in another folder"
)
RunOrProblems = FinishedRun | list[Problem]
"""The results of a run, or the problems that prevented it."""

_PHYSICS: PhysicsCache = {}
"""Power flows and carbon that the runs in this process share."""


def sweep(
    scenario: str | Path | Mapping[str, Any],
    vary: Mapping[str, Iterable[object]],
    *,
    out: str | Path | None = None,
    jobs: int = -1,
    dask: str | None = None,
    progress: Callable[[int, int], None] | None = None,
) -> pl.DataFrame:
    """Run a scenario with every combination of values, and return a row for each run.

    All combinations are validated before the first is run. The runs write no ledger; the column
    `engine` says whether one was computed on arrays or on the slower engine `memory`.

    Args:
        scenario: a TOML file, its folder, or a dictionary with the same keys.
        vary: values by field, such as `{"tariff.retail": [0.3, 0.35], "seed": range(1, 6)}`.
            `market` takes names and functions, and `strategy` the same values as in `run`.
        out: folder for `runs.parquet`, which is updated after each run. Runs that it already
            contains are skipped.
        jobs: number of parallel runs; -1 uses all cores.
        dask: address of a Dask scheduler to run on instead of this computer.
        progress: called with (finished runs, total runs).

    Raises:
        InputError: the scenario, its data or the values are invalid, or a function failed; lists
            all problems.
        StoreError: writing failed; finished runs are kept.

    Warns:
        SettingWarning: a setting had no effect, a member's bids were rejected, a microgrid missed
            its storage target, firm settlement gave a gain without trade, or a run violated a limit
            of the grid.
    """
    with _run_sweep(scenario, vary, out, jobs, dask, progress) as (table, _, _):
        return table.frame


def sweep_gains(
    scenario: str | Path | Mapping[str, Any],
    vary: Mapping[str, Iterable[object]],
    *,
    out: str | Path | None = None,
    jobs: int = -1,
    dask: str | None = None,
    progress: Callable[[int, int], None] | None = None,
) -> SweepGains:
    """Run a sweep, and return the gains by member, by group, and as means over the seeds.

    The arguments and errors are those of `sweep`. With `out`, the folder also receives each table
    of the result as a Parquet file, and a page with charts, `index.html`.
    """
    with _run_sweep(scenario, vary, out, jobs, dask, progress) as (table, name, currency):
        gains = collect_gains(table, name, currency)
        if out is not None:
            write_gains(gains, Path(out))
        return gains


@contextmanager
def _run_sweep(
    scenario: str | Path | Mapping[str, Any],
    vary: Mapping[str, Iterable[object]],
    out: str | Path | None,
    jobs: int,
    dask: str | None,
    progress: Callable[[int, int], None] | None,
) -> Iterator[tuple[SweepTable, str, str]]:
    """Finish all runs, and yield them with name and currency while the folder is locked."""
    check_types(scenario=(scenario, PATH | Mapping))
    check_types(vary=(vary, Mapping), out=(out, PATH | None), jobs=(jobs, Number))
    for field, values in vary.items():
        check_types(vary=(field, str), **{f"vary[{field!r}]": (values, Iterable)})
    check_types(dask=(dask or None, str | None))
    if progress and not callable(progress):
        raise InputError([Problem("progress", f"{progress!r} is not a function; pass one")])
    if jobs != -1 and not 1 <= jobs <= JOBS_MAX:
        message = f"{jobs} is not allowed; allowed: 1 to {JOBS_MAX}, or -1"
        raise InputError([Problem("jobs", message)])
    grid = {field: pack_functions(field, _distinct(values)) for field, values in vary.items()}
    folder = None if out is None else Path(out)
    with ExitStack() as stack:
        # Paths are absolute, because workers can have other working directories.
        if isinstance(scenario, Mapping):
            file = Path.cwd() / DICTIONARY
            content = convert_dictionary(scenario)
        else:
            file = scenario_file(scenario).resolve()
            content = read_toml(file)
        variants = read_variants(file, content, grid, _read_scenario)
        if "version" not in grid:
            note_old_version(content["version"], content.get("name", ""))
        if folder is not None:
            stack.enter_context(lock_folder(folder))
        table = SweepTable(None if folder is None else folder / FILE, list(grid))
        missing = table.missing(variants)
        _require_same_inputs(file, content, table.list_other_runs(variants), out)
        problems: list[Problem] = []
        emit = progress or (lambda *_: None)
        emit(done := len(variants) - len(missing), len(variants))
        if dask and missing:
            outcomes = _run_on_cluster(file, content, missing, dask)
        else:
            outcomes = _run_here(file, content, missing, jobs)
        for outcome in outcomes:
            if isinstance(outcome, list):
                problems += outcome
                if any(problem.message == FILE_CHANGED for problem in outcome):
                    break  # The remaining runs would be discarded too.
                continue
            table.add(outcome)
            emit(done := done + 1, len(variants))
        if problems:
            raise InputError(problems)
        currency = "currency units" if "currency" in vary else content["currency"]
        yield table, content.get("name", "scenario"), currency
    # Warn last, so that the results are saved even if warnings are errors.
    notes = list_setting_warnings(table.frame, table.fields, currency)
    notes += [describe_unsolved_runs(table.frame), describe_violations(table.frame)]
    for warning in filter(None, notes):
        warnings.warn(warning, SettingWarning, stacklevel=4)


def _read_scenario(file: Path, content: Mapping[str, Any], changes: Changes) -> Scenario:
    """Read a variant's scenario, and add new copies of its functions."""
    scenario = read_variant(file, content, changes)
    if functions := {field: value.load() for field, value in select_functions(changes).items()}:
        return add_functions(scenario, functions.get("market"), functions.get(STRATEGY), None)
    return scenario


def _require_same_inputs(
    file: Path, content: Mapping[str, Any], runs: Iterable[Variant], out: str | Path | None
) -> None:
    """Raise InputError if a stored run would now read other data or call another function."""
    for run in runs:
        try:
            (present,) = read_variants(file, content, {k: [v] for k, v in run.changes.items()})
        except InputError:  # Its file is gone or invalid, so no newer result contradicts the run.
            continue
        if present.inputs_sha256 != run.inputs_sha256:
            text = f"the data or a function of its run with {run} have changed; name another folder"
            raise InputError([Problem(str(out), text)])


def _distinct(values: Iterable[object]) -> list[object]:
    """Return the distinct values, reading only enough of an iterable to detect too many."""
    if isinstance(values, str):
        return [values]
    # Convert numpy scalars, because the scenario reader does not accept them as integers.
    plain = (getattr(value, "item", lambda value=value: value)() for value in values)
    # Arithmetic such as 3 * 0.05 leaves noise in the last digits, which prices may not have.
    rounded = (float(f"{value:.14g}") if isinstance(value, float) else value for value in plain)
    first = islice(rounded, VARIANTS_MAX + 1)
    # Callable objects with different parameters can have the same text.
    return list({id(value) if callable(value) else repr(value): value for value in first}.values())


def _run_here(
    file: Path, content: Mapping[str, Any], variants: Sequence[Variant], jobs: int
) -> Iterator[RunOrProblems]:
    """Run the variants in local processes and yield each outcome as it finishes.

    Raises:
        GridpactError: a process was killed.
    """
    try:
        if has_forks():
            yield from map_on_forks(partial(_run_one, file, content), variants)
        else:
            from joblib import Parallel, delayed, effective_n_jobs

            # Starting a process takes longer than a small run, so start none that would stay idle.
            jobs = max(1, min(effective_n_jobs(jobs), len(variants)))
            # Batching would delay the results of short runs, so dispatch them one at a time.
            parallel = Parallel(n_jobs=jobs, batch_size=1, return_as="generator_unordered")
            yield from parallel(delayed(_run_one)(file, content, variant) for variant in variants)
    except BrokenProcessPool as error:
        message = "a process was killed, most likely because memory ran out; finished runs are kept"
        raise GridpactError(f"{message}: continue with fewer --jobs") from error


def _run_on_cluster(
    file: Path, content: Mapping[str, Any], variants: Sequence[Variant], address: str
) -> Iterator[RunOrProblems]:
    """Run the variants on a Dask cluster and yield each outcome as it finishes.

    joblib's Dask backend is not used because it hangs on a run that kills its workers.

    Raises:
        InputError: no scheduler responds at the address.
        GridpactError: the connection to the scheduler was lost.
    """
    from distributed import Client, KilledWorker, as_completed

    try:
        client = Client(address, timeout=CONNECT_S)  # type: ignore[no-untyped-call]
    except (OSError, ValueError) as error:
        message = f"no scheduler answers: {error}; start one with `dask scheduler`"
        raise InputError([Problem(f"dask {address}", message)]) from error
    with client:
        begun = client.map(partial(_run_one, file, content), variants, pure=False)
        runs = dict(zip(begun, variants, strict=True))
        for future in as_completed(begun):  # type: ignore[no-untyped-call]
            try:
                yield future.result()
            except KilledWorker:
                message = (
                    "the workers died during this run, most likely because memory ran out; "
                    "give them more memory"
                )
                yield [Problem(str(runs[future]), message)]
            except CancelledError as error:
                message = f"{address}: the scheduler was lost; finished runs are kept"
                raise GridpactError(message) from error


def _run_one(file: Path, content: Mapping[str, Any], variant: Variant) -> RunOrProblems:
    """Run one variant; problems are returned because these errors cannot cross processes."""
    try:
        scenario = _read_scenario(file, content, variant.changes)
        # A plug-in's exception ends the sweep, while a swept function's fails only its own runs.
        compute = run_study if select_functions(variant.changes) else study_scenario
        study = compute(scenario, _PHYSICS)
        # Each run reads the files again, but its row carries the hash from the start of the sweep.
        if changed := set(study.sources) ^ set(variant.sources):
            names = sorted({source.rpartition(" ")[0] for source in changed})
            return [Problem(name, FILE_CHANGED) for name in names]
        return tabulate_run(variant, study)
    except InputError as error:
        return [
            Problem(f"{variant}: {problem.where}", problem.message) for problem in error.problems
        ]
    except UserFunctionError as error:
        frames = traceback.extract_tb(error.original.__traceback__)
        line = f" in line {frames[-1].lineno} of {frames[-1].filename}" if frames else ""
        return [Problem(str(variant), f"{error.original!r}{line}. {error.explanation}")]
    except ModuleNotFoundError as error:
        if not describe_missing_package(error):
            raise
        return [Problem(str(variant), f"needs {describe_missing_package(error)}")]
