"""The tests, their child processes and their files share one clock."""

import subprocess
import sys
import time
from contextlib import ExitStack
from datetime import UTC, date, datetime, timedelta

import pytest
from tests.support.clock import START, clock_at, freeze_clock, move_clock, restore_clock
from tests.support.forked_starts import IS_FORKED, run_servers, start_by_fork
from tests.support.waiting import HANG_S

from gridpact.community.readings.inbox import read_file_state

DAY = date(2020, 2, 29)


def test_the_clock_runs_from_its_start_and_returns_after_a_move():
    before = datetime.now(UTC)
    with clock_at(DAY):
        assert datetime.now(UTC).date() == DAY
    with restore_clock():
        freeze_clock(7)
        assert time.time() == time.time() == 7
    assert START <= before < datetime.now(UTC) < START + timedelta(days=1)


@pytest.mark.parametrize("is_forked", sorted({False, IS_FORKED}))
def test_a_child_process_inherits_the_moved_clock(tmp_path, is_forked):
    script = tmp_path / "now.py"
    script.write_text("import time; print(time.time())")
    with ExitStack() as stack:
        if is_forked:
            stack.enter_context(start_by_fork(stack.enter_context(run_servers(1)), {script.name}))
        move_clock(DAY)
        output = subprocess.check_output([sys.executable, script], cwd=tmp_path)
    assert float(output) == pytest.approx(time.time(), abs=HANG_S)


def test_a_move_changes_neither_the_age_of_a_file_nor_its_stamp(tmp_path):
    before_ns = tmp_path.stat().st_ctime_ns
    move_clock(DAY)
    assert read_file_state(tmp_path).changed_ns / 1e9 == pytest.approx(time.time(), abs=HANG_S)
    assert tmp_path.stat().st_ctime_ns == before_ns
