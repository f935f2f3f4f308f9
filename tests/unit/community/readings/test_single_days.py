"""Each day of an import is judged by itself, and an answer passes only the doubts shown."""

import re
from datetime import timedelta
from random import Random
from shutil import copytree

import pytest
from tests.support.community_folder import FIRST, TODAY, join, new_office
from tests.support.questions import apply_after_stop, read_state
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.cli.small_run import call_once
from tests.unit.apps.web.office_client import clicking, import_anyway, press, send_files

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.office import Office
from gridpact.core.errors import InputError

HOMES = range(1, 7)
POINTS = {(home, way): f"AT{home:030}{way}" for home in HOMES for way in (0, 1)}
STORED_DAYS = 20


def write_table(last_day=""):
    rows = (
        f"Home {home};{point};{('Verbrauch', 'Erzeugung')[way]};{last_day if home == 1 else ''}"
        for (home, way), point in POINTS.items()
    )
    return "\n".join(["Name;Zählpunkt;Richtung;bis", *rows])


def write_days(folder, days, factor=lambda *_: 1, light=1):
    """Write the hours of six homes with solar roofs; `factor` takes a home and a day."""
    rows = [",".join(["time", *(f"{point} Wh" for point in POINTS.values())])]
    for day in days:
        for hour in range(24):
            cells = []
            for home, way in POINTS:
                load = 250 + 330 * (7 <= hour < 22) + Random(f"{home} {day} {hour}").randrange(160)
                net = load - light * max(0, 3000 + 99 * home - 450 * abs(hour - 13))
                cells.append(str(round(max(0, -net if way else net) * factor(home, day))))
            rows.append(",".join([f"{FIRST + timedelta(day)} {hour:02}:00", *cells]))
    path = folder.parent / f"from-{days[0]}.csv"
    path.write_text("\n".join(rows), "utf-8")
    return ImportReadings([path])


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = new_office(tmp_path_factory.mktemp("homes"), write_table()).folder
    Community(folder).apply(write_days(folder, range(STORED_DAYS)))
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return copytree(template, tmp_path / "c")


def list_codes(findings):
    return [finding.code for finding in findings]


@pytest.mark.parametrize("count", [1, 2, 10])
@pytest.mark.parametrize(("homes", "factor"), [(HOMES, 2), ([3], 40)])
def test_later_days_do_not_hide_a_wrong_one(folder, count, homes, factor):
    action = write_days(
        folder,
        range(STORED_DAYS, STORED_DAYS + count),
        lambda home, day: factor if day == STORED_DAYS and home in homes else 1,
    )
    assert "unusual_amount" in list_codes(Community(folder).plan(action).questions)


@pytest.mark.parametrize("count", [1, 3])
def test_rain_on_solar_roofs_raises_no_question(folder, count):
    action = write_days(folder, range(STORED_DAYS, STORED_DAYS + count), light=0.03)
    assert Community(folder).plan(action).questions == []


def write_zeros(folder, *homes):
    days = range(STORED_DAYS, 30)
    return write_days(folder, days, lambda home, day: home not in homes or not 21 < day < 25)


def test_an_answer_does_not_pass_another_members_dead_meter(folder):
    community, before = Community(folder), read_state(folder)
    command = "community", "import", folder, *write_zeros(folder, 2).files
    answers = re.findall(r"--accept (\S+)", call_once(*command).err)
    assert answers == community.plan(write_zeros(folder, 2)).answers
    for action, accept in (
        (write_zeros, [answer.partition(":")[0] for answer in answers]),
        (lambda folder, home: write_zeros(folder, home, 1), answers),
    ):
        with pytest.raises(InputError):
            community.apply(action(folder, 2), accept=accept)
        assert call_once(*command, *(f"--accept={word}" for word in accept)).code == 2
    assert read_state(folder) == before
    write_zeros(folder, 2)
    assert call_once(*command, *(f"--accept={word}" for word in answers)).code == 0


def test_a_page_needs_a_tick_for_a_doubt_and_the_monthly_run_recalls_it(folder):
    action = write_days(folder, range(STORED_DAYS, 30), lambda home, _: 10 if home == 2 else 1)
    before = read_state(folder)
    with clicking(folder) as client:
        preview = send_files(client, "/office/readings", *action.files)
        assert 'btn primary"' not in preview.text
        assert "Continue anyway" in press(client, preview, "Import anyway").text
        assert read_state(folder) == before
        import_anyway(client, preview)
        assert 'data-finding="doubt_confirmed"' in client.get("/office/closing/2026-11/run").text
    findings = ApproveRun("2026-11").plan(Office.open(folder), TODAY).findings
    assert "doubt_confirmed" in list_codes(findings)
    closing = call_once("community", "close", folder, "2026-11", "--dry-run", "--json")
    recalled = [item.to_json() for item in findings if item.code == "doubt_confirmed"]
    assert [f for f in closing.json["findings"] if f["code"] == "doubt_confirmed"] == recalled


def test_a_true_doubt_can_be_confirmed_once_the_false_one_is_corrected(folder):
    def write(factor):
        factors = {1: 0.1, 2: factor}
        return write_days(folder, range(STORED_DAYS, 30), lambda home, _: factors.get(home, 1))

    questions = Community(folder).plan(write(10)).questions
    faults = [str(item) for item in questions if item.code == "constant_factor"]
    assert [text[:6] for text in faults if "absence" in text] == ["Home 1"]
    both = call_once("community", "import", folder, *write(10).files).err
    assert f"{len(questions)} questions" in both
    outdated = [word for old in re.findall(r"--accept (\S+)", both) for word in ("--accept", old)]
    command = "community", "import", folder, *write(1).files
    again = call_once(*command, *outdated, "--accept=constant_factor:Home").err
    answers = re.findall(r"--accept[ =](constant_factor\S+)", again)
    assert answers == [a for a in Community(folder).plan(write(1)).answers if "constant" in a]
    assert len(answers) == 1


def test_readings_after_the_last_membership_are_named(folder):
    join(Office.open(folder), write_table("22.11.2026"))
    community, action = Community(folder), write_days(folder, range(STORED_DAYS, 30))
    receipt = community.apply(action, strict=True)
    assert list_codes(receipt.findings).count("readings_skipped") == 2
    assert community.list_questions() == []
    join(Office.open(folder), write_table("05.11.2026"))
    apply_after_stop(folder, ClosePeriod("2026-11", TODAY), "membership_gap")
    assert community.list_questions() == []


def test_a_price_far_above_the_suppliers_is_questioned_but_its_repair_is_not(folder):
    def ask(shared):
        edit_settings(Office.open(folder), shared=shared)
        return [question.finding.code for question in Community(folder).list_questions()]

    assert "high_price" not in ask(40)
    assert "high_price" in ask(150)
    assert "large_change" not in ask("{2026-01-01 = 150, 2026-11-10 = 15}")
    assert "high_price" not in ask("{2026-01-01 = 150, 2026-11-01 = 15}")
    assert "large_change" in ask("{2026-01-01 = 50, 2026-11-10 = 15}")
