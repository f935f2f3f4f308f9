"""The state's Merkle map: hand-built trees, batch efficiency and proof verification.

Tests that need leaves at a chosen depth patch the key hash to the identity, since real hashes
cannot be chosen. `tests/properties` compares the map with its definition on random content.
"""

from collections.abc import Iterator
from hashlib import sha256

import pytest

from gridpact.core.codec import CodecError, decode, encode
from gridpact.core.errors import InvariantError
from gridpact.ledger.kernel import statemap
from gridpact.ledger.kernel.statemap import (
    DEPTH_MAX,
    EMPTY_ROOT,
    MapLeaf,
    MapProof,
    StateMap,
    key_hash,
    verify_map_proof,
)

A, B, C, D = (bytes([letter]) * 32 for letter in b"abcd")
"""Content hashes."""
EMPTY = StateMap.empty()


def at(bits: str) -> bytes:
    """Return a key whose hash is these bits followed by zeros; requires `own_hash`."""
    return int(bits.ljust(256, "0"), 2).to_bytes(32, "big")


def leaf(key: bytes, content: bytes) -> bytes:
    return sha256(b"\x03" + statemap.key_hash(key) + content).digest()


def inner(left: bytes, right: bytes) -> bytes:
    return sha256(b"\x04" + left + right).digest()


def many(count: int) -> dict[bytes, bytes]:
    return {b"key %d" % i: sha256(b"%d" % i).digest() for i in range(count)}


@pytest.fixture
def own_hash(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(statemap, "key_hash", lambda key: key)


# Shape


def test_the_empty_map_is_32_zero_bytes() -> None:
    assert EMPTY.root == EMPTY_ROOT == bytes(32)
    assert len(EMPTY) == 0
    assert EMPTY.with_changes({}).root == EMPTY_ROOT


def test_a_key_is_hashed_apart_from_leaves_and_inner_nodes() -> None:
    assert key_hash(b"key") == sha256(b"\x02key").digest()


def test_one_leaf_is_the_whole_tree() -> None:
    alone = EMPTY.with_changes({b"key": A})
    assert alone.root == sha256(b"\x03" + key_hash(b"key") + A).digest()
    assert len(alone) == 1


@pytest.mark.usefixtures("own_hash")
def test_leaves_sit_where_their_paths_diverge() -> None:
    left, high, low = at("0"), at("1101"), at("1100")
    tree = EMPTY.with_changes({left: A, high: B, low: C})
    fork = inner(leaf(low, C), leaf(high, B))
    stem = inner(EMPTY_ROOT, inner(fork, EMPTY_ROOT))
    assert tree.root == inner(leaf(left, A), stem)
    assert len(tree) == 3


@pytest.mark.usefixtures("own_hash")
def test_a_lone_leaf_rises_past_empty_subtrees() -> None:
    left, high, low = at("0"), at("1101"), at("1100")
    three = EMPTY.with_changes({left: A, high: B, low: C})
    assert three.with_changes({low: None}).root == inner(leaf(left, A), leaf(high, B))
    assert three.with_changes({left: None, low: None}).root == leaf(high, B)
    assert three.with_changes({left: None, low: None, high: None}).root == EMPTY_ROOT
    assert three.with_changes({left: None}).with_changes({low: None}).root == leaf(high, B)


@pytest.mark.usefixtures("own_hash")
def test_keys_may_differ_in_the_last_bit_only() -> None:
    even, odd = at("0" * 256), at("0" * 255 + "1")
    tree = EMPTY.with_changes({even: A}).with_changes({odd: B})
    assert tree.root == EMPTY.with_changes({odd: B, even: A}).root
    for key, content in ((even, A), (odd, B)):
        proof = tree.prove(key)
        assert len(proof.siblings) == DEPTH_MAX
        assert proof.siblings[1:] == (None,) * 255
        assert verify_map_proof(tree.root, key, content, proof)
        assert not verify_map_proof(tree.root, key, None, proof)
    assert tree.with_changes({even: None}).root == leaf(odd, B)


def test_the_root_of_a_thousand_keys_never_changes_unannounced() -> None:
    tree = EMPTY.with_changes(many(1000))
    assert tree.root.hex() == "1aabc98c68a8e602f354f40f92cd8ffe6b3bfd3df150b05f7c3af18cca37df73"


# Updates


def test_updating_a_map_leaves_the_original_unchanged() -> None:
    first = EMPTY.with_changes(many(50))
    root, proof = first.root, first.prove(b"key 7")
    second = first.with_changes({b"key 7": A, b"key 8": None, b"new": B})
    assert (len(first), len(second)) == (50, 50)
    assert first.root == root != second.root
    assert first.prove(b"key 7") == proof
    assert verify_map_proof(root, b"key 7", many(50)[b"key 7"], proof)
    assert verify_map_proof(second.root, b"key 7", A, second.prove(b"key 7"))
    with pytest.raises(AttributeError):
        first._top = second._top


def test_removing_an_absent_key_changes_nothing() -> None:
    tree = EMPTY.with_changes(many(50))
    for absent in ({b"absent": None}, {b"absent %d" % i: None for i in range(200)}):
        assert tree.with_changes(absent).root == tree.root
        assert len(tree.with_changes(absent)) == 50
        assert EMPTY.with_changes(absent).root == EMPTY_ROOT
        assert len(EMPTY.with_changes(absent)) == 0
        single = EMPTY.with_changes({b"key": A})
        assert single.with_changes(absent).root == single.root
        assert len(single.with_changes(absent)) == 1


def test_the_same_content_again_changes_nothing() -> None:
    tree = EMPTY.with_changes(many(50))
    assert tree.with_changes(many(50)).root == tree.root
    assert len(tree.with_changes(many(50))) == 50


def test_keys_may_be_of_any_length() -> None:
    keys = [b"", b"\x00", b"\x00\x00", b"k" * 1000]
    tree = EMPTY.with_changes(dict.fromkeys(keys, A))
    assert len(tree) == 4
    assert all(verify_map_proof(tree.root, key, A, tree.prove(key)) for key in keys)


@pytest.mark.parametrize("content", [b"", b"short", bytes(31), bytes(33)])
def test_content_of_the_wrong_length_rejects_the_whole_batch(content: bytes) -> None:
    tree = EMPTY.with_changes(many(5))
    root = tree.root
    with pytest.raises(InvariantError, match=f"{len(content)} bytes; 32 are needed"):
        tree.with_changes({b"good": A, b"bad": content})
    assert tree.root == root
    assert len(tree) == 5


def test_a_batch_hashes_each_changed_node_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the keys, their leaves and the inner nodes on their paths are hashed, once each."""
    monkeypatch.setattr(statemap, "_BUCKET_LEAVES", 1)  # A bucket is hashed as a whole.
    tree = EMPTY.with_changes(many(2000))
    changes = {b"key %d" % i: A for i in range(0, 2000, 10)}
    touched = {
        (depth, int.from_bytes(key_hash(key), "big") >> DEPTH_MAX - depth)
        for key in changes
        for depth in range(len(tree.prove(key).siblings))
    }
    calls = 0

    def counting_sha256(data: bytes) -> object:
        nonlocal calls
        calls += 1
        return sha256(data)

    key_hash.cache_clear()
    monkeypatch.setattr(statemap, "sha256", counting_sha256)
    tree.with_changes(changes)
    assert calls == 2 * len(changes) + len(touched)


# Proofs


def test_presence_and_absence_are_proven() -> None:
    content = many(200)
    tree = EMPTY.with_changes(content)
    for key, value in content.items():
        proof = tree.prove(key)
        assert proof.other is None
        assert verify_map_proof(tree.root, key, value, proof)
        assert not verify_map_proof(tree.root, key, A, proof)
        assert not verify_map_proof(tree.root, key, None, proof)
    ends = set()
    for key in (b"absent %d" % i for i in range(200)):
        proof = tree.prove(key)
        ends.add(proof.other is None)
        assert verify_map_proof(tree.root, key, None, proof)
        assert not verify_map_proof(tree.root, key, A, proof)
        assert not verify_map_proof(tree.root, key, EMPTY_ROOT, proof)
    assert ends == {True, False}, "both kinds of absence occur"


def test_everything_is_absent_from_the_empty_map() -> None:
    proof = EMPTY.prove(b"key")
    assert proof == MapProof((), None)
    assert verify_map_proof(EMPTY_ROOT, b"key", None, proof)
    assert not verify_map_proof(EMPTY_ROOT, b"key", EMPTY_ROOT, proof)
    assert not verify_map_proof(A, b"key", None, proof)


def test_proof_round_trips_through_the_codec() -> None:
    tree = EMPTY.with_changes(many(200))
    for key in (b"key 7", b"absent 1", b"absent 2", b"absent 3", b"absent 4"):
        proof = tree.prove(key)
        assert decode(MapProof, encode(proof)) == proof


@pytest.mark.parametrize(
    "proof",
    [
        MapProof((bytes(32),) * 257, None),
        MapProof((bytes(31),), None),
        MapProof((b"",), None),
        MapProof((), MapLeaf(bytes(33), bytes(32))),
        MapProof((), MapLeaf(bytes(32), b"")),
    ],
)
def test_malformed_proof_fails_to_decode(proof: MapProof) -> None:
    with pytest.raises(CodecError):
        decode(MapProof, encode(proof))


def proven() -> Iterator[tuple[bytes, bytes, bytes | None, MapProof]]:
    """(root, key, content, proof) of a present key, and of both kinds of absent ones."""
    content = many(40)
    tree = EMPTY.with_changes(content)
    absent = [b"absent %d" % i for i in range(40)]
    by_empty = next(key for key in absent if tree.prove(key).other is None)
    by_other = next(key for key in absent if tree.prove(key).other)
    for key in (b"key 7", by_empty, by_other):
        yield tree.root, key, content.get(key), tree.prove(key)


def flips(value: bytes) -> Iterator[bytes]:
    """Yield all values that differ in one bit."""
    number = int.from_bytes(value, "big")
    for bit in range(8 * len(value)):
        yield (number ^ 1 << bit).to_bytes(len(value), "big")


@pytest.mark.parametrize("claim", list(proven()))
def test_every_flipped_bit_is_noticed(claim: tuple[bytes, bytes, bytes | None, MapProof]) -> None:
    root, key, content, proof = claim
    assert verify_map_proof(root, key, content, proof)
    for wrong in flips(root):
        assert not verify_map_proof(wrong, key, content, proof)
    for place, sibling in enumerate(proof.siblings):
        for wrong in flips(sibling or EMPTY_ROOT):
            siblings = (*proof.siblings[:place], wrong, *proof.siblings[place + 1 :])
            assert not verify_map_proof(root, key, content, MapProof(siblings, proof.other))
    for wrong in flips(content or b""):
        assert not verify_map_proof(root, key, wrong, proof)
    if proof.other:
        for wrong in flips(proof.other.key_hash):
            other = MapLeaf(wrong, proof.other.content)
            assert not verify_map_proof(root, key, content, MapProof(proof.siblings, other))
        for wrong in flips(proof.other.content):
            other = MapLeaf(proof.other.key_hash, wrong)
            assert not verify_map_proof(root, key, content, MapProof(proof.siblings, other))


@pytest.mark.usefixtures("own_hash")
def test_an_empty_sibling_has_one_form() -> None:
    """The lowest sibling of a path is also never empty."""
    low, high = at("100"), at("101")
    tree = EMPTY.with_changes({low: A, high: B})
    proof = tree.prove(low)
    assert proof.siblings == (leaf(high, B), None, None)
    assert verify_map_proof(tree.root, low, A, proof)
    spelt_out = MapProof((leaf(high, B), EMPTY_ROOT, None), None)
    assert not verify_map_proof(tree.root, low, A, spelt_out)

    hanging = inner(EMPTY_ROOT, leaf(low, A))  # not a tree: the leaf would have risen
    assert not verify_map_proof(hanging, low, A, MapProof((None,), None))
    assert not verify_map_proof(inner(EMPTY_ROOT, EMPTY_ROOT), low, None, MapProof((None,), None))


@pytest.mark.usefixtures("own_hash")
def test_path_of_257_is_rejected_even_if_the_hashes_agree() -> None:
    key, root = at(""), leaf(at(""), A)
    for _ in range(257):
        root = inner(root, B)
    assert not verify_map_proof(root, key, A, MapProof((B,) * 257, None))


@pytest.mark.parametrize(
    "wrong",
    [
        {"root": None},
        {"root": b""},
        {"root": "x" * 32},
        {"root": bytes(33)},
        {"key": None},
        {"key": "key"},
        {"key": 7},
        {"content": b""},
        {"content": bytes(31)},
        {"content": "x" * 32},
        {"content": 0},
        {"proof": None},
        {"proof": ((), None)},
        {"proof": MapProof(None, None)},
        {"proof": MapProof("siblings", None)},
        {"proof": MapProof([], None)},
        {"proof": MapProof((b"",), None)},
        {"proof": MapProof((bytes(33),), None)},
        {"proof": MapProof(("x" * 32,), None)},
        {"proof": MapProof((7,), None)},
        {"proof": MapProof(((),), None)},
        {"proof": MapProof((), False)},
        {"proof": MapProof((), (A, B))},
        {"proof": MapProof((), MapLeaf(A, B))},
        {"proof": MapProof((), MapLeaf(A, b""))},
        {"proof": MapProof((), MapLeaf(b"", B))},
        {"proof": MapProof((), MapLeaf(A, None))},
        {"proof": MapProof((), MapLeaf(None, B))},
        {"proof": MapProof((A,) * 257, None)},
        {"proof": MapProof((A,) * 5000, None)},
    ],
)
def test_malformed_arguments_return_false(wrong: dict[str, object]) -> None:
    tree = EMPTY.with_changes({b"key": A})
    right = {"root": tree.root, "key": b"key", "content": A, "proof": tree.prove(b"key")}
    assert verify_map_proof(**right) is True
    assert verify_map_proof(**right | wrong) is False
    absent = {"root": EMPTY_ROOT, "key": b"key", "content": None, "proof": EMPTY.prove(b"key")}
    assert verify_map_proof(**absent) is True
    assert verify_map_proof(**absent | wrong) is False


# Forgeries, and mutants that accept them


def test_leaf_bytes_cannot_be_split_at_another_offset() -> None:
    """Split after 31 bytes, a key's own leaf would look like another key's."""
    root = EMPTY.with_changes({b"key": A}).root
    both = key_hash(b"key") + A
    for cut in (0, 31, 33, 64):
        forged = MapProof((), MapLeaf(both[:cut], both[cut:]))
        assert not verify_map_proof(root, b"key", None, forged)


def posing_node() -> tuple[bytes, MapProof]:
    """A root, and its two halves written as if they were the key hash and content of a leaf."""
    tree = EMPTY.with_changes({b"1": A} | many(20))
    left, right = tree._top.left.hash, tree._top.right.hash
    return tree.root, MapProof((), MapLeaf(left, right))


def test_an_inner_node_cannot_pose_as_the_leaf_of_another_key() -> None:
    """Such a proof would show any key as absent, including present ones."""
    root, forged = posing_node()
    assert not verify_map_proof(root, b"1", None, forged)


def test_mutant_without_tags_accepts_an_inner_node_as_a_leaf(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(statemap, "_LEAF", b"")
    monkeypatch.setattr(statemap, "_INNER", b"")
    root, forged = posing_node()
    assert verify_map_proof(root, b"1", None, forged)


def careless_verify(root: bytes, key: bytes, content: bytes | None, proof: MapProof) -> bool:
    """A mutant verifier that does not check that the other leaf belongs to a different key."""
    own = int.from_bytes(key_hash(key), "big")
    if proof.other:
        node = sha256(b"\x03" + proof.other.key_hash + proof.other.content).digest()
    else:
        node = leaf(key, content) if content else EMPTY_ROOT
    path = own >> DEPTH_MAX - len(proof.siblings)
    for sibling in proof.siblings:
        beside = sibling or EMPTY_ROOT
        node = inner(beside, node) if path & 1 else inner(node, beside)
        path >>= 1
    return node == root


def own_leaf_as_other() -> tuple[bytes, MapProof]:
    tree = EMPTY.with_changes(many(40))
    content = many(40)[b"key 7"]
    return tree.root, MapProof(tree.prove(b"key 7").siblings, MapLeaf(key_hash(b"key 7"), content))


def test_own_leaf_does_not_prove_absence() -> None:
    root, forged = own_leaf_as_other()
    assert not verify_map_proof(root, b"key 7", None, forged)


def test_mutant_accepts_the_own_leaf_as_another() -> None:
    root, forged = own_leaf_as_other()
    assert careless_verify(root, b"key 7", None, forged)
    for top, key, content, proof in proven():
        assert careless_verify(top, key, content, proof), "it is right about honest proofs"


@pytest.mark.usefixtures("own_hash")
def test_another_leaf_must_share_the_whole_path() -> None:
    """No real map has a misplaced leaf, but a forger may control the root."""
    stray = leaf(at("1"), A)
    root = inner(stray, B)
    assert not verify_map_proof(root, at("01"), None, MapProof((B,), MapLeaf(at("1"), A)))
    root = inner(B, stray)
    assert verify_map_proof(root, at("11"), None, MapProof((B,), MapLeaf(at("1"), A)))


@pytest.mark.parametrize("count", [0, 1, 2, 5, 40, 500])
def test_all_ways_to_hash_a_whole_state_agree(count: int) -> None:
    contents = many(count)
    expected = EMPTY
    for key, content in contents.items():
        expected = expected.with_changes({key: content})
    built = StateMap.from_contents(contents.items())
    assert (built.root, len(built)) == (expected.root, count)
    assert statemap.compute_map_root(contents.items()) == expected.root
