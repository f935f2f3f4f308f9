"""Benchmark of carbon tracing on radial 10 kV networks against sparse LU and dense solvers.

The synthetic flows balance exactly: each line's loss is proportional to the square of the power at
one end, and power is summed from the last bus to the feeder head. Every fifth bus has a plant. Load
and irradiance vary by bus and hour, so some flows reverse in every daylight hour. Times are CPU
times, because everything runs on one core.
"""

import importlib.util
import multiprocessing
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from time import process_time

import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.jit import force_path, kernel
from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.quantize import FloatArray, IntArray
from gridpact.energy.carbon import Tracer
from gridpact.lab.benches.timer import processor_ms
from gridpact.lab.resource_usage import peak_memory_mb

SIZES = (100, 1_000, 10_000)
YEAR_H = 8_760
AT_ONCE = 24
"""Number of snapshots per batch: one day."""
PLANT_EVERY = 5
REACH = 50
"""Number of preceding buses from which each bus's parent is drawn at random."""
LOSS_PER_MW = 0.25
"""Loss in MW of a line that carries 1 MW, times the number of buses.

It is divided by the number of buses, because a longer feeder has shorter lines.
"""
DENSE_BUSES_MAX = 1_000
SAME = 1e-9
"""Tolerance between our carbon intensities and the reference solvers', in t/MWh."""
NOON = 12


@dataclass(frozen=True, slots=True)
class Feeder:
    """A radial network with the load and PV parameters from which its flows are generated."""

    network: FlowNetwork
    parent: IntArray
    mean_load_mw: FloatArray
    peak_sun_mw: FloatArray
    seed: int

    def part(self, first_h: int, hours: int) -> tuple[SolvedFlow, FloatArray]:
        """Return the power flows of some hours, and the carbon intensity of each source."""
        rng = np.random.default_rng((self.seed, first_h))
        hour = np.arange(first_h, first_h + hours)
        sun = np.clip(np.sin(np.pi * (hour % 24 - 6) / 12), 0.0, None)[:, None]
        load = self.mean_load_mw * rng.uniform(0.3, 1.7, (hours, len(self.parent)))
        plants = len(self.peak_sun_mw)
        generation = self.peak_sun_mw * sun * rng.uniform(0.2, 1.0, (hours, plants))
        net = load.copy()
        net[:, self.network.source_bus[1:]] -= generation
        p_from, p_to, head = _flows(net, self.parent)
        source = np.column_stack([np.clip(head, 0.0, None), generation])
        load[:, 0] += np.clip(-head, 0.0, None)
        t_per_mwh = np.zeros_like(source)
        t_per_mwh[:, 0] = 0.4 + 0.2 * np.cos(2 * np.pi * hour / 24)
        t_per_mwh[:, 1:] = rng.uniform(0.0, 0.05, plants)
        return SolvedFlow(self.network, source, load, p_from, p_to), t_per_mwh

    def parts(self, hours: int) -> Iterator[tuple[SolvedFlow, FloatArray]]:
        """Yield the flow of many hours, a day at a time."""
        for first in range(0, hours, AT_ONCE):
            yield self.part(first, min(AT_ONCE, hours - first))


def feeder(buses: int, seed: int = 1) -> Feeder:
    """Make a tree of `buses` buses with its external grid at bus 0."""
    rng = np.random.default_rng(seed)
    number = np.arange(1, buses)
    parent = np.concatenate(
        [[0], number - 1 - (rng.random(buses - 1) * np.minimum(number, REACH)).astype(np.int64)]
    )
    plant_bus = np.arange(PLANT_EVERY - 1, buses, PLANT_EVERY)
    bus_ids = tuple(f"bus-{i}" for i in range(buses))
    kinds = [SourceKind.IMPORT, *([SourceKind.GENERATION] * len(plant_bus))]
    network = FlowNetwork(
        bus_ids=bus_ids,
        branch_ids=tuple(f"line-{i}" for i in range(1, buses)),
        from_bus=parent[1:].copy(),
        to_bus=number,
        source_ids=("grid", *(f"plant-{i}" for i in plant_bus)),
        source_bus=np.concatenate([[0], plant_bus]),
        source_kind=np.array(kinds, dtype=np.int64),
        load_ids=bus_ids,
        load_bus=np.arange(buses),
        load_kind=np.full(buses, int(LoadKind.CONSUMPTION)),
    )
    mean = 10.0 / buses * rng.uniform(0.2, 1.8, buses)
    return Feeder(network, parent, mean, 40.0 / buses * np.ones(len(plant_bus)), seed)


@kernel()
def _flows(net_mw: FloatArray, parent: IntArray) -> tuple[FloatArray, FloatArray, FloatArray]:
    """Return the power into each line at both ends, and the demand at the first bus."""
    hours, buses = net_mw.shape
    p_from, p_to = np.empty((hours, buses - 1)), np.empty((hours, buses - 1))
    needed = net_mw.copy()
    loss = LOSS_PER_MW / buses
    for t in range(hours):
        for i in range(buses - 1, 0, -1):
            out = needed[t, i]
            back = out + loss * out * out
            p_to[t, i - 1], p_from[t, i - 1] = -out, back
            needed[t, parent[i]] += back
    return p_from, p_to, needed[:, 0].copy()


def bench_tracing(
    sizes: tuple[int, ...] = SIZES, year_h: int = YEAR_H
) -> dict[str, dict[str, float | int]]:
    """Time one snapshot at several sizes against solvers, then a year at the largest size.

    Args:
        sizes: numbers of buses.
        year_h: snapshots of the year; use fewer for a quick run.

    Returns:
        For each size, `ours_ms` (intensities of all buses, per snapshot), `checked_ms` (with all
        checks and branches), `shares_ms` (all sources), `turned` (flow reversals per hour), the
        times of the installed solvers and the largest difference from them. For the year, the
        seconds for intensities alone and for the full trace, and the memory at two run lengths.
    """
    results = {f"{buses:,} buses": _figures(feeder(buses)) for buses in sizes}
    short, whole = _stream_in_subprocess(sizes[-1], 100), _stream_in_subprocess(sizes[-1], year_h)
    results[f"{year_h:,} snapshots of {sizes[-1]:,} buses"] = {
        "ours_s": whole["ours_s"],
        "checked_s": whole["checked_s"],
        "memory_100_mb": short["memory_mb"],
        "memory_mb": whole["memory_mb"],
    }
    return results


@force_path(compiled=True)
def _figures(tree: Feeder) -> dict[str, float | int]:
    flow, t_per_mwh = tree.part(0, AT_ONCE)
    tracer = Tracer(tree.network)
    ours_ms, ours = processor_ms(lambda: tracer.bus_intensity(flow, t_per_mwh))
    directions = np.sign(flow.p_from_mw)
    figures: dict[str, float | int] = {
        "buses": len(tree.parent),
        "sources": len(tree.network.source_ids),
        "turned": int(np.count_nonzero(directions[1:] != directions[:-1]) / (AT_ONCE - 1)),
        "ours_ms": ours_ms / AT_ONCE,
        "checked_ms": processor_ms(lambda: tracer.trace(flow, t_per_mwh))[0] / AT_ONCE,
        "shares_ms": processor_ms(lambda: list(tracer.shares(flow, NOON)))[0],
    }
    if importlib.util.find_spec("scipy") is not None:
        figures |= _by_solvers(flow, t_per_mwh[NOON], ours[NOON], figures["ours_ms"])
    return figures


def _by_solvers(
    flow: SolvedFlow, t_per_mwh: FloatArray, ours: FloatArray, ours_ms: float
) -> dict[str, float | int]:
    """Time carbon tracing by sparse LU and, for small networks, by a dense solver."""
    from scipy.sparse.linalg import splu

    from gridpact.energy.carbon.masking.problem import problem_of

    problem = problem_of(flow, NOON)
    carbon = problem.right @ t_per_mwh
    sparse_ms, solved = processor_ms(lambda: splu(problem.matrix).solve(carbon))
    intensity = solved[: len(ours)] / problem.through_mw[: len(ours)]
    apart = float(np.nanmax(np.abs(intensity - ours)))
    invariant(apart < SAME, f"traced intensities differ from the solver's by {apart} t/MWh")
    metrics = {
        "sparse_lu_ms": sparse_ms,
        "sparse_lu_ratio": sparse_ms / ours_ms,
        "difference": apart,
    }
    if len(ours) <= DENSE_BUSES_MAX:
        with _one_thread():
            dense_ms, _ = processor_ms(lambda: np.linalg.solve(problem.matrix.toarray(), carbon))
        metrics |= {"dense_ms": dense_ms, "dense_ratio": dense_ms / ours_ms}
    return metrics


def _one_thread() -> AbstractContextManager[object]:
    """Limit a dense solve to one thread if possible, because more threads are slower here."""
    if importlib.util.find_spec("threadpoolctl") is None:
        return nullcontext()
    from threadpoolctl import threadpool_limits

    limits: AbstractContextManager[object] = threadpool_limits(1)
    return limits


def _stream_in_subprocess(buses: int, hours: int) -> dict[str, float]:
    """Trace a stream of hours in a process of its own, so that its memory can be measured."""
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        return pool.apply(_stream, (buses, hours))


@force_path(compiled=True)
def _stream(buses: int, hours: int) -> dict[str, float]:
    tree = feeder(buses)
    tracer = Tracer(tree.network)
    tracer.trace(*tree.part(0, 1))
    ours_s = checked_s = 0.0
    for flow, t_per_mwh in tree.parts(hours):
        started = process_time()
        tracer.bus_intensity(flow, t_per_mwh)
        between = process_time()
        tracer.trace(flow, t_per_mwh)
        ours_s += between - started
        checked_s += process_time() - between
    return {"ours_s": ours_s, "checked_s": checked_s, "memory_mb": peak_memory_mb()}
