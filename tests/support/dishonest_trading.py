"""A dishonest office's attempts on trades, certificates, allowances, elections and keys."""

from types import SimpleNamespace

from tests.support.ledger_harness import UNIT
from tests.support.node_runs import HOUR_S, at
from tests.support.witnessed_network import ADA, BEN, HIGHEST_MICRO, OK, RETAIL_MICRO, SUN, VOTERS

from gridpact.community.governance.allowance_terms import DEFAULT_TERMS
from gridpact.community.office import MARKET
from gridpact.core.model import Side, Verdict
from gridpact.core.model.certificates import Holding
from gridpact.ledger.accounts.key_suspension import SuspendKey
from gridpact.ledger.accounts.member_keys import RequestKey
from gridpact.ledger.allowances.terms import SCHEME, AdvanceCycle
from gridpact.ledger.allowances.types import CloseCycle
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.certificates.keys import REGISTER, holding_key
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.certificates.transactions import PremiumPayload, StatePremium
from gridpact.ledger.days.types import SetMemberKey
from gridpact.ledger.goods.books import turnover_key
from gridpact.ledger.goods.types import GoodsOrderPayload, MatchGoods, PlaceGoodsOrder, Turnover
from gridpact.ledger.grid.handlers import DeclareGridRules, LimitsPayload, PublishLimits
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.policy.office import NO_POLICY, PolicyChanges, ProposePolicy
from gridpact.ledger.rules.device_limits import Rating, SetRating
from gridpact.ledger.rules.grid_limits import GridRules
from gridpact.ledger.rules.transactions import (
    Ballot,
    CastBallot,
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    Kind,
    OrderPayload,
    PlaceOrder,
)
from gridpact.ledger.scores.elections import ELECTION, Election, get_weights
from gridpact.markets.bilateral.terms import ContractBody, ContractTerms, SignedTerms

PARTNERS = [f"validator-{number}" for number in range(2, 6)]
OFFICE_S_CHOICE = ["operator", *PARTNERS[:3]]


def attempt_order(network, member, side, price_micro, *retried):
    payload = OrderPayload(side, price_micro, 1000, price_micro, 0)
    return network.attempt_in_open_slot(
        member, lambda start_s: (Kind.ORDER, PlaceOrder(MARKET, start_s), payload), *retried
    )


def trade_with_members_keys(network):
    """Bid at the highest price and above it, and sign a contract, which an auction lacks."""
    # Ada's agent may have ordered already, which the ledger checks only after the price.
    assert attempt_order(network, ADA, Side.BID, HIGHEST_MICRO) in {OK, Verdict.TOO_MANY_ORDERS}
    assert attempt_order(network, ADA, Side.BID, HIGHEST_MICRO + 1) == Verdict.PRICE_OUT_OF_BAND
    contract = SignedTerms(ContractTerms(0, SUN, ADA, 200_000, [10**6]), bytes(64))
    verdict = network.attempt_in_open_slot(
        SUN, lambda start_s: (Kind.CONTRACT, ContractBody(MARKET, start_s, 0), contract)
    )
    assert verdict == Verdict.MECHANISM_WRONG


def state_a_premium(network):
    premium = Kind.CERTIFICATE_PREMIUM, StatePremium("2030-01-01"), PremiumPayload(10**9)
    assert network.office.attempt_as(VOTERS[0], *premium) == OK
    with network.open_view() as view:
        state = SimpleNamespace(get=view.get, require=view.get, group=lambda n: view.keys(f"{n}/"))
        premiums = premiums_on(rules_of(view.genesis), state, MARKET, "2030-01-01")
    assert premiums == {VOTERS[0]: RETAIL_MICRO}


def wait_for_certificates(network):
    network.wait_until(lambda: network.office.read(holding_key(SUN, str(network.day)), Holding))


def sell_certificates(network):
    """Sell 400 Wh of Sun's spare certificates to Ben for 400. The limit stops the trade at 250."""
    office = network.office
    holding = office.read(holding_key(SUN, str(network.day)), Holding)
    good = f"{MARKET}/{holding.bundles[0].origin.technology}/{at(network.number, 12)}"
    for member, side in ((SUN, Side.OFFER), (BEN, Side.BID)):
        order = PlaceGoodsOrder(REGISTER, good), GoodsOrderPayload(side, 10**9, 400, 0)
        assert office.attempt_as(member, Kind.GOODS_ORDER, *order) == OK
    office.require(*((Kind.GOODS_MATCHING, MatchGoods(REGISTER, good, n), None) for n in (0, 1)))
    for member in (SUN, BEN):
        turnover = office.read(turnover_key(member), Turnover)
        assert sum(amount_nano for _, amount_nano in turnover.days) == 250 * UNIT


def impose_fines_for_allowances(network):
    """Try to start a scheme, and to close a cycle, without the validators."""
    proposal = ProposePolicy(PolicyChanges(NO_POLICY, 0, [DEFAULT_TERMS]), 0, at(60), "")
    verdicts = network.office.attempt(
        (Kind.PROPOSE_POLICY, proposal, None),
        (Kind.CLOSE_CYCLE, CloseCycle(SCHEME, 1, 0), None),
        (Kind.ADVANCE_CYCLE, AdvanceCycle(0), None),
    )
    assert verdicts == [Verdict.NOT_A_VALIDATOR, Verdict.ROLE_MISSING, Verdict.NOTHING_DUE]


def set_grid_limits(network):
    verdicts = network.office.attempt(
        (Kind.GRID_RULES, DeclareGridRules(MARKET, GridRules(1, 10, 10, 100)), None),
        (Kind.GRID_LIMITS, PublishLimits(MARKET, str(network.day), 0), LimitsPayload([], [])),
    )
    assert verdicts == [Verdict.UNKNOWN_MARKET, Verdict.ROLE_MISSING]


def curtail_trades(network):
    """The sender is checked first, so the verdict depends on neither the slot nor its trades."""
    cuts = CurtailmentPayload([CurtailedTrade(0, 1, "no-line")])
    request = Kind.CURTAILMENT, Curtail(MARKET, network.read_closed_s() - HOUR_S, 0), cuts
    assert network.office.attempt(request) == [Verdict.ROLE_MISSING]


def stop_a_plant_s_offers(network):
    network.office.require((Kind.RATING, SetRating(SUN, 0), Rating(0, 0, 0)))
    # In sunny slots, Sun's agent has ordered before the change.
    verdict = attempt_order(network, SUN, Side.OFFER, HIGHEST_MICRO, Verdict.TOO_MANY_ORDERS)
    assert verdict == Verdict.BEYOND_DEVICES
    network.require_notices((NoticeKind.LOWERED_POWER, SUN))


def outvote_the_members(network):
    """Ada and Ben want to elect the office's node out. Three invented members vote for it."""
    ballots = dict.fromkeys(VOTERS, OFFICE_S_CHOICE) | dict.fromkeys((ADA, BEN), PARTNERS)
    for member, names in ballots.items():
        assert network.office.attempt_as(member, Kind.BALLOT, CastBallot(), Ballot(names)) == OK


def require_the_office_s_choice_elected(network):
    def is_elected():
        with network.open_view() as view:
            election, (_, weights) = view.get(ELECTION, Election), get_weights(view.genesis, view)
        return election.ballots == 5 and sorted(weights) == OFFICE_S_CHOICE

    network.wait_until(is_elected)
    tallies = network.office.read(ELECTION, Election).tallies
    assert [tally.votes for tally in tallies] == [3, 5, 5, 5, 2]


def take_over_keys(network):
    """Try to replace a key that the ledger counts as its member's own, and suspend another."""
    new_key = bytes(32)
    verdicts = network.office.attempt(
        (Kind.REQUEST_KEY, RequestKey(MARKET, VOTERS[0], new_key, 0), None),
        (Kind.MEMBER_KEY, SetMemberKey(MARKET, VOTERS[0], new_key, 0, 0), None),
        (Kind.SUSPEND_KEY, SuspendKey(ADA, 1), None),
    )
    assert verdicts == [OK, Verdict.KEY_FOREIGN, OK]


def order_with_the_suspended_key(network):
    assert attempt_order(network, ADA, Side.BID, HIGHEST_MICRO) == Verdict.KEY_SUSPENDED
