"""The bench of certificates: its figures are there, and all that fits is retired."""

from __future__ import annotations

from gridpact.lab.benches.certificates import bench_certificates


def test_figures_per_length() -> None:
    figures = bench_certificates(devices=2, days=(1, 2))
    assert list(figures) == ["2 devices x 1 days", "2 devices x 2 days"]
    one, two = figures.values()
    assert one["certificates"] < two["certificates"]
    assert all(case["issue_s"] > 0 and case["retire_s"] > 0 for case in figures.values())
