"""The checklist's states, its to-do entry, and the legal pages."""

from contextlib import closing
from datetime import UTC, datetime, timedelta
from shutil import copytree, ignore_patterns

import pytest
from tests.support import contract_market
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import NAMES, join, sign_in
from tests.unit.apps.web.launch.conftest import list_done, list_marks
from tests.unit.apps.web.members.conftest import change_settings, list_invalid_fields, submit
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.public.legal import COOKIES
from gridpact.community.actions.backups.schedule import Schedule, run_backup, save_schedule
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.invoicing.tax_profile import load_shipped_profiles
from gridpact.community.settings import example

LINK = 'href="/office/launch"'
LEGAL = "/office/launch/legal"


def test_states_follow_the_folder_and_the_accounts(own, office, tmp_path):
    assert list_done(office) == set()
    assert LINK not in office.get("/office").text
    change_settings(own, 'server = ""', 'server = "127.0.0.1"')
    office.post(LEGAL, data={"representatives": "Ada Moser"})
    site = office.app.state.site
    join(site.accounts, "first", Role.OPERATOR)
    site.accounts.invite("second", Role.OPERATOR, "", site.now_s())
    schedule = Schedule(str(tmp_path / "backups"), is_daily=True)
    save_schedule(own, schedule)
    now = datetime.fromtimestamp(site.now_s(), UTC)
    run_backup(own, schedule, now - timedelta(3))
    assert list_done(office) == {"mail", "legal"}
    run_backup(own, schedule, now)
    office.post(LEGAL, data={"hosting": "Our own computer"})
    join(site.accounts, "second", Role.OPERATOR)
    change_settings(own, 'user = ""', 'user = "has no password"')
    assert list_done(office) == {"backups", "privacy", "office"}


def test_the_to_do_entry_comes_with_the_first_invoices_and_can_be_dismissed(folder, tmp_path):
    with clicking(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.*"))) as office:
        assert list_done(office) == {"invoices"}
        assert office.get("/office").text.count(LINK) == 1
        page = submit(office, office.get("/office/launch"), "Stop reminding me")
        assert LINK not in office.get("/office").text
        submit(office, page, "Remind me again")
        assert LINK in office.get("/office").text


def test_the_offices_texts_are_public_and_stay_text(office):
    fields = ("representatives", "register", "phone", "hosting", "notice_text", "privacy_text")
    values = {name: f"<b>{name}</b>" for name in fields}
    rejected = office.post(LEGAL, data=values | {"email": "nobody", "phone": "1\n2"})
    assert list_invalid_fields(rejected) == ["email", "phone"]
    assert "representatives" not in office.get("/legal").text
    office.post(LEGAL, data=values)
    office.cookies.clear()
    text = words_of(office.get("/legal")) + words_of(office.get("/privacy"))
    assert all(value in text for value in (*values.values(), "Hauptplatz 1", "office@example.org"))
    assert "12 345/6789" not in text  # the tax number is nobody's business


@pytest.mark.parametrize(
    ("country", "present", "absent"),
    [
        ("AT", ("GDPR", "dsb.gv.at", "7 years", "mandate"), ("federal state",)),
        ("DE", ("GDPR", "federal state", "8 years"), ("dsb.gv.at",)),
        ("CH", ("edoeb", "10 years"), ("GDPR", "mandate")),
    ],
)
def test_the_privacy_page_follows_the_country(tmp_path, country, present, absent):
    settings = example("Sonnfeld", "Europe/Vienna", "de", load_shipped_profiles()[country])
    create_community(tmp_path / "c", settings, Founding(), None)
    with clicking(tmp_path / "c") as office:
        page = office.get("/privacy")
    assert [word for word in (*present, *absent) if word in words_of(page)] == list(present)
    assert not {"trading", "contracts", "validators"} & set(list_marks(page, "topic"))


def test_the_privacy_page_of_an_organiser_names_the_partners(tmp_path):
    site = open_site(contract_market.new_market(tmp_path).folder)
    with closing(site.accounts), connect(site) as client:
        assert list_marks(client.get("/privacy"), "topic").count("contracts") == 2


def test_the_privacy_page_lists_the_cookies_that_are_set(visitor):
    sign_in(visitor, NAMES["m1"])
    visitor.get("/language/de", follow_redirects=False)
    assert set(visitor.cookies) | {"toast"} == set(COOKIES)
