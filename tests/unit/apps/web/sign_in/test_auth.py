"""Invitations, passwords, sessions and rejected sign-ins."""

import pytest
from tests.unit.apps.web.conftest import NAMES, PASSWORD, sign_in

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import INVITED_S, SIGNED_IN_S, Accounts, Role
from gridpact.apps.web.credentials.rate_limit import (
    FIRST_PAUSE_S,
    FREE,
    FREE_OF_ADDRESS,
    LONGEST_PAUSE_S,
    RateLimiter,
    RateLimitError,
)
from gridpact.core.errors import InputError


@pytest.fixture
def accounts(tmp_path):
    store = Accounts(tmp_path / "accounts.sqlite")
    yield store
    store.close()


def test_an_invitation_works_once_and_expires(accounts):
    token = accounts.invite("ada", Role.MEMBER, "m1", 0)
    assert passwords.accept(accounts, token, PASSWORD, INVITED_S + 1) is None
    assert passwords.accept(accounts, token, PASSWORD, INVITED_S).member == "m1"
    assert passwords.accept(accounts, token, PASSWORD, 0) is None


def test_another_invitation_ends_the_first(accounts):
    first = accounts.invite("ada", Role.MEMBER, "m1", 0)
    accounts.invite("Ada", Role.MEMBER, "m1", 0)
    assert passwords.find_invited(accounts, first, 0) is None
    assert len(accounts.list_all()) == 1


@pytest.mark.parametrize("password", ["short", "x" * 201])
def test_a_rejected_password_keeps_the_invitation_valid(accounts, password):
    token = accounts.invite("ada", Role.MEMBER, "m1", 0)
    with pytest.raises(InputError, match="use 10 to 200"):
        passwords.accept(accounts, token, password, 0)
    assert passwords.find_invited(accounts, token, 0) is not None


def test_sessions_end(accounts):
    account = passwords.accept(accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), PASSWORD, 0)
    first, second = (accounts.begin_session(account, 0) for _ in range(2))
    accounts.end_session(first)
    assert accounts.session(first, 0) is None
    assert accounts.session(second, SIGNED_IN_S) == account
    assert accounts.session(second, SIGNED_IN_S + 1) is None


def test_the_database_holds_no_usable_session_token(accounts, tmp_path):
    account = passwords.accept(accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), PASSWORD, 0)
    token = accounts.begin_session(account, 0)
    content = (tmp_path / "accounts.sqlite").read_bytes()
    assert token.encode() not in content
    assert PASSWORD.encode() not in content


def test_an_invited_person_chooses_a_password_and_is_signed_in(visitor, site):
    token = site.accounts.invite("eva@example.org", Role.MEMBER, "m1", site.now_s())
    assert "eva@example.org" in visitor.get(f"/invitation/{token}").text
    short = visitor.post(f"/invitation/{token}", data={"password": "short"})
    assert short.status_code == 422
    answer = visitor.post(f"/invitation/{token}", data={"password": PASSWORD})
    assert "Ada Moser" in answer.text
    assert visitor.get(f"/invitation/{token}").status_code == 404


def test_signing_out(ada):
    old = ada.cookies["session"]
    ada.post("/sign-out")
    ada.cookies["session"] = old  # sent again, it opens nothing
    assert ada.get("/me", follow_redirects=False).status_code == 303


def test_signing_out_everywhere(ada, site):
    account = next(user for user in site.accounts.list_all() if user.name == NAMES["m1"])
    elsewhere = site.accounts.begin_session(account, site.now_s())
    known = ada.cookies["browser"]
    assert NAMES["m1"] in ada.get("/account").text
    assert ada.post("/account/sign-out").status_code == 200
    for token in (elsewhere, ada.cookies.get("session", "")):
        assert site.accounts.session(token, site.now_s()) is None
    assert not site.accounts.knows_browser(known, NAMES["m1"], site.now_s())


def test_only_a_sessions_own_token_opens_pages(visitor, site):
    invitation = site.accounts.invite("new", Role.MEMBER, "m1", site.now_s())
    for token in (invitation, sign_in(visitor, NAMES["m1"]).cookies["browser"], "x", "\x00", ""):
        visitor.cookies.clear()
        visitor.headers["cookie"] = f"session={token}"
        assert visitor.get("/me", follow_redirects=False).status_code == 303


def test_wrong_passwords_of_others_do_not_lock_a_member_out(visitor, site):
    """In a browser where somebody has signed in before, only its own tries count."""
    own = sign_in(visitor, NAMES["m2"]).cookies["browser"]
    visitor.cookies.clear()
    assert sign_in(visitor, NAMES["m2"], "wrong password").status_code == 403
    for _ in range(FREE - 1):
        site.password_limiter.begin(NAMES["m2"], "192.0.2.7", site.now_s())
    assert sign_in(visitor, NAMES["m2"]).status_code == 429
    visitor.cookies["browser"] = own
    assert sign_in(visitor, NAMES["m1"], "wrong password").status_code == 403
    assert sign_in(visitor, f" {NAMES['m2'].upper()}").status_code == 303
    for _ in range(FREE):
        site.password_limiter.begin(own, "", site.now_s())
    assert sign_in(visitor, NAMES["m2"]).status_code == 429
    site.password_limiter.succeed(NAMES["m2"], "")  # for the tests that come later


def test_pauses_grow_to_an_hour():
    limiter, now_s, waits = RateLimiter(), 0, []
    for _ in range(20):
        try:
            limiter.begin("ada", "", now_s)
        except RateLimitError as error:
            waits.append(error.wait_s)
            now_s += error.wait_s
            limiter.begin("ada", "", now_s)
    assert waits[:3] == [60, 120, 240]
    assert max(waits) == waits[-1] == LONGEST_PAUSE_S


def test_a_clock_that_was_set_back_makes_no_pause_longer():
    limiter = RateLimiter()
    limiter.begin("ada", "", 7200)
    limiter.begin("ada", "", 3600)
    for _ in range(FREE - 2):
        limiter.begin("ada", "", 7200)
    for now_s in (3600, 3600 + FIRST_PAUSE_S - 1):
        with pytest.raises(RateLimitError, match=f"in {3600 + FIRST_PAUSE_S - now_s} s"):
            limiter.begin("ada", "", now_s)
    limiter.begin("ada", "", 3600 + FIRST_PAUSE_S)


@pytest.mark.parametrize(
    ("same", "other"),
    [("192.0.2.7", "192.0.2.8"), ("2001:db8:0:1::1", "2001:db8:0:2::1"), ("unknown", "")],
)
def test_many_names_from_one_address_have_to_wait(same, other):
    limiter = RateLimiter()
    for place in range(FREE_OF_ADDRESS):
        limiter.begin(f"name {place}", same, 0)
    near = f"{same}:2" if ":" in same else same
    with pytest.raises(RateLimitError):
        limiter.begin("ada", near.replace("::1:2", "::2"), 0)
    limiter.succeed("name 0", same)
    limiter.begin("ada", same, 0)
    limiter.begin("ada", other, 0)


def test_cross_site_forms_are_rejected(ada):
    foreign = {"origin": "https://example.org"}
    assert ada.post("/sign-out", headers=foreign).status_code == 403
    assert ada.get("/me").status_code == 200


def test_a_link_leads_back_but_never_to_another_site(visitor):
    for back, where in (("/me?day=2026-11-03", "/me?day=2026-11-03"), ("//example.org", "/")):
        form = {"name": NAMES["m1"], "password": PASSWORD, "back": back}
        answer = visitor.post("/sign-in", data=form, follow_redirects=False)
        assert answer.headers["location"] == where


def test_a_sign_in_name_matches_in_any_case_and_unicode_form(accounts):
    token = accounts.invite("Clara Öller", Role.MEMBER, "m1", 0)
    clara = passwords.accept(accounts, token, PASSWORD, 0)
    for name in ("clara öller", " CLARA ÖLLER ", "clara o\N{COMBINING DIAERESIS}ller"):
        assert passwords.authenticate(accounts, name, PASSWORD) == clara
        with pytest.raises(InputError):
            accounts.invite(name, Role.OPERATOR, "", 0)
    assert passwords.authenticate(accounts, "clara oller", PASSWORD) is None
    assert accounts.list_all() == [clara]


def test_older_accounts_that_differ_in_case_only_keep_their_names(accounts):
    names = ("Öller", "öller", "O\N{COMBINING DIAERESIS}ller", "Strauß", "Strauss")
    older = [accounts.guest(name, Role.OPERATOR, "") for name in names]
    assert [accounts.find_named(name.replace("r", "R")) for name in names] == older
