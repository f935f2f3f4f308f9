"""Communities that are built once in a process, and copied for each test."""

import atexit
import shutil
import tempfile
from functools import cache
from pathlib import Path

from gridpact.community.office import Office


@cache
def _build_template(build, *arguments):
    parent = Path(tempfile.mkdtemp(prefix="gridpact-template-"))
    atexit.register(shutil.rmtree, parent, ignore_errors=True)
    build(parent, *arguments)
    return parent


def copy_office(build, parent, *arguments):
    """Return the office that `build(parent, *arguments)` would create in `parent/c`.

    All copies have the same keys. The result of `build` must not depend on a test's own patches.
    """
    shutil.copytree(_build_template(build, *arguments), parent, dirs_exist_ok=True)
    return Office.open(parent / "c")
