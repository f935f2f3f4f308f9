"""The certificate benchmark reports its metrics for every run length."""

import pytest
from tests.support.call_counts import count_calls

from gridpact.lab.benches.certificates import SLOTS_PER_DAY, _Fleet, bench_certificates


def test_figures_per_length() -> None:
    figures = bench_certificates(devices=2, days=(1, 2))
    assert list(figures) == ["2 devices x 1 days", "2 devices x 2 days"]
    short, long = figures.values()
    assert short["certificates"] < long["certificates"]
    assert all(case["issue_s"] > 0 and case["retire_s"] > 0 for case in figures.values())


def test_issuing_and_retiring_take_few_calls_per_slot(monkeypatch: pytest.MonkeyPatch) -> None:
    totals = []

    def measure(step):
        async def run(fleet, days):
            with count_calls() as calls:
                await step(fleet, days)
            totals.append(calls.total())

        return run

    for name in ("issue", "retire"):
        monkeypatch.setattr(_Fleet, name, measure(getattr(_Fleet, name)))
    bench_certificates(devices=5, days=(1,))
    assert 0 < sum(totals) / (5 * SLOTS_PER_DAY) < 20  # 16 were measured, and 33 in version 0.2
