"""A community with bilateral contracts, from its founding to its invoices."""

import pytest
from tests.support import contract_days
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.contract_days import DAY, close_day, found_market, instruct, list_accepted
from tests.support.node_runs import at, count_verdicts, read_value
from tests.support.trading_community import TABLE, admit, day, found, init, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.core.model import Verdict
from gridpact.ledger.rules.device_limits import Rating, rating_key
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.standing_instructions import SetInstructions, StoredInstructions
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.rules import FineMode, JointDefault
from gridpact.markets.bilateral.terms import SlotDeals
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import TransactionRequest
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

TWO_SELLERS = (
    "Name;Zählpunkt;Richtung;von;bis;Anlage (kWp)\n"
    f"Ada;{ADA};Verbrauch;;;\nSun;{SUN};Erzeugung;;;9\nSol;{BEN};Erzeugung;;;9\n"
)


def list_noon_deals(folder, member):
    run("community", "advance", folder, f"{day(DAY - 1)}T18:00")
    stored = read_value(folder, position_key("deals", member, MARKET, at(DAY, 12)), SlotDeals)
    return [(d.counterparty, d.price_micro_per_kwh) for d in stored.deals] if stored else []


@pytest.mark.parametrize("in_time", [True, False])
def test_the_invoice_follows_from_the_accepted_transactions(tmp_path, in_time):
    folder = found_market(tmp_path, "bilateral", "--rule", "handling_fee=0.05")
    instruct(folder, "m1", "annual_kwh=7000", "contract_percent=100")
    instruct(
        folder, "m2", "plant_kw=9", "contract_percent=100", "asking_price=15", "sell_to=['m1']"
    )
    lines = close_day(folder, in_time=in_time)
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    energy_lines, damages_cents = contract_days.compute_bilateral_lines(folder)
    assert damages_cents > 0
    if in_time:
        assert lines == [*energy_lines, (None, 5), (None, -damages_cents)]
    else:  # The day became final on estimates, which cause no penalties.
        assert [cents for energy_wh, cents in lines if energy_wh is None] == [5]
        assert sum(energy_wh or 0 for energy_wh, _ in lines) == 8 * 300


def test_members_without_instructions_or_history_trade_at_the_middle_of_the_band(tmp_path):
    folder = found_market(tmp_path, "bilateral")
    assert list_noon_deals(folder, "m1") == list_noon_deals(folder, "m3") == [("m2", 175_000)]
    run("community", "advance", folder, f"{day(DAY - 1)}T23:00")  # a new process repeats nothing
    assert len(list_accepted(folder, Kind.BINDING_OFFER, "m2")) == 1
    assert len(list_accepted(folder, Kind.ACCEPT_OFFER, "m1")) == 1


@pytest.mark.parametrize(
    ("member", "change", "deals"),
    [
        ("m1", "buy_below=20", [("m3", 120_000)]),
        ("m1", "buy_below=11", []),
        ("m1", "prefer=['m2']", [("m2", 175_000)]),
        ("m1", "buy_from=['m2']", [("m2", 175_000)]),
        ("m3", "sell_above=18", [("m2", 175_000)]),
        ("m3", "sell_to=['m2']", [("m2", 175_000)]),
    ],
)
def test_instructions_choose_the_counterparty(tmp_path, member, change, deals):
    folder = found(tmp_path, "bilateral", "--start", day(DAY), table=TWO_SELLERS).folder
    instruct(folder, "m3", "asking_price=12")
    instruct(folder, member, change)
    assert list_noon_deals(folder, "m1") == deals


def test_an_unknown_member_in_the_instructions_is_reported(tmp_path):
    folder = found_market(tmp_path, "bilateral")
    rejected = call("community", "instruct", folder, "m1", "--set", "buy_from=['m9']")
    assert "no member is called 'm9'" in rejected.err
    named = call("community", "instruct", folder, "m1", "--set", "buy_from=['Sun GmbH', 'm3']")
    assert '["m2","m3"]' in named.out
    # A member who holds its own key can store any id.
    with read_ledger(folder / LEDGER) as view:
        ada = office_agents(folder, unlock(folder / KEY))(view)[0].author
    stored = StoredInstructions(b'{"buy_from":["m9"]}')
    send(
        folder / LEDGER,
        [TransactionRequest(ada, Kind.STANDING_INSTRUCTIONS, SetInstructions(), stored)],
    )
    done = call("community", "advance", folder, f"{day(DAY - 1)}T14:00")
    assert "find the member m9, whom the instructions of m1 name" in done.out + done.err


def test_rules_are_chosen_at_founding(tmp_path):
    folder = found_market(tmp_path, "bilateral", "--rule=fine=points", "--rule=fine_permille=20")
    market = Office.open(folder).market
    penalties = market.rules.penalties
    assert (penalties.fine, penalties.fine_permille) == (FineMode.POINTS, 20)
    assert (penalties.joint_default, market.scores.tolerance_permille) == (JointDefault.FREE, 250)


@pytest.mark.parametrize(
    ("market", "rule", "message"),
    [
        ("bilateral", "fine_permile=5", "fine_permille"),
        ("bilateral", "tolerance_permille=1001", "from 0 to 1000"),
        ("requests", "fine=points", "is not a known key"),
        ("auction", "fine=points", "auction has no configurable rules"),
        ("sharing", "fine=points", "applies only if members trade"),
    ],
)
def test_a_wrong_rule_creates_nothing(tmp_path, market, rule, message):
    options = ("--name", "X", "--unsealed", "--market", market, "--rule", rule)
    done = call("community", "init", tmp_path / "c", *options)
    assert done.code != 0
    assert message in " ".join(done.err.split())
    assert list(tmp_path.iterdir()) == []


def test_the_member_table_sets_what_a_member_may_sell(tmp_path):
    def read_limit_w():
        return read_value(folder, rating_key("m2"), Rating).output_w

    folder, without_power = init(tmp_path, "bilateral"), TABLE.replace(";5\n", ";\n")
    assert "Sun GmbH cannot sell by contract" in admit(folder, without_power)
    assert "cannot sell" in call("community", "status", folder).out
    assert "plant of 5 kW" in admit(folder)
    assert (
        "cannot sell" not in admit(folder, without_power) + call("community", "status", folder).out
    )
    assert read_limit_w() == 5_000
    admit(folder, TABLE.replace(";5\n", ";0.4\n"))
    # A member's own figure changes its forecast, but never its limit.
    instruct(folder, "m2", "plant_kw=90")
    update = plan_refresh(Office.open(folder))
    assert (update.tasks, update.instructions, read_limit_w()) == ([], [], 400)
    run("community", "advance", folder, f"{day(0)}T18:00")
    assert max(list_accepted(folder, Kind.BINDING_OFFER, "m2")[0][1].energy_wh) <= 400
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
