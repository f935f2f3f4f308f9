"""The settings tabs: fields, dated changes, rejections and the file's text."""

import re
from datetime import date
from unittest.mock import patch

import msgspec
import pytest
from tests.support.community_folder import ADA, KEY, TABLE, join, new_office
from tests.support.consortium import approve_by_partners
from tests.support.trading_community import run
from tests.support.web_forms import read_errors, read_form, submit
from tests.unit.apps.web.office_client import clicking, words_of
from tests.unit.community.governance.test_fees import prepare as prepare_consortium

from gridpact import Community
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.folder_lock import lock_folder
from gridpact.community.invoicing.tax_profile import get_shipped_profile
from gridpact.community.ledger_days import settled_day, settled_grid_prices, settled_windows
from gridpact.community.office import SETTINGS, Office
from gridpact.community.settings import CONTRACTS, Settings, example
from gridpact.community.trading.terms import KEYS, format_terms
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.corrections.questions import list_open_differences
from gridpact.node.signer.keyfile import new_key

PATH, DECEMBER, JANUARY = "/office/settings", date(2026, 12, 1), date(2027, 1, 1)
CORRECTIONS, NOVEMBER = "/office/corrections", date(2026, 11, 1)
TABS = {
    "": ("", "/payments"),
    "sender": ("/sender",),
    "mail": ("/mail",),
    "mailbox": ("/mailbox",),
    "eda": ("/mailbox",),
    "prices": ("/prices",),
    "fees": ("/prices/fees",),
    "time_of_day": ("/prices/time_of_day",),
    "tariffs": ("/prices/tariffs",),
}
"""The pages that have the fields of each table."""


def text_of(folder):
    return (folder / SETTINGS).read_text(encoding="utf-8")


def save(client, tab, **changes):
    return submit(client, client.get(PATH + tab), "Save", **changes)


def list_open_facts(folder):
    differences = list_open_differences(Office.open(folder))
    return [item.fact for items in differences.values() for item in items]


def list_keys():
    """Yield the table and the name of every key that the settings accept."""
    for field in msgspec.inspect.type_info(Settings).fields:
        kind = getattr(field.type, "value_type", field.type)
        if isinstance(kind, msgspec.inspect.StructType):
            yield from ((field.name, inner.name) for inner in kind.fields)
        else:
            yield ("tariffs", "NAME") if field.name == "tariffs" else ("", field.name)


def list_labelled(client, *tabs):
    pattern = r'<label for="(\w+)"|<label class="check"><input id="(\w+)"|<fieldset[^>]* id="(\w+)"'
    pages = "".join(client.get(PATH + tab).text for tab in tabs)
    return {"".join(names) for names in re.findall(pattern, pages)}


def test_every_setting_has_a_labelled_field(office, trading, tmp_path):
    names = {table: list_labelled(office, *tabs) for table, tabs in TABS.items()}
    moved = "sharing_until = 2026-01-31\n" + text_of(trading)  # as `community move` writes it
    (trading / SETTINGS).write_text(moved, encoding="utf-8")
    with clicking(trading) as market:
        names[""] |= list_labelled(market, "")
        # This market has no carbon, and windows have several fields each.
        terms = {*KEYS, "window1_hours"} - {"carbon", "time_of_day"}
        assert list_labelled(market, "/market") >= terms
    text = example("Rosa", "Europe/Berlin", "de", get_shipped_profile("DE"), market=CONTRACTS)
    create_community(tmp_path / "organiser", text, Founding(mechanism="contracts"), None)
    with clicking(tmp_path / "organiser") as organiser:
        names["contracts"] = list_labelled(organiser, "/prices")
    text = example("Seetal", "Europe/Zurich", "de", get_shipped_profile("CH"))
    create_community(tmp_path / "swiss", text, Founding(), None)
    with clicking(tmp_path / "swiss") as swiss:
        names["sender"] |= list_labelled(swiss, "/sender")
    # The server calls the address `parent`, so no page may set it.
    missing = [(table, name) for table, name in list_keys() if name not in names[table]]
    assert missing == [("", "parent")]


def test_saving_unchanged_forms_keeps_the_file(own, office):
    before = text_of(own)
    for tab in ("", "/sender", "/prices", "/payments", "/mail", "/file"):
        assert "The settings are saved" in save(office, tab).text
    assert text_of(own) == before


def test_a_price_changes_from_its_day_and_can_be_withdrawn(own, office):
    before, page = text_of(own), office.get(f"{PATH}/prices")
    assert read_form(page, "Save")[1]["since"] == ["2027-01-01"]
    page = submit(office, page, "Save", shared="12,5", since="2026-12-01")
    assert "1 day was settled again" in page.text
    assert "1 December 2026 12.5 ct/kWh" in words_of(page)
    dated = "shared = {1971-01-01 = 12, 2026-12-01 = 12.5}"
    assert text_of(own) == before.replace("shared = 12", dated)
    assert settled_day(Office.open(own), DECEMBER).price_micro_per_kwh == 125_000
    page = submit(office, page, "Withdraw")
    assert "Withdraw" not in page.text
    assert settled_day(Office.open(own), DECEMBER).price_micro_per_kwh == 120_000
    page = submit(office, page, "Save", retail="29", fee_per_month="2,5")
    prices, start = Office.open(own).settings.prices, date(1971, 1, 1)
    assert (prices.retail, prices.fee_per_month) == (
        {start: 32, JANUARY: 29},
        {start: 0, JANUARY: 2.5},
    )
    moved = submit(office, page, "Save", since="2026-12-15")
    assert "withdraw it and enter it again" in read_errors(moved)["since"]
    page = submit(office, submit(office, page, "Withdraw"), "Withdraw")
    prices = Office.open(own).settings.prices
    assert (prices.retail, prices.fee_per_month) == ({start: 32}, {start: 0})
    assert page.url.path == f"{PATH}/prices"  # No question is open.


def test_the_vat_status_changes_from_its_day(own, office):
    page = save(office, "/payments", vat="standard")
    assert Office.open(own).settings.vat == {
        date(1971, 1, 1): "small_business",
        JANUARY: "standard",
    }
    assert submit(office, page, "Withdraw").url.path == f"{PATH}/payments"
    assert Office.open(own).settings.vat == {date(1971, 1, 1): "small_business"}


@pytest.mark.parametrize("was_entered_late", [False, True])
def test_an_invoiced_day_leads_to_its_correction(own, office, was_entered_late):
    if was_entered_late:
        save(office, "/prices", shared="14")
    page = save(office, "/prices", shared="14", since="2026-11-01")
    assert page.url.path == CORRECTIONS
    assert settled_day(Office.open(own), DECEMBER).price_micro_per_kwh == 140_000
    assert settled_day(Office.open(own), date(2026, 11, 30)).price_micro_per_kwh == 120_000


def test_a_correction_keeps_later_changes_and_can_be_withdrawn(own, office):
    save(office, "/prices", shared="14")
    save(office, "/prices", shared="11", since="2026-11-01")
    steps = {date(1971, 1, 1): 12, NOVEMBER: 11, JANUARY: 14}
    assert (Office.open(own).settings.prices.shared, list_open_facts(own)) == (steps, ["prices"])
    # With two later changes, the latest value and an earlier day do not say which one is meant.
    assert list(read_errors(save(office, "/prices", since="2026-10-01"))) == ["since"]
    submit(office, office.get(f"{PATH}/prices"), "Withdraw")
    assert Office.open(own).settings.prices.shared == steps | {NOVEMBER: 12}
    assert list_open_facts(own) == []
    data = {"key": "prices.shared", "day": "2026-11-01"}
    assert office.post(f"{PATH}/withdraw", data=data).is_error


def test_a_value_without_a_date_leads_to_the_question_for_it(own, office):
    page = save(office, "/file", text=text_of(own).replace("shared = 12", "shared = 13"))
    assert (page.url.path, read_form(page, "Save")[1]["key"]) == (CORRECTIONS, ["prices.shared"])


def test_a_wrong_value_is_kept_and_marked_at_its_field(own, office):
    before = text_of(own)
    for tab, name, wrong, others in (
        ("", "name", "", {}),
        ("", "grid_co2_g_per_kwh", "5000", {}),
        ("/sender", "iban", "AT62", {}),
        ("/sender", "email", "a@b.example, c@d.example", {}),
        ("/sender", "creditor_id", "AT00", {}),
        ("/prices", "retail", "viel", {}),
        ("/prices", "delivered", "15", {}),
        ("/prices", "feed_in", "900", {}),
        ("/prices", "since", "0202-11-30", {"shared": "14"}),
        ("/prices", "since", "morgen", {"shared": "14"}),
        ("/payments", "due_days", "1,5", {}),
        ("/payments", "since", "2026-12-01", {"billing": "quarter"}),
        ("/mail", "server", "https://mail.example", {}),
        ("/prices/fees", "since", "", {"text": "Fee", "amount": "1"}),
        ("/prices/time_of_day", "hours", "10:10-12:00", {"shared": "8", "delivered": "6"}),
        ("/prices/time_of_day", "delivered", "9", {"shared": "8", "hours": "10:00-12:00"}),
    ):
        page = save(office, tab, **others, **{name: wrong})
        assert (page.status_code, list(read_errors(page))) == (422, [name]), (tab, name)
        assert read_form(page, "Save")[1][name] == [wrong]
    assert text_of(own) == before


def test_flags_lists_and_billing_periods_are_saved(own, office):
    changes = {"netting": "on", "wait_for_final_values": [], "billing": "quarter"}
    save(office, "/payments", notes='Danke "sehr" # 1\r\n\r\nGrüße', **changes)
    page = save(office, "", grid_co2_g_per_kwh="210,5", name="Sonnberg")
    assert "Sonnfeld" not in page.text
    settings = Office.open(own).settings
    assert (settings.netting, settings.wait_for_final_values) == (True, False)
    assert (settings.notes, settings.grid_co2_g_per_kwh) == (['Danke "sehr" # 1', "Grüße"], 210.5)
    assert (settings.period(DECEMBER), settings.period(JANUARY)) == ("2026-12", "2027-q1")
    save(office, "", grid_co2_g_per_kwh="", currency="CHF", time_zone="Asia/Tokyo")
    assert Office.open(own).settings == msgspec.structs.replace(settings, grid_co2_g_per_kwh=None)


def test_the_released_sender_form_keeps_the_fields_that_it_lacks(own, office):
    save(office, "/sender", vat_id="ATU12345675")
    (version,) = read_form(office.get(f"{PATH}/sender"), "Save")[1]["before"]
    data = {"street": 'Am "Eck" # 1', "iban": "at61 1904 3002 3457 3201", "before": version}
    office.post(f"{PATH}/sender", data=data)
    sender = Office.open(own).settings.sender
    assert (sender.street, sender.iban) == (data["street"], "AT611904300234573201")
    assert sender.vat_id == "ATU12345675"


def test_fees_are_added_changed_and_removed(own, office):
    save(office, "/prices/fees", text="Zähler", per="meter-month", amount="0,5")
    ((key, fee),) = Office.open(own).settings.fees.items()
    assert (fee.text, fee.per, fee.amount) == ("Zähler", "meter-month", {JANUARY: 0.5})
    save(office, f"/prices/fees?name={key}", amount="1", since="2027-07-01")
    assert Office.open(own).settings.fees[key].amount == {JANUARY: 0.5, date(2027, 7, 1): 1}
    save(office, f"/prices/fees?name={key}", remove="yes")
    assert not Office.open(own).settings.fees


def test_the_terms_of_a_fee_are_fixed_once_it_reaches_invoiced_days(own, office):
    terms = {"per": "meter-year", "role": "producer", "group": "Full", "outside_vat": "on"}
    save(office, "/prices/fees", text="Dues", amount="30", since="2026-11-01", **terms)
    (key,) = Office.open(own).settings.fees
    save(office, f"/prices/fees?name={key}", amount="40", since="2027-01-01", role="", group="")
    fee = Office.open(own).settings.fees[key]
    assert {name: getattr(fee, name) for name in terms} == terms | {"outside_vat": True}
    assert fee.amount[JANUARY] == 40


def test_a_fee_for_invoiced_days_is_asked_about_until_it_is_removed(own, office):
    page = save(office, "/prices/fees", text="Meter", amount="1", since="2026-11-01")
    assert (page.url.path, list_open_facts(own)) == (CORRECTIONS, ["fees"])
    (key,) = Office.open(own).settings.fees
    save(office, f"/prices/fees?name={key}", per="joining")
    assert Office.open(own).settings.fees[key].per == "member-month"
    save(office, f"/prices/fees?name={key}", remove="yes")
    assert (Office.open(own).settings.fees, list_open_facts(own)) == ({}, [])


def test_a_one_off_fee_of_an_invoiced_day_keeps_a_single_day(own, office):
    save(office, "/prices/fees", text="Entry", per="once", amount="5", since="2026-11-01")
    (key,) = Office.open(own).settings.fees
    save(office, f"/prices/fees?name={key}", amount="9", since="2026-12-01")
    assert Office.open(own).settings.fees[key].amount == {DECEMBER: 9}


def test_a_time_window_reprices_unbilled_days(own, office):
    window = {"hours": "9:00 - 16:00", "shared": "8", "delivered": "6", "since": "2026-12-01"}
    save(office, "/prices/time_of_day", months=["12"], **window)
    ((key, price),) = Office.open(own).settings.time_of_day.items()
    assert (price.hours, price.months, len(price.weekdays)) == ("09:00-16:00", (12,), 7)
    assert settled_windows(Office.open(own), DECEMBER) is not None
    page = save(office, f"/prices/time_of_day?name={key}", last_day="2026-11-20")
    assert list(read_errors(page)) == ["last_day"]
    page = save(office, f"/prices/time_of_day?name={key}", weekdays=[])
    assert list(read_errors(page)) == ["weekdays"]


def test_a_grid_price_begins_on_its_day_and_an_empty_field_ends_it(own, office):
    save(office, "/prices", grid_import="32,5", since="2026-12-01")
    save(office, "/prices", grid_import="", since="2027-01-01")
    saved = Office.open(own)
    assert (saved.settings.prices.grid_import[JANUARY], list_open_facts(own)) == (0, [])
    assert settled_grid_prices(saved, NOVEMBER) is None
    assert settled_grid_prices(saved, DECEMBER).price_micro_per_kwh == 325_000


def test_a_tariff_is_entered_like_the_common_price(own, office):
    save(office, "/prices/tariffs", tariff="Firma e.U.", NAME="14", since="2026-12-01")
    table = TABLE.replace(";von\n", ";Tarif\n").replace(
        f"{ADA};Verbrauch;", f"{ADA};Verbrauch;Firma e.U."
    )
    join(Office.open(own), table)
    Community(own).apply(SetFirstDay("members.price", NOVEMBER))
    entries = Office.open(own).entries
    page = save(office, "/prices/tariffs?name=Firma e.U.", NAME="15", since="2026-12-01")
    assert "settled again" in page.text
    assert Office.open(own).entries != entries
    page = save(office, "/prices/tariffs?name=Firma e.U.", since="2026-11-01")
    assert Office.open(own).settings.tariffs == {"Firma e.U.": {NOVEMBER: 15}}
    assert (page.url.path, list_open_facts(own)) == (CORRECTIONS, ["tariff:Firma e.U."])


def test_a_concurrent_edit_is_not_overwritten(own, office):
    stale = {tab: office.get(PATH + tab) for tab in ("/sender", "/file")}
    changed = text_of(own).replace("shared = 12", "shared = 13") + "# ours\n"
    save(office, "/file", text=changed.replace("\n", "\r\n"))
    for page in stale.values():
        assert "Somebody else has changed the settings" in words_of(submit(office, page, "Save"))
    assert text_of(own) == changed


def test_a_text_that_the_records_contradict_is_rejected(own, office):
    before = text_of(own)
    for text, reason in (
        ("shared = ", "is not TOML"),
        (before.replace('billing = "month"', 'billing = "year"'), "contradicts the period"),
    ):
        page = save(office, "/file", text=text)
        assert (page.status_code, reason in words_of(page)) == (422, True)
    with lock_folder(own), patch("gridpact.community.folder_lock.LOCK_WAIT_S", 0):
        assert "another command is changing" in words_of(save(office, "/sender", town="Wels"))
    (own / KEY).unlink()
    new_key(own / KEY, None)
    assert "key was replaced" in words_of(save(office, "/sender", town="Wels"))
    assert text_of(own) == before


def test_market_terms_change_from_a_future_day(trading):
    with clicking(trading) as office:
        stale, before = office.get(f"{PATH}/market"), Office.open(trading).terms
        for name, wrong in (
            ("retail", "12"),
            ("wait", "40d"),
            ("gate", "soon"),
            ("since", "2020-01-01"),
        ):
            assert list(read_errors(save(office, "/market", **{name: wrong}))) == [name]
        assert save(office, "/market", gate="13h").status_code == 422
        assert Office.open(trading).terms == before
        page = save(office, "/market", retail="29,5", wait="2 d", since="2027-01-01")
        assert "1 January 2027 29.5 ct/kWh" in words_of(page)
        assert "Somebody else" in words_of(submit(office, stale, "Save", feed_in="7"))
    first, second = Office.open(trading).terms.terms
    assert (first, second.first_day) == (before.terms[0], "2027-01-01")
    assert format_terms(second) == format_terms(first) | {"retail": "29.5", "wait": "2d"}
    with clicking(trading) as office:
        page = save(office, "/market", retail="28", since="2026-12-20")
    assert "planned for 1 January 2027 still apply" in words_of(page)
    assert "also replaces" not in words_of(page)
    with clicking(trading) as office:
        page = save(office, "/market", feed_in="7", since="2026-12-20")
    assert "also replaces values of the market terms from 1 January 2027" in words_of(page)


def test_new_hours_do_not_silently_apply_before_the_chosen_day(own, office):
    window = {"hours": "9:00-16:00", "shared": "8", "delivered": "6", "since": "2026-12-01"}
    save(office, "/prices/time_of_day", **window)
    (key,), before = Office.open(own).settings.time_of_day, text_of(own)
    page = save(office, f"/prices/time_of_day?name={key}", hours="10:00-16:00", since="2027-01-01")
    assert (list(read_errors(page)), text_of(own)) == (["since"], before)
    assert "1 day was settled again" in submit(office, page, "Save", since="2026-12-01").text


def test_before_any_readings_a_price_keeps_its_days(tmp_path):
    folder = new_office(tmp_path).folder
    fee = "fee_per_month = {2026-12-01 = 1, 2027-01-01 = 2}"
    text = re.sub("fee_per_month = 0", fee, text_of(folder))
    (folder / SETTINGS).write_text(text, encoding="utf-8")
    with clicking(folder) as office:
        save(office, "/prices", fee_per_month="3", shared="13")
    prices = Office.open(folder).settings.prices
    assert (prices.shared, prices.fee_per_month) == (13, {DECEMBER: 1, JANUARY: 3})
    with clicking(folder) as office:
        save(office, "/prices", shared="14", since="2027-01-01")
    assert Office.open(folder).settings.prices.shared == {date(1971, 1, 1): 13, JANUARY: 14}


def test_a_consortiums_past_fee_leads_to_a_proposal_and_then_to_the_question(tmp_path):
    folder = prepare_consortium(tmp_path, 2)
    run("community", "close", folder, "2026-09")
    with clicking(folder) as office:
        saved = save(office, "/prices", fee_per_month="3", since="2026-09-01")
        for page in (saved, office.get(CORRECTIONS)):
            assert 'data-finding="fees_not_agreed"' in page.text
        assert list_open_facts(folder) == []
        office.post("/network/proposals/new", data={"kind": "fees"})
    approve_by_partners(folder, 1)
    with clicking(folder) as office:
        button = "Bill the difference with the next invoices"
        submit(office, office.get(CORRECTIONS), button, answer="bill")
    assert sum(row.net_cents for row in list_waiting_rows(Office.open(folder))) == 3 * 100
