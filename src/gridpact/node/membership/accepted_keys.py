"""`rotations.json`: the key rotations that the operator of a fixed validator set has accepted.

Commit certificates and view changes carry signatures from before a rotation, so the old key must
remain valid for them. It is closed by the first commit that the new key has signed, and counts for
no later view or height.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from gridpact.consensus.frames import body_of
from gridpact.consensus.pbft.certificates import read_proof
from gridpact.consensus.pbft.messages import Commit
from gridpact.consensus.votes import build_vouch_check, signers
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.core.log import get_logger
from gridpact.node.signer import Ed25519Verifier

ROTATIONS = "rotations.json"

_log = get_logger(__name__)


class AcceptedRotation(msgspec.Struct, frozen=True):
    """One replaced key of a validator, with the keys in hexadecimal."""

    name: str
    old_key: str
    new_key: str
    until: tuple[int, int] | None = None
    """Last view and height at which the old key is valid; None until the new key has voted."""


def read_rotations(home: Path) -> list[AcceptedRotation]:
    """Return a folder's accepted rotations; raise InputError if the file is damaged."""
    path = home / ROTATIONS
    try:
        rotations = msgspec.json.decode(path.read_bytes(), type=list[AcceptedRotation])
        for rotation in rotations:
            bytes.fromhex(rotation.old_key), bytes.fromhex(rotation.new_key)
    except FileNotFoundError:
        return []
    except (OSError, msgspec.MsgspecError, ValueError) as error:
        text = f"cannot be read: {error}; replace it with the copy of another validator"
        raise InputError([Problem(str(path), text)]) from error
    return rotations


def write_rotations(home: Path, rotations: list[AcceptedRotation]) -> None:
    """Replace a folder's `rotations.json` atomically."""
    write_atomically(home / ROTATIONS, msgspec.json.format(msgspec.json.encode(rotations)) + b"\n")


def find_current_key(rotations: list[AcceptedRotation], name: str, key: bytes) -> bytes:
    """Return the key that has succeeded a validator's key, or that key itself."""
    successors = {item.old_key: item.new_key for item in rotations if item.name == name}
    current = key.hex()
    while current in successors:
        current = successors.pop(current)
    return bytes.fromhex(current)


class HistoryVerifier(Ed25519Verifier):
    """Verifies each message with the key that was valid at its view and height.

    Args:
        keys: the validators' current keys; later changes take effect at once.
        rotations: the accepted rotations, which may also change later.
    """

    def __init__(self, keys: Mapping[str, bytes], rotations: list[AcceptedRotation]) -> None:
        super().__init__(keys)
        self._rotations = rotations

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Check that a known sender signed the data, with its current or a then valid key."""
        return super().verify(sender, data, signature) or any(
            self.verify_key(bytes.fromhex(item.old_key), data, signature)
            for item in self._rotations
            if item.name == sender and (item.until is None or _is_until(data, item.until))
        )


def close_rotations(
    home: Path,
    rotations: list[AcceptedRotation],
    chain: bytes,
    keys: Mapping[str, bytes],
    proof: bytes,
) -> None:
    """End the validity of old keys whose successors have signed a commit, and store that.

    A signer's view and height never decrease, so the old key has signed nothing beyond that commit.

    Args:
        rotations: the accepted rotations, which are changed in place.
        keys: the validators' current keys.
        proof: a commit proof from this validator's own replica.
    """
    names = {item.name for item in rotations if item.until is None}
    try:
        commit = read_proof(proof).certificate
    except msgspec.MsgspecError:
        return  # a protocol from another package has proofs of its own
    vote = Commit(commit.view, commit.height, commit.digest, commit.subject)
    vouches = build_vouch_check(chain, Ed25519Verifier(keys))
    switched = signers(vote, commit.signatures, commit.holder, names, vouches)
    for index, item in enumerate(rotations):
        if item.until is None and item.name in switched:
            rotations[index] = replace(item, until=(commit.view, commit.height))
            _log.info("old key retired", name=item.name, height=commit.height)
    if switched:
        write_rotations(home, rotations)


def _is_until(data: bytes, until: tuple[int, int]) -> bool:
    """Return whether a message, which begins with its tag, view and height, is old enough."""
    try:
        fields: Any = msgspec.msgpack.decode(body_of(data), type=list[msgspec.Raw])
        view, height = (msgspec.msgpack.decode(field, type=int) for field in fields[1:3])
    except msgspec.MsgspecError, ValueError, RecursionError:
        return False
    return view <= until[0] and height <= until[1]
