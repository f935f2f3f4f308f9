"""Connections between correct validators: frame order, back-pressure and reconnection."""

import asyncio
import socket
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from structlog.typing import EventDict
from tests.support.waiting import run_on_idle_clock
from tests.unit.node.p2p.stations import (
    HOST,
    PATIENT,
    Place,
    Station,
    exchange,
    from_peer,
    hello,
    left,
    place,
    stranger,
)

from gridpact.core.errors import InputError, InvariantError
from gridpact.node.membership.quorum import count_tolerated_faults
from gridpact.node.p2p import Limits, LinkError, Member, Reason, make_identity
from gridpact.node.p2p.connection import GREETING, REPLACEMENT, frame_on
from gridpact.node.p2p.counts import Counts
from gridpact.node.p2p.mesh import UNKNOWN
from gridpact.node.p2p.replacements import REPLACEMENTS_MIN, Replacements

PIECE = bytes(2**16)


def test_three_exchange_frames_of_all_sizes(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b, c = [await here.station(name) for name in "abc"]
            await exchange(a, b, c)
            sizes = [0, 1, 16 * 1024, 2**20, PATIENT.frame_bytes_max - 1]
            for number, size in enumerate(sizes, 1):
                assert a.mesh.send("b", number, bytes([number]) * size)
            await b.until(lambda: len(from_peer(b, "a")) == 1 + len(sizes))
            assert [(n, data) for _, n, data in b.got[-len(sizes) :]] == [
                (number, bytes([number]) * size) for number, size in enumerate(sizes, 1)
            ]
            assert a.mesh.counts.frames_out == 2 + len(sizes)
            assert b.mesh.counts.frames_in == 2 + len(sizes)
            assert a.mesh.counts.bytes_out - sum(sizes) < 100
            assert a.mesh.counts.connected == 2
            assert not a.mesh.counts.refusals
            assert set(a.mesh.peers) == {"b", "c"}

    run_on_idle_clock(run())


def test_send_to_an_absent_peer_fails_without_blocking(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b = await here.station("a"), await here.station("b")
            await exchange(a, b)
            assert not a.is_up("c")
            assert not a.mesh.send("c", 1, b"lost")
            assert not a.mesh.send("nobody", 1, b"lost")
            assert a.mesh.counts.away == 2
            await b.mesh.close()
            await a.until(lambda: not a.is_up("b"))
            assert not a.mesh.send("b", 1, b"lost")

    run_on_idle_clock(run())


def test_returning_peer_is_reconnected(tmp_path: Path) -> None:
    """Its inbound connection cuts the reconnect backoff short."""
    slow = Limits(retry_first_s=3600.0, retry_most_s=3600.0)

    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a", knows="ab", limits=slow)
            for _ in range(2):
                b = await here.station("b", knows="ab")
                await exchange(a, b)
                await b.mesh.close()
                await a.until(lambda: not a.is_up("b"))
            assert a.mesh.counts.connected == 2

    run_on_idle_clock(run())


def test_unreachable_peer_is_logged_once_with_the_reason(
    tmp_path: Path, logged: list[EventDict]
) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            here.listeners.pop("b").close()
            a = await here.station("a", knows="ab")
            missing = a.mesh.counts.missing
            while a.mesh.counts.unreached < 8:  # noqa: ASYNC110 - it tells nobody
                await asyncio.sleep(0.01)
            assert missing == {"b": f"127.0.0.1:{here.ports['b']}: Connection refused"}
            events = [entry for entry in logged if entry["event"] == "peer is not reached"]
            assert [(entry["peer"], entry["reason"]) for entry in events] == list(missing.items())
            await here.station("b", knows="ab")
            await a.up("b")
            assert missing == {}
            assert logged[-1]["event"] == "peer is reached again"

    run_on_idle_clock(run())


@pytest.mark.parametrize(
    ("host", "reason"), [("b.invalid", "Name or service not known"), ("b..invalid", "label empty")]
)
def test_a_name_that_does_not_resolve_is_the_reason(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, host: str, reason: str
) -> None:
    def unknown(name: str, *_: object, **__: object) -> None:
        """Fail resolution locally, so that no name leaves the machine."""
        name.encode("idna")
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    async def run() -> None:
        async with place(tmp_path) as here:
            monkeypatch.setattr(Place, "member", lambda _, name: member(here, name))
            a = await here.station("a", knows="ab")
            while not a.mesh.counts.missing:  # noqa: ASYNC110 - it tells nobody
                await asyncio.sleep(0)
            assert a.mesh.counts.missing["b"].startswith(f"{host}:{here.ports['b']}: ")
            assert reason in a.mesh.counts.missing["b"]

    def member(here: Place, name: str) -> Member:
        return Member(name, host, here.ports[name], here.certificates[name])

    monkeypatch.setattr(socket, "getaddrinfo", unknown)
    run_on_idle_clock(run())


def test_a_frame_cut_at_every_byte_arrives_whole(tmp_path: Path) -> None:
    data = hello("c") + frame_on(3, b"cut") + frame_on(4, b"")

    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a", limits=PATIENT)
            pieces = [data[at : at + 1] for at in range(len(data))]
            async with stranger(a.port, here.dials_as("c"), *pieces):
                await a.until(lambda: len(a.got) == 2)
            assert a.got == [("c", 3, b"cut"), ("c", 4, b"")]
            for at in range(1, len(data)):
                async with stranger(a.port, here.dials_as("c"), data[:at], data[at:]):
                    await a.until(lambda n=at: len(a.got) == 2 + 2 * n)
            assert set(a.got) == {("c", 3, b"cut"), ("c", 4, b"")}

    run_on_idle_clock(run())


def test_second_connection_replaces_the_first(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b = await here.station("a"), await here.station("b")
            context = here.dials_as("c")
            async with stranger(a.port, context, hello("c"), frame_on(1, b"first")) as (reader, _):
                await a.until(lambda: from_peer(a, "c") == [b"first"])
                async with stranger(a.port, context, hello("c"), frame_on(1, b"second")) as (
                    _,
                    writer,
                ):
                    assert await left(reader) == hello("a") + frame_on(GREETING, REPLACEMENT)
                    await a.until(lambda: from_peer(a, "c") == [b"first", b"second"])
                    writer.write(frame_on(1, b"third"))
                    await a.until(lambda: len(from_peer(a, "c")) == 3)
            await exchange(a, b)
            assert not a.mesh.counts.refusals

    run_on_idle_clock(run())


def test_only_the_second_copy_of_a_member_logs_that_it_is_one(
    tmp_path: Path, logged: list[EventDict]
) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            stations = [await here.station(name) for name in "abc"]
            await exchange(*stations)
            here.listeners["c"] = socket.create_server((HOST, 0))
            copy = await here.station("c")
            await copy.until(lambda: copy.mesh.counts.is_second_copy)
            assert not any(station.mesh.counts.is_second_copy for station in stations)
            assert not any(station.mesh.counts.missing for station in stations)

    run_on_idle_clock(run())
    assert [entry["validator"] for entry in logged if entry["log_level"] == "error"] == ["c"]


def test_reports_of_a_copy_must_outnumber_the_faults_that_the_engine_tolerates() -> None:
    counts = Counts()
    replacements = Replacements("a", counts)
    replacements.count_faults = partial(count_tolerated_faults, "sdbft")
    for peer, expected in (("b", False), ("c", True)):
        for _ in range(REPLACEMENTS_MIN):
            replacements.note_replacement(peer, 2)
        assert counts.is_second_copy == expected


async def flood(sender: Station, peer: str) -> int:
    """Send until frames are dropped for a while; return the number accepted."""
    taken = refused = 0
    while refused < 1000:
        if sender.mesh.send(peer, 1, taken.to_bytes(4, "big") + PIECE):
            taken, refused = taken + 1, 0
        else:
            refused += 1
        await asyncio.sleep(0)
    return taken


def test_flood_is_buffered_at_the_sender(tmp_path: Path) -> None:
    limits = Limits(unsent_bytes_max=2**20)

    async def run() -> None:
        async with place(tmp_path) as here:
            a, b, c = [await here.station(name, limits=limits) for name in "abc"]
            await exchange(a, b, c)
            a.on_frame = lambda peer, *_: a.mesh._inbound[peer].pause() if peer == "b" else None
            before = len(a.got)
            taken = await flood(b, "a")
            assert len(a.got) == before + 1, "the pause holds from the very next frame"
            assert b.mesh.counts.behind
            assert count_buffered_bytes(a, "b") < 2**20, (
                "what is here, besides what the system holds"
            )
            await exchange(a, c)
            a.on_frame = lambda *_: None
            a.mesh._inbound["b"].resume()
            await a.until(lambda: len(from_peer(a, "b")) == 1 + taken)
            numbers = [data[:4] for data in from_peer(a, "b")[1:]]
            assert numbers == [number.to_bytes(4, "big") for number in range(taken)]
            await exchange(a, b, c)

    run_on_idle_clock(run())


def count_buffered_bytes(station: Station, peer: str) -> int:
    """Return the bytes that a connection buffers, in all stages of decryption and framing."""
    connection = station.mesh._inbound[peer]
    transport: Any = connection._transport
    incoming = transport._ssl_protocol._get_read_buffer_size()
    return len(connection._reader._buffer) + incoming


def test_closing_flushes_the_send_buffer(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b = [await here.station(name, knows="ab", limits=PATIENT) for name in "ab"]
            await exchange(a, b)
            for number in range(32):
                assert a.mesh.send("b", 2, bytes([number]) + PIECE)
            await a.mesh.close()
            await b.until(lambda: len(b.got) == 1 + 32)
            assert [data[0] for data in from_peer(b, "a")[1:]] == list(range(32))

    run_on_idle_clock(run())


def test_closing_does_not_wait_for_a_stalled_peer(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a", limits=Limits(unsent_bytes_max=2**20, close_s=0.2))
            b = await here.station("b")
            await exchange(a, b)
            b.mesh._inbound["a"].pause()
            await flood(a, "b")
            async with asyncio.timeout(2.0):
                await a.mesh.close()
            await a.mesh.close()
            b.mesh._inbound["a"].resume()

    run_on_idle_clock(run())


def test_frame_handler_may_reject_a_frame(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b, c = [await here.station(name) for name in "abc"]
            await exchange(a, b, c)

            def refuse(peer: str, channel: int, data: bytes) -> None:
                if channel == 5:
                    raise LinkError(Reason.MALFORMED, "no such message")

            a.on_frame = refuse
            assert b.mesh.send("a", 5, b"?")
            await a.refused("b", Reason.MALFORMED)
            await b.until(lambda: b.mesh.counts.connected == 3)
            await exchange(a, b, c)

    run_on_idle_clock(run())


def test_bug_in_the_frame_handler_is_reported_and_ends_that_connection(tmp_path: Path) -> None:
    """This includes a frame that was buffered while its connection was paused."""
    told: list[BaseException | None] = []

    async def run() -> None:
        asyncio.get_running_loop().set_exception_handler(
            lambda _, context: told.append(context.get("exception"))
        )
        async with place(tmp_path) as here:
            a, b = await here.station("a"), await here.station("b")
            await exchange(a, b)

            def fail(peer: str, channel: int, data: bytes) -> None:
                if channel == 4:
                    a.mesh._inbound[peer].pause()
                elif channel == 5:
                    raise InvariantError("a bug")

            a.on_frame = fail
            assert b.mesh.send("a", 5, b"!")
            await b.until(lambda: b.mesh.counts.connected == 2)
            says = hello("c"), frame_on(4, b"") + frame_on(5, b"!")
            async with stranger(a.port, here.dials_as("c"), *says) as (reader, _):
                await a.until(lambda: from_peer(a, "c"))
                await exchange(a, b)
                a.mesh._inbound["c"].resume()
                assert await left(reader) == hello("a")
            await exchange(a, b)

    run_on_idle_clock(run())
    assert [type(error) for error in told] == [InvariantError] * 2


def test_our_own_frames_keep_to_the_limits(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a")
            for channel, data in ((0, b""), (256, b""), (1, bytes(2**20 + 2**16))):
                with pytest.raises(InvariantError):
                    a.mesh.send("b", channel, data)
            with pytest.raises(InvariantError, match="16 MiB"):
                await here.station("b", limits=Limits(frame_bytes_max=2**24 + 1))

    run_on_idle_clock(run())


def test_mesh_listens_on_its_members_address(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            here.listeners.pop("a").close()
            a = Station(here, "a", PATIENT, "ab")
            here.stations.append(a)
            await a.mesh.start()
            twin = Station(here, "a", PATIENT, "ab")
            with pytest.raises(OSError, match="in use"):
                await twin.mesh.start()
            async with stranger(a.port, here.dials_as("b"), hello("b"), frame_on(1, b"x")):
                await a.until(lambda: a.got == [("b", 1, b"x")])

    run_on_idle_clock(run())


def test_removed_member_is_cut_off_and_told_why_also_after_a_restart(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a, b, c = [await here.station(name) for name in "abc"]
            await exchange(a, b, c)
            dismissed_by: set[str] = set()
            c.mesh.dismissed = dismissed_by.add
            a.mesh.drop("c")
            assert not a.mesh.send("c", 1, b"secret")
            c.mesh.send("a", 1, b"late")
            await b.mesh.close()
            b = await here.station("b", knows="ab")
            b.mesh.dismiss(here.member("c"))
            for station in (a, b):
                await station.refused("c", Reason.REMOVED)
                await c.refused(station.name, Reason.REMOVED)
            await exchange(a, b)
            assert dismissed_by == {"a", "b"}
            assert b"late" not in from_peer(a, "c")
            assert (a.mesh.counts.reached, a.mesh.counts.missing) == ({"b"}, {})

    run_on_idle_clock(run())


def test_a_connection_that_the_peer_has_ended_can_be_closed_and_aborted(tmp_path: Path) -> None:
    """The mesh does both to a removed validator, which may have stopped in the meantime."""

    async def run() -> None:
        async with place(tmp_path) as here:
            a, b = await here.station("a"), await here.station("b")
            await exchange(a, b)
            connection = a.mesh._inbound["b"]
            await b.mesh.close()
            await connection.ended
            connection.close()
            connection.abort()
            await exchange(a, await here.station("b"))

    run_on_idle_clock(run())


def test_dropped_name_returns_with_another_certificate_of_the_same_subject(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a", knows="ab")
            a.mesh.drop("b")
            key, here.certificates["b"] = make_identity("b")
            here.key("b").write_bytes(key)
            a.mesh.meet(here.member("b"))
            await exchange(a, await here.station("b", knows="ab"))

    run_on_idle_clock(run())


def test_member_is_added_during_traffic(tmp_path: Path) -> None:
    async def run() -> None:
        async with place(tmp_path) as here:
            a = await here.station("a", knows="ab")
            b = await here.station("b", knows="ab")
            c = await here.station("c")
            await a.up("b")
            await a.refused(UNKNOWN, Reason.CERTIFICATE)
            for known in (a, b):
                known.mesh.meet(here.member("c"))
                with pytest.raises(InputError, match="another member has this name"):
                    known.mesh.meet(here.member("c"))
            await c.up("a", "b")
            await a.up("c")
            a.mesh.send("c", 1, b"welcome")
            await c.until(lambda: ("a", 1, b"welcome") in c.got)
            assert a.is_up("b")

    run_on_idle_clock(run())
