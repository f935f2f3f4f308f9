"""A community that another program has billed up to October."""

from datetime import date

import pytest
from tests.support import contract_market, trading_community
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, BEN, FIRST, SUN, join, new_office, take
from tests.support.questions import AnsweringCommunity, apply_after_stop

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.settings.edits import SaveSettings
from gridpact.community.actions.settings.settings_file import edit_settings, read_settings_text
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.payments.ledger_balances import update_ledger_balances
from gridpact.community.views.billing.periods import list_period_names
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.kernel import Account, account_key
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 12, 3)
OCTOBER = days_between(date(2026, 10, 1), date(2026, 10, 20))
NOVEMBER = days_between(FIRST, date(2026, 11, 30))
TABLE = (
    "Name;Zählpunkt;Richtung;von;bis\n"
    f"Ada Moser;{ADA};Verbrauch;01.01.2026;\nSun GmbH;{SUN};Erzeugung;01.01.2026;\n"
    f"Ben Kern;{BEN};Verbrauch;01.01.2026;22.10.2026\n"
)


@pytest.fixture(autouse=True)
def _in_december():
    move_clock(TODAY)


def write_readings(office, days, kwh):
    """Write a file with each point's energy at noon. The plant rests after the 20th."""
    rows = [";".join(["Zeit", *kwh])]
    for day in days:
        for hour in range(24):
            is_late = day.day > 20
            cells = (
                f"{amount * (hour == 12 and not (is_late and point == SUN))},000"
                for point, amount in kwh.items()
            )
            rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
    path = office.folder.parent / "readings.csv"
    path.write_text("\n".join(rows) + "\n", "utf-8")
    return path


def edit_by_hand(office, **values):
    path = office.folder / SETTINGS
    changes = {tuple(key.split("__")): value for key, value in values.items()}
    path.write_text(edit_settings(path.read_text("utf-8"), changes), "utf-8")
    return Office.open(office.folder)


def build_saving(office, day):
    stored = read_settings_text(office.folder)
    new = stored._replace(text=edit_settings(stored.text, {("first_billed_day",): day}))
    return SaveSettings(new)


def save_day(office, day):
    return Community(office.folder).apply(build_saving(office, day))


def list_offered(office):
    return list(list_period_names(CommunitySource(office.folder).read(), TODAY))


def list_totals(office):
    return {item.member: item.document.total_cents for item in issued_documents(office)}


def read_balance_cents(office, member):
    return office.value(account_key(member), Account).available_nano / NANO_PER_CENT


def read_codes(call, *arguments):
    with pytest.raises(InputError) as caught:
        call(*arguments)
    return {problem.code for problem in caught.value.problems}


def test_ada_owes_november_and_her_debt_and_ben_can_be_erased(tmp_path):
    """The day is set only after October was imported."""
    office = new_office(tmp_path, TABLE)
    joining = {"text": "Joining fee", "per": "joining", "amount": {date(2026, 1, 1): 50}}
    office = edit_by_hand(office, **{f"fees__entry__{key}": joining[key] for key in joining})
    community, key = AnsweringCommunity(office.folder), unlock(office.folder / KEY)
    take(office, write_readings(office, OCTOBER, {ADA: 5, SUN: 9, BEN: 1}))
    # Only Ben has readings of this day, so it can never be settled.
    take(office, write_readings(office, [date(2026, 10, 22)], {BEN: 1}))
    assert "2026-10" in list_offered(office)
    save_day(office, FIRST)
    readings = ImportReadings([write_readings(office, NOVEMBER, {ADA: 5, SUN: 9})])
    november = community.apply(readings, accept=["silent_plant"])
    assert [finding.code for finding in november.findings] == ["silent_plant", "doubt_confirmed"]
    community.apply(SetOpeningBalances("Ada Moser;12.00", date(2026, 10, 31)))
    assert list_offered(office) == ["2026-12", "2026-11"]
    assert read_codes(community.plan, ClosePeriod("2026-10")) == {"period_before_start"}

    # Neither a correction nor a new member of October reaches November's documents.
    office = Office.open(office.folder)
    take(office, write_readings(office, OCTOBER[:1], {ADA: 7, SUN: 9, BEN: 1}))
    assert sum(settled_day(office, OCTOBER[0]).shared_wh) == 8000
    join(office, f"{TABLE}Cyd Rain;{BEN[:-1]}4;Verbrauch;01.10.2026;02.10.2026\n")
    assert community.plan(ClosePeriod("2026-11")).findings == []
    close(office, "2026-11", key, TODAY)
    assert list_totals(office) == {"m1": 1200, "m2": 1000}
    forget(office, "Ben Kern", key, TODAY)
    assert [read_balance_cents(office, member) for member in ("m1", "m2")] == [-2400, 1000]
    assert "m3" not in office.entries.memberships


def test_earlier_days_end_and_the_day_moves_only_before_invoices(tmp_path):
    office = edit_by_hand(new_office(tmp_path, TABLE), first_billed_day=FIRST)
    key = unlock(office.folder / KEY)
    take(office, write_readings(office, OCTOBER[:1], {ADA: 5, SUN: 9, BEN: 1}))
    incomplete = ImportReadings([write_readings(office, OCTOBER[3:4], {ADA: 5})])
    assert Community(office.folder).apply(incomplete).findings == []
    office.read()
    take(office, write_readings(office, NOVEMBER, {ADA: 5, SUN: 9}))
    close(office, "2026-11", key, TODAY)
    assert energy_of(office, "m1", OCTOBER[3]) is not None
    close(office, "2026-11", key, date(2027, 1, 15))
    assert office.entries.list_days("energy") == NOVEMBER
    stored = read_settings_text(office.folder)
    for wrong in (date(2026, 12, 1), date(2026, 10, 15), date(1, 1, 1)):
        read_codes(save_day, office, wrong)
        assert read_settings_text(office.folder) == stored
    update_ledger_balances(office, key)
    assert read_balance_cents(office, "m1") == -1200
    earlier = build_saving(office, date(2026, 10, 1))
    apply_after_stop(office.folder, earlier, "earlier_periods_offered")
    assert list_offered(office) == ["2026-12", "2026-11", "2026-10"]
    update_ledger_balances(office := Office.open(office.folder), key)
    assert read_balance_cents(office, "m1") == -1260
    with pytest.raises(InputError):
        edit_by_hand(office, first_billed_day=date(2026, 12, 1))


def test_a_market_bills_its_shared_days_only_from_the_first_billed_day(tmp_path):
    office = trading_community.found(tmp_path, "auction", "--start", "2026-12-01", table=TABLE)
    office = edit_by_hand(office, sharing_from=OCTOBER[0], first_billed_day=FIRST)
    key = unlock(office.folder / KEY)
    take(office, write_readings(office, OCTOBER[:2], {ADA: 5, SUN: 9, BEN: 1}))
    take(office, write_readings(office, NOVEMBER, {ADA: 5, SUN: 9}))
    assert read_balance_cents(office, "m3") < 0
    assert list_offered(office) == ["2026-12", "2026-11"]
    close(office, "2026-11", key, TODAY)
    invoice = issued_documents(office)[0].document
    assert sum(line.energy_wh for line in invoice.lines) == 100_000
    forget(office, "Ben Kern", key, TODAY)
    assert read_balance_cents(office, "m1") == -invoice.total_cents


def test_a_buyer_and_its_seller_can_be_erased_after_a_contract_of_october(tmp_path):
    office = edit_by_hand(contract_market.new_market(tmp_path), first_billed_day=FIRST)
    key, days = unlock(office.folder / KEY), {"first_day": OCTOBER[0], "last_day": OCTOBER[1]}
    contract_market.sign_contract(office, "Ada", 25, 12, today=date(2026, 9, 1), **days)
    contract_market.import_days(office, OCTOBER[0], 2)
    assert read_balance_cents(office, "m1") == 192
    assert read_codes(close, office, "2026-10", key, TODAY) == {"period_before_start"}
    forget(office, "Ada", key, TODAY)
    assert read_balance_cents(office, "m1") == 0
    forget(office, "Rosa", key, TODAY)
    assert sorted(office.entries.memberships) == ["m3", "m4"]
