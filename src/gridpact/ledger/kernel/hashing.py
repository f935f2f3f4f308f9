"""The constructor of SHA-256 for the short inputs of Merkle nodes, salts and commitments."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from importlib import import_module

sha256 = hashlib.sha256
# OpenSSL 3.0 takes longer to prepare a hash than to hash a node. Python 3.11 has a leaner
# implementation with the same results; later versions have replaced it by one that gains nothing.
with suppress(ImportError):
    sha256 = import_module("_sha256").sha256
