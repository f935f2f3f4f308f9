"""A value gets the same checks wherever it is entered."""

import re
from datetime import datetime, timedelta
from html import unescape
from inspect import unwrap
from pathlib import Path
from shutil import copytree, ignore_patterns
from typing import get_type_hints

import pytest
import typer
from lxml import html
from tests.support import contract_market, trading_community
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, FIRST, SUNS, TODAY, days_file, month, new_office
from tests.support.questions import apply_after_stop
from tests.support.sepa_office import NEW_IBAN
from tests.support.tariff_settings import edit_settings
from tests.support.web_forms import submit
from tests.support.wizard_client import PASSPHRASE, SECRETS, answer, serve
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import switch_member
from tests.unit.apps.web.office_client import clicking, ended, press, send_files

from gridpact import Community
from gridpact.apps.cli import app
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.apps.web.sign_in.auth import FRESH_S
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.change_requests import RequestChange
from gridpact.community.actions.members.edits import EditMember, ImportMembers
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.members.applications import set_accepting
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.payee_checks import check_own_account
from gridpact.community.members.sites import Site
from gridpact.community.office import SETTINGS, Office
from gridpact.community.settings.sections import Sender
from gridpact.community.value_checks import INVALID_IBAN, check_cents, check_year
from gridpact.community.views.questions import list_questions

pytestmark = pytest.mark.usefixtures("quick_keys")
PRICE, IBAN = "0.08", "AT611904300234573202"
DATED_PAGES = (
    *("/office/members/new", "/office/members/m1/edit", "/office/members/m1/end"),
    *("/office/settings/prices", "/office/settings/payments", "/office/settings/prices/fees"),
    *("/office/settings/prices/tariffs", "/office/settings/prices/time_of_day"),
    *("/office/members/m1/supplier", "/office/payments/opening", "/office/reports/shares"),
)


@pytest.fixture
def own(folder, tmp_path):
    move_clock(TODAY)
    return copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*"))


def send(client, path, fields):
    """Submit the form of a page that has the first of some fields."""
    forms = html.fromstring(client.get(path).text).forms
    form = next(form for form in forms if next(iter(fields)) in form.inputs)
    values = {}
    for name, value in form.form_values():
        values.setdefault(name, []).append(value)
    return ended(client, client.post(form.action or path, data=values | fields))


def run(*words):
    done = call("community", *words)
    return done.out + done.err


def write_table(folder, column, text):
    path = folder.parent / "table.csv"
    path.write_text(
        f"Name;Zählpunkt;{column}\nAda Moser;{ADA};{text}\nSun GmbH;{SUNS.split(';')[1]};\n",
        "utf-8",
    )
    return path


def enter_in_setup(folder, *steps):
    wizard = Wizard(folder)
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne"}, *steps[:-1])
        return submit(client, page, "Continue", **steps[-1])


def enter_in_table(client, folder, column, text):
    table = write_table(folder, column, text)
    yield "table page", send_files(client, "/office/members", table)
    yield "table command", run("members", folder, table)


def enter_in_file(client, folder, old, new):
    text = (folder / SETTINGS).read_text("utf-8").replace(old, new, 1)
    return send(client, "/office/settings/file", {"text": text})


def enter_prices(client, folder, parent):
    yield "setup", enter_in_setup(parent / "a", {}, {}, {"delivered": PRICE}, SECRETS)
    market_steps = {"model": "trading"}, {}, {"feed_in": PRICE}, SECRETS
    yield "market's setup", enter_in_setup(parent / "b", *market_steps)
    yield "member form", send(client, "/office/members/m1/edit", {"price-0": PRICE})
    yield from enter_in_table(client, folder, "Preis ct/kWh", PRICE)
    yield "supplier page", send(client, "/office/members/m2/supplier", {"feed_in": PRICE})
    yield "supplier command", run("supplier", folder, "m2", "--feed-in", PRICE)
    yield "prices", send(client, "/office/settings/prices", {"delivered": PRICE})
    yield "file", enter_in_file(client, folder, "feed_in = 8", f"feed_in = {PRICE}")
    yield "edited file", run("status", folder)
    switch_member(client, "m2")
    yield "member's supplier page", send(client, "/me/supplier", {"feed_in": PRICE})
    term = f"feed_in={PRICE}"
    founding = "--name", "N", "--market", "auction", "--unsealed", "--term", term
    yield "init", run("init", parent / "i", *founding)
    (parent / "market").mkdir()
    market = trading_community.found(parent / "market").folder
    yield "terms command", run("terms", market, term)
    yield "instruct", run("instruct", market, "m1", "--set", f"buy_below={PRICE}")
    with clicking(market) as office:
        yield "terms page", send(office, "/office/settings/market", {"feed_in": PRICE})
    day = trading_community.day(60)
    yield (
        "proposal",
        call("validator", "proposal", "new", market, "--term", term, "--from", day).out,
    )
    contracts = contract_market.new_market(parent / "contracts").folder
    offer = "Rosa", "--share", "5", "--price", PRICE, "--first-day", "2027-01-01"
    yield "offer command", run("contract", "offer", contracts, *offer)
    with clicking(contracts) as office:
        fields = {"price": PRICE, "share": "5", "is_signed": "on"}
        yield "offer page", send(office, "/office/contracts/new", fields)
        switch_member(office, "m1")
        yield "member's offer", send(office, "/me/offers/new", fields | {"pricing": "price"})


def enter_days(client, folder, parent, day):
    yield "setup", enter_in_setup(parent / "a", {"model": "trading"}, {}, {"start": day})
    for path in DATED_PAGES:
        page = html.fromstring(client.get(path).text)
        names = page.xpath("//form[@method='post']//input[@type='date']/@name")
        assert names, path
        for name in names:
            # A first day is read only together with a changed value.
            changes = {"price_from-0": {"price-0": "9"}, "vat_from": {"vat": "standard"}}
            fields = {"group": "A", "shared": "13", "vat": "standard"} | changes.get(name, {})
            yield f"{path} {name}", send(client, path, {name: day} | fields)
    yield from enter_in_table(client, folder, "von", day)
    yield "file", enter_in_file(client, folder, "shared = 12", f"shared = {{{day} = 12}}")
    commands = list(enter_in_commands(typer.main.get_command(app), day))
    assert len(commands) >= 20
    yield from commands
    switch_member(client, "m1")
    yield "notice", send(client, "/me/details/notice", {"to": day})
    yield "member's supplier page", send(client, "/me/supplier", {"first_day": day, "retail": "30"})


def enter_in_commands(command, day, *path):
    """Give a day to each option of the office's and the validators' commands that takes one."""
    for name in getattr(command, "commands", ()):
        if path or name in {"community", "validator"}:
            yield from enter_in_commands(command.commands[name], day, *path, name)
    hints = get_type_hints(unwrap(command.callback)) if command.callback else {}
    dated = [item for item in command.params if hints.get(item.name) in (datetime, datetime | None)]
    for target in dated:
        words = [*path]
        for param in (param for param in command.params if param.required or param is target):
            other = __file__ if hints[param.name] is Path else "1"  # A file has to exist.
            value = day if param is target else "2026-11-01" if param in dated else other
            words += [param.opts[0], value] if param.param_type_name == "option" else [value]
        yield " ".join(words), call(*words).err


def enter_ibans(client, folder, parent):
    yield "setup", enter_in_setup(parent / "a", {}, {"iban": IBAN})
    for path in ("/office/settings/sender", "/office/members/new", "/office/members/m1/edit"):
        yield path, send(client, path, {"iban": IBAN})
    yield from enter_in_table(client, folder, "IBAN", IBAN)
    yield "file", enter_in_file(client, folder, "AT611904300234573201", IBAN)
    set_accepting(folder, is_on=True)
    applicant = {"name": "Ben", "street": "Weg 1", "postcode": "4020", "town": "Linz"}
    applicant |= {"email": "ben@example.org", "consumption": "AT" + "9" * 31}
    yield "application", send(client, "/apply", {"iban": IBAN} | applicant)
    switch_member(client, "m1")
    yield "member's request", send(client, "/me/details/bank", {"iban": IBAN})


@pytest.mark.parametrize(
    ("enter", "finding"),
    [
        (enter_prices, check_cents(800)),
        (lambda *place: enter_days(*place, "0024-11-01"), check_year(24)),
        (lambda *place: enter_days(*place, "9999-11-01"), check_year(9999)),
        (enter_ibans, INVALID_IBAN),
    ],
    ids=["price", "early day", "late day", "iban"],
)
def test_every_form_and_command_gives_the_same_finding(own, tmp_path, enter, finding):
    people = read_people(own)
    with clicking(own) as client:
        texts = {name: getattr(item, "text", item) for name, item in enter(client, own, tmp_path)}
    words = {name: " ".join(unescape(text).split()) for name, text in texts.items()}
    assert [name for name, text in words.items() if str(finding) not in text] == []
    assert read_people(own) == people


def test_first_prices_in_euros_stop_the_first_documents(tmp_path):
    move_clock(TODAY)
    office = edit_settings(new_office(tmp_path), network_fee=0.5)
    assert list_questions(office) == []
    month(edit_settings(office, shared=0.15, delivered=0.1))
    apply_after_stop(office.folder, ClosePeriod("2026-11"), "low_price")
    assert list_questions(Office.open(office.folder)) == []


def hand_over(folder, last_day):
    """End Ada's membership, and let Ben have her metering point from 16 November."""
    rows = f"Ada Moser;{ADA};Verbrauch;;{last_day}\nBen Kern;{ADA};Verbrauch;2026-11-16;\n"
    table = folder.parent / "handover.csv"
    table.write_text(f"Name;Zählpunkt;Richtung;von;bis\n{rows}{SUNS.strip()};\n", "utf-8")
    community, action = Community(folder), ImportMembers(table)
    codes = [finding.code for finding in community.plan(action).findings]
    community.apply(action)
    return codes


def import_days(parent, numbers):
    days = [FIRST + timedelta(days=number - 1) for number in numbers]
    return ImportReadings([days_file(parent / "days.csv", days)])


@pytest.mark.parametrize("is_imported_first", [True, False])
def test_readings_between_two_memberships_are_asked_about_once(tmp_path, is_imported_first):
    move_clock(TODAY)
    folder, readings = new_office(tmp_path).folder, import_days(tmp_path, range(1, 31))
    if is_imported_first:
        Community(folder).apply(readings)
    assert "membership_gap" in hand_over(folder, "2026-11-05")
    if is_imported_first:
        apply_after_stop(folder, ClosePeriod("2026-11"), "membership_gap")
    else:
        apply_after_stop(folder, readings, "membership_gap")
        Community(folder).apply(ClosePeriod("2026-11"))


def test_a_seamless_handover_and_a_vacancy_without_readings_raise_no_question(tmp_path):
    move_clock(TODAY)
    folder = new_office(tmp_path).folder
    assert "membership_gap" not in hand_over(folder, "2026-11-15")
    Community(folder).apply(import_days(tmp_path, range(16, 31)))
    hand_over(folder, "2026-11-05")
    Community(folder).apply(import_days(tmp_path, range(1, 6)))
    assert list_questions(Office.open(folder)) == []


def test_a_membership_cannot_end_before_it_began(tmp_path):
    move_clock(TODAY)
    folder = new_office(tmp_path).folder
    hand_over(folder, "2026-11-15")
    with clicking(folder) as client:
        assert send(client, "/office/members/m3/end", {"last_day": "2026-11-15"}).status_code == 422
        switch_member(client, "m3")
        assert send(client, "/me/details/notice", {"to": "2026-11-15"}).status_code == 422
        assert send(client, "/me/details/notice", {"to": "2026-11-16"}).status_code == 200


def plan_edit(folder, fields):
    stored = format_member(read_people(folder)[0].member, Site())
    return Community(folder).plan(EditMember(stored | fields, "m1"))


def test_a_distant_last_day_is_a_question_in_every_front_end(own):
    people, day = read_people(own), "2062-11-15"
    (question,) = plan_edit(own, {"to-0": day}).questions
    assert question.code == "distant_start"
    table = own.parent / "table.csv"
    rows = f"Ada Moser;{ADA};Verbrauch;{day}\n{SUNS.strip().rpartition(';')[0]};\n"
    table.write_text(f"Name;Zählpunkt;Richtung;bis\n{rows}", "utf-8")
    with clicking(own) as client:
        pages = [
            send(client, "/office/members/m1/end", {"last_day": day}),
            send(client, "/office/members/m1/edit", {"to-0": day}),
            send_files(client, "/office/members", table),
        ]
        assert all('data-finding="distant_start"' in page.text for page in pages)
        switch_member(client, "m1")
        assert send(client, "/me/details/notice", {"to": day}).status_code == 422
    assert "distant_start" in run("members", own, table)
    assert read_people(own) == people
    apply_after_stop(own, ImportMembers(table), "distant_start")
    assert not plan_edit(own, {"town": "Wels"}).questions


@pytest.mark.parametrize(
    ("fields", "count"),
    [
        ({"to-0": "2028-11-15"}, 0),
        ({"to-0": "2099-12-31"}, 0),
        ({"price-0": "9", "price_from-0": "2062-01-01"}, 1),
    ],
)
def test_a_near_end_an_open_end_and_a_continued_row_add_no_question(own, fields, count):
    codes = [finding.code for finding in plan_edit(own, fields).findings]
    assert codes.count("distant_start") == count


def test_a_move_out_settles_only_the_days_after_the_last_one_again(tmp_path):
    move_clock(TODAY)
    folder = new_office(tmp_path).folder
    Community(folder).apply(import_days(tmp_path, range(1, 31)))
    assert plan_edit(folder, {"to-0": "2026-11-15"}).preview.update.settled_days == 15
    with clicking(folder) as client:
        send(client, "/office/members/m1/edit", {"to-0": "2026-11-15", "step": "confirm"})
    assert plan_edit(folder, {}).preview.update.settled_days == 0  # No day is left stale.
    assert plan_edit(folder, {"to-0": "2026-11-20"}).preview.update.settled_days == 15


def test_only_a_bank_account_needs_a_recent_sign_in(own):
    Community(own).apply(RequestChange("m1", "bank", {"iban": NEW_IBAN}, ""))
    with clicking(own) as client:
        site, fresh = client.app.state.site, client.cookies["session"]
        (account,) = site.accounts.list_all()
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s() - FRESH_S - 1)
        preview = send_files(client, "/office/members", write_table(own, "IBAN", NEW_IBAN))
        pages = [
            send(client, "/office/members/m1/edit", {"iban": NEW_IBAN, "step": "confirm"}),
            send(client, "/office/settings/sender", {"iban": NEW_IBAN}),
            enter_in_file(client, own, "AT611904300234573201", NEW_IBAN),
            send(client, "/office/members/changes/1", {"digest": "any"}),
            client.post(preview.url),
        ]
        assert {page.url.path for page in pages} == {"/sign-in"}
        # A table that cannot be checked now must not reach a job, by when it may be valid.
        invalid = send_files(client, "/office/members", write_table(own, "IBAN", IBAN))
        assert client.post(invalid.url).url.path == invalid.url.path
        for path in ("/office/members/m1/edit", "/office/settings/sender"):
            assert send(client, path, {"town": "Wels"}).url.path != "/sign-in"
        client.cookies["session"] = fresh
        question = send(client, "/office/settings/sender", {"iban": NEW_IBAN})
        assert NEW_IBAN not in {
            Office.open(own).settings.sender.iban,
            read_people(own)[0].member.party.iban,
        }
        press(client, question, "Continue anyway")
    assert Office.open(own).settings.sender.iban == NEW_IBAN


def test_a_qr_iban_counts_as_a_bank_account():
    findings = check_own_account(Sender(), Sender(qr_iban="CH4431999123000889012"))
    assert [finding.code for finding in findings] == ["bank_account_changed"]


def test_an_unconfirmed_recovery_code_outlasts_a_restart(tmp_path):
    wizard, link = Wizard(tmp_path / "new"), 'href="/setup/recovery-code"'
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne"}, {}, {}, {}, SECRETS)
        (code,) = re.findall(
            r'class="recovery-code">(.*?)<', submit(client, page, "Create community").text
        )
    files = (path for path in wizard.folder.rglob("*") if path.is_file())
    assert not any(code.encode() in path.read_bytes() for path in files)
    with clicking(wizard.folder, can_write=False) as client:
        site = client.app.state.site
        assert link in client.get("/office").text
        client.post("/office/unlock", data={"passphrase": PASSPHRASE})
        assert code not in client.get("/setup/recovery-code").text  # This is another login.
        account = site.accounts.find_named("office")
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        page = client.get("/setup/recovery-code")
        assert code in page.text
        assert submit(client, page, "Continue").url.path == "/setup/copy"
        assert link not in client.get("/office").text
