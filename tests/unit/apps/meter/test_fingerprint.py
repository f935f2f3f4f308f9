"""A change of the source that keeps the registers' names."""

import asyncio
import json
import sqlite3
from contextlib import closing

import pytest
from tests.support.clock import freeze_clock
from tests.unit.apps.meter.home import NOON_S

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.fingerprint import compute_fingerprint
from gridpact.apps.meter.messages import RegisterFinder
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.sources.file import File
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.sources.p1 import P1
from gridpact.apps.meter.store import MeterStore


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        (Http(url="http://a/x"), Http(url="http://u:secret@a/x", every_s=5), True),
        (Http(url="http://a/x?id=0"), Http(url="http://a/x?user=u&password=p&id=0"), True),
        (Http(url="http://a/x?id=0"), Http(url="http://a/x?id=1"), False),
        (Http(url="http://a/x"), Http(url="http://b/x"), False),
        (Mqtt(topic=["a", "b"]), Mqtt(topic=["b", "a"]), True),
        (Mqtt(topic="a"), Mqtt(topic="b"), False),
        (P1(), P1(baud=9600, key="00" * 16), True),
        (P1(), P1(port="/dev/ttyUSB1"), False),
    ],
)
def test_fingerprint_depends_only_on_where_the_source_reads(first, second, is_same):
    fingerprints = {compute_fingerprint(source, Broker()) for source in (first, second)}
    assert (len(fingerprints) == 1) == is_same


def test_broker_matters_only_to_a_source_that_reads_from_it():
    login = {"user": "meter", "password": "secret"}
    brokers = [Broker(), Broker(**login, publish=False), Broker(host="other")]
    first, second, third = (compute_fingerprint(Mqtt(topic="a"), broker) for broker in brokers)
    assert first == second != third
    assert len({compute_fingerprint(P1(), broker) for broker in brokers}) == 1


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Return a function that reads 300 Wh a slot from a file; it returns slots and warnings."""
    freeze_clock(NOON_S + 4 * 3600)

    def run_program(path, minutes, first_kwh=1000):
        async def deliver(source, _):
            finder = RegisterFinder(source)
            for minute in minutes:
                message = {"E_in": f"{first_kwh + minute / 50:.3f}", "at": NOON_S + 60 * minute}
                yield finder.find(json.dumps(message).encode())
            raise EOFError

        monkeypatch.setattr(File, "readings", deliver)
        source = f'[source]\nkind = "file"\npath = "{path}"\ntime = "at"\n'
        (tmp_path / "meter.toml").write_text(f"[mqtt]\npublish = false\n{source}")
        meter = read_meter(tmp_path / "meter.toml")
        with pytest.raises(ExceptionGroup) as stop:
            asyncio.run(run_meter(meter, print))
        assert stop.group_contains(EOFError)
        with closing(MeterStore(meter.keep, meter.limits)) as store:
            return [slot.energy.import_wh for slot in store.since(0)], len(store.remarks(0))

    return run_program


@pytest.mark.parametrize("other_kwh", [200, 997, 1000, 1003])
def test_difference_between_two_sources_is_no_energy(run, other_kwh):
    run("a", range(21))
    run("b", range(25, 51), other_kwh)
    run("a", range(55, 70))
    assert run("a", range(70, 76)) == ([300, 180, 300, 180, 300], 2)


def test_source_that_never_sent_a_reading_is_no_change(run):
    run("a", range(21))
    run("mistyped", [])
    assert run("a", range(40, 46)) == ([300] * 3, 0)


def test_store_without_a_fingerprint_continues_and_notices_the_next_change(run, tmp_path):
    run("a", range(21))
    with closing(sqlite3.connect(tmp_path / "meter.sqlite")) as database:
        database.execute("DROP TABLE source")
    assert run("a", range(40, 51)) == ([300] * 3, 0)
    assert run("b", range(55, 61), 1003) == ([300, 300, 300, 180], 1)
