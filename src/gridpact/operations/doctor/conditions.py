"""The conditions that monitoring reports, and the release of CometBFT, as findings."""

import shlex
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path

from gridpact.core.errors import InputError
from gridpact.node.cometbft.process import find_program
from gridpact.node.cometbft.release import describe_vulnerability
from gridpact.node.health.metrics import Condition
from gridpact.operations.doctor.findings import Finding

_REMEDIED_ELSEWHERE = ("stalled", "non-voting", "double-signing", "no-deputy")
"""Conditions whose remedies refer to the folders of other validators."""


def check_conditions(
    folder: Path, conditions: Iterable[Condition], reported: Collection[str]
) -> Iterator[Finding]:
    """Report a validator's conditions, except those that other checks have reported."""
    for condition in conditions:
        if condition.name not in reported:
            remedy = str(condition.remedy)
            if condition.name not in _REMEDIED_ELSEWHERE:
                remedy = remedy.replace("FOLDER", shlex.quote(str(folder)))
            message = str(condition.message)
            yield Finding(condition.name, condition.level, message, condition.detail or remedy)


def check_cometbft() -> Iterator[Finding]:
    """Report whether the CometBFT that a node would start here has the known security fixes."""
    try:
        program = find_program()
    except InputError as error:
        remedy = "Install it, or run doctor with the node's environment."
        yield Finding("cometbft", "warning", f"CometBFT was not checked: {error}", remedy)
        return
    problem, _, remedy = describe_vulnerability(program).rpartition("; ")
    if problem:
        yield Finding("cometbft", "error", f"{problem}.", f"{remedy[0].upper()}{remedy[1:]}.")
    else:
        yield Finding("cometbft", "ok", f"{program} has the known security fixes.")
