"""Corrections after `final` adjust money, certificates and carbon.

Members that bought or retired certificates in good faith keep them.
"""

from __future__ import annotations

from tests.support.certificate_harness import CertificateBench, next_slot
from tests.support.ledger_harness import TARIFF


def test_correction_withdraws_held_certificates_and_offsets_the_rest() -> None:
    bench = CertificateBench()
    bench.trade_day(sun=[2_000], ann=[-1_200])
    bench.end_day()
    bench.accept(bench.issue(2_000))
    bench.barrier()
    bench.accept(bench.transfer("sun", "ann", [1_500]))
    bench.barrier()
    bench.accept(bench.retire("ann", [1_200]))
    before = bench.account("sun")[0]

    bench.accept(bench.correct("sun", 0, 1_000))
    bench.barrier()
    assert bench.held("sun") == []
    assert bench.held("ann") == [300]
    assert bench.use("ann").retired_wh == [1_200]
    assert (bench.sums().withdrawn, bench.sums().generated_wh) == (500, 1_000)
    assert bench.device_of("sun", "roof").deficit_wh == 500
    change = bench.credit("sun").change
    assert change.total_nano == -1_000 * TARIFF.feed_in_micro_per_kwh
    assert bench.account("sun")[0] - before == change.total_nano

    bench.trade_day("2023-11-15", first_s=next_slot(), sun=[800])
    bench.end_day(first_s=next_slot())
    bench.accept(bench.issue(800, day="2023-11-15"))
    bench.barrier()
    assert bench.held("sun", "2023-11-15") == [300]
    assert bench.device_of("sun", "roof").deficit_wh == 0
