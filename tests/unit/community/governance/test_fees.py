"""Billing in a consortium, whose fees change by proposal."""

import json
from datetime import date

import pytest
from tests.support.consortium import approve_by_partners, found_consortium, key_of
from tests.support.trading_community import admit, day_file, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.settings.settings_file import edit_settings, parse_settings
from gridpact.community.billing.agreed_fees import build_fee_table, read_fee_table
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.corrections.pending import list_differences, list_waiting_rows
from gridpact.core.errors import InputError

DAY, TODAY, PERIOD = date(2026, 9, 30), date(2026, 10, 31), "2026-09"
MONTHLY = ("prices", "fee_per_month")


def configure(folder, changes):
    path = folder / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), changes), "utf-8")


def prepare(parent, fee):
    """Return a consortium with a monthly fee, and with one shared day that is ready to bill."""
    folder = found_consortium(parent)
    configure(folder, {("sharing_from",): DAY, MONTHLY: fee})
    admit(folder)
    run("community", "import", folder, day_file(parent, DAY))
    return folder


def preview(folder):
    """Return the fees in micro of the period's drafts, and the levels of the findings on fees."""
    plan = ClosePeriod(PERIOD).plan(Office.open(folder), TODAY)
    lines = [line for bill in plan.preview for item in bill.documents for line in item.lines]
    levels = {item.code: item.level for item in plan.findings if item.code.startswith("fees_")}
    return {line.price_micro for line in lines if line.is_fee}, levels


def list_stops(action, folder):
    with pytest.raises(InputError) as caught:
        action.plan(Office.open(folder), TODAY)
    return [problem.code for problem in caught.value.problems]


def test_the_first_fees_need_no_vote_and_their_correction_does(tmp_path):
    folder = prepare(tmp_path, 2)
    assert preview(folder) == ({2_000_000}, {"fees_declared": "note"})
    run("community", "close", folder, PERIOD)
    listed = json.loads(run("validator", "proposal", "list", folder, "--json"))
    assert listed["proposals"] == []
    assert listed["policy"]["fees"] == {"fee_per_month": 2, "others": {}}

    configure(folder, {MONTHLY: 3})
    assert [item.present for item in list_differences(Office.open(folder), PERIOD)] == [
        "fee_per_month 3"
    ]
    assert list_stops(CorrectPeriod(PERIOD, ["fees"]), folder) == ["fees_not_agreed"]
    assert "proposal new" in run("community", "status", folder)
    run("validator", "proposal", "new", folder, "--fees")
    assert "has the same changes" in call("validator", "proposal", "new", folder, "--fees").err
    assert list_stops(CorrectPeriod(PERIOD, ["fees"]), folder) == ["fees_not_agreed"]
    approve_by_partners(folder, 1)
    run("community", "correct", folder, PERIOD, "fees")
    assert [row.net_cents for row in list_waiting_rows(Office.open(folder))].count(300) == 3
    assert "audit ok" in run("ledger", "audit", folder / "ledger")


def test_an_edit_is_billed_only_once_its_proposal_is_enacted(tmp_path):
    folder = prepare(tmp_path, 251)  # This is too high to be recorded without a vote.
    assert list_stops(ClosePeriod(PERIOD), folder) == ["fees_not_recorded"]
    configure(folder, {MONTHLY: 2})
    run("validator", "proposal", "new", folder, "--fees")
    assert list_stops(ClosePeriod(PERIOD), folder) == ["fees_not_recorded"]
    approve_by_partners(folder, 1)
    assert preview(folder) == ({2_000_000}, {})

    configure(folder, {MONTHLY: {date(2026, 1, 1): 2, date(2027, 1, 1): 9}})
    assert preview(folder) == ({2_000_000}, {"fees_not_agreed": "note"})
    entry = {"text": "Entry", "per": "once", "amount": {DAY: 20}}
    configure(folder, {MONTHLY: 9} | {("fees", "entry", key): entry[key] for key in entry})
    assert preview(folder) == ({2_000_000}, {"fees_not_agreed": "confirm"})
    assert call("community", "close", folder, PERIOD, "--strict").code == 2
    with clicking(folder) as client:
        assert "?kind=fees" in client.get("/office").text
        page = client.post("/network/proposals/new", data={"kind": "fees"})
        assert "“Entry”" in words_of(page)
        assert "?kind=fees" not in client.get("/office").text
    assert preview(folder) == ({2_000_000}, {"fees_not_agreed": "confirm"})
    approve_by_partners(folder, 2)
    assert preview(folder) == ({9_000_000, 20_000_000}, {})

    configure(folder, {MONTHLY: 0, ("fees", "entry"): None})
    assert "keep the agreed fees" in run(
        "community",
        "close",
        folder,
        PERIOD,
        "--accept",
        "fees_not_agreed",
        "--accept",
        "first_day_missing",
    )
    documents = [item for *_, item in issued_documents(Office.open(folder))]
    billed = {line.price_micro for item in documents for line in item.lines if line.is_fee}
    assert billed == {9_000_000, 20_000_000}


def test_a_yearly_fee_for_producers_waits_for_rules_8(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.actions.founding.RULES_VERSION", 7)
    folder = prepare(tmp_path, 0)
    dues = {"text": "Dues", "per": "member-year", "amount": {DAY: 240}, "role": "producer"}
    configure(folder, {("fees", "dues", key): value for key, value in dues.items()})
    assert list_stops(ClosePeriod(PERIOD), folder) == ["fees_not_recorded"]
    assert "--rules 8" in call("validator", "proposal", "new", folder, "--fees").err
    run("validator", "proposal", "new", folder, "--rules", 8)
    approve_by_partners(folder, 1)
    configure(folder, {("fees", "dues", "amount"): {DAY: 300}})  # This is above the limit.
    assert "only for producers" in " ".join(
        run("validator", "proposal", "new", folder, "--fees").split()
    )
    approve_by_partners(folder, 2)
    configure(folder, {("fees", "dues", "role"): None})
    assert preview(folder) == ({300_000_000}, {"fees_not_agreed": "confirm"})
    run("community", "close", folder, PERIOD, "--accept", "fees_not_agreed")
    documents = [item for *_, item in issued_documents(Office.open(folder))]
    assert [line.net_cents for item in documents for line in item.lines if line.is_fee] == [30000]


def test_a_network_from_rules_6_records_its_fees_by_proposal(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.actions.founding.RULES_VERSION", 6)
    folder = prepare(tmp_path, 2)
    assert preview(folder) == ({2_000_000}, {})
    assert "first propose --rules 7" in call("validator", "proposal", "new", folder, "--fees").err
    run("validator", "proposal", "new", folder, "--rules", 7)
    approve_by_partners(folder, 1)
    assert "--fees" in run("community", "status", folder)
    assert list_stops(ClosePeriod(PERIOD), folder) == ["fees_not_recorded"]
    run("validator", "proposal", "new", folder, "--fees")
    approve_by_partners(folder, 2)
    assert preview(folder) == ({2_000_000}, {})
    home = key_of(folder, 2).parent
    assert call("validator", "proposal", "new", home, "--fees").code == 2


def test_fees_return_from_the_ledger_as_they_were_configured(tmp_path):
    folder = found_consortium(tmp_path)
    text = (folder / SETTINGS).read_text("utf-8")
    changes = {MONTHLY: {DAY: 1.1, TODAY: 0.0725}}
    for per in ("member-month", "meter-month", "joining", "once"):
        values = {"text": per, "per": per, "amount": {DAY: 19.99}}
        changes |= {("fees", per, key): value for key, value in values.items()}
    settings = parse_settings(edit_settings(text, changes), folder)
    assert read_fee_table(build_fee_table(settings)) == (
        settings.prices.fee_per_month,
        settings.fees,
    )
