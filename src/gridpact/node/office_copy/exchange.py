"""The exchange by which every validator comes to hold the newest copy.

A validator announces the head that it holds durably, which is also its confirmation to the office.
Whoever sees a newer one fetches the parts that it lacks from any holder. Frames may be lost, so
announcements are repeated with each status report, and requests after a timeout.
"""

import asyncio
import shutil
import time
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Annotated, NamedTuple

from msgspec import Meta

from gridpact.core.codec import CodecError, Hash, Natural, Wire, decode, encode, sha256
from gridpact.core.errors import StoreError
from gridpact.core.log import get_logger
from gridpact.core.model import Party
from gridpact.ledger.rules.seats import SEPARATION_SINCE, get_seats
from gridpact.node.engine.local import LocalEngine
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.office_copy.heads import OFFICE, SignedHead
from gridpact.node.office_copy.store import (
    HEAD,
    LEAF_BYTES_MAX,
    PART_BYTES_MAX,
    PARTS,
    PEERS,
    REPLACED,
    SEALED,
    CopyStore,
    PeerCopies,
)
from gridpact.node.p2p import Counts
from gridpact.node.p2p.status import StatusExchange

ANNOUNCE, REQUEST, RESPONSE = CHANNELS = 10, 11, 12
REQUEST_PARTS = 64
PARTS_MAX = 2**18
"""Maximum number of pieces in a copy, which amounts to 16 GiB."""
FREE_BYTES_MIN = 2**28
"""Disk space that is left for the ledger, whatever the office sends."""
OFFICE_POLL_S, PARTNER_POLL_S = 0.25, 2.0
"""Intervals of looking for new peers, and in the office's folder for a new head."""
RESPONSE_S, RETRY_S = 15.0, 5.0
TURN_S = 30.0
"""Time after which another holder is asked, so that a slow one cannot hold up the copy."""
TARGET = "target.json"
"""File with the root that was fetched last, whose parts survive a restart."""

_log = get_logger(__name__)


class Request(Wire, frozen=True):
    """Asks for parts."""

    number: Natural
    ids: Annotated[list[Hash], Meta(max_length=REQUEST_PARTS)]


class Response(Wire, frozen=True):
    """The first of the requested parts, as many as the sender has and a frame holds."""

    number: Natural
    parts: Annotated[list[bytes], Meta(max_length=REQUEST_PARTS)]


class Surroundings(NamedTuple):
    """The state of a validator's ledger and connections."""

    office: Party | None
    """None while a new ledger is still empty."""
    height: int
    validators: int
    peers: Mapping[str, object]
    """The connected peers whose software has the exchange. A value changes with each status."""
    engine: str


class CopyExchange:
    """One validator's side of the exchange."""

    def __init__(
        self,
        store: CopyStore,
        send: Callable[[str, int, bytes], object],
        observe: Callable[[], Surroundings],
    ) -> None:
        self._store, self._send, self._observe = store, send, observe
        self._held: SignedHead | None = None
        """The stored head, unless parts of it are missing."""
        self._stamp: object = ()
        """The state of the files from which `_held` was read; () before the first reading."""
        self._saved = store.read_peers()
        self._positions = dict(self._saved.held)
        self._offers: dict[str, SignedHead | None] = {}
        self._announced: dict[str, object] = {}
        self._retry_at: dict[str, float] = {}
        """Loop time from which each peer that failed to deliver is asked again."""
        self._fetching: asyncio.Task[None] | None = None
        self._serving: dict[str, asyncio.Task[None]] = {}
        self._awaited: tuple[str, int, asyncio.Future[list[bytes]]] | None = None
        self._number = 0
        self._news = asyncio.Event()
        self._last_error = ""

    async def run(self) -> None:
        """Take part in the exchange until cancelled."""
        try:
            while True:
                self._news.clear()
                try:
                    await self._update()
                except Exception as error:  # noqa: BLE001 - consensus must continue regardless
                    self._report(error)
                is_office = (self._store.folder / SEALED).exists()
                with suppress(TimeoutError):
                    async with asyncio.timeout(OFFICE_POLL_S if is_office else PARTNER_POLL_S):
                        await self._news.wait()
        finally:
            tasks = [*self._serving.values(), *filter(None, [self._fetching])]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def receive(self, peer: str, channel: int, data: bytes) -> None:
        """Handle a peer's frame on one of `CHANNELS`; a malformed one is ignored."""
        with suppress(CodecError):
            if channel == ANNOUNCE:
                self._on_announcement(peer, decode(SignedHead, data) if data else None)
            elif channel == REQUEST and peer not in self._serving:
                task = asyncio.create_task(self._serve(peer, decode(Request, data)))
                self._serving[peer] = task
            elif channel == RESPONSE and self._awaited and self._awaited[0] == peer:
                response, (_, number, future) = decode(Response, data), self._awaited
                if response.number == number and not future.done():
                    future.set_result(response.parts)

    def _on_announcement(self, peer: str, offer: SignedHead | None) -> None:
        if peer in self._offers and offer == self._offers[peer]:
            return
        if peer not in self._offers:
            self._announced.pop(peer, None)  # It may have missed ours while it was starting.
        if offer is not None and offer.is_valid(self._store.chain):
            self._offers[peer], self._positions[peer] = offer, offer.position
        else:
            self._offers[peer] = None
            self._positions.pop(peer, None)
        self._news.set()

    async def _update(self) -> None:
        await self._load_head()
        if self._fetching is None and self._store.list_expired():
            await asyncio.to_thread(self._expire)
        now, held = self._observe(), self._held
        if now.office is None:
            return
        if 0 < (self._store.read_state(REPLACED, int) or 0) <= now.height:
            (self._store.folder / REPLACED).unlink()  # From here on, the own ledger decides.
        for peer in self._announced.keys() - now.peers.keys():
            del self._announced[peer]
        for peer, status in now.peers.items():
            if self._announced.get(peer) != (status, held):
                self._announced[peer] = status, held
                self._send(peer, ANNOUNCE, b"" if held is None else encode(held))
        offers = {peer: offer for peer, offer in self._offers.items() if peer in now.peers}
        wanted = self._list_wanted(offers, now.office, now)
        if self._fetching is None:
            time_s = asyncio.get_running_loop().time()
            ready = [pair for pair in wanted if self._retry_at.get(pair[0], 0) <= time_s]
            if ready:
                # A peer that has failed goes last, so that it cannot hold up the others.
                peer, offer = min(ready, key=lambda pair: self._retry_at.get(pair[0], 0))
                self._fetching = asyncio.create_task(self._fetch(peer, offer))
        is_behind = held is None or held.head.is_behind(now.office)
        since_s = (self._saved.behind_since_s or int(time.time())) if is_behind else 0
        is_fetching = bool(wanted or self._fetching)
        state = PeerCopies(dict(self._positions), sorted(offers), is_fetching, since_s)
        if state != self._saved:
            await asyncio.to_thread(self._store.write_state, PEERS, state)
            self._saved = state

    async def _load_head(self) -> None:
        """Read the head again if the office has replaced it, or if a part was removed."""
        stamp = [
            (status.st_ino, status.st_mtime_ns)
            for path in (self._store.folder / HEAD, self._store.folder / PARTS)
            if path.exists()
            for status in [path.stat()]
        ]
        if stamp != self._stamp and self._fetching is None:
            self._held = await asyncio.to_thread(self._read_complete_head)
            self._stamp = stamp

    def _read_complete_head(self) -> SignedHead | None:
        store = self._store
        if store.read_head() is None:
            return None
        with store.lock():
            signed = store.read_head()
            if signed is None or any(store.list_missing(signed.head.root)):
                return None
            if self._stamp == ():  # A crash may have come between a commit and its sweep.
                target = store.read_state(TARGET, bytes)
                store.sweep([] if target is None else [target])
            return signed

    def _expire(self) -> None:
        """Delete old generations even if no new copy arrives, so that an erasure reaches them."""
        with self._store.lock():
            self._store.sweep()

    def _list_wanted(
        self, offers: Mapping[str, SignedHead | None], office: Party, now: Surroundings
    ) -> list[tuple[str, SignedHead]]:
        """Return the offers that may replace the own copy with their peers, the newest first."""
        others = {peer: offer for peer, offer in offers.items() if offer and offer != self._held}
        if not others:
            return []
        own = self._held or self._store.read_head()
        witnesses = Counter(offer.signature for offer in others.values())
        # More peers than can be faulty include one that has checked the head in its time.
        enough = max(2, count_tolerated_faults(now.engine, now.validators - 1) + 1)
        wanted = []
        for peer, offer in others.items():
            head, is_witnessed = offer.head, witnesses[offer.signature] >= enough
            is_authentic = head.office_key == office.public_key or is_witnessed
            # An epoch from the future would keep the next office from replacing the copy.
            if not is_authentic or head.epoch > now.height:
                continue
            if own is None or offer == own or offer.supersedes(own.position):
                wanted.append((peer, offer))
            elif not own.supersedes(offer.position) and (
                (is_witnessed and head.serial > own.head.serial) or self._is_rejected(own)
            ):
                # The two have diverged, because an office was rolled back or ran twice.
                wanted.append((peer, offer))
        return sorted(wanted, key=lambda pair: (-pair[1].head.epoch, -pair[1].head.serial))

    def _is_rejected(self, own: SignedHead) -> bool:
        """Return whether this folder has made a copy that continues that of no partner."""
        sealing = self._store.read_sealing()
        is_author = sealing is not None and own.position in sealing.heads
        return is_author and not any(map(own.includes, self._positions.values()))

    async def _fetch(self, peer: str, offer: SignedHead) -> None:
        store, root = self._store, offer.head.root
        try:
            before = await asyncio.to_thread(store.read_head)
            await asyncio.to_thread(store.write_state, TARGET, root)
            for level, size_max in enumerate((PART_BYTES_MAX, PART_BYTES_MAX, LEAF_BYTES_MAX)):
                missing = (await asyncio.to_thread(store.list_missing, root, PARTS_MAX))[level]
                if size_max == LEAF_BYTES_MAX:
                    await asyncio.to_thread(self._drop_abandoned, root)
                if not await self._fetch_parts(peer, list(dict.fromkeys(missing)), size_max):
                    self._retry_at[peer] = asyncio.get_running_loop().time()
                    return
            await asyncio.to_thread(self._commit, offer, before)
            self._retry_at.pop(peer, None)
            self._last_error = ""
        except Exception as error:  # noqa: BLE001 - consensus must continue regardless
            has_moved_on = self._offers.get(peer) != offer
            self._retry_at[peer] = asyncio.get_running_loop().time() + (
                0 if has_moved_on else RETRY_S
            )
            if not has_moved_on:
                self._report(error)
        finally:
            self._fetching, self._awaited, self._stamp = None, None, None
            self._news.set()

    async def _fetch_parts(self, peer: str, missing: list[bytes], size_max: int) -> bool:
        """Fetch and store parts; return False if the peer's turn ends first."""
        loop, done = asyncio.get_running_loop(), 0
        end_s = loop.time() + TURN_S
        while ids := missing[done : done + REQUEST_PARTS]:
            if loop.time() > end_s:
                return False
            self._number += 1
            self._awaited = peer, self._number, loop.create_future()
            self._send(peer, REQUEST, encode(Request(self._number, ids)))
            parts = await asyncio.wait_for(self._awaited[2], RESPONSE_S)
            if not parts or [sha256(part) for part in parts] != ids[: len(parts)]:
                raise StoreError(f"{peer} does not deliver the copy that it announced")
            if max(map(len, parts)) > size_max:
                raise StoreError(f"{peer} announced a copy with oversized parts")
            await asyncio.to_thread(self._write_parts, parts)
            done += len(parts)
        return True

    def _write_parts(self, parts: list[bytes]) -> None:
        if shutil.disk_usage(self._store.folder).free < FREE_BYTES_MIN:
            raise StoreError(f"{self._store.folder}: too little free space for the copy")
        for part in parts:
            self._store.write_part(part)

    def _drop_abandoned(self, root: bytes) -> None:
        """Delete the parts from earlier attempts, unless the present attempt needs them."""
        with self._store.lock():
            self._store.sweep([root])

    def _commit(self, offer: SignedHead, before: SignedHead | None) -> None:
        with self._store.lock():
            if self._store.read_head() != before or any(self._store.list_missing(offer.head.root)):
                raise StoreError("the own copy changed while another one was fetched")
            self._store.commit(offer)

    async def _serve(self, peer: str, request: Request) -> None:
        try:
            parts = await asyncio.to_thread(self._read_parts, request.ids)
            self._send(peer, RESPONSE, encode(Response(request.number, parts)))
        except OSError as error:
            self._report(error)
        finally:
            del self._serving[peer]

    def _read_parts(self, ids: list[bytes]) -> list[bytes]:
        parts, size = [], 0
        for part in map(self._store.read_part, ids):
            size += len(part or b"")
            if part is None or size > PART_BYTES_MAX:
                break
            parts.append(part)
        return parts

    def _report(self, error: Exception) -> None:
        """Log an error once, however often it repeats."""
        if (text := f"{type(error).__name__}: {error}") != self._last_error:
            self._last_error = text
            _log.warning("office's copy postponed", reason=text)


def open_exchange(
    home: Path,
    engine: LocalEngine,
    get_peers: Callable[[], tuple[Counts, StatusExchange]],
    send: Callable[[str, int, bytes], object],
) -> CopyExchange | None:
    """Return a validator's exchange, or None if its ledger is not a community's."""
    if all(party.party != OFFICE for party in engine.application.genesis.parties):
        return None

    def observe() -> Surroundings:
        application, (links, statuses) = engine.application, get_peers()
        # Software that knows only rules 6 may close the connection on an unknown channel.
        peers = {
            name: received.monotonic_s
            for name, received in statuses.peers.items()
            if name in links.reached and received.status.rules >= SEPARATION_SINCE
        }
        # Validators that lost an election still hold copies, and may be faulty too.
        state = application.state.draft(application.phase)
        validators = len(get_seats(application.genesis, state).active)
        if (office := application.party(OFFICE)) is not None:
            statuses.office_key = office.public_key
        return Surroundings(office, application.height, validators, peers, engine.ledger.engine)

    return CopyExchange(CopyStore(home, engine.application.genesis_hash), send, observe)
