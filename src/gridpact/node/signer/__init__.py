"""Encrypted key files, and a signer process that protects against double-signing."""

from gridpact.node.signer.client import Ed25519Verifier, SignerClient, is_withheld
from gridpact.node.signer.errors import SignerRefusedError
from gridpact.node.signer.folder import allow, make_key, reseal, show
from gridpact.node.signer.keyfile import Rotation
from gridpact.node.signer.process import SignerProcess

__all__ = [
    "Ed25519Verifier",
    "Rotation",
    "SignerClient",
    "SignerProcess",
    "SignerRefusedError",
    "allow",
    "is_withheld",
    "make_key",
    "reseal",
    "show",
]
