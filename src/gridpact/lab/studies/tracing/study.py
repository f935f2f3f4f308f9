"""The study of masked tracing: the four-node case of [SUN23], section 4.3, and its double check."""

from __future__ import annotations

import json
from dataclasses import dataclass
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
from gridpact.lab.studies.page import Claim, Progress, Study, Table
from gridpact.lab.studies.tracing.attacks import Passed, bits, told

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, SolvedFlow, Trace
    from gridpact.energy.carbon.masking.problem import Problem

CASE = files("gridpact.lab.studies.tracing") / "four_nodes.json"
"""Source: data of [WANG22], solved with PYPOWER. [SUN23] names a system of four nodes with thermal
units at 1 and 2, and prints neither loads nor lines in its text."""
MASKS = {"diagonal": diagonal_mask, "sparse": sparse_mask, "dense": dense_mask}
SEED = 5
"""Of the masks."""
LEAD = (
    "Section 4.3 of Sun et al. (2023), played again: a provider traces carbon in a system of four "
    "nodes from masked data, and a second one checks it. The paper's numbers are in a table that "
    "is not in its text; the data here are those of the paper's own source, Wang et al. (2022)."
)


@dataclass(frozen=True, slots=True)
class Masked:
    """What a provider gave, and what it came to."""

    coal: FloatArray
    """w' of each unit."""
    carbon: FloatArray
    """e' of each unit."""
    apart: float
    """Largest difference of the unmasked result and the real one, relative to the largest value."""


@dataclass(frozen=True, slots=True)
class Played:
    """The case in the clear, by each kind of mask, and with providers that lie."""

    real: Trace
    coal_t_per_mwh: FloatArray
    masked: dict[str, Masked]
    told: dict[str, Passed]
    degrees_shown: dict[str, bool]
    """By mask, whether the provider sees how many neighbours each node has."""


def four_nodes() -> tuple[SolvedFlow, list[CoalCurve]]:
    """Read the flow and the curves of its two coal units."""
    with as_file(CASE) as path:
        flow = read_solved_flow(path).flow
        units = json.loads(path.read_text(encoding="utf-8"))["sources"]
    return flow, [CoalCurve(**unit["curve"]) for unit in units]


def play() -> Played:
    """Trace the case in the clear and masked, then let providers lie."""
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
    return Played(
        real,
        coal,
        {name: _masked(problem, curves, name, real) for name in MASKS},
        told(problem),
        {name: _shows_degrees(problem, name) for name in MASKS},
    )


def _masked(problem: Problem, curves: list[CoalCurve], name: str, real: Trace) -> Masked:
    """Let a provider compute, and compare what comes of it with the real result."""
    chance = bits(SEED)
    mask = MASKS[name](problem, chance)
    given_mw = solve_masked(mask_problem(problem, mask))
    hidden, curve_mask = mask_curves(curves, problem.source_mw, chance)
    coal, carbon = price_masked(hidden)
    rates = carbon_rates(
        problem, unmask_solution(given_mw, mask), unmask_curves(coal, carbon, curve_mask)[1]
    )
    loads = np.zeros(problem.buses)
    np.add.at(loads, real.flow.network.load_bus, real.load_t_per_h[0])
    ours = np.concatenate([rates.load, rates.branch, rates.loss])
    theirs = np.concatenate([loads, real.branch_t_per_h[0], real.loss_t_per_h[0]])
    return Masked(coal, carbon, difference(ours, theirs))


def _shows_degrees(problem: Problem, name: str) -> bool:
    """Whether rows and columns of the masked matrix have as many entries as those of the real."""

    def degrees(matrix: FloatArray) -> list[list[int]]:
        return [sorted((matrix != 0.0).sum(axis=axis).tolist()) for axis in (0, 1)]

    task = mask_problem(problem, MASKS[name](problem, bits(SEED)))
    return degrees(task.matrix.toarray()) == degrees(problem.matrix.toarray())


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Play the case and compare it with the paper."""
    found = play()
    progress(1, 1)
    missed = [what for what, passed in found.told.items() if passed.double][1:]
    real = found.real
    total = float(real.source_t_per_h.sum())
    shown = [name for name, seen in found.degrees_shown.items() if seen]
    return Study(
        "tracing",
        "Carbon traced from masked data",
        LEAD,
        [_unit_table(found), _flow_table(found), _lie_table(found)],
        {
            "apart": {name: each.apart for name, each in found.masked.items()},
            "emitted_t_per_h": total,
            "residual_t_per_h": float(real.residual_t_per_h[0]),
            "told": found.told,
            "degrees_shown": found.degrees_shown,
        },
        [
            Claim(
                "results from masked data are the real ones",
                "yes",
                f"apart by at most {max(each.apart for each in found.masked.values()):.0e} "
                "of the largest, in each of three kinds of masks",
                "none",
            ),
            Claim(
                "all carbon of the units is handed on to loads and losses",
                "yes",
                f"{total:.2f} t/h, {abs(float(real.residual_t_per_h[0])):.0e} of it left over",
                "none",
            ),
            Claim(
                "two providers that are compared make results correct",
                "yes",
                f"{len(found.told) - 1 - len(missed)} of {len(found.told) - 1} kinds of wrong "
                "answers are seen",
                "; ".join(f"missed: {what}" for what in missed),
            ),
            Claim(
                "masks keep the grid's data from the provider",
                "yes",
                f"{len(MASKS) - len(shown)} of {len(MASKS)} kinds of masks hide how many "
                "neighbours each node has",
                f"not the {', '.join(shown)} one; no mask of real numbers is encryption",
            ),
        ],
    )


def _unit_table(found: Played) -> Table:
    """Return the paper's table 1 for its units: real, virtual, and what is made of it."""
    rows = []
    for number, name in enumerate(found.real.flow.network.source_ids):
        for what, real, virtual in (
            ("coal", found.coal_t_per_mwh, [each.coal for each in found.masked.values()]),
            (
                "carbon",
                found.real.source_t_per_mwh[0],
                [each.carbon for each in found.masked.values()],
            ),
        ):
            rows.append(
                (
                    f"{name}: {what}, t/MWh",
                    f"{real[number]:.6f}",
                    *(f"{each[number]:.6f}" for each in virtual),
                )
            )
    return Table(
        "Real and virtual data of the units",
        ("", "real", *(f"virtual, {number}" for number in range(1, 1 + len(MASKS)))),
        rows,
        "Virtual is what a provider computes and gives back. Each task is masked anew.",
    )


def _flow_table(found: Played) -> Table:
    """Return carbon of loads and losses."""
    real = found.real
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
    return Table("Who causes the carbon", ("", "MW", "t/MWh", "t/h"), rows)


def _lie_table(found: Played) -> Table:
    """Return who sees which wrong answer."""

    def said(passed: bool, is_right: bool) -> str:
        return "passes" if passed else "refused" if not is_right else "refused wrongly"

    return Table(
        "Wrong answers of two providers",
        ("what they do", "compared", "put into the equations"),
        [
            (what, said(passed.double, place == 0), said(passed.residual, place == 0))
            for place, (what, passed) in enumerate(found.told.items())
        ],
        "The paper compares two answers. Putting one answer into the equations needs one provider "
        "only, and is ours.",
    )
