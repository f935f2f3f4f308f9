"""Sparse Merkle map of the state, with membership and non-membership proofs.

The map is a binary trie over the 256-bit key hash, shaped like a Jellyfish Merkle tree: an empty
subtree is 32 zero bytes, a subtree with one leaf is that leaf at any depth, and any other subtree
is an inner node. The root depends only on the content, not on the order or batching of updates.
Nodes are immutable and shared, so older maps stay usable. Keys are opaque and contents are hashes.

    key hash = sha256(02 || key)
    leaf     = sha256(03 || key hash || content)
    inner    = sha256(04 || left || right)

For domain separation, these tags differ from the tags 00 and 01 in `trees`.

In memory, a subtree with few keys is one byte string, and its inner nodes are hashed when needed.

Source: [JMT21], the shape. Ours: all nodes are binary and carry no version.
"""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from hashlib import sha256
from itertools import chain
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
_DATA_SIZE: Final = 2 * _HASH_SIZE
_LEAF_SIZE: Final = 3 * _HASH_SIZE
"""Size of a leaf in memory: key hash || content || the leaf's own hash."""
_BUCKET_LEAVES: Final = 3
"""Most leaves in a bucket. Larger buckets need less memory, but more hashing for each change."""
_PART_BITS: Final = 4
"""Leading bits of the key hashes that are sorted together when a whole map is built."""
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


@final
class _Bucket(msgspec.Struct, frozen=True, gc=False, eq=False):
    """A subtree with at most `_BUCKET_LEAVES` keys."""

    hash: bytes
    leaves: bytes
    """The leaves in ascending order."""

    def split(self) -> list[bytes]:
        data = self.leaves
        return [data[at : at + _LEAF_SIZE] for at in range(0, len(data), _LEAF_SIZE)]


@final
class _Inner(msgspec.Struct, frozen=True, gc=False, eq=False):
    """A subtree with more keys than a bucket holds."""

    hash: bytes
    """sha256(04 || hash of left || hash of right)."""
    left: _Bucket | _Inner
    """Keys whose next bit is 0."""
    right: _Bucket | _Inner
    """Keys whose next bit is 1."""


_Node = _Bucket | _Inner
_EMPTY: Final = _Bucket(EMPTY_ROOT, b"")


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

    @staticmethod
    def from_contents(contents: Iterable[tuple[bytes, bytes]]) -> StateMap:
        """Return the map of distinct keys and their content hashes, without holding the keys."""
        result = StateMap.empty()
        for leaves in _sort_in_parts(contents):
            result = result._apply([*map(_make_leaf, leaves)])  # noqa: SLF001
        return result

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
        for content in changes.values():
            if content is not None and len(content) != _HASH_SIZE:
                raise InvariantError(f"a content hash of {len(content)} bytes; 32 are needed")
        return self._apply(
            [
                key_hash(key) if content is None else _make_leaf(key_hash(key) + content)
                for key, content in changes.items()
            ]
        )

    def _apply(self, updates: list[bytes]) -> StateMap:
        batch = _Batch(updates)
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
            siblings.append(None if sibling is _EMPTY else sibling.hash)
        leaves = node.split()
        while len(leaves) > 1:
            height -= 1
            sides: tuple[list[bytes], list[bytes]] = [], []
            for leaf, leaf_path in zip(leaves, _list_paths(leaves), strict=True):
                sides[(leaf_path ^ path) >> height & 1].append(leaf)
            leaves, beside = sides
            siblings.append(
                _hash_range(beside, _list_paths(beside), 0, len(beside), height) if beside else None
            )
        siblings.reverse()
        other = None
        if leaves and not leaves[0].startswith(key_hash(key)):
            other = MapLeaf(leaves[0][:_HASH_SIZE], leaves[0][_HASH_SIZE:_DATA_SIZE])
        return MapProof(tuple(siblings), other)


@lru_cache(maxsize=2**14)
def key_hash(key: bytes) -> bytes:
    """Return the hash whose bits are the key's path. It is cached because most keys recur."""
    return sha256(_KEY + key).digest()


def compute_map_root(contents: Iterable[tuple[bytes, bytes]]) -> bytes:
    """Return the root of `StateMap.from_contents` in a fraction of its memory."""
    leaves = chain.from_iterable(_sort_in_parts(contents))
    return compute_sorted_root((leaf[:_HASH_SIZE], leaf[_HASH_SIZE:]) for leaf in leaves)


def prove_contents(
    contents: Iterable[tuple[bytes, bytes]], keys: Iterable[bytes]
) -> tuple[bytes, dict[bytes, MapProof]]:
    """Return the root and some proofs of `StateMap.from_contents` in a fraction of its memory."""
    paths = {key: int.from_bytes(key_hash(key)) for key in keys}
    top: _Node = _EMPTY
    for leaves in _sort_in_parts(contents):
        top = _Batch([*map(_make_leaf, leaves)]).apply_to(top)
        top = _prune(top, [*paths.values()], 0)
    return top.hash, {key: StateMap(top, 0).prove(key) for key in paths}


def _prune(node: _Node, paths: list[int], depth: int) -> _Node:
    """Keep only the hash of each subtree that neither the paths nor a later part can enter."""
    if isinstance(node, _Bucket):
        return node
    if depth >= _PART_BITS and not paths:
        return _Inner(node.hash, _EMPTY, _EMPTY)
    bit = 1 << DEPTH_MAX - 1 - depth
    left = _prune(node.left, [path for path in paths if not path & bit], depth + 1)
    right = _prune(node.right, [path for path in paths if path & bit], depth + 1)
    return _Inner(node.hash, left, right)


def _sort_in_parts(contents: Iterable[tuple[bytes, bytes]]) -> Iterator[list[bytes]]:
    """Yield key hash || content in ascending parts; all at once would outweigh the map itself."""
    parts = [bytearray() for _ in range(2**_PART_BITS)]
    for key, content in contents:
        leaf = sha256(_KEY + key).digest() + content
        parts[leaf[0] >> 8 - _PART_BITS] += leaf
    while parts:
        data = bytes(parts.pop(0))
        yield sorted([data[at : at + _DATA_SIZE] for at in range(0, len(data), _DATA_SIZE)])


def compute_sorted_root(leaves: Iterable[tuple[bytes, bytes]]) -> bytes:
    """Return the root of (key hash, content) pairs in ascending order, without building the map."""
    nodes = (
        (int.from_bytes(path, "big"), sha256(_LEAF + path + content).digest())
        for path, content in leaves
    )
    first, second = next(nodes, None), next(nodes, None)

    def hash_subtree(prefix: int, height: int) -> bytes:
        nonlocal first, second
        if first is None or first[0] >> height != prefix:
            return EMPTY_ROOT
        if second is None or second[0] >> height != prefix:
            _, leaf_hash = first
            first, second = second, next(nodes, None)
            return leaf_hash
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


def _make_leaf(data: bytes) -> bytes:
    return data + sha256(_LEAF + data).digest()


def _list_paths(leaves: list[bytes]) -> list[int]:
    """Return the key hashes as integers; bit 255 selects the branch at the root."""
    return [int.from_bytes(leaf[:_HASH_SIZE]) for leaf in leaves]


def _hash_range(leaves: list[bytes], paths: list[int], low: int, high: int, height: int) -> bytes:
    """Hash the subtree of this height with a non-empty range of ascending leaves."""
    if high - low == 1:
        return leaves[low][_DATA_SIZE:]
    path = paths[low]
    bit = (path ^ paths[high - 1]).bit_length() - 1
    middle = low + 1
    while not paths[middle] >> bit & 1:  # A bucket is too small for bisection to pay.
        middle += 1
    left = _hash_range(leaves, paths, low, middle, bit)
    node = sha256(_INNER + left + _hash_range(leaves, paths, middle, high, bit)).digest()
    # Above the first bit in which the paths differ, each node has an empty sibling.
    while (bit := bit + 1) < height:
        pair = EMPTY_ROOT + node if path >> bit & 1 else node + EMPTY_ROOT
        node = sha256(_INNER + pair).digest()
    return node


def _build(leaves: list[bytes], paths: list[int], low: int, high: int, height: int) -> _Node:
    """Build the subtree of this height with a range of ascending leaves."""
    if high == low:
        return _EMPTY
    if high - low <= _BUCKET_LEAVES:
        return _Bucket(_hash_range(leaves, paths, low, high, height), b"".join(leaves[low:high]))
    height -= 1
    middle = bisect_left(paths, (paths[low] >> height | 1) << height, low, high)
    left = _build(leaves, paths, low, middle, height)
    right = _build(leaves, paths, middle, high, height)
    return _Inner(sha256(_INNER + left.hash + right.hash).digest(), left, right)


class _Batch:
    """Updates sorted by path, so that the updates below any node form a contiguous range."""

    __slots__ = ("_paths", "_updates", "added")

    def __init__(self, updates: list[bytes]) -> None:
        self.added = 0
        """Net number of keys added by applying the batch."""
        self._updates = sorted(updates)
        """Each new leaf, and the key hash alone of each removed one."""
        self._paths = _list_paths(self._updates)

    def apply_to(self, top: _Node) -> _Node:
        """Return the whole tree after all changes."""
        return self._apply_range(top, 0, len(self._paths), DEPTH_MAX) if self._paths else top

    def _apply_range(self, node: _Node, low: int, high: int, height: int) -> _Node:
        """Apply a non-empty range of updates to a subtree of the given height."""
        if type(node) is _Bucket:
            return self._rebuild(node, low, high, height)
        paths = self._paths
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
        node_hash = sha256(_INNER + left.hash + right.hash).digest()
        if type(left) is _Bucket and type(right) is _Bucket:
            size = len(left.leaves) + len(right.leaves)
            if size <= _LEAF_SIZE:  # A single leaf replaces its parent, as does an empty subtree.
                return left if left.leaves else right
            if size <= _BUCKET_LEAVES * _LEAF_SIZE:
                return _Bucket(node_hash, left.leaves + right.leaves)
        return _Inner(node_hash, left, right)

    def _rebuild(self, bucket: _Bucket, low: int, high: int, height: int) -> _Node:
        """Apply a range of updates to a bucket, which may outgrow its size."""
        if bucket is _EMPTY and min(map(len, self._updates[low:high])) == _LEAF_SIZE:
            self.added += high - low
            return _build(self._updates, self._paths, low, high, height)
        leaves = bucket.split()
        paths = _list_paths(leaves)
        self.added -= len(leaves)
        for index in range(low, high):
            path = self._paths[index]
            at = bisect_left(paths, path)
            if at < len(paths) and paths[at] == path:
                del paths[at], leaves[at]
            if len(update := self._updates[index]) == _LEAF_SIZE:
                paths.insert(at, path)
                leaves.insert(at, update)
        self.added += len(leaves)
        return _build(leaves, paths, 0, len(leaves), height)
