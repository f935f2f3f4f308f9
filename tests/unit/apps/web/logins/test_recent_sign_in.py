"""An old session can neither store a new member's IBAN nor see a new recovery code."""

import pytest
from lxml import html
from tests.support.community_folder import BEN, KEY
from tests.support.sepa_office import NEW_IBAN
from tests.support.web_forms import read_form, submit
from tests.support.wizard_client import PASSWORD as SETUP_PASSWORD
from tests.support.wizard_client import SECRETS, answer, serve
from tests.unit.apps.web.conftest import PASSWORD
from tests.unit.apps.web.office_client import ended, send_files

from gridpact.apps.web.setup.wizard import Wizard
from gridpact.apps.web.sign_in.auth import FRESH_S
from gridpact.community.actions.backups import office_key
from gridpact.community.members.applications import set_accepting
from gridpact.community.members.directory import read_people

NEW_MEMBER, SETUP_CODE, RECOVER = (
    "/office/members/new",
    "/setup/recovery-code",
    "/office/unlock/recover",
)
TENANT = {"name": "Ben Kern", "point-0": BEN, "from-0": "2027-01-01", "iban": NEW_IBAN}


@pytest.fixture
def office(browser):
    """Return a client whose sign-in is too old."""
    browser.client.headers["accept-language"] = "en"
    browser.sign_in("tina")
    browser.now_s += FRESH_S + 1
    return browser.client


@pytest.fixture
def founder(tmp_path):
    """Return a client that has created a community, and whose sign-in is too old by now."""
    wizard = Wizard(tmp_path / "new")
    with serve(wizard) as client:
        page = answer(client, client.get(wizard.link), {"name": "Sonne"}, {}, {}, {}, SECRETS)
        client.code = read_code(submit(client, page, "Create community"))
        client.folder, (site,) = wizard.folder, client.sites
        token = site.accounts.begin_session(
            site.accounts.find_named("office"), site.now_s() - FRESH_S - 1
        )
        next(cookie for cookie in client.cookies.jar if cookie.name == "session").value = token
        yield client


def read_code(page):
    return html.fromstring(page.text).findtext(".//pre[@class='recovery-code']")


def list_ibans(folder):
    return [person.member.party.iban for person in read_people(folder)]


def add_member(client, page, fields):
    """Send a member form as if its preview were confirmed."""
    (form,) = (form for form in html.fromstring(page.text).forms if "iban" in form.inputs)
    data = dict(form.form_values()) | fields | {"step": "confirm"}
    return ended(client, client.post(form.action, data=data))


def sign_in_again(client, page, name="tina", password=PASSWORD):
    assert page.url.path == "/sign-in"
    return submit(client, page, "Sign in", name=name, password=password)


@pytest.mark.parametrize("path", [NEW_MEMBER, "/office/members/applications/1"])
def test_a_new_members_iban_waits_for_the_sign_in(browser, office, path):
    set_accepting(browser.folder, is_on=True)
    applicant = TENANT | {
        "consumption": BEN,
        "street": "Weg 2",
        "postcode": "4020",
        "town": "Linz",
        "email": "ben@example.org",
    }
    submit(office, office.get("/apply"), "Send application", **applicant)
    page = add_member(office, office.get(path), TENANT)
    assert NEW_IBAN not in list_ibans(browser.folder)
    add_member(office, sign_in_again(office, page), {})  # The form has kept its text.
    assert NEW_IBAN in list_ibans(browser.folder)


def test_a_new_member_without_an_iban_needs_no_sign_in(browser, office):
    add_member(office, office.get(NEW_MEMBER), TENANT | {"iban": ""})
    assert read_people(browser.folder)[-1].member.name == TENANT["name"]


def test_a_table_with_a_new_members_iban_waits_for_the_sign_in(browser, office, tmp_path):
    table = tmp_path / "members.csv"
    rows = [
        f"{person.member.name};{person.member.points[0].point};"
        for person in read_people(browser.folder)
    ]
    table.write_text(
        "\n".join(["Name;Zählpunkt;IBAN", *rows, f"Ben Kern;{BEN};{NEW_IBAN}"]), "utf-8"
    )
    page = submit(office, send_files(office, "/office/members", table), "Import the table")
    assert NEW_IBAN not in list_ibans(browser.folder)
    submit(office, sign_in_again(office, page), "Import the table")
    assert NEW_IBAN in list_ibans(browser.folder)


def test_a_slow_first_setup_needs_no_sign_in(founder):
    assert founder.post(SETUP_CODE).url.path == "/setup/copy"
    add_member(founder, founder.get(NEW_MEMBER), TENANT)
    assert list_ibans(founder.folder) == [NEW_IBAN]


def test_the_founders_form_keeps_its_text_after_the_setup(founder):
    founder.post(SETUP_CODE)
    founder.post("/setup/finish")
    page = add_member(founder, founder.get(NEW_MEMBER), TENANT)
    assert list_ibans(founder.folder) == []
    page = sign_in_again(founder, page, "office", SETUP_PASSWORD)
    assert read_form(page, "Continue")[1]["iban"] == [NEW_IBAN]


def test_an_unfinished_setup_is_no_exception_once_there_are_readings(browser, office):
    browser.site.setup.next_path = "/setup/members"
    assert add_member(office, office.get(NEW_MEMBER), TENANT).url.path == "/sign-in"
    assert NEW_IBAN not in list_ibans(browser.folder)


def test_the_first_recovery_code_waits_for_the_sign_in(founder):
    assert founder.get(RECOVER).url.path == "/sign-in"
    page = founder.post("/setup/finish")
    assert f'href="{SETUP_CODE}"' in founder.get("/office").text
    page = sign_in_again(founder, page, "office", SETUP_PASSWORD)
    assert (page.url.path, read_code(page)) == (SETUP_CODE, founder.code)


def test_a_replaced_recovery_code_waits_for_the_sign_in(browser, office):
    old, passphrase = office_key.new_code(browser.folder / KEY, None), "a new passphrase"
    pages = [
        browser.post(RECOVER, code=old, passphrase=passphrase, passphrase_again=passphrase),
        browser.post(RECOVER),  # A rejected form is shown again.
        browser.get(SETUP_CODE),
    ]
    assert {page.url.path for page in pages} == {"/sign-in"}
    assert f'href="{RECOVER}"' in browser.get("/office").text
    page = sign_in_again(office, pages[0])
    assert office_key.decrypt_with_recovery_code(browser.folder, read_code(page))
    browser.now_s += FRESH_S + 1  # Writing it down may take long.
    assert f'href="{RECOVER}"' not in submit(office, page, "Continue").text
