"""A community with two members, served to a client in this process."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from litestar.testing import TestClient
from tests.support.community_folder import KEY, TODAY, day_file, month, new_office, take, unlock
from tests.support.site_client import connect
from tests.support.waiting import extend_deadlines

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Accounts, Role
from gridpact.apps.web.data import engine
from gridpact.apps.web.framework.site import Site
from gridpact.apps.web.office import progress
from gridpact.community.actions.billing.issuance.close import close

PASSWORD = "sonnenblume 17"  # noqa: S105 - of made-up members
NAMES = {"m1": "ada@example.org", "m2": "sun@example.org"}


@pytest.fixture(scope="session")
def folder(tmp_path_factory) -> Path:
    """Of a community with an invoiced month, and a day after it."""
    office = new_office(tmp_path_factory.mktemp("served"))
    month(office)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    take(office, day_file(office.folder.parent, TODAY.replace(day=1)))
    return office.folder


@pytest.fixture(scope="session")
def site(folder: Path) -> Iterator[Site]:
    opened = open_site(folder)
    for member, name in NAMES.items():
        join(opened.accounts, name, Role.MEMBER, member)
    join(opened.accounts, "office", Role.OPERATOR)
    yield opened
    opened.accounts.close()


def join(accounts: Accounts, name: str, role: Role, member: str = "", now_s: int = 0) -> None:
    passwords.accept(accounts, accounts.invite(name, role, member, now_s), PASSWORD, now_s)


@pytest.fixture
def visitor(site: Site) -> Iterator[TestClient]:
    """A client that is not signed in."""
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        yield client


def sign_in(client: TestClient, name: str, password: str = PASSWORD):
    form = {"name": name, "password": password}
    return client.post("/sign-in", data=form, follow_redirects=False)


@pytest.fixture
def ada(visitor: TestClient) -> TestClient:
    """A member that takes energy."""
    assert sign_in(visitor, NAMES["m1"]).headers["location"] == "/me"
    return visitor


@pytest.fixture(autouse=True)
def _generous_deadlines() -> Iterator[None]:
    """Let pages wait for jobs and validators however slow they are."""
    with extend_deadlines((progress, "FIRST_S"), (engine, "PATIENCE_S")):
        yield
