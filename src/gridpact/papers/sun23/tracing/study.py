"""The study of masked tracing: a four-node case, and the double check of [SUN23], section 4.3."""

import json
from dataclasses import dataclass, replace
from importlib.resources import as_file, files
from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.carbon import CoalCurve, trace
from gridpact.energy.carbon.io.solved_flow import read_solved_flow
from gridpact.energy.carbon.masking import (
    carbon_rates,
    dense_mask,
    diagonal_mask,
    mask_curves,
    mask_problem,
    price_masked,
    problem_of,
    solve_masked,
    sparse_mask,
    unmask_curves,
    unmask_solution,
)
from gridpact.energy.carbon.masking.checks import difference
from gridpact.papers.page import Progress, Study, Table
from gridpact.papers.sun23.tracing.attacks import CheckResults, bits, run_attacks

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, SolvedFlow, Trace
    from gridpact.energy.carbon.masking.problem import Problem

CASE = files("gridpact.papers.sun23.tracing") / "four_nodes.json"
"""Power flow of the four-bus case, from the data of [WANG22], solved with PYPOWER.

[SUN23] mentions a four-node system with thermal units at buses 1 and 2, but our copy gives neither
loads nor lines.
"""
MASKS = {"diagonal": diagonal_mask, "sparse": sparse_mask, "dense": dense_mask}
SEED = 5
"""Seed of the first masks."""
LEAD = (
    "A simulation of section 4.3 of Sun et al. (2023): a provider traces carbon in a four-bus "
    "system from masked data, and a second provider checks it. The paper's numbers are in a "
    "table that our copy lacks, so the data here are from Wang et al. (2022), and may differ. "
    "The masks are our reconstruction, and we chose the wrong answers. No real-valued mask is as "
    "strong as encryption."
)


@dataclass(frozen=True, slots=True)
class MaskedResult:
    """A provider's masked results, and their error after unmasking."""

    coal: FloatArray
    """Masked coal consumption of each unit."""
    carbon: FloatArray
    """Masked carbon intensity of each unit."""
    apart: float
    """Largest difference of the unmasked result and the real one, relative to the largest value."""
    apart_with_other_mask: float
    """The same difference if the result is unmasked with a mask from another seed."""


@dataclass(frozen=True, slots=True)
class TracingResults:
    """Results in the clear, under each kind of mask, and with cheating providers."""

    real: Trace
    coal_t_per_mwh: FloatArray
    masked: dict[str, MaskedResult]
    attack_checks: dict[str, CheckResults]
    degrees_shown: dict[str, bool]
    """Whether each mask reveals the degree of every bus to the provider."""


def four_nodes() -> tuple[SolvedFlow, list[CoalCurve]]:
    """Read the flow and the curves of its two coal units."""
    with as_file(CASE) as path:
        flow = read_solved_flow(path).flow
        units = json.loads(path.read_text(encoding="utf-8"))["sources"]
    return flow, [CoalCurve(**unit["curve"]) for unit in units]


def run_case(seed: int = 0) -> TracingResults:
    """Trace the four-bus case's carbon unmasked, under each mask, and with cheating providers."""
    flow, curves = four_nodes()
    power = flow.p_source_mw[0]
    coal, carbon = (
        np.array([float(of(p)) for of, p in zip(intensity, power, strict=True)])
        for intensity in (
            [curve.coal_t_per_mwh for curve in curves],
            [curve.t_per_mwh for curve in curves],
        )
    )
    real, problem = trace(flow, carbon), problem_of(flow)
    return TracingResults(
        real,
        coal,
        {name: _trace_masked(problem, curves, name, real, SEED + seed) for name in MASKS},
        run_attacks(problem, seed),
        {name: _shows_degrees(problem, name) for name in MASKS},
    )


def _trace_masked(
    problem: Problem, curves: list[CoalCurve], name: str, real: Trace, seed: int
) -> MaskedResult:
    """Let a provider solve the masked problem, and compare its result with the true one."""
    random_bytes = bits(seed)
    mask = MASKS[name](problem, random_bytes)
    masked_mw = solve_masked(mask_problem(problem, mask))
    hidden, curve_mask = mask_curves(curves, problem.source_mw, random_bytes)
    coal, carbon = price_masked(hidden)
    t_per_mwh = unmask_curves(coal, carbon, curve_mask)[1]
    loads = np.zeros(problem.buses)
    np.add.at(loads, real.flow.network.load_bus, real.load_t_per_h[0])
    expected = np.concatenate([loads, real.branch_t_per_h[0], real.loss_t_per_h[0]])
    differences = []
    for key in (mask, MASKS[name](problem, bits(seed + 1))):
        rates = carbon_rates(problem, unmask_solution(masked_mw, key), t_per_mwh)
        unmasked = np.concatenate([rates.load, rates.branch, rates.loss])
        differences.append(difference(unmasked, expected))
    return MaskedResult(coal, carbon, *differences)


def _shows_degrees(problem: Problem, name: str) -> bool:
    """Return whether masking preserves the number of non-zeros in the rows and columns."""

    def degrees(matrix: FloatArray) -> list[list[int]]:
        return [sorted((matrix != 0.0).sum(axis=axis).tolist()) for axis in (0, 1)]

    task = mask_problem(problem, MASKS[name](problem, bits(SEED)))
    return degrees(task.matrix.toarray()) == degrees(problem.matrix.toarray())


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Run the case, and tabulate its results."""
    results = run_case()
    progress(1, 1)
    real = results.real
    total = float(real.source_t_per_h.sum())
    return Study(
        "tracing",
        "Carbon traced from masked data",
        LEAD,
        [_unit_table(results), _flow_table(results), _attack_table(results)],
        {
            "apart": {name: masked.apart for name, masked in results.masked.items()},
            "apart_with_other_mask": {
                name: masked.apart_with_other_mask for name, masked in results.masked.items()
            },
            "emitted_t_per_h": total,
            "loads_t_per_h": float(real.load_t_per_h.sum()),
            "losses_t_per_h": float(real.loss_t_per_h.sum()),
            "residual_t_per_h": float(real.residual_t_per_h[0]),
            "told": results.attack_checks,
            "degrees_shown": results.degrees_shown,
        },
    )


def run_with_seeds(seeds: int, progress: Progress = lambda *_: None) -> Study:
    """Run the study, and add the errors and the checks under `seeds` different masks."""
    errors, checks = [], []
    for seed in range(seeds):
        results = run_case(seed)
        errors.append(max(masked.apart for masked in results.masked.values()))
        checks.append(results.attack_checks)
        progress(seed + 1, seeds)
    study = run_study()
    return replace(study, numbers={**study.numbers, "errors": errors, "checks": checks})


def _unit_table(results: TracingResults) -> Table:
    """Tabulate each unit's true and masked coal and carbon intensity, in place of table 1."""
    rows = []
    for number, name in enumerate(results.real.flow.network.source_ids):
        for quantity, real, virtual in (
            ("coal", results.coal_t_per_mwh, [entry.coal for entry in results.masked.values()]),
            (
                "carbon",
                results.real.source_t_per_mwh[0],
                [entry.carbon for entry in results.masked.values()],
            ),
        ):
            rows.append(
                (
                    f"{name}: {quantity}, t/MWh",
                    f"{real[number]:.6f}",
                    *(f"{entry[number]:.6f}" for entry in virtual),
                )
            )
    return Table(
        "Real and virtual data of the units",
        ("", "real", *(f"virtual, {number}" for number in range(1, 1 + len(MASKS)))),
        rows,
        "A provider sees only the virtual values, here under three different masks. They differ "
        "from each other and from the real values, which unmasking restores.",
    )


def _flow_table(results: TracingResults) -> Table:
    """Tabulate the carbon of loads and losses."""
    real = results.real
    network = real.flow.network
    rows = [
        (f"load at {network.bus_ids[bus]}", f"{mw:.3f}", f"{rho:.6f}", f"{carbon:.3f}")
        for bus, mw, rho, carbon in zip(
            network.load_bus.tolist(),
            real.flow.p_load_mw[0],
            real.bus_t_per_mwh[0, network.load_bus],
            real.load_t_per_h[0],
            strict=True,
        )
        if mw
    ]
    rows += [
        (f"lost in {name}", f"{mw:.3f}", f"{rho:.6f}", f"{carbon:.3f}")
        for name, mw, rho, carbon in zip(
            network.branch_ids,
            (real.flow.p_from_mw + real.flow.p_to_mw)[0],
            real.branch_t_per_mwh[0],
            real.loss_t_per_h[0],
            strict=True,
        )
    ]
    return Table(
        "Carbon allocated to loads and losses",
        ("", "MW", "t/MWh", "t/h"),
        rows,
        "Each load and each line's loss carries the intensity of the power that reaches it. The "
        "last column adds up to the emissions of both units.",
    )


def _attack_table(results: TracingResults) -> Table:
    """Tabulate which check detects each wrong answer."""

    def describe(passed: bool, is_right: bool) -> str:
        return "passes" if passed else "rejected" if not is_right else "wrongly rejected"

    return Table(
        "Wrong answers of two providers",
        ("providers' behaviour", "comparison", "residual check"),
        [
            (attack, describe(passed.double, index == 0), describe(passed.residual, index == 0))
            for index, (attack, passed) in enumerate(results.attack_checks.items())
        ],
        "The paper compares two answers. Our residual check substitutes an answer into the "
        "equations and needs only one provider.",
    )
