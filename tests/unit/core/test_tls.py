"""All clients accept the same certificates, and explain the same rejections."""

import asyncio
import gc
import ssl
from contextlib import closing
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from ipaddress import ip_address
from pathlib import Path
from threading import Thread

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tests.support.clock import read_system_time

import gridpact
from gridpact.apps.client.server import Server, ServerError
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.sources.http import Http
from gridpact.apps.meter.sources.mqtt import Mqtt
from gridpact.apps.meter.sources.source import SourceError
from gridpact.community.backups.targets.types import Target, TargetError
from gridpact.community.backups.targets.webdav import WebDavStorage
from gridpact.core.tls import create_tls_context, explain_certificate_error
from gridpact.node.client.parent import ParentClient, ParentError

HOST = "127.0.0.1"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(self.path)
        self.send_error(401)

    def log_message(self, *_):
        pass


def write_certificates(folder, host, days):
    """Write an authority without `keyUsage`, as `openssl req -x509` does, and a server's file."""
    now, pem = read_system_time(), serialization.Encoding.PEM
    keys = [ec.generate_private_key(ec.SECP256R1()) for _ in range(2)]
    names = [x509.Name.from_rfc4514_string(f"CN={name}") for name in ("authority", "server")]
    extensions = [
        x509.BasicConstraints(ca=True, path_length=None),
        x509.SubjectAlternativeName([x509.IPAddress(ip_address(host))]),
    ]
    authority, server = (
        x509.CertificateBuilder(names[0], name, key.public_key(), 1, now - timedelta(9), end)
        .add_extension(extension, critical=False)
        .sign(keys[0], hashes.SHA256())
        .public_bytes(pem)
        for name, key, extension, end in zip(
            names, keys, extensions, (now + timedelta(9), now + timedelta(days)), strict=True
        )
    )
    secret = keys[1].private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    (folder / "authority.pem").write_bytes(authority)
    (folder / "server.pem").write_bytes(secret + server)


@pytest.fixture
def start_server(tmp_path, monkeypatch, request):
    def start(host=HOST, days=1, *, is_trusted=True):
        write_certificates(tmp_path, host, days)
        monkeypatch.delenv("SSL_CERT_FILE", raising=False)
        if is_trusted:
            monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(tmp_path / "server.pem")
        server = HTTPServer((HOST, 0), Handler)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.paths = []
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        request.addfinalizer(server.server_close)
        request.addfinalizer(server.shutdown)
        return server

    create_usual = ssl.create_default_context

    def create_strict():
        context = create_usual()
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # This is Python's default.
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict)
    monkeypatch.setattr(f"{WebDavStorage.__module__}._get_tls_context", create_tls_context)
    return start


def ask_webdav(port):
    with closing(WebDavStorage(Target(f"https://{HOST}:{port}"))) as storage:
        storage.read("file")


def ask_parent(port):
    ParentClient(f"https://{HOST}:{port}").fetch_history([bytes(32)])


def ask_market(port):
    async def ask():
        async with Server(f"https://{HOST}:{port}") as server:
            await server.market()

    asyncio.run(ask())


def ask_device(port):
    asyncio.run(read_first(Http(url=f"https://{HOST}:{port}"), Broker()))


def ask_broker(port):
    asyncio.run(read_first(Mqtt(topic="meter"), Broker(HOST, port, tls=True)))


async def read_first(source, broker):
    await anext(source.readings(broker))


HTTP_CLIENTS = [ask_webdav, ask_parent, ask_market, ask_device]
ERRORS = (TargetError, ParentError, ServerError, SourceError)


@pytest.mark.parametrize("ask", HTTP_CLIENTS)
def test_a_trusted_authority_needs_no_key_usage(start_server, ask):
    server = start_server()
    with pytest.raises(ERRORS) as failure:
        ask(server.server_port)
    assert len(server.paths) == 1
    assert explain_certificate_error(failure.value) is None


# paho-mqtt leaves the socket of a failed handshake to the garbage collector.
@pytest.mark.filterwarnings("ignore:unclosed <ssl.SSLSocket:ResourceWarning")
@pytest.mark.parametrize("ask", [*HTTP_CLIENTS, ask_broker])
def test_each_fault_of_a_certificate_has_its_own_advice(start_server, ask):
    remedies = set()
    for fault in ({"host": "127.0.0.2"}, {"days": -1}, {"is_trusted": False}):
        server = start_server(**fault)
        with pytest.raises(ERRORS) as failure:
            ask(server.server_port)
        assert server.paths == []
        advice = str(explain_certificate_error(failure.value))
        assert advice in str(failure.value)
        remedies.add(advice.rpartition(")")[2])
    assert len(remedies) == 3
    del failure
    gc.collect()


def test_no_client_has_a_set_up_of_its_own():
    source = Path(gridpact.__file__).parent
    calls = (b"create_default_context", b"create_ssl_context")
    users = [path for path in source.rglob("*.py") if any(map(path.read_bytes().count, calls))]
    assert users == [source / "core" / "tls.py"]
