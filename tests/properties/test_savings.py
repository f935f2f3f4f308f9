"""The saving on the page, in `money` and on the documents, against a sum over all intervals.

The expected saving is the value of each hour's energy at the supplier, less the documents' totals.
"""

import json
import re
from contextlib import closing
from datetime import date, datetime
from fractions import Fraction
from functools import partial
from random import Random
from typing import NamedTuple
from zoneinfo import ZoneInfo

import lxml.html
import pytest
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, BEN, SUN, new_office
from tests.support.sales_market import market
from tests.support.searches import cases, seeds
from tests.support.seller_invoices import import_all
from tests.support.sepa_office import configure
from tests.support.tariff_settings import edit_settings
from tests.support.trading_community import found, run
from tests.support.trading_invoices import (
    JANUARY,
    catch_up,
    close_december,
    list_documents,
    sign_contract,
    trade,
)
from tests.unit.apps.web.member.member_client import browse, switch_member

from gridpact import Community
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.views.energy_history.service import History
from gridpact.community.views.snapshot import CommunitySource
from gridpact.community.views.summary.service import MoneyView
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.view import read_ledger

__all__ = ["market"]
ZONE = ZoneInfo("Europe/Vienna")
DAYS = [date(2026, 11, number) for number in (28, 29, 30)]
"""Saturday to Monday."""
NOVEMBER = date(2026, 11, 1), date(2026, 11, 30)
POINTS, SELLER = {"m1": ADA, "m2": SUN, "m3": BEN}, "m2"
WEEKDAYS = {"": range(7), "sat-sun": (5, 6), "mon": (0,)}
KINDS = ("sharing", "auction", "binding", "bilateral")
MARKET_HOURS = range(12, 18)
"""The hours of Sunday and Monday in which a market's terms have other prices."""
ROUNDING_CENTS = 1
"""Each comparison is rounded to a cent, and each allocation of an hour to a Wh."""


class Tariff(NamedTuple):
    """A supplier's price in cents per kWh."""

    first_day: date | None
    cents: int | None
    windows: list[tuple[int, int, str, int]]
    """First hour, end, weekdays and cents."""

    def get_cents(self, day, hour):
        for first, end, weekdays, cents in self.windows:
            is_within = first <= hour < end if first < end else not end <= hour < first
            if is_within and day.weekday() in WEEKDAYS[weekdays]:
                return cents
        return self.cents


class Village:
    """Two buyers and a seller with random VAT, readings and suppliers."""

    def __init__(self, parent, kind, rng):
        self.kind, self.rng = kind, rng
        self.tariffs = {member: [] for member in POINTS}
        self.readings = {}
        vat, seller_vat = (rng.choice(["standard", "small_business"]) for _ in range(2))
        self.gross = Fraction(6, 5) if vat == "standard" else 1
        self.seller_gross = Fraction(6, 5) if seller_vat == "standard" else 1
        table = "Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;UID;USt-Status;Anlage (kWp)\n"
        for member, point in POINTS.items():
            way, rest = ("Erzeugung", f"{seller_vat};9") if member == SELLER else ("Verbrauch", ";")
            table += f"Home {member};{point};{way};28.11.2026;30.11.2026;Weg 1;4020;Linz;"
            table += f"ATU12345675;{rest}\n"
        if kind == "sharing":
            office = new_office(parent, table)
        else:
            terms = (
                "wait=1d",
                f"supplier_prices={'own' if kind == 'binding' else 'common'}",
                "time_of_day=12:00-18:00 sun-mon retail=40 feed_in=6 network_fee=7",
            )
            options = "--start", DAYS[0], *(f"--term={term}" for term in terms)
            market = "bilateral" if kind == "bilateral" else "auction"
            options += ("--rule", "joint_default=shared") if kind == "bilateral" else ()
            office = found(parent, market, *options, table=table)
        self.folder = configure(office, language='"en"', vat=f'"{vat}"').folder

    def enter_tariffs(self, *answers):
        """Enter one or two prices for each member; the second has a later first day."""
        rng = self.rng
        for member, tariffs in self.tariffs.items():
            option, cents = ("--feed-in", (2, 14)) if member == SELLER else ("--retail", (15, 45))
            for first_day in rng.choice([[None], [DAYS[1]], [DAYS[2]], [None, DAYS[2]]]):
                hours = [rng.sample(range(24), 2) for _ in range(2)]
                # A window on other weekdays is never hidden by the one before it.
                days = rng.choice([[], [""], ["sat-sun", "mon"], ["mon", ""]])
                windows = [(*hours[n], d, rng.randint(*cents)) for n, d in enumerate(days)]
                is_flat = not windows or rng.random() < 0.7
                tariff = Tariff(first_day, rng.randint(*cents) if is_flat else None, windows)
                text = ";".join(f"{a:02}:00-{b:02}:00 {d} {c}" for a, b, d, c in windows)
                options = ["--clear", f"{option}-windows", text]
                options += [option, tariff.cents] if is_flat else []
                options += ["--from", first_day] if first_day else []
                run("community", "supplier", self.folder, member, *options, *answers)
                if first_day is None:
                    tariffs.clear()
                tariffs.append(tariff)

    def import_days(self, days):
        rows = [";".join(["Zeit", *POINTS.values()])]
        for day in days:
            for hour in range(24):
                wh = {m: self.rng.randrange(9000 if m == SELLER else 5000) for m in POINTS}
                wh[SELLER] *= 6 <= hour < 20
                self.readings[day, hour] = wh
                cells = (f"{value / 1000:.3f}".replace(".", ",") for value in wh.values())
                rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
        path = self.folder.parent / f"{self.rng.random()}.csv"
        path.write_text("\n".join(rows), "utf-8")
        run("community", "import", self.folder, path, "--set", "unit=kwh")

    def run_days(self):
        if self.kind != "sharing":
            trade(self.folder, 27, 13)
            for number in (28, 29):
                trade(self.folder, number, 13)
            if self.kind == "bilateral":  # The plant delivers nothing at night, and owes damages.
                sign_contract(self.folder, 30, 2, 4000)
                trade(self.folder, 30, 3)
            catch_up(self.folder, 31, 1)
        self.import_days(DAYS)
        if self.kind != "sharing":
            catch_up(self.folder, 32, 1)

    def open_history(self):
        ledger, source = self.folder / LEDGER, CommunitySource(self.folder)
        return closing(History(ledger, partial(read_ledger, ledger), source, is_demo=False))

    def list_exchanges(self, member):
        """Return the Wh between members by day and hour; only a market's come from the ledger."""
        if self.kind == "sharing":
            exchanges = {}
            for time, wh in self.readings.items():
                demand_wh = wh["m1"] + wh["m3"]
                share = 1 if member == SELLER else Fraction(wh[member], demand_wh)
                exchanges[time] = share * min(demand_wh, wh[SELLER])
            return exchanges
        with self.open_history() as history:
            return {
                (day, datetime.fromtimestamp(slot.start_s, ZONE).hour): slot.bought_wh
                + slot.sold_wh
                for day, slots in history.read_days(member, DAYS).items()
                for slot in slots
            }

    def get_cents_elsewhere(self, member, day, hour):
        """Return what a kWh costs at the supplier without the network fee, or earns there."""
        retail, feed_in, fee = 32, 8, 5
        if self.kind != "sharing":
            if day > DAYS[0] and hour in MARKET_HOURS:
                retail, feed_in, fee = 40, 6, 7
            retail, fee = retail * self.gross, fee * self.gross
        begun = [item for item in self.tariffs[member] if (item.first_day or day) <= day]
        latest = max(reversed(begun), key=lambda item: item.first_day or date.min, default=None)
        cents = latest.get_cents(day, hour) if latest else None
        if member == SELLER:
            return -(cents or feed_in) * self.seller_gross
        return (cents or retail) - fee

    def compute_saving(self, member):
        exchanges = self.list_exchanges(member).items()
        elsewhere = sum(wh * self.get_cents_elsewhere(member, *time) for time, wh in exchanges)
        documents = list_documents(self.folder, member)
        return float(elsewhere / 1000 - sum(item.sign * item.owed_cents for item in documents))

    def read_money(self, member, *options):
        text = run("community", "money", self.folder, member, "--json", *options)
        return json.loads(text)["saved_cents"]

    def check_pages(self):
        """Compare November in `money`, on the member's page and in the office's estimate."""
        with browse(self.folder) as client, self.open_history() as history:
            money = CommunitySource(self.folder).read().money
            overview = money.estimate_savings(history.sum_members, *NOVEMBER)
            for member in POINTS:
                saved_cents = self.read_money(member)
                assert saved_cents == pytest.approx(self.compute_saving(member), abs=ROUNDING_CENTS)
                switch_member(client, member)
                assert read_saving(client.get("/me?period=month&day=2026-11-30")) == saved_cents
                # An estimate has the ledger's amounts, whose rows and VAT are not rounded yet.
                energy_cents = money.sum_saving(member, *NOVEMBER).energy_cents
                estimate = money.estimate_saving(member, history.list_days(member, *NOVEMBER))
                assert estimate.cents == pytest.approx(energy_cents, abs=2)
                assert overview[member].cents == pytest.approx(energy_cents, abs=2)


def read_saving(page):
    root = lxml.html.fromstring(page.text)
    (value, *_) = root.xpath("//*[@class='figures'][not(@id='period-totals')]//span[2]")
    cents = int(re.sub(r"\D", "", value.text_content()))
    return -cents if "bad" in value.classes else cents


@cases(
    ("kind", "seed"), [(kind, 0) for kind in KINDS], [(k, s) for k in KINDS for s in range(1, 6)]
)
def test_the_saving_is_the_sum_over_all_intervals(tmp_path, kind, seed):
    village = Village(tmp_path, kind, Random(f"{kind} {seed}"))
    folder = village.folder
    village.enter_tariffs()
    village.run_days()
    close(Office.open(folder), "2026-11", unlock(folder / KEY), date(2026, 12, 3))
    issued = {member: list_documents(folder, member) for member in POINTS}
    assert any(item.purpose == "penalties" for item in issued[SELLER]) or kind != "bilateral"
    for member, documents in issued.items():
        assert sum(item.saved_cents for item in documents) == village.read_money(member)
    village.check_pages()

    if kind != "binding":  # Prices that apply to trades never reach into the past.
        village.enter_tariffs("--accept", "supplier_prices_replaced")
        village.check_pages()

    village.import_days(village.rng.sample(DAYS, 2))
    close_december(folder)
    # A buyer whose supplier is always cheaper stays out of a market, and gets no document.
    assert len(list_documents(folder, SELLER)) > len(issued[SELLER])
    for member, earlier in issued.items():
        documents = list_documents(folder, member)
        assert documents[: len(earlier)] == earlier
        expected = village.compute_saving(member)
        assert village.read_money(member) == pytest.approx(expected, abs=2 * ROUNDING_CENTS)
        stated = [item.saved_cents for item in documents[len(earlier) :]]
        assert sum(stated) == village.read_money(member, "--from", "2026-12-01")


def require_stated_savings(folder, members):
    """Assert that `money` has each valid document's saving, which it states if it has energy."""
    money = MoneyView(Office.open(folder))
    for member in members:
        documents = list_documents(folder, member)
        void = {name for item in documents if item.cancels for name in (item.number, item.cancels)}
        valid = [item for item in documents if item.number not in void]
        for item in valid:
            assert money.compare_document(member, item).cents == item.saved_cents
            assert item.elsewhere_cents is not None or not any(row.is_energy for row in item.lines)
        assert money.summarize(member).saved_cents == sum(item.saved_cents for item in valid)


@pytest.fixture
def january(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    with clock_at(JANUARY):
        yield


def replace_document(folder, document, check):
    """Cancel a document and replace it, with a check after each step."""
    key = unlock(folder / KEY)
    _, period = cancel(Office.open(folder), document.number, key, JANUARY)
    check()
    close(Office.open(folder), period, key, JANUARY)
    check()


@cases(
    ("kind", "seed"),
    [("sharing", 0), ("sharing", 1), ("auction", 0), ("binding", 0)],
    [(k, s) for k in KINDS for s in range(2, 6)],
)
def test_documents_add_up_to_the_saving_after_corrections(tmp_path, kind, seed, request):
    village = Village(tmp_path, kind, Random(f"corrected {kind} {seed}"))
    folder, rng = village.folder, village.rng
    check = partial(require_stated_savings, folder, POINTS)
    village.enter_tariffs()
    village.run_days()
    close(Office.open(folder), "2026-11", unlock(folder / KEY), date(2026, 12, 3))
    village.import_days(rng.sample(DAYS, 2))
    check()  # New readings change no saving before a document bills them.
    request.getfixturevalue("january")
    if kind == "sharing":
        edit_settings(Office.open(folder), shared=rng.randint(13, 20), delivered=rng.randint(5, 9))
        Community(folder).apply(CorrectPeriod("2026-11", ["prices"]))
    close_december(folder)
    check()
    for member in POINTS:
        documents = list_documents(folder, member)
        for document in rng.sample(documents, min(2, len(documents))):
            replace_document(folder, document, check)
    for member in POINTS:
        assert village.read_money(member) == pytest.approx(
            village.compute_saving(member), abs=2 * ROUNDING_CENTS
        )


@seeds(1, 5)
def test_invoices_between_members_add_up_to_the_buyers_saving(market, january, seed):
    folder, rng = market.folder, Random(seed)
    check = partial(require_stated_savings, folder, ["m2", "m3"])
    import_all(market, Sol=rng.uniform(0.5, 3), Rosa=rng.uniform(0.5, 3))
    check()
    close_december(folder)
    documents = list_documents(folder, "m3")
    assert any(item.energy_wh < 0 for item in documents)
    check()
    for document in rng.sample(documents, 2):
        replace_document(folder, document, check)
