"""A test client for the office's pages, with helpers that act like a browser."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import date, datetime, time
from html import unescape
from pathlib import Path
from zoneinfo import ZoneInfo

from httpx import Response
from litestar.testing import TestClient
from tests.support.community_folder import KEY, TODAY, unlock
from tests.support.site_client import connect

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role


@contextmanager
def clicking(
    folder: Path, *, today: date = TODAY, can_write: bool = True, host: str = "testserver.local"
) -> Iterator[TestClient]:
    """Sign an operator in, on a server with its clock at noon of a day."""
    site = open_site(folder, unlock(folder / KEY) if can_write else None)
    noon = datetime.combine(today, time(12), ZoneInfo("Europe/Vienna"))
    site = replace(site, now_s=lambda: int(noon.timestamp()))
    account = passwords.find_invited(
        site.accounts, site.accounts.invite("o", Role.OPERATOR, "", 0), 0
    )
    assert account is not None
    token = site.accounts.begin_session(account, site.now_s())
    with connect(site, host) as client:
        client.headers["accept-language"] = "en"
        client.cookies["session"] = token
        yield client
    site.accounts.close()


def send_files(client: TestClient, page: str, *paths: Path) -> Response:
    """Upload files with a page's form, and return the preview or the result."""
    files = [("files", (path.name, path.read_bytes())) for path in paths]
    return ended(client, client.post(page, files=files))


def press(client: TestClient, page: Response, text: str, /, **fields: str) -> Response:
    """Press the button with a text; return the page on which its work has ended."""
    form = next(
        html for html in re.findall(r"(?s)<form.*?</form>", page.text) if f">{text}</b" in html
    )
    action = re.search(r'action="([^"]*)"', form)
    sent = re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', form)
    assert action is not None
    data = {name: unescape(value) for name, value in sent} | fields
    return ended(client, client.post(unescape(action[1]), data=data))


def import_anyway(client: TestClient, preview: Response) -> Response:
    """Tick each doubt in the preview of an import, and import the readings."""
    ticks = re.findall(r'type="checkbox" name="accepted-warnings" value="(.+?)"', preview.text)
    return press(client, preview, "Import anyway", **{"accepted-warnings": " ".join(ticks)})


def ended(client: TestClient, page: Response) -> Response:
    """Wait as browsers do, which load a page again when it says so."""
    while "refresh" in page.headers:
        page = client.get(str(page.url))
    return page


def words_of(page: Response) -> str:
    """Return the text of a page's main content, with plain spaces."""
    main = page.text.partition('id="content">')[2].partition("</main>")[0]
    text = re.sub(r"<[^>]*>", " ", main)
    return " ".join(unescape(text).split())
