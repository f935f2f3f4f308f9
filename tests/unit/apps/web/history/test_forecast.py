"""The forecast of the next 24 hours, and the API from which home automation reads it."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from tests.support.site_client import connect
from tests.unit.apps.web.history.conftest import DAYS, ZONE

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.api.household import PATH
from gridpact.apps.web.credentials import passwords, read_tokens
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.expected_prices import ExpectedPrices
from gridpact.apps.web.data.forecast import ForecastHour, find_best_hours, forecast, forecast_prices
from gridpact.core.model import Phase, SlotState, SlotTariff
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.keys import slot_key
from gridpact.operations.view import EntriesView

NOW = datetime(2026, 11, 1, 0, 20, tzinfo=ZONE)


def test_the_price_blends_the_agreed_and_the_retail_price(office, open_folder):
    folder = open_folder(office.folder)
    expected, prices = forecast(folder, NOW, "m1"), office.settings.get_comparison(NOW.date())
    hours = expected.hours
    assert (len(hours), hours[0].start_s, expected.days) == (24, NOW.timestamp() - 1200, 8)
    assert hours[3][3:6] == (0, prices.retail, prices.retail)
    assert hours[12][3:5] == (1000, 73_000 + prices.network_fee)
    share = hours[8].share_permille / 1000
    assert share == pytest.approx(799 / (943 + 619), abs=0.005)
    blend = share * (120_000 + prices.network_fee) + (1 - share) * prices.retail
    assert hours[8].price_micro_per_kwh == pytest.approx(blend, abs=100)
    assert expected.best == hours[11:13]
    # Three members are too few for any public sum.
    assert {hour.surplus_wh for hour in hours} == {None}
    assert forecast(folder, NOW) is None


def test_the_export_price_blends_the_selling_price_and_the_feed_in_tariff(office, open_folder):
    folder = open_folder(office.folder)
    hours, prices = forecast_prices(folder, NOW, "m2"), office.settings.get_comparison(NOW.date())
    assert hours[3].export_micro_per_kwh == prices.feed_in
    assert hours[8].export_micro_per_kwh == 100_000  # Neighbours take all of it.
    assert hours[12].neighbours_micro_per_kwh == 73_000 + prices.network_fee
    noon = folder.history.read_days("m2", [DAYS[5]], hourly=True)[DAYS[5]][12]
    assert 0 < noon.sold_wh < noon.export_wh
    earned = noon.earned_nano + (noon.export_wh - noon.sold_wh) * prices.feed_in
    assert hours[12].export_micro_per_kwh == pytest.approx(earned / noon.export_wh, rel=0.01)


def test_too_few_or_too_old_days_give_no_forecast(office, open_folder):
    folder = open_folder(office.folder)
    assert forecast(folder, NOW.replace(month=10, day=26), "m1") is None
    assert forecast(folder, NOW.replace(month=10, day=27), "m1").days == 3
    assert forecast(folder, NOW + timedelta(days=60), "m1") is None


@pytest.mark.parametrize(
    ("cents", "best"),
    [([30, 20, 21, 25, 20], [1, 2]), ([20, 30], [0]), ([30, 30, 20], [2]), ([30, 29.5], [])],
)
def test_the_best_hours_are_the_first_cheap_run(cents, best):
    hours = [ForecastHour(n, n + 1, 0, 0, int(10_000 * c), 0) for n, c in enumerate(cents)]
    assert [hour.start_s for hour in find_best_hours(hours)] == best


@pytest.mark.parametrize(
    ("phase", "trades", "usual", "price"),
    [
        (Phase.CLEARED, 5, 150_000, 100_000),
        (Phase.CLEARED, 4, 150_000, 150_000),
        (Phase.OPEN, 5, 900_000, 250_000),
        (Phase.OPEN, 5, None, 165_000),
    ],
)
def test_a_slot_has_its_cleared_price_or_the_usual_one_within_its_band(
    office, phase, trades, usual, price
):
    time = NOW.replace(minute=0)
    tariff = SlotTariff(300_000, 80_000, 50_000, "r", "2026-11-01")
    slot = SlotState(phase, 1, tariff, 9, trades, 10, 0, 0, 1_000_000, -1, 0, 0, b"")
    entries = {slot_key("community", int(time.timestamp())): Entry(slot, b"", 0, b"")}
    prices = ExpectedPrices(EntriesView(office.genesis, entries), None, "", shows_everything=False)
    assert prices.predict(time, usual)[:2] == (price + 50_000, 300_000)


@pytest.fixture
def served(office):
    """A client without a session, the accounts, Ada's account and her token."""
    site = replace(open_site(office.folder), now_s=lambda: int(NOW.timestamp()))
    account = site.accounts.guest("ada", Role.MEMBER, "m1")
    with connect(site) as client:
        yield client, site.accounts, account, read_tokens.create_token(site.accounts, account, 5)
    site.accounts.close()


def ask(client, token, path=PATH):
    return client.get(path, headers={"authorization": f"Bearer {token}"}, follow_redirects=False)


def test_a_token_reads_the_members_energy_and_rates(served):
    client, accounts, account, token = served
    body = ask(client, token).json()
    assert body["latest"]["day"] == str(DAYS[7])
    assert body["today"]["import_kwh"] == sum(908 + hour for hour in range(24)) / 1000
    assert (body["best_start"], body["best_end"]) == (
        "2026-11-01T11:00:00+01:00",
        "2026-11-01T13:00:00+01:00",
    )
    assert body["forecast"][0] == {
        "start": "2026-11-01T00:00:00+01:00",
        "end": "2026-11-01T01:00:00+01:00",
        "value": body["price"],
        "share_percent": 0,
        "surplus_kwh": None,
    }
    assert body["forecast"][12]["share_percent"] == 100
    assert read_tokens.read_token_created_s(accounts, account) == 5
    assert token.encode() not in accounts.file.read_bytes()


def test_a_token_opens_nothing_else_and_a_session_is_no_token(served):
    client, accounts, account, token = served
    assert ask(client, token, "/me").status_code == 303
    session = accounts.begin_session(account, int(NOW.timestamp()))
    assert ask(client, session).status_code == 401
    client.cookies["session"] = token
    assert client.get("/me", follow_redirects=False).status_code == 303
    client.cookies["session"] = session
    response = client.get(PATH)
    assert (response.status_code, response.headers["www-authenticate"]) == (401, "Bearer")


@pytest.mark.parametrize(
    "end",
    [
        read_tokens.revoke_token,
        lambda accounts, account: read_tokens.create_token(accounts, account, 6),
        lambda accounts, _: accounts.remove_member("m1"),
        lambda accounts, _: passwords.accept(
            accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), "a new password", 0
        ),
    ],
    ids=["revoked", "replaced", "erased", "reset"],
)
def test_a_token_ends(served, end):
    client, accounts, account, token = served
    end(accounts, account)
    assert ask(client, token).status_code == 401
