"""Logins of the HTTP source, a device's own errors, and passwords in messages."""

import asyncio
import hashlib
import json
import re
import socket
import threading
import traceback
from base64 import b64encode
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import quote

import pytest
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call

from gridpact.apps.client.addresses import format_address, hide_passwords
from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.p1 import P1
from gridpact.apps.meter.sources.source import SourceError
from gridpact.apps.meter.store import MeterStore

PASSWORD = 'linden/weg#4 "ü"@'  # noqa: S105
LOGIN = f"admin:{quote(PASSWORD, safe='')}"
BASIC = "Basic " + b64encode(f"admin:{PASSWORD}".encode()).decode()
READING = 200, "", '{"total_act": 5}'


@contextmanager
def serve(respond):
    """Serve `respond(path, authorization)`, which returns a status, a challenge and a body."""

    class Device(BaseHTTPRequestHandler):
        def log_message(self, *_):
            """Suppress the request log."""

        def do_GET(self):
            status, challenge, body = respond(self.path, self.headers.get("Authorization", ""))
            self.send_response(status)
            if challenge:
                self.send_header("WWW-Authenticate", challenge)
            self.end_headers()
            self.wfile.write(body.encode())

    with HTTPServer(("127.0.0.1", 0), Device) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


def read(source, count=1):
    async def listen():
        async with asyncio.timeout(HANG_S):
            stream = source.readings(Broker())
            values = [value for _ in range(count) for value in (await anext(stream)).values()]
            await stream.aclose()
            return values

    return asyncio.run(listen())


def read_error(source):
    with pytest.raises(SourceError) as caught:
        read(source)
    assert "linden" not in "".join(traceback.format_exception(caught.value)) + repr(source)
    return str(caught.value)


def test_digest_login_survives_new_nonces_and_never_sends_the_password():
    received = []

    def sha(*parts):
        return hashlib.sha256(":".join(parts).encode()).hexdigest()

    def respond(path, authorization):
        received.append(authorization)
        nonce = str(len(received) // 4)
        sent = dict(re.findall(r'(\w+)="?([^",]*)', authorization))
        parts = nonce, sent.get("nc", ""), sent.get("cnonce", ""), "auth", sha("GET", path)
        if sent.get("response") == sha(sha("admin", "shelly", PASSWORD), *parts):
            return READING
        return 401, f'Digest qop="auth", realm="shelly", nonce="{nonce}", algorithm=SHA-256', ""

    with serve(respond) as place:
        assert read(Http(url=f"http://{LOGIN}@{place}/rpc?id=0", every_s=0), 5) == [5000] * 5
        assert "401" in read_error(Http(url=f"http://admin:linden@{place}/rpc?id=0"))
    assert not any(header.startswith("Basic") for header in received)


@pytest.mark.parametrize(
    "rejection",
    [
        (401, 'Basic realm="digest"', ""),
        (401, 'Digest realm="a", nonce="1", algorithm=SHA-512-256, Basic realm="a"', ""),
        (401, "", '{"WARNING":"Need user=<username>&password=<password>"}'),  # Tasmota
    ],
)
def test_basic_challenge_or_none_gets_a_basic_login(rejection):
    with serve(lambda _, sent: READING if sent == BASIC else rejection) as place:
        assert read(Http(url=f"http://{LOGIN}@{place}/status")) == [5000]


@pytest.mark.parametrize(
    "response",
    [
        (429, "", ""),
        (503, 'Basic realm="a"', ""),
        (403, "", ""),
        (401, 'Bearer realm="a, basic"', ""),
        (200, "", "<h1>Log in</h1>"),
    ],
)
def test_no_other_response_gets_the_password(response):
    received = []
    with serve(lambda _, sent: received.append(sent) or response) as place:
        assert "Check the user" not in read_error(Http(url=f"http://{LOGIN}@{place}/status"))
    assert received == [""]


@pytest.mark.parametrize("rest", ["", ", x", ", nonce=1, algorithm=X", ', nonce=1, qop="auth-int"'])
def test_unusable_challenge_is_a_source_error(rest):
    with serve(lambda *_: (401, f'Digest realm="a"{rest}', "")) as place:
        assert place in read_error(Http(url=f"http://{LOGIN}@{place}/"))


@pytest.mark.parametrize("status", [200, 403])
def test_error_of_the_device_is_shown_as_one_short_line(status):
    body = '{"error":\n"API not enabled"}\x1b[2J\x9b\u202e' + "x" * 10_000
    with serve(lambda *_: (status, "", body)) as place:
        text = read_error(Http(url=f"http://{place}/api/v1/data"))
    assert "API not enabled" in text
    assert text.isprintable()
    assert len(text) < 400


@pytest.mark.parametrize("padding", [0, 185])
def test_password_that_the_device_repeats_is_hidden(padding):
    def respond(path, authorization):
        return 404, "", f"{'x' * padding} {PASSWORD} {json.dumps(PASSWORD)} {path} {authorization}"

    with serve(respond) as place:
        text = read_error(Http(url=f"http://{LOGIN}@{place}/cm?user=admin&password=linden+2"))
    assert BASIC.split()[1] not in text


@pytest.mark.parametrize(
    ("address", "shown"),
    [
        ("http://admin:linden@meter:80/rpc?id=0", "http://meter:80/rpc"),
        ("http://admin:lin@den@meter/", "http://meter/"),
        ("http://admin:12/linden@meter/", "http://***"),
        ("http://admin:linden#4@meter/", "http://***"),
        ("http://meter/cm?password=lin@den", "http://meter/cm"),
        ("user:linden@broker", "broker"),
        ("/dev/serial/usb@1", "/dev/serial/usb@1"),
        ("::1", "::1"),
    ],
)
def test_address_is_shown_without_login_and_query(address, shown):
    assert format_address(address) == hide_passwords(address, address) == shown


def test_failed_connections_show_no_password(closed_port):
    assert closed_port in read_error(Http(url=f"http://{LOGIN}@{closed_port}/?pw=linden"))
    assert closed_port in read_error(P1(port=f"socket://{LOGIN}@{closed_port}"))
    assert "%23" in read_error(Http(url=f"http://admin:linden#4@{closed_port}/"))
    broker = Broker("mqtt://user:linden@broker", password=PASSWORD)
    assert "linden" not in f"{broker} {broker!r}"

    async def ask_market():
        async with Server(f"http://{LOGIN}@{closed_port}") as server:
            await server.market()

    with pytest.raises(ServerError) as caught:
        asyncio.run(ask_market())
    assert "linden" not in str(caught.value)


def write_settings(folder, url):
    path = folder / "meter.toml"
    path.write_text(f'[mqtt]\npublish = false\n[source]\nkind = "http"\nurl = "{url}"\n')
    return path


def test_log_store_and_status_show_the_error_but_no_password(tmp_path):
    async def run_until_logged():
        log = asyncio.Queue()
        task = asyncio.create_task(run_meter(read_meter(settings), log.put_nowait))
        line = await asyncio.wait_for(log.get(), HANG_S)
        task.cancel()
        await asyncio.wait([task])
        return line

    with serve(lambda path, _: (401, "Basic", f"Disabled: {path}")) as place:
        settings = write_settings(tmp_path, f"http://{LOGIN}@{place}/cm?password=linden")
        line = asyncio.run(run_until_logged())
    stored = (tmp_path / "meter.sqlite").read_bytes().decode("latin-1")
    for text in (line, stored, call("meter", "status", settings).out):
        assert "Disabled" in text
        assert "%23" in text  # from the remedy, which ends the message
        assert "linden" not in text


@pytest.mark.parametrize(
    "url", ["http://admin:linden 4@m/", "http://admin:linden#4@m/", "http://m/cm?password=linden"]
)
def test_status_hides_the_password_that_an_earlier_release_stored(tmp_path, url):
    meter = read_meter(settings := write_settings(tmp_path, "http://other/"))
    with closing(MeterStore(meter.keep, meter.limits)) as store:
        store.replace_problems({"meter": f"The request to {url} failed: Invalid port: 'linden'"})
    shown = call("meter", "status", settings).out
    assert "The request to" in shown
    assert "linden" not in shown
