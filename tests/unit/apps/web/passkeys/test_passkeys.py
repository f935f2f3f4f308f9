"""Invalid passkey responses; `tests/services` tests valid ones in a browser."""

import json
from base64 import urlsafe_b64encode

import pytest
from tests.unit.apps.web.conftest import PASSWORD

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Accounts, Role
from gridpact.apps.web.credentials.challenges import VALID_S, Challenges
from gridpact.apps.web.credentials.passkeys import Passkey, list_passkeys, save_passkey


def test_a_challenge_is_for_one_account_once_and_for_minutes():
    challenges = Challenges()
    mine, late = challenges.new(1, 0), challenges.new(1, 0)
    assert challenges.take(mine, 1, VALID_S)
    assert not challenges.take(mine, 1, VALID_S)
    assert not challenges.take(late, 1, VALID_S + 1)
    assert not challenges.take(challenges.new(1, 0), 2, 0)
    assert not challenges.take(b"", 1, 0)


def client_data(**values):
    """Encode these values as the client data of a passkey response."""
    return urlsafe_b64encode(json.dumps(values).encode()).decode()


SAID = client_data(type="webauthn.get", challenge="AAAA", origin="http://localhost")
WRONG = [
    {},
    {"id": 3},
    {"id": "ä"},
    {"id": "AAAA"},
    {"id": "AAAA", "response": 3},
    {"id": "AAAA", "response": {"clientDataJSON": 3}},
    {"id": "AAAA", "response": {"clientDataJSON": "AAAA"}},
    {"id": "AAAA", "response": {"clientDataJSON": client_data(type=1, challenge=None, origin=2)}},
    {"id": "AAAA", "response": {"clientDataJSON": SAID}},
]


@pytest.mark.parametrize("sent", WRONG)
def test_what_no_passkey_has_signed_is_refused(ada, site, sent):
    account = next(candidate for candidate in site.accounts.list_all() if candidate.member == "m1")
    save_passkey(site.accounts.file, Passkey(bytes(3), account.id, b"", 0))
    for path in ("/sign-in/passkey", "/account/passkey"):
        assert ada.post(path, json=sent).status_code == 403
    assert len(list_passkeys(site.accounts.file, account.id)) == 1


def test_another_password_ends_passkeys(tmp_path):
    accounts = Accounts(tmp_path / "accounts.sqlite")
    account = passwords.accept(accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), PASSWORD, 0)
    save_passkey(accounts.file, Passkey(b"1", account.id, b"", 0))
    passwords.accept(accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), PASSWORD, 0)
    assert list_passkeys(accounts.file, account.id) == []
    accounts.close()
