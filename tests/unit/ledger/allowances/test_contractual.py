"""A cycle's market-based carbon follows retired certificates and agrees with all statements."""

import msgspec
import pytest
from tests.support.allowance_harness import RULES, AllowanceBench, allocation
from tests.support.carbon_harness import NEXT, SLOTS, allotment
from tests.support.certificate_harness import ISSUER, ROOF, CertificateBench
from tests.support.ledger_harness import DAY, SLOT, TARIFF

from gridpact.core.model import CarbonStatement, Phase, Role, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.ledger.allowances import emissions
from gridpact.ledger.allowances.emissions import final_days
from gridpact.ledger.allowances.types import Basis, Emissions
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.keys import carbon_key

CONTRACTUAL = msgspec.structs.replace(RULES, emissions=Emissions.SUPPLIED)
ALL_SUPPLIED_UG = 2_000 * 500_000
"""Ann uses 1,000 Wh in each slot."""
GREEN_UG = 600 * 40_000 + 1_400 * 500_000
"""Ann's carbon after retiring the certificates of the 600 Wh that she bought from Bob."""


class GreenBench(AllowanceBench):
    """The day of `carbon_harness`, with a certificate zone for Bob's rooftop plant."""

    zone, device, issue = CertificateBench.zone, CertificateBench.device, CertificateBench.issue
    retire, use = CertificateBench.retire, CertificateBench.use

    def __init__(self) -> None:
        super().__init__("ann", "bob", rules=CONTRACTUAL, parties=[(ISSUER, Role.ISSUER)])
        self.accept(self.zone(SCHEMES["granular"]))
        self.barrier()
        self.accept(self.device("bob", "roof", msgspec.structs.replace(ROOF, meter="bob.meter")))
        self.barrier()
        self.accept(self.tariff(), self.tariff(first_s=NEXT))
        self.move(Phase.OPEN, slots=2)
        self.accept(self.bid("ann", 200_000, 600), self.offer("bob", 100_000, 600))
        self.walk(Phase.DELIVERED, slots=2)
        self.accept(self.batch("ann", [-1_000, -1_000], sender="ann.meter"))
        self.accept(self.batch("bob", [600, 50], sender="bob.meter"))
        self.walk(Phase.SETTLED, slots=2)
        self.accept(*allotment(self))
        self.move(Phase.FINAL, slots=len(SLOTS))
        self.accept(self.issue(650))
        self.barrier()


def verified_ug(bench: AllowanceBench) -> int:
    """Return Ann's verified emissions for a cycle that covers this day."""
    bench.accept(bench.part("ann", 100), bench.part("bob", 0))
    assert bench.by_claim(bench.opening(allocation(Basis.STATED, 100))) == Verdict.ACCEPTED
    assert bench.by_claim(bench.verification()) == Verdict.ACCEPTED
    return bench.holding("ann").duty.emitted_ug


def test_cycle_emissions_come_from_the_usage_statement() -> None:
    bench = GreenBench()
    bench.accept(bench.retire("ann"))
    assert bench.use("ann").carbon_ug == GREEN_UG
    assert verified_ug(bench) == GREEN_UG


def test_missing_or_late_retirement_leaves_the_supplier_mix() -> None:
    bench = GreenBench()
    assert verified_ug(bench) == ALL_SUPPLIED_UG
    bench.accept(bench.retire("ann"))
    assert bench.holding("ann").duty.emitted_ug == ALL_SUPPLIED_UG


def test_historical_allocation_uses_the_same_emissions() -> None:
    bench = GreenBench()
    bench.accept(bench.retire("ann"))
    how = allocation(Basis.HISTORY, 10**6, 1_000, DAY, DAY)
    opening = bench.opening(how, first="2023-11-15", last="2023-11-15")
    assert bench.by_claim(opening) == Verdict.ACCEPTED
    assert bench.holding("ann").flows.allocated == GREEN_UG // CONTRACTUAL.unit_ug


def test_carbon_statement_omits_market_based_carbon_with_certificates() -> None:
    statement = GreenBench().value(carbon_key("ann", DAY), CarbonStatement)
    assert statement.load_wh == 2_000
    assert statement.bought_wh == statement.supplied_wh == statement.supplied_ug == 0


def test_without_certificates_contracts_count() -> None:
    bench = AllowanceBench(rules=CONTRACTUAL)
    bench.trade_a_day()
    assert verified_ug(bench) == GREEN_UG


def test_verification_reads_only_the_slots_near_the_cycle(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Verification does not scan the 500 slots with tariffs from months earlier."""
    bench = AllowanceBench()
    bench.trade_a_day()
    old_s = SLOT - 100 * 86_400
    old = msgspec.structs.replace(TARIFF, billing_day="2023-08-06")
    rules, read = rules_of(bench.genesis), []

    def slots_read() -> int:
        read.clear()
        assert final_days(Draft(bench.application.state, 0), rules, DAY, DAY) == [DAY]
        return len(read)

    slot_key = emissions.slot_key
    monkeypatch.setattr(
        emissions, "slot_key", lambda *names: read.append(names) or slot_key(*names)
    )
    before = slots_read()
    for first_s in range(old_s, old_s + 500 * 900, 50 * 900):
        bench.accept(bench.tariff(old, first_s=first_s, slots=50))
    bench.barrier()
    assert slots_read() == before
