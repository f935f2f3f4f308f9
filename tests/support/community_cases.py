"""A community that settles whole days, and its transactions with every fault that they can have."""

from collections.abc import Callable, Iterator
from typing import Any

import msgspec
from tests.support.ledger_harness import (
    AUDITOR,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    PRICES,
    Bench,
    Signed,
    genesis_with,
    with_one_seat,
)

from gridpact.core.codec import Wire
from gridpact.core.model import (
    AccountMode,
    Bill,
    BillLine,
    Clock,
    FeePayer,
    LineKind,
    Side,
    Verdict,
)
from gridpact.ledger.archive.types import ArchiveDay, ArchivePeriod
from gridpact.ledger.days.pairs import PairedDay, PairedSide, PairedSlot, PairedTrade
from gridpact.ledger.days.trading import DayPrices, SlotPrice, TradedDay, TradedSlot
from gridpact.ledger.days.types import (
    BillDay,
    Charge,
    CommunityDay,
    DayEnergy,
    DayMarks,
    DocumentCount,
    EndDay,
    GridPrices,
    Issued,
    IssuedDocument,
    IssueDocuments,
    MarkedEnergy,
    MarkedPoint,
    MemberDay,
    MemberKey,
    Membership,
    Participation,
    PointDay,
    PointEnergy,
    PointMarks,
    PointPrice,
    PriceWindow,
    ReportDay,
    SetMemberKey,
    SetMembership,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
    Share,
    TimedPrices,
    midnight_s,
)
from gridpact.ledger.kernel.archive import Archive
from gridpact.ledger.rules.archived_days import ArchivedDays
from gridpact.ledger.rules.fulfilment import FineBasis, Fines, Fulfilment, RoundResult, Shortfall
from gridpact.ledger.rules.genesis import Deviations, Market
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import CLOCK, RoundDeal, bill_key
from gridpact.ledger.rules.obligations import Allocation, Obligation, SlotObligations
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.ledger.settlement.transfers import AgreedTransfer
from gridpact.markets.sharing.rules import ALWAYS_S, MIDDLE, SharingKey, SharingRules
from gridpact.node import SimulatedKeys

DAY, NEXT, ENDED = "2026-11-03", "2026-11-04", "2026-11-02"
PERIOD, LATER = "2026-11", "2026-12"
CONTENT = b"\xd0" * 32
KEY = b"\xa5" * 32
Make = Callable[..., Any]


def next_barrier(bench: Bench) -> Signed:
    """The operator lets what waits take effect."""
    number = bench.value(CLOCK, Clock).phase + 1
    return bench.write(OPERATOR, Kind.BARRIER, Barrier(number))


class Community(Bench):
    """Ann and Ben take part with all they use, Sun with all it gives."""

    def __init__(
        self,
        key: SharingKey = SharingKey.DYNAMIC,
        rules: int = RULES_VERSION,
        *,
        alone: bool = False,
    ) -> None:
        keys = SimulatedKeys(7)
        genesis = with_one_seat(genesis_with(keys))
        market = Market(MARKET, LENGTH_S, "sharing", SharingRules(key, MIDDLE, [], []))
        markets = [market] if alone else [market, *genesis.markets[1:]]
        super().__init__(msgspec.structs.replace(genesis, markets=markets, app_version=rules), keys)
        members = ("ann", "ben", "sun")
        self.accept(*(self.register(name, AccountMode.POSTPAID) for name in members))
        self.barrier()
        self.accept(*(self.joins(name) for name in members))
        self.barrier()

    def ask(
        self, kind: Kind, body: Wire, payload: Wire | None = None, by: str = OPERATOR
    ) -> Signed:
        return self.write(by, kind, body, payload)

    def barrier(self) -> None:
        self.accept(next_barrier(self))

    def joins(
        self, name: str, since: str = "2026-01-01", until_s: int = ALWAYS_S, share: int = 0
    ) -> Signed:
        spans = (f"{name}.point", midnight_s(since), until_s)
        shares = [Share(spans[0], "", *spans[1:], share)] if share else []
        terms = Membership([Participation(*spans, 100, 1)], shares, [])
        return self.ask(Kind.MEMBERSHIP, SetMembership(MARKET, name, 0), terms)

    def saw(
        self, name: str, taken: list[int], given: list[int], day: str = DAY, version: int = 1
    ) -> Signed:
        seen = DayEnergy(version, [PointEnergy(f"{name}.point", taken, given, [], [], [])])
        return self.ask(Kind.DAY_ENERGY, ReportDay(MARKET, name, day, version), seen, METERING)

    def settle(self, day: str = DAY, period: str = PERIOD, *, stated: bool = False) -> Verdict:
        """At 0.20, of which producers get 0.15."""
        body = SettleDay(MARKET, day, period, 200_000, 150_000, int(stated), 0)
        self.accept(self.ask(Kind.SETTLE_DAY, body))
        self.barrier()
        return list(self.events.values())[-1]

    def issue(
        self, name: str, number: int, period: str = PERIOD, charge: int = 0, off: int = 0
    ) -> Verdict:
        key = bill_key(name, period)
        total = self.value(key, Bill).total_nano + charge + off
        charges = [Charge("fee", charge)] if charge else []
        issued = Issued(number, charges, [IssuedDocument(CONTENT, total)])
        self.accept(
            self.ask(Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, name, period, number, 0), issued)
        )
        self.barrier()
        return list(self.events.values())[-1]

    def total(self, name: str, period: str = PERIOD) -> int:
        return self.value(bill_key(name, period), Bill).total_nano

    def report(self, day: str = DAY) -> None:
        """Two intervals: 900 Wh for needs of 600 and 400, then 500 for 100 and 100."""
        self.accept(
            self.saw("ann", [600, 100], [], day),
            self.saw("ben", [400, 100], [], day),
            self.saw("sun", [], [900, 500], day),
        )


PRICE = PointPrice("ann.point", 0, ALWAYS_S, 180_000)
TERMS = Membership([Participation("ann.point", 0, ALWAYS_S, 100, 1)], [], [PRICE])
SEEN = DayEnergy(2, [PointEnergy("ann.point", [1, 2], [], [], [], [1])])
PAPERS = Issued(1, [Charge("fee", -5)], [IssuedDocument(CONTENT, -5)])


def timed_day(*windows: PriceWindow) -> SettleTimedDay:
    """Settle at 0.20 and 0.15 outside the windows."""
    return SettleTimedDay(
        MARKET, DAY, PERIOD, 200_000, 150_000, 0, 7, TimedPrices(86_400, list(windows))
    )


def grid_day(*windows: PriceWindow, timed: TimedPrices | None = None) -> SettleGridDay:
    """Settle shared energy at 0.20 and 0.15, and grid energy at 0.30 and 0.05 outside windows."""
    grid = GridPrices(300_000, 50_000, TimedPrices(86_400, list(windows)) if windows else None)
    return SettleGridDay(MARKET, DAY, PERIOD, 200_000, 150_000, 0, 7, timed, grid)


def marked(substitute: list[int], provisional: list[int], copies: int = 1) -> MarkedEnergy:
    """Return Ann's readings of four intervals, of which the last is estimated."""
    point = MarkedPoint("ann.point", [1, 2, 3, 4], [], [], [], [3], substitute, provisional)
    return MarkedEnergy(2, [point] * copies)


REPORT = ReportDay(MARKET, "ann", DAY, 2)
EVENING = PriceWindow("evening", 43_200, 86_400, 100_000, 50_000)
COMMUNITY_BODIES: dict[Kind, tuple[Wire, Wire | None]] = {
    Kind.MEMBERSHIP: (SetMembership(MARKET, "ann", 7), TERMS),
    Kind.DAY_ENERGY: (ReportDay(MARKET, "ann", DAY, 2), SEEN),
    Kind.SETTLE_DAY: (SettleDay(MARKET, DAY, PERIOD, 200_000, 150_000, 0, 7), None),
    Kind.ISSUE_DOCUMENTS: (IssueDocuments(MARKET, "ann", PERIOD, 1, 7), PAPERS),
    Kind.END_DAY: (EndDay(MARKET, DAY, 7), None),
    Kind.MEMBER_KEY: (SetMemberKey(MARKET, "ann", KEY, 1, 7), None),
    Kind.SETTLE_TIMED_DAY: (timed_day(EVENING), None),
    Kind.SETTLE_GRID_DAY: (grid_day(EVENING), None),
    Kind.MARKED_DAY_ENERGY: (REPORT, marked([0], [1, 2])),
    Kind.BILL_DAY: (BillDay(MARKET, DAY, PERIOD, 7), None),
    Kind.ARCHIVE_PERIOD: (ArchivePeriod(MARKET, PERIOD, 7), None),
    Kind.ARCHIVE_DAY: (ArchiveDay(MARKET, ENDED, PERIOD, 7), None),
}

LINE = BillLine(
    midnight_s(DAY), LineKind.PURCHASE, 0, "lv1.2026-11-03.shared", 3, 400_000, -600_000
)
COMMUNITY_VALUES = (
    TERMS,
    SEEN,
    MemberDay(1, 2, [LINE], [PointDay("ann.point", 3, 0, 3, 0)]),
    CommunityDay([1, 2], [900, 500], [1, 2], 200_000, 150_000, 0, 0),
    PAPERS,
    DocumentCount(1),
    MemberKey(KEY, 1),
    TimedPrices(86_400, [EVENING]),
    grid_day(EVENING).grid,
    DayMarks([PointMarks("ann.point", [0], [1, 2])]),
    TradedDay(1, [TradedSlot(900, 9, 0, 8, 0, 1, 0, 5, -650_000, 0, 0)]),
    PairedDay(
        [
            PairedSlot(
                900,
                [PairedSide(Side.BID, Allocation.AS_SENT, 0, [PairedTrade(0, "sun", 9, 0)])],
                1,
                AgreedTransfer(-650_000, 0, 9, 360_000),
            )
        ]
    ),
    Fulfilment(
        [Shortfall(900, 0, "sun", "ann", Side.OFFER, 9, 4, 150_000, 0, 150_000, 1, 0)],
        [SlotObligations(900, Side.OFFER, Allocation.IN_ORDER, [Obligation(0, "ann", 9)])],
        RoundResult(9, 5, 0, 0, 250, 90, 50, 10),
        [RoundDeal("ann", Side.OFFER, 9, 5, 0)],
        FineBasis(600_000, 1, 1000, 100),
        Fines(8, 0),
        Fines(4, 0),
    ),
    Deviations(),
    DayPrices(DAY, 900, 1_800, 0, 1, FeePayer.BUYER, [SlotPrice(900, 7, 8)], KEY),
    Archive(2, [CONTENT]),
    ArchivedDays([(ENDED, DAY)], 5),
)


def world() -> Community:
    """One day is settled, another has ended; Ann has her documents of November, Sun a meter."""
    chain = Community()
    for day in (ENDED, DAY):
        chain.report(day)
        chain.settle(day)
    chain.accept(chain.ask(Kind.END_DAY, EndDay(MARKET, ENDED, 0)))
    chain.barrier()
    chain.issue("ann", 1)
    chain.accept(chain.meter("sun"))
    chain.barrier()
    return chain


def _rows(kind: Kind, *more: tuple[str, Wire, Wire | None]) -> Callable[[Make, Wire], list[Any]]:
    """Rows of the table; `more` are the faults that only this kind has."""
    body, payload = COMMUNITY_BODIES[kind]
    sender = METERING if kind in {Kind.DAY_ENERGY, Kind.MARKED_DAY_ENERGY} else OPERATOR
    nowhere = msgspec.structs.replace(body, market="lv9")

    def rows(make: Make, odd: Wire) -> list[Any]:
        odd_rows = [make("odd payload, no role, no market", AUDITOR, nowhere, odd)]
        return [
            *(odd_rows if payload is not None else []),
            make("no role, no market", AUDITOR, nowhere, payload),
            make("no market", sender, nowhere, payload),
            *(make(faults, sender, *written) for faults, *written in more),
            make("", sender, body, payload),
        ]

    return rows


def _day(participant: str, day: str, version: int) -> tuple[Wire, Wire]:
    return ReportDay(MARKET, participant, day, version), msgspec.structs.replace(
        SEEN, version=version
    )


ROWS: dict[Kind, Callable[[Make, Wire], list[Any]]] = {
    Kind.MEMBERSHIP: _rows(Kind.MEMBERSHIP),
    Kind.DAY_ENERGY: _rows(
        Kind.DAY_ENERGY,
        ("no member, ended", *_day("eve", ENDED, 1)),
        ("a version that is there", *_day("ann", DAY, 1)),
        ("ended", *_day("ann", ENDED, 1)),
    ),
    Kind.SETTLE_DAY: _rows(
        Kind.SETTLE_DAY,
        ("producers get more", SettleDay(MARKET, DAY, PERIOD, 1, 2, 0, 0), None),
    ),
    Kind.ISSUE_DOCUMENTS: _rows(
        Kind.ISSUE_DOCUMENTS,
        ("another number inside", IssueDocuments(MARKET, "ann", PERIOD, 2, 0), PAPERS),
    ),
    Kind.END_DAY: _rows(Kind.END_DAY),
    Kind.MEMBER_KEY: _rows(Kind.MEMBER_KEY),
    Kind.SETTLE_TIMED_DAY: _rows(
        Kind.SETTLE_TIMED_DAY,
        ("an empty window, producers get more", timed_day(PriceWindow("a", 5, 5, 1, 2)), None),
        ("windows overlap", timed_day(PriceWindow("a", 0, 43_201, 2, 1), EVENING), None),
        ("a window after the day", timed_day(PriceWindow("a", 0, 86_401, 2, 1)), None),
        ("producers get more", timed_day(PriceWindow("a", 0, 5, 1, 2)), None),
    ),
    Kind.MARKED_DAY_ENERGY: _rows(
        Kind.MARKED_DAY_ENERGY,
        ("a mark after the day, ended", ReportDay(MARKET, "ann", ENDED, 2), marked([4], [])),
        ("marks out of order", REPORT, marked([], [1, 0])),
        ("substitute and provisional", REPORT, marked([1], [1])),
        ("estimated and provisional", REPORT, marked([], [3])),
        ("a metering point twice", REPORT, marked([0], [], copies=2)),
        ("ended", ReportDay(MARKET, "ann", ENDED, 2), marked([0], [])),
    ),
    Kind.SETTLE_GRID_DAY: _rows(
        Kind.SETTLE_GRID_DAY,
        ("windows overlap", grid_day(PriceWindow("a", 0, 43_201, 2, 1), EVENING), None),
        ("producers get more", grid_day(timed=timed_day(PriceWindow("a", 0, 5, 1, 2)).timed), None),
    ),
}


def list_bill_day_rows(make: Make) -> list[Any]:
    """Return the rows for a ledger without terms; test_billing.py covers real markets."""
    body, _ = COMMUNITY_BODIES[Kind.BILL_DAY]
    return [make("no role, no terms", AUDITOR, body), make("no terms", OPERATOR, body)]


def list_archive_rows(make: Callable[[Kind], Make]) -> Iterator[tuple[str, list[Any]]]:
    """Yield the rows for a ledger with several markets; test_handlers.py covers one market."""
    for kind in (Kind.ARCHIVE_PERIOD, Kind.ARCHIVE_DAY):
        faults = ("no role, several markets", AUDITOR), ("several markets", OPERATOR)
        yield kind.name.lower(), [make(kind)(*row, COMMUNITY_BODIES[kind][0]) for row in faults]


def barriers(make: Make) -> list[Any]:
    """Rows of a barrier without slots."""
    return [
        make("no role, a wrong number", PRICES, Barrier(0)),
        make("a wrong number", OPERATOR, Barrier(0)),
        ("", OPERATOR, next_barrier),
    ]


def barrier_rows(make: Callable[[Kind], Make]) -> list[Any]:
    """What is accepted first, and refused when it would take effect."""
    stolen = Membership([Participation("sun.point", 0, ALWAYS_S, 100, 1)], [], [])
    settled = SettleDay(MARKET, DAY, PERIOD, 300_000, 150_000, 0, 0)
    documents = IssueDocuments(MARKET, "ben", PERIOD, 2, 0)
    wrong = Issued(2, [], [IssuedDocument(CONTENT, 1)])
    return [
        make(Kind.MEMBERSHIP)(
            "a point in two hands", OPERATOR, SetMembership(MARKET, "ann", 0), stolen
        ),
        make(Kind.SETTLE_DAY)("documents are out", OPERATOR, settled),
        make(Kind.ISSUE_DOCUMENTS)("another amount", OPERATOR, documents, wrong),
        *(
            make(Kind.MEMBER_KEY)(fault, OPERATOR, SetMemberKey(MARKET, name, KEY, 1, 0))
            for fault, name in (("the key of no member", "prices"), ("has a meter", "sun"))
        ),
    ]
