"""`gridpact.outsource`: carbon tracing by untrusted providers, shared with `market outsource`.

The simulation is imported on use, because it needs the extra `outsourcing`.
"""

import warnings
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from itertools import islice
from numbers import Integral
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import msgspec
import numpy as np
import polars as pl

from gridpact.apps.api.tracing import Factor, load_series
from gridpact.apps.api.units import convert_units
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem, install
from gridpact.core.model.carbon import FloatArray, SolvedFlow
from gridpact.core.model.trace_jobs import (
    PROVIDER_BEHAVIOURS,
    PROVIDERS_MAX,
    SUBSTATIONS_MAX,
    TraceMode,
)
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.energy.carbon.checks import check_flow, check_intensity
from gridpact.energy.carbon.io.flow_series import PYTHON_NAMES, ArgumentNames, FlowSeries
from gridpact.energy.carbon.series import trace_series

if TYPE_CHECKING:
    from gridpact.simulation.outsourcing.jobs import Hosts, OutsourcedRun
    from gridpact.simulation.outsourcing.packages import Part

MODES = {"double": TraceMode.DOUBLE, "residual": TraceMode.RESIDUAL}
AMOUNT_MAX = 1_000_000
"""Highest fee or cost, in currency."""


@dataclass(frozen=True, slots=True)
class JobOptions:
    """The options of a job as the user gave them, with money in whole currency units."""

    providers: Sequence[str]
    """Behaviour of each provider."""
    mode: str
    fee: int
    centre_cost: int
    hosts: Hosts
    substations: int = 2
    timeout_s: float = 30.0
    seed: int = 1


def outsource(
    flow: str | Path | Mapping[str, Any] | SolvedFlow,
    t_per_mwh: FloatArray | Sequence[float] | Mapping[str, Factor] | None = None,
    *,
    providers: Sequence[str] = ("honest",) * 3,
    mode: Literal["double", "residual"] = "double",
    fee: int = 1,
    centre_cost: int = 5,
) -> dict[str, pl.DataFrame]:
    """Let untrusted providers trace the carbon of one snapshot, and arbitrate their results.

    Each provider is a local process that solves masked equations and evaluates masked coal curves.
    The job runs on a temporary ledger; `gridpact market outsource` keeps its ledger for an audit.
    Both need the extra `outsourcing`. A warning names each element of a network that the flow
    leaves out.

    Args:
        flow: one snapshot, as for `trace`: a solved-flow file, a dictionary of its tables, a
            network in a file or from pandapower, or a `SolvedFlow` whose arrays have one row.
        t_per_mwh: emission factors, as for `trace`, but no intervals.
        providers: the behaviour of each provider; they are named `cloud-1`, `cloud-2` and so on. A
            provider is `honest`, or returns `zeros`, a result that is `scaled` up by 10 %, or one
            in `single` precision. A `silent` one never answers, and is awaited for 30 seconds.
        mode: `double` compares the results of two providers, and `residual` substitutes the result
            of one into the equations.
        fee: the fee for a correct result, in whole currency units.
        centre_cost: the cost of a computation in the grid operator's own data centre, which decides
            if the providers do not; in whole currency units.
    Returns:
        three tables by name. `runs` has a row for each computation: its number `run`, its
        `provider`, whether its result is `right` (null without an answer), and whether that result
        `stands` as the job's. `accounts` has a row for each `account`: the money that it `gained`,
        which is negative if it paid, its `strikes` for wrong results, and whether it is
        `blacklisted`. Payments to the data centre go to the operator's account, `grid-company`.
        `loads` has a row for each `bus`, with the carbon of all its loads in `t_per_h`.
    Raises:
        InputError: the flow or the arguments are invalid; lists all problems.
        TracingError: power circulates in a loop that no source feeds.
        SolveError: the power flow of a network has no solution.

    >>> import gridpact
    >>> providers = ["honest", "zeros", "honest"]
    >>> job = gridpact.outsource("flow.json", providers=providers)  # doctest: +SKIP
    >>> job["accounts"].filter("blacklisted")  # doctest: +SKIP

    Source: [SUN23], sections 4.1 and 4.3. Ours: the masks, the fees and the residual check.
    """
    try:
        from gridpact.simulation.outsourcing.jobs import ONE_CHAIN
    except ImportError as error:
        message = f"needs {error.name}; {install('outsourcing')}"
        raise InputError([Problem("outsource", message)]) from error

    options = JobOptions(providers, mode, fee, centre_cost, ONE_CHAIN)
    problems = find_problems(options, PYTHON_NAMES)
    try:
        series = load_series(flow, t_per_mwh)
        if series.many:
            message = "is a series of snapshots, but a job traces one; pass a single snapshot"
            raise InputError([Problem("flow", message)])
        network = build_network(series)
    except InputError as error:
        raise InputError([*error.problems, *problems]) from error
    if problems:
        raise InputError(problems)
    for element in series.left_out:
        warnings.warn(f"left out: {element}", stacklevel=2)
    # Each substation needs a bus of its own.
    options = replace(options, substations=min(options.substations, len(network.buses)))
    with scratch_folder("outsource") as folder:
        outcome = run_job(network, options, folder)
        loads = _read_loads(outcome, network.buses)
    job = encode_job(options, outcome)
    return {
        "runs": pl.DataFrame(job["runs"]).drop("result"),
        "accounts": convert_units(pl.DataFrame(job["accounts"])),
        "loads": loads,
    }


def find_problems(options: JobOptions, names: ArgumentNames) -> list[Problem]:
    """Return all problems of a job's options."""
    from gridpact.node.engine.identity import EMBEDDED

    hosts = options.hosts
    engines = (EMBEDDED, *REPLICA_ENGINES)
    problems = []
    choices: list[tuple[str, object, Collection[str]]] = []
    counts: list[tuple[str, object, int, int]] = []
    if _is_list(options.providers):
        behaviours = islice(options.providers, PROVIDERS_MAX)
        choices += [("providers", name, PROVIDER_BEHAVIOURS) for name in behaviours]
        counts.append(("providers", len(options.providers), 1, PROVIDERS_MAX))
    else:
        message = f"{options.providers!r} is not a list; pass one such as ['honest', 'zeros']"
        problems.append(Problem(names.option("providers"), message))
    choices += [("engine", hosts.engine, engines), ("mode", options.mode, MODES)]
    if hosts.child_engine is not None:
        choices.append(("child_engine", hosts.child_engine, engines))
    problems += [
        Problem(names.option(option), f"{value!r} is not one of: {', '.join(known)}")
        for option, value, known in choices
        if not isinstance(value, str) or value not in known
    ]
    if hosts.child_engine is not None and not hosts.slaves:
        message = f"there are no child chains to run on {hosts.child_engine!r}; add --chains"
        problems.append(Problem(names.option("child_engine"), message))
    for option, number, low, high in (
        *counts,
        ("substations", options.substations, 1, SUBSTATIONS_MAX),
        ("fee", options.fee, 0, AMOUNT_MAX),
        ("centre_cost", options.centre_cost, 0, AMOUNT_MAX),
    ):
        if isinstance(number, bool) or not isinstance(number, Integral):
            message = f"{number!r} is not an integer; pass one in {low}..{high}"
            problems.append(Problem(names.option(option), message))
        elif not low <= int(number) <= high:
            problems.append(Problem(names.option(option), f"{number} is not in {low}..{high}"))
    if not 0.1 <= options.timeout_s <= 3_600:
        problems.append(
            Problem(names.option("timeout"), f"{options.timeout_s} is not in 0.1..3600")
        )
    return problems


def _is_list(value: object) -> bool:
    """Return whether a value has items in an order, as lists and arrays do, and is no text."""
    return isinstance(value, Collection) and not isinstance(
        value, str | bytes | Mapping | AbstractSet
    )


def build_network(series: FlowSeries) -> Part:
    """Return the network of a single snapshot, with each active source's intensity or curve.

    Raises:
        InputError: the flow is invalid, or an intensity is not one valid number.
    """
    from gridpact.simulation.outsourcing.packages import GridPart, part_of_flow

    part = next(series.parts)
    flow = part.flow
    check_flow(flow)
    lows, highs = part.low_t_per_mwh, part.high_t_per_mwh
    if series.stores:
        # A storage unit's intensity follows from its content, which only tracing checks and reads.
        traced = next(trace_series(series.network, [part], series.stores, series.hours))
        lows, highs = traced.low.source_t_per_mwh, traced.high.source_t_per_mwh
    check_intensity(flow, lows)
    # Packages name buses by their ids, so two buses with one id would become one.
    problems = [
        Problem(f"bus {bus}", f"occurs {count} times; give each bus its own id")
        for bus, count in Counter(map(str, flow.network.bus_ids)).items()
        if count > 1
    ]
    sources = flow.network.source_ids
    columns = (column[0].tolist() for column in (flow.p_source_mw, lows, highs))
    numbers = []
    coal_units = {}
    for source, p_mw, low, high in zip(sources, *columns, strict=True):
        if p_mw > 0.0 and low != high:
            problems.append(Problem(f"source {source}", f"{low}..{high} t/MWh; give one number"))
        numbers.append(low if p_mw > 0.0 else 0.0)
        if unit := series.coal_units.get(source):
            curve, gross_mw = unit
            # The intensity differs if a factor, such as `--factor G2=coal`, replaces the curve.
            if p_mw > 0.0 and low == curve.t_per_mwh(np.array(gross_mw)):
                coal_units[source] = unit
    if problems:
        raise InputError(problems)
    if series.grid is None:
        return part_of_flow(flow, numbers, coal_units)
    return GridPart(series.grid, dict(zip(sources, numbers, strict=True)))


def run_job(network: Part, options: JobOptions, folder: Path) -> OutsourcedRun:
    """Run a job with valid options on a new ledger in `folder`."""
    from gridpact.lab.faulty_providers import command_of
    from gridpact.simulation.outsourcing.jobs import JobTerms, outsource_on_ledger

    terms = JobTerms(
        MODES[options.mode],
        int(options.fee) * NANO_PER_CURRENCY,  # The ledger cannot encode a numpy integer.
        int(options.centre_cost) * NANO_PER_CURRENCY,
        options.timeout_s,
    )
    commands = [command_of(behaviour) for behaviour in options.providers]
    return outsource_on_ledger(
        network, commands, options.substations, folder, terms, options.seed, options.hosts
    )


def _read_loads(outcome: OutsourcedRun, buses: Sequence[str]) -> pl.DataFrame:
    """Return the carbon of the loads as the job published it, in the order of `buses`."""
    from gridpact.simulation.outsourcing.jobs import RATES, RatesFile

    rates = dict(msgspec.json.decode((outcome.folder / RATES).read_bytes(), type=RatesFile).loads)
    # Buses joined by switches are merged in the flow, under one of their ids.
    rows = [(bus, rates[bus]) for bus in buses if bus in rates]
    return pl.DataFrame(rows, schema={"bus": pl.String, "t_per_h": pl.Float64}, orient="row")


def encode_job(options: JobOptions, outcome: OutsourcedRun) -> dict[str, Any]:
    """Return a job's result as plain values, with the keys of the command's `--json`."""
    job = outcome.job
    names = job.terms.providers
    return {
        "job": outcome.key,
        "providers": dict(zip(names, options.providers, strict=True)),
        "steps": [
            {
                "phase": step.phase,
                "state": step.state.name.lower(),
                "waits_for": step.need.name.lower(),
            }
            for step in outcome.steps
        ],
        "runs": [
            {
                "run": index,
                "provider": run.provider,
                "result": run.result.hex() or None,
                "right": outcome.right[index],
                "stands": index == job.stands,
            }
            for index, run in enumerate(job.runs)
        ],
        "payments": [
            {"payer": payment.payer, "payee": payment.payee, "amount_nano": payment.amount_nano}
            for payment in job.payments
        ],
        "accounts": [
            {
                "account": name,
                "gained_nano": gain_nano,
                "strikes": job.strikes.count(name),
                "blacklisted": name in outcome.standings
                and outcome.standings[name].back_in_cycle > 0,
            }
            for name, gain_nano in outcome.gained_nano.items()
        ],
        "sum_of_accounts_nano": outcome.residual_nano,
        "load_t_per_h": outcome.load_t_per_h,
        "loss_t_per_h": outcome.loss_t_per_h,
        "rates_hash": job.rates.hex() or None,
        "folder": str(outcome.folder),
        "chains": sorted(map(str, outcome.folder.glob("chains/*"))),
    }
