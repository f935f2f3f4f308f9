"""Benchmark of outsourced tracing: masking, provider and verification costs against local solving.

The flows are those of `lab bench tracing` at noon; each case is one snapshot, decomposed by source.
Times are CPU times, except for the multi-process job, which is wall-clock.
"""

import asyncio
import secrets
from collections.abc import Callable
from time import perf_counter
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.jit import force_path
from gridpact.energy.carbon import Tracer
from gridpact.energy.carbon.masking import (
    dense_mask,
    diagonal_mask,
    is_right,
    mask_problem,
    problem_of,
    solve_masked,
    sparse_mask,
    unmask_solution,
)
from gridpact.energy.carbon.masking.checks import difference, is_conserved
from gridpact.energy.carbon.masking.curves import MaskedCurves
from gridpact.energy.carbon.masking.masks import Bits, Mask
from gridpact.energy.carbon.masking.problem import Problem
from gridpact.energy.carbon.masking.provider import solve_clear
from gridpact.lab.benches.timer import processor_ms
from gridpact.lab.benches.tracing import NOON, feeder
from gridpact.ledger.settlement.provider_reputation import Standings
from gridpact.simulation.outsourcing.providers import Provider, outsource
from gridpact.simulation.outsourcing.providers.protocol import encode_frame, result_of, task_of

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, SolvedFlow

SIZES = (100, 1_000)
FAMILIES: dict[str, Callable[[Problem, Bits], Mask]] = {
    "diagonal": diagonal_mask,
    "sparse": sparse_mask,
    "dense": dense_mask,
}
DENSE_BUSES_MAX = 100
SAME = 1e-9


def bench_outsourcing(sizes: tuple[int, ...] = SIZES) -> dict[str, dict[str, float | int]]:
    """Return the metrics for each number of buses and each family of masks."""
    results: dict[str, dict[str, float | int]] = {}
    for buses in sizes:
        flow, t_per_mwh = feeder(buses).part(NOON, 1)
        problem = problem_of(flow)
        alone, clear = _time_local(Tracer(flow.network), flow, t_per_mwh, problem)
        results[f"{buses} buses, oneself"] = alone
        for name, draw in FAMILIES.items():
            if name != "dense" or buses <= DENSE_BUSES_MAX:
                figures = _time_masked(problem, draw, clear)
                figures["ours_to_shares"] = figures["ours_ms"] / alone["shares_ms"]
                results[f"{buses} buses, {name} masks"] = figures
    seconds = asyncio.run(_job_s(problem_of(feeder(sizes[0]).part(NOON, 1)[0])))
    results[f"{sizes[0]} buses, double check by two processes"] = {"job_ms": 1000 * seconds}
    return results


@force_path(compiled=True)
def _time_local(
    tracer: Tracer, flow: SolvedFlow, t_per_mwh: FloatArray, problem: Problem
) -> tuple[dict[str, float | int], FloatArray]:
    intensity_ms, _ = processor_ms(lambda: tracer.bus_intensity(flow, t_per_mwh))
    shares_ms, _ = processor_ms(lambda: list(tracer.shares(flow)))
    sparse_lu_ms, clear = processor_ms(lambda: solve_clear(problem))
    figures: dict[str, float | int] = {
        "nodes": len(problem.through_mw),
        "sources": len(problem.source_mw),
        "intensity_ms": intensity_ms,
        "shares_ms": shares_ms,
        "sparse_lu_ms": sparse_lu_ms,
    }
    return figures, clear


def _time_masked(
    problem: Problem, draw: Callable[[Problem, Bits], Mask], clear: FloatArray
) -> dict[str, float | int]:
    draw_ms, mask = processor_ms(lambda: draw(problem, secrets.token_bytes))
    mask_ms, task = processor_ms(lambda: mask_problem(problem, mask))
    cloud_ms, solved = processor_ms(lambda: solve_masked(task))
    unmask_ms, x = processor_ms(lambda: unmask_solution(solved, mask))
    check_ms, right = processor_ms(lambda: is_right(problem, x, secrets.token_bytes))
    conserved_ms, kept = processor_ms(lambda: is_conserved(problem, x))
    apart = difference(x, clear)
    invariant(right and kept and apart < SAME, f"an honest provider's result differs by {apart}")
    nothing = MaskedCurves(np.zeros((0, 3)), np.zeros((0, 3)), np.zeros(0), np.zeros(0))
    none = np.zeros(0)
    return {
        "entries_ratio": task.matrix.nnz / problem.matrix.nnz,
        "task_kb": len(encode_frame(task_of(1, task, nothing))) / 1000,
        "result_kb": len(encode_frame(result_of(1, solved, none, none))) / 1000,
        "draw_ms": draw_ms,
        "mask_ms": mask_ms,
        "cloud_ms": cloud_ms,
        "unmask_ms": unmask_ms,
        "check_ms": check_ms,
        "conserved_ms": conserved_ms,
        "ours_ms": draw_ms + mask_ms + unmask_ms + check_ms,
        "difference": apart,
    }


async def _job_s(problem: Problem) -> float:
    """Return the seconds of an outsourced tracing job, after a first job has started providers."""
    providers = {name: Provider(name) for name in ("I", "II")}
    try:
        await outsource(problem, (), providers, Standings(), 0)
        started = perf_counter()
        await outsource(problem, (), providers, Standings(), 0)
        return perf_counter() - started
    finally:
        await asyncio.gather(*(provider.close() for provider in providers.values()))
