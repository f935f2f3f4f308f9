"""A complete carbon cycle based on the carbon traced on the same chain."""

import msgspec
from tests.support.allowance_harness import RULES, AllowanceBench, allocation

from gridpact.core.model import Verdict
from gridpact.ledger.allowances.types import Basis, CycleState, Emissions

TRACED = msgspec.structs.replace(RULES, emissions=Emissions.USED)


def test_traced_emissions_are_surrendered_and_the_shortfall_is_fined_and_owed() -> None:
    """By hand: Ann emitted 576,978,022 ug, so 57 allowances of 10 g; she has 40 and gets 7."""
    bench = AllowanceBench(rules=TRACED)
    bench.trade_a_day()
    bench.accept(bench.part("ann", 40), bench.part("bob", 20))
    assert bench.by_claim(bench.opening(allocation(Basis.STATED, 60))) == Verdict.ACCEPTED
    bench.refuse(bench.surrender("ann", 1), Verdict.EMISSIONS_UNVERIFIED)
    assert bench.by_claim(bench.gift("bob", "ann", 7)) == Verdict.ACCEPTED
    assert bench.by_claim(bench.verification()) == Verdict.ACCEPTED
    duty = bench.holding("ann").duty
    assert (duty.emitted_ug, duty.due) == (576_978_022, 57)
    money = bench.account("ann")[0], bench.system("fund")
    bench.accept(bench.surrender("ann", 47))
    assert bench.by_claim(bench.closing()) == Verdict.ACCEPTED

    ann, bob = bench.statement("ann"), bench.statement("bob")
    assert (ann.missing, ann.owed, ann.fine_nano, ann.rest_ug) == (10, 10, 10_000_000, 6_978_022)
    assert (bench.account("ann")[0], bench.system("fund")) == (
        money[0] - 10_000_000,
        money[1] + 10_000_000,
    )
    assert (bob.flows.allocated, bob.flows.sent, bob.flows.banked) == (20, 7, 13)
    # Equations 21 and 22: Ann has 470 - 577 g left, Bob 130 - 8 g.
    assert (ann.score_micro, bob.score_micro) == (0, 100_000_000)
    assert bench.holding("ann").duty.owed == 10
    assert bench.holding("bob").flows.carried == bench.holding("bob").flows.held == 13

    cycle = bench.cycle()
    flows = cycle.flows
    assert cycle.state == CycleState.CLOSED
    assert flows.allocated + flows.carried == flows.surrendered + flows.cancelled + flows.banked
    assert (flows.surrendered, flows.banked, cycle.missing) == (47, 13, 10)
