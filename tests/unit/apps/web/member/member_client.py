"""A member's browser on any folder."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import date, datetime, time
from pathlib import Path
from zoneinfo import ZoneInfo

import lxml.html
from httpx import Response
from litestar.testing import TestClient
from tests.support.community_folder import KEY, TODAY, unlock
from tests.support.site_client import connect

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role


@contextmanager
def browse(
    folder: Path, member: str = "m1", *, today: date = TODAY, can_write=True, is_demo=False
) -> Iterator[TestClient]:
    """Sign a member in, without a password, on a server whose wall clock is at noon of a day."""
    site = open_site(folder, unlock(folder / KEY) if can_write else None, is_demo=is_demo)
    noon = datetime.combine(today, time(12), ZoneInfo("Europe/Vienna"))
    site = replace(site, now_s=lambda: int(noon.timestamp()))
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        switch_member(client, member)
        yield client
    site.accounts.close()


def switch_member(client: TestClient, member: str) -> None:
    site = client.app.state.site
    account = site.accounts.guest(f"guest-{member}", Role.MEMBER, member)
    client.cookies["session"] = site.accounts.begin_session(account, site.now_s())


def fill_window(start: str, end: str, price: object, row: str = "retail-0") -> dict[str, str]:
    """Return the fields of a supplier's price for certain hours."""
    return {f"{row}-start": start, f"{row}-end": end, f"{row}-price": str(price)}


def read_form(page: Response, form_id: str) -> dict[str, list[str]]:
    """Return the fields that a browser would submit for a form."""
    fields: dict[str, list[str]] = {}
    for name, value in lxml.html.fromstring(page.text).get_element_by_id(form_id).form_values():
        fields.setdefault(name, []).append(value)
    return fields
