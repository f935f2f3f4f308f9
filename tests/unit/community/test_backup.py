"""Backups of a community: one goes on from where it was, and old ones go by a rule."""

from __future__ import annotations

import shutil
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pytest
from tests.unit.community.test_office import DAYS, TODAY, day_file, month, take

from gridpact.community import backup
from gridpact.community.backup import back_up, surplus, thin_out
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.periods.close import close
from gridpact.core.errors import InputError, StoreError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

NOW = datetime(2026, 12, 24, 3, tzinfo=UTC)


def test_a_copy_in_the_folders_place_audits_and_goes_on(office: Office, tmp_path: Path) -> None:
    month(office)
    key = unlock(office.folder / KEY)
    copy, height = back_up(office.folder, tmp_path / "usb", NOW)
    pages = [page.name for page in close(office, "2026-11", key, TODAY)]
    shutil.rmtree(office.folder)
    shutil.copytree(copy, office.folder)
    report = audit_ledger(office.folder / LEDGER)
    assert (report.ok, report.height) == (True, height)
    again = Office.open(office.folder)
    assert [page.name for page in close(again, "2026-11", key, TODAY)] == pages
    first = date(2026, 12, 1)
    assert take(again, day_file(tmp_path, first)) == [first]


def test_a_copy_is_made_again_when_a_command_wrote_meanwhile(
    office: Office, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An import ends after the ledger was copied; then one writes all the time."""
    copied, days = backup.copy_ledger, [date(2026, 11, 1) + timedelta(n) for n in range(DAYS)]
    left = [days[0]]

    def busy(ledger: Path, target: Path) -> int:
        height = copied(ledger, target)
        if left:
            take(office, day_file(tmp_path, left.pop(0)))
        return height

    monkeypatch.setattr(backup, "copy_ledger", busy)
    monkeypatch.setattr(backup, "PAUSE_S", 0.0)
    monkeypatch.setattr(backup, "TRIES", 2)
    copy, _ = back_up(office.folder, tmp_path / "usb", NOW)
    assert Office.open(copy).entries == office.entries
    left += days[1:]
    with pytest.raises(StoreError, match="run this one when it has ended"):
        back_up(office.folder, tmp_path / "usb", NOW + timedelta(1))
    assert list((tmp_path / "usb").iterdir()) == [copy]


def test_a_damaged_ledger_and_a_wrong_place_are_refused(office: Office, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="is in the community's folder"):
        back_up(office.folder, office.folder / "backups", NOW)
    with pytest.raises(InputError, match="name a community's folder"):
        back_up(tmp_path, tmp_path / "usb", NOW)
    database = office.folder / LEDGER / "ledger.sqlite"
    data = bytearray(database.read_bytes())
    data[len(data) // 2 :] = bytes(len(data) - len(data) // 2)
    database.write_bytes(data)
    with pytest.raises(StoreError, match="damaged"):
        back_up(office.folder, tmp_path / "usb", NOW)
    assert not list((tmp_path / "usb").iterdir())


def test_the_last_of_days_weeks_and_months_stay(tmp_path: Path) -> None:
    """A backup each night for two years, and two in the last."""
    times = [NOW - timedelta(days=n) for n in range(730)] + [NOW - timedelta(hours=1)]
    kept = sorted(set(times) - set(surplus(times)))
    assert kept[-7:] == [NOW - timedelta(days=n) for n in reversed(range(7))]
    assert [f"{one:%m-%d}" for one in kept[:-7]] == [
        *("01-31", "02-28", "03-31", "04-30", "05-31", "06-30", "07-31", "08-31"),
        *("09-30", "10-31", "11-30", "12-06", "12-13"),
    ]
    assert surplus(kept) == []


def test_only_own_backups_go(tmp_path: Path) -> None:
    """Others are another community's of the same name, one's of another name, and one by hand."""
    own = [tmp_path / f"c-2026-12-24T0{hour}0000" for hour in (1, 2)]
    others = [tmp_path / f"{name}-2026-12-24T000000" for name in ("c", "d", "c-by-hand")]
    for path in (tmp_path / "c", *own, *others):
        (path / "ledger").mkdir(parents=True)
        (path / "ledger" / "genesis.json").write_text("other" if path == others[0] else "own")
    assert thin_out(tmp_path / "c", tmp_path) == own[:1]
    assert sorted(tmp_path.iterdir()) == sorted([tmp_path / "c", own[1], *others])
