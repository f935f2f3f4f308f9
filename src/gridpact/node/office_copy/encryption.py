"""Encryption of files into the parts of a copy, and their decryption.

Each part is a libsodium secret stream with a random key, which the part above it contains. The
root's key is in a sealed box for each reader. An unchanged part is reused, and a deleted one takes
nothing else with it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from typing import IO

from nacl import bindings as sodium
from nacl.exceptions import CryptoError
from nacl.public import SealedBox
from nacl.signing import VerifyKey

from gridpact.core.codec import CodecError, Hash, Wire, decode, encode, sha256
from gridpact.core.errors import StoreError
from gridpact.node.office_copy.heads import Head
from gridpact.node.office_copy.store import CHUNK_BYTES, CopyStore, Part
from gridpact.node.signer.keyfile import SigningKey

PAGE_PIECES, PAGE_PIECES_MAX = 64, 512
"""Average and maximum number of pieces in a page of the index."""
_HEADER_BYTES = sodium.crypto_secretstream_xchacha20poly1305_HEADERBYTES
_FINAL = sodium.crypto_secretstream_xchacha20poly1305_TAG_FINAL


class Reference(Wire, frozen=True):
    """A part with its key."""

    id: Hash
    key: Hash
    digest: Hash
    """Hash of the content, by which the next copy recognises it as unchanged."""


class Piece(Wire, frozen=True):
    """An entry of the index. A file's pieces follow each other in order."""

    name: str
    """Path of the file, relative to the folder."""
    stamp: str
    """The file's size and times when it was read."""
    is_office_only: int
    """1 if the content is in a sealed box for the office's key, which the deputy cannot open."""
    part: Reference


class _Page(Wire, frozen=True):
    pieces: list[Piece]


class _Root(Wire, frozen=True):
    pages: list[Reference]


def seal_box(data: bytes, public_key: bytes) -> bytes:
    """Encrypt data for the holder of an Ed25519 key."""
    return bytes(SealedBox(VerifyKey(public_key).to_curve25519_public_key()).encrypt(data))


class CopyWriter:
    """Writes the parts of a new copy, and reuses those of the last one."""

    def __init__(self, store: CopyStore, key: SigningKey, last: Head | None) -> None:
        """Read the last copy's index. After a change of the office's key, nothing is reused."""
        self._store, self._key = store, key
        self._pages: dict[bytes, Reference] = {}
        self._files: dict[str, list[Piece]] = {}
        self._stored = store.list_stored()
        if last is not None and last.office_key == key.public:
            try:
                pages = _read_pages(store, last, key)
                pieces = list(_read_pieces(store, pages))
            except StoreError:
                return  # The records themselves are the source, so a damaged copy is made anew.
            self._pages = {page.digest: page for page in pages}
            for piece in pieces:
                self._files.setdefault(piece.name, []).append(piece)

    def has_file(self, name: str, stamp: str) -> bool:
        """Return whether a file is stored completely with this stamp."""
        pieces = self._files.get(name, ())
        return bool(pieces) and all(
            piece.stamp == stamp and piece.part.id.hex() in self._stored for piece in pieces
        )

    def add_file(self, name: str, stamp: str, file: IO[bytes], *, is_office_only: bool) -> None:
        """Store the pieces of a file that have changed."""
        known = {piece.part.digest: piece.part for piece in self._files.get(name, ())}
        pieces: list[Piece] = []
        while (chunk := file.read(CHUNK_BYTES)) or not pieces:
            digest = sha256(chunk)
            part = known.get(digest)
            if part is None or part.id.hex() not in self._stored:
                content = seal_box(chunk, self._key.public) if is_office_only else chunk
                part = self._write(content, [], digest)
            pieces.append(Piece(name, stamp, int(is_office_only), part))
        self._files[name] = pieces

    def write_index(self, names: Iterable[str]) -> Reference:
        """Store the index of these files, and return the root."""
        pages = []
        for pieces in _split_pages(self._files[name] for name in sorted(names)):
            content = encode(_Page(pieces))
            digest, children = sha256(content), [piece.part.id for piece in pieces]
            pages.append(self._pages.get(digest) or self._write(content, children, digest))
        content = encode(_Root(pages))
        return self._write(content, [page.id for page in pages], sha256(content))

    def _write(self, content: bytes, children: list[bytes], digest: bytes) -> Reference:
        key = sodium.crypto_secretstream_xchacha20poly1305_keygen()
        state = sodium.crypto_secretstream_xchacha20poly1305_state()
        header = sodium.crypto_secretstream_xchacha20poly1305_init_push(state, key)
        message = sodium.crypto_secretstream_xchacha20poly1305_push(state, content, None, _FINAL)
        part_id = self._store.write_part(encode(Part(children, header + message)))
        self._stored.add(part_id.hex())
        return Reference(part_id, key, digest)


def read_copy(store: CopyStore, head: Head, key: SigningKey) -> Iterator[tuple[str, bytes]]:
    """Yield the name and each piece of the files that a reader's key opens, in order.

    Raises:
        StoreError: the key is no reader's, or a part is missing or damaged.
    """
    for piece in _read_pieces(store, _read_pages(store, head, key)):
        if not piece.is_office_only:
            yield piece.name, _decrypt(store, piece.part.id, piece.part.key)
        elif key.public == head.office_key:
            with _report_damage(store):
                content = key.open(_decrypt(store, piece.part.id, piece.part.key))
            yield piece.name, content


def _split_pages(files: Iterable[Sequence[Piece]]) -> Iterator[list[Piece]]:
    """Cut the index at places that depend only on names, so that a new file changes one page."""
    page: list[Piece] = []
    for pieces in files:
        for number, piece in enumerate(pieces):
            page.append(piece)
            is_end = sha256(f"{number} {piece.name}".encode())[0] % PAGE_PIECES == 0
            if is_end or len(page) == PAGE_PIECES_MAX:
                yield page
                page = []
    if page:
        yield page


def _read_pages(store: CopyStore, head: Head, key: SigningKey) -> list[Reference]:
    with _report_damage(store):
        root_key = key.open(dict(head.readers).get(key.public, b""))
        return decode(_Root, _decrypt(store, head.root, root_key)).pages


def _read_pieces(store: CopyStore, pages: Iterable[Reference]) -> Iterator[Piece]:
    for page in pages:
        with _report_damage(store):
            pieces = decode(_Page, _decrypt(store, page.id, page.key)).pieces
        yield from pieces


def _decrypt(store: CopyStore, part_id: bytes, key: bytes) -> bytes:
    with _report_damage(store):
        stream = decode(Part, store.read_part(part_id) or b"").stream
        state = sodium.crypto_secretstream_xchacha20poly1305_state()
        sodium.crypto_secretstream_xchacha20poly1305_init_pull(state, stream[:_HEADER_BYTES], key)
        return sodium.crypto_secretstream_xchacha20poly1305_pull(state, stream[_HEADER_BYTES:])[0]


@contextmanager
def _report_damage(store: CopyStore) -> Iterator[None]:
    try:
        yield
    except (CodecError, CryptoError) as error:
        raise StoreError(
            f"{store.folder}: a part of the copy is missing or damaged; the running node fetches "
            "it from the other validators, so try again in a minute"
        ) from error
