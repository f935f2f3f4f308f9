"""A copy of the served community, and a browser's way of submitting its forms."""

from pathlib import Path
from shutil import copytree, ignore_patterns

import pytest
from lxml import html
from tests.unit.apps.web.office_client import clicking, ended

from gridpact.community.office import SETTINGS


@pytest.fixture
def own(folder, tmp_path) -> Path:
    """A copy that a test may change, without accounts."""
    return Path(copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*")))


@pytest.fixture
def office(own):
    with clicking(own) as client:
        yield client


def submit(client, page, label, changes=None):
    """Press a button, sending all fields of its form as the page has them, except `changes`."""
    buttons = html.fromstring(page.text).xpath("//form//button")
    button = [item for item in buttons if item.text_content().strip() == label][-1]
    form = next(button.iterancestors("form"))
    data = dict(form.form_values()) | (changes or {})
    if button.get("name"):
        data[button.get("name")] = button.get("value")
    return ended(client, client.post(form.action, data=data))


def list_invalid_fields(page):
    return html.fromstring(page.text).xpath("//*[@aria-invalid]/@name")


def change_settings(folder, old, new):
    text = (folder / SETTINGS).read_text("utf-8")
    assert old in text
    (folder / SETTINGS).write_text(text.replace(old, new), "utf-8")
