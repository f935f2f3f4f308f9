"""The order in which faults are drawn, and adjustable clocks."""

from pathlib import Path

import pytest

from gridpact.lab.faults.clock import clock_of, set_clock
from gridpact.lab.faults.fault_types import FAULTS
from gridpact.lab.faults.rounds import draw_fault


def test_all_faults_occur_before_any_repeats() -> None:
    names = [draw_fault(FAULTS, 1, number).name for number in range(3 * len(FAULTS))]
    for turn in range(3):
        part = names[turn * len(FAULTS) : (turn + 1) * len(FAULTS)]
        assert sorted(part) == sorted(fault.name for fault in FAULTS)
    assert names[: len(FAULTS)] != names[len(FAULTS) : 2 * len(FAULTS)]


def test_a_round_repeats_by_seed_and_number() -> None:
    assert [draw_fault(FAULTS, 7, n) for n in range(50)] == [
        draw_fault(FAULTS, 7, n) for n in range(50)
    ]
    assert [draw_fault(FAULTS, 7, n) for n in range(50)] != [
        draw_fault(FAULTS, 8, n) for n in range(50)
    ]


def test_names_are_unique() -> None:
    assert len({fault.name for fault in FAULTS}) == len(FAULTS)


def test_a_clock_jumps(tmp_path: Path) -> None:
    set_clock(tmp_path, 100)
    now = clock_of(tmp_path, lambda: 1000.5)
    assert now() == 1100.5
    set_clock(tmp_path, -200)
    assert now() == 800.5


def test_a_missing_clock_file_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(FileNotFoundError):
        clock_of(tmp_path, lambda: 0.0)()
