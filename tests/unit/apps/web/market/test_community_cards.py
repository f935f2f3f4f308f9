"""The start page of a small community: totals with consent, prices, news and contact."""

import shutil
from datetime import UTC, date, datetime

import numpy as np
import pytest
from lxml import html
from tests.support import contract_market, trading_community
from tests.support.community_folder import (
    ADA,
    FIRST,
    KEY,
    SUN,
    TODAY,
    join,
    new_office,
    take,
    unlock,
)
from tests.support.tariff_settings import edit_settings, time_table
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import clicking, press, words_of

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.office import Office
from gridpact.community.views.books.period_totals import erase_period_totals, list_own_totals
from gridpact.community.views.energy.day_table import DayTable
from gridpact.community.views.energy.member_sums import sum_period
from gridpact.community.views.mail.news import list_news

POINTS = [f"AT{number:031}" for number in range(1, 9)]


def read_card(client, name):
    card = html.fromstring(client.get("/").text).get_element_by_id(name, None)
    return None if card is None else " ".join(" ".join(card.itertext()).split())


def consumer(*slots):
    """Each slot is a pair of the energy drawn and its shared part."""
    return np.array([[drawn, 0, shared, 0, 0, 0, 0, 0] for drawn, shared in slots]).T


def producer(*slots):
    return consumer(*slots)[[1, 0, 3, 2, 4, 5, 6, 7]]


HOME, ROOF = consumer((9, 2), (9, 2)), producer((5, 2), (5, 2))


@pytest.mark.parametrize(
    ("consumers", "producers", "exposed"),
    [
        ([HOME] * 6, [ROOF] * 6, ("", "", "")),
        ([HOME] * 6, [ROOF] * 2, ("", "gh", "gh")),
        # One of five subtracts itself, which leaves four.
        ([HOME] * 5, [ROOF] * 6, ("abcde", "", "abcde")),
        # Consumption minus shared energy is one household's purchase from the grid.
        ([HOME, *[consumer((2, 2), (2, 2))] * 5], [ROOF] * 6, ("", "", "a")),
        # Only two of many buy, as in an organiser's market.
        ([HOME, HOME, *[consumer((9, 0), (9, 0))] * 4], [ROOF] * 6, ("", "", "ab")),
        # The total minus the public slots is the output of the one plant that runs at night.
        ([HOME] * 6, [ROOF, *[producer((5, 2), (0, 0))] * 5], ("", "g", "g")),
    ],
)
def test_a_total_needs_the_consent_of_all_whom_a_difference_exposes(consumers, producers, exposed):
    members = dict(zip("abcdef", consumers, strict=False))
    members |= dict(zip("ghijkl", producers, strict=False))
    totals = sum_period([DayTable([(0, 1), (1, 2)], members)])
    assert tuple("".join(total.exposed) for total in totals.values()) == exposed


def import_days(office, first_kwh=1):
    """Six homes draw 1 kWh an hour for two days. At noon, two roofs give 2 and 3 kWh."""
    rows = [
        f"2026-11-{day} {hour:02}:00;{first_kwh};1;1;1;1;1;{2 * (hour == 12)};{3 * (hour == 12)}"
        for day in (29, 30)
        for hour in range(24)
    ]
    path = office.folder.parent / "days.csv"
    path.write_text("\n".join([";".join(["Zeit", *(f"{p} kWh" for p in POINTS)]), *rows]))
    assert take(office, path)


@pytest.fixture(scope="module")
def invoiced(tmp_path_factory):
    rows = [
        f"Home {n};{point};{'Verbrauch' if n < 7 else 'Erzeugung'};29.11.2026"
        for n, point in enumerate(POINTS, 1)
    ]
    table = "\n".join(["Name;Zählpunkt;Richtung;von", *rows])
    office = new_office(tmp_path_factory.mktemp("small"), table)
    import_days(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    return office.folder


@pytest.fixture
def small(invoiced, tmp_path):
    return shutil.copytree(invoiced, tmp_path / "c")


HIDDEN = "Consumed 288 kWh Fed in \N{EN DASH} Hidden Shared \N{EN DASH} Hidden"
SHOWN = "Consumed 288 kWh Fed in 10 kWh Shared 10 kWh"


def answer(client, member, button):
    switch_member(client, member)
    assert press(client, client.get("/"), button).status_code == 200
    switch_member(client, "m1")


def test_the_count_of_members_omits_one_that_has_left(tmp_path):
    rows = [
        f"Home {n};{point};Verbrauch;{'30.11.2026' if n == 1 else ''}"
        for n, point in enumerate(POINTS[:3], 1)
    ]
    office = new_office(tmp_path, "\n".join(["Name;Zählpunkt;Richtung;bis", *rows]))
    for today, count in ((date(2026, 11, 30), 3), (date(2026, 12, 1), 2)):
        with browse(office.folder, "m2", today=today, can_write=False) as client:
            assert f"{count} members take part" in client.get("/").text


def test_a_consent_from_before_a_restore_counts_only_when_given_again(small, tmp_path):
    with browse(small) as client:
        for member in ("m7", "m8"):
            answer(client, member, "Agree")
        assert SHOWN in read_card(client, "totals")
    copy, _ = back_up(small, tmp_path / "usb", datetime(2026, 12, 3, tzinfo=UTC))
    with browse(copy, "m7") as client:
        assert HIDDEN in read_card(client, "totals")
        assert "earlier copy" in read_card(client, "consent")
        answer(client, "m8", "Agree")
        assert "earlier copy" not in read_card(client, "consent")  # m1 had never agreed
        confirm_restore(Office.open(copy))
        switch_member(client, "m7")
        assert client.post("/me/details", data={"letters_by_email": "on"}).status_code == 200
        assert HIDDEN in read_card(client, "totals")
        answer(client, "m7", "Agree")
        assert SHOWN in read_card(client, "totals")


def test_totals_appear_while_all_producers_agree(small):
    with browse(small) as client:
        before = client.get("/")
        assert HIDDEN in words_of(before)
        answer(client, "m7", "Agree")
        assert words_of(client.get("/")) == words_of(before)  # Nothing tells who has agreed.
        answer(client, "m8", "Agree")
        assert SHOWN in read_card(client, "totals")

        client.cookies.clear()
        assert "kWh" not in client.get("/").text
        assert "Hauptplatz 1" in read_card(client, "contact")
        assert read_card(client, "join")

        answer(client, "m7", "Withdraw consent")
        assert HIDDEN in read_card(client, "totals")
        switch_member(client, "m7")
        assert client.post("/me/consent", data={"answer": "yes"}).status_code == 422
        assert HIDDEN in read_card(client, "totals")
        answer(client, "m7", "Agree")

        assert len(list_own_totals(small, "m8")) == 2
        erase_period_totals(small, "m8")
        assert list_own_totals(small, "m8") == []
        assert HIDDEN in read_card(client, "totals")


def test_a_correction_gives_no_second_version_of_a_total(small):
    with browse(small) as client:
        assert HIDDEN in read_card(client, "totals")
    import_days(Office.open(small), first_kwh=2)
    with browse(small, can_write=False) as client:
        history = client.app.state.site.folder.history
        assert history.sum_member("m1", FIRST, TODAY).import_wh == 96_000
        assert HIDDEN in read_card(client, "totals")
        assert client.post("/me/consent", data={"answer": "agree"}).status_code == 422


def test_members_see_their_own_prices_with_vat_and_changes(tmp_path):
    office = new_office(tmp_path)
    path, tariff = office.folder / "community.toml", "\nsocial = {2026-01-01 = 7}\n# Haushalt"
    path.write_text(path.read_text("utf-8").replace("\n# Haushalt", tariff), "utf-8")
    extra = '[fees.meter]\ntext = "Meter"\nper = "meter-month"\namount = {2027-02-01 = 1.5}\n'
    shared = "{2026-01-01 = 12, 2027-01-01 = 12.5}"
    edit_settings(office, extra + time_table(), vat='"standard"', shared=shared)
    rows = [f"Ada Moser;{ADA};Verbrauch;;", f"Sun GmbH;{SUN};Erzeugung;;"]
    rows += [f"Ben;{POINTS[2]};Verbrauch;social;", f"Cyd;{POINTS[3]};Verbrauch;;30.11.2026"]
    join(Office.open(office.folder), "\n".join(["Name;Zählpunkt;Richtung;Tarif;bis", *rows]))
    with browse(office.folder) as client:
        text = read_card(client, "prices")
        assert "14.40 ct/kWh 12.00 plus 20% VAT From 1 January 2027 15.00 ct/kWh" in text
        assert "10:00\N{EN DASH}14:00 9.60 ct/kWh" in text
        assert "From 1 February 2027 €1.80" in text
        switch_member(client, "m2")
        assert "You get for shared energy 10.00 ct/kWh no VAT" in read_card(client, "prices")
        switch_member(client, "m3")
        text = read_card(client, "prices")
        assert "8.40 ct/kWh" in text
        assert "14.40" not in text
        assert "10:00" not in text  # A tariff applies at every hour.
        switch_member(client, "m4")  # It has left, but can still withdraw its consent.
        cards = [
            name for name in ("prices", "news", "totals", "consent") if read_card(client, name)
        ]
        assert cards == ["consent"]


def test_an_organisers_members_see_only_their_own_contracts(tmp_path):
    office = contract_market.new_market(tmp_path)
    contract_market.sign_contract(office, "Ada", 25, 11)
    contract_market.sign_contract(office, "Ben", 25, 13)
    with browse(office.folder, "m2") as client:
        text = read_card(client, "prices")
    assert "You buy from Rosa m1.1 11.00 ct/kWh" in text
    assert "13.00" not in text


def test_a_market_on_one_computer_has_price_limits_and_records(tmp_path):
    office = trading_community.found(tmp_path)
    limits = office.settings.prices.get_comparison(FIRST)
    with browse(office.folder) as client:
        assert f"{limits.retail / 10_000:.2f} ct/kWh" in read_card(client, "prices")
        assert "The ledger is not running" in words_of(client.get("/network"))


def test_the_office_writes_edits_and_deletes_news(small):
    path, text = "/office/settings/news", "<b>Meeting</b>\non Friday"
    with clicking(small) as office, browse(small) as member:
        for day, words in (("2026-12-01", text), ("2026-12-24", "Later")):
            press(office, office.get(path), "Publish", day=day, text=words)
        assert read_card(member, "news") == "News 1 December 2026 <b>Meeting</b> on Friday"
        later, first = stored = list_news(small)
        for bad in ({"text": " "}, {"text": "x" * 1001}, {"day": "9999-12-31"}, {"id": "gone"}):
            response = office.post(path, data={"day": "2026-12-01", "text": "x"} | bad)
            assert (response.status_code, list_news(small)) == (422, stored)

        form = office.get(path, params={"edit": later.id})
        press(office, form, "Save", day="2026-12-02", text="Sooner")
        press(office, office.get(path, params={"edit": first.id}), "Delete this item")
        assert [(item.day, item.text) for item in list_news(small)] == [
            (date(2026, 12, 2), "Sooner")
        ]
        member.cookies.clear()
        assert "Sooner" not in member.get("/").text
