"""Sparse Merkle map of the state, with membership and non-membership proofs.

The map is a binary trie over the 256-bit key hash, shaped like a Jellyfish Merkle tree: an empty
subtree is 32 zero bytes, a subtree with one leaf is that leaf at any depth, and any other subtree
is an inner node. The root depends only on the content, not on the order or batching of updates.
Nodes are immutable and shared, so older maps stay usable. Keys are opaque and contents are hashes.

    key hash = sha256(02 || key)
    leaf     = sha256(03 || key hash || content)
    inner    = sha256(04 || left || right)

For domain separation, these tags differ from the tags 00 and 01 in `trees`.

Source: [JMT21], the shape. Ours: all nodes are binary and carry no version.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import sha256
from typing import Annotated, Final, final

import msgspec
from msgspec import Meta

from gridpact.core.codec import Hash, Wire
from gridpact.core.errors import InvariantError

EMPTY_ROOT: Final = bytes(32)
"""Hash of an empty subtree; it has no known preimage."""
DEPTH_MAX: Final = 256
"""Number of bits in a key hash, and therefore the maximum path length."""

_HASH_SIZE: Final = 32
_KEY: Final = b"\x02"
_LEAF: Final = b"\x03"
_INNER: Final = b"\x04"


class MapLeaf(Wire, frozen=True):
    """The leaf of another key, as it appears in a non-membership proof."""

    key_hash: Hash
    """Hash of the leaf's key."""
    content: Hash
    """Hash of the key's value."""


class MapProof(Wire, frozen=True):
    """A membership or non-membership proof for one key."""

    siblings: Annotated[tuple[Hash | None, ...], Meta(max_length=DEPTH_MAX)]
    """Sibling hashes from the end of the path up to the root; None for an empty subtree."""
    other: MapLeaf | None
    """The leaf of another key, if the path ends in one; None if it ends in the proven key's leaf
    or in an empty subtree."""


# Nodes form no cycles, so the garbage collector need not visit them (gc=False); visiting them more
# than doubled the time of a batch on 200,000 leaves.


class _Empty(msgspec.Struct, frozen=True, gc=False, eq=False):
    """A subtree without keys; `_EMPTY` is the only one."""

    hash: bytes
    """32 zero bytes."""


class _Leaf(msgspec.Struct, frozen=True, gc=False, eq=False):
    """A subtree with one key."""

    hash: bytes
    """sha256(03 || key hash || content)."""
    path: int
    """The key hash as an integer; bit 255 selects the branch at the root."""
    content: bytes
    """Hash of the key's value."""


@final
class _Inner(msgspec.Struct, frozen=True, gc=False, eq=False):
    """A subtree with two keys or more."""

    hash: bytes
    """sha256(04 || hash of left || hash of right)."""
    left: _Empty | _Leaf | _Inner
    """Keys whose next bit is 0."""
    right: _Empty | _Leaf | _Inner
    """Keys whose next bit is 1."""


_Node = _Empty | _Leaf | _Inner
_EMPTY: Final = _Empty(EMPTY_ROOT)


@dataclass(frozen=True, slots=True, eq=False)
class StateMap:
    """An immutable map from keys to content hashes with a Merkle root."""

    _top: _Node = field(repr=False)
    """Root node."""
    _count: int
    """Number of keys."""

    @staticmethod
    def empty() -> StateMap:
        """Return the empty map.

        >>> StateMap.empty().root == bytes(32)
        True
        """
        return StateMap(_EMPTY, 0)

    @property
    def root(self) -> bytes:
        """Return the hash of the whole map; 32 zero bytes if it is empty."""
        return self._top.hash

    def __len__(self) -> int:
        return self._count

    def with_changes(self, changes: Mapping[bytes, bytes | None]) -> StateMap:
        """Return the map after a batch of changes; this one stays as it is.

        Every inner node on a changed path is hashed once, however many changes lie below it, so
        one large batch is cheaper than many small ones.

        Args:
            changes: content hash (32 bytes) for each key to add or replace, None for each key to
                remove. Removing an absent key changes nothing.
        Raises:
            InvariantError: a content is not 32 bytes long.
        """
        batch = _Batch(changes)
        top = batch.apply_to(self._top)
        return StateMap(top, self._count + batch.added)

    def prove(self, key: bytes) -> MapProof:
        """Prove the content of `key`, or its absence."""
        path = int.from_bytes(key_hash(key), "big")
        siblings: list[bytes | None] = []
        node: _Node = self._top
        height = DEPTH_MAX
        while isinstance(node, _Inner):
            height -= 1
            left, right = node.left, node.right
            node, sibling = (right, left) if path >> height & 1 else (left, right)
            siblings.append(None if isinstance(sibling, _Empty) else sibling.hash)
        siblings.reverse()
        other = None
        if isinstance(node, _Leaf) and node.path != path:
            other = MapLeaf(node.path.to_bytes(_HASH_SIZE, "big"), node.content)
        return MapProof(tuple(siblings), other)


@lru_cache(maxsize=2**14)
def key_hash(key: bytes) -> bytes:
    """Return the hash whose bits are the key's path. It is cached because most keys recur."""
    return sha256(_KEY + key).digest()


def compute_sorted_root(leaves: Iterable[tuple[bytes, bytes]]) -> bytes:
    """Return the root of (key hash, content) pairs in ascending order, without building the map."""
    nodes = (
        _Leaf(sha256(_LEAF + path + content).digest(), int.from_bytes(path, "big"), content)
        for path, content in leaves
    )
    first, second = next(nodes, None), next(nodes, None)

    def hash_subtree(prefix: int, height: int) -> bytes:
        nonlocal first, second
        if first is None or first.path >> height != prefix:
            return EMPTY_ROOT
        if second is None or second.path >> height != prefix:
            leaf, first, second = first, second, next(nodes, None)
            return leaf.hash
        left = hash_subtree(2 * prefix, height - 1)
        return sha256(_INNER + left + hash_subtree(2 * prefix + 1, height - 1)).digest()

    return hash_subtree(0, DEPTH_MAX)


def verify_map_proof(root: bytes, key: bytes, content: bytes | None, proof: MapProof) -> bool:
    """Return whether `proof` shows that the map with this root has `content` at `key`.

    If `content` is None, the proof must show that the key is absent. Only `root` is trusted;
    malformed arguments return False and never raise. Each claim has exactly one valid proof.
    """
    if not _well_formed(root, key, content, proof):
        return False
    siblings, other = proof.siblings, proof.other
    hashed_key = key_hash(key)
    path = int.from_bytes(hashed_key, "big") >> DEPTH_MAX - len(siblings)
    if content is not None:
        if other is not None:
            return False
        node = sha256(_LEAF + hashed_key + content).digest()
    elif other is None:
        node = EMPTY_ROOT
    else:
        # Another key's leaf says something about this key only if both share the whole path.
        other_path = int.from_bytes(other.key_hash, "big") >> DEPTH_MAX - len(siblings)
        if other.key_hash == hashed_key or other_path != path:
            return False
        node = sha256(_LEAF + other.key_hash + other.content).digest()
    for sibling in siblings:
        sibling_hash = EMPTY_ROOT if sibling is None else sibling
        pair = sibling_hash + node if path & 1 else node + sibling_hash
        node = sha256(_INNER + pair).digest()
        path >>= 1
    return node == root


def _well_formed(root: object, key: object, content: object, proof: object) -> bool:
    """Whether a root, key, content hash and Merkle proof have canonical types and sizes."""
    if not (_is_hash(root) and isinstance(key, bytes) and isinstance(proof, MapProof)):
        return False
    if not (content is None or _is_hash(content)):
        return False
    siblings: object = proof.siblings
    other: object = proof.other
    if not (isinstance(siblings, tuple) and len(siblings) <= DEPTH_MAX):
        return False
    # Proofs are canonical: an empty sibling is always written as None, and the lowest sibling is
    # never empty, because the path would then have ended higher up.
    if not all(sibling is None or _is_hash(sibling) for sibling in siblings):
        return False
    if siblings and (siblings[0] is None or EMPTY_ROOT in siblings):
        return False
    if other is None:
        return True
    return isinstance(other, MapLeaf) and _is_hash(other.key_hash) and _is_hash(other.content)


def _is_hash(value: object) -> bool:
    return isinstance(value, bytes) and len(value) == _HASH_SIZE


def _pair(first: _Leaf, second: _Leaf, height: int) -> _Inner:
    """Build a two-leaf subtree: a fork at the first differing bit and a chain of nodes above it."""
    fork = (first.path ^ second.path).bit_length() - 1
    left, right = (second, first) if first.path >> fork & 1 else (first, second)
    node = _Inner(sha256(_INNER + left.hash + right.hash).digest(), left, right)
    for bit in range(fork + 1, height):
        if first.path >> bit & 1:
            node = _Inner(sha256(_INNER + EMPTY_ROOT + node.hash).digest(), _EMPTY, node)
        else:
            node = _Inner(sha256(_INNER + node.hash + EMPTY_ROOT).digest(), node, _EMPTY)
    return node


def _build(leaves: list[_Leaf], paths: list[int], low: int, high: int, height: int) -> _Node:
    """Build the subtree of this height with the leaves in a range of ascending paths."""
    if high - low == 2:
        return _pair(leaves[low], leaves[low + 1], height)
    if high - low < 2:
        return leaves[low] if high > low else _EMPTY
    height -= 1
    middle = bisect_left(paths, (paths[low] >> height | 1) << height, low, high)
    left = _build(leaves, paths, low, middle, height)
    right = _build(leaves, paths, middle, high, height)
    return _Inner(sha256(_INNER + left.hash + right.hash).digest(), left, right)


class _Batch:
    """Updates sorted by path, so that the updates below any node form a contiguous range."""

    __slots__ = ("_leaves", "_paths", "added")

    added: int
    """Net number of keys added by applying the batch."""
    _paths: list[int]
    """Paths of the updated keys, ascending."""
    _leaves: list[_Leaf | None]
    """New leaf of each path, or None to remove the key."""

    def __init__(self, changes: Mapping[bytes, bytes | None]) -> None:
        self.added = 0
        self._paths = []
        self._leaves = []
        contents = {key_hash(key): content for key, content in changes.items()}
        for hashed_key in sorted(contents):
            path, content = int.from_bytes(hashed_key, "big"), contents[hashed_key]
            leaf = None
            if content is not None:
                if len(content) != _HASH_SIZE:
                    raise InvariantError(f"a content hash of {len(content)} bytes; 32 are needed")
                leaf = _Leaf(sha256(_LEAF + hashed_key + content).digest(), path, content)
            self._paths.append(path)
            self._leaves.append(leaf)

    def apply_to(self, top: _Node) -> _Node:
        """Return the whole tree after all changes."""
        return self._apply_range(top, 0, len(self._paths), DEPTH_MAX) if self._paths else top

    def _apply_range(self, node: _Node, low: int, high: int, height: int) -> _Node:
        """Apply a non-empty range of updates to a subtree of the given height."""
        paths = self._paths
        if type(node) is not _Inner:
            if high - low == 1:
                return self._apply_at_end(node, paths[low], self._leaves[low], height)
            return self._rebuild(node, low, high, height)
        height -= 1
        left, right = node.left, node.right
        prefix = paths[low] >> height
        if prefix & 1:
            right = self._apply_range(right, low, high, height)
        elif high - low == 1 or paths[high - 1] >> height == prefix:
            left = self._apply_range(left, low, high, height)
        else:
            middle = bisect_left(paths, (prefix | 1) << height, low, high)
            left = self._apply_range(left, low, middle, height)
            right = self._apply_range(right, middle, high, height)
        # A single leaf replaces its parent, and so does an empty subtree.
        if left is _EMPTY and type(right) is not _Inner:
            return right
        if right is _EMPTY and type(left) is not _Inner:
            return left
        return _Inner(sha256(_INNER + left.hash + right.hash).digest(), left, right)

    def _apply_at_end(
        self, node: _Empty | _Leaf, path: int, leaf: _Leaf | None, height: int
    ) -> _Node:
        """Apply an update to the leaf or empty subtree at the end of its path."""
        if isinstance(node, _Leaf) and node.path == path:
            if leaf is not None:
                return leaf
            self.added -= 1
            return _EMPTY
        if leaf is None:
            return node
        self.added += 1
        return _pair(node, leaf, height) if isinstance(node, _Leaf) else leaf

    def _rebuild(self, node: _Empty | _Leaf, low: int, high: int, height: int) -> _Node:
        """Apply two or more updates to a subtree with at most one key."""
        leaves = [leaf for leaf in self._leaves[low:high] if leaf is not None]
        if isinstance(node, _Leaf):
            self.added -= 1
            at = bisect_left(self._paths, node.path, low, high)
            if at == high or self._paths[at] != node.path:
                leaves.append(node)
                leaves.sort(key=lambda leaf: leaf.path)
        self.added += len(leaves)
        return _build(leaves, [leaf.path for leaf in leaves], 0, len(leaves), height)
