"""The readings page: amounts in the preview, ambiguous formats and the inbox."""

from __future__ import annotations

import asyncio
import re
from datetime import date
from html import unescape
from shutil import copytree, ignore_patterns

import pytest
from tests.support.community_folder import KEY, day_file, unlock
from tests.unit.apps.cli.office.test_import import ambiguous_file
from tests.unit.apps.web.office_client import clicking, press, send_files, words_of

from gridpact.apps.web.office.readings.inbox import InboxWatcher
from gridpact.apps.web.sites import open_site
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import Office

PATH, DAY, LATER_S = "/office/readings", date(2026, 12, 2), 4_000_000_000


@pytest.fixture
def own(folder, tmp_path):
    path = copytree(folder, tmp_path / "c", ignore=ignore_patterns("accounts.sqlite*"))
    (path / "inbox").mkdir()
    return path


def create_watcher(folder):
    return InboxWatcher(open_site(folder, unlock(folder / KEY)).folder.community)


def consumption_wh(folder, day=DAY):
    energy = energy_of(Office.open(folder), "m1", day)
    return energy and sum(energy.points[0].taken_wh)


def test_the_preview_shows_outliers_first(own, tmp_path):
    with clicking(own) as client:
        text = words_of(send_files(client, PATH, day_file(tmp_path, DAY, sun=20)))
    assert "Ada Moser 24.0 24.0 Member Feed-in Usual Sun GmbH (!) 160.0 16.0" in text
    assert text.index("check the readings") < text.index("Apply")
    assert consumption_wh(own) is None


def test_an_ambiguous_file_offers_a_choice_that_is_remembered(own, tmp_path):
    with clicking(own) as client:
        page = send_files(client, PATH, ambiguous_file(tmp_path, DAY))
        assert "Which totals are right?" in client.get(f"{page.url}?choice=9").text
        options = re.findall(r'<h2>Consumption ([0-9.]+).*?href="([^"]*)"', page.text)
        [(_, in_wh), _] = sorted(options, key=lambda option: float(option[0]))
        press(client, client.get(unescape(in_wh)), "Apply")
        assert consumption_wh(own) == 288
        assert "Apply" in send_files(client, PATH, ambiguous_file(tmp_path, date(2026, 12, 3))).text
        assert "confirmed-1" not in press(client, client.get(PATH), "Forget").text


def test_a_held_file_is_confirmed_on_the_page_and_the_next_one_follows_unattended(own):
    first, second = (day_file(own / "inbox", day) for day in (DAY, date(2026, 12, 3)))
    watcher = create_watcher(own)
    asyncio.run(watcher.poll(LATER_S))
    with clicking(own) as client:
        page = client.get(PATH)
        assert f"{first.name} Its format has not been confirmed yet." in words_of(page)
        press(client, press(client, page, "Check"), "Apply")
        assert first.name not in words_of(client.get(PATH)).partition("Confirmed file")[0]
    asyncio.run(watcher.poll(LATER_S))
    assert (consumption_wh(own, date(2026, 12, 3)), second.exists()) == (24_000, False)


def test_a_held_file_can_be_rejected(own):
    (own / "inbox" / "<b>.csv").write_text("nonsense")
    asyncio.run(create_watcher(own).poll(LATER_S))
    with clicking(own) as client:
        page = client.get(PATH)
        assert "&lt;b&gt;.csv" in page.text
        assert "waiting in the inbox" not in press(client, page, "Do not import").text
    assert (own / "inbox" / "rejected" / "<b>.csv").exists()
