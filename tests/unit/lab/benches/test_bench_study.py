"""The study benchmark runs its cases on arrays, each in a process of its own."""

from gridpact.lab.benches.study import CASES, Case, bench_study, build_scenario
from gridpact.simulation.study import list_uncovered


def test_arrays_cover_the_larger_cases():
    for case in (case for case in CASES if case.members in {100, 1_000}):
        scenario = build_scenario(case)
        assert len({member.participant_id for member in scenario.members}) == case.members
        assert (scenario.days, list_uncovered(scenario)) == (case.days, [])


def test_a_case_reports_its_time_memory_and_baseline(capfd):
    figures = bench_study([Case(5, 1, has_baseline=True)])["5 members x 1 days"]
    assert figures["slots"] == 96
    assert min(figures["peak_memory_mb"], figures["ours_s"], figures["baseline_s"]) > 0
    assert capfd.readouterr().out == ""
