"""Backups in the browser: schedule, download, checks and the to-do list."""

import io
import shutil
from dataclasses import replace
from datetime import datetime, timedelta
from zipfile import ZipFile
from zoneinfo import ZoneInfo

from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.office_client import ended, words_of

from gridpact.apps.web.office.settings.backups.schedule import run_due_backup
from gridpact.apps.web.office.settings.tasks import list_tasks
from gridpact.community.actions.backups.folders import list_backups
from gridpact.community.actions.backups.schedule import read_schedule
from gridpact.community.demo_guard import DEMO
from gridpact.community.office import SETTINGS, Office

PATH = "/office/settings/backups"
NO_COPY = "There is no copy yet"
NIGHT = datetime(2026, 12, 4, 3, tzinfo=ZoneInfo("Europe/Vienna"))


def schedule(office, target, **changes):
    return submit(office, office.get(PATH), "Save", target=str(target), **changes)


def list_titles(office, now=NIGHT):
    return [
        str(task.title) for task in list_tasks(office.app.state.site.folder.community.read(), now)
    ]


def tick(office, now):
    run_due_backup(replace(office.app.state.site, now_s=lambda: int(now.timestamp())))


def check(office, files):
    data = io.BytesIO()
    with ZipFile(data, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return ended(
        office, office.post(f"{PATH}/upload", files={"archive": ("b.zip", data.getvalue())})
    )


def test_an_unusable_schedule_is_rejected(own, office, tmp_path):
    for target in ("usb", own / "inside", tmp_path / "no" / "parent", own.parent / ("x" * 300)):
        assert list(read_errors(schedule(office, target))) == ["target"]
    assert list(read_errors(schedule(office, tmp_path / "usb", time="25:00"))) == ["time"]
    assert read_schedule(own) is None
    assert [path.name for path in tmp_path.iterdir()] == [own.name]


def test_the_schedule_backs_up_daily_and_reports_failures(own, office, tmp_path):
    target, day = tmp_path / "usb", timedelta(days=1)
    assert list_titles(office) == [NO_COPY]
    schedule(office, target)
    for now in (NIGHT, NIGHT + day / 2, NIGHT + day - timedelta(minutes=1)):
        tick(office, now)
    assert (len(list_backups(own, target)), list_titles(office)) == (1, [NO_COPY])
    assert list_titles(office, NIGHT + 3 * day) == [NO_COPY, "A backup is overdue"]

    target.rename(tmp_path / "unplugged")
    tick(office, NIGHT + day)
    assert (target.exists(), list_titles(office)) == (False, [NO_COPY, "The backup failed"])
    assert "Attach its disk" in words_of(office.get(PATH))
    (tmp_path / "unplugged").rename(target)
    tick(office, NIGHT + day + timedelta(minutes=30))
    assert len(list_backups(own, target)) == 1
    tick(office, NIGHT + day + timedelta(hours=1))
    assert (len(list_backups(own, target)), list_titles(office)) == (2, [NO_COPY])


def test_a_download_opens_and_damage_is_found(own, office, trading, tmp_path):
    page = submit(office, schedule(office, tmp_path / "usb"), "Back up now")
    assert "The backup is intact" in submit(office, page, "Check").text
    (backup,) = list_backups(own, tmp_path / "usb").values()
    with ZipFile(io.BytesIO(office.get(f"{PATH}/stored/{backup.name}").content)) as archive:
        archive.extractall(tmp_path / "restored")
        files = {name: archive.read(name) for name in archive.namelist()}
    assert Office.open(tmp_path / "restored" / backup.name).entries == Office.open(own).entries
    assert office.get(f"{PATH}/stored/{own.name}").status_code == 404
    assert "The backup is intact" in check(office, files).text

    pdf = next(name for name in files if name.endswith(".pdf"))
    database, genesis = f"{backup.name}/office.sqlite", f"{backup.name}/ledger/genesis.json"
    for damaged, reason in (
        ({name: data for name, data in files.items() if name != pdf}, "lacks the PDF"),
        (files | {database: files[database][:5000]}, "office.sqlite"),
        (files | {genesis: (trading / "ledger/genesis.json").read_bytes()}, "not a backup of this"),
        ({"notes.txt": b""}, "not a backup of this"),
    ):
        assert reason in words_of(check(office, damaged))
    page = office.post(f"{PATH}/upload", files={"archive": ("b.zip", b"no archive")})
    assert "not a ZIP archive" in words_of(ended(office, page))


def test_missing_details_and_a_full_disk_are_tasks(own, office, monkeypatch):
    path, usage = own / SETTINGS, shutil.disk_usage(own)._replace(free=10**8)
    path.write_text(path.read_text("utf-8").replace("Hauptplatz 1", ""), "utf-8")
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    assert list_titles(office) == [
        "Your details for invoices are incomplete",
        NO_COPY,
        "The server's disk is almost full",
    ]


def test_the_demo_takes_no_path_or_server_and_gives_no_key(own, office, tmp_path):
    submit(office, schedule(office, tmp_path / "usb"), "Back up now")
    (backup,) = list_backups(own, tmp_path / "usb").values()
    (own / DEMO).touch()
    data = {"target": str(tmp_path / "other"), "time": "03:00", "recipient": "a@a.example"}
    paths = (PATH, f"{PATH}/run", f"{PATH}/upload", f"{PATH}/stored/{backup.name}")
    pages = [office.post(path, data=data) for path in paths] + [office.get(paths[-1])]
    pages += [office.post(f"/office/settings/mail{end}", data=data) for end in ("", "/test")]
    assert all("The demo sends no e-mail" in page.text for page in pages)
    assert not (tmp_path / "other").exists()


def test_a_backup_needs_no_schedule(own, office):
    submit(office, office.get(PATH), "Back up now")
    assert len(list_backups(own, own.with_name(f"{own.name}-backups"))) == 1
    assert not read_schedule(own).is_daily
