"""Counters of a validator's peer connections."""

from collections import Counter
from dataclasses import dataclass, field

from gridpact.node.p2p.rejections import Reason


@dataclass(slots=True)
class Counts:
    """Traffic and connection counters of a mesh since its creation."""

    frames_in: int = 0
    frames_out: int = 0
    """Frames written to a connection; they may still be lost with it."""
    bytes_in: int = 0
    """Bytes of complete frames, including headers."""
    bytes_out: int = 0
    away: int = 0
    """Frames dropped because the peer was not connected."""
    behind: int = 0
    """Frames dropped because the peer's send buffer was full."""
    connected: int = 0
    """Outbound connections with a valid greeting."""
    unreached: int = 0
    """Connection attempts that ended before a greeting, without a protocol violation."""
    missing: dict[str, str] = field(default_factory=dict)
    """Address and failure reason of each peer whose last connection attempt failed, by name."""
    refusals: Counter[tuple[str, Reason]] = field(default_factory=Counter)
    """Rejected connections by peer (or `UNKNOWN`) and reason."""
    reached: frozenset[str] = frozenset()
    """Peers with an outbound connection. It is replaced whole, because other threads read it."""
    is_second_copy: bool = False
    """Whether the peers dial another process that runs as this validator."""
