"""Each corrupted certificate is rejected or harmless, and a faulty verifier is detected."""

import pytest

from gridpact.lab.fuzzing import certificates as study
from gridpact.markets.microgrid.exact import ClearingVerdict

COUNT = 850


def test_every_corruption_is_refused_or_harmless() -> None:
    updates: list[tuple[int, int]] = []
    report = study.fuzz_certificates(COUNT, 1, lambda *done: updates.append(done))
    assert report.violations == []
    assert report.tried == COUNT
    assert report.unchanged + sum(report.refused.values()) + sum(report.harmless.values()) == COUNT
    assert updates == [(500, COUNT)]
    verdicts = {name.split(": ")[1] for name in report.refused}
    missed = {"ACCEPTED", "BIDS_WRONG", "SURPLUS_NEGATIVE", "TRADE_WITHOUT_SURPLUS"}
    assert verdicts | missed == {verdict.name for verdict in ClearingVerdict}
    # Money and costs are exact, so no corruption of them is harmless.
    assert set(report.harmless) <= {
        *("duals", "alone_duals", "balance_duals", "duals bytes", "alone_duals bytes"),
        *("balance_duals bytes", "plan dearer", "alone_plan dearer"),
    }


def test_the_same_seed_gives_the_same_report() -> None:
    assert study.fuzz_certificates(100, 3) == study.fuzz_certificates(100, 3)


@pytest.mark.parametrize("verdict", [ClearingVerdict.ACCEPTED, ClearingVerdict.GAP_TOO_WIDE])
def test_a_faulty_verifier_is_detected(
    verdict: ClearingVerdict, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A verifier that accepts or rejects everything disagrees with the reference."""
    monkeypatch.setattr(study, "verify", lambda *_: verdict)
    assert study.fuzz_certificates(100, 3).violations
