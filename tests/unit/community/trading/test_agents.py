"""The agents that the office runs, and the command that instructs them."""

import json
import shutil

import pytest
from tests.support import community_folder
from tests.support.contract_days import list_accepted
from tests.support.node_runs import advance, at, count_verdicts, read_value
from tests.support.trading_community import TABLE, admit, day, day_file, found, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, MARKET, Office
from gridpact.core.model import Side, SlotContracts, SlotOrders, SlotState, Verdict
from gridpact.core.model.certificates import DatedPremium, Premiums
from gridpact.core.model.preferences import Preference
from gridpact.core.registry import order_books
from gridpact.ledger.certificates.keys import premium_key
from gridpact.ledger.rules.keys import position_key, preference_key, slot_key
from gridpact.ledger.rules.standing_instructions import SetInstructions, StoredInstructions
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Submitter, TransactionRequest
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.member import MemberAgent
from gridpact.operations.view import read_ledger

ADA, SUN, BEN = "m1", "m2", "m3"
NEW_POINT = community_folder.BEN[:-1] + "4"
"""A metering point that the prepared community does not have."""


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    prices = ("--term", "retail=30", "--term", "feed_in=8", "--term", "network_fee=2")
    return found(tmp_path_factory.mktemp("trading"), "auction", *prices).folder


@pytest.fixture
def folder(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


def trade(folder, until_s):
    """Run the duties and new agents, as after a restart; return the failures."""
    return advance(folder, until_s, office_agents(folder, unlock(folder / KEY)))


def list_orders(folder, member, start_s):
    stored = read_value(folder, position_key("orders", member, MARKET, start_s), SlotOrders)
    orders = stored.orders if stored else []
    return [(order.side, order.energy_wh, order.price_micro_per_kwh) for order in orders]


def instruct(folder, member, *changes):
    options = [part for change in changes for part in ("--set", change)]
    return json.loads(run("community", "instruct", folder, member, "--json", *options))["given"]


@pytest.mark.parametrize("market", order_books())
def test_members_without_history_or_instructions_trade_on_the_first_day(market, tmp_path):
    folder = found(tmp_path, market).folder
    assert trade(folder, at(1, 12)) == []
    ((side, energy_wh, _),) = list_orders(folder, SUN, at(1, 12))
    assert side == Side.OFFER
    assert 1000 < energy_wh < 2000  # from the 5 kW in the member table
    assert list_orders(folder, SUN, at(1, 20)) == []  # a plant without a consumption point
    assert [side for side, *_ in list_orders(folder, ADA, at(1, 20))] == [Side.BID]
    if market != "muda":  # which needs a buyer and a seller in each half of the members
        assert read_value(folder, position_key("contracts", SUN, MARKET, at(1, 12)), SlotContracts)


def test_a_restart_doubles_no_order(folder):
    for hour in (-10, -9, 3):
        assert trade(folder, at(1, hour)) == []
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}
    assert len(list_orders(folder, ADA, at(1, 20))) == 1


@pytest.mark.parametrize(("rules", "batches", "single"), [(8, 0, 24), (9, 1, 0)])
def test_a_day_is_one_transaction_from_rules_9(tmp_path, monkeypatch, rules, batches, single):
    for module in ("actions.founding", "office"):
        monkeypatch.setattr(f"gridpact.community.{module}.RULES_VERSION", rules)
    folder = found(tmp_path).folder
    assert trade(folder, at(1, -11)) == []
    assert len(list_accepted(folder, Kind.ORDER_BATCH, ADA)) == batches
    assert len(list_accepted(folder, Kind.ORDER, ADA)) == single
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


def test_a_gate_that_has_just_closed_costs_no_other_slot(folder, monkeypatch):
    advance(folder, at(1, 9))
    plan = MemberAgent.__call__

    def plan_late(self, context):
        return plan(self, context._replace(now_s=context.now_s - 3600))

    # Nobody has closed the gate of 10:00 yet, and the agents think that it is still open.
    monkeypatch.setattr(MemberAgent, "__call__", plan_late)
    agents = office_agents(folder, unlock(folder / KEY))
    advance(folder, at(1, 10), agents, away_until_s=at(1, 10))
    assert Verdict.GATE_CLOSED in count_verdicts(folder)
    assert [len(list_orders(folder, ADA, at(1, hour))) for hour in range(10, 24)] == [0] + [1] * 13
    assert advance(folder, at(1, 13), agents) == []
    assert len(list_accepted(folder, Kind.ORDER_BATCH, ADA)) == 1  # that of the next day


def test_forecast_follows_readings_that_arrive_days_late(folder, tmp_path):
    trade(folder, at(3, 6))
    run("community", "import", folder, day_file(tmp_path, day(1), sun=3.0))
    trade(folder, at(3, 13))
    assert list_orders(folder, ADA, at(4, 20)) == [(Side.BID, 1000, 180_000)]
    assert list_orders(folder, SUN, at(4, 8)) == [(Side.OFFER, 3000, 180_000)]


@pytest.mark.parametrize(
    ("member", "change", "prices"),
    [
        (SUN, "sell_above=22.5", [225_000]),
        (SUN, "sell_quote=12.5", [125_000]),
        (SUN, "sell_above=2", [180_000]),
        (SUN, "sell_above=29", []),
        (SUN, "sell=false", []),
        (ADA, "buy_below=15", [150_000]),
        (ADA, "buy_below=7", []),
        (ADA, "trade=false", []),
    ],
)
def test_orders_follow_the_instructions(folder, member, change, prices):
    instruct(folder, member, change)
    trade(folder, at(1, -11))
    assert [price for *_, price in list_orders(folder, member, at(1, 12))] == prices


def test_a_new_limit_replaces_the_orders_whose_gate_is_open(folder):
    trade(folder, at(1, 10))
    instruct(folder, ADA, "buy_below=15")
    assert call("community", "instruct", folder, ADA, "--set", "buy_below=900").code == 2
    trade(folder, at(1, 10) + 60)
    prices = [price for hour in (10, 11) for *_, price in list_orders(folder, ADA, at(1, hour))]
    assert prices == [180_000, 150_000]
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


@pytest.mark.parametrize(
    ("table", "prices"), [({"buy_below": 15}, [150_000]), ({"trade": False}, [])]
)
def test_no_order_outlasts_a_change_that_overtook_it(folder, monkeypatch, table, prices):
    submit, changes = Submitter.submit, [StoredInstructions(json.dumps(table).encode())]

    async def change_first(self, written, position=None):
        author = written[0].author
        if author.party == ADA and changes:
            change = TransactionRequest(
                author, Kind.STANDING_INSTRUCTIONS, SetInstructions(), changes.pop()
            )
            await submit(self, [change])
        return await submit(self, written, position)

    monkeypatch.setattr(Submitter, "submit", change_first)
    assert trade(folder, at(1, -11)) == []
    assert [price for *_, price in list_orders(folder, ADA, at(1, 20))] == prices


def test_the_agent_states_and_withdraws_a_preference_and_a_premium(tmp_path):
    folder = found(tmp_path, "auction", "--certificates", "granular").folder
    instruct(folder, ADA, "prefer_green=true", "certificate_premium=2")
    assert trade(folder, at(1, 1)) == []
    assert read_value(folder, preference_key(ADA), Preference).green
    instruct(folder, ADA, "prefer_green=", "certificate_premium=")
    assert trade(folder, at(1, 2)) == []
    assert read_value(folder, preference_key(ADA), Preference) is None
    premiums = read_value(folder, premium_key(ADA), Premiums).dated
    assert premiums == [DatedPremium("2026-11-01", 20_000), DatedPremium("2026-11-02", 0)]


def test_instructions_are_changed_removed_and_replaced(folder, tmp_path):
    assert instruct(folder, "Sun GmbH") == {"annual_kwh": 0, "plant_kw": 5}
    given = instruct(folder, "Sun GmbH", "sell_above=9", "annual_kwh=")
    assert given == {"plant_kw": 5, "sell_above": 9}
    (tmp_path / "sun.toml").write_text("buy = false\n")
    lines = run("community", "instruct", folder, SUN, "--from", tmp_path / "sun.toml").splitlines()
    assert ["buy", "false"] in map(str.split, lines)
    assert ["sell_above", "automatic", "default"] in map(str.split, lines)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ("sel_above=9", "sell_above"),
        ("sell_above=900", "900 is not allowed"),
        ("sell_above=12,5", "'12,5' is not allowed. Give a number"),
        ("sell_above=nan", "nan is not allowed"),
        ("sell_above", "has no value"),
        ("buy=", "is not set"),
    ],
)
def test_invalid_instructions_change_nothing(folder, change, message):
    before = Office.open(folder).entries
    done = call("community", "instruct", folder, ADA, "--set", change)
    assert done.code == 2
    assert message in done.err
    assert Office.open(folder).entries == before


def test_an_agent_with_unreadable_instructions_blocks_nobody(folder):
    with read_ledger(folder / LEDGER) as view:
        ada = office_agents(folder, unlock(folder / KEY))(view)[0].author
    garbage = StoredInstructions(b"[")
    send(
        folder / LEDGER,
        [TransactionRequest(ada, Kind.STANDING_INSTRUCTIONS, SetInstructions(), garbage)],
    )
    (failure,) = trade(folder, at(1, -11))
    assert failure.what.startswith("agent of m1: ")
    assert list_orders(folder, ADA, at(1, 12)) == []
    assert list_orders(folder, BEN, at(1, 12))


def test_the_office_stops_trading_for_a_member_with_its_own_key(folder, tmp_path):
    public_key = run("meter", "key", tmp_path / "member.key").split()[-1]
    run("community", "key", folder, "--member", ADA, "--public-key", public_key)
    assert trade(folder, at(1, -11)) == []
    assert list_orders(folder, ADA, at(1, 12)) == []
    assert list_orders(folder, BEN, at(1, 12))
    assert (
        "holds their own key" in call("community", "instruct", folder, ADA, "--set", "buy=true").err
    )


def test_agents_outlive_a_change_of_the_office_key(folder, monkeypatch):
    agents = office_agents(folder, unlock(folder / KEY))
    with read_ledger(folder / LEDGER) as view:
        agents(view)
    replace_key(Office.open(folder), unlock(folder / KEY), b"a new passphrase")
    monkeypatch.setenv("GRIDPACT_PASSPHRASE", "a new passphrase")
    admit(folder, f"{TABLE}Eva Lang;{NEW_POINT};Verbrauch;;;\n")
    (failure,) = advance(folder, at(1, -11), agents)
    assert failure.what.startswith("agent of m4: ")
    assert "restart the node" in failure.what
    assert list_orders(folder, ADA, at(1, 12))


def test_an_instruction_whose_nonce_the_agent_took_is_sent_again(folder, monkeypatch):
    read_position, outdated = Submitter.read_position, [True]

    async def read_before_the_agent_sends(self, parties):
        position = await read_position(self, parties)
        if outdated and outdated.pop():
            position.nonces[SUN] -= 1
        return position

    monkeypatch.setattr(Submitter, "read_position", read_before_the_agent_sends)
    assert instruct(folder, SUN, "sell_above=9")["sell_above"] == 9
    assert not outdated


def test_a_corrected_plant_size_reaches_the_agent(folder):
    assert "changes: Sun GmbH; plant of 8 kW" in admit(folder, TABLE.replace(";5\n", ";8\n"))
    assert instruct(folder, SUN)["plant_kw"] == 8


def test_a_member_who_has_left_gets_no_new_orders_on_an_open_day(folder):
    instruct(folder, BEN, "trade=false")
    trade(folder, at(1, -11))
    row = f"{community_folder.BEN};Verbrauch;;"
    output = admit(folder, TABLE.replace(row, f"{row}31.10.2026"))
    assert "! Ben Kern no longer takes part on 2026-11-01" in output
    instruct(folder, BEN, "trade=")
    trade(folder, at(1, -10))
    assert list_orders(folder, BEN, at(1, 12)) == []


def test_a_day_with_readings_of_only_one_metering_point_is_no_basis_for_a_forecast(folder):
    # Sun gets a consumption point, which is the only one in the file.
    admit(folder, f"{TABLE}Sun GmbH;{NEW_POINT};Verbrauch;;;\n")
    path = day_file(folder.parent, day(-1))
    path.write_text(path.read_text("utf-8").replace(community_folder.SUN, NEW_POINT), "utf-8")
    run("community", "import", folder, path)
    trade(folder, at(1, -11))
    assert [side for side, *_ in list_orders(folder, SUN, at(1, 12))] == [Side.OFFER]


def test_no_order_outlasts_a_pause_in_which_the_limit_changed(folder):
    trade(folder, at(1, 10))
    instruct(folder, ADA, "trade=false")
    assert list_orders(folder, ADA, at(1, 11)) == []
    for change in ("buy_below=15", "trade=true"):
        instruct(folder, ADA, change)
    trade(folder, at(1, 10) + 60)
    assert [price for *_, price in list_orders(folder, ADA, at(1, 11))] == [150_000]


def test_the_term_chooses_the_quotes_from_its_first_day(folder):
    assert call("community", "terms", folder, "quotes=middle").code == 2
    run("community", "terms", folder, "quotes=limits")
    run("community", "terms", folder, "quotes=scarcity", "--from", "2026-11-02")
    run("community", "terms", folder, "retail=32")
    instruct(folder, SUN, "sell_above=12")
    assert trade(folder, at(1, 13)) == []
    prices = [[list_orders(folder, m, at(n, 14))[0][2] for m in (ADA, SUN)] for n in (1, 2)]
    assert prices == [[300_000, 120_000], [190_000, 190_000]]
    slots = [read_value(folder, slot_key(MARKET, at(n, 14)), SlotState) for n in (1, 2)]
    assert {slot.tariff.region for slot in slots} == {MARKET}  # It names the account for fees.


def test_validators_need_rules_9_for_quotes_that_follow_scarcity(folder, monkeypatch):
    run("community", "terms", folder, "quotes=limits")
    monkeypatch.setattr("gridpact.community.trading.terms_update._has_partners", lambda *_: True)
    monkeypatch.setattr("gridpact.community.trading.terms_update.rules_version", lambda *_: 8)
    before = count_verdicts(folder)
    assert call("community", "terms", folder, "quotes=scarcity").code == 2
    assert count_verdicts(folder) == before


def test_only_an_order_book_has_quotes(tmp_path):
    folder = found(tmp_path, "requests").folder
    before = count_verdicts(folder)
    assert call("community", "terms", folder, "quotes=scarcity").code == 2
    assert call("community", "instruct", folder, SUN, "--set", "sell_quote=12").code == 2
    assert count_verdicts(folder) == before


def test_removing_a_quote_replaces_the_open_orders(folder):
    instruct(folder, ADA, "buy_quote=20")
    trade(folder, at(1, -11))
    instruct(folder, ADA, "buy_quote=")
    trade(folder, at(1, -10))
    assert [price for *_, price in list_orders(folder, ADA, at(1, 11))] == [180_000]
