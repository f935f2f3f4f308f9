"""The test of the public address, in which the server sends a request to itself.

It requests only the address that it was started with, and follows no redirect.
"""

import socket
import ssl
from dataclasses import dataclass, field
from datetime import UTC, date, datetime
from http.client import HTTPException, HTTPSConnection
from secrets import token_urlsafe
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

from litestar import MediaType, Response, get
from litestar.params import FromPath

from gridpact.apps.web.framework.proxy import (
    Fault,
    check_scheme,
    describe_rewritten_host,
    describe_untrusted_proxy,
    is_client_forwarded,
    list_forwarded,
)
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.core.text.translation import Message
from gridpact.core.tls import create_tls_context

if TYPE_CHECKING:
    from litestar import Litestar

PATH = "/address-test"
TIMEOUT_S = 10
FORGED_CLIENT = "192.0.2.1"
"""The client that the test claims to be, which a proxy must not confirm. RFC 5737 reserves it."""
_GATEWAY_ERRORS = {502, 503, 504}


class Result(NamedTuple):
    """The outcome of a test, which has passed if it has no faults."""

    faults: list[Fault]
    certificate_until: date = date.min


@dataclass
class _Probe:
    """A request that is on its way back to this server."""

    host: str
    answer: str = field(default_factory=token_urlsafe)
    """A secret that only this process can respond with."""
    faults: list[Fault] = field(default_factory=list)


def check_public_address(app: Litestar) -> Result:
    """Request the server's public address, which must be set. Call it from a worker thread."""
    address = urlsplit(app.state.address)
    name = (address.hostname or "").encode("idna").decode()
    port = address.port or HTTPSConnection.default_port
    host = f"[{name}]" if ":" in name else name
    probe = _Probe(host if port == HTTPSConnection.default_port else f"{host}:{port}")
    probes, token = app.state.setdefault("probes", {}), token_urlsafe()
    connection = HTTPSConnection(name, port, timeout=TIMEOUT_S, context=create_tls_context())
    probes[token] = probe
    try:
        connection.connect()
        certificate = connection.sock.getpeercert() or {}
        until_s = ssl.cert_time_to_seconds(str(certificate["notAfter"]))
        headers = {"Host": probe.host, "X-Forwarded-For": FORGED_CLIENT}
        connection.request("GET", f"{PATH}/{token}", headers=headers)
        with connection.getresponse() as response:
            status, body = response.status, response.read(len(probe.answer) + 1)
    except (OSError, HTTPException) as error:
        return Result([_explain_error(error, name, port)])
    finally:
        connection.close()
        del probes[token]
    if body != probe.answer.encode():
        return Result([_explain_answer(status, probe.host)])
    return Result(probe.faults, datetime.fromtimestamp(until_s, UTC).date())


async def _accept_any_host(_: WebRequest) -> None:
    """Skip the check of the Host header, since a rewritten one is among the faults to find."""


@get(f"{PATH}/{{token:str}}", before_request=_accept_any_host)
async def answer_probe(request: WebRequest, token: FromPath[str]) -> Response[str]:
    """Note how a running test's request has arrived. Any other request learns nothing."""
    probe: _Probe | None = request.app.state.get("probes", {}).get(token)
    if probe is None:
        return Response("", status_code=404, media_type=MediaType.TEXT)
    host = request.headers.get("host", "")
    faults = [
        None if host == probe.host else describe_rewritten_host(probe.host, host),
        check_scheme(request),
        _check_client(request),
    ]
    probe.faults = list({fault.code: fault for fault in faults if fault}.values())
    return Response(probe.answer, media_type=MediaType.TEXT)


def _check_client(request: WebRequest) -> Fault | None:
    forwarded = list_forwarded(request)
    if forwarded and forwarded[-1] != FORGED_CLIENT:
        return None if is_client_forwarded(request) else describe_untrusted_proxy(request)
    is_direct = request.scope["scheme"] == "https" and "x-forwarded-proto" not in request.headers
    if forwarded and is_direct:
        return None
    text = Message(
        "The proxy does not report the visitor's address, which the limit on wrong passwords "
        "needs. Let it set the header X-Forwarded-For to that address."
    )
    return Fault("proxy_client", text)


def _explain_error(error: Exception, name: str, port: int) -> Fault:
    if isinstance(error, socket.gaierror):
        text = Message(
            "The name {name} was not found in the DNS. At your domain's provider, point an A or "
            "AAAA record at this server. It can take some hours to appear.",
            name=name,
        )
        return Fault("dns", text)
    if isinstance(error, ssl.SSLCertVerificationError):
        text = Message(
            "The certificate of {name} is not accepted ({reason}). The proxy, or --certificate, "
            "needs a current one for this name from a public authority.",
            name=name,
            reason=error.verify_message,
        )
        return Fault("certificate", text)
    if isinstance(error, ssl.SSLError):
        text = Message(
            "Port {port} of {name} answers, but not with HTTPS for this name ({reason}). Check "
            "that the proxy has a certificate for it.",
            port=str(port),
            name=name,
            reason=str(error.reason),
        )
        return Fault("certificate", text)
    text = Message(
        "Port {port} of {name} does not answer ({reason}). Check that the name points at this "
        "server, that the proxy runs, and that firewall and router let the port through.",
        port=str(port),
        name=name,
        reason=getattr(error, "strerror", None) or type(error).__name__,
    )
    return Fault("connection", text)


def _explain_answer(status: int, host: str) -> Fault:
    if status in _GATEWAY_ERRORS:
        text = Message(
            "A proxy answers at {host}, but cannot reach this server (status {status}). Let it "
            "forward to the address and port given with --host and --port.",
            host=host,
            status=str(status),
        )
        return Fault("proxy_target", text)
    text = Message(
        "Another server answers at {host} (status {status}). Check that the name points at this "
        "machine, and that the proxy forwards all paths to this server's port.",
        host=host,
        status=str(status),
    )
    return Fault("other_server", text)
