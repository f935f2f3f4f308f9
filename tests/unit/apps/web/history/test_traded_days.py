"""The history of markets: a trading community, and the results of scenarios."""

import shutil
from datetime import date

import pytest
from tests.released.recordings import unpack_recording
from tests.support.trading_community import day, run
from tests.support.trading_invoices import list_documents, offer_premium, report, start, trade
from tests.unit.apps.web.history.conftest import ALWAYS, check_slots

from gridpact.community.actions.billing.issuance.close import end_days
from gridpact.community.office import KEY, Office
from gridpact.core.model import Bill, CreditNote
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock

MEMBERS, NOVEMBER = ("m1", "m2", "m3", "m4"), (day(29), day(30))


@pytest.fixture(scope="module")
def traded(tmp_path_factory):
    """29 and 30 November are final, but not billed yet."""
    options = ("--carbon", 200, "--certificates", "granular")
    folder = start(tmp_path_factory.mktemp("traded"), "auction", *options)
    offer_premium(folder)
    trade(folder, 30, 12)
    report(folder, 29)
    trade(folder, 31)
    report(folder, 30)
    trade(folder, 32, 1)
    return folder


@pytest.fixture
def folder(traded, tmp_path):
    return shutil.copytree(traded, tmp_path / "c")


def test_a_corrected_day_is_the_same_unbilled_invoiced_and_ended(folder, open_folder):
    history = open_folder(folder).history
    settled = history.sum_members(*NOVEMBER)
    report(folder, 30, sun=1.013)
    corrected = history.sum_members(*NOVEMBER)
    assert corrected["m2"].export_wh == settled["m2"].export_wh - 8 * 487
    slots = {member: history.read_slots(member, day(30)) for member in MEMBERS}
    check_slots(history, NOVEMBER)

    run("community", "close", folder, "2026-11", "--accept", "retail_without_vat")
    assert history.sum_members(*NOVEMBER) == corrected
    for member, totals in corrected.items():
        documents = list_documents(folder, member)
        assert totals.bought_wh + totals.sold_wh == sum(item.energy_wh for item in documents)
        net_cents = sum(
            line.net_cents * (-1 if item.kind == "invoice" else 1)
            for item in documents
            for line in item.lines
        )
        assert round(totals.balance_nano / NANO_PER_CENT) == net_cents
    assert corrected["m3"].fees_nano > 0  # the premium for certificates

    end_days(Office.open(folder), unlock(folder / KEY), date(2028, 1, 1))
    assert day(30) not in Office.open(folder).open_days()
    assert history.sum_members(*NOVEMBER) == corrected
    check_slots(history, NOVEMBER)
    for member in MEMBERS:
        ended = history.read_slots(member, day(30))
        assert [slot[:4] for slot in ended] == [slot[:4] for slot in slots[member]]
        # An ended day's slots are fitted to its bill, which does not say who got a slot's last Wh.
        for after, before in zip(ended, slots[member], strict=True):
            assert after[4:6] == pytest.approx(before[4:6], abs=1)


def test_certificates_are_no_charges_among_the_amounts_without_an_invoice(folder, open_folder):
    opened = open_folder(folder)
    money = opened.community.read().money
    amounts = [money.sum_accrual(opened.history.list_days, member) for member in MEMBERS]
    assert amounts[2].certificates_cents > 0
    assert min(own.certificates_cents for own in amounts) < 0
    assert not any(own.charges_cents for own in amounts)


def test_market_blocks_keep_the_office_records_and_update_the_entries(folder, open_folder):
    community = open_folder(folder).community
    before = community.read()
    dues = before.dues
    assert community.read() is before
    trade(folder, 32, 5)
    after, expected = community.read(), Office.open(folder)
    assert after.dues is dues
    assert after.office_marks == before.office_marks
    assert dict(after.office.entries) == expected.entries != before.office.entries
    assert after.office.now_s() == expected.now_s()
    report(folder, 30, sun=1.0)
    assert dict(community.read().office.entries) == Office.open(folder).entries


def test_the_warm_up_loads_no_engine_beside_that_of_the_node(folder, open_folder, monkeypatch):
    source = open_folder(folder).community.source
    monkeypatch.delattr("gridpact.community.ledger.cache.LiveLedger")
    source.prepare_writing()


@pytest.mark.parametrize("name", ["certificates", "microgrids"])
def test_a_scenario_matches_its_daily_bills_and_is_public(name, tmp_path, open_folder):
    shutil.copytree(unpack_recording(f"0.1.0/{name}/ledger"), tmp_path / "ledger")
    folder = open_folder(tmp_path)
    history = folder.history
    with folder.read_ledger() as view:
        bills, notes = view.scan("bill/", Bill), view.scan("credit/", CreditNote)
    assert bills
    for key, bill in bills.items():
        _, member, name = key.split("/")
        totals = history.sum_member(member, *[date.fromisoformat(name)] * 2)
        parts = [bill, *([note.change] if (note := notes.get(f"credit/{member}/{name}")) else [])]
        assert totals.balance_nano == sum(part.total_nano for part in parts)
        assert totals.bought_wh == sum(part.bought_wh for part in parts)
        assert totals.grid_export_wh == sum(part.grid_export_wh for part in parts)
    days = list(history.sum_days(*ALWAYS))
    check_slots(history, days)
    assert history.read_public_slots(days[0]) == history.read_community_slots(days[0]) != []
