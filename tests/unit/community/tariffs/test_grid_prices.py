"""Prices of energy from and to the grid, from the settings to documents and their corrections."""

from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import ADA, BOOKED, FIRST, SUN, day_file, join, take
from tests.support.ended_days import end_period
from tests.support.questions import perform
from tests.support.tariff_settings import close_period, edit_settings, time_table
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.apps.web.data.expected_prices import ExpectedPrices
from gridpact.community.actions.billing.accepted_timeline import record_timeline
from gridpact.community.actions.billing.issuance.close import preview
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.requests import Request
from gridpact.community.actions.settings.settings_file import parse_settings
from gridpact.community.actions.types import Session
from gridpact.community.database.connection import write_database
from gridpact.community.ledger_days import settled_grid_prices
from gridpact.community.modes.base import Mode
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.settings import example
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.corrections.plan import plan_correction
from gridpact.community.views.corrections.questions import (
    list_open_differences,
    list_timeline_questions,
)
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

SECOND = date(2026, 11, 2)
BILL = AnswerDifferences(is_billed=True, reason="Tariff of the utility")


def add_prices(office, text):
    path = office.folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace("\nretail =", f"\n{text}\nretail ="), "utf-8")
    return Office.open(office.folder)


def apply(office, action):
    key = unlock(office.folder / KEY)
    session = Session(Office.open(office.folder), BOOKED, datetime.now(UTC), lambda: key)
    perform(action, session, Request("command", "treasurer"))
    return Office.open(office.folder)


def list_questions(office):
    return [question.id for question in list_timeline_questions(Office.open(office.folder))]


def invoice_two_days(office, tmp_path):
    """Each day, Ada gets 8 kWh from Sun and 16 from the grid, and Sun has a surplus of 8."""
    join(office, write_table())
    take(office, day_file(tmp_path, FIRST), day_file(tmp_path, SECOND))
    record_timeline(office, BOOKED)
    return close_period(office, "2026-11")


def write_table(*rows):
    rows = rows or [f"1;Ada Moser;{ADA};Verbrauch;01.11.2026;02.11.2026"]
    sun = f"2;Sun GmbH;{SUN};Erzeugung;01.11.2026;02.11.2026"
    return "\n".join(["Mitgliedsnummer;Name;Zählpunkt;Richtung;von;bis", *rows, sun, ""])


def test_a_tenant_pays_for_local_and_grid_energy_and_the_documents_verify(office, tmp_path):
    office = edit_settings(office, shared=15, delivered=15, retail=40, feed_in=3, network_fee=5)
    office = add_prices(office, "grid_import = 32\ngrid_export = 8")
    join(office, write_table().replace("02.11.", "01.11."))
    cells = {11: "10;6", 12: "0;5"}
    rows = (f"{FIRST} {hour:02}:00;{cells.get(hour, '0;0')}\n" for hour in range(24))
    (path := tmp_path / "day.csv").write_text(f"Zeit;{ADA} kWh;{SUN} kWh\n" + "".join(rows))
    take(office, path)
    invoice, credit_note = close_period(office, "2026-11")
    assert (invoice.total_cents, credit_note.total_cents) == (218, 130)
    # The comparison covers only the 6 shared kWh, at the grid prices and with no network fee.
    assert (invoice.elsewhere_cents, invoice.compared_cents) == (192, 90)
    assert (credit_note.elsewhere_cents, credit_note.compared_cents) == (48, 90)
    for document, part in ((invoice, "1.28"), (credit_note, "0.40")):
        path = office.folder / "documents/2026-11" / f"{document.number}.pdf"
        result = CliRunner().invoke(app, ["verify", str(path), "--root", document.check_code])
        assert (result.exit_code, result.output.count(part)) == (0, 2), result.output
    end_period(office.folder, "2026-11")
    assert settled_grid_prices(Office.open_live(office.folder), FIRST) is None
    assert settled_grid_prices(Office.open(office.folder), FIRST).price_micro_per_kwh == 320_000
    assert (
        CliRunner().invoke(app, ["ledger", "audit", str(office.folder / "ledger")]).exit_code == 0
    )


def test_a_high_tariff_and_a_price_each_begin_on_their_first_day(office, tmp_path):
    high = time_table("high", "06:00-20:00", "2026-01-01 = 12", 10, "grid_import = 36")
    office = add_prices(edit_settings(office, high), "grid_import = {2026-11-02 = 28}")
    invoice, credit_note = invoice_two_days(office, tmp_path)
    assert [(line.type, line.quantity_milli, line.price_micro) for line in invoice.lines] == [
        ("energy", 16_000, 120_000),
        ("grid-energy", 12_000, 360_000),
        ("grid-energy", 10_000, 280_000),
    ]
    assert not credit_note.has_grid_energy
    expected = ExpectedPrices(office.view, office.settings, "", shows_everything=False)
    times = (datetime(2026, 11, 3, hour, tzinfo=office.settings.zone) for hour in (5, 6))
    assert [expected.predict(time, None).retail for time in times] == [280_000, 360_000]


def test_a_window_for_grid_prices_does_not_divide_shared_energy(office, tmp_path):
    high = time_table("high", "12:00-20:00", "2026-01-01 = 12", 10, "grid_import = 36")
    office = edit_settings(office, high, shared=12, delivered=10)
    invoice, credit_note = invoice_two_days(add_prices(office, "grid_import = 28"), tmp_path)
    assert [line.type for line in invoice.lines] == ["energy", "grid-energy", "grid-energy"]
    assert [line.energy_wh for line in credit_note.lines] == [16_000]


@pytest.mark.parametrize(("own_price", "retail"), [(0, 336_000), (36, 320_000)])
def test_a_flat_grid_price_with_vat_is_the_comparison(office, own_price, retail):
    window = time_table(more=f'grid_import = {own_price}\nweekdays = ["mon"]')
    office = edit_settings(office, window, vat='"standard"', retail=32, network_fee=5)
    settings = add_prices(office, "grid_import = {2026-11-02 = 28}").settings
    days = (FIRST, SECOND, date(2026, 11, 3))
    assert [(c.retail, c.network_fee) for c in map(settings.get_comparison, days)] == [
        (320_000, 50_000),
        (retail, 0),
        (retail, 0),
    ]


def test_a_draft_that_lacks_grid_energy_is_not_issued(office, tmp_path, monkeypatch):
    def lose_one_wh(*arguments, original=Mode.sum_rows):
        rows = original(*arguments)
        return [row._replace(quantity_milli=row.quantity_milli - bool(row.item)) for row in rows]

    monkeypatch.setattr(Mode, "sum_rows", lose_one_wh)
    with pytest.raises(InputError) as error:
        invoice_two_days(add_prices(office, "grid_import = 32"), tmp_path)
    assert {problem.code for problem in error.value.problems} == {"total_unexplained"}


@pytest.mark.parametrize("has_ended", [False, True])
def test_a_new_price_reaches_invoiced_days_only_by_two_answers(office, tmp_path, has_ended):
    invoice_two_days(office, tmp_path)
    if has_ended:
        end_period(office.folder, "2026-11")
    with write_database(office.folder) as db:  # An earlier release did not know these keys.
        assert db.execute("DELETE FROM timeline WHERE key LIKE 'prices.grid%'").rowcount == 2
    office = add_prices(office, "grid_import = 32")
    assert list_questions(office) == ["first-day:prices.grid_import"]
    office = apply(office, SetFirstDay("prices.grid_import", SECOND))
    assert office.settings.prices.grid_import == {SECOND: 32}
    assert (list_questions(office), settled_grid_prices(office, SECOND)) == (["correction"], None)
    # An ended day has no line for energy that had no price, so a person enters the amount.
    missing = plan_correction(office, list_open_differences(office), BOOKED).missing
    assert [(item.name, item.days) for item in missing] == [
        ("Ada Moser", (SECOND,) * 2)
    ] * has_ended
    office = apply(office, replace(BILL, amounts={item.key: 16 * 32 for item in missing}))
    bills = preview(office, "2026-12", date(2027, 1, 3))
    assert [item.total_cents for bill in bills for item in bill.documents] == [16 * 32]
    assert list_questions(office) == []


def test_ended_days_follow_a_corrected_price_and_a_handover(office, tmp_path):
    low = time_table("low", "22:00-04:00", more="grid_import = 20")
    office = add_prices(edit_settings(office, low), "grid_import = 32\ngrid_export = 8")
    invoice_two_days(office, tmp_path)
    end_period(office.folder, "2026-11")
    office = edit_settings(office, grid_export="{2026-11-01 = 8, 2026-11-02 = 5}")
    ada, eva = f"1;Ada Moser;{ADA};Verbrauch", f"3;Eva Roth;{ADA};Verbrauch"
    join(office, write_table(f"{ada};{FIRST};{FIRST}", f"{eva};{SECOND};{SECOND}"))
    office = apply(office, BILL)
    moved_cents = 8 * 12 + 6 * 20 + 10 * 32
    assert {row.name: row.net_cents for row in list_waiting_rows(office)} == {
        "Ada Moser": -moved_cents,
        "Eva Roth": moved_cents,
        "Sun GmbH": -8 * 3,
    }
    assert list_questions(office) == []
    saving = MoneyView(office).sum_saving("m2", date.min, date.max)
    assert close_period(office, "2026-12")
    assert (
        MoneyView(Office.open(office.folder)).sum_saving("m2", date.min, date.max).cents
        == saving.cents
    )


@pytest.mark.parametrize(
    ("market", "price"), [("contracts", 32), ("auction", 32), ("sharing", 3200)]
)
def test_other_modes_and_implausible_prices_are_rejected(tmp_path, market, price):
    text = example("Seetal", "Europe/Vienna", "de", market=market)
    text = text.replace("\nfee_per_month", f"\ngrid_import = {price}\nfee_per_month")
    with pytest.raises(InputError) as error:
        parse_settings(text, tmp_path)
    assert [item.where for item in error.value.problems] == [f"{SETTINGS}, prices.grid_import"]


def test_a_move_to_a_market_does_not_silently_end_the_billing(office):
    get_mode(office).require_movable()
    with pytest.raises(InputError, match=r"prices\.grid_export"):
        get_mode(add_prices(office, "grid_export = 8")).require_movable()
