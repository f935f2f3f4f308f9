"""Golden scripts of Raft: commands, each followed by its exact effects.

`tests/support/raft_script.py` documents the format. `--update-golden` rewrites the effects in each
file; review the diff before committing it.
"""

from collections.abc import Callable
from pathlib import Path

import pytest
from tests.support.raft_script import run_script

SCRIPTS = sorted(Path(__file__).parent.glob("*.txt"))


@pytest.mark.parametrize("script", SCRIPTS, ids=[path.stem for path in SCRIPTS])
def test_script_matches_the_golden_file(script: Path, golden: Callable[[str, str], None]) -> None:
    golden(script.name, run_script(script.read_text(encoding="utf-8")))
