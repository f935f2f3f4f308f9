"""Authenticator apps, backup codes, fresh sign-ins, and the office's requirement."""

import sqlite3
from contextlib import closing

import pytest
from tests.unit.apps.web.conftest import PASSWORD
from tests.unit.apps.web.logins.conftest import ACCESS, FACTORS

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials import second_factor_policy as policy
from gridpact.apps.web.credentials import second_factors as store
from gridpact.apps.web.credentials.accounts import Accounts, Role
from gridpact.apps.web.credentials.passkeys import Passkey, list_passkeys, save_passkey
from gridpact.apps.web.credentials.rate_limit import FIRST_PAUSE_S, FREE
from gridpact.apps.web.credentials.second_factor_policy import SECOND_STEP_S
from gridpact.apps.web.sign_in.auth import FRESH_S
from gridpact.apps.web.sign_in.second_factor import ENROLMENT_S
from gridpact.community.database.requests import select_requests

CODE, NEW = "/sign-in/code", "another password"


@pytest.fixture
def strict(browser):
    """Tina has an app, is signed in, and requires a second factor."""
    browser.sign_in("tina")
    browser.enrol("tina")
    browser.post(f"{ACCESS}/second-factor", required="yes")
    assert policy.is_second_factor_required(browser.accounts)
    return browser


def test_codes_match_the_example_of_rfc_6238():
    assert store.build_totp(b"12345678901234567890").generate(59) == b"287082"


def test_a_members_app_is_asked_for_and_each_code_works_once(browser):
    browser.sign_in("ada")
    assert browser.post(f"{FACTORS}/app", code="123456").status_code == 422
    assert not policy.has_second_factor(browser.accounts, browser.find("ada"))
    browser.enrol("ada")
    assert browser.sign_in("ada").url.path == CODE
    assert not browser.opens("/me")
    code = browser.read_code("ada")
    assert browser.post(CODE, code=code, back="/me/invoices").url.path == "/me/invoices"
    browser.sign_in("ada")
    assert browser.post(CODE, code=code).status_code == 422
    late = browser.read_code("ada")
    browser.now_s += 2 * store.STEP_S
    assert browser.post(CODE, code=late).status_code == 422
    browser.now_s += SECOND_STEP_S
    assert browser.post(CODE, code=browser.read_code("ada")).url.path == "/sign-in"


def test_wrong_codes_are_delayed_across_sign_ins(browser):
    browser.sign_in("ada")
    browser.enrol("ada")
    for _ in range(FREE):
        browser.sign_in("ada")
        assert browser.post(CODE, code="²").status_code == 422
    assert browser.post(CODE, code=browser.read_code("ada")).status_code == 429
    browser.now_s += FIRST_PAUSE_S
    assert browser.post(CODE, code=browser.read_code("ada")).url.path == "/me"


def test_a_backup_code_works_once_for_its_owner_and_lets_a_new_phone_in(strict):
    strict.sign_in("ada")
    first, second, *_ = strict.enrol("ada")
    strict.sign_in("tina")
    assert strict.post(CODE, code=first).status_code == 422
    strict.sign_in("ada")
    assert strict.post(CODE, code=first.lower().replace("-", " ")).url.path == "/me"
    strict.sign_in("ada")
    assert strict.post(CODE, code=first).status_code == 422
    strict.post(CODE, code=second)
    lost = strict.secrets["ada"]
    strict.enrol("ada")
    assert store.read_secret(strict.accounts, strict.find("ada")) == strict.secrets["ada"] != lost
    strict.post(f"{FACTORS}/app/remove")
    assert store.count_backup_codes(strict.accounts, strict.find("ada")) == 0
    assert strict.sign_in("ada").url.path == "/me"


def test_an_old_session_signs_in_again_before_it_changes_credentials(browser):
    browser.sign_in("tina")
    browser.now_s += FRESH_S + 1
    page = browser.get(ACCESS)
    assert (page.url.path, page.url.params["back"]) == ("/sign-in", ACCESS)
    browser.now_s += ENROLMENT_S
    browser.post("/account/password", current=PASSWORD, password=NEW)
    for path in (ACCESS, "/account/passkey/options", f"{FACTORS}/app"):
        assert browser.post(path, name="eve", role="operator").url.path == "/sign-in"
    assert browser.find("eve") is None
    assert browser.sign_in("tina", NEW, back=ACCESS).url.path == ACCESS


def test_only_a_user_who_has_shown_a_factor_can_require_one(browser):
    browser.sign_in("tina")
    for _ in ("without a factor", "with a passkey that this session has not used"):
        assert browser.post(f"{ACCESS}/second-factor", required="yes").status_code == 422
        save_passkey(browser.accounts.file, Passkey(b"1", browser.find("tina").id, b"", 0))
    assert not policy.is_second_factor_required(browser.accounts)


def test_the_last_required_factor_stays(strict):
    assert strict.post(f"{FACTORS}/app/remove").status_code == 422
    save_passkey(strict.accounts.file, Passkey(b"1", strict.find("tina").id, b"", 0))
    assert strict.post(f"{FACTORS}/app/remove").status_code == 200
    assert strict.post("/account/passkey/remove").status_code == 422
    assert strict.opens("/office")


def test_a_user_without_a_factor_is_led_to_enrol(strict):
    strict.change("olga", role="operator", member="m2")
    assert strict.sign_in("olga").url.path == FACTORS
    for path in ("/office", "/record/history", "/network/proposals/new"):
        assert not strict.opens(path)
    assert strict.opens("/me")
    assert strict.get("/documents/2026-0001.pdf").status_code == 404  # another member's
    strict.enrol("olga")
    assert strict.opens("/office")
    assert strict.get("/documents/2026-0001.pdf").status_code == 200


def test_an_older_session_neither_opens_the_office_nor_adds_a_factor(strict):
    save_passkey(strict.accounts.file, Passkey(b"1", strict.find("olga").id, b"", 0))
    for name in ("tina", "olga"):
        strict.resume(strict.accounts.begin_session(strict.find(name), strict.now_s))
        for path in ("/office", "/account", FACTORS):
            assert strict.get(path).url.path == "/sign-in"
        assert strict.post("/account/passkey/options").url.path == "/sign-in"
        assert strict.sign_in(name).url.path == CODE


def test_a_reset_link_does_not_get_past_the_factor(strict):
    accounts, olga = strict.accounts, strict.find("olga")
    link = f"/invitation/{passwords.begin_reset(accounts, olga, strict.now_s)}"
    assert strict.post(link, password=NEW).status_code == 404
    save_passkey(accounts.file, Passkey(b"1", olga.id, b"", 0))
    for account in (olga, strict.find("tina")):
        link = f"/invitation/{passwords.begin_reset(accounts, account, strict.now_s)}"
        assert strict.post(link, password=NEW).url.path == CODE
        assert not strict.opens("/office")
    assert list_passkeys(accounts.file, olga.id)


def test_a_colleagues_invitation_leads_back_in_and_is_in_the_history(strict):
    strict.sign_in("olga")
    strict.enrol("olga")
    page = strict.post(ACCESS, name="tina", role="operator")
    latest = select_requests(strict.folder)[0]
    assert (latest.author, latest.action, latest.state) == ("olga", "change_access", "done")
    token = page.text.partition("/invitation/")[2].partition("<")[0]
    assert strict.post(f"/invitation/{token}", password=NEW).url.path == FACTORS
    strict.enrol("tina")
    strict.post(f"{ACCESS}/second-factor")
    assert not policy.is_second_factor_required(strict.accounts)


def test_a_file_of_an_earlier_release_keeps_its_sessions(tmp_path):
    with closing(Accounts(tmp_path / "a")) as accounts:
        token = accounts.begin_session(accounts.guest("o", Role.OPERATOR, ""), 5)
    with closing(sqlite3.connect(tmp_path / "a")) as db:
        query = "SELECT type, name FROM sqlite_schema WHERE sql NOT NULL ORDER BY type DESC"
        for kind, name in db.execute(query).fetchall():
            if name not in {"accounts", "tokens", "passkeys"}:
                db.execute(f"DROP {kind} {name}")
    with closing(Accounts(tmp_path / "a")) as accounts:
        assert accounts.find_session(token, 5)[1:] == (5, False)
        assert accounts.list_states(5)[0].signed_in_s is None
