"""An in-memory ledger with one real market, whose office bills a day of a few slots."""

from collections import defaultdict

from msgspec.structs import replace
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    SLOT,
    Bench,
    genesis_with,
    with_one_seat,
)
from tests.support.timetables import TERMS, with_terms

from gridpact.core.codec import decode
from gridpact.core.model import AccountMode, BillLine, Phase, Quality, Role
from gridpact.ledger.days.balance import find_billing_violations
from gridpact.ledger.days.types import (
    BillDay,
    MarkedEnergy,
    MarkedPoint,
    MemberDay,
    Membership,
    Participation,
    ReportDay,
    SetMembership,
    member_day_key,
    midnight_s,
)
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import DEFAULT_LIMITS
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node import SimulatedKeys

PERIOD, NEXT_PERIOD = "2023-11", "2023-12"
RETAIL, FEED_IN, FEE = 300_000, 80_000, 20_000
"""The prices of `TERMS`. The band is 0.08 to 0.28, and its middle is 0.18."""


class RealBench(Bench):
    """A real market without a timetable, with members and the open slots of one day."""

    def __init__(self, *members, market=None, slots=1, rules=None, limits=DEFAULT_LIMITS, **terms):
        self.members, self.slots = members, slots
        self.lines = defaultdict(list)
        self.versions = defaultdict(int)
        self.market = market or book_market(MARKET, LENGTH_S)
        defaults = {"timetable": None, "own_supplier": 1}
        terms = replace(TERMS, **defaults | {"readings": ReadingSource.METERING_OPERATOR} | terms)
        genesis = with_one_seat(
            genesis_with(SimulatedKeys(7), limits=limits, parties=[("gridco", Role.GRID_COMPANY)])
        )
        super().__init__(with_terms(replace(genesis, markets=[self.market]), terms), rules=rules)
        for name in members:
            self.accept(
                self.register(name, AccountMode.POSTPAID, 10**12),
                self.meter(name, reporter=METERING),
            )
        self.pass_barrier()
        for name in members:
            self.enrol(name)
        self.open(slots=slots, prices=terms.build_tariff(DAY))

    @property
    def view(self):
        return self.application.state.draft(self.application.phase)

    def pass_barrier(self):
        self.accept(self.write(OPERATOR, Kind.BARRIER, Barrier(self.application.phase + 1)))

    def apply(self, kind, body, payload=None):
        """Send a deferred transaction as the operator, and return its verdict at the barrier."""
        self.accept(self.write(OPERATOR, kind, body, payload))
        self.pass_barrier()
        return list(self.events.values())[-1]

    def enrol(self, name, since="2023-01-01", until="2099-01-01", percent=100):
        term = Participation(f"{name}.point", midnight_s(since), midnight_s(until), percent, 0)
        return self.apply(
            Kind.MEMBERSHIP, SetMembership(MARKET, name, 0), Membership([term], [], [])
        )

    def advance(self, *phases):
        for phase in phases:
            self.move(phase, slots=self.slots)

    def report(self, net_wh, estimated=(), version=1, by_device=False):
        """Send slot readings; + is export, and members that are not listed have none."""
        self.accept(
            *(
                self.batch(
                    name,
                    net_wh.get(name, [0] * self.slots),
                    version=version,
                    sender=f"{name}.meter" if by_device and name not in estimated else METERING,
                    quality=Quality.ESTIMATED if name in estimated else Quality.MEASURED,
                )
                for name in self.members
            )
        )

    def deliver(self, net_wh, last=Phase.FINAL, **options):
        """Take the day from its current phase to `last` with these readings."""
        early = Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED
        self.advance(*(phase for phase in early if phase > self.slot().phase))
        self.report(net_wh, **options)
        late = Phase.METERED, Phase.SETTLED, Phase.FINAL
        self.advance(*(phase for phase in late if phase <= last))

    def import_file(self, net_wh, stated_wh=None, provisional=(), point=None, day=DAY):
        """Send daily readings, optionally with the grid operator's allocation; + is export."""
        for name, values in net_wh.items():
            self.versions[name] += 1
            stated = (stated_wh or {}).get(name, [])
            registers = (
                [max(0, sign * wh) for wh in source]
                for source in (values, stated)
                for sign in (-1, 1)
            )
            readings = MarkedPoint(point or f"{name}.point", *registers, [], [], list(provisional))
            body = ReportDay(MARKET, name, day, self.versions[name])
            payload = MarkedEnergy(self.versions[name], [readings])
            self.accept(self.write(METERING, Kind.MARKED_DAY_ENERGY, body, payload))

    def bill_day(self, period=PERIOD):
        return self.apply(Kind.BILL_DAY, BillDay(MARKET, DAY, period, 0))

    def member_day(self, name):
        return self.view.get(member_day_key(name, MARKET, DAY), MemberDay)

    def summarize(self, name):
        """Return the energy and amount of each current line, by kind and part."""
        day = self.member_day(name)
        return {
            f"{line.kind.name.lower()} {line.reference.rpartition('.')[2]}": (
                line.energy_wh,
                line.amount_nano,
            )
            for line in (day.lines if day else ())
        }

    def list_lines(self, name, period=PERIOD):
        return self.lines[bill_key(name, period)]

    def sum_period(self, name, period=PERIOD):
        return sum(line.amount_nano for line in self.list_lines(name, period))

    def _execute(self, proposal, candidates):
        result = super()._execute(proposal, candidates)
        assert find_billing_violations(self.application.state, result.changes) == []
        for document in result.documents:
            if document.series.startswith(("bill/", "credit/")):
                self.lines[document.series].append(decode(BillLine, document.data))
        return result


def slot_start(index):
    return SLOT + index * LENGTH_S
