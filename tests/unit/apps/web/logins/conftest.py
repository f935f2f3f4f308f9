"""A served community with a clock that tests set, and one browser for all of its users."""

import base64
from dataclasses import replace
from shutil import copytree, ignore_patterns

import pytest
from lxml import html
from tests.support.community_folder import KEY, unlock
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import PASSWORD, join

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.second_factors import STEP_S, build_totp

ACCESS, FACTORS = "/office/members/access", "/account/second-factor"


class Browser:
    """Signs in as the office users `tina` and `olga`, or as the member `ada`."""

    def __init__(self, folder):
        self.folder, self.now_s = folder, 1_796_300_000
        self.site = replace(open_site(folder, unlock(folder / KEY)), now_s=lambda: self.now_s)
        self.accounts, self.client, self.secrets = self.site.accounts, None, {}
        for name in ("tina", "olga"):
            join(self.accounts, name, Role.OPERATOR)
        join(self.accounts, "ada", Role.MEMBER, "m1")

    def find(self, name):
        return next((item for item in self.accounts.list_all() if item.name == name), None)

    def get(self, path):
        return self.client.get(path)

    def post(self, path, /, **fields):
        return self.client.post(path, data=fields)

    def opens(self, path):
        response = self.get(path)
        return (response.status_code, response.url.path) == (200, path)

    def sign_in(self, name, password=PASSWORD, back=""):
        self.client.cookies.clear()
        return self.post("/sign-in", name=name, password=password, back=back)

    def resume(self, session):
        self.client.cookies.clear()
        self.client.cookies["session"] = session

    def read_code(self, name):
        """Wait for the next code of a user's app, and return it."""
        self.now_s += STEP_S
        return build_totp(self.secrets[name]).generate(self.now_s).decode()

    def enrol(self, name):
        """Set up the signed-in user's app, and return the backup codes."""
        secret = html.fromstring(self.get(FACTORS).text).get_element_by_id("secret").text
        self.secrets[name] = base64.b32decode(secret.replace(" ", ""))
        page = self.post(f"{FACTORS}/app", code=self.read_code(name))
        return html.fromstring(page.text).findtext(".//pre").split()

    def change(self, name, suffix="", /, **fields):
        return self.post(f"{ACCESS}/{self.find(name).id}{suffix}", name=name, **fields)


@pytest.fixture
def browser(folder, tmp_path):
    browser = Browser(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))
    with connect(browser.site) as browser.client:
        yield browser
    browser.accounts.close()
