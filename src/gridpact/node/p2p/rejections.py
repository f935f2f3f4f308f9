"""Countable reasons for rejecting or closing a peer connection."""

from enum import StrEnum


class Reason(StrEnum):
    """The violation committed by a peer, authenticated or not."""

    TLS = "tls"
    """The peer did not use TLS 1.3, or rejected our certificate."""
    CERTIFICATE = "certificate"
    """The certificate was missing, not pinned, or not that of the dialled member."""
    NAME = "name"
    """The name in the greeting does not match the certificate."""
    CHAIN = "chain"
    """The greeting names another chain."""
    VERSION = "version"
    """The greeting names another protocol version."""
    OVERSIZED = "oversized"
    """The announced frame length exceeds the limit."""
    MALFORMED = "malformed"
    """The data cannot be decoded."""
    SLOW = "slow"
    """A handshake or a frame was not completed in time."""
    CROWDED = "crowded"
    """The connection was evicted because too many were unauthenticated."""
    REMOVED = "removed"
    """The peer was removed from the network, or reports that we were."""
    REPLACED = "replaced"
    """The peer reports that another process has connected to it with our certificate."""


class LinkError(Exception):
    """A violation that ends a peer connection.

    Args:
        detail: a description for the log; it quotes only numbers and names from the peer.
    """

    def __init__(self, reason: Reason, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason
        self.detail = detail
