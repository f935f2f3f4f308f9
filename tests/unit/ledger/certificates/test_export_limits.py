"""From rules 8, energy above an export limit earns no certificates."""

import pytest
from msgspec.structs import replace
from tests.support.certificate_harness import ISSUER, ROOF, ZONE, CertificateBench
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, METERING, SLOT
from tests.unit.ledger.grid.test_limit_rules import GridBench

from gridpact.core.model import Role, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Device
from gridpact.ledger.certificates.balance import certificate_residuals, zone_residuals
from gridpact.ledger.certificates.keys import device_key
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.operations.certificates import plan_issuance

OK = Verdict.ACCEPTED
PLANT = replace(ROOF, meter="ann.meter", capacity_w=20_000, p_max_w=20_000)
EXPORT_WH = [3000, 400, 3000, 0]
"""Ann's export. Her limit is 1,000 Wh in each of the first two slots."""


class LimitedBench(GridBench):
    """A market with certificates, in which Ann's export is limited."""

    zone, device = CertificateBench.zone, CertificateBench.device
    device_readings, correct = CertificateBench.device_readings, CertificateBench.correct
    issue, held, measured = CertificateBench.issue, CertificateBench.held, CertificateBench.measured

    def __init__(self, rules=8, **devices):
        super().__init__(rules=rules, parties=[(ISSUER, Role.ISSUER)])
        self.rules, self.devices = rules, devices or {"roof": PLANT}
        self.accept(self.zone(SCHEMES["granular"]))
        self.pass_barrier()
        self.accept(*(self.device("ann", name, terms) for name, terms in self.devices.items()))
        self.publish()

    def check(self):
        super().check()
        state = self.application.state
        assert certificate_residuals(state, [DAY]) + zone_residuals(state) == []

    def finish_day(self, export_wh=EXPORT_WH, **output_wh):
        """Make the day final with Ann's export, and the output of her submetered devices."""
        self.run_until(SLOT + 4 * LENGTH_S)
        self.report({"ann": export_wh, "bob": [-5000] * 4})
        for name, values in output_wh.items():
            self.accept(self.device_readings("ann", name, *((0, wh) for wh in values)))
        self.run_until(SLOT + 86_400)

    def issue_due(self):
        """Send the issuance that the node's duty plans."""
        devices = {n: ("ann", self.value(device_key("ann", n), Device)) for n in self.devices}
        (request,) = plan_issuance(self.view, self.market, ZONE, DAY, devices, self.rules)
        self.accept(self.write(ISSUER, *request[:3]))
        self.pass_barrier()

    def list_certified_wh(self):
        registers = self.measured("ann").registers
        return [register.certified_wh for register in registers if any(register.certified_wh)]


@pytest.mark.parametrize(("rules", "first_wh"), [(7, 3000), (8, 1000)])
def test_issuance_and_billing_agree_on_the_energy_within_the_limit(rules, first_wh):
    bench = LimitedBench(rules)
    bench.finish_day()
    bench.refuse(bench.issue(first_wh + 3401), Verdict.BEYOND_METERED)
    bench.issue_due()
    before = bench.measured("ann")
    assert bench.bill_day() == OK
    assert bench.measured("ann") == before
    assert bench.list_certified_wh() == [[first_wh, 400, 3000, 0]]
    assert (sum(bench.held("bob")), sum(bench.held("ann"))) == (4400, first_wh - 1000)
    bench.refuse(bench.issue(2000), Verdict.ALREADY_CERTIFIED)


@pytest.mark.parametrize("is_stated", [False, True])
def test_a_corrected_file_earns_nothing_above_the_limit(is_stated):
    bench, corrected = LimitedBench(), {"ann": [900, 4000, 4000, 0], "bob": [-900, -4000, -4000, 0]}
    bench.finish_day()
    bench.issue_due()
    bench.import_file(corrected, stated_wh=corrected if is_stated else None)
    assert bench.bill_day() == OK
    assert bench.list_certified_wh() == [[900, 1000, 4000, 0]]
    assert sum(bench.held("bob")) == 5900


def test_a_day_that_is_billed_after_the_upgrade_loses_its_excess():
    bench = LimitedBench(7)
    bench.finish_day()
    bench.issue_due()
    assert bench.apply(Kind.RAISE_RULES, RaiseRules(8, 0)) == OK
    assert bench.bill_day() == OK
    assert bench.list_certified_wh() == [[1000, 400, 3000, 0]]


def test_the_excess_cannot_be_certified_once_the_day_has_lost_its_limits():
    bench = LimitedBench()
    bench.finish_day()
    assert (bench.bill_day(), bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0))) == (OK, OK)
    bench.refuse(bench.issue(2000), Verdict.DAY_ENDED)


def test_submetered_plants_share_the_excess_and_keep_what_is_consumed_behind_the_meter():
    plant = replace(PLANT, submetered=1)
    bench = LimitedBench(barn=plant, roof=plant)
    bench.finish_day([3000, 400, 0, 0], barn=[1000, 1000, 0, 0], roof=[3000, 3000, 0, 0])
    bench.issue_due()
    assert bench.list_certified_wh() == [[500, 1000, 0, 0], [1500, 3000, 0, 0]]
    bench.accept(bench.correct("ann", 0, 3400, sender=METERING))
    bench.pass_barrier()
    assert bench.list_certified_wh() == [[400, 1000, 0, 0], [1200, 3000, 0, 0]]


@pytest.mark.parametrize(("rules", "energy_wh"), [(7, 3000), (8, 1000)])
def test_a_battery_earns_nothing_for_discharging_above_the_limit(rules, energy_wh):
    battery = replace(PLANT, submetered=1, technology="storage", efficiency_ppm=900_000)
    bench = LimitedBench(rules, battery=battery)
    bench.finish_day([3000, 0, 0, 0], battery=[3000, 0, 0, 0])
    # The battery holds certified energy from earlier days.
    state, key = bench.view, device_key("ann", "battery")
    charged = replace(bench.value(key, Device), stored_uwh=5000 * 10**6)
    (request,) = plan_issuance(state, bench.market, ZONE, DAY, {"battery": ("ann", charged)}, rules)
    assert request.payload.energy_wh == energy_wh
