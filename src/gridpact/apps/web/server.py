"""Network configuration and start-up of the web server.

The web framework takes seconds to import, so a `Place` can be checked without it.
"""

# For `inspect.signature` of public names, since importing Litestar would slow the start.
from __future__ import annotations  # noqa: TID251

import errno
import os
import socket
import sys
from dataclasses import dataclass
from ipaddress import ip_network
from threading import Event, Thread
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from gridpact.apps.web.framework.addresses import LOCAL, is_local
from gridpact.core.errors import InputError, Problem
from gridpact.core.log import get_logger

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from litestar import Litestar

    from gridpact.apps.web.framework.site import Site

_POLL_S = 2.0
_log = get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Place:
    """Listen address, public URL and TLS settings of the server."""

    host: str = "127.0.0.1"
    """Local address to listen on."""
    port: int = 8420
    url: str = ""
    """Public URL, if it differs from the listen address: `https://energie.example.org`."""
    proxies: tuple[str, ...] = ()
    """Addresses of reverse proxies whose forwarded headers are trusted."""
    certificate: Path | None = None
    key: Path | None = None

    @property
    def address(self) -> str:
        """Public base URL of the server."""
        scheme = "https" if self.certificate else "http"
        host = f"[{self.host}]" if ":" in self.host else self.host
        return self.url.rstrip("/") or f"{scheme}://{host}:{self.port}"

    @property
    def hosts(self) -> list[str]:
        """Allowed values of the Host header.

        Any other name that resolves to this machine was pointed here by a third party.
        """
        return [*LOCAL, self.host, _encode_host(urlsplit(self.address).hostname or "")]

    def check(self) -> None:
        """Reject a configuration that serves other machines without encryption.

        Raises:
            InputError: passwords and bills would be sent in plain text, or the URL is invalid.
        """
        text = f"{self.url!r} is not a valid URL; give one such as https://energie.example.org"
        try:
            parts = urlsplit(self.address)
            _encode_host(parts.hostname or "")
        except ValueError as error:
            raise InputError([Problem("--url", f"{text}; {error}")]) from error
        if parts.scheme not in {"http", "https"} or not parts.hostname or parts.path:
            raise InputError([Problem("--url", text)])
        if parts.scheme == "http" and parts.hostname not in LOCAL:
            text = (
                f"{self.address} would send passwords and bills unencrypted; give --certificate "
                "and --key, or let a proxy encrypt and name its address with --url https://..."
            )
            raise InputError([Problem("--host", text)])

    def check_port(self) -> None:
        """Check that the port is available, before the server's address is shown to the user.

        Raises:
            InputError: the port is in use, or this user may not bind to it.
        """
        try:
            addresses = socket.getaddrinfo(self.host, self.port, type=socket.SOCK_STREAM)
        except OSError as error:
            text = f"{self.host!r} is not an address of this machine; give one such as 127.0.0.1"
            raise InputError([Problem("--host", text)]) from error
        for family, *_, address in addresses:
            try:
                socket.create_server(address, family=family).close()
            except OSError as error:
                # Other errors are left to the server, which works without IPv6 if necessary.
                if error.errno in {errno.EADDRINUSE, errno.EACCES}:
                    text = (
                        f"{self.port} cannot be used on {self.host}: {os.strerror(error.errno)}; "
                        "choose another one with --port, 1024 to 65535"
                    )
                    raise InputError([Problem("--port", text)]) from error


def _check_proxy(proxy: str) -> None:
    """Warn of a value that no connection's address can match, such as a host name."""
    try:
        if proxy != "*":
            ip_network(proxy)
    except ValueError:
        remedy = "give an IP address or a network, such as --proxy 127.0.0.1"
        _log.warning("this --proxy matches no connection", proxy=proxy, remedy=remedy)


def _encode_host(name: str) -> str:
    """Return a host name as browsers send it.

    >>> _encode_host("grünstrom.example")
    'xn--grnstrom-75a.example'
    """
    # Python implements IDNA 2003, which maps these letters to others and so names another domain.
    if {"ß", "ς"} & set(name):
        raise ValueError(f"write the host name {name} in Punycode, which starts with xn--")
    return name.encode("idna").decode()


def build_app(site: Site, place: Place) -> Litestar:
    """Create the application that serves a site at a listen address."""
    from gridpact.apps.web.app import make_app

    if is_local(place.address):
        return make_app(site, place.hosts, local_address=place.address)
    return make_app(site, place.hosts, place.address)


def first_invitation(site: Site) -> str:
    """Return the path of an invitation for the operator; empty when one has an account."""
    from gridpact.apps.web.credentials.accounts import Role

    if any(account.role is Role.OPERATOR for account in site.accounts.list_all()):
        return ""
    token = site.accounts.invite("office", Role.OPERATOR, "", site.now_s())
    return f"/invitation/{token}"


def serve(
    site: Site,
    place: Place,
    lifetime_s: float | None = None,
    is_outdated: Callable[[], bool] | None = None,
) -> bool:
    """Serve until SIGINT or SIGTERM, or until the site expires; return whether it has expired."""
    return run_app(build_app(site, place), place, lifetime_s, is_outdated)


def run_app(
    app: Callable[..., Any],
    place: Place,
    lifetime_s: float | None = None,
    is_outdated: Callable[[], bool] | None = None,
) -> bool:
    """Run an ASGI application, as `serve` does."""
    import uvicorn

    for proxy in place.proxies:
        _check_proxy(proxy)
    if urlsplit(place.address).scheme == "https" and not (place.certificate or place.proxies):
        _log.warning(
            "nobody can sign in at the public address, because no proxy is trusted",
            remedy="add --proxy with the proxy's IP address, such as --proxy 127.0.0.1",
        )
    config = uvicorn.Config(
        app,
        host=place.host,
        port=place.port,
        log_level="warning",
        server_header=False,
        proxy_headers=bool(place.proxies),
        forwarded_allow_ips=list(place.proxies),
        ssl_certfile=place.certificate,
        ssl_keyfile=place.key,
    )
    server = uvicorn.Server(config)
    ended = Event()

    def expire() -> None:
        while not ended.wait(_POLL_S if lifetime_s is None else lifetime_s):
            if is_outdated is None or is_outdated():
                ended.set()
                server.should_exit = True

    if lifetime_s is not None or is_outdated is not None:
        Thread(target=expire, daemon=True).start()
    try:
        server.run()
    except KeyboardInterrupt:
        return False
    finally:
        has_expired = ended.is_set()
        ended.set()
    if not server.started:
        sys.exit(3)  # as `uvicorn.run` does, which has already logged the reason
    return has_expired
