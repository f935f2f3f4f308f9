"""A sharing community on validators, whose prices change by proposal."""

import json
from datetime import date, timedelta
from random import Random

import pytest
from msgspec.structs import replace
from tests.support.community_folder import ADA, day_file, join, take
from tests.support.consortium import found_consortium
from tests.support.sepa_office import TABLE, close_month
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.office import MARKET, SETTINGS
from gridpact.community.readings.day_prices import compute_own_prices, get_settled_prices
from gridpact.community.readings.settlement import build_settlement
from gridpact.community.tariffs.agreed import WEEKDAYS, build_price_table
from gridpact.community.tariffs.time_of_day import TimePrice
from gridpact.core.errors import InputError
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.kernel import Entry
from gridpact.ledger.oversight.types import NoticeKind, list_notices
from gridpact.ledger.policy.day_prices import deviates_from_agreed
from gridpact.ledger.policy.prices import AGREED_PRICES

START, JUNE, JULY, TODAY = date(2026, 1, 1), date(2026, 6, 30), date(2026, 7, 1), date(2026, 8, 3)
SHARED = "prices", "shared"
NOON = {"hours": "10:00-14:00", "shared": {JULY: 8}, "delivered": 7}


@pytest.fixture
def partners(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    partners = found_sharing(tmp_path, witness="", table=TABLE)
    run("community", "import", partners.office, day_file(tmp_path, JUNE, ben=True))
    return partners


def configure(partners, changes):
    path = partners.office / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), changes), "utf-8")


def list_levels(partners, period):
    findings = ClosePeriod(period).plan(partners.open(), TODAY).findings
    return [item.level for item in findings if item.code == "prices_not_agreed"]


def test_new_prices_are_billed_only_once_their_proposal_is_enacted(partners, tmp_path):
    changes = {SHARED: {START: 12, JULY: 15}, ("prices", "grid_import"): {JULY: 25}}
    configure(partners, changes | {("time_of_day", "noon", key): NOON[key] for key in NOON})
    take(partners.open(), day_file(tmp_path, JULY, ben=True))
    assert get_settled_prices(partners.open(), JULY) == (120_000, 120_000, None, None)
    assert list_levels(partners, "2026-06") == ["note"]
    assert list_levels(partners, "2026-07") == ["confirm"]
    assert "--prices" in run("community", "status", partners.office)
    with clicking(partners.office) as client:
        assert "?kind=prices" in client.get("/office").text
        assert "?kind=terms" not in client.get("/network/proposals/new").text
        page = client.post("/network/proposals/new", data={"kind": "prices"})
        assert "10:00-14:00" in words_of(page)
        assert "?kind=prices" not in client.get("/office").text
    assert call("validator", "proposal", "new", partners.office, "--prices").code == 2
    for folder in (partners.witness, partners.third):
        run("validator", "proposal", "approve", folder, 1)
    assert list_levels(partners, "2026-07") == []
    close_month(partners.open(), 7)
    office = partners.open()
    assert get_settled_prices(office, JULY) == compute_own_prices(office.settings, JULY)
    assert [item.kind for item in list_notices(office.view, MARKET)] == [NoticeKind.FIRST_PRICES]
    assert json.loads(run("ledger", "audit", partners.third / "ledger", "--json"))["ok"]


def test_an_invoiced_period_keeps_its_prices_until_a_vote_and_a_correction(partners, tmp_path):
    close_month(partners.open(), 6)
    configure(partners, {SHARED: {START: 13}})
    with pytest.raises(InputError) as caught:
        CorrectPeriod("2026-06", ["prices"]).plan(partners.open(), TODAY)
    assert [problem.code for problem in caught.value.problems] == ["prices_not_agreed"]
    partners.adopt("--prices")
    assert take(partners.open(), day_file(tmp_path, JUNE, sun=1, ben=True)) == [JUNE]
    assert get_settled_prices(partners.open(), JUNE).shared == 120_000
    run("community", "correct", partners.office, "2026-06", "prices")
    assert get_settled_prices(partners.open(), JUNE).shared == 130_000


def test_a_handover_with_an_own_price_needs_no_vote_but_is_listed(partners):
    header, *rows = TABLE.splitlines()
    newcomer = f"4;Eva Lang;{ADA};Verbrauch;01.01.2090;;;;;20"
    join(
        partners.open(),
        "\n".join([f"{header};Preis ct/kWh", *(f"{row};" for row in rows), newcomer]),
    )
    notices = json.loads(run("validator", "approval", "list", partners.third, "--json"))["notices"]
    assert [(item["kind"], item["member"], item["day"]) for item in notices[1:]] == [
        (kind, "m4", "2090-01-01") for kind in ("own_price", "new_holder")
    ]


def test_enacted_prices_supersede_their_rivals(partners):
    configure(partners, {SHARED: {START: 13}})
    run("validator", "proposal", "new", partners.office, "--prices")
    configure(partners, {SHARED: {START: 14}})
    partners.adopt("--prices")
    listed = json.loads(run("validator", "proposal", "list", partners.third, "--json"))
    assert [item["state"] for item in listed["proposals"]] == ["superseded", "enacted"]
    assert listed["policy"]["prices"]["shared"] == {str(START): 14}


def test_impossible_proposals_change_nothing(partners, tmp_path):
    block = partners.open().entries.block
    unchanged, undated, too_many = 12, 13, {START + timedelta(n): 13 for n in range(300)}
    for price in (unchanged, undated, too_many):
        configure(partners, {SHARED: price})
        assert call("validator", "proposal", "new", partners.office, "--prices").code == 2
    configure(partners, {SHARED: {START: 13}})
    assert call("validator", "proposal", "new", partners.office, "--prices", "--limit", 5).code == 2
    others = found_sharing(tmp_path / "a", "contracts").office, found_consortium(tmp_path / "b")
    for folder in (partners.third, *others):
        assert call("validator", "proposal", "new", folder, "--prices").code == 2
    assert partners.open().entries.block == block


def draw_time_price(rng):
    start, end = rng.sample(["00:00", "02:00", "02:30", "03:00", "10:15", "23:00"], 2)
    return TimePrice(
        f"{start}-{end}",
        {START + timedelta(rng.randrange(150)): rng.uniform(10, 20) for _ in range(2)},
        rng.uniform(0, 10),
        weekdays=tuple(rng.sample(WEEKDAYS, 6)),
        months=tuple(rng.sample(range(1, 13), 11)),
        last_day=rng.choice([date.max, TODAY]),
        grid_import=rng.choice([0, 30, {JULY: 31}]),
    )


def test_the_ledger_accepts_just_the_prices_that_the_office_computes(partners):
    rng, base = Random(1), partners.open()
    clock_changes = {
        "Europe/Vienna": [date(2026, 3, 29), date(2026, 10, 25)],
        "America/Santiago": [date(2026, 4, 4), date(2026, 9, 6)],
        "Australia/Lord_Howe": [date(2026, 4, 5), date(2026, 10, 4)],
    }
    for zone in [*clock_changes] * 20:
        tables = {f"t{number}": draw_time_price(rng) for number in range(rng.randrange(4))}
        common = replace(
            base.settings.prices,
            shared={JUNE: 13, TODAY: 14},
            grid_export=rng.choice([0, {JULY: 5}]),
        )
        settings = replace(base.settings, prices=common, time_of_day=tables, time_zone=zone)
        office = base.with_changes(
            {AGREED_PRICES: Entry(build_price_table(common, tables), b"", 0, b"")}
        )
        for day in (*clock_changes[zone], START + timedelta(rng.randrange(365))):
            prices = compute_own_prices(settings, day)
            assert (
                compute_own_prices(replace(office.billed_settings, time_zone=zone), day) == prices
            )
            count = (
                midnight_s(day + timedelta(1), settings.zone) - midnight_s(day, settings.zone)
            ) // 900
            assert not deviates(office, day, prices, count)
            assert deviates(office, day, prices._replace(delivered=1), count)
            if prices.timed:
                first, *others = prices.timed.windows
                cheaper = replace(
                    prices.timed, windows=[replace(first, paid_micro_per_kwh=1), *others]
                )
                assert deviates(office, day, prices._replace(timed=cheaper), count)
                assert deviates(office, day, prices, 96) == (count != 96)


def deviates(office, day, prices, intervals):
    body = build_settlement(day, "period", prices, stated=False).body
    return deviates_from_agreed(rules_of(office.genesis), office.view, body, intervals)
