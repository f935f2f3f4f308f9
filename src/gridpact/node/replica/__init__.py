"""Host for the replicas of every consensus protocol: write-ahead log, peers and engine port."""

from gridpact.node.membership.settings import read_settings, write_settings
from gridpact.node.replica.folders import (
    accept_rotation,
    read_peers,
    trusted_by,
    wal_path,
    write_homes,
)
from gridpact.node.replica.newcomers import (
    admit,
    make_founder,
    make_newcomer,
    read_member,
    write_member,
)
from gridpact.node.replica.validator import serve

__all__ = [
    "accept_rotation",
    "admit",
    "make_founder",
    "make_newcomer",
    "read_member",
    "read_peers",
    "read_settings",
    "serve",
    "trusted_by",
    "wal_path",
    "write_homes",
    "write_member",
    "write_settings",
]
