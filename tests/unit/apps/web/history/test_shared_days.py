"""The history of a sharing community agrees with its invoices, whatever happens to the ledger."""

import shutil
import sqlite3
from contextlib import closing
from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import bill, statement
from tests.unit.apps.web.history.conftest import (
    ALWAYS,
    DAYS,
    LONG_DAY,
    check_slots,
    edit_settings,
    import_days,
)

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.close import close, end_days
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.payments.bookings import book
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, LEDGER
from gridpact.community.views.energy import cache
from gridpact.community.views.energy.types import add_totals, sum_by_month
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock
from gridpact.node.storage.store import CACHE

OCTOBER, MEMBERS = (date(2026, 10, 1), date(2026, 10, 31)), ("m1", "m2", "m3")
INVOICED, MUCH_LATER = date(2026, 11, 3), date(2027, 6, 1)


def read_energies(history):
    days = history.sum_days(*ALWAYS).items()
    return {day: (own.import_wh, own.export_wh, own.bought_wh, own.sold_wh) for day, own in days}


def read_everything(history):
    days = {member: history.list_days(member, *ALWAYS) for member in MEMBERS}
    return days, {member: history.read_days(member, DAYS) for member in MEMBERS}


def get_cache(office):
    return office.folder / LEDGER / CACHE / cache.FILE


def test_totals_match_the_invoices_after_a_correction(office, open_folder):
    history = open_folder(office.folder).history
    before = history.sum_members(*OCTOBER)
    import_days(office, [LONG_DAY], sun_wh=1511)
    close(office, "2026-10", unlock(office.folder / KEY), INVOICED)
    totals = history.sum_members(*OCTOBER)
    assert totals["m1"].bought_wh < before["m1"].bought_wh
    documents = issued_documents(office)
    assert len(documents) == 3
    for _, member, document in documents:
        own, sign = totals[member], 1 if document.kind == "invoice" else -1
        assert own.bought_wh + own.sold_wh == document.energy_wh
        assert round((own.paid_nano + own.earned_nano) / NANO_PER_CENT) == document.total_cents
        gain_cents = sign * (document.elsewhere_cents - document.total_cents)
        assert own.saved_nano / NANO_PER_CENT == pytest.approx(gain_cents, abs=1)
        days = history.list_days(member, *OCTOBER)
        assert {d.day: (d.community_wh, d.grid_wh) for d in document.days if d.day in DAYS} == {
            day: (t.bought_wh + t.sold_wh, t.grid_import_wh + t.grid_export_wh)
            for day, t in days.items()
        }
    check_slots(history, DAYS)


def test_the_long_day_has_25_hours_and_the_noon_price_by_the_local_clock(office, open_folder):
    slots = open_folder(office.folder).history.read_slots("m1", LONG_DAY)
    assert slots[-1].end_s - slots[0].start_s == 25 * 3600
    prices = [slot.price_micro_per_kwh for slot in slots[8:18]]
    assert len(slots) == 25
    assert prices == [None, *[120_000] * 3, 73_000, 73_000, *[120_000] * 3, None]


def test_sums_agree_over_any_range(office, open_folder):
    history = open_folder(office.folder).history
    for span in (ALWAYS, OCTOBER, (DAYS[3], DAYS[8]), (DAYS[9], date.max)):
        members = history.sum_members(*span)
        assert members == {m: history.sum_member(m, *span) for m in members}
        assert add_totals(members.values()) == add_totals(history.sum_days(*span).values())
    months = sum_by_month(history.list_days("m1", *ALWAYS))
    assert months[OCTOBER[0]].balance_nano == bill(office, "m1", "2026-10").total_nano
    assert (history.find_span(), history.find_span("m3")) == (
        (DAYS[0], DAYS[9]),
        (DAYS[0], DAYS[7]),
    )
    assert (history.find_span("m9"), history.read_slots("m9", DAYS[0])) == (None, [])


def test_ended_days_keep_a_correction_that_a_later_period_billed(office, open_folder):
    history, key = open_folder(office.folder).history, unlock(office.folder / KEY)
    close(office, "2026-10", key, INVOICED)
    import_days(office, [LONG_DAY], sun_wh=1511)
    before = read_everything(history)
    end_days(office, key, MUCH_LATER)
    assert office.open_days() == DAYS[8:]
    assert read_everything(history) == before
    shutil.rmtree(get_cache(office).parent)
    assert read_everything(open_folder(office.folder).history) == before


def test_erasure_removes_the_member_and_keeps_the_others(office, open_folder):
    history, key = open_folder(office.folder).history, unlock(office.folder / KEY)
    close(office, "2026-10", key, MUCH_LATER)
    document = next(item.document for item in issued_documents(office) if item.member == "m3")
    paid = statement(
        office.folder.parent, (document.reference, f"{document.total_cents / 100:.2f}")
    )
    book(office, [paid], key, MUCH_LATER)
    before, _ = read_everything(history)
    energies = read_energies(history)
    assert b"m3" in get_cache(office).read_bytes()
    forget(office, "m3", key, MUCH_LATER)
    assert not get_cache(office).exists()
    after, slots = read_everything(history)
    assert after == before | {"m3": {}}
    assert any(totals.bought_wh for totals in before["m3"].values())
    assert read_energies(history) == energies
    assert not any(slots["m3"].values())
    check_slots(history, DAYS)
    with closing(sqlite3.connect(get_cache(office))) as db:
        for table in ("member_days", "member_months", "slots", "bill_lines"):
            assert not db.execute(f"SELECT 1 FROM {table} WHERE member = 'm3'").fetchall()  # noqa: S608


def test_a_restored_ledger_replaces_a_newer_cache(office, shared, open_folder):
    history = open_folder(office.folder).history
    before = read_everything(history)
    import_days(office, DAYS[:1], sun_wh=1511)
    assert read_everything(history) != before
    shutil.copytree(shared, office.folder, dirs_exist_ok=True)
    assert read_everything(history) == before


def test_new_comparison_prices_change_the_savings(office, open_folder):
    history = open_folder(office.folder).history
    before = history.sum_member("m2", *ALWAYS)
    edit_settings(office.folder, "feed_in = 8", "feed_in = 7.0")
    assert (
        history.sum_member("m2", *ALWAYS).saved_nano - before.saved_nano == 10_000 * before.sold_wh
    )


@pytest.mark.parametrize("is_blocked", [False, True])
def test_a_damaged_or_unwritable_cache_is_replaced(office, open_folder, is_blocked):
    history = open_folder(office.folder).history
    before = read_everything(history)
    history.close()
    get_cache(office).write_bytes(b"no database" * 1000)
    if is_blocked:
        shutil.rmtree(get_cache(office).parent)
        get_cache(office).parent.touch()
    assert read_everything(history) == before


def test_the_background_work_ends_and_backups_omit_its_result(office, open_folder, tmp_path):
    history = open_folder(office.folder).history
    assert sum(iter(history.update, False)) == len(DAYS)
    assert get_cache(office).stat().st_mode & 0o077 == 0
    copy, _ = back_up(office.folder, tmp_path / "backups", datetime(2026, 11, 3, tzinfo=UTC))
    assert not list(copy.rglob(cache.FILE))


@pytest.mark.parametrize("factor", ["-1", "2001", "nan", '"much"', ""])
def test_an_impossible_emission_factor_is_rejected(office, open_folder, factor):
    edit_settings(office.folder, "grid_co2_g_per_kwh = 200", f"grid_co2_g_per_kwh = {factor}")
    with pytest.raises(InputError):
        open_folder(office.folder)
