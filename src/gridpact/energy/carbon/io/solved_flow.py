"""Reader for a single solved power flow in a JSON file; see `docs/reference/carbon.md`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import FlowToTrace
from gridpact.energy.carbon import check_flow
from gridpact.energy.carbon.io.solved_flow_elements import (
    build_flow,
    read_elements,
    read_object,
)
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.energy.carbon import Store

FORMAT = "gridpact-solved-flow-1"


def read_solved_flow(path: Path) -> FlowToTrace:
    """Read a solved-flow file; use `read_with_stores` to also get the storage states.

    Raises:
        InputError: all problems in the file, by key; otherwise any bus whose power does not
            balance, with the mismatch.
    """
    return read_with_stores(path)[0]


def read_with_stores(path: Path) -> tuple[FlowToTrace, tuple[Store, ...]]:
    """Read a solved-flow file and the storage units whose carbon content is tracked.

    Raises:
        InputError: as `read_solved_flow`.
    """
    findings = Findings(path.name)
    reader = TableReader(read_object(path), findings)
    reader.choice("format", {FORMAT: FORMAT})
    if not reader.boolean("converged", default=True):
        reader.problem(
            "converged", "is false, so there is no flow to trace; solve the power flow first"
        )
    elements, powers = read_elements(findings, reader, TableReader.real)
    traceable = build_flow(elements, powers)
    try:
        check_flow(traceable.flow)
    except InputError as error:
        problems = [
            Problem(f"{path.name}: {problem.where.partition(': ')[2]}", problem.message)
            for problem in error.problems
        ]
        raise InputError(problems) from error
    return traceable, elements.stores
