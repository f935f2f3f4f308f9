"""The setup's path for a community that comes from another program."""

from datetime import date

import pytest
from tests.support.community_folder import ADA, new_office
from tests.support.web_forms import read_errors, submit
from tests.support.wizard_client import SECRETS, answer, serve
from tests.unit.apps.web.office_client import clicking

from gridpact.apps.web.office.launch.switching import list_switch_steps
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.text.translation import Translator

pytestmark = pytest.mark.usefixtures("quick_keys")


def test_the_setup_asks_for_the_first_billed_day_and_leads_to_the_trial_month(tmp_path):
    wizard = Wizard(tmp_path / "c")
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne", "switches": "on"}, {})
        for wrong in ("", "2026-07-15"):
            rejected = submit(client, page, "Continue", first_billed_day=wrong)
            assert list(read_errors(rejected)) == ["first_billed_day"]
        page = answer(client, page, {"first_billed_day": "2026-07-01"}, {}, SECRETS)
        answer(client, submit(client, page, "Create community"), {})
        page = client.get("/setup/members")
        assert 'href="/office/closing/2026-06/compare"' in page.text
        assert 'href="/office/launch/switch"' in submit(client, page, "Finish setup").text
        assert 'data-step="mandates"' in client.get("/office/launch/switch").text
        page = client.get("/office/settings/payments")
        rejected = submit(client, page, "Save", first_billed_day="2026-08-02")
        assert list(read_errors(rejected)) == ["first_billed_day"]
    assert Office.open(wizard.folder).settings.first_billed_day == date(2026, 7, 1)


def test_a_new_market_shares_the_days_from_the_trial_month_on(tmp_path):
    wizard = Wizard(tmp_path / "c")
    wizard.values |= {"model": "trading", "switches": "on", "first_billed_day": "2026-07-01"}
    assert wizard.read_answers(Translator("en"))["sharing_from"] == date(2026, 6, 1)


@pytest.mark.parametrize(("last_used", "is_done"), [("", False), ("15.06.2026", True)])
def test_an_old_mandate_needs_its_last_use(tmp_path, last_used, is_done):
    head = "Name;Zählpunkt;IBAN;Mandatsdatum;Letzte Lastschrift"
    office = new_office(tmp_path, f"{head}\nAda;{ADA};AT483200000012345864;01.02.2022;{last_used}")
    path = office.folder / SETTINGS
    path.write_text(f"first_billed_day = 2026-07-01\n{path.read_text('utf-8')}", "utf-8")
    steps = list_switch_steps(CommunitySource(office.folder).read(), date(2026, 7, 3))
    done = {step.key for step in steps if step.is_done}
    assert done == {"day", "members"} | ({"mandates"} if is_done else set())
    assert steps[2].detail.parameters.get("names") == (None if is_done else "Ada")


def test_a_new_fee_begins_on_the_first_billed_day(tmp_path):
    office = new_office(tmp_path)
    path = office.folder / SETTINGS
    path.write_text(f"first_billed_day = 2026-07-01\n{path.read_text('utf-8')}", "utf-8")
    with clicking(office.folder) as client:
        assert 'value="2026-07-01"' in client.get("/office/settings/prices/fees").text
