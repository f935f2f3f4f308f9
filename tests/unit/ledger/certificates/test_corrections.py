"""Corrections after `final` adjust money, certificates and carbon.

Members that bought or retired certificates in good faith keep them.
"""

from tests.support.certificate_harness import CertificateBench, next_slot
from tests.support.ledger_harness import METERING, OPERATOR, TARIFF

from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Kind, RegisterMeter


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


def test_device_cannot_correct_a_final_reading_of_its_metering_operator():
    bench = CertificateBench()
    body = RegisterMeter("sun.meter", bench.party("sun.meter").public_key, "sun", METERING, 0)
    bench.accept(bench.write(OPERATOR, Kind.REPLACE_METER, body))
    bench.trade_day(sun=[500], ann=[-500], bob=[0])
    bench.end_day()
    bench.refuse(bench.correct("sun", 0, 900), Verdict.METER_FOREIGN)
    bench.accept(bench.correct("sun", 0, 400, sender=METERING))
