"""Tell who can open an address of the server: others too, or only its own machine."""

from __future__ import annotations

from urllib.parse import urlsplit

LOCAL = ("127.0.0.1", "localhost", "::1")
_ANY = "0.0.0.0"  # noqa: S104 - taken as an address that nobody can type, not listened on


def is_local(address: str) -> bool:
    """Tell whether only programs on the server's machine can open an address.

    >>> is_local("http://127.0.0.1:8420"), is_local("https://energie.example.org")
    (True, False)
    """
    return urlsplit(address).hostname in {*LOCAL, _ANY}
