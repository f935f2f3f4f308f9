"""Prices by time of day, from the settings through the ledger to the invoice."""

from datetime import UTC, date, datetime, timedelta
from random import Random
from zoneinfo import ZoneInfo

import pytest
from tests.support.community_cases import EVENING, Community, timed_day
from tests.support.community_folder import ADA, BEN, FIRST, SUN, day_file, join, month, take
from tests.support.tariff_settings import close_period, edit_settings, time_table
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.ledger_days import member_day, settled_windows
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.readings.settlement import plan_settlement, repriced_days
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.signer.keyfile import unlock

VIENNA = ZoneInfo("Europe/Vienna")


def list_lines(office, day, index=0):
    lines = member_day(office, read_people(office.folder)[index].id, day).lines
    return {line.price_sum_micro_per_kwh // 20_000: line.energy_wh for line in lines}


def reprice(office):
    tasks = plan_settlement(office, read_people(office.folder), repriced_days(office), {}).tasks
    office.write(tasks, unlock(office.folder / KEY))


@pytest.mark.parametrize("day", [date(2026, 3, 29), date(2026, 10, 25), date(2026, 11, 3)])
def test_each_quarter_hour_has_the_price_of_its_clock_time(office, tmp_path, day):
    """The days have 23, 25 and 24 hours, and a window ends within the hour that changes."""
    office = edit_settings(
        office, time_table() + time_table("night", "22:00-02:30", "2026-01-01 = 7", 5)
    )
    rng, rows, expected = Random(3), [f"Zeit;{ADA} (kWh);{SUN} (kWh)"], {7: 0, 8: 0, 12: 0}
    moment = datetime(day.year, day.month, day.day, tzinfo=VIENNA).astimezone(UTC)
    while (local := moment.astimezone(VIENNA)).date() == day:
        energy_wh, hour = rng.randrange(100, 900), local.hour + local.minute / 60
        rows.append(f"{local.isoformat()};0,{energy_wh};1,000")
        expected[8 if 10 <= hour < 14 else 7 if hour >= 22 or hour < 2.5 else 12] += energy_wh
        moment += timedelta(minutes=15)
    path = tmp_path / "day.csv"
    path.write_text("\n".join(rows))
    assert take(office, path) == [day]
    assert list_lines(office, day) == expected
    assert list_lines(office, day, 1) == {6: expected[8], 5: expected[7], 10: expected[12]}


def test_a_price_by_time_of_day_names_the_meter_without_a_price_of_its_own(office, tmp_path):
    rows = (f"Ada;{ADA};Verbrauch;", f"Ada;{BEN};Verbrauch;15", f"Sun GmbH;{SUN};Erzeugung;")
    table = "".join(f"{row};01.11.2026\n" for row in rows).replace("Ada;", "Ada Moser;")
    join(office, f"Name;Zählpunkt;Richtung;Preis ct/kWh;bis\n{table}")
    office = edit_settings(office, time_table())
    take(office, day_file(tmp_path, FIRST, ben=True))
    invoice, _ = close_period(office, "2026-11")
    assert sorted((line.price_micro, line.what[-len(ADA) :]) for line in invoice.lines) == [
        (80_000, ADA),
        (120_000, ADA),
        (150_000, BEN),
    ]


def test_the_invoice_names_the_hours_and_verifies_offline(office):
    weekend = time_table(
        "weekend",
        "00:00-24:00",
        "2026-11-14 = 9",
        more='weekdays = ["sat", "sun"]\ntext = "Wochenende"',
    )
    office = edit_settings(
        office, time_table() + weekend + time_table("summer", "08:00-10:00", more="months = [7]")
    )
    month(office)
    invoice, credit_note = close_period(office, "2026-11")
    assert [
        (line.what.partition(", ")[2], line.quantity_milli, line.net_cents)
        for line in invoice.lines
    ] == [
        ("", 96_000, 1152),
        ("Wochenende", 24_000, 216),  # 4 sunny hours outside midday, on 6 days
        ("10:00\N{EN DASH}14:00", 120_000, 960),
    ]
    assert credit_note.total_cents == 96 * 10 + 144 * 6
    for document in (invoice, credit_note):
        path = office.folder / "documents/2026-11" / f"{document.number}.pdf"
        result = CliRunner().invoke(app, ["verify", str(path), "--root", document.check_code])
        assert result.exit_code == 0, result.output
    assert (
        CliRunner().invoke(app, ["ledger", "audit", str(office.folder / "ledger")]).exit_code == 0
    )


def test_unbilled_days_follow_the_settings_and_billed_days_keep_their_windows(office, tmp_path):
    plain = (office.folder / SETTINGS).read_text("utf-8")
    month(office)
    office = edit_settings(
        office, time_table(shared="2026-11-01 = 8", more="last_day = 2026-11-02")
    )
    assert repriced_days(office) == [FIRST, date(2026, 11, 2)]
    reprice(office)
    assert list_lines(office, FIRST) == {8: 4000, 12: 4000}
    office = edit_settings(office, last_day="2026-11-01")
    reprice(office)
    assert settled_windows(office, date(2026, 11, 2)) is None
    assert close_period(office, "2026-11")[0].total_cents == 236 * 12 + 4 * 8
    (office.folder / SETTINGS).write_text(plain, "utf-8")
    office = Office.open(office.folder)
    assert repriced_days(office) == []
    take(office, day_file(tmp_path, FIRST, sun=0.5))
    assert list_lines(office, FIRST) == {8: 2000, 12: 2000}


def test_rules_5_do_not_know_timed_days():
    chain = Community(rules=5)
    candidate = chain.candidate(*chain.ask(Kind.SETTLE_TIMED_DAY, timed_day(EVENING)))
    assert candidate.verdict == Verdict.UNKNOWN_KIND


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (time_table(hours="10:05-14:00"), "hours"),
        (time_table(hours="10:00-10:00"), "a whole day is 00:00-24:00"),
        (time_table(shared="2026-01-01 = 8, 2027-01-01 = 5"), "2027-01-01: delivered = 6 is above"),
        (time_table(shared="2026-01-01 = 800"), "800 is too high"),
        (time_table(more="last_day = 2025-01-01"), "is before the first day"),
        (time_table(key="Midday"), "time_of_day"),
    ],
)
def test_a_wrong_table_is_rejected(office, text, error):
    with pytest.raises(InputError, match=error):
        edit_settings(office, text)
