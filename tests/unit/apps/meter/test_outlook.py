"""The names under which a meter publishes, and its setpoints while the server is unreachable."""

import asyncio
from contextlib import closing, suppress
from datetime import datetime
from types import SimpleNamespace
from zoneinfo import ZoneInfo

import pytest

from gridpact.apps.client.outlook import GridLimit, Outlook, ScheduleEntry
from gridpact.apps.client.server import ServerError
from gridpact.apps.meter import outlook_feed, service
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.store import MeterStore

START_S = int(datetime(2026, 10, 25, 2, 45, tzinfo=ZoneInfo("Europe/Vienna")).timestamp())
"""The start of the slot in which daylight saving time ends."""


def find_name(folder, monkeypatch, device, setting=""):
    """Start a meter, and return the name that it gives to its publisher."""
    text = f'server = "http://127.0.0.1:1"\nowner = "m7"\ndevice = "{device}"\nkey = "{"1" * 64}"'
    (folder / "device.toml").write_text(text)
    (folder / "device.toml").chmod(0o600)
    first = 'device = "device.toml"' if device else ""
    (folder / "meter.toml").write_text(f'{first}\n[source]\ntopic = "a"\n[mqtt]\n{setting}')
    names = []

    def stop(_, name, *__):
        names.append(name)
        raise EOFError

    monkeypatch.setattr(service, "Publisher", stop)
    with suppress(EOFError):
        asyncio.run(service.run_meter(read_meter(folder / "meter.toml"), print))
    return names[0]


@pytest.mark.parametrize(("first", "name"), [("", "meter"), ("m7-meter1", "m7-meter1")])
def test_the_name_of_the_first_run_stays_unless_one_is_set(tmp_path, monkeypatch, first, name):
    for device in (first, "m7.4fa2c1", ""):
        assert find_name(tmp_path, monkeypatch, device) == name
    assert find_name(tmp_path, monkeypatch, first, 'name = "barn"') == "barn"


def test_a_rejected_report_is_dropped_and_the_last_outlook_runs_out(tmp_path, monkeypatch):
    start, middle, end = (
        datetime.fromtimestamp(START_S + 900 * slot, ZoneInfo("Europe/Vienna")) for slot in range(3)
    )
    schedule = [
        ScheduleEntry(start, middle, "charge", 0.5, 2),
        ScheduleEntry(middle, end, "discharge", 0.25, 1),
    ]
    outlook = Outlook(start, "EUR", schedule, [GridLimit(middle, end, "export", 0)], [], None)
    paths = []

    async def fetch(_, path, __):
        paths.append(path.removeprefix("/api/device/"))
        if "percent" in path:
            raise ServerError("no battery", status=422)
        return outlook

    signer = SimpleNamespace(fetch=fetch, market=SimpleNamespace(speed=1))
    monkeypatch.setattr(outlook_feed, "monotonic_ms", lambda: 0)
    with closing(MeterStore(tmp_path / "meter.sqlite", Limits(900, 100_000))) as store:
        feed = outlook_feed.OutlookFeed(Health(store, print))
        assert feed.find_setpoints() is None
        for payload in (b"nan", b"101", b"\xff", b"40"):
            feed.record_charge(payload)
            asyncio.run(feed.exchange(None, signer, "m7"))
        asyncio.run(feed.exchange(None, signer, "m7"))
        assert len(store.get_problems()) == 1
    assert [path for path in paths if path != "outlook?owner=m7"] == [
        "battery?owner=m7&percent=40.0"
    ]
    for seconds, expected in ((899, (2, None)), (900, (-1, 0)), (1800, (0, None))):
        monkeypatch.setattr(outlook_feed, "monotonic_ms", lambda seconds=seconds: 1000 * seconds)
        setpoints = feed.find_setpoints()
        assert (setpoints.battery_kw, setpoints.export_limit_kw) == expected
