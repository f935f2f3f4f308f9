"""Erased members cannot sign in, and their devices can no longer report."""

from contextlib import closing

from tests.support.community_folder import new_office
from tests.unit.apps.web.conftest import PASSWORD, join

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import FILE, Accounts, Role
from gridpact.apps.web.data.device_store import FILE as DEVICES
from gridpact.apps.web.data.device_store import Devices
from gridpact.apps.web.data.erasure import remove_forgotten
from gridpact.community.invoicing import Party
from gridpact.community.member_types import Member, Person
from gridpact.community.members.directory import read_people, write_people


def test_erasure_deletes_accounts_sessions_and_devices(tmp_path):
    folder = new_office(tmp_path).folder
    with (
        closing(Accounts(folder / FILE)) as accounts,
        closing(Devices(folder / DEVICES, "", b"", lambda: 0)) as devices,
    ):
        for member in ("m1", "m2"):
            join(accounts, member, Role.MEMBER, member)
            devices.connect(member)
        sessions = [accounts.begin_session(account, 0) for account in accounts.list_all()]
        ada, sun = read_people(folder)
        write_people(folder, [Person(ada.id, "", "", Member(Party(id=ada.id, name=""), ())), sun])
        remove_forgotten(folder)
        assert [account.member for account in accounts.list_all()] == ["m2"]
        assert [accounts.session(token, 0) is None for token in sessions] == [True, False]
        assert passwords.authenticate(accounts, "m1", PASSWORD) is None
        assert [devices.has_device(member) for member in ("m1", "m2")] == [False, True]


def test_erasure_works_without_web_data(tmp_path):
    remove_forgotten(tmp_path)
    assert not list(tmp_path.iterdir())
