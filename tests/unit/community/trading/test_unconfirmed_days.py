"""The office under a witness: its key, the days that wait, and their billing once they need not."""

import asyncio
import json
import shutil
from datetime import date
from unittest.mock import patch

import pytest
from tests.support.community_folder import ADA, SUN, day_file, new_office, take
from tests.support.consortium import share_one_ledger
from tests.support.node_runs import count_verdicts
from tests.support.questions import apply_after_stop
from tests.support.trading_community import day, run
from tests.support.trading_invoices import TABLE, close_december, list_documents, write_day
from tests.support.witnessed_office import WITNESS, Witnessed, found_witnessed
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of
from tests.unit.community.governance.test_fees import configure

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.office.readings.watcher import InboxWatcher
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.monthly_run.approval import ApproveRun
from gridpact.community.database.connection import write_database
from gridpact.community.database.pseudonyms import Pseudonyms, save_pseudonyms
from gridpact.community.members.terms import point_id
from gridpact.community.office import KEY, Office
from gridpact.community.views.billing.monthly_run import list_open_periods
from gridpact.community.views.billing.periods import State
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import InputError
from gridpact.core.model import Verdict
from gridpact.ledger.days.checks import Reason
from gridpact.ledger.rules.witness import WITNESS_KEY, WitnessKey
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import unlock

NOVEMBER, UNCONFIRMED = "2026-11", {"readings_unconfirmed"}


@pytest.fixture(autouse=True, scope="module")
def no_pdfs():
    with patch("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF"):
        yield


@pytest.fixture(scope="module")
def stages(tmp_path_factory):
    """Folders with 28 November shared and the next three days traded, at three moments."""
    imported = tmp_path_factory.mktemp("imported")
    table = TABLE.replace(";bis;", ";von;bis;").replace(";01.12.", ";28.11.2026;01.12.")
    partners = found_witnessed(imported, "--term", "correction_days=20", table=table)
    configure(partners.office, {("sharing_from",): day(28)})
    partners.trade(32)
    run("community", "import", partners.office, *(write_day(imported, n) for n in range(28, 32)))
    final = shutil.copytree(imported, tmp_path_factory.mktemp("final") / "all", symlinks=True)
    Witnessed(final).confirm(29, 30, 31)
    Witnessed(final).catch_up(35, 1)
    closed = shutil.copytree(final, tmp_path_factory.mktemp("closed") / "all", symlinks=True)
    Witnessed(closed).confirm(28)
    run("community", "close", Witnessed(closed).office, NOVEMBER)
    return imported, final, closed


@pytest.fixture
def imported(stages, tmp_path):
    """The witness has confirmed nothing."""
    return Witnessed(shutil.copytree(stages[0], tmp_path / "all", symlinks=True))


@pytest.fixture
def final(stages, tmp_path):
    """The traded days are confirmed and final, and the shared day waits."""
    return Witnessed(shutil.copytree(stages[1], tmp_path / "all", symlinks=True))


@pytest.fixture
def invoiced(stages, tmp_path):
    """November is closed."""
    return Witnessed(shutil.copytree(stages[2], tmp_path / "all", symlinks=True))


def find_stop(folder, action, today=date(2027, 1, 3)):
    """Return the codes and the text of an action's stop."""
    with pytest.raises(InputError) as caught:
        action.plan(Office.open(folder), today)
    return {problem.code for problem in caught.value.problems}, str(caught.value)


def read_state(folder):
    return list_open_periods(CommunitySource(folder).read(), day(35))[NOVEMBER]


def open_witness_key(office, folder):
    return unlock(folder / DUTY_KEY).open(office.value(WITNESS_KEY, WitnessKey).box)


def let_server_work(folder):
    site = open_site(folder, unlock(folder / KEY))
    asyncio.run(InboxWatcher(site.folder.community).bill_final_days())
    site.accounts.close()


def import_day(partners, number, sun=1.5):
    path = write_day(partners.office.parent, number, sun)
    return json.loads(run("community", "import", partners.office, path, "--json"))


def test_each_new_witness_gets_the_secret_from_a_write_the_node_or_the_server(imported):
    secret = imported.open().pseudonyms.secret
    assert secret
    assert open_witness_key(imported.open(), imported.witness) == secret
    imported.adopt("--witness", "validator-4")
    imported.trade(32, 1)
    assert open_witness_key(imported.open(), imported.folders["validator-4"]) == secret
    with write_database(imported.office) as db:
        save_pseudonyms(db, Pseudonyms())  # as in a community that has admitted its partners later
    imported.adopt("--witness", WITNESS)
    let_server_work(imported.office)
    assert open_witness_key(imported.open(), imported.witness) == b""


def test_a_moved_community_gives_its_secret_and_corrects_only_confirmed_days(tmp_path):
    table = f"Name;Zählpunkt;Richtung;von\nAda;{ADA};Verbrauch;30.06.2025\n"
    office = new_office(tmp_path, f"{table}Sun;{SUN};Erzeugung;30.06.2025\n")
    take(office, day_file(tmp_path, date(2025, 6, 30)))
    close(office, "2025-06", unlock(office.folder / KEY), date(2025, 7, 2))
    options = "--local-validators", 4, "--market", "auction", "--witness", WITNESS
    run("community", "move", office.folder, *options)
    share_one_ledger(office.folder)
    run("community", "move", office.folder)
    partners = Witnessed(tmp_path)
    office = partners.open()
    secret = open_witness_key(office, partners.witness)
    digest = Pseudonyms(secret).hide(point_id(ADA)).removeprefix("point-")
    assert office.entries.memberships["m1"].participations[0].meter == f"point-000000-{digest}"
    configure(office.folder, {("prices", "shared"): {date(2025, 6, 1): 15}})
    partners.adopt("--prices")
    assert find_stop(office.folder, CorrectPeriod("2025-06", ["prices"]))[0] == UNCONFIRMED


def test_the_stop_the_status_and_the_pages_name_the_point_that_differs(imported):
    imported.confirm(28, 29)
    imported.confirm(30, differing={"m2": Reason.DIFFERENT})
    codes, text = find_stop(imported.office, ClosePeriod(NOVEMBER))
    assert codes == UNCONFIRMED
    assert ADA not in text  # It is confirmed in November, and December does not matter yet.
    assert "approval approve FOLDER 2026-11-30" in text
    assert read_state(imported.office) is State.UNCONFIRMED
    texts = [text, run("community", "status", imported.office)]
    with clicking(imported.office, today=day(32)) as client:
        texts += (words_of(client.get(f"/office{path}")) for path in ("/readings", "/closing", ""))
    assert [f"Sun GmbH ({SUN})" in text for text in texts] == [True] * 5


def test_a_shared_day_is_invoiced_once_it_is_released(final):
    assert find_stop(final.office, ApproveRun(NOVEMBER))[0] == UNCONFIRMED
    assert call("community", "close", final.office, NOVEMBER).code != 0
    assert day(28) not in final.open().open_days()
    final.release(28)
    assert read_state(final.office) is State.READY
    drafts = ApproveRun(NOVEMBER).plan(final.open(), day(35)).preview.documents
    run("community", "close", final.office, NOVEMBER)
    (invoice,) = list_documents(final.office, "m1")
    assert invoice.lines == drafts[0].lines
    assert invoice.days[0].day == day(28)
    assert Verdict.READINGS_UNCONFIRMED not in count_verdicts(final.office)


@pytest.mark.parametrize("number", [28, 29], ids=["shared", "traded"])
def test_a_correction_waits_keeps_its_day_open_and_is_billed_after_all(invoiced, number):
    bills = dict(invoiced.open().entries.bills)
    result = import_day(invoiced, number, sun=0.5)
    assert result["corrections"]
    assert "awaits_witness" in {finding["code"] for finding in result["findings"]}
    assert import_day(invoiced, 31)["corrections"] == []
    run("community", "members", invoiced.office, invoiced.office.parent / "members.csv")
    let_server_work(invoiced.office)
    # This would end November's days, whose time for corrections is over by then.
    close(invoiced.open(), NOVEMBER, unlock(invoiced.office / KEY), day(60))
    assert day(number) in invoiced.open().open_days()
    assert invoiced.open().entries.bills == bills
    assert find_stop(invoiced.office, ClosePeriod("2026-12"))[0] == UNCONFIRMED
    invoiced.confirm(number)
    close_december(invoiced.office)
    credit_note = list_documents(invoiced.office, "m2")[-1]
    assert any(line.first_day == day(number) and line.net_cents < 0 for line in credit_note.lines)
    assert day(number) not in invoiced.open().open_days()
    assert Verdict.READINGS_UNCONFIRMED not in count_verdicts(invoiced.office)


def test_the_server_bills_a_correction_once_it_is_confirmed(invoiced):
    import_day(invoiced, 29, sun=0.5)
    invoiced.confirm(29)
    let_server_work(invoiced.office)
    assert not invoiced.open().entries.is_unsettled(day(29))


def test_close_warns_of_a_difference_on_a_billed_day(invoiced):
    def list_codes():
        plan = ClosePeriod("2026-12").plan(invoiced.open(), date(2027, 1, 3))
        return {finding.code for finding in plan.findings}

    invoiced.confirm(29, differing={"m1": Reason.DIFFERENT})
    assert "billed_readings_differ" in list_codes()
    assert f"Ada Moser ({ADA})" in run("community", "status", invoiced.office)
    invoiced.release(29)
    assert {code for code in list_codes() if code.endswith("_differ")} == {
        "released_readings_differ"
    }


def test_such_a_difference_stops_the_documents(invoiced):
    invoiced.confirm(29, differing={"m1": Reason.DIFFERENT})
    import_day(invoiced, 31)
    invoiced.confirm(31)
    invoiced.catch_up(62)
    apply_after_stop(invoiced.office, ClosePeriod("2026-12"), "billed_readings_differ")
