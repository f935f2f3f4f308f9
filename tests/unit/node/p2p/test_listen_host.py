"""The default listen address, with a simulated name server and simulated interfaces."""

import errno
import socket

import pytest

from gridpact.node.p2p.listen_host import ALL_IPV4, ALL_IPV6, choose_listen_host

OWN, ROUTER, FOREIGN_IPV6 = "192.0.2.7", "198.51.100.1", "2001:db8::1"


@pytest.mark.parametrize(
    ("announced", "addresses", "expected"),
    [
        ("127.0.0.2", ["127.0.0.2"], "127.0.0.2"),
        ("::1", ["::1"], "::1"),
        ("localhost", ["127.0.0.1"], "localhost"),
        (OWN, [OWN], OWN),
        ("node.test", [OWN], "node.test"),
        (ROUTER, [ROUTER], ALL_IPV4),
        ("node.test", ["127.0.1.1"], ALL_IPV4),
        ("node.test", [], ALL_IPV4),
        ("node.test", [FOREIGN_IPV6, ROUTER], ALL_IPV4),
        (FOREIGN_IPV6, [FOREIGN_IPV6], ALL_IPV6),
    ],
)
def test_a_validator_listens_where_its_peers_arrive(announced, addresses, expected, monkeypatch):
    def resolve(*_, **__):
        if not addresses:
            raise socket.gaierror
        return [
            (socket.AF_INET6 if ":" in host else socket.AF_INET, 0, 0, "", (host, 0))
            for host in addresses
        ]

    def bind(_, address):
        if address[0] in {ROUTER, FOREIGN_IPV6}:
            raise OSError(errno.EADDRNOTAVAIL, "")

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr(socket.socket, "bind", bind)
    assert choose_listen_host.__wrapped__(announced) == expected
