"""A test client for the setup wizard, and for the site to which it hands over."""

from contextlib import ExitStack, contextmanager

from litestar.testing import TestClient
from tests.support.site_client import borrow_app
from tests.support.web_forms import submit
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.duties import add_duties
from gridpact.apps.web.setup.app import SetupApp

HOSTS, PASSWORD, PASSPHRASE = ["testserver.local"], "sonnenblume 17", "grüne Wiese am Bach"
SECRETS = {"password": PASSWORD, "password_again": PASSWORD}
SECRETS |= {"passphrase": PASSPHRASE, "passphrase_again": PASSPHRASE}


@contextmanager
def serve(wizard):
    """Yield a client, whose `sites` has the community's site once that has started."""
    sites = []

    def open_app(key):
        sites.append(add_duties(open_site(wizard.folder, key)))
        return apps.enter_context(borrow_app(sites[0], HOSTS))

    with ExitStack() as apps, TestClient(SetupApp(wizard, HOSTS, open_app)) as client:
        client.headers["accept-language"], client.sites = "en", sites
        yield client
    for site in sites:
        site.accounts.close()


def answer(client, page, *steps):
    """Continue through one step for each dictionary of changed fields."""
    for changes in steps:
        page = submit(client, page, "Continue", **changes)
        assert page.status_code == 200, words_of(page)
    return page
