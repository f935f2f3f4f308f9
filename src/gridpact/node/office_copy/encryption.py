"""Encryption of files into the parts of a copy, and their decryption.

Each part is a libsodium secret stream with a random key, which the part above it contains. The
root's key is in a sealed box for each reader. An unchanged part is reused, and a deleted one takes
nothing else with it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from itertools import batched
from pathlib import Path
from typing import IO, Protocol

from nacl import bindings as sodium
from nacl.exceptions import CryptoError
from nacl.public import SealedBox
from nacl.signing import VerifyKey

from gridpact.core.codec import CodecError, Hash, Wire, decode, encode, sha256
from gridpact.core.errors import StoreError
from gridpact.node.office_copy.heads import Head
from gridpact.node.office_copy.store import CHUNK_BYTES, Part
from gridpact.node.signer.keyfile import SigningKey

PAGE_PIECES, PAGE_PIECES_MAX = 64, 512
"""Average and maximum number of pieces in a page of the index."""
_HEADER_BYTES = sodium.crypto_secretstream_xchacha20poly1305_HEADERBYTES
_FINAL = sodium.crypto_secretstream_xchacha20poly1305_TAG_FINAL
_READERS, _READ_AHEAD = 4, 64


class DamagedCopyError(StoreError):
    """A part of a copy is missing or damaged, or the key is no reader's."""


class PartStore(Protocol):
    """A place that holds parts, such as a `CopyStore`."""

    folder: Path

    def list_stored(self) -> set[str]:
        """Return the ids of all parts in hexadecimal."""

    def read_part(self, part_id: bytes) -> bytes | None:
        """Return an encoded part, or None if it is missing or damaged."""

    def write_part(self, data: bytes, *, is_index: bool = False) -> bytes:
        """Store an encoded part, and return its id."""


class Reference(Wire, frozen=True):
    """A part with its key."""

    id: Hash
    key: Hash
    digest: Hash
    """Hash of the content, by which the next copy recognises it as unchanged."""


class Journal(Protocol):
    """A record of the parts that an unfinished copy has stored."""

    parts: dict[bytes, Reference]
    """The parts of earlier attempts, by their digests."""

    def add(self, part: Reference) -> None:
        """Record the part that was written last."""


class Piece(Wire, frozen=True):
    """An entry of the index. A file's pieces follow each other in order."""

    name: str
    """Path of the file, relative to the folder."""
    stamp: str
    """The file's size and times when it was read.

    Only its first piece has them, so that a small change of a large file renews few pages.
    """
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

    def __init__(
        self,
        store: PartStore,
        key: SigningKey,
        last: Head | None,
        reader: SigningKey | None = None,
        journal: Journal | None = None,
    ) -> None:
        """Read the last copy's index.

        Args:
            reader: a key that opens the last copy. Without one, nothing of a copy that another
                key has made is reused.
        """
        self._store, self._key, self._journal = store, key, journal
        self._pages: dict[bytes, Reference] = {}
        self._earlier: dict[str, list[Piece]] = {}
        self._files: dict[str, list[Piece]] = {}
        self._stored = store.list_stored()
        if last is not None and (reader is not None or last.office_key == key.public):
            try:
                pages = _read_pages(store, last, reader or key)
                pieces = list(_read_pieces(store, pages))
            except DamagedCopyError:
                return  # The records themselves are the source, so a damaged copy is made anew.
            self._pages = {page.digest: page for page in pages if page.id.hex() in self._stored}
            for piece in pieces:
                self._earlier.setdefault(piece.name, []).append(piece)
            self._files = dict(self._earlier)

    def has_file(self, name: str, stamp: str) -> bool:
        """Return whether a file is stored completely with this stamp."""
        pieces = self._files.get(name, [])
        return self._is_complete(pieces) and pieces[0].stamp == stamp

    def list_earlier(self) -> list[str]:
        """Return the names of the last copy's files."""
        return list(self._earlier)

    def has_content(self, name: str) -> bool:
        """Return whether the last copy has a file of this name that is not empty."""
        return any(piece.part.digest != sha256(b"") for piece in self._earlier.get(name, ()))

    def has_changed(self, name: str, file: IO[bytes]) -> bool:
        """Return whether the last copy has a file of this name with other content."""
        if name not in self._earlier:
            return False
        digests = [sha256(chunk) for chunk in iter(partial(file.read, CHUNK_BYTES), b"")]
        file.seek(0)
        return (digests or [sha256(b"")]) != [piece.part.digest for piece in self._earlier[name]]

    def keep_earlier(self, name: str) -> bool:
        """Take a file from the last copy; return False if that lacks it or a part of it."""
        self._files[name] = self._earlier.get(name, [])
        return self._is_complete(self._files[name])

    def _is_complete(self, pieces: Sequence[Piece]) -> bool:
        return bool(pieces) and all(piece.part.id.hex() in self._stored for piece in pieces)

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
            pieces.append(Piece(name, "" if pieces else stamp, int(is_office_only), part))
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
        part = self._journal.parts.get(digest) if self._journal else None
        if part is not None and part.id.hex() in self._stored:
            return part
        key = sodium.crypto_secretstream_xchacha20poly1305_keygen()
        state = sodium.crypto_secretstream_xchacha20poly1305_state()
        header = sodium.crypto_secretstream_xchacha20poly1305_init_push(state, key)
        message = sodium.crypto_secretstream_xchacha20poly1305_push(state, content, None, _FINAL)
        part_id = self._store.write_part(
            encode(Part(children, header + message)), is_index=bool(children)
        )
        self._stored.add(part_id.hex())
        part = Reference(part_id, key, digest)
        if self._journal:
            self._journal.add(part)
        return part


def read_copy(
    store: PartStore, head: Head, key: SigningKey, is_wanted: Callable[[str], bool] = bool
) -> Iterator[tuple[str, bytes]]:
    """Yield the name and each piece of the wanted files that a reader's key opens, in order.

    Raises:
        DamagedCopyError: the key is no reader's, or a part is missing or damaged.
    """
    pieces = [
        piece
        for piece in _read_pieces(store, _read_pages(store, head, key))
        if is_wanted(piece.name) and (not piece.is_office_only or key.public == head.office_key)
    ]

    def read_piece(piece: Piece) -> tuple[str, bytes]:
        content = _decrypt(store, piece.part.id, piece.part.key)
        with _report_damage(store):
            return piece.name, key.open(content) if piece.is_office_only else content

    with ThreadPoolExecutor(_READERS) as pool:  # A server answers several requests at once.
        for batch in batched(pieces, _READ_AHEAD):
            yield from pool.map(read_piece, batch)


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


def _read_pages(store: PartStore, head: Head, key: SigningKey) -> list[Reference]:
    with _report_damage(store):
        root_key = key.open(dict(head.readers).get(key.public, b""))
        return decode(_Root, _decrypt(store, head.root, root_key)).pages


def _read_pieces(store: PartStore, pages: Iterable[Reference]) -> Iterator[Piece]:
    for page in pages:
        with _report_damage(store):
            pieces = decode(_Page, _decrypt(store, page.id, page.key)).pieces
        yield from pieces


def _decrypt(store: PartStore, part_id: bytes, key: bytes) -> bytes:
    with _report_damage(store):
        stream = decode(Part, store.read_part(part_id) or b"").stream
        state = sodium.crypto_secretstream_xchacha20poly1305_state()
        sodium.crypto_secretstream_xchacha20poly1305_init_pull(state, stream[:_HEADER_BYTES], key)
        return sodium.crypto_secretstream_xchacha20poly1305_pull(state, stream[_HEADER_BYTES:])[0]


@contextmanager
def _report_damage(store: PartStore) -> Iterator[None]:
    try:
        yield
    except (CodecError, CryptoError) as error:
        raise DamagedCopyError(
            f"{store.folder}: a part of the copy is missing or damaged; the running node fetches "
            "it from the other validators, so try again in a minute"
        ) from error
