"""Merkle trees over lists: roots, inclusion proofs and an append-only frontier.

As in RFC 6962, leaves and inner nodes have different hash prefixes, so that an inner node cannot
pose as a leaf, and the size of the left subtree is the largest power of two below the tree's size.

Source: [RFC6962], section 2.1; proof verification follows its successor RFC 9162, 2.1.3.2.
"""

from collections.abc import Iterable, Sequence
from hashlib import sha256
from typing import Final

import msgspec

from gridpact.core.errors import invariant

EMPTY_TREE: Final = sha256(b"").digest()
"""Root of the tree without leaves."""

_HASH_SIZE: Final = 32
_LEAF: Final = b"\x00"
_INNER: Final = b"\x01"


def leaf_hash(data: bytes) -> bytes:
    """Hash a leaf that holds `data`.

    >>> leaf_hash(b"").hex()[:16]
    '6e340b9cffb37a98'
    """
    return sha256(_LEAF + data).digest()


def root_over(leaves: Iterable[bytes]) -> bytes:
    """Compute the root over the data of leaves, in the order given.

    >>> root_over([b"only"]) == leaf_hash(b"only")
    True
    """
    return merkle_root([sha256(_LEAF + data).digest() for data in leaves])


def merkle_root(leaf_hashes: Sequence[bytes]) -> bytes:
    """Compute the root over leaves in the order given.

    >>> merkle_root([]) == EMPTY_TREE
    True
    >>> merkle_root([leaf_hash(b"only")]) == leaf_hash(b"only")
    True
    """
    if not leaf_hashes:
        return EMPTY_TREE
    level = leaf_hashes
    while len(level) > 1:
        level = _parents(level)
    return level[0]


def inclusion_proof(leaf_hashes: Sequence[bytes], index: int) -> list[bytes]:
    """Return the sibling hashes from leaf `index` up to the root, lowest first.

    Raises:
        InvariantError: there is no such leaf.
    """
    invariant(
        0 <= index < len(leaf_hashes),
        f"leaf {index} is outside a tree of {len(leaf_hashes)} leaves",
    )
    proof = []
    level = leaf_hashes
    while len(level) > 1:
        sibling = index ^ 1
        if sibling < len(level):
            proof.append(level[sibling])
        level = _parents(level)
        index >>= 1
    return proof


def verify_inclusion(
    leaf_hash: bytes, index: int, size: int, proof: Sequence[bytes], root: bytes
) -> bool:
    """Return whether `proof` shows that leaf `index` in a tree of `size` leaves has this hash.

    Only `root` and `size` are trusted; malformed arguments return False and never raise. Each claim
    has exactly one valid proof. A root does not reveal the tree size, and an index is meaningless
    with a wrong size, so authenticate both together if the leaf's position matters.

    Source: [RFC6962], 2.1.1; the steps are those of RFC 9162, 2.1.3.2.
    """
    if not (type(index) is type(size) is int and 0 <= index < size):
        return False
    if not (isinstance(proof, list | tuple) and all(map(_is_hash, (leaf_hash, root, *proof)))):
        return False
    node, last = leaf_hash, size - 1
    for sibling in proof:
        if last == 0:
            return False
        if index & 1 or index == last:
            node = sha256(_INNER + sibling + node).digest()
            # The last node of a level has no sibling while its number is even: it moves up.
            while not index & 1 and index:
                index >>= 1
                last >>= 1
        else:
            node = sha256(_INNER + node + sibling).digest()
        index >>= 1
        last >>= 1
    return last == 0 and node == root


class Frontier(msgspec.Struct, frozen=True, gc=False):
    """An append-only Merkle tree that stores only the roots of its full subtrees.

    >>> Frontier().append(leaf_hash(b"a")).root() == merkle_root([leaf_hash(b"a")])
    True
    """

    count: int = 0
    """Leaves so far."""
    hashes: tuple[bytes, ...] = ()
    """Roots of the full subtrees, one for each 1 in the binary form of `count`, largest first."""

    def __post_init__(self) -> None:
        if self.count < 0 or len(self.hashes) != self.count.bit_count():
            invariant(False, f"{len(self.hashes)} subtrees do not make up {self.count} leaves")

    def append(self, leaf_hash: bytes) -> Frontier:
        """Return the tree with one more leaf."""
        return self.extend((leaf_hash,))

    def extend(self, leaf_hashes: Iterable[bytes]) -> Frontier:
        """Return the tree with more leaves."""
        count = self.count
        hashes = list(self.hashes)
        for leaf in leaf_hashes:
            node, full = leaf, count
            # As in a binary increment, each trailing 1 bit merges two equal-sized subtrees.
            while full & 1:
                node = sha256(_INNER + hashes.pop() + node).digest()
                full >>= 1
            hashes.append(node)
            count += 1
        return Frontier(count, tuple(hashes))

    def root(self) -> bytes:
        """Compute the root over all leaves so far, equal to `merkle_root` of them."""
        if not self.hashes:
            return EMPTY_TREE
        *larger, node = self.hashes
        for subtree in reversed(larger):
            node = sha256(_INNER + subtree + node).digest()
        return node


def _parents(level: Sequence[bytes]) -> list[bytes]:
    """Return the level above: pairs are hashed, an odd last node moves up as it is."""
    above = [
        sha256(_INNER + left + right).digest()
        for left, right in zip(level[::2], level[1::2], strict=False)
    ]
    if len(level) & 1:
        above.append(level[-1])
    return above


def _is_hash(value: object) -> bool:
    return isinstance(value, bytes) and len(value) == _HASH_SIZE
