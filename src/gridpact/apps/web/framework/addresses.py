"""Distinguish local server addresses from those that other machines can reach."""

from urllib.parse import quote, unquote, urlsplit

LOCAL = ("127.0.0.1", "localhost", "::1")
_ANY = "0.0.0.0"  # noqa: S104 - taken as an address that nobody can type, not listened on


def is_local(address: str) -> bool:
    """Return whether an address is reachable only from the server's own machine.

    >>> is_local("http://127.0.0.1:8420"), is_local("https://energie.example.org")
    (True, False)
    """
    return urlsplit(address).hostname in {*LOCAL, _ANY}


def own_path(address: str) -> str:
    """Return the address if it is a path on this server, otherwise `/`.

    >>> own_path("/me?day=2026-11-03"), own_path("//example.org/"), own_path("https://example.org")
    ('/me?day=2026-11-03', '/', '/')
    """
    # Browsers read `//` and `/\` as the start of another host. Quoting disarms tabs and newlines.
    is_own = address[:1] == "/" and address[:2] != "//" and "\\" not in unquote(address)
    return quote(address, safe="/?=&#%-._~") if is_own else "/"
