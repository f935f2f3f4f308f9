"""Peer connections between validators: TLS 1.3, pinned certificates and best-effort frames."""

from gridpact.node.p2p.connection import Limits
from gridpact.node.p2p.counts import Counts
from gridpact.node.p2p.identity import Member, make_identity, write_key
from gridpact.node.p2p.mesh import Mesh
from gridpact.node.p2p.rejections import LinkError, Reason

__all__ = [
    "Counts",
    "Limits",
    "LinkError",
    "Member",
    "Mesh",
    "Reason",
    "make_identity",
    "write_key",
]
