"""Sources before real files, ports and servers that the test sets up."""

from __future__ import annotations

import asyncio
import os
import threading
import tty
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from tests.support.waiting import HANG_S

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.service import Runner
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.slots import Direction
from gridpact.apps.meter.sources import SourceError
from gridpact.apps.meter.sources.file import File
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.mbus import MBus
from gridpact.apps.meter.sources.p1 import P1, checksum
from gridpact.core.errors import InputError

KEY = bytes(range(16))


def first(source, act=None, count=1):
    """The first readings of a source, as (direction, name, Wh); `act` runs once it is open."""

    async def listen():
        found = []
        async with asyncio.timeout(HANG_S):
            stream = source.readings(Broker())
            following = asyncio.ensure_future(anext(stream))
            if act is not None:
                await asyncio.sleep(0)
                await asyncio.to_thread(act)
            while len(found) < count:
                readings = await following
                found.append([(*register, value / 1000) for register, value in readings.items()])
                if len(found) < count:
                    following = asyncio.ensure_future(anext(stream))
            await stream.aclose()
        return found

    return asyncio.run(listen())


@contextmanager
def answering(*answers):
    """A device on 127.0.0.1 that gives these answers, the last one again and again."""
    left = list(answers)

    class Device(BaseHTTPRequestHandler):
        def log_message(self, *_):
            """Say nothing."""

        def do_GET(self):
            status, body = left.pop(0) if len(left) > 1 else left[0]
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


def test_a_device_is_asked_by_http():
    told = b'{"total_power_import_kwh": 12.5, "total_power_export_kwh": 3, "wifi_strength": 90}'
    with answering((200, told)) as url:
        assert first(Http(url=url)) == [
            [
                (Direction.IMPORT, "total_power_import_kwh", 12_500),
                (Direction.EXPORT, "total_power_export_kwh", 3_000),
            ]
        ]


@pytest.mark.parametrize(
    ("status", "body", "words"),
    [(500, b"", "500 Internal"), (200, b'{"power": 1}', "shows no register that is known")],
)
def test_a_device_that_fails_is_named(status, body, words):
    with answering((status, body)) as url, pytest.raises(SourceError, match=words):
        first(Http(url=url))


def test_a_file_is_read_from_its_end(tmp_path):
    path = tmp_path / "log.csv"
    path.write_text("10:00;1;2\n")
    source = File(path=str(path), every_s=0.01, import_=["2"], export=["3"])

    def write():
        with path.open("a") as file:
            file.write("10:01;1.5;2\n10:02;")
            file.flush()
            file.write("1.75;2\nno number\n10:03;2;2.5\n")

    assert [[row[2] for row in rows] for rows in first(source, write, 4)] == [
        [1500, 2000],
        [1750, 2000],
        [],
        [2000, 2500],
    ]


def test_messages_without_a_known_register_are_told_once(tmp_path):
    log, settings = tmp_path / "log.json", tmp_path / "meter.toml"
    log.touch()
    settings.write_text(
        f'[mqtt]\npublish = false\n[source]\nkind = "file"\npath = "{log}"\nevery_s = 0.01\n'
    )
    told = []

    async def listen():
        async with asyncio.timeout(HANG_S):
            running = asyncio.ensure_future(Runner(read_meter(settings), told.append).run())
            while len(told) < 2:
                await asyncio.sleep(0.01)
                with log.open("a") as file:
                    file.write('{"power": 1}\n' * 2 + '{"SML": {"E_in": 3}}\n')
            running.cancel()
            await asyncio.wait([running])

    asyncio.run(listen())
    assert "without a register that is known" in told[0]
    assert told[1].startswith("first reading: import 3.000 kWh")


@pytest.fixture
def port():
    """A pseudo terminal: (what writes into it, name of the port to read)."""
    meter, ours = os.openpty()
    tty.setraw(ours)
    yield meter, os.ttyname(ours)
    os.close(meter)
    os.close(ours)


def telegram(*lines):
    text = ("/KFM5KAIFA-METER\r\n\r\n" + "".join(f"{line}\r\n" for line in lines) + "!").encode()
    return text + f"{checksum(text):04X}\r\n".encode()


def test_a_p1_port(port):
    meter, name = port
    good = telegram("1-0:1.8.1(000010.500*kWh)", "1-0:1.8.2(000020.000*kWh)", "1-0:2.8.1(1*kWh)")
    broken = good.replace(b"10.500", b"99.500")
    other = telegram("1-0:1.8.0(000031.000*kWh)", "1-0:1.8.1(1*kWh)", "1-0:1.7.0(00.3*kW)")
    written = good[40:] + broken + good + other
    assert first(P1(port=name), lambda: os.write(meter, written), 2) == [
        [
            (Direction.IMPORT, "1.8.1", 10_500),
            (Direction.IMPORT, "1.8.2", 20_000),
            (Direction.EXPORT, "2.8.1", 1_000),
        ],
        [(Direction.IMPORT, "1.8.0", 31_000)],
    ]


def notification(taken_wh, given_wh):
    """A DLMS message with two registers and their scales, as Austrian meters send it."""

    def register(number, value, exponent, unit):
        name = bytes((9, 6, 1, 0, number, 8, 0, 255))
        scale = bytes((2, 2, 15, exponent, 22, unit))
        return name + b"\x06" + value.to_bytes(4) + scale

    date = bytes(12)
    return (
        b"\x0f\x80\x00\x00\x01\x0c"
        + date
        + b"\x02\x07\x09\x0c"
        + date
        + register(1, taken_wh, 0, 30)
        + register(2, given_wh // 10, 1, 30)
        + bytes((9, 6, 1, 0, 13, 7, 0, 255, 0x12, 3, 232, 2, 2, 15, 253, 22, 255))
    )


def frames(plain, key=KEY, size=40):
    """The message encrypted, in frames of M-Bus."""
    title, counter = b"KFMtest1", b"\x00\x00\x02\x39"
    text = AESGCM(key).encrypt(title + counter, plain, None)[:-16]
    body = b"\x20" + counter + text
    message = b"\xdb\x08" + title + b"\x81" + bytes((len(body),)) + body
    parts = [message[at : at + size] for at in range(0, len(message), size)]
    made = []
    for number, part in enumerate(parts):
        control = number | (0x10 if number == len(parts) - 1 else 0)
        content = bytes((0x53, 0xFF, control, 1, 0x67)) + part
        length = bytes((len(content),))
        ended = bytes((sum(content) & 0xFF, 0x16))
        made.append(b"\x68" + length * 2 + b"\x68" + content + ended)
    return made


def test_an_austrian_meter_with_its_key(port):
    meter, name = port
    one, two = frames(notification(12_937_000, 70)), frames(notification(12_937_010, 90))
    assert len(one) > 2
    damaged = [one[0].replace(b"KFM", b"KFN"), *one[1:]]
    written = b"".join([*one[1:], *damaged, *one, *two[:1], *two[2:], *two])
    assert first(MBus(port=name, key=KEY.hex()), lambda: os.write(meter, written), 2) == [
        [(Direction.IMPORT, "1.8.0", 12_937_000), (Direction.EXPORT, "2.8.0", 70)],
        [(Direction.IMPORT, "1.8.0", 12_937_010), (Direction.EXPORT, "2.8.0", 90)],
    ]


def test_a_wrong_key_is_named(port):
    meter, name = port
    written = b"".join(frames(notification(1, 1)))
    with pytest.raises(InputError, match="does not open the meter's messages"):
        first(MBus(port=name, key=(b"\x01" * 16).hex()), lambda: os.write(meter, written))


def test_a_port_that_is_not_there():
    with pytest.raises(SourceError, match="/dev/no-such-port cannot be read"):
        first(P1(port="/dev/no-such-port"))
