"""Encrypted key files, and a signer process that protects against double-signing."""

from gridpact.node.signer.client import Ed25519Verifier, SignerClient, is_withheld
from gridpact.node.signer.errors import SignerGoneError, SignerRefusedError
from gridpact.node.signer.folder import add_key, allow, make_key, reseal, show, use_key
from gridpact.node.signer.keyfile import Rotation
from gridpact.node.signer.process import SignerProcess

__all__ = [
    "Ed25519Verifier",
    "Rotation",
    "SignerClient",
    "SignerGoneError",
    "SignerProcess",
    "SignerRefusedError",
    "add_key",
    "allow",
    "is_withheld",
    "make_key",
    "reseal",
    "show",
    "use_key",
]
