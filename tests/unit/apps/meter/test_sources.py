"""Sources reading from real files, pseudo-terminals and local servers."""

import asyncio
import os
import threading
import tty
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.meter import telegrams

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.sources import SOURCES
from gridpact.apps.meter.sources.file import File
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.p1 import P1
from gridpact.apps.meter.sources.source import SourceError
from gridpact.operations.agents.history import Direction


def read_first(source, act=None, count=1):
    """Return the first readings as (direction, name, Wh); `act` runs once the source is open."""

    async def listen():
        results = []
        async with asyncio.timeout(HANG_S):
            stream = source.readings(Broker())
            pending = asyncio.ensure_future(anext(stream))
            if act is not None:
                await asyncio.sleep(0)
                await asyncio.to_thread(act)
            while len(results) < count:
                readings = await pending
                results.append([(*register, value / 1000) for register, value in readings.items()])
                if len(results) < count:
                    pending = asyncio.ensure_future(anext(stream))
            await stream.aclose()
        return results

    return asyncio.run(listen())


@contextmanager
def serve_responses(*responses):
    """Serve these (status, body) responses on 127.0.0.1, repeating the last one."""
    remaining = list(responses)

    class Device(BaseHTTPRequestHandler):
        def log_message(self, *_):
            """Suppress the request log."""

        def do_GET(self):
            status, body = remaining.pop(0) if len(remaining) > 1 else remaining[0]
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Device) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}/status"
        server.shutdown()
        thread.join()


def test_http_source_polls_a_device():
    body = b'{"total_power_import_kwh": 12.5, "total_power_export_kwh": 3, "wifi_strength": 90}'
    with serve_responses((200, body)) as url:
        assert read_first(Http(url=url)) == [
            [
                (Direction.IMPORT, "total_power_import_kwh", 12_500),
                (Direction.EXPORT, "total_power_export_kwh", 3_000),
            ]
        ]


@pytest.mark.parametrize(
    ("status", "body", "message"),
    [(500, b"", "500 Internal"), (200, b"{}", "contains no known register")],
)
def test_http_failure_is_reported(status, body, message):
    with serve_responses((status, body)) as url, pytest.raises(SourceError, match=message):
        read_first(Http(url=url))


def test_http_source_keeps_polling_a_device_with_unknown_registers():
    with serve_responses((200, b'{"a": 1, "b": 2}'), (200, b'{"E_in": 3}')) as url:
        readings = read_first(Http(url=url, every_s=0), count=2)
    assert readings == [[], [(Direction.IMPORT, "E_in", 3000)]]


def test_file_source_reads_appended_lines(tmp_path):
    path = tmp_path / "log.csv"
    path.write_text("10:00;1;2\n")
    source = File(path=str(path), every_s=0.01, import_=["2"], export=["3"])

    def write():
        with path.open("a") as file:
            file.write("10:01;1.5;2\n10:02;")
            file.flush()
            file.write("1.75;2\nno number\n10:03;2;2.5\n")

    assert [[row[2] for row in rows] for rows in read_first(source, write, 4)] == [
        [1500, 2000],
        [1750, 2000],
        [],
        [2000, 2500],
    ]


def test_messages_without_a_known_register_are_reported_once(tmp_path):
    log, settings = tmp_path / "log.json", tmp_path / "meter.toml"
    log.touch()
    settings.write_text(
        f'[mqtt]\npublish = false\n[source]\nkind = "file"\npath = "{log}"\nevery_s = 0.01\n'
    )
    lines = []

    async def listen():
        async with asyncio.timeout(HANG_S):
            running = asyncio.ensure_future(run_meter(read_meter(settings), lines.append))
            while not any(line.startswith("first reading") for line in lines):
                await asyncio.sleep(0.01)
                with log.open("a") as file:
                    file.write('{"power": 1}\n' * 4 + '{"SML": {"E_in": 3}}\n')
            running.cancel()
            await asyncio.wait([running])

    asyncio.run(listen())
    assert '"power" is 1' in lines[1]
    assert lines[2].startswith("first reading: import 3.000 kWh")


@pytest.fixture
def port():
    """Yield a pseudo-terminal as the meter's descriptor and the name of the port."""
    meter, terminal = os.openpty()
    tty.setraw(terminal)
    yield meter, os.ttyname(terminal)
    os.close(meter)
    os.close(terminal)


@pytest.mark.parametrize("kind", telegrams.STREAMS)
def test_serial_source_yields_registers(port, kind):
    meter, name = port
    options = {} if kind == "sml" else {"key": telegrams.KEY.hex()}
    source = SOURCES[kind](port=name, **options)
    assert read_first(source, lambda: os.write(meter, telegrams.STREAMS[kind])) == [
        [(Direction.IMPORT, "1.8.0", 1_234_560), (Direction.EXPORT, "2.8.0", 70)]
    ]
    assert telegrams.KEY.hex() not in repr(source)


@pytest.mark.parametrize("kind", telegrams.STREAMS)
def test_serial_source_applies_the_factor(port, kind):
    meter, name = port
    options = {} if kind == "sml" else {"key": telegrams.KEY.hex()}
    source = SOURCES[kind](port=name, factor=40, **options)
    assert read_first(source, lambda: os.write(meter, telegrams.STREAMS[kind])) == [
        [
            (Direction.IMPORT, "40 times 1.8.0", 49_382_400),
            (Direction.EXPORT, "40 times 2.8.0", 2800),
        ]
    ]


def test_missing_port_is_reported():
    with pytest.raises(SourceError, match="Cannot read /dev/no-such-port"):
        read_first(P1(port="/dev/no-such-port"))


def test_unreadable_data_is_logged_and_shown_by_status_until_it_recovers(port, tmp_path):
    meter, name = port
    settings = tmp_path / "meter.toml"
    settings.write_text(f'[mqtt]\npublish = false\n[source]\nkind = "p1"\nport = "{name}"\n')
    plain = telegrams.p1("1-0:1.8.0(000012.000*kWh)")

    async def exercise():
        log = asyncio.Queue()

        async def send_until_logged(data):
            while log.empty():  # Opening the port discards earlier data.
                os.write(meter, data)
                await asyncio.wait([task], timeout=0.1)
            return log.get_nowait(), call("meter", "status", settings)

        async with asyncio.timeout(HANG_S):
            task = asyncio.create_task(run_meter(read_meter(settings), log.put_nowait))
            line, status = await send_until_logged(telegrams.encrypt(plain, authenticate=True))
            assert "it is encrypted" in line
            assert status.code == 1
            assert line in " ".join(status.out.split())
            line, status = await send_until_logged(plain)
            assert line == "first reading: import 12.000 kWh (1.8.0)"
            assert (status.code, "Problem" in status.out) == (0, False)
            assert "12.000 kWh" in status.out
            task.cancel()
            await asyncio.wait([task])

    asyncio.run(exercise())
    status = call("meter", "status", settings)
    assert (status.code, "not running" in status.out) == (1, True)
