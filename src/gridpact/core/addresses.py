"""The form of a server's address in settings and options."""

from urllib.parse import urlsplit

_LOOPBACK = ("localhost", "127.0.0.1", "::1")


def is_server_address(text: str) -> bool:
    """Return whether a text is the address of a server, with HTTPS unless it is on this computer.

    >>> is_server_address("https://anchors.example.org"), is_server_address("http://example.org")
    (True, False)
    """
    try:
        parts = urlsplit(text)
        host, port = (parts.hostname or "").encode("idna").decode(), parts.port
    except ValueError:
        return False
    is_secure = parts.scheme == "https" or (parts.scheme == "http" and host in _LOOPBACK)
    is_bare = text.removesuffix("/") == f"{parts.scheme}://{parts.netloc}"
    is_plain = text.isprintable() and not set(text) & set(" @")
    return is_secure and is_bare and is_plain and bool(host) and port != 0
