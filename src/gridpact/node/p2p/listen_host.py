"""The address on which a validator listens if its settings name only the one that it announces."""

import socket
from contextlib import suppress
from functools import cache
from ipaddress import ip_address

ALL_IPV4, ALL_IPV6 = "0.0.0.0", "::"  # noqa: S104 - only peers with known keys are accepted


@cache  # All listeners of a process agree, and only its start waits for the name server.
def choose_listen_host(announced: str) -> str:
    """Return the announced host if it is an address of this machine, and otherwise a wildcard."""
    if _is_loopback(announced):  # A network on one computer must stay unreachable from others.
        return announced
    try:
        addresses = socket.getaddrinfo(announced, 0, type=socket.SOCK_STREAM)
    except OSError, UnicodeError:  # Only the peers need to know the name.
        return ALL_IPV4
    family, *_, address = addresses[0]
    # Debian resolves a machine's own name to 127.0.1.1, where no peer could reach it.
    if not _is_loopback(str(address[0])):
        # Behind NAT this fails, because the address is the router's.
        with suppress(OSError), socket.socket(family) as trial:
            trial.bind(address)
            return announced
    return ALL_IPV4 if any(entry[0] == socket.AF_INET for entry in addresses) else ALL_IPV6


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return "localhost" in host.lower().split(".")
