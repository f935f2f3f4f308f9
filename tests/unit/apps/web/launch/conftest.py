"""A community with three members, of whom two share an e-mail address, and its mail server."""

from email import message_from_bytes, policy
from pathlib import Path
from shutil import copytree
from threading import Thread

import pytest
from lxml import html
from tests.support.community_folder import ADA, BEN, SUN, new_office
from tests.support.mail_server import MailServer
from tests.support.sepa_office import configure
from tests.unit.apps.web.members.conftest import change_settings
from tests.unit.apps.web.office_client import clicking

TABLE = f"""Name;Zählpunkt;Richtung;von;bis;E-Mail
Ada Moser;{ADA};Verbrauch;;;moser@example.org
Sun GmbH;{SUN};Erzeugung;;;
Ben Moser;{BEN};Verbrauch;;;moser@example.org
Olga Former;{BEN[:-1]}9;Verbrauch;01.01.2026;31.01.2026;olga@example.org
"""


@pytest.fixture(scope="session")
def unbilled_folder(tmp_path_factory) -> Path:
    office = new_office(tmp_path_factory.mktemp("launch"), TABLE)
    return configure(office, email='"office@example.org"').folder


@pytest.fixture
def own(unbilled_folder, tmp_path) -> Path:
    return Path(copytree(unbilled_folder, tmp_path / "c"))


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client


@pytest.fixture
def mail(own):
    server = MailServer()
    change_settings(own, 'server = ""', 'server = "127.0.0.1"')
    change_settings(own, "port = 587", f"port = {server.server_address[1]}")
    Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def list_messages(server):
    return [message_from_bytes(data, policy=policy.default) for data in server.taken]


def defer_recipients(patch):
    """Let the mail server answer each recipient with a temporary error."""
    patch.setattr("smtplib.SMTP.rcpt", lambda *_: (451, b"try again later"))


def list_marks(page, attribute):
    """Return the values of a `data-` attribute on a page."""
    return html.fromstring(page.text).xpath(f"//@data-{attribute}")


def list_done(client):
    page = html.fromstring(client.get("/office/launch").text)
    return set(page.xpath("//*[@data-done='true']/@data-step"))
