"""The notice that a scenario has an old version."""

import sys

from gridpact.simulation.scenario.loader import VERSION

_DELIBERATE = frozenset({"cesdt23", "wang24", "xiong23"})
"""Names of the papers' scenarios, whose old version settles as their papers do."""


def note_old_version(version: int, name: str) -> None:
    """Say on standard error that a later version exists, if there is one.

    This is no Python warning, because programs that treat warnings as errors must keep working.
    """
    if version < VERSION and name not in _DELIBERATE and sys.stderr is not None:
        sys.stderr.write(
            f"Note: this scenario has version {version}. Set version = {VERSION} to settle it as "
            "a real community does.\n"
        )
