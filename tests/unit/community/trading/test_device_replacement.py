"""The office replaces devices' readings by the grid operator's file."""

import shutil
from unittest.mock import patch

import pytest
from tests.support.billed_devices import (
    DEVICES,
    MEASURED,
    TRUE,
    connect_devices,
    list_hours,
    measure,
    read_billed_hours,
)
from tests.support.clock import move_clock
from tests.support.front_ends import open_front_end
from tests.support.questions import apply_after_stop
from tests.support.trading_community import day, run
from tests.support.trading_invoices import (
    JANUARY,
    catch_up,
    close_december,
    list_documents,
    require_explained_balances,
    start,
    write_day,
)
from tests.support.witnessed_office import WITNESS, found_witnessed
from tests.unit.apps.cli.small_run import call

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.billing.market_notes import note_replaced_days
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, MARKET, Office
from gridpact.community.trading.market_days import plan_day_billing
from gridpact.community.views.questions import list_questions
from gridpact.community.views.readings.completeness import assess_days
from gridpact.community.views.readings.devices.gaps import count_estimated_hours
from gridpact.ledger.days.checks import Reason
from gridpact.ledger.oversight.types import NoticeKind, list_notices
from gridpact.node.signer.keyfile import unlock

DIFFERS = "device_readings_differ"
ADA = "device-readings:2026-11:m1"


def measure_two_days(folder, readings=MEASURED):
    """Let the devices report 29 November, which then is final, and the 30th, which is not."""
    catch_up(folder, 29)
    connect_devices(folder)
    catch_up(folder, 30)
    measure(folder, 29, readings)
    catch_up(folder, 31)
    measure(folder, 30, readings)
    catch_up(folder, 31, 3)


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = start(tmp_path_factory.mktemp("devices"), "auction", *DEVICES)
    measure_two_days(folder)
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def write_files(folder):
    return [write_day(folder.parent, number) for number in (29, 30)]


def import_files(folder, *options):
    done = call("community", "import", folder, *write_files(folder), *options, "--json")
    return [item["code"] for item in done.json["findings"]] if done.code == 0 else None


def list_asked(folder):
    return [item.id for item in list_questions(Office.open(folder)) if item.finding.code == DIFFERS]


def check_close(folder):
    return [
        item.code for item in ClosePeriod("2026-11").plan(Office.open(folder), JANUARY).findings
    ]


def test_a_script_is_warned_and_its_answer_replaces_final_and_open_days(folder):
    assert import_files(folder, "--strict") is None
    assert import_files(folder).count(DIFFERS) == 1  # Ben's small difference raises none.
    assert (read_billed_hours(folder, 29), list_asked(folder)) == (MEASURED, [ADA])
    run("community", "answer", folder, "device-readings", "replace")
    assert call("community", "answer", folder, "device-readings", "replace").code == 2
    catch_up(folder, 32, 1)
    assert [read_billed_hours(folder, number) for number in (29, 30)] == [TRUE, TRUE]
    assert DIFFERS not in (*import_files(folder), *check_close(folder))


def test_an_answer_for_everybody_respects_what_was_left(folder):
    import_files(folder)
    run("community", "answer", folder, ADA, "leave")
    assert DIFFERS not in import_files(folder)
    run("community", "answer", folder, "device-readings:2026-11", "replace")
    assert read_billed_hours(folder, 29) == TRUE | {"m1": MEASURED["m1"]}
    run("community", "answer", folder, ADA, "replace")
    assert read_billed_hours(folder, 29) == TRUE


def test_a_terminal_asks_again_when_the_same_file_is_imported_again(folder):
    for agrees, billed in ((False, MEASURED), (True, TRUE)):
        with (
            patch("gridpact.apps.cli.office.readings.meter_files.sys"),
            patch("typer.confirm", return_value=agrees),
        ):
            import_files(folder)
        assert read_billed_hours(folder, 29) == billed


def test_the_pages_replace_one_member_or_a_whole_file(folder):
    import_files(folder)
    with open_front_end("web", folder) as pages:
        pages.submit(f"/office/readings/devices?question={ADA}", "/office/readings/devices")
        assert read_billed_hours(folder, 29) == TRUE | {"m3": MEASURED["m3"]}
        for member, is_named in (("m1", True), ("m3", False)):
            with pages.signed_in_as(member):
                assert ('id="replaced"' in pages.open(f"/me?day={day(29)}").text) == is_named
        path = pages.upload("/office/readings", write_files(folder)[0]).url.path
        pages.submit(f"{path}?devices=replace", path)
    assert read_billed_hours(folder, 29) == TRUE


def test_the_next_invoice_corrects_an_invoiced_month_with_vat(folder, tmp_path):
    import_files(folder)
    catch_up(folder, 32, 1)
    measure(folder, 31, {"m1": list_hours()})  # December's invoice then has only the correction.
    assert DIFFERS in check_close(folder)
    early = shutil.copytree(folder, tmp_path / "early" / "c")
    run("community", "answer", early, ADA, "replace")
    accept = "--accept", "device_readings_differ", "--accept", "retail_without_vat"
    for own in (early, folder):
        run("community", "close", own, "2026-11", *accept)
    replacing = ImportReadings(write_files(folder), replace_devices=True)
    announced = replacing.plan(Office.open(folder), JANUARY).preview.changes
    assert [item.amount_nano < 0 for item in announced if item.member == "Ada Moser"] == [True]
    run("community", "answer", folder, ADA, "replace")
    catch_up(folder, 33, 1)
    close_december(folder)
    (right,), (wrong, correction) = list_documents(early, "m1"), list_documents(folder, "m1")
    assert wrong.total_cents < right.total_cents
    assert abs(wrong.total_cents + correction.total_cents - right.total_cents) <= 1
    (note,) = note_replaced_days(Office.open(folder), "m1", [day(28), day(29), day(30)])
    text = note.translate("en", "AT")
    assert [text in item.notes for item in (right, wrong, correction)] == [True, False, True]
    require_explained_balances(folder)
    run("ledger", "audit", folder)


def test_a_note_counts_replaced_days_that_are_not_consecutive(template):
    with patch("gridpact.community.billing.market_notes.is_device_overridden", return_value=True):
        (note,) = note_replaced_days(Office.open(template), "m1", [day(28), day(30)])
    assert note.parameters["replaced"] == 2


def list_noticed(folder):
    notices = list_notices(Office.open(folder).view, MARKET)
    return {n.member: n.number for n in notices if n.kind == NoticeKind.REPLACED_READINGS}


def bill_days(folder):
    office = Office.open(folder)
    office.write(plan_day_billing(office), unlock(folder / KEY))


def test_partners_get_a_notice_of_each_file_that_no_witness_confirms(tmp_path):
    consortium = found_witnessed(tmp_path, *DEVICES, witness="")
    folder = consortium.office
    measure_two_days(folder, TRUE | {"m2": list_hours(export_wh=3000)})
    import_files(folder)
    assert list_noticed(folder) == {}
    run("community", "answer", folder, "device-readings", "replace")
    first = list_noticed(folder)
    assert (list(first), read_billed_hours(folder, 29)) == (["m2"], TRUE)
    consortium.report(29, sun=1.4)
    second = list_noticed(folder)
    assert second["m2"] > first["m2"]
    # A witness needs a market that bills files, but it then checks the earlier days too.
    consortium.adopt("--term", "readings=files", "--from", day(33))
    consortium.catch_up(33, 1)
    assert read_billed_hours(folder, 30) == TRUE
    consortium.adopt("--witness", WITNESS)
    consortium.report(29, sun=1.3)
    consortium.confirm(29)
    bill_days(folder)
    assert list_noticed(folder) == second
    consortium.report(29, sun=1.2)
    consortium.confirm(29, differing={"m2": Reason.DIFFERENT})
    consortium.release(29)
    bill_days(folder)
    assert list_noticed(folder)["m2"] > second["m2"]
    run("ledger", "audit", folder)


def test_estimated_hours_are_counted_until_a_file_replaces_them(folder):
    def count_hours():
        office = Office.open(folder)
        days = assess_days(office, read_people(folder), day(29), day(31), JANUARY)
        return {member: hours for (member, _), hours in count_estimated_hours(office, days).items()}

    catch_up(folder, 32)
    measure(folder, 31, TRUE | {"m1": TRUE["m1"][:20], "m3": TRUE["m3"][:1]})
    catch_up(folder, 33, 1)
    assert list(count_hours().items()) == [("m3", 23), ("m1", 4)]
    run("community", "import", folder, write_day(folder.parent, 31))
    assert count_hours() == {}


@pytest.mark.parametrize(("hours", "stops"), [(13, False), (12, True)])
def test_a_device_that_was_silent_for_a_day_in_all_stops_the_documents(tmp_path, hours, stops):
    folder = start(tmp_path, "auction", *DEVICES)
    measure_two_days(folder, TRUE | {"m1": TRUE["m1"][:hours]})
    catch_up(folder, 33)
    move_clock(JANUARY)
    if stops:
        apply_after_stop(folder, ClosePeriod("2026-11"), "estimated_values", "retail_without_vat")
    else:
        Community(folder).apply(ClosePeriod("2026-11"), accept=["retail_without_vat"])
    assert list_documents(folder, "m1")
