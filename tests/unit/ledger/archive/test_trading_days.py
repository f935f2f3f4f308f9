"""What keeps a traded day in the live state, and what the state keeps of an archived one."""

from msgspec.structs import replace
from tests.support.allowance_harness import RULES, SCHEME
from tests.support.fuel_cases import FUEL_BODIES, GAS
from tests.support.ledger_harness import AUDITOR, DAY, LENGTH_S, MARKET, OPERATOR, SLOT
from tests.support.real_market import PERIOD, RealBench
from tests.support.timetables import TIMETABLE

from gridpact.core.model import CarbonRules, MemberCarbon, Phase, Role, SlotCarbon, Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.types import SetAllowanceRules
from gridpact.ledger.archive.types import ArchiveDay, ArchivePeriod
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.certificates.transactions import OpenZone
from gridpact.ledger.days.types import EndDay, Issued, IssueDocuments
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.archived_days import ArchivedDays
from gridpact.ledger.rules.transactions import GrantRole, Kind


class LateBench(RealBench):
    """A market with a timetable, whose every block is a week later than the one before."""

    def __init__(self, market=None):
        super().__init__("ada", market=market, timetable=TIMETABLE)

    def block(self, *transactions, time_s=0):
        time_s = max(SLOT, self.application.time_s) + 7 * SECONDS_PER_DAY
        return super().block(*transactions, time_s=time_s)

    def archive(self):
        """Invoice and end the day, and return the verdict on archiving it."""
        for kind, *content in (
            (Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, "ada", PERIOD, 1, 0), Issued(1, [], [])),
            (Kind.END_DAY, EndDay(MARKET, DAY, 0)),
            (Kind.ARCHIVE_PERIOD, ArchivePeriod(MARKET, PERIOD, 0)),
        ):
            assert self.bill_day() in {Verdict.ACCEPTED, Verdict.DAY_ENDED}
            assert self.apply(kind, *content) == Verdict.ACCEPTED
        return self.apply(Kind.ARCHIVE_DAY, ArchiveDay(MARKET, DAY, PERIOD, 0))


def test_a_day_stays_while_its_certificates_can_be_issued():
    bench = LateBench()
    bench.apply(Kind.GRANT_ROLE, GrantRole(AUDITOR, Role.ISSUER, 1, 0))
    bench.apply(Kind.OPEN_ZONE, OpenZone(MARKET, MARKET, AUDITOR, SCHEMES["granular"], 0))
    bench.deliver({"ada": [-9]})
    assert bench.archive() == Verdict.DAY_IN_USE


def test_a_day_stays_while_allowances_may_be_allocated_from_it():
    bench = LateBench()
    bench.apply(Kind.GRANT_ROLE, GrantRole(OPERATOR, Role.ALLOWANCE_AUTHORITY, 1, 0))
    bench.apply(Kind.ALLOWANCE_RULES, SetAllowanceRules(SCHEME, RULES, 0))
    bench.deliver({"ada": [-9]})
    assert bench.archive() == Verdict.DAY_IN_USE


def test_carbon_in_storage_still_balances_when_the_day_that_charged_it_is_archived():
    bench = LateBench(replace(book_market(MARKET, LENGTH_S), carbon=CarbonRules(0, 200_000)))
    bench.deliver({"ada": [-10]}, Phase.SETTLED)
    ug = 10 * 200_000
    totals = SlotCarbon(200_000, 10, 0, 0, 0, 10, 0, 0, ug, 0, 0, 0, ug, 0, 0)
    bench.accept(
        bench.member_carbon("ada", MemberCarbon(0, 0, 10, 0, 0, ug, 0)), bench.slot_carbon(totals)
    )
    bench.advance(Phase.FINAL)
    assert bench.archive() == Verdict.ACCEPTED
    assert bench.entry(f"slot-carbon/{MARKET}/{SLOT}") is None
    assert bench.value(f"archived-days/{MARKET}", ArchivedDays).stored_ug == ug


def test_a_days_factors_are_archived_with_it_and_stay_closed():
    bench = LateBench(replace(book_market(MARKET, LENGTH_S), carbon=CarbonRules(0, 200_000)))
    bench.deliver({"ada": [0]}, Phase.SETTLED)
    series, _ = FUEL_BODIES[Kind.INTENSITIES]
    assert bench.apply(Kind.INTENSITIES, series) == Verdict.ACCEPTED
    totals = SlotCarbon(72_000, *[0] * 14)
    bench.accept(bench.member_carbon("ada", MemberCarbon(*[0] * 7)), bench.slot_carbon(totals))
    bench.advance(Phase.FINAL)
    keys = f"intensities/{MARKET}/{DAY}", f"carbon-day/{MARKET}/{DAY}"
    assert all(map(bench.entry, keys))
    assert bench.archive() == Verdict.ACCEPTED
    assert not any(map(bench.entry, keys))
    assert bench.apply(Kind.INTENSITIES, series) == Verdict.CARBON_DAY_CLOSED
    earlier = replace(GAS, first_day="2023-01-01")
    assert bench.apply(Kind.FUEL, SetFuel("ada", 0), earlier) == Verdict.CARBON_DAY_CLOSED
