"""Communities that are built once in a process, and copied for each test."""

import atexit
import shutil
import tempfile
from datetime import UTC, datetime
from functools import cache
from pathlib import Path

from gridpact.community.office import Office


@cache
def _build_template(_day, build, *arguments):
    parent = Path(tempfile.mkdtemp(prefix="gridpact-template-"))
    atexit.register(shutil.rmtree, parent, ignore_errors=True)
    build(parent, *arguments)
    return parent


def copy_office(build, parent, *arguments):
    """Return the office that `build(parent, *arguments)` would create in `parent/c`.

    All copies have the same keys. The result of `build` must not depend on a test's own patches.
    """
    # Each date has its own template, or the first test would decide when it was founded.
    template = _build_template(datetime.now(UTC).date(), build, *arguments)
    shutil.copytree(template, parent, dirs_exist_ok=True)
    return Office.open(parent / "c")
