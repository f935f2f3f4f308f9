"""Whole snapshots in memory: the reference for the streaming code, and a way to forge files."""

import msgspec

from gridpact.core.codec import decode, encode, sha256
from gridpact.ledger.kernel.snapshots import HEADER_BYTES, ArchiveSnapshot, Snapshot, make_header


def read_snapshot(data: bytes) -> Snapshot:
    body = data[HEADER_BYTES:]
    has_archive = len(msgspec.msgpack.decode(body, type=list[msgspec.Raw])) == 4
    snapshot = decode(ArchiveSnapshot if has_archive else Snapshot, body)
    assert snapshot_bytes(snapshot) == data
    return snapshot


def snapshot_bytes(snapshot: Snapshot) -> bytes:
    body = encode(snapshot)
    return make_header(len(body), sha256(body)) + body
