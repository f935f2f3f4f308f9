"""Branch outages for contingency analysis."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, closest

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model.grid import Network


def with_outages(network: Network, branch_ids: Iterable[str]) -> Network:
    """Return the network with the given lines and transformers out of service.

    Buses that lose their only path to an external grid are de-energised; see `unsupplied`.

    Raises:
        InputError: a branch is not in the network.
    """
    failed = set(branch_ids)
    known = {line.line_id for line in network.lines}
    known |= {unit.transformer_id for unit in network.transformers}
    problems = [
        Problem(
            f"{network.reference}: branch {name}",
            f"does not exist{closest(name, known) or '; correct it'}",
        )
        for name in sorted(failed - known)
    ]
    if problems:
        raise InputError(problems)
    lines = (
        replace(line, in_service=line.in_service and line.line_id not in failed)
        for line in network.lines
    )
    transformers = (
        replace(unit, in_service=unit.in_service and unit.transformer_id not in failed)
        for unit in network.transformers
    )
    return replace(network, lines=tuple(lines), transformers=tuple(transformers))
