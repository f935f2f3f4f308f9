"""The test of the public address, and the explanation of requests that a proxy has spoiled.

The public address is always a TLS proxy on the loopback interface, which the test has started.
"""

import socket
import ssl
from contextlib import closing
from dataclasses import replace
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from shutil import copytree
from threading import Thread
from types import SimpleNamespace

import httpx
import pytest
from litestar.testing import TestClient
from structlog.testing import capture_logs
from tests.support.imap_server import make_certificate
from tests.support.served_site import serving
from tests.support.site_client import connect
from tests.unit.apps.web.launch.conftest import list_done, list_marks
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.app import make_app
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.public import address_test
from gridpact.apps.web.server import Place, run_app
from gridpact.apps.web.setup.app import SetupApp
from gridpact.apps.web.setup.wizard import Wizard

NAME = "energie.example.org"
"""A name that appears only in headers."""
URL = f"https://{NAME}"
FORWARDED = {"x-forwarded-proto": "https", "x-forwarded-for": "127.0.0.1"}


class Proxy(BaseHTTPRequestHandler):
    """Forwards a request with the server's `headers`, or answers with its `status`."""

    def do_GET(self):
        status, body = self.server.status, b"It works!"
        if not status:
            headers = {name.lower(): value for name, value in self.headers.items()}
            with closing(HTTPConnection("127.0.0.1", self.server.target)) as connection:
                connection.request("GET", self.path, headers=headers | self.server.headers)
                response = connection.getresponse()
                status, body = response.status, response.read()
        self.send_response(status)
        self.send_header("location", "/")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def servers(unbilled_folder, tmp_path_factory):
    parent = tmp_path_factory.mktemp("proxied")
    site = open_site(copytree(unbilled_folder, parent / "c"))
    site = replace(site, parts=[part._replace(running=None) for part in site.parts])
    setup = SimpleNamespace(certificate=parent / "certificate.pem", trusted=[])
    setup.certificate.write_bytes(make_certificate())
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(setup.certificate)
    setup.app = make_app(site, ["127.0.0.1", NAME])

    async def app(scope, receive, send):
        await ProxyHeadersMiddleware(setup.app, setup.trusted)(scope, receive, send)

    session = site.accounts.begin_session(site.accounts.guest("o", Role.OPERATOR, ""), site.now_s())
    with pytest.MonkeyPatch.context() as patch, closing(site.accounts):
        patch.setenv("FORWARDED_ALLOW_IPS", "")  # `setup.trusted` alone decides
        with (
            serving(app) as served,
            ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as setup.proxy,
            httpx.Client(
                base_url=served.address, cookies={"session": session}, trust_env=False
            ) as setup.client,
        ):
            setup.client.headers["accept-language"] = "en"
            setup.proxy.socket = tls.wrap_socket(setup.proxy.socket, server_side=True)
            setup.proxy.target = setup.client.base_url.port
            Thread(target=setup.proxy.serve_forever, args=(0.01,), daemon=True).start()
            yield setup
            setup.proxy.shutdown()


@pytest.fixture
def setup(servers, monkeypatch):
    """The server behind a proxy whose settings are right."""
    monkeypatch.setenv("SSL_CERT_FILE", str(servers.certificate))
    servers.trusted, servers.proxy.status, servers.proxy.headers = ["127.0.0.1"], 0, FORWARDED
    servers.app.state.address = f"https://127.0.0.1:{servers.proxy.server_address[1]}"
    servers.app.state.faults_logged_s = {}
    return servers


def list_faults(setup):
    page = setup.client.post("/office/launch/test", follow_redirects=True)
    faults = list_marks(page, "fault")
    assert ("address" in list_done(setup.client)) == (not faults)
    return faults


def test_a_passed_test_counts_only_for_its_address_and_until_one_fails(setup):
    assert list_faults(setup) == []
    address, setup.app.state.address = setup.app.state.address, "https://127.0.0.1:1"
    assert "address" not in list_done(setup.client)
    setup.app.state.address, setup.trusted = address, []
    assert list_faults(setup) == ["proxy_untrusted"]


@pytest.mark.parametrize(
    ("headers", "faults"),
    [
        ({"x-forwarded-for": "127.0.0.1"}, ["proxy_scheme"]),
        ({"x-forwarded-proto": "https"}, ["proxy_client"]),
        (FORWARDED | {"host": "app:8420"}, ["proxy_host"]),
        (FORWARDED | {"host": "127.0.0.1"}, ["proxy_host"]),
        ({"host": "app"}, ["proxy_host", "proxy_scheme", "proxy_client"]),
        (FORWARDED | {"x-forwarded-for": f"{address_test.FORGED_CLIENT}, 127.0.0.1"}, []),
    ],
)
def test_each_wrong_header_is_named(setup, headers, faults):
    setup.proxy.headers = headers
    assert list_faults(setup) == faults


@pytest.mark.parametrize(
    ("status", "fault"), [(200, "other_server"), (302, "other_server"), (502, "proxy_target")]
)
def test_an_answer_from_elsewhere_fails(setup, status, fault):
    setup.proxy.status = status
    assert list_faults(setup) == [fault]


def test_the_certificate_must_be_trusted(setup, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    assert list_faults(setup) == ["certificate"]
    setup.app.state.address = f"https://127.0.0.1:{setup.proxy.target}"  # which has no TLS
    assert list_faults(setup) == ["certificate"]


@pytest.mark.parametrize(
    ("error", "fault"), [(socket.gaierror, "dns"), (ConnectionRefusedError, "connection")]
)
def test_an_unreachable_address_is_named(setup, monkeypatch, error, fault):
    def fail(_):
        raise error

    monkeypatch.setattr(address_test.HTTPSConnection, "connect", fail)
    assert list_faults(setup) == [fault]


def test_nothing_is_requested_without_a_configured_address_or_in_the_demo(own, monkeypatch):
    requested = []
    monkeypatch.setattr(
        address_test, "HTTPSConnection", lambda *given, **_: requested.append(given)
    )
    for is_demo, address in ((False, ""), (True, "https://127.0.0.1")):
        site = open_site(own)
        object.__setattr__(site.folder, "is_demo", is_demo)
        account = site.accounts.guest("o", Role.OPERATOR, "")
        with closing(site.accounts), connect(site, address=address) as client:
            client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
            response = client.post("/office/launch/test", data={"address": "https://127.0.0.1"})
            assert (response.status_code, requested) == (422, [])
            assert client.get("/address-test/guess").status_code == 404


@pytest.mark.parametrize(
    ("trusted", "headers", "cause", "remedy"),
    [
        ([], FORWARDED, "proxy_untrusted", "--proxy 127.0.0.1"),
        (["127.0.0.9"], FORWARDED, "proxy_untrusted", "--proxy 127.0.0.1"),
        ([], {}, "proxy_scheme", "--proxy 127.0.0.1"),
        (["127.0.0.1"], {"x-forwarded-for": "127.0.0.1"}, "proxy_scheme", "X-Forwarded-Proto"),
        (["127.0.0.1"], FORWARDED | {"host": "127.0.0.1:8420"}, "proxy_host", "Host header"),
        (["127.0.0.1"], FORWARDED | {"origin": f"{URL}:8443"}, "proxy_host", "Host header"),
        ([], {"host": "app", "x-forwarded-host": NAME}, "proxy_host", "Host header"),
        ([], {"host": "a.example"}, "other_address", "--url https://a.example"),
        (
            [],
            {"host": "127.0.0.1", "origin": "https://a.example", "sec-fetch-site": "same-origin"},
            "other_address",
            "--url https://a.example",
        ),
        (["127.0.0.1"], FORWARDED | {"origin": "https://a.example"}, "cross_site", "another site"),
        (["127.0.0.1"], FORWARDED | {"origin": f"http://{NAME}"}, "cross_site", "another site"),
        ([], FORWARDED | {"sec-fetch-site": "cross-site"}, "cross_site", "another site"),
        ([], {"origin": "null"}, "cross_site", "another site"),
        ([], {"origin": "https://["}, "cross_site", "another site"),
    ],
)
def test_a_rejected_form_names_its_cause_on_the_page_and_once_in_the_log(
    setup, trusted, headers, cause, remedy
):
    setup.trusted, headers = trusted, {"host": NAME, "origin": URL} | headers
    with capture_logs() as logs:
        page = setup.client.post("/office/launch/reminder", headers=headers)
        api = setup.client.post("/api/ledger/values", headers=headers)
    assert (page.status_code, api.status_code) == (403, 403)
    assert [entry["cause"] for entry in logs] == [cause]
    assert all(remedy in text for text in (page.text, api.text, logs[0]["reason"]))


def test_a_form_passes_a_proxy_that_is_set_up(setup):
    headers = FORWARDED | {"host": NAME, "origin": URL}
    response = setup.client.post("/api/ledger/values", headers=headers, json={"keys": []})
    assert response.status_code != 403


def test_the_wizard_names_the_cause_too(tmp_path):
    with TestClient(SetupApp(Wizard(tmp_path, b"x"), [NAME], pytest.fail)) as client:
        page = client.get("/setup")
    assert (page.status_code, "--url" in page.text) == (403, True)


def test_a_proxy_that_is_no_address_is_reported_and_the_server_starts(monkeypatch):
    monkeypatch.setattr("uvicorn.Server.run", lambda server: setattr(server, "started", True))
    place = Place(url=URL, proxies=("127.0.0.1", "::1", "10.0.0.0/8", "*", "localhost"))
    place.check()
    with capture_logs() as logs:
        run_app(pytest.fail, place)
    assert [entry["proxy"] for entry in logs] == ["localhost"]
