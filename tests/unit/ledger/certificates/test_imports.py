"""Externally certified energy is detected per slot, reported once and never certified locally."""

from tests.support.certificate_harness import CertificateBench, next_slot
from tests.support.ledger_harness import DAY, LENGTH_S, SLOT

from gridpact.core.model import Verdict
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.certificates.imports import Findings, Periods, official_energy
from gridpact.ledger.certificates.zone_totals import residual_wh
from gridpact.ledger.kernel import Draft


def with_roof() -> CertificateBench:
    """Three slots of 900, 0 and 400 Wh, all certified."""
    bench = CertificateBench()
    bench.trade_day(sun=[900, 0, 400], ann=[-300, 0, -200])
    bench.end_day(slots=3)
    bench.accept(bench.issue(1_300))
    bench.barrier()
    return bench


def findings(bench: CertificateBench, **certified: Periods) -> Findings:
    draft = Draft(bench.application.state, 0)
    return official_energy(rules_of(bench.genesis), draft, certified)


def test_a_slot_that_a_period_overlaps_is_official() -> None:
    """The period begins in the second slot and ends with the third, of which 400 Wh count."""
    bench = with_roof()
    periods = Periods([(next_slot() + 60, next_slot(2)), (next_slot(2), next_slot(3))])
    result = findings(bench, roof=periods, mill=periods)
    assert (result.known, result.unknown, result.waiting) == (["roof"], ["mill"], [])
    ((issuer, body, payload),) = result.reports
    assert (issuer, body.day, payload.device, payload.slots) == ("issuer", DAY, "roof", [1, 2])
    bench.accept(bench.official("roof", *payload.slots))
    bench.barrier()
    assert bench.held("sun") == [900, 0, 0]
    assert not findings(bench, roof=periods).reports, "it is reported once"
    bench.refuse(bench.official("roof", *payload.slots), Verdict.OFFICIAL_CERTIFICATE)


def test_later_readings_of_official_slots_get_no_certificates() -> None:
    """The second slot had no output, so it counts as official because others of its day are."""
    bench = with_roof()
    bench.accept(bench.official("roof", 2))
    bench.barrier()
    for place, energy_wh in enumerate((1_000, 50, 500)):
        bench.accept(bench.correct("sun", 0, energy_wh, slot_s=next_slot(place)))
        bench.barrier()
    bench.accept(bench.issue(100, "roof"))
    bench.barrier()
    assert bench.held("sun") == [1_000, 0, 0]


def test_periods_beyond_the_last_final_slot_are_pending() -> None:
    bench = with_roof()
    result = findings(bench, roof=Periods([(SLOT, SLOT + 4 * LENGTH_S)]))
    assert result.waiting == ["roof"]
    bench.refuse(bench.official("roof", 3), Verdict.DAY_NOT_FINAL)
    assert not findings(CertificateBench(is_open=False), roof=Periods([(0, 1)])).known


def test_officially_certified_energy_is_excluded_from_the_residual_mix() -> None:
    """Of 1,300 Wh, 900 turn out to be official, and no unclaimed energy remains."""
    bench = with_roof()
    bench.accept(bench.official("roof", 0))
    bench.barrier()
    sums = bench.sums()
    assert (sums.generated_wh, sums.elsewhere_wh, sums.withdrawn) == (1_300, 900, 900)
    assert residual_wh(sums, 1) == 0
    bench.accept(bench.correct("sun", 0, 500))
    bench.barrier()
    sums = bench.sums()
    assert (sums.generated_wh, sums.elsewhere_wh, residual_wh(sums, 1)) == (900, 500, 0)
