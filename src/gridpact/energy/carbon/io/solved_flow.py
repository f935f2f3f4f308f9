"""A solved flow of one snapshot in one JSON file. `docs/carbon.md` describes the keys."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import FlowToTrace
from gridpact.energy.carbon import check_flow
from gridpact.energy.carbon.io.solved_flow_elements import (
    flow_of,
    read_elements,
    read_object,
)
from gridpact.energy.tables.toml_table import Findings, TableReader

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.energy.carbon import Store

FORMAT = "gridpact-solved-flow-1"


def read_solved_flow(path: Path) -> FlowToTrace:
    """Read a solved-flow file; stores with a state of their own come from `read_with_stores`.

    Raises:
        InputError: everything that is wrong with the file, by key; then a bus that does not
            balance, with what is missing.
    """
    return read_with_stores(path)[0]


def read_with_stores(path: Path) -> tuple[FlowToTrace, tuple[Store, ...]]:
    """Read a solved-flow file, with the stores whose carbon is followed.

    Raises:
        InputError: as `read_solved_flow`.
    """
    findings = Findings(path.name)
    reader = TableReader(read_object(path), findings)
    reader.choice("format", {FORMAT: FORMAT})
    if not reader.boolean("converged", default=True):
        reader.problem("converged", "is false: there is no flow to trace; solve it first")
    elements, powers = read_elements(findings, reader, TableReader.real)
    found = flow_of(elements, powers)
    try:
        check_flow(found.flow)
    except InputError as error:
        problems = [
            Problem(f"{path.name}: {problem.where.partition(': ')[2]}", problem.message)
            for problem in error.problems
        ]
        raise InputError(problems) from error
    return found, elements.stores
