"""Documents and savings under price windows and own prices, against a calculation for each hour.

No agent trades, so each hour's energy is shared pro rata at the middle of the hour's band.
"""

from contextlib import closing
from datetime import date, datetime, timedelta
from fractions import Fraction
from functools import partial
from typing import NamedTuple
from zoneinfo import ZoneInfo

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.node_runs import HOUR_S, advance, at
from tests.support.sepa_office import configure
from tests.support.trading_community import found, run
from tests.support.trading_invoices import list_documents

from gridpact import Community
from gridpact.apps.web.data.expected_prices import ExpectedPrices
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.trading import terms
from gridpact.community.views.billing.document_texts import translate_document
from gridpact.community.views.energy_history.service import History
from gridpact.community.views.members.prices import list_member_prices
from gridpact.community.views.snapshot import CommunitySource
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

ZONE = ZoneInfo("Europe/Vienna")
SUNDAY, MONDAY = date(2026, 10, 25), date(2026, 10, 26)
"""The hour from 2 o'clock repeats on this Sunday."""
OCTOBER, NOVEMBER = (date(2026, 10, 1), date(2026, 10, 31)), (date(2026, 11, 1), date(2026, 11, 30))
WINDOWS = "02:00-03:00 sun retail=20; 17:00-21:00 mon-fri retail=42 feed_in=12 network_fee=8"
TABLE = (
    "Name;Zählpunkt;Richtung;bis;Anlage (kWp)\n"
    f"Ada Moser;{ADA};Verbrauch;26.10.2026;\n"
    f"Sun GmbH;{SUN};Erzeugung;26.10.2026;50\n"
    f"Ben Kern;{BEN};Verbrauch;26.10.2026;\n"
)
GROSS = Fraction(6, 5)
LOAD_KWH = 5


class Hour(NamedTuple):
    """Prices in cents per kWh without VAT, and the kWh that members buy from each other."""

    retail: int
    feed_in: int
    fee: int
    price: Fraction
    ada_retail: Fraction
    ada_kwh: Fraction
    ben_kwh: Fraction


def list_times(day):
    first_s, end_s = (at((day - NOVEMBER[0]).days + n) for n in (1, 2))
    return [datetime.fromtimestamp(time_s, ZONE) for time_s in range(first_s, end_s, HOUR_S)]


def get_output_kwh(time, evening_kwh):
    return evening_kwh if time.date() == MONDAY and time.hour >= 17 else 4


def list_hours(*, ada_binds, evening_kwh=4):
    hours = []
    for time in (*list_times(SUNDAY), *list_times(MONDAY)):
        retail, feed_in, fee = 32, 8, 5
        if time.date() == SUNDAY and time.hour == 2:
            retail = 20
        if time.date() == MONDAY and 17 <= time.hour < 21:
            retail, feed_in, fee = 42, 12, 8
        price = Fraction(feed_in + retail - fee, 2)
        ada_retail = (45 if 17 <= time.hour < 19 else 29) / GROSS if ada_binds else retail
        buyers = 2 if price + fee <= ada_retail else 1
        kwh = min(Fraction(get_output_kwh(time, evening_kwh), buyers), LOAD_KWH)
        hours.append(Hour(retail, feed_in, fee, price, ada_retail, kwh * (buyers - 1), kwh))
    return hours


def compute_savings(hours):
    """Return the cents that Ada, Sun and Ben save. Sun charges no VAT."""
    return [
        GROSS * sum(h.ada_kwh * (h.ada_retail - h.fee - h.price) for h in hours),
        sum((h.ada_kwh + h.ben_kwh) * (h.price - h.feed_in) for h in hours),
        GROSS * sum(h.ben_kwh * (h.retail - h.fee - h.price) for h in hours),
    ]


def report(folder, day, evening_kwh=4):
    rows = [f"Zeit;{ADA};{SUN};{BEN}"]
    for time in list_times(day):
        kwh = LOAD_KWH, get_output_kwh(time, evening_kwh), LOAD_KWH
        rows.append(";".join((f"{time:%d.%m.%Y %H:%M}", *(f"{value},0" for value in kwh))))
    path = folder.parent / f"{day}.csv"
    path.write_text("\n".join(rows), "utf-8")
    run("community", "import", folder, path, "--set", "unit=kwh")


def invoice_october(parent):
    """Ada pays her supplier 29 cents, and 45 from 17 to 19 o'clock."""
    options = "--term", "wait=1d", "--term", f"time_of_day={WINDOWS}"
    office = found(parent, "auction", "--start", SUNDAY, *options, table=TABLE)
    configure(office, language='"en"', vat='"standard"')
    folder = office.folder
    Community(folder).apply(SetSupplierPrices("m1", 290_000, None, "17:00-19:00 45"))
    advance(folder, at(-4, 1))
    for day in (SUNDAY, MONDAY):
        report(folder, day)
    advance(folder, at(-3, 1), away_until_s=at(-3))
    close(Office.open(folder), "2026-10", unlock(folder / KEY), date(2026, 11, 3))
    return folder


def correct_monday(folder):
    report(folder, MONDAY, evening_kwh=8)
    close(Office.open(folder), "2026-11", unlock(folder / KEY), date(2026, 12, 3))


def estimate_savings(folder):
    """Return the savings of the member's pages, and those of the office's overview."""
    source, ledger, members = CommunitySource(folder), folder / LEDGER, ("m1", "m2", "m3")
    with closing(History(ledger, partial(read_ledger, ledger), source, is_demo=False)) as history:
        money = source.read().money
        own = [money.estimate_saving(m, history.list_days(m, *OCTOBER)).cents for m in members]
        overview = money.estimate_savings(history.sum_members, *OCTOBER)
        return own, [overview[member].cents for member in members]


def check_savings(folder, index, span, expected):
    """Compare the saving on each member's document of a period with the summary's."""
    for member, cents in zip(("m1", "m2", "m3"), expected, strict=True):
        stated = list_documents(folder, member)[index].saved_cents
        assert stated == pytest.approx(cents, abs=1.5)  # Rows, VAT and comparison are rounded.
        assert Community(folder).summarize_money(member, *span).saved_cents == stated


def test_savings_follow_windows_and_own_prices_also_after_a_correction(tmp_path):
    folder = invoice_october(tmp_path)
    hours = list_hours(ada_binds=True)
    assert len(hours) == 49
    assert [hour.ada_kwh for hour in hours[-7:-3]] == [2, 2, 0, 0]
    before = compute_savings(hours)
    check_savings(folder, 0, OCTOBER, before)
    assert estimate_savings(folder) == (pytest.approx(before, abs=0.5),) * 2

    (invoice,) = list_documents(folder, "m1")
    elsewhere = GROSS * sum(hour.ada_kwh * (hour.ada_retail - hour.fee) for hour in hours)
    assert invoice.elsewhere_cents == round(elsewhere)
    parts = {part.prices_micro_per_kwh[::2]: part.energy_wh for part in invoice.compared_parts}
    assert parts == {(290_000, 60_000): 86_000, (450_000, 60_000): 4000, (450_000, 96_000): 4000}
    assert f"{(86 * 29 + 8 * 45) / 94:.2f}" in invoice.notes[-1]
    summary = Community(folder).summarize_money("m3")
    assert summary.saving.retail_micro_per_kwh == {240_000, 384_000, 504_000}

    # A price that binds holds only for coming days.
    Community(folder).apply(SetSupplierPrices("m1", 200_000))
    correct_monday(folder)
    after = compute_savings(list_hours(ada_binds=True, evening_kwh=8))
    check_savings(folder, 0, OCTOBER, before)
    check_savings(folder, 1, NOVEMBER, [new - old for new, old in zip(after, before, strict=True)])
    assert estimate_savings(folder) == (pytest.approx(after, abs=0.5),) * 2


def test_grid_energy_and_network_fees_have_a_row_for_each_window(tmp_path, monkeypatch):
    # Only a ledger's own terms can make the community its members' supplier.
    build = terms.MarketTerms
    monkeypatch.setattr(terms, "MarketTerms", lambda **own: build(**own | {"own_supplier": 0}))
    folder = invoice_october(tmp_path)
    hours = list_hours(ada_binds=False)
    (invoice,) = list_documents(folder, "m3")
    rows = [
        (line.what, line.quantity_milli, line.price_micro)
        for line in invoice.lines
        if line.item != "energy"
    ]
    assert rows == [
        ("Energy from the grid", 43 * 3000, 320_000),
        ("Energy from the grid, 02:00\N{EN DASH}03:00", 2 * 3000, 200_000),
        ("Energy from the grid, 17:00\N{EN DASH}21:00", 4 * 3000, 420_000),
        ("Network fee", 45 * 2000, 50_000),
        ("Network fee, 17:00\N{EN DASH}21:00", 4 * 2000, 80_000),
    ]

    def sum_cents(hours):
        return sum(h.ben_kwh * (h.price + h.fee) + (LOAD_KWH - h.ben_kwh) * h.retail for h in hours)

    assert invoice.net_cents == sum_cents(hours)
    assert invoice.saved_cents == pytest.approx(compute_savings(hours)[2], abs=1)
    # Ada's price does not bind here, so it changes only the comparison.
    retail = [GROSS * hour.ada_retail for hour in list_hours(ada_binds=True)]
    pairs = zip(hours, retail, strict=True)
    expected = sum(h.ada_kwh * (cents - GROSS * (h.fee + h.price)) for h, cents in pairs)
    assert Community(folder).summarize_money("m1").saved_cents == pytest.approx(expected, abs=1)
    assert estimate_savings(folder)[0][0] == pytest.approx(expected, abs=0.5)

    correct_monday(folder)
    _, correction = list_documents(folder, "m3")
    change = sum_cents(list_hours(ada_binds=False, evening_kwh=8)) - sum_cents(hours)
    assert correction.net_cents == change
    assert not any("02:00" in line.what for line in correction.lines)
    german = translate_document(correction, "de", Office.open(folder).settings.tax)
    assert not any("Network fee" in line.what for line in german.lines)


def test_expected_and_listed_prices_follow_windows_and_own_prices(tmp_path):
    options = "--start", SUNDAY, "--term", f"time_of_day={WINDOWS}"
    folder = found(tmp_path, "auction", *options, table=TABLE).folder
    Community(folder).apply(SetSupplierPrices("m1", 290_000, None, "17:00-19:00 45"))
    snapshot = CommunitySource(folder).read()
    office, evening = snapshot.office, list_times(MONDAY)[17]

    def predict(member, time):
        prices = ExpectedPrices(office.view, office.settings, member, shows_everything=False)
        return tuple(prices.predict(time, None))

    assert predict("m3", evening) == (310_000, 420_000, 120_000)
    assert predict("m3", list_times(SUNDAY)[18]) == (225_000, 320_000, 80_000)
    assert predict("m1", evening) == (310_000, 450_000, 120_000)
    assert predict("m1", evening + timedelta(hours=2)) == (290_000, 290_000, 120_000)
    start_s = int(evening.timestamp())
    assert snapshot.money.get_comparison("m1", MONDAY, start_s) == (450_000, 120_000, 80_000)
    lines = list_member_prices(snapshot, snapshot.people["m3"], SUNDAY)
    listed = {
        line.item.hours and line.item.hours.hours: line.steps[0][1].net_micro for line in lines
    }
    assert listed == {None: 320_000, "02:00-03:00": 200_000, "17:00-21:00": 420_000}


def test_devices_get_a_suppliers_prices_that_do_not_apply_to_trades(tmp_path):
    options = "--start", SUNDAY, "--term", "supplier_prices=common"
    office = found(tmp_path, "auction", *options, table=TABLE)
    Community(office.folder).apply(SetSupplierPrices("m1", 190_000, 30_000, "17:00-19:00 45"))
    supplier = read_supplier_history(office.folder)["m1"]
    prices = ExpectedPrices(office.view, office.settings, "m1", False, supplier=supplier)
    # The member still pays the neighbours' price, although its supplier is cheaper.
    assert prices.predict(list_times(MONDAY)[16], None) == (225_000, 190_000, 30_000)
    assert prices.predict(list_times(MONDAY)[17], None) == (225_000, 450_000, 30_000)
