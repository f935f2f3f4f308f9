"""The first step of a signer's key rotation."""

from pathlib import Path

from gridpact.node.signer.folder import Rotation, endorse_successor, read_settings
from gridpact.node.signer.keyfile import Effort


def add_key(folder: Path, passphrase: bytes | None, *, effort: Effort | None = None) -> Rotation:
    """Create the next key beside the active one, and return the active key's endorsement of it."""
    return endorse_successor(folder, read_settings(folder).key, passphrase, effort)
