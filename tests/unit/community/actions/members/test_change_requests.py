"""Members' change requests: their checks, the office's decision, and their effect on payments."""

from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from shutil import copytree

import pytest
from tests.support import contract_market, sepa_office, trading_invoices
from tests.support.community_folder import KEY, join, set_email, unlock
from tests.support.questions import perform
from tests.support.sepa_office import ADA_IBAN, NEW_IBAN, Run

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members import change_requests
from gridpact.community.actions.members.change_requests import (
    DAILY_REQUESTS_MAX,
    ApproveChange,
    RejectChange,
    RequestChange,
    WithdrawChange,
)
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.members.erasure import forget
from gridpact.community.actions.members.preferences import SavePreferences
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.invoicing.types import Mandate
from gridpact.community.members.change_requests import find_request, list_own_requests
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import Preferences, read_preferences
from gridpact.community.members.side_tables import SELF_SERVICE_FILE
from gridpact.community.office import Office
from gridpact.community.views.members.export import export_member
from gridpact.core.errors import InputError

TABLE = f"{sepa_office.TABLE}\n1;Ada Moser;AT5;Verbrauch;01.08.2026;;{ADA_IBAN};M-1;10.01.2026"
"""Ada stays a member, without July needing more readings."""
TODAY = date(2026, 7, 9)
ADDRESS = {"street": "Neuweg 7", "postcode": "4020", "town": "Linz", "country": "AT"}
CONSENT = "The mandate's text"


@pytest.fixture(scope="module")
def invoiced(tmp_path_factory):
    """June is invoiced."""
    office = sepa_office.build_office(tmp_path_factory.mktemp("requests"), TABLE)
    sepa_office.close_month(office, 6)
    return office.folder


@pytest.fixture
def office(invoiced, tmp_path):
    return Office.open(copytree(invoiced, tmp_path / "c"))


def run(office, action, seen="", today=TODAY):
    now = datetime(today.year, today.month, today.day, 12, tzinfo=UTC)
    session = Session(office, today, now, lambda: unlock(office.folder / KEY))
    return perform(action, session, Request("python", "test"), seen).result


def request_bank(office, iban=NEW_IBAN, consent=CONSENT, today=TODAY, **fields):
    return run(office, RequestChange("m1", "bank", {"iban": iban, **fields}, consent), today=today)


def list_codes(office, action, today=TODAY):
    return {finding.code for finding in action.plan(office, today).findings}


def list_stops(office, action, seen=""):
    with pytest.raises(InputError) as error:
        run(office, action, seen)
    return [problem.code or problem.where for problem in error.value.problems]


def get_ada(office):
    return read_people(office.folder)[0].member


@pytest.mark.parametrize(
    ("kind", "fields", "consent", "where"),
    [
        ("address", ADDRESS | {"town": " "}, "", "town"),
        ("address", ADDRESS | {"country": "Atlantis"}, "", "country"),
        ("email", {"email": "ada"}, "", "email"),
        ("email", {"email": "a@example.org\nBcc: b@example.org"}, "", "email"),
        ("bank", {"iban": NEW_IBAN[:-1] + "1"}, CONSENT, "iban"),
        ("bank", {"iban": ""}, CONSENT, "iban"),
        ("bank", {"iban": "BR1500000000000010932840814P2"}, CONSENT, "iban"),
        ("bank", {"iban": "CH9300762011623852957"}, CONSENT, "bic"),
        ("notice", {"to": "0026-07-31"}, "", "to"),
        ("notice", {"to": "2062-07-31"}, "", "to"),
        ("notice", {"to": "soon"}, "", "to"),
    ],
)
def test_invalid_requests_are_not_stored(invoiced, kind, fields, consent, where):
    action = RequestChange("m1", kind, fields, consent)
    assert set(list_stops(Office.open(invoiced), action)) == {where}
    assert not (invoiced / SELF_SERVICE_FILE).exists()


def test_approval_changes_only_the_requested_fields_and_only_once(office):
    before = read_people(office.folder)
    number = run(office, RequestChange("m1", "address", ADDRESS | {"iban": NEW_IBAN, "name": "X"}))
    assert read_people(office.folder) == before
    assert list_stops(office, RequestChange("m1", "address", ADDRESS)) == ["request_waiting"]
    assert list_stops(office, WithdrawChange("m2", number)) == ["request_not_pending"]
    run(office, ApproveChange(number))
    party = replace(before[0].member.party, street="Neuweg 7", post_code="4020", town="Linz")
    assert get_ada(office) == replace(before[0].member, party=party)
    assert read_people(office.folder)[1:] == before[1:]
    for action in (ApproveChange(number), RejectChange(number, "No"), WithdrawChange("m1", number)):
        assert list_stops(office, action) == ["request_not_pending"]
    assert list_stops(office, RequestChange("m1", "address", ADDRESS)) == [""]


def test_a_change_by_the_office_is_shown_before_it_is_replaced(office):
    action = ApproveChange(request_bank(office))
    seen = action.plan(office, TODAY).digest
    assert "changed_since_request" not in list_codes(office, action)
    join(office, TABLE.replace(ADA_IBAN, "AT611904300234573201"))
    assert list_stops(office, action, seen) == ["plan_outdated"]
    assert get_ada(office).party.iban == "AT611904300234573201"
    assert "changed_since_request" in list_codes(office, action)


def test_another_holder_gets_one_new_mandate_also_after_a_crash(office, monkeypatch):
    Run(office, 7, 9)
    number = request_bank(office, holder="Max Moser")
    assert {"mandate_new", "payment_under_way"} <= list_codes(office, ApproveChange(number))
    with monkeypatch.context() as patch:
        patch.setattr(change_requests, "save_request", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            run(office, ApproveChange(number))
    after_crash = get_ada(office)
    assert after_crash.mandate == Mandate("1", TODAY)
    for action in (RejectChange(number, "No"), WithdrawChange("m1", number)):
        assert list_stops(office, action) == ["request_in_effect"]
    run(office, ApproveChange(number), today=TODAY + timedelta(days=1))
    assert (get_ada(office), find_request(office.folder, number).state) == (after_crash, "approved")
    sepa_office.close_month(office, 7)
    files = Run(office, 8, 10)
    assert "Max Moser" in files.texts("Dbtr/Nm")
    assert (files.texts("AmdmntInd"), sorted(files.texts("SeqTp"))) == ([], ["FRST", "RCUR"])
    # The date identifies a mandate, so one more on the same day would pass for an amendment.
    again = ApproveChange(request_bank(office, holder="Eva Moser"))
    assert list_stops(office, again) == ["mandate_date_used"]


def test_a_second_consent_for_the_same_account_renews_the_mandate(office):
    run(office, ApproveChange(request_bank(office, ADA_IBAN)))
    assert get_ada(office).mandate.signed == TODAY
    assert list_stops(office, RequestChange("m1", "bank", {"iban": ADA_IBAN}, CONSENT)) == [""]


def test_a_pending_end_of_a_mandate_warns_and_an_approved_one_stops_the_debit(office):
    assert "change_request_pending" not in list_codes(office, CreateBankFiles())
    action = ApproveChange(request_bank(office, ADA_IBAN, consent=""))
    assert "change_request_pending" in list_codes(office, CreateBankFiles())
    assert "mandate_ended" in list_codes(office, action)
    run(office, action)
    assert Run(office, 7, 10).texts("DbtrAcct/Id/IBAN") == [sepa_office.BEN_IBAN]


def test_an_older_table_names_the_approved_changes_that_it_undoes(office, tmp_path):
    table = tmp_path / "old.csv"
    table.write_text(TABLE, "utf-8")
    run(office, ApproveChange(request_bank(office)))
    assert "change_request_reverted" in list_codes(office, ImportMembers(table))
    table.write_text(table.read_text("utf-8").replace(ADA_IBAN, NEW_IBAN), "utf-8")
    assert "change_request_reverted" not in list_codes(office, ImportMembers(table))


def test_notice_into_an_invoiced_period_shows_the_correction(tmp_path):
    in_may = f"1;Ada Moser;AT6;Verbrauch;01.05.2026;31.05.2026;{ADA_IBAN};M-1;10.01.2026"
    office = sepa_office.build_office(tmp_path, f"{TABLE}\n{in_may}")
    sepa_office.close_month(office, 6)
    action = ApproveChange(run(office, RequestChange("m1", "notice", {"to": "2026-06-29"})))
    august = date(2026, 8, 3)
    assert "change_request_pending" in list_codes(office, ClosePeriod("2026-07"), august)
    assert "correction" in list_codes(office, action)
    run(office, action)
    assert [holding.point for holding in get_ada(office).holdings] == ["AT6"]
    assert list_stops(office, RequestChange("m1", "notice", {"to": "2026-07-31"})) == [""]
    # The refund needs an account, although the member has left.
    run(office, ApproveChange(request_bank(office, consent="")))
    assert get_ada(office).party.iban == NEW_IBAN


def test_notice_waits_for_the_end_of_a_contract(tmp_path):
    office = contract_market.new_market(tmp_path)
    contract_market.sign_contract(office, "Ada", 25, 10)
    today, ada = contract_market.FIRST, contract_market.person(office, "Ada")
    notice = RequestChange(ada.id, "notice", {"to": str(today + timedelta(days=40))})
    with pytest.raises(InputError, match="End the contract first"):
        run(office, ApproveChange(run(office, notice, today=today)), today=today)
    assert contract_market.person(office, "Ada") == ada


def test_a_replaced_e_mail_address_is_warned_for_a_month(office):
    set_email(office.folder, "m1", "old@example.org")
    run(
        office, ApproveChange(run(office, RequestChange("m1", "email", {"email": "n@example.org"})))
    )
    for days, recipients in ((30, ("n@example.org", "old@example.org")), (31, ("n@example.org",))):
        number = request_bank(office, today=TODAY + timedelta(days=days))
        assert find_request(office.folder, number).recipients == recipients
        run(office, WithdrawChange("m1", number))


def test_the_requests_of_one_day_are_limited(office):
    action = RequestChange("m1", "address", ADDRESS)
    for _ in range(DAILY_REQUESTS_MAX):
        run(office, WithdrawChange("m1", run(office, action)))
    assert list_stops(office, action) == ["too_many_requests"]
    run(office, action, today=TODAY + timedelta(days=1))


def test_one_choice_leaves_the_others_and_the_time_of_consent(office):
    agreed = run(office, SavePreferences("m1", agrees_to_totals=True)).totals_consent
    later = TODAY + timedelta(days=1)
    run(office, SavePreferences("m1", letters_by_email=False, agrees_to_totals=True), today=later)
    assert agreed.date() == TODAY
    expected = Preferences(letters_by_email=False, totals_consent=agreed)
    assert read_preferences(office.folder, "m1") == expected
    run(office, SavePreferences("m1", agrees_to_totals=False))
    assert read_preferences(office.folder, "m1") == Preferences(letters_by_email=False)


def test_export_and_erasure_reach_requests_and_choices(office):
    join(office, f"{TABLE}\n4;Eva Lang;AT4;Verbrauch;01.01.2027;;;;")
    run(office, RequestChange("m1", "address", ADDRESS))
    run(office, RejectChange(run(office, RequestChange("m4", "bank", {"iban": NEW_IBAN})), "Typo"))
    run(office, SavePreferences("m4", invoices_by_email=False))
    exported = export_member(office, read_people(office.folder)[3])
    assert [item["new"]["iban"] for item in exported["change_requests"]] == [NEW_IBAN]
    assert exported["preferences"]["invoices_by_email"] is False
    forget(office, "m4", unlock(office.folder / KEY))
    data = (office.folder / SELF_SERVICE_FILE).read_bytes().decode("latin-1")
    assert [text for text in (NEW_IBAN, "Typo", "invoices_by_email") if text in data] == []
    assert len(list_own_requests(office.folder, "m1")) == 1


def test_approval_in_a_market_keeps_the_plant_and_writes_nothing_to_the_ledger(tmp_path):
    office = Office.open(trading_invoices.start(tmp_path))
    today = trading_invoices.JANUARY
    action = ApproveChange(run(office, RequestChange("m2", "address", ADDRESS), today=today))
    update = action.plan(office, today).preview.edit.update
    assert (update.tasks, update.instructions) == ([], [])
    assert run(office, action, today=today).member.party.street == "Neuweg 7"
