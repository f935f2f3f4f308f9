"""Market terms for tests, and an in-memory ledger that follows its timetable."""

from msgspec.structs import replace
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    PRICES,
    SLOT,
    VALIDATORS,
    Bench,
    genesis_with,
    with_one_seat,
)

from gridpact.core.model import AccountMode, Clock, Phase, Role, SlotState, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app import genesis5
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import Validator
from gridpact.ledger.rules.keys import CLOCK, slot_key
from gridpact.ledger.rules.slots import all_have_reported
from gridpact.ledger.rules.terms import MarketTerms, ReadingSource, Timetable
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.timetable import find_next_tariff, find_plan, list_day_phases, list_plans
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase, SetDayTariff
from gridpact.node import SimulatedKeys
from gridpact.node.client.submitter import Submitter

TIMETABLE = Timetable(
    open_s=7_200, gate_s=600, day_ahead=0, clearing_s=120, readings_s=7_200, grace_s=1_800
)
TERMS = MarketTerms(
    market=MARKET,
    first_day=DAY,
    start_s=SLOT,
    time_zone="UTC",
    timetable=TIMETABLE,
    correction_days=90,
    retail_micro_per_kwh=300_000,
    feed_in_micro_per_kwh=80_000,
    network_fee_micro_per_kwh=20_000,
    region="north",
    own_supplier=0,
    readings=ReadingSource.DEVICES,
)
"""Terms with the prices of `ledger_harness.TARIFF`, starting at its `SLOT`."""


def with_terms(genesis, *terms, rehearsal=None):
    """Return the genesis as version 5, with these terms."""
    return replace(genesis, version=genesis5.VERSION, terms=list(terms), rehearsal=rehearsal)


def list_terms_rows(make):
    """Return the verdict table's rows for terms of a market that already has tariffs."""
    without_spread = replace(TERMS, retail_micro_per_kwh=1)
    unknown = SetTerms(replace(without_spread, market="nowhere"), 0)
    return [
        make("no role, no such market", AUDITOR, unknown),
        make("no such market, no price spread", OPERATOR, unknown),
        make("no price spread, after a tariff", OPERATOR, SetTerms(without_spread, 0)),
        make("after a tariff", OPERATOR, SetTerms(TERMS, 0)),
    ]


class TimedBench(Bench):
    """A ledger with one real market, whose blocks carry the time `now_s`."""

    def __init__(self, market=None, terms=TERMS):
        self.market = market or book_market(MARKET, LENGTH_S)
        self.terms = terms
        self.now_s = terms.start_s - SECONDS_PER_DAY
        genesis = replace(with_one_seat(genesis_with(SimulatedKeys(7))), markets=[self.market])
        super().__init__(with_terms(genesis, terms))

    @property
    def view(self):
        return self.application.state.draft(self.application.phase)

    def block(self, *transactions, time_s=0):
        return super().block(*transactions, time_s=time_s or self.now_s)

    def pass_barrier(self):
        self.accept(self.write(OPERATOR, Kind.BARRIER, Barrier(self.application.phase + 1)))

    def price_day(self, day=DAY, slots=4, last_length_s=0):
        """Put the tariff of the next day in force."""
        start_s, _ = find_next_tariff(self.view, MARKET)
        last_length_s = last_length_s or self.market.slot_length_s
        body = SetDayTariff(MARKET, start_s, slots, last_length_s, self.terms.build_tariff(day), 0)
        self.accept(self.write(PRICES, Kind.DAY_TARIFF, body))
        self.pass_barrier()

    def plan(self, start_s=SLOT):
        return find_plan(self.view, self.market, start_s)

    def find_next(self):
        def has_readings(start_s):
            slot = self.value(slot_key(MARKET, start_s), SlotState)
            return all_have_reported(self.view, MARKET, {start_s: slot})

        phases = [
            due
            for plan in list_plans(self.view, self.market)
            for due in list_day_phases(self.view, plan, self.now_s, has_readings)
        ]
        return min(phases, key=lambda due: (due.due_s, due.starts[0], due.phase), default=None)

    def run_until(self, time_s, sender=OPERATOR):
        """Send every phase at the moment it is due, up to `time_s`; return the phases sent."""
        sent = []
        while (due := self.find_next()) is not None and due.due_s <= time_s:
            if due.due_s > self.now_s:
                self.now_s = due.due_s
                continue
            clock = self.view.get(CLOCK, Clock)
            number = 1 if clock is None else clock.phase + 1
            slots = len(due.starts)
            body = MovePhase(due.market, number, due.phase, due.starts[0], slots, max(0, due.due_s))
            self.accept(self.write(sender, Kind.PHASE, body))
            sent.append(due)
        self.now_s = time_s
        return sent


class LateMarket:
    """Signs for a market whose operator opened the day and left; its first slot is long over."""

    def __init__(self, now_s, validators=VALIDATORS, rehearsal=None):
        self.past_s = now_s - 7_200
        self.coming_s = now_s + 3 * LENGTH_S
        """A slot whose gate closes 35 minutes after `now_s`."""
        keys = SimulatedKeys(7)
        added = [(name, Role.VALIDATOR) for name in validators if name not in VALIDATORS]
        genesis = replace(
            genesis_with(keys, parties=added),
            markets=[book_market(MARKET, LENGTH_S)],
            validators=[Validator(name, 1) for name in validators],
        )
        terms = replace(TERMS, start_s=self.past_s)
        self.bench = Bench(with_terms(genesis, terms, rehearsal=rehearsal), keys)

    def sign_opening(self):
        """Return the blocks that admit the member `ann` and open the day."""
        bench = self.bench
        return [
            [
                bench.register("ann", AccountMode.POSTPAID),
                bench.meter("ann"),
                bench.tariff(first_s=self.past_s, slots=24),
            ],
            [bench.phase(Phase.OPEN, first_s=self.past_s, slots=24, number=1)],
        ]

    def sign_bid(self, start_s):
        return self.bench.bid("ann", 200_000, 100, slot_s=start_s)

    async def open(self, engine):
        for block in self.sign_opening():
            assert set(await Submitter(engine).transmit(block)) == {Verdict.ACCEPTED}

    async def check_gates(self, engine):
        """Assert that the engine enforces the timetable while no operator acts."""
        transmit = Submitter(engine).transmit
        bids = [self.sign_bid(self.past_s), self.sign_bid(self.coming_s)]
        assert await transmit(bids) == [Verdict.GATE_CLOSED, Verdict.ACCEPTED]
        early = self.bench.phase(Phase.CLOSED, first_s=self.past_s, slots=12, number=2)
        assert await engine.submit(*early) == Verdict.TOO_EARLY
        due = self.bench.phase(Phase.CLOSED, first_s=self.past_s, slots=9, number=2, sender="val-2")
        assert await transmit([due]) == [Verdict.ACCEPTED]
