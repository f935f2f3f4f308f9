"""Export above the issuer's ceilings earns no certificates, at issuance and after corrections."""

import pytest
from tests.support.certificate_harness import ISSUER, ZONE
from tests.support.ledger_harness import DAY, MARKET, SLOT
from tests.unit.ledger.certificates.test_export_limits import LimitedBench

from gridpact.core.model import Verdict
from gridpact.ledger.certificates.keys import ceilings_key
from gridpact.ledger.certificates.transactions import Ceilings, StateCeilings
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.rules.transactions import Kind, RaiseRules

OK = Verdict.ACCEPTED


def write_ceilings(bench, *energy_wh):
    body, ceilings = StateCeilings(ZONE, DAY, 0), Ceilings("ann", SLOT, list(energy_wh))
    return bench.write(ISSUER, Kind.CERTIFICATE_CEILINGS, body, ceilings)


@pytest.fixture
def bench():
    """A final day on which Ann exported 3,000, 400, 3,000 and 0 Wh."""
    bench = LimitedBench(11)
    bench.run_until(SLOT)
    bench.accept(write_ceilings(bench, 2000, 300, 500, 0))
    bench.finish_day()
    return bench


def test_the_lower_of_ceiling_and_export_limit_counts_also_after_a_correction(bench):
    bench.refuse(bench.issue(4400), Verdict.BEYOND_METERED)
    bench.issue_due()
    assert bench.list_certified_wh() == [[1000, 300, 500, 0]]
    bench.refuse(write_ceilings(bench, 0, 0, 0, 0), Verdict.ALREADY_CERTIFIED)
    bench.import_file({"ann": [900, 4000, 200, 4000]})
    assert bench.bill_day() == OK
    assert bench.list_certified_wh() == [[900, 300, 200, 0]]
    assert sum(bench.held("bob")) == 1400


def test_billing_keeps_the_ceilings_of_a_day_that_the_issuer_has_not_certified(bench):
    assert bench.bill_day() == OK
    assert bench.list_certified_wh() == [[1000, 300, 500, 0]]


def test_an_ended_day_loses_its_ceilings_and_gets_no_more_certificates(bench):
    assert (bench.bill_day(), bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0))) == (OK, OK)
    assert bench.view.entry(ceilings_key("ann", MARKET, DAY)) is None
    bench.refuse(bench.issue(4600), Verdict.DAY_ENDED)


def test_a_day_that_opened_under_rules_10_gets_no_ceilings():
    bench = LimitedBench(10)
    bench.run_until(SLOT)
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(11, 0)) == OK
    bench.refuse(write_ceilings(bench, 0), Verdict.RULES_VERSION_WRONG)


def test_an_ended_day_without_certificates_gets_no_ceilings():
    bench = LimitedBench(11)
    bench.finish_day([0] * 4)
    assert (bench.bill_day(), bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0))) == (OK, OK)
    bench.refuse(write_ceilings(bench, 9000), Verdict.DAY_ENDED)
