"""A reading of a contract that is corrected: before its slot is final, and after.

Sol has sold Bea 10 kWh at .55; S .40, B .75, G .04. By its first reading it delivered 8.
"""

from tests.support.bilateral_harness import DealBench, barrier, deal, register_device, terms_of
from tests.support.ledger_harness import MARKET, SLOT

from gridpact.core.model import LineKind, Phase
from gridpact.ledger.certificates.transactions import CorrectionPayload, CorrectReading
from gridpact.ledger.rules.transactions import Kind

PENALTIES = (LineKind.DAMAGES, LineKind.FINE, LineKind.FINE_SHARE)


def bench_in_phase(last: Phase) -> DealBench:
    """Return a bench with a certificate zone, whose slot has reached this phase."""
    bench = DealBench()
    register_device(bench, "sol", p_max_w=90_000)
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 10_000)))
    bench.settle({"sol": 8_000, "bea": -10_000}, last=last)
    return bench


def test_until_final_all_money_of_a_contract_follows_the_new_reading() -> None:
    bench = bench_in_phase(Phase.SETTLED)
    assert all(bench.sum_nano(name, *PENALTIES) == 0 for name in bench.members)  # held, not paid
    bench.accept(bench.reading("sol", 0, 10_000, version=2))
    bench.walk(Phase.FINAL)
    assert bench.sum_nano("sol") == 5_500_000_000
    assert bench.sum_nano("bea") == -5_900_000_000
    assert all(bench.sum_nano(name, *PENALTIES) == 0 for name in bench.members)


def test_after_final_the_difference_is_with_the_grid_and_penalties_stay() -> None:
    bench = bench_in_phase(Phase.FINAL)
    paid_nano, score = bench.sum_nano("sol", *PENALTIES), bench.score("sol")
    assert paid_nano == -320_000_000 - 32_000_000
    assert bench.sum_nano("sol") == 4_400_000_000 + paid_nano
    payload = CorrectionPayload("sol.meter", None, 0, 10_000)
    body = CorrectReading(MARKET, SLOT, "sol", 0)
    bench.accept(bench.write("sol.meter", Kind.CORRECT_READING, body, payload))
    barrier(bench)
    assert bench.sum_nano("sol") == 4_400_000_000 + paid_nano + 2 * 400_000_000
    assert bench.sum_nano("sol", *PENALTIES) == paid_nano
    assert bench.sum_nano("bea") == -5_900_000_000
    assert bench.score("sol") == score
