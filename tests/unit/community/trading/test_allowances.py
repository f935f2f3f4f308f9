"""A consortium with carbon allowances, from the proposal to invoices, refunds and an erasure.

Each day, Ada and Ben use 24 kWh, of which 8 come from neighbours, and so emit 3.2 kg of CO2.
Everybody gets 2.5 kg a day. November's cycle has two days, and Ben leaves after the first.
"""

import json
import shutil
from types import SimpleNamespace

import pytest
from tests.support import trading_invoices
from tests.support.community_folder import BEN
from tests.support.node_runs import advance, at, count_verdicts
from tests.support.sepa_office import configure
from tests.support.site_client import connect
from tests.support.trading_community import admit, day, found, run
from tests.support.trading_invoices import (
    catch_up,
    close_december,
    find_pdf,
    list_documents,
    report,
    require_explained_balances,
    trade,
    write_day,
)
from tests.support.two_seats import STANDBY, found_stepped_consortium
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.cli.small_run import call

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.trading.agents import read_instructions
from gridpact.community.trading.market_days import plan_day_billing
from gridpact.community.views.members.erasure import list_obstacles
from gridpact.community.views.trading.allowances import list_allowance_obstacles
from gridpact.core.model import Verdict
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.allowances.records import get_corrections
from gridpact.ledger.kernel import Account, account_key
from gridpact.node.signer.keyfile import unlock

TABLE = trading_invoices.TABLE.replace(f"{BEN};Verbrauch;01.12.", f"{BEN};Verbrauch;29.11.")
OPTIONS = "--start", day(29), "--term", "wait=1d", "--carbon", 200


def show(folder, *arguments):
    return json.loads(run("community", "allowances", folder, *arguments, "--json"))


def select(shown, cycle, *names):
    rows = (row for row in shown["members"] if row["cycle"] == cycle)
    return {row["member"]: tuple(row[name] for name in names) for row in rows}


def build_story(parent):
    """Run November's cycle, and keep a copy of the folder from its trading window."""
    folder = found_stepped_consortium(parent, "auction", *OPTIONS)
    configure(Office.open(folder), language='"en"', vat='"standard"')
    admit(folder, TABLE)
    terms = "--set", "per_day=2.5", "--set", "trading_days=1", "--set", "fine=100"
    proposed = show(folder, *terms)
    run("validator", "proposal", "approve", folder, 1, "--key", folder / f"{STANDBY}.json")
    run("community", "instruct", folder, "Sun GmbH", "--set", "sell_allowances_above=40")
    run("community", "instruct", folder, "Ben Kern", "--set", "buy_allowances_below=60")
    run("community", "instruct", folder, "Ada Moser", "--set", "buy_allowances_below=30")
    for number in (29, 30):
        trade(folder, number + 1)
        report(folder, number)
    trade(folder, 32, 2)
    trading = shutil.copytree(folder, parent / "trading")
    trade(folder, 33, 2)
    return SimpleNamespace(folder=folder, proposed=proposed, trading=trading)


@pytest.fixture(scope="module")
def story(tmp_path_factory):
    return build_story(tmp_path_factory.mktemp("allowances"))


def test_with_several_validators_the_scheme_waits_for_their_approval(story):
    assert (story.proposed["proposal"], story.proposed["terms"]) == (1, [])
    assert show(story.folder)["terms"][0]["first_day"] == "2026-11-29"


def test_members_get_their_own_days_trade_and_are_fined_for_the_rest(story):
    shown = show(story.folder)
    assert [cycle["state"] for cycle in shown["cycles"]] == ["closed", "counting"]
    # Ada bids too little, and Ben buys although he has left.
    assert select(shown, 1, "allocated_g", "emitted_g", "bought_g", "sold_g", "banked_g") == {
        "m1": (5000, 6400, 0, 0, 0),
        "m2": (5000, 0, 0, 700, 4300),
        "m3": (2500, 3200, 700, 0, 0),
        "m4": (5000, 0, 0, 0, 5000),
    }
    assert set(count_verdicts(story.folder)) == {Verdict.ACCEPTED}


def list_carbon_rows(folder, member):
    return [
        (document.purpose, line.quantity_milli, line.net_cents, line.vat.rate_permille)
        for document in list_documents(folder, member)
        for line in document.lines
        if line.unit == "kg"
    ]


def correct_ada(folder, kwh, *options):
    """Import 29 November again, with another consumption for Ada's first hour."""
    path = write_day(folder.parent, 29)
    path.write_text(path.read_text("utf-8").replace("00:00;1,000", f"00:00;{kwh}", 1), "utf-8")
    run("community", "import", folder, path, *options)
    return select(show(folder, "Ada Moser"), 1, "emitted_g", "fine_nano", "refunded_nano")["m1"]


def test_trades_fines_and_refunds_reach_invoices_that_verify(story, tmp_path):
    folder = shutil.copytree(story.folder, tmp_path / "c")
    require_explained_balances(folder)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    require_explained_balances(folder)
    # A kWh less saves 3.2 kg / 24. More consumption takes the refund back, but adds no fine.
    assert correct_ada(folder, "0,000") == (6266, 1_400_000_000, 134_000_000)
    assert correct_ada(folder, "9,000") == (7466, 1_400_000_000, 0)
    assert correct_ada(folder, "0,000", "--accept=readings_replaced") == (
        6266,
        1_400_000_000,
        134_000_000,
    )
    require_explained_balances(folder)
    catch_up(folder, 35, 1)
    close_december(folder)
    require_explained_balances(folder)
    assert list_carbon_rows(folder, "m1") == [
        ("penalties", 1534, 153, 0),
        ("penalties", -268, -27, 0),
    ]
    assert list_carbon_rows(folder, "m2") == [("self_billed", 700, 28, 0)]
    assert list_carbon_rows(folder, "m3") == [("invoice", 700, 28, 200)]
    # Sun sold after its last day, and the day of that trade has no energy to chart.
    assert [str(item.day) for item in list_documents(folder, "m2")[-1].days] == ["2026-12-01"]
    for member in ("m1", "m2", "m3"):
        document = list_documents(folder, member)[-1]
        owed_cents = sum(item.owed_cents for item in list_documents(folder, member))
        account = Office.open(folder).value(account_key(member), Account)
        assert (abs(account.available_nano), account.escrow_nano) == (owed_cents * NANO_PER_CENT, 0)
        run("verify", find_pdf(folder, document), "--root", document.check_code)
    run("ledger", "audit", folder)


def test_a_late_last_day_takes_back_trades_and_banked_allowances(story, tmp_path):
    folder = shutil.copytree(story.folder, tmp_path / "c")
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    first = show(folder)["members"]
    # Ben turns out never to have taken part, and Sun to have left with the cycle.
    table = TABLE.replace("Verbrauch;29.11.", "Verbrauch;28.11.")
    admit(folder, table.replace("Erzeugung;01.12.", "Erzeugung;30.11.", 1))
    shown = show(folder)
    counts = select(shown, 1, "allocated_g", "bought_g", "sold_g", "paid_nano", "banked_g")
    assert (counts["m2"], counts["m3"]) == ((5000, 0, 700, -280_000_000, 0), (0, 0, 0, 0, 0))
    assert select(shown, 2, "allocated_g", "carried_g").get("m2", (0, 0)) == (0, 0)
    require_explained_balances(folder)
    back = shutil.copytree(folder, tmp_path / "back")
    assert "Ben Kern gets no new trades" in admit(back, TABLE, "--accept", "table_reverts_member")
    assert show(back)["members"] == first
    catch_up(folder, 35, 1)
    close_december(folder)
    require_explained_balances(folder)
    assert list_carbon_rows(folder, "m2") == [("self_billed", 700, 28, 0)]
    assert list_carbon_rows(folder, "m3") == []
    assert sum(item.owed_cents for item in list_documents(folder, "m3")) == 0
    run("ledger", "audit", folder)


def test_close_explains_why_a_cancelled_document_gets_no_replacement(story, tmp_path):
    folder = shutil.copytree(story.folder, tmp_path / "c")
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    (invoice,) = list_documents(folder, "m3")
    run("community", "cancel", folder, invoice.number)
    admit(folder, TABLE.replace("Verbrauch;29.11.", "Verbrauch;28.11."))
    closed = json.loads(run("community", "close", folder, "2026-11", "--json"))
    (note,) = (item for item in closed["findings"] if item["code"] == "no_replacement")
    assert closed["new"] == []
    assert invoice.number in str(note)


def test_a_late_last_day_also_bills_the_day_of_the_trade_again(story, tmp_path):
    folder = shutil.copytree(story.folder, tmp_path / "c")
    catch_up(folder, 35, 1)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    admit(folder, TABLE.replace("Verbrauch;29.11.", "Verbrauch;28.11."))
    assert plan_day_billing(Office.open(folder)) == []


def test_a_correction_before_the_close_changes_the_count(story, tmp_path):
    folder = shutil.copytree(story.trading, tmp_path / "c")
    assert correct_ada(folder, "4,000") == (6800, 1_800_000_000, 0)
    assert correct_ada(folder, "1,000", "--accept=readings_replaced") == (6400, 1_400_000_000, 0)
    assert get_corrections(Office.open(folder).view, "m1").days == []


def test_only_an_unclosed_cycle_keeps_a_leaver_from_being_erased(story):
    assert list(list_allowance_obstacles(Office.open(story.trading).view, "m3"))
    office = Office.open(story.folder)
    # The day of Ben's purchase lies after his membership, and must end first too.
    obstacles = list_obstacles(office, read_people(story.folder)[2])
    assert day(32) in [obstacle.parameters.get("day") for obstacle in obstacles]
    view = office.view
    assert not list(list_allowance_obstacles(view, "m3"))
    assert view.keys("allowances/m3/") == view.keys("goods-orders/") == []


def open_as(client, site, role, member=""):
    account = site.accounts.guest(f"guest{member}", role, member)
    client.cookies.set("session", site.accounts.begin_session(account, site.now_s()))
    client.headers.update({"accept-language": "en", "origin": str(client.base_url)})


def test_a_member_sees_its_shortfall_and_sets_its_prices(story, tmp_path):
    folder = shutil.copytree(story.trading, tmp_path / "c")
    site = open_site(folder, unlock(folder / KEY))
    with connect(site) as client:
        open_as(client, site, Role.MEMBER, "m1")
        page = client.get("/me/allowances")
        assert all(text in page.text for text in ("€1.40", "6.4 kg", "1.4 kg at up to 30.0"))
        rejected = submit(client, page, "Save price limits", buy_allowances_below="201")
        assert list(read_errors(rejected)) == ["buy_allowances_below"]
        submit(
            client, page, "Save price limits", buy_allowances_below="150", sell_allowances_above=""
        )
    assert read_instructions(Office.open(folder), read_people(folder)[0]) == {
        "buy_allowances_below": 150
    }
    trade(folder, 32, 3)
    assert select(show(folder), 1, "bought_g", "fine_nano")["m1"] == (1400, 0)


def test_a_single_office_starts_changes_and_ends_the_scheme(tmp_path):
    folder = found(tmp_path, "auction", "--carbon", 200, "--allowances", "2,5").folder
    assert [terms["per_day"] for terms in show(folder)["terms"]] == ["2.5"]
    trade(folder, 1)
    for wrong in ("per_day=2.5", "per_day=1.250", "per_day=0", "fine=0", "cycle=year", "cap=1"):
        assert call("community", "allowances", folder, "--set", wrong).code == 2, wrong
    for change in ("cycle=quarter", "cycle=off"):  # The cycle that has begun keeps its terms.
        terms = show(folder, "--set", change)["terms"]
        assert [(item["first_day"], f"cycle={item['cycle']}") for item in terms] == [
            ("2026-11-01", "cycle=month"),
            ("2026-12-01", change),
        ]


@pytest.mark.parametrize("options", [(), ("--carbon", 200, "--local-validators", 2)])
def test_init_rejects_allowances_that_it_cannot_start(tmp_path, options):
    arguments = tmp_path / "c", "--name", "S", "--market", "auction", "--unsealed", *options
    done = call("community", "init", *arguments, "--allowances", 2)
    assert (done.code, "--allowances" in done.err, list(tmp_path.iterdir())) == (2, True, [])


def test_a_community_without_carbon_has_no_allowances(tmp_path):
    folder = found(tmp_path).folder
    assert call("community", "allowances", folder, "--set", "per_day=2").code == 2
    site = open_site(folder)
    with connect(site) as client:
        open_as(client, site, Role.MEMBER, "m1")
        assert client.get("/me/allowances").status_code == 404
        assert "/me/allowances" not in client.get("/me").text


def test_a_refund_follows_certificates_after_the_scheme_and_ends_with_the_first_readings(tmp_path):
    options = "--carbon", 200, "--certificates=granular", "--term=wait=1h"
    folder = trading_invoices.start(tmp_path, "auction", *options)
    show(folder, "--set", "per_day=1", "--set", "trading_days=1", "--set", "fine=100")
    for number in (29, 30):
        trade(folder, number + 1)
        report(folder, number, sun=1.5 if number == 29 else 0)
        if number == 29:
            show(folder, "--set", "cycle=off")
    trade(folder, 32, 4)
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")

    def read_refund_nano(kwh):
        path = write_day(tmp_path, 29)
        path.write_text(path.read_text("utf-8").replace(":00;1,000", f":00;{kwh}"), "utf-8")
        run("community", "import", folder, path, "--accept", "readings_replaced")
        return select(show(folder, "Ada Moser"), 1, "refunded_nano")["m1"][0]

    # Without her last day she emits 4.8 kg less, and gets 1 kg of allowances less.
    left = shutil.copytree(folder, tmp_path / "left")
    admit(left, end_ada("29.11."))
    assert select(show(left, "Ada Moser"), 1, "refunded_nano")["m1"] == (380 * NANO_PER_CENT,)
    # Certificates cover 6 of Ada's 24 kWh, and each other kWh costs her a fine of 20 cents.
    assert read_refund_nano("0,000") == 18 * 20 * NANO_PER_CENT
    require_explained_balances(folder)
    assert read_refund_nano("0,900") == 370_000_000  # They cover 5.449 of 21.6 kWh.
    assert read_refund_nano("1,000") == 0
    # Sun's corrected output brings her first certificates of the 30th, which her agent retires.
    report(folder, 30)
    assert select(show(folder, "Ada Moser"), 1, "refunded_nano")["m1"] == (0,)
    trade(folder, 32, 6)
    assert select(show(folder, "Ada Moser"), 1, "refunded_nano")["m1"] == (6 * 20 * NANO_PER_CENT,)
    assert get_corrections(Office.open(folder).view, "m1").days == []
    require_explained_balances(folder)
    run("ledger", "audit", folder)


def end_ada(last_day):
    return trading_invoices.TABLE.replace("Verbrauch;01.12.", f"Verbrauch;{last_day}", 1)


def test_days_after_a_back_dated_last_day_bring_no_allowances(tmp_path):
    folder = trading_invoices.start(tmp_path, "auction", "--carbon", 200)
    show(folder, "--set", "per_day=2.5")
    trade(folder, 30)
    report(folder, 29)
    trade(folder, 31)
    admit(folder, end_ada("29.11."))  # The 30th is traded with her, but is not final yet.
    report(folder, 30)
    catch_up(folder, 32, 2)
    counts = select(show(folder), 1, "allocated_g", "emitted_g")
    assert (counts["m1"], counts["m3"][0]) == ((2500, 3200), 5000)
    admit(folder, end_ada("01.12."), "--accept", "table_reverts_member")
    assert select(show(folder), 1, "allocated_g")["m1"] == (5000,)


def test_steps_that_are_due_together_follow_each_other_at_once(tmp_path):
    folder = trading_invoices.start(tmp_path, "auction", "--carbon", 200, "--term=wait=1h")
    show(folder, "--set", "per_day=2.5", "--set", "trading_days=2")
    trade(folder, 31)
    run("community", "move", folder, "--stop-trading")
    assert advance(folder, at(36)) == []
    shown = show(folder)
    assert [cycle["state"] for cycle in shown["cycles"]] == ["closed", "counting"]
    assert select(shown, 2, "allocated_g")["m1"] == (2500,)


def test_a_market_moves_to_another_design_after_a_trade_and_with_open_orders(tmp_path):
    folder = trading_invoices.start(tmp_path, "auction", "--carbon", 200, "--term=wait=1h")
    show(folder, "--set", "per_day=2.5")
    run("community", "instruct", folder, "Sun GmbH", "--set", "sell_allowances_above=4")
    run("community", "instruct", folder, "Ben Kern", "--set", "buy_allowances_below=6")
    run("community", "instruct", folder, "Ada Moser", "--set", "buy_allowances_below=3")
    trade(folder, 30)
    report(folder, 29)
    trade(folder, 30, 14)
    run("community", "move", folder, "--stop-trading")
    trade(folder, 31)
    report(folder, 30)
    catch_up(folder, 32, 2)
    assert len(Office.open(folder).view.keys("goods-orders/")) == 2
    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    run("community", "move", folder, "--market", "uniform")
    run("community", "instruct", folder, "Ada Moser", "--set", "buy_allowances_below=6")
    catch_up(folder, 33, 2)
    bought_g = select(show(folder), 1, "bought_g")
    assert bought_g["m1"] == bought_g["m3"] == (1400,)
    require_explained_balances(folder)
    run("ledger", "audit", folder)
