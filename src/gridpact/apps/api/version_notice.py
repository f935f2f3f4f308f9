"""The notice that a scenario has an old version."""

import sys

from gridpact.simulation.scenario.loader import VERSION


def note_old_version(version: int) -> None:
    """Say on standard error that a later version exists, if there is one.

    This is no Python warning, because programs that treat warnings as errors must keep working.
    """
    if version < VERSION and sys.stderr is not None:
        sys.stderr.write(
            f"Note: this scenario has version {version}. Set version = {VERSION} to settle it as "
            "a real community does.\n"
        )
