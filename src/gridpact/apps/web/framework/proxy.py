"""The check of a request's host and origin, and the diagnosis of a reverse proxy's settings.

Only `reject_foreign` decides whether a request is served. The headers that the diagnosis reads can
be forged, so they choose nothing but the explanation.
"""

import re
import time
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import urlsplit

from litestar.exceptions import PermissionDeniedException

from gridpact.apps.web.framework.addresses import LOCAL
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

SAFE = {"GET", "HEAD", "OPTIONS"}
LOG_INTERVAL_S = 60
"""Shortest time between two log entries with the same cause, since anybody can provoke them."""
_QUOTED_MAX = 100
_log = get_logger(__name__)


class Fault(NamedTuple):
    """A reason why the server cannot be used at an address, with its remedy."""

    code: str
    text: Message

    @property
    def title(self) -> Message:
        """The heading of an error page."""
        if self.code == CROSS_SITE.code:
            return Message("That did not work")
        return Message("The server's address or proxy is not set up correctly")


class ForeignRequestError(PermissionDeniedException):
    """A request names another host, or comes from another site."""

    def __init__(self, fault: Fault) -> None:
        super().__init__(str(fault.text))
        self.fault = fault


CROSS_SITE = Fault(
    "cross_site", Message("This form was sent from another site, so nothing was changed.")
)


def reject_foreign(request: WebRequest) -> None:
    """Reject cross-site requests that would act on behalf of the signed-in user.

    Raises:
        ForeignRequestError: the Origin is another site, or the Host is not allowed.
    """
    host, origin = request.headers.get("host", ""), request.headers.get("origin")
    if _strip_port(host) not in request.app.state.hosts:
        fault = _explain_host(request, host)
    elif request.method not in SAFE and origin and origin != str(request.base_url).rstrip("/"):
        fault = _explain_origin(request, host, origin)
    else:
        return
    logged_s, now_s = request.app.state.setdefault("faults_logged_s", {}), time.monotonic()
    if fault.code not in logged_s or now_s - logged_s[fault.code] >= LOG_INTERVAL_S:
        logged_s[fault.code] = now_s
        _log.warning("request rejected", cause=fault.code, reason=str(fault.text))
    raise ForeignRequestError(fault)


def check_scheme(request: WebRequest) -> Fault | None:
    """Return the reason why a request that was sent by HTTPS arrives as HTTP, if it does."""
    if request.scope["scheme"] == "https":
        return None
    if request.headers.get("x-forwarded-proto", "").strip() == "https":
        return describe_untrusted_proxy(request)
    if is_client_forwarded(request):
        text = Message(
            "The proxy does not tell this server that the connection is encrypted. Let it set the "
            "header X-Forwarded-Proto to https."
        )
    else:
        text = Message(
            "The proxy does not tell this server that the connection is encrypted. Let it set the "
            "headers X-Forwarded-Proto and X-Forwarded-For, and start the server with "
            "--proxy {address}.",
            address=_get_client(request),
        )
    return Fault("proxy_scheme", text)


def is_client_forwarded(request: WebRequest) -> bool:
    """Return whether the client's address was taken from a trusted proxy's X-Forwarded-For."""
    # Uvicorn then sets the port that the header names, or 0. A real connection never has port 0.
    port = request.client.port if request.client else None
    return port == 0 or any(item.endswith(f":{port}") for item in list_forwarded(request))


def list_forwarded(request: WebRequest) -> list[str]:
    """Return the addresses in X-Forwarded-For. The nearest proxy has added the last one."""
    lines = request.headers.getall("x-forwarded-for", [])
    return [address.strip() for line in lines for address in line.split(",")]


def describe_untrusted_proxy(request: WebRequest) -> Fault:
    """Describe a request whose forwarded headers the server has ignored."""
    text = Message(
        "The request came through a proxy at {address}, which this server does not trust. If that "
        "is your proxy, start the server with --proxy {address}.",
        address=_get_client(request),
    )
    return Fault("proxy_untrusted", text)


def describe_rewritten_host(sent: str, received: str) -> Fault:
    """Describe a request whose Host header was replaced on its way."""
    text = Message(
        "The proxy has replaced the host {sent} by {received}. Let it pass on the Host header "
        "unchanged, with its port.",
        sent=_quote(sent),
        received=_quote(received),
    )
    return Fault("proxy_host", text)


def _explain_host(request: WebRequest, host: str) -> Fault:
    original = request.headers.get("x-forwarded-host", "")
    if _is_public_name(request, original):
        return describe_rewritten_host(original, host)
    return _describe_other_address(f"https://{original or host}")


def _explain_origin(request: WebRequest, host: str, origin: str) -> Fault:
    sent = ""
    with suppress(ValueError):
        sent = urlsplit(origin).netloc
    # A browser knows whether the form is the site's own, whatever a proxy does to the request.
    site = request.headers.get("sec-fetch-site", "")
    if not sent or site not in {"", "same-origin"}:
        return CROSS_SITE
    if sent == host:
        return (origin.startswith("https:") and check_scheme(request)) or CROSS_SITE
    if _is_public_name(request, sent):
        return describe_rewritten_host(sent, host)
    if site or request.headers.get("x-forwarded-host") == sent:
        is_known = _strip_port(sent) in request.app.state.hosts
        return describe_rewritten_host(sent, host) if is_known else _describe_other_address(origin)
    return CROSS_SITE


def _describe_other_address(address: str) -> Fault:
    text = Message(
        "This server was not started for {address}. If that is its public address, start it with "
        "--url {address}. A proxy must pass on the Host header unchanged, and be named with "
        "--proxy.",
        address=_quote(address),
    )
    return Fault("other_address", text)


def _is_public_name(request: WebRequest, host: str) -> bool:
    name = _strip_port(host)
    return name in request.app.state.hosts and name not in LOCAL


def _strip_port(host: str) -> str:
    """Return the name in a Host header.

    >>> _strip_port("Example.org:8420"), _strip_port("[::1]:8420")
    ('example.org', '::1')
    """
    name = re.sub(r":[0-9]*$", "", host).lower()
    return name[1:-1] if name.startswith("[") and name.endswith("]") else name


def _quote(header: str) -> str:
    """Return a header's value without anything that could pass for a sentence or a command."""
    return re.sub(r"[^A-Za-z0-9.:/\[\]_-]", "?", header[:_QUOTED_MAX])


def _get_client(request: WebRequest) -> str:
    return _quote(request.client.host) if request.client else "127.0.0.1"
