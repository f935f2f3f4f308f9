"""Serve pages until the process is told to stop, to this machine or to others."""

from __future__ import annotations

import errno
import os
import socket
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

import uvicorn

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.addresses import LOCAL, is_local
from gridpact.apps.web.app import make_app
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.apps.web.site import Site


@dataclass(frozen=True, slots=True)
class Place:
    """Where pages are served."""

    host: str = "127.0.0.1"
    """Address of this machine on which requests are taken."""
    port: int = 8420
    url: str = ""
    """Address that people type, if it is another one: `https://energie.example.org`."""
    proxies: tuple[str, ...] = ()
    """Addresses of programs that pass requests on, and whose word on the sender counts."""
    certificate: Path | None = None
    key: Path | None = None

    @property
    def address(self) -> str:
        """Return what people type."""
        scheme = "https" if self.certificate else "http"
        return self.url.rstrip("/") or f"{scheme}://{self.host}:{self.port}"

    @property
    def hosts(self) -> list[str]:
        """Return the names under which the server answers.

        Any other name that leads here is one that somebody else has pointed at this machine.
        """
        return [*LOCAL, self.host, urlsplit(self.address).hostname or ""]

    def check(self) -> None:
        """Refuse to be reached from elsewhere without encryption.

        Raises:
            InputError: passwords and bills would be readable on the way, or the address is none.
        """
        parts = urlsplit(self.address)
        if parts.scheme not in {"http", "https"} or not parts.hostname or parts.path:
            text = f"{self.url!r} is no address such as https://energie.example.org"
            raise InputError([Problem("--url", text)])
        if parts.scheme == "http" and parts.hostname not in LOCAL:
            text = (
                f"{self.address} would send passwords and bills unencrypted; give --certificate "
                "and --key, or let a proxy encrypt and name its address with --url https://..."
            )
            raise InputError([Problem("--host", text)])

    def check_port(self) -> None:
        """Refuse a port that another program has, before its address is shown to anybody.

        Raises:
            InputError: the port is taken, or this user may not take it.
        """
        try:
            found = socket.getaddrinfo(self.host, self.port, type=socket.SOCK_STREAM)
        except OSError as error:
            text = f"{self.host!r} is no address of this machine, such as 127.0.0.1"
            raise InputError([Problem("--host", text)]) from error
        for family, *_, address in found:
            try:
                socket.create_server(address, family=family).close()
            except OSError as error:
                # Others are left to the server: it does without IPv6 where there is none.
                if error.errno in {errno.EADDRINUSE, errno.EACCES}:
                    text = (
                        f"{self.port} cannot be used on {self.host}: {os.strerror(error.errno)}; "
                        "choose another one with --port, 1024 to 65535"
                    )
                    raise InputError([Problem("--port", text)]) from error


def first_invitation(site: Site) -> str:
    """Return the path of an invitation for the operator; empty when one has an account."""
    if any(one.role is Role.OPERATOR for one in site.accounts.everyone()):
        return ""
    token = site.accounts.invite("office", Role.OPERATOR, "", site.now_s())
    return f"/invitation/{token}"


def serve(site: Site, place: Place) -> None:
    """Serve until the process is told to stop."""
    uvicorn.run(
        make_app(site, place.hosts, "" if is_local(place.address) else place.address),
        host=place.host,
        port=place.port,
        log_level="warning",
        server_header=False,
        proxy_headers=bool(place.proxies),
        forwarded_allow_ips=list(place.proxies),
        ssl_certfile=place.certificate,
        ssl_keyfile=place.key,
    )
