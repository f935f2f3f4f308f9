"""The certificate benchmark reports its metrics for every run length."""

from __future__ import annotations

from gridpact.lab.benches.certificates import bench_certificates


def test_figures_per_length() -> None:
    figures = bench_certificates(devices=2, days=(1, 2))
    assert list(figures) == ["2 devices x 1 days", "2 devices x 2 days"]
    short, long = figures.values()
    assert short["certificates"] < long["certificates"]
    assert all(case["issue_s"] > 0 and case["retire_s"] > 0 for case in figures.values())
