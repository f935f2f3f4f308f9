"""Errors for a signer that rejects a request or is unreachable."""

from gridpact.core.errors import GridpactError, StoreError


class SignerRefusedError(GridpactError):
    """A request that would double-sign or is out of protocol; nothing was signed."""


class SignerGoneError(StoreError):
    """The signer process is unreachable; the node cannot send anything and stops."""
