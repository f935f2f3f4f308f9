"""A real market's scheme of allowances, on a state whose days are made final by hand."""

from msgspec.structs import replace
from tests.support.balances import balance_violations
from tests.support.ledger_harness import LENGTH_S, MARKET, OPERATOR
from tests.support.real_market import RealBench

from gridpact.community.governance.allowance_terms import DEFAULT_TERMS
from gridpact.core.codec import decode
from gridpact.core.model import CarbonRules, CarbonStatement, Phase, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.allowances.automatic import apply_advance_cycle
from gridpact.ledger.allowances.keys import statement_key
from gridpact.ledger.allowances.plan import (
    find_latest_cycle,
    store_allowance_terms,
)
from gridpact.ledger.allowances.terms import SCHEME, AdvanceCycle
from gridpact.ledger.allowances.types import (
    AllowanceStatement,
)
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.interfaces import DeferredContext
from gridpact.ledger.rules.keys import carbon_key
from gridpact.ledger.rules.timetable import Schedule, schedule_key

MEMBERS = "ann", "bob", "cyd"


class SchemeBench:
    """A scheme from 1 January 2024, with 1 kg a day and a grid that emits 200 g per kWh."""

    def __init__(self, ann_until="2099-01-01", **terms):
        market = replace(book_market(MARKET, LENGTH_S), carbon=CarbonRules(0, 200_000))
        self.bench, self.time_s = RealBench(*MEMBERS, market=market), 0
        self.bench.enrol("ann", until=ann_until)
        self.bench.deliver({}, Phase.FINAL)
        self.state = self.bench.application.state
        self.finish("2023-12-31")
        self.set_terms(**terms)

    def run(self, handler, body):
        draft = self.bench.view
        draft.rules_version = 7
        claimed = DeferredContext(
            self.bench.application.rules, draft, OPERATOR, b"", 0, self.time_s
        )
        verdict = handler(claimed, body, None)
        # Writing checks no lower bounds, but a restart could not load a negative quantity.
        for entry in filter(None, draft.writes.values()):
            decode(type(entry.value), entry.encoded)
        draft.commit()
        assert balance_violations(self.state) == []
        return verdict

    def set_terms(self, **terms):
        draft, genesis = self.bench.view, self.bench.application.genesis
        store_allowance_terms(genesis, draft, replace(DEFAULT_TERMS, **{"per_day_g": 1000} | terms))
        draft.commit()

    def finish(self, day, load_wh=10_000, **emitted_g):
        """Make all days up to one final, with carbon statements on that one."""
        draft = self.bench.view
        draft.put(schedule_key(MARKET), Schedule(0, day, []))
        for member, grams in emitted_g.items():
            mass_ug = grams * 10**6
            statement = CarbonStatement(
                load_wh, 0, 0, 0, mass_ug, 0, 0, 0, 0, load_wh, mass_ug, 0, []
            )
            draft.put(carbon_key(member, day), statement)
        draft.commit()

    def advance(self, seconds=0):
        """Take all steps that are due after some time, and return the latest cycle's state."""
        self.time_s += seconds
        while self.run(apply_advance_cycle, AdvanceCycle(0)) == Verdict.ACCEPTED:
            pass
        return find_latest_cycle(self.bench.view).cycle.state

    def close(self, day, **options):
        self.finish(day, **options)
        for seconds in (0, 3600, 3 * SECONDS_PER_DAY):
            self.advance(seconds)

    def read(self, member, cycle=1):
        return self.bench.view.get(statement_key(member, SCHEME, cycle), AllowanceStatement)
