"""The running meter program: how it dates readings, and how much memory it holds."""

import asyncio
import gc
import json
from contextlib import closing, suppress

import httpx
from tests.support.clock import freeze_clock
from tests.support.market_server import serving
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.meter.home import NOON_S

from gridpact.apps.client.server import Server
from gridpact.apps.meter import service
from gridpact.apps.meter.messages import RegisterFinder
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.store import MeterStore

SETTINGS = '[mqtt]\npublish = false\n[source]\ntopic = "meter"\n'


def read_messages(folder, monkeypatch, *messages):
    """Let messages arrive together at 13:00; return the slots' imports and the problems."""
    (folder / "meter.toml").write_text(f'{SETTINGS}time = "at"\n')
    meter = read_meter(folder / "meter.toml")

    async def deliver(source, _):
        finder = RegisterFinder(source)
        for time_s, import_kwh in messages:
            yield finder.find(json.dumps({"at": time_s, "E_in": import_kwh, "E_out": 0}).encode())
        raise EOFError

    monkeypatch.setattr(Mqtt, "readings", deliver)
    freeze_clock(NOON_S + 3600)
    with suppress(ExceptionGroup):
        asyncio.run(service.run_meter(meter, print))
    with closing(MeterStore(meter.keep, meter.limits)) as store:
        return [slot.energy[:2] for slot in store.since(0)], store.get_problems()


def test_delayed_and_repeated_messages_count_at_their_own_time(tmp_path, monkeypatch):
    first, second, third = (NOON_S, 5), (NOON_S + 900, 5.1), (NOON_S + 1800, 5.4)
    slots, problems = read_messages(tmp_path, monkeypatch, first, second, first, second, third)
    assert (slots, problems) == ([(NOON_S, 100), (NOON_S + 900, 300)], [])


def test_a_message_without_a_credible_time_is_reported_and_ignored(tmp_path, monkeypatch):
    invalid = [(time_s, 6) for time_s in (NOON_S + 7200, NOON_S * 1000, "noon", "NaN", -1, None)]
    slots, problems = read_messages(tmp_path, monkeypatch, (NOON_S, 5), *invalid)
    assert (slots, len(problems)) == ([], 1)
    slots, problems = read_messages(tmp_path, monkeypatch, (NOON_S + 900, 5.1))
    assert (slots, problems) == ([(NOON_S, 100)], [])


def test_a_lost_meter_is_logged_once_and_is_a_problem_until_it_returns(
    tmp_path, monkeypatch, capsys
):
    zeros = [(NOON_S + 60 * minute, 0) for minute in range(1, 15)]
    slots, (problem,) = read_messages(tmp_path, monkeypatch, (NOON_S, 5), *zeros)
    assert (slots, capsys.readouterr().out.splitlines()[1:]) == ([], [problem])
    assert read_messages(tmp_path, monkeypatch, (NOON_S + 900, 5.1)) == ([(NOON_S, 100)], [])


def test_responses_do_not_pile_up_in_the_meter_program(tmp_path, monkeypatch):
    (tmp_path / "meter.toml").write_text(SETTINGS)
    requests, uncollected = 150, []

    async def poll(*_):
        async with Server(market.address) as server:
            gc.collect()
            for _ in range(requests):
                await server.market()
            uncollected.extend(item for item in gc.get_objects() if type(item) is httpx.Response)

    monkeypatch.setattr(service, "run_meter", poll)
    threshold = gc.get_threshold()
    with serving() as market:
        assert call("meter", "run", tmp_path / "meter.toml").code == 0
    gc.set_threshold(*threshold)
    assert len(uncollected) < requests // 3
