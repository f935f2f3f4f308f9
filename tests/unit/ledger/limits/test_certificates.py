"""The office cannot move money past its limit with the certificates of members' keys."""

import pytest
from msgspec.structs import replace
from tests.support.certificate_harness import CertificateBench
from tests.support.ledger_harness import (
    DAY,
    MARKET,
    OPERATOR,
    UNIT,
    Bench,
    genesis_with,
)
from tests.support.lifecycle_cases import apply
from tests.support.timetables import TERMS, with_terms

from gridpact.core.model import Side, Verdict
from gridpact.core.model.certificates import DatedPremium, Premiums
from gridpact.ledger.certificates.keys import premium_key
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.kernel.state import Secret, secret_key
from gridpact.ledger.rules.keys import claim_key
from gridpact.node import SimulatedKeys

OK = Verdict.ACCEPTED


@pytest.fixture
def bench():
    """Three validators with a limit of 250; Sun holds the certificates of 1 kWh."""
    bench = CertificateBench()
    bench.trade_day(sun=[1_000])
    bench.end_day()
    bench.accept(bench.issue(1_000))
    bench.barrier()
    return bench


def match(bench):
    bench.accept(bench.match())
    key = claim_key(OPERATOR, bench.party(OPERATOR).nonce)
    bench.barrier()
    return bench.events[key]


def sell(bench, seller, buyer, units):
    for member, side in ((seller, Side.OFFER), (buyer, Side.BID)):
        bench.accept(bench.book(member, side, units * 1_000_000, 1_000))
    return match(bench)


def test_selling_back_and_forth_ends_at_the_limit(bench):
    before = bench.account("sun")[0]
    for _ in range(2):
        assert sell(bench, "sun", "ann", 100) == OK
        assert sell(bench, "ann", "sun", 0) == OK
    assert sell(bench, "sun", "bob", 100) == OK
    assert bench.account("sun")[0] - before == 250 * UNIT
    assert (bench.held("sun"), bench.held("bob")) == ([500], [500])
    assert match(bench) == OK
    assert bench.held("bob") == [500]


def test_trades_leave_the_limit_on_bookings_alone(bench):
    assert sell(bench, "sun", "ann", 250) == OK
    assert apply(bench, bench.deposit("ann", 250 * UNIT)) == OK


@pytest.mark.parametrize(
    ("rules", "seats", "expected_micro"),
    [(7, 3, TERMS.retail_micro_per_kwh), (6, 3, 10**9), (7, 1, 10**9)],
)
def test_a_premium_counts_up_to_the_retail_price(rules, seats, expected_micro):
    genesis = with_terms(genesis_with(SimulatedKeys(7)), TERMS)
    bench = Bench(replace(genesis, validators=genesis.validators[:seats]), rules=rules)
    draft = bench.application.state.draft(bench.application.phase)
    for member, micro in (("ann", 10**9), ("bob", 20_000)):
        draft.put(secret_key(member), Secret(bytes(32)), salt=bytes(32))
        draft.put(premium_key(member), Premiums([DatedPremium(DAY, micro)]))
    premiums = premiums_on(bench.application.rules, draft, MARKET, DAY)
    assert premiums == {"ann": expected_micro, "bob": 20_000}
