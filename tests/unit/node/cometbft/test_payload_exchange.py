"""Payload gossip between validators: pushes, requests and protocol violations."""

import asyncio
from collections.abc import Awaitable, Callable, Collection
from pathlib import Path

import pytest
from tests.support.waiting import HANG_S, run_on_idle_clock
from tests.unit.node.p2p.stations import Place, left, place, stranger

from gridpact.core.codec import encode, sha256
from gridpact.node.cometbft.payload_exchange import (
    LIMITS,
    LINK_VERSION,
    PUSH,
    WANT,
    PayloadLink,
    Push,
    Want,
    pushes,
)
from gridpact.node.p2p import Reason
from gridpact.node.p2p.connection import GREETING, Hello, frame_on

CHAIN = b"\x01" * 32
FETCH_S = 0.4
"""Timeout of a fetch on the idle clock. The request is repeated after each quarter of it."""
ITEMS = [(b"one", b"payload of one"), (b"two", b"payload of two")]
HELLO = frame_on(GREETING, encode(Hello(LINK_VERSION, CHAIN, "x")))


class Shelf:
    """An in-memory payload store, with an event that is set on each arrival."""

    def __init__(self, *items: tuple[bytes, bytes]) -> None:
        self.items = dict(items)
        self.came = asyncio.Event()

    def take(self, envelope: bytes, sealed: bytes) -> bool:
        self.items[envelope] = sealed
        self.came.set()
        return True

    def find_payloads(self, ids: Collection[bytes]) -> list[tuple[bytes, bytes]]:
        return [(key, value) for key, value in self.items.items() if sha256(key) in ids]


Work = Callable[[list[PayloadLink], list[Shelf], Place], Awaitable[None]]


@pytest.fixture
def linked(tmp_path: Path) -> Callable[..., None]:
    """Run a test on a full mesh of payload connections, plus a raw member x."""

    async def run(work: Work, shelves: list[Shelf]) -> None:
        names = "abcd"[: len(shelves)]
        async with place(tmp_path, names + "x") as here:
            links = [
                PayloadLink(
                    shelf,
                    CHAIN,
                    here.member(name),
                    here.key(name),
                    [here.member(other) for other in names + "x" if other != name],
                )
                for name, shelf in zip(names, shelves, strict=True)
            ]
            try:
                for name, link in zip(names, links, strict=True):
                    await link.mesh.start(here.listeners[name])
                async with asyncio.timeout(HANG_S):
                    await work(links, shelves, here)
            finally:
                for link in links:
                    await link.mesh.close()

    return lambda work, *shelves: run_on_idle_clock(run(work, list(shelves)))


Linked = Callable[..., None]


def test_pushed_payload_reaches_all_peers(linked: Linked) -> None:
    async def work(links: list[PayloadLink], shelves: list[Shelf], _: Place) -> None:
        await links[0].fetch([sha256(b"greeting")], FETCH_S)  # from the last one to connect
        await links[0].fetch([sha256(b"farewell")], FETCH_S)
        links[0].push([*ITEMS, (b"three", b"")])
        for shelf in shelves[1:]:
            await shelf.came.wait()
            assert shelf.items.items() >= dict(ITEMS).items()
            assert b"three" not in shelf.items

    linked(work, Shelf(), Shelf((b"greeting", b"1")), Shelf((b"farewell", b"2")))


def test_requested_payload_comes_from_any_peer_that_has_it(linked: Linked) -> None:
    async def work(links: list[PayloadLink], shelves: list[Shelf], _: Place) -> None:
        await links[0].fetch([sha256(envelope) for envelope, _ in ITEMS], FETCH_S)
        assert shelves[0].items == dict(ITEMS)

    linked(work, Shelf(), Shelf(ITEMS[0]), Shelf(ITEMS[1]))


def test_fetch_ends_after_its_timeout(linked: Linked) -> None:
    async def work(links: list[PayloadLink], shelves: list[Shelf], _: Place) -> None:
        await links[0].fetch([sha256(b"nobody has it"), sha256(b"one")], FETCH_S)
        assert shelves[0].items == dict(ITEMS[:1])

    linked(work, Shelf(), Shelf(ITEMS[0]))


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (frame_on(9, b""), Reason.MALFORMED),
        (frame_on(PUSH, b"\xc1\xc1"), Reason.MALFORMED),
        (frame_on(WANT, b""), Reason.MALFORMED),
        (frame_on(WANT, encode(Want([b"x" * 31]))), Reason.MALFORMED),
        (frame_on(WANT, encode(Push(ITEMS))), Reason.MALFORMED),
        ((LIMITS.frame_bytes_max + 1).to_bytes(4, "big"), Reason.OVERSIZED),
    ],
)
def test_peer_that_violates_the_protocol_is_disconnected(
    data: bytes, reason: Reason, linked: Linked
) -> None:
    async def work(links: list[PayloadLink], shelves: list[Shelf], here: Place) -> None:
        link, context = links[0].mesh, here.dials_as("x", knows="ax")
        async with stranger(here.ports["a"], context, HELLO + data) as (reader, _):
            await left(reader)
        assert link.counts.refusals == {("x", reason): 1}
        assert shelves[0].items == {}
        async with stranger(here.ports["a"], context, HELLO, frame_on(PUSH, encode(Push(ITEMS)))):
            await shelves[0].came.wait()
        assert shelves[0].items == dict(ITEMS)

    linked(work, Shelf())


def test_long_lists_are_split_within_the_frame_limit() -> None:
    items = [(bytes([n]), bytes(2**20)) for n in range(20)]
    messages = pushes(items)
    assert len(messages) == 7
    assert max(map(len, messages)) < LIMITS.frame_bytes_max
    assert pushes([]) == []
