"""Sharing and contracts under a consortium's rules: the witness, pseudonyms and the deputy."""

import json
import shutil
from datetime import UTC, date, datetime, timedelta
from unittest.mock import patch

import pytest
from msgspec.structs import replace
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, BEN, SUN, day_file, join, with_sender
from tests.support.contract_market import sign_contract
from tests.support.erasure_cases import find_files
from tests.support.monthly_run import open_session
from tests.support.partner_copies import Partners
from tests.support.questions import perform
from tests.support.sepa_office import configure
from tests.support.sharing_consortium import compare_readings, found_sharing
from tests.support.trading_community import run
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.issuance.recovery import Recovery
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.requests import Request
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.invoicing.tax_profile import get_shipped_profile
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, Office, Task
from gridpact.community.readings.day_prices import get_present_prices
from gridpact.community.readings.settlement import build_settlement
from gridpact.community.readings.updates import plan_report
from gridpact.community.settings import example
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.days.types import MarkedEnergy, SetMemberKey
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.rules.terms_changes import validate_start
from gridpact.ledger.rules.transactions import Kind, SetDayTariff
from gridpact.markets.sharing.rules import SharingKey
from gridpact.node import audit_ledger
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import open_duty_author
from gridpact.node.signer.keyfile import new_key, unlock, unlock_with

pytestmark = pytest.mark.usefixtures("quick_keys")
both_modes = pytest.mark.parametrize("market", ["sharing", "contracts"])
DAY, NEXT_DAY = date(2026, 11, 30), date(2026, 12, 1)
ZEV_PRICES = "\ngrid_import = 32\ngrid_export = 8\nretail ="


def write_table(*cells):
    """Return Ada (m1), Sun (m2) and Ben (m3) for two days, each with a share and an own price."""
    rows = zip(("Ada", "Sun", "Ben"), (ADA, SUN, BEN), cells or [";"] * 3, strict=True)
    return "Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;IBAN;Anteil;Preis ct/kWh\n" + "".join(
        f"{name};{point};{'Erzeugung' if point == SUN else 'Verbrauch'};{DAY};{NEXT_DAY};"
        f"Weg 1;4020;Linz;{'AT483200000012345864' if point == SUN else ''};{own}\n"
        for name, point, own in rows
    )


def found(parent, market="sharing", **options):
    """Found a consortium in which Ada gets half of Sun's energy. Ben has no contract."""
    consortium = found_sharing(parent, market, table=write_table(), **options)
    if market == "contracts":
        days = {"first_day": DAY, "last_day": NEXT_DAY}
        sign_contract(consortium.open(), "Ada", 50, 12, seller="Sun", **days)
    return consortium


def report(folder, day=DAY, sun=2.0):
    """Import a day in the office; nobody gets the readings of a member without a contract."""
    office = Office.open(folder)
    path = day_file(folder.parent, day, sun=sun, ben=not office.settings.has_contracts)
    tasks = import_of(office, [path], {}, estimates=False).tasks
    office.write(tasks, unlock_with(folder / KEY))
    return path


def close(folder, period="2026-11"):
    invoices = json.loads(run("community", "close", folder, period, "--json"))["invoices"]
    return {row["name"]: row["total_cents"] for row in invoices}


def write(consortium, *tasks):
    consortium.open().write(tasks, unlock(consortium.office / KEY))


def assert_private_and_valid(folder):
    numbers = [point[2:].encode() for point in (ADA, SUN, BEN)]
    assert find_files(folder / LEDGER, numbers) == []
    assert audit_ledger(folder / LEDGER).violations == []


@pytest.mark.parametrize(
    ("key", "country", "cells"),
    [
        (SharingKey.DYNAMIC, "CH", ()),
        (SharingKey.STATIC, "AT", ("70 %;14", ";", "30 %;")),
        (SharingKey.STATIC_THEN_DYNAMIC, "AT", ("70 %;", ";11", "30 %;")),
    ],
)
def test_keys_own_prices_and_grid_prices_bill_as_on_one_computer(tmp_path, key, country, cells):
    settings, table = example("Sonnfeld", "Europe/Zurich", "en"), write_table(*cells)
    if country == "CH":
        settings = example("Sonnfeld", "Europe/Zurich", "en", get_shipped_profile(country))
        settings = settings.replace('\niban = ""', '\niban = "CH9300762011623852957"')
        settings = settings.replace('qr_iban = ""', "")
        settings = settings.replace('post_code = ""', 'post_code = "8000"')
        settings = settings.replace("\nretail =", ZEV_PRICES)
    alone = tmp_path / "alone"
    create_community(alone, with_sender(settings), Founding(key=key), None)
    join(Office.open(alone), table)
    report(alone, sun=2.5)
    folder = found_sharing(tmp_path, settings=settings, table=table, key=key).office
    compare_readings(folder, report(folder, sun=2.5))
    period = Office.open(folder).settings.period(DAY)
    totals = close(folder, period)
    assert totals == close(alone, period)
    assert country != "CH" or totals["Ada"] > 16 * 32
    assert_private_and_valid(folder)


@both_modes
def test_false_readings_and_corrections_wait_for_the_witness(tmp_path, market):
    settings = example("Sonnfeld", "Pacific/Auckland", "en", market=market)
    consortium = found(tmp_path, market, settings=settings)
    folder = consortium.office
    report(folder, sun=1.0)
    # Its times are in UTC, so only the ledger's time zone tells the witness where the day begins.
    rows = ["meter,start,import_wh,export_wh"]
    for hour in range(24):
        start = (datetime(2026, 11, 29, 11, tzinfo=UTC) + timedelta(hours=hour)).isoformat()
        rows += [f"{ADA},{start},1000,", f"{BEN},{start},1000,"]
        rows.append(f"{SUN},{start},,{2000 if 8 <= hour < 16 else 0}")
    (tmp_path / "true.csv").write_text("\n".join(rows), "utf-8")
    compare_readings(folder, tmp_path / "true.csv")
    assert call("community", "close", folder, "2026-11").code == 2
    assert SUN in run("community", "status", folder)
    assert not consortium.open().open_days()

    report(folder)
    compare_readings(folder)
    perform(ApproveRun("2026-11"), open_session(folder, date(2027, 1, 1)), Request("command", "o"))
    cancelled = issued_documents(consortium.open())[0].document.number
    run("community", "cancel", folder, cancelled)
    close(folder)
    for document in (item.document for item in issued_documents(consortium.open())):
        path = folder / "documents" / "2026-11" / f"{document.number}.pdf"
        if document.number == cancelled:
            done = call("verify", path, "--validators", consortium.third, "--json")
            assert (done.code, json.loads(done.out)["document"]) == (2, "cancelled")
        elif not document.cancels:
            assert document.readings.confirmed_days == 1
            assert "validator-2" in run("verify", path, "--validators", consortium.third)

    compare_readings(folder, report(folder, NEXT_DAY))
    correction = report(folder, sun=1.0)
    assert call("community", "close", folder, "2026-12").code == 2
    compare_readings(folder, correction)
    assert close(folder, "2026-12")["Ada"] == (8 - 4) * 12
    assert_private_and_valid(folder)


@both_modes
def test_the_office_cannot_choose_the_split_of_confirmed_readings(tmp_path, market):
    consortium = found(tmp_path, market)
    path = report(consortium.office)

    def settle(*, stated):
        prices = get_present_prices(consortium.open(), DAY)
        write(consortium, build_settlement(DAY, "2026-11", prices, stated=stated))

    def change(member, **registers):
        if old := energy_of(consortium.open(), member, DAY):
            new = MarkedEnergy(old.version + 1, [replace(old.points[0], **registers)])
            write(consortium, plan_report(member, DAY, new))

    compare_readings(consortium.office, path)
    with pytest.raises(InputError, match="not derived"):
        settle(stated=True)
    change("m1", taken_wh=[])
    with pytest.raises(InputError, match="readings missing"):
        settle(stated=False)
    change("m1", taken_wh=[1000] * 24, allocated_wh=[1000] * 24)
    change("m2", sold_wh=[1000] * 24)
    change("m3", allocated_wh=[0] * 24)
    compare_readings(consortium.office)
    with (
        patch.object(Office, "select_billable", lambda _, tasks: tasks),
        pytest.raises(InputError, match="readings unconfirmed"),
    ):
        settle(stated=True)
    consortium.release(30)
    with pytest.raises(InputError, match="not derived"):
        settle(stated=False)
    assert not consortium.open().open_days()
    settle(stated=True)
    assert consortium.open().open_days() == [DAY]


def test_nobody_can_start_trading_or_change_the_time_zone(tmp_path):
    consortium = found(tmp_path)
    office, key = consortium.open(), unlock(consortium.office / KEY)
    terms = replace(office.terms.terms[0], first_day="2027-02-01", start_s=1_801_436_400)
    assert validate_start(office.view, office.market, terms) == Verdict.TERMS_WRONG
    assert not office_agents(office.folder, key)(office.view)
    tariff = SetDayTariff(
        market=MARKET,
        first_start_s=terms.start_s,
        slots=96,
        last_length_s=900,
        tariff=terms.build_tariff(terms.first_day),
        submitted_ms=0,
    )
    for author in (Author(OFFICE, key.sign), open_duty_author(office.folder, office.entries)):
        request = TransactionRequest(author, Kind.DAY_TARIFF, tariff, None)
        assert send(office.folder / LEDGER, [request]) != [Verdict.ACCEPTED]
    for folder in (consortium.office, consortium.third):
        assert call("community", "terms", folder).code == 2
        assert call("validator", "proposal", "new", folder, "--term", "retail=40").code == 2
    with pytest.raises(InputError, match="time_zone"):
        configure(office, time_zone='"UTC"')


def test_replacing_a_members_own_key_needs_a_partner(tmp_path):
    consortium = found(tmp_path, "contracts")
    folder = consortium.office
    own, other = (new_key(tmp_path / name, None) for name in ("own", "other"))
    for key in (own, other):
        run("community", "key", folder, "--member", "Ada", "--public-key", key.hex())
    with pytest.raises(InputError, match="key foreign"):
        write(consortium, Task(Kind.MEMBER_KEY, SetMemberKey(MARKET, "m1", other, 0, 0), None, ""))
    assert consortium.open().view.party("m1").public_key == own
    run("community", "approve", consortium.third, "m1", other.hex())
    join(consortium.open(), write_table())
    assert consortium.open().view.party("m1").public_key == other


@both_modes
def test_the_deputy_takes_over_bills_on_and_erases_a_member(tmp_path, monkeypatch, market):
    consortium = found(tmp_path, market)
    partners = Partners(tmp_path, monkeypatch)
    old, new = partners.office, partners.third
    partners.name_deputy(new)
    compare_readings(old, report(old))
    november = close(old)
    partners.adopt("--hand-over")
    run("community", "takeover", new)
    path = report(new, NEXT_DAY)
    assert call("community", "close", new, "2026-12").code == 2
    compare_readings(new, path, witness=consortium.witness)
    assert close(new, "2026-12") == november
    assert call("community", "send", old, "2026-11").code == 2

    move_clock(date(2027, 6, 1))
    for item in issued_documents(Office.open(new)) if market == "sharing" else ():
        if item.document.member.name == "Ada":
            run("community", "bank", "write-off", new, item.document.number)
    documents = issued_documents(Office.open(new))
    number = next(item.document.number for item in documents if item.member == "m1")
    run(
        "community",
        "forget",
        new,
        "Ada",
        "--accept",
        "erasure_final",
        "--accept",
        "erasure_ends_days",
    )
    assert closure_key("m1") in Office.open(new).entries
    pdf = old / "documents" / "2026-11" / f"{number}.pdf"
    done = call("verify", pdf, "--validators", consortium.witness, "--json")
    assert (done.code, json.loads(done.out)["document"]) == (2, "erased")
    assert_private_and_valid(new)


@pytest.mark.parametrize("option", ["--voting=ballots", "--term=retail=30", "--rehearsal=60"])
def test_options_that_need_a_market_create_nothing(tmp_path, option):
    options = "--name", "S", "--unsealed", "--local-validators", 5, option
    done = call("community", "init", tmp_path / "c", *options)
    assert done.code == 2
    assert option.partition("=")[0] in done.err
    assert not list(tmp_path.iterdir())


@both_modes
def test_invoices_that_a_backup_lacks_are_recovered_with_their_confirmation(tmp_path, market):
    folder = found(tmp_path, market).office
    compare_readings(folder, report(folder))
    older = {name: (folder / name).read_bytes() for name in (DATABASE, REVISION)}
    close(folder)
    expected = [item.document for item in issued_documents(Office.open(folder))]
    for name, content in older.items():
        (folder / name).write_bytes(content)
    shutil.rmtree(folder / "documents")
    office, today = Office.open(folder, may_lack_members=True), expected[0].issued
    Recovery(office, [], [], today, today).run(unlock(folder / KEY))
    recovered = [item.document for item in issued_documents(Office.open(folder))]
    assert [(item.number, item.lines, item.readings) for item in recovered] == [
        (item.number, item.lines, item.readings) for item in expected
    ]
