"""Billing periods whose length changes: every settled day is invoiced exactly once."""

import tomllib
from datetime import date, timedelta

import pytest
from tests.support.community_folder import ADA, SUN, day_file, join, new_office, take
from tests.support.folder_templates import copy_office
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, LEDGER, SETTINGS, Office
from gridpact.community.settings.billing_calendar import BillingCalendar
from gridpact.core.errors import InputError
from gridpact.ledger.kernel import Account, account_key
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

TODAY = date(2027, 1, 5)
DAYS = [date(2026, 6, 30), date(2026, 7, 31), date(2026, 8, 1)]


def set_billing(office, billing):
    path = office.folder / SETTINGS
    lines = path.read_text("utf-8").splitlines()
    lines = [f"billing = {billing}" if line.startswith("billing") else line for line in lines]
    path.write_text("\n".join(lines), "utf-8")
    return Office.open(office.folder)


def make_office(folder, billing):
    """Ada buys 8 kWh on each of `DAYS`, and takes no part on other days."""
    office = set_billing(new_office(folder), billing)
    rows = [
        f"{name};{point};{direction};{first};{last}\n"
        for name, point, direction in (
            ("Ada Moser", ADA, "Verbrauch"),
            ("Sun GmbH", SUN, "Erzeugung"),
        )
        for first, last in ((DAYS[0], DAYS[0]), DAYS[1:])
    ]
    join(office, "Name;Zählpunkt;Richtung;von;bis\n" + "".join(rows))
    for day in DAYS:
        take(office, day_file(folder, day))
    return office


def run_close(office, period):
    close(office, period, unlock(office.folder / KEY), TODAY)


def sum_invoiced_wh(office):
    """Return Ada's energy by period, net of cancellations."""
    sums = {}
    for period, member, document in issued_documents(office):
        if member == "m1":
            energy_wh = sum(line.quantity_milli for line in document.lines)
            sums[period] = sums.get(period, 0) + (-energy_wh if document.cancels else energy_wh)
    return sums


@pytest.mark.parametrize(
    ("old", "new", "expected_kwh"),
    [
        ("month", "quarter", {"2026-q2": 8, "2026-q3": 16}),
        ("month", "two-months", {"2026-05": 8, "2026-07": 16}),
        ("two-months", "month", {"2026-06": 8, "2026-05": 0, "2026-07": 8, "2026-08": 8}),
        ("quarter", "month", {"2026-08": 8, "2026-06": 8, "2026-07": 8}),
        ("year", "quarter", {"2026-q2": 8, "2026-q3": 16}),
    ],
)
def test_days_settled_under_the_old_length_are_invoiced_once(tmp_path, old, new, expected_kwh):
    office = set_billing(copy_office(make_office, tmp_path, f'"{old}"'), f'"{new}"')
    for period in expected_kwh:
        run_close(office, period)
    expected = {period: 1000 * kwh for period, kwh in expected_kwh.items() if kwh}
    assert sum_invoiced_wh(office) == expected
    last = [row for row in issued_documents(office) if row.member == "m1"][-1]
    cancel(office, last.document.number, unlock(office.folder / KEY), TODAY)
    run_close(office, last.period)
    office = Office.open(office.folder)
    assert sum_invoiced_wh(office) == expected
    for period, _, document in issued_documents(office):
        path = office.folder / "documents" / period / f"{document.number}.pdf"
        result = call("verify", path, "--root", document.check_code)
        assert (result.code, "not in this proof" in result.out) == (0, False)
    assert office.issued_periods() == set(expected_kwh)
    assert office.value(account_key("m1"), Account).available_nano == -24 * 120_000_000
    assert audit_ledger(office.folder / LEDGER).ok


@pytest.mark.parametrize(("new", "period"), [("quarter", "2026-q3"), ("two-months", "2026-07")])
def test_a_contradicting_length_is_rejected_with_the_setting_to_write(tmp_path, new, period):
    office = copy_office(make_office, tmp_path, '"month"')
    run_close(office, "2026-06")
    with pytest.raises(InputError, match="`billing` contradicts the period 2026-06") as caught:
        set_billing(office, f'"{new}"')
    setting = str(caught.value).partition("billing = ")[2]
    assert setting == f'{{2026-06-01 = "month", 2026-07-01 = "{new}"}}'
    office = set_billing(office, setting)
    take(office, day_file(tmp_path, DAYS[1], sun=0.5))
    run_close(office, period)
    assert sum_invoiced_wh(office) == {"2026-06": 8000, period: 12_000}


def test_a_month_is_not_mistaken_for_two_months_of_the_same_name():
    (error,) = BillingCalendar("two-months").check_closed({"2026-05": date(2026, 5, 31)})
    assert '{2026-05-01 = "month", 2026-07-01 = "two-months"}' in str(error)


def test_a_change_in_the_middle_of_a_period_is_rejected():
    calendar = BillingCalendar({date(2026, 1, 1): "two-months", date(2026, 4, 1): "quarter"})
    (error,) = calendar.check_changes()
    assert "next possible day is 2026-07-01" in str(error)


def test_the_periods_cover_each_day_once():
    calendar = BillingCalendar(
        {date(2026, 1, 1): "month", date(2026, 7, 1): "quarter", date(2027, 1, 1): "year"}
    )
    day, names = date(2026, 5, 1), []
    while day.year < 2028:
        names.append(calendar.name_period(day))
        first_day, last_day = calendar.days_of(names[-1])
        assert first_day == day
        day = last_day + timedelta(1)
    assert names == ["2026-05", "2026-06", "2026-q3", "2026-q4", "2027"]
    assert not any(name in calendar for name in ("2026-07", "2026-q2", "2026", "2026-13", "0000"))


def parse_days(lengths):
    return {date.fromisoformat(f"{month}-01"): length for month, length in lengths.items()}


@pytest.mark.parametrize(
    ("billing", "closed", "period", "steps"),
    [
        ("year", {"2026": None}, "", {}),
        ("quarter", {"2026-q2": None}, "", {}),
        ("month", {"2026-05": None}, "", {}),
        ("two-months", {"2026-05": None, "2026-07": date(2026, 8, 31)}, "", {}),
        ("month", {"2026-05": date(2026, 6, 30), "2026-06": date(2026, 6, 30)}, "", {}),
        ("month", {"2026": None}, "2026", {"2026-01": "year", "2027-01": "month"}),
        ("year", {"2026-q2": None}, "2026-q2", {"2026-04": "quarter", "2027-01": "year"}),
        ("two-months", {"2026-06": None}, "2026-06", {"2026-06": "month", "2026-07": "two-months"}),
        ("quarter", {"2026-04": None}, "2026-04", {"2026-04": "month", "2026-07": "quarter"}),
        (
            "month",
            {"2026-05": date(2026, 6, 30)},
            "2026-05",
            {"2026-05": "two-months", "2026-07": "month"},
        ),
        (
            "quarter",
            {"2026-q4": None, "2026-02": None, "2026-01": None},
            "2026-01",
            {"2026-01": "month", "2026-04": "quarter"},
        ),
        (
            "month",
            {"2025": None, "2026-01": date(2026, 2, 28), "2026-q4": None},
            "2025",
            {"2025-01": "year", "2026-01": "two-months", "2026-07": "quarter", "2027-01": "month"},
        ),
    ],
)
def test_the_proposed_lengths_fit_all_closed_periods(billing, closed, period, steps):
    errors = [error.parameters for error in BillingCalendar(billing).check_closed(closed)]
    if not steps:
        assert errors == []
        return
    (error,), expected = errors, parse_days(steps)
    proposed = {
        date.fromisoformat(day): length
        for day, length in tomllib.loads(error["setting"])["billing"].items()
    }
    assert (error["period"], proposed) == (period, expected)
    assert error["length"] == f'"{expected[min(expected)]}"'
    calendar = BillingCalendar(proposed)
    assert [*calendar.check_changes(), *calendar.check_closed(closed)] == []


def test_the_first_length_also_holds_before_its_day():
    calendar = BillingCalendar(parse_days({"2027-01": "year", "2026-07": "two-months"}))
    assert calendar.days_of("2026-01") == (date(2026, 1, 1), date(2026, 2, 28))
    for name, example in (("2026-q2", "2026-03"), ("May", "2026-11")):
        with pytest.raises(InputError) as error:
            calendar.days_of(name)
        assert error.value.problems[0].message_source.parameters["example"] == example
