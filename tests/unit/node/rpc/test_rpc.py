"""A node's RPC server and client on real sockets, with an embedded or a scripted engine."""

import asyncio
import contextlib
import socket
import stat
import tempfile
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

import msgspec
import pytest
from tests.support.ledger_harness import Bench, Signed
from tests.support.state_reads import record_reads
from tests.support.waiting import HANG_S, run_on_idle_clock

from gridpact.core.codec import Wire, sha256
from gridpact.core.errors import InputError, InvariantError, StoreError
from gridpact.core.model import Clock, Seal, SlotSeals, Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.node import EmbeddedEngine
from gridpact.node.engine.port import QueryResult, Refusal
from gridpact.node.rpc import LocalApi, NodeStatus, RemoteEngine, rpc_socket_path
from gridpact.node.rpc import client as remote_module
from gridpact.node.rpc import messages as messages_module
from gridpact.node.rpc import server as server_module
from gridpact.node.rpc.direct_reads import DirectReadEngine
from gridpact.node.rpc.messages import (
    ANSWERS,
    MESSAGE_BYTES_MAX,
    LocalApiError,
    Receipts,
    Request,
    Status,
    Submit,
    Values,
    encode_frame,
    read,
)
from gridpact.node.runtime.frames import FrameError
from gridpact.node.runtime.ports import OwnerServer


class ScriptedEngine:
    """An engine with scripted responses."""

    genesis_hash = bytes(32)

    def __init__(self) -> None:
        self.submitted: list[Signed] = []
        self.verdict = Verdict.ACCEPTED
        self.error: Exception | None = None
        self.full = 0
        """Number of submissions to reject."""
        self.answers = asyncio.Event()
        """Whether receipts are available."""
        self.found: list[Wire | None] = []
        self.looked_up = 0

    def check(self) -> None:
        if self.error is not None:
            raise self.error

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        self.check()
        self.submitted.append((envelope, payload))
        if self.full:
            self.full -= 1
            return Verdict.MEMPOOL_FULL
        return self.verdict

    async def receipts(self, ids: Sequence[bytes]) -> list[Receipt | Refusal]:
        await self.answers.wait()
        self.check()
        return [Receipt(key, int(Verdict.ACCEPTED), b"") for key in ids]

    async def values(self, keys: Sequence[str]) -> list[Wire | None]:
        self.check()
        self.looked_up += 1
        return [*self.found] * len(keys)

    async def query(self, key: str) -> QueryResult:
        raise self.error or InputError([])


class RecordingServer(LocalApi):
    """An RPC server that records requests and can withhold its responses."""

    def __init__(self, engine: EmbeddedEngine | ScriptedEngine, name: str = "val-1") -> None:
        super().__init__(engine, lambda number: status(name, number))
        self.requests: list[Request] = []
        self.asked = asyncio.Event()
        self.silent = False

    async def _answer(self, request: Request):  # type: ignore[no-untyped-def]
        self.requests.append(request)
        answer = await super()._answer(request)
        self.asked.set()
        if self.silent:
            await asyncio.Event().wait()
        return answer


def status(name: str, number: int) -> NodeStatus:
    return NodeStatus(number, name, "embedded", bytes(32), 3, bytes(32), bytes(32), "", 0, 0)


class Rig:
    """RPC servers in a folder, and their clients."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.bench = Bench()
        self._stack = contextlib.AsyncExitStack()

    async def embedded(self) -> EmbeddedEngine:
        engine = await EmbeddedEngine.create(self.folder / "ledger", self.bench.genesis)
        self._stack.push_async_callback(engine.close)
        return engine

    async def open(
        self, engine: EmbeddedEngine | ScriptedEngine, name: str = "val-1"
    ) -> RecordingServer:
        rpc_server = RecordingServer(engine, name)
        await rpc_server.start(self.path(name))
        self._stack.push_async_callback(rpc_server.close)
        return rpc_server

    async def open_at(self, name: str, height: int, validators: list[str]) -> None:
        """Start the server of a node that waited for these validators at the end of round 7."""

        def own(number: int) -> NodeStatus:
            return msgspec.structs.replace(status(name, number), height=height)

        def waited_for(market: str, number: int) -> list[str]:
            return validators if (market, number) == ("lv1", 7) else []

        rpc_server = LocalApi(ScriptedEngine(), own, waited_for)
        await rpc_server.start(self.path(name))
        self._stack.push_async_callback(rpc_server.close)

    def path(self, name: str = "val-1") -> Path:
        return self.folder / f"{name}.sock"

    async def connect(self, *names: str, client: type[RemoteEngine] = RemoteEngine) -> RemoteEngine:
        remote = await client.connect([self.path(name) for name in names or ("val-1",)])
        self._stack.push_async_callback(remote.close)
        return remote

    async def raw(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Open a raw connection that can send arbitrary bytes."""
        reader, writer = await asyncio.open_unix_connection(self.path())
        self._stack.callback(writer.close)
        return reader, writer

    async def close(self) -> None:
        await self._stack.aclose()


Run = Callable[[Callable[[Rig], Awaitable[None]]], None]


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Run:
    monkeypatch.setattr(remote_module, "RETRY_S", 0.005)

    def run_test(work: Callable[[Rig], Awaitable[None]]) -> None:
        async def whole() -> None:
            rig = Rig(tmp_path)
            try:
                async with asyncio.timeout(HANG_S):
                    await work(rig)
            finally:
                await rig.close()

        run_on_idle_clock(whole())

    return run_test


# All requests


def test_every_engine_operation_is_available_over_rpc(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = await rig.embedded()
        await rig.open(engine)
        remote = await rig.connect()
        assert (await remote.status()).name == "val-1"
        assert remote.genesis_hash == bytes(32)
        with pytest.raises(InputError, match="before the first block") as refused:
            await remote.query(CLOCK)
        assert refused.value.problems[0].where == CLOCK
        ann, tariff = rig.bench.register("ann"), rig.bench.tariff()
        told = await asyncio.gather(*(remote.submit(*signed) for signed in (ann, tariff)))
        assert told == [Verdict.ACCEPTED] * 2
        ids = [sha256(signed[0]) for signed in (ann, tariff)]
        receipts = await remote.receipts(ids)
        assert receipts == await engine.receipts(ids)
        assert all(isinstance(receipt, Receipt) for receipt in receipts)
        assert await remote.submit(*ann) == Verdict.NONCE_USED
        assert await remote.submit(ann[0][:-1], ann[1]) == Verdict.MALFORMED_ENVELOPE
        forged = rig.bench.sign("prices", 20, tariff_body(rig), nonce=2, key_of="ann")
        assert await remote.submit(*forged) == Verdict.ACCEPTED
        refusal = Refusal(sha256(forged[0]), Verdict.BAD_SIGNATURE)
        assert await remote.receipts([refusal.transaction]) == [refusal]
        keys = [CLOCK, party_key("prices"), "party/nobody"]
        assert await remote.values(keys) == await engine.values(keys)
        assert isinstance((await remote.values([CLOCK]))[0], Clock)
        for key in keys:
            proved, there = await remote.query(key), await engine.query(key)
            assert (proved.record, proved.proof) == (there.record, there.proof)
            assert (proved.entry is None) == (there.entry is None) == (key == "party/nobody")
            if proved.entry is not None and there.entry is not None:
                assert proved.entry.value == there.entry.value
                assert proved.entry.content() == there.entry.content()
        with pytest.raises(InputError, match="no such transaction"):
            await remote.receipts([bytes(32)])

    run(work)


def tariff_body(rig: Rig) -> Wire:
    transaction = rig.bench.application.readable(rig.bench.tariff()[0])
    assert not isinstance(transaction, Verdict)
    return transaction.body


def test_concurrent_submissions_share_one_request_in_order(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        remote = await rig.connect()
        items = [(b"%d" % number, b"payload") for number in range(remote_module.SUBMIT_MAX + 3)]
        await asyncio.gather(*(remote.submit(*item) for item in items))
        assert engine.submitted == items
        sizes = [
            len(request.items) for request in rpc_server.requests if isinstance(request, Submit)
        ]
        assert sizes == [remote_module.SUBMIT_MAX, 3]

    run(work)


def test_large_batches_are_split_within_the_message_limit(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        remote = await rig.connect()
        items = [(b"%d" % number, bytes(65_536)) for number in range(400)]
        assert sum(len(payload) for _, payload in items) > MESSAGE_BYTES_MAX
        told = await asyncio.gather(*(remote.submit(*item) for item in items))
        assert set(told) == {Verdict.ACCEPTED}
        assert engine.submitted == items
        await rpc_server.close()
        again = ScriptedEngine()
        await rig.open(again)
        await remote.status()
        assert again.submitted == items

    run(work)


def test_several_requests_are_under_way_at_once(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        waiting = asyncio.create_task(remote.receipts([bytes(32)]))
        assert (await remote.status()).height == 3
        assert not waiting.done()
        engine.answers.set()
        assert await waiting == [Receipt(bytes(32), int(Verdict.ACCEPTED), b"")]

    run(work)


# Participation


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ({"val-2": (3, ["val-1", "val-3"])}, ("val-2", ["val-1", "val-3"])),
        ({"val-2": (3, [])}, None),
        ({"val-2": (4, ["val-1", "val-3"])}, ("val-2", ["val-1", "val-3"])),
        ({"val-2": (2, [])}, None),
        ({}, None),
    ],
    ids=["led", "nobody says", "others have followed", "lags for ever", "away"],
)
def test_leader_reports_its_acknowledgements(
    run: Run, others: dict[str, tuple[int, list[str]]], expected: tuple[str, list[str]] | None
) -> None:
    async def work(rig: Rig) -> None:
        await rig.open(ScriptedEngine())
        for name, (height, validators) in others.items():
            await rig.open_at(name, height, validators)
        remote = await rig.connect("val-1", "val-2", "val-3")
        assert await remote.acknowledged("lv1", 6) is None
        told = await remote.acknowledged("lv1", 7)
        assert expected == (None if told is None else (told.name, told.validators))

    run(work)


def test_unresponsive_node_is_skipped(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(remote_module, "SILENT_S", 0.05)

    async def work(rig: Rig) -> None:
        await rig.open(ScriptedEngine())
        silent = await rig.open(ScriptedEngine(), "val-2")
        silent.silent = True
        remote = await rig.connect("val-1", "val-2")
        assert await remote.acknowledged("lv1", 7) is None
        assert silent.asked.is_set()

    run(work)


# Errors


def test_engine_failure_is_reported_to_the_client(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        engine.error = StoreError("the disk is full")
        for asked in (remote.submit(b"x", b""), remote.values([CLOCK])):
            with pytest.raises(LocalApiError, match="the disk is full"):
                await asked

    run(work)


def test_server_bug_is_reported_instead_of_hanging(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        engine.error = InvariantError("never")
        for asked in (remote.submit(b"x", b""), remote.values([CLOCK]), remote.query(CLOCK)):
            with pytest.raises(LocalApiError, match="InvariantError: never"):
                await asked
        assert (await remote.status()).height == 3

    run(work)


@pytest.mark.parametrize(
    "data",
    [
        b"\x00\x00\x00\x05hello",
        b"\x00\x00\x00\x00",
        (MESSAGE_BYTES_MAX + 1).to_bytes(4, "big"),
        b"\xff\xff\xff\xff",
        encode_frame(Values(1, ["x"])).replace(b"x", b"\xff"),
        (4).to_bytes(4, "big") + msgspec.msgpack.encode([99, 1, 2]),
        (3).to_bytes(4, "big") + msgspec.msgpack.encode([5, "1"])[:3],
        (6).to_bytes(4, "big") + b"\x91" * 6,
    ],
)
def test_malformed_message_ends_only_its_connection(run: Run, data: bytes) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        remote = await rig.connect()
        before = list(rpc_server.requests)
        reader, writer = await rig.raw()
        writer.write(encode_frame(Status(7)))
        assert await read(reader, ANSWERS) == status("val-1", 7)
        writer.write(data)
        assert await reader.read() == b""
        assert (await remote.status()).height == 3
        assert [*before, Status(7)] == rpc_server.requests[: len(before) + 1]
        assert engine.submitted == []

    run(work)


def test_disconnect_within_a_message_is_cleaned_up(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rpc_server = await rig.open(ScriptedEngine())
        remote = await rig.connect()
        reader, writer = await rig.raw()
        writer.write(encode_frame(Status(7))[:-1])
        writer.write_eof()
        assert await reader.read() == b""
        await remote.status()
        assert len(rpc_server._clients) == 1

    run(work)


def test_oversized_request_is_rejected_by_the_client(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise it would be retried and dropped at every node forever."""
    monkeypatch.setattr(messages_module, "MESSAGE_BYTES_MAX", 2_000)

    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        with pytest.raises(FrameError, match="exceeds the limit of 2000"):
            await remote.submit(bytes(3_000), b"")
        with pytest.raises(FrameError, match="exceeds the limit of 2000"):
            await remote.values(["party/ann"] * 1_000)
        assert await remote.submit(bytes(1_000), b"") == Verdict.ACCEPTED
        assert engine.submitted == [(bytes(1_000), b"")]

    run(work)


def test_oversized_response_is_an_error(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        monkeypatch.setattr(messages_module, "MESSAGE_BYTES_MAX", 2_000)
        engine.found = [Receipt(bytes(32), 0, bytes(32))]
        with pytest.raises(LocalApiError, match="exceeds the limit of 2000: request less"):
            await remote.values(["party/ann"] * 100)
        assert (await remote.status()).height == 3

    run(work)


def test_an_answer_of_another_kind_is_an_error(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        remote = await rig.connect()

        async def wrong(request: Request) -> NodeStatus:
            return status("val-1", request.number)

        rpc_server._answer = wrong  # type: ignore[method-assign]
        with pytest.raises(LocalApiError, match="of the type NodeStatus"):
            await remote.values([CLOCK])

    run(work)


def test_concurrent_requests_per_client_are_limited(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server_module, "REQUESTS_MAX", 2)

    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        reader, writer = await rig.raw()
        for number in range(1, 4):
            writer.write(encode_frame(Receipts(number, [])))
        other = await rig.connect()
        await other.status()
        assert sum(isinstance(request, Receipts) for request in rpc_server.requests) == 2
        engine.answers.set()
        numbers = {(await read(reader, ANSWERS)).number for _ in range(3)}
        assert numbers == {1, 2, 3}

    run(work)


def test_a_client_that_does_not_read_gets_no_more_answers(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server_module, "UNSENT_BYTES_MAX", 2**16)

    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        engine.found = [SlotSeals([Seal(1, bytes(32), 1)] * 20_000)]
        await rig.open(engine)
        reader, writer = await rig.raw()
        for number in range(1, 21):
            writer.write(encode_frame(Values(number, ["seals/x"])))
        other = await rig.connect()
        for _ in range(20):
            await other.status()
        assert engine.looked_up < 10
        assert {(await read(reader, ANSWERS)).number for _ in range(20)} == set(range(1, 21))

    run(work)


# The socket


def test_only_the_owner_may_use_the_socket(run: Run) -> None:
    async def work(rig: Rig) -> None:
        await rig.open(ScriptedEngine())
        mode = rig.path().stat().st_mode
        assert stat.S_ISSOCK(mode)
        assert stat.S_IMODE(mode) == 0o600
        made = rig.folder / "file"
        made.touch()
        assert stat.S_IMODE(made.stat().st_mode) & 0o077, "others' files are made as before"

    run(work)


class SilentServer(OwnerServer):
    async def _serve(self, reader, writer):
        writer.close()


def test_sockets_that_open_at_once_leave_the_umask_alone(run: Run) -> None:
    async def work(rig: Rig) -> None:
        before, after = rig.folder / "before", rig.folder / "after"
        before.touch()
        servers = [SilentServer(), SilentServer()]
        await asyncio.gather(*(item.start(rig.folder / str(n)) for n, item in enumerate(servers)))
        after.touch()
        for server in servers:
            await server.close()
        assert after.stat().st_mode == before.stat().st_mode

    run(work)


def test_stale_socket_is_replaced(run: Run) -> None:
    async def work(rig: Rig) -> None:
        with socket.socket(socket.AF_UNIX) as killed:
            killed.bind(str(rig.path()))
        await rig.open(ScriptedEngine())
        assert (await (await rig.connect()).status()).name == "val-1"

    run(work)


def test_a_long_path_leaves_nothing_in_a_shared_folder(
    run: Run, tmp_path: Path, short_folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home, shared = tmp_path / ("long" * 20) / ("longer" * 20), short_folder
    home.mkdir(parents=True)
    monkeypatch.setattr(tempfile, "tempdir", str(shared))
    path = rpc_socket_path(home)
    assert path == rpc_socket_path(home / ".." / home.name) == home / "door.sock"

    async def work(rig: Rig) -> None:
        rpc_server = LocalApi(ScriptedEngine(), lambda number: status("far", number))  # type: ignore[arg-type]
        await rpc_server.start(path)
        try:
            remote = await RemoteEngine.connect([path])
            assert (await remote.status()).name == "far"
            await remote.close()
            assert path.is_socket()
            assert list(shared.iterdir()) == [], "nothing that a killed validator would leave"
        finally:
            await rpc_server.close()
        assert not path.exists()

    run(work)


# Failover


def test_early_client_waits_for_the_first_server(run: Run) -> None:
    async def work(rig: Rig) -> None:
        connecting = asyncio.create_task(rig.connect("val-1", "val-2"))
        await asyncio.sleep(0)
        await rig.open(ScriptedEngine(), "val-2")
        remote = await connecting
        assert (await remote.status()).name == "val-2"

    run(work)


def test_client_fails_over_when_a_server_closes(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = await rig.embedded()
        first = await rig.open(engine, "val-1")
        second = await rig.open(engine, "val-2")
        remote = await rig.connect("val-1", "val-2")
        first.silent = True
        ann = rig.bench.register("ann")
        first.asked.clear()
        submitting = asyncio.create_task(remote.submit(*ann))
        await first.asked.wait()
        await first.close()
        assert await submitting == Verdict.ACCEPTED, "the first had taken it in"
        assert isinstance((await remote.receipts([sha256(ann[0])]))[0], Receipt)
        assert (await remote.status()).name == "val-2"
        assert [type(request) for request in second.requests] == [Submit, Receipts, Status]
        assert remote._items == {}

    run(work)


def test_used_nonce_is_reported_on_the_first_attempt(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        await rig.open(engine)
        remote = await rig.connect()
        engine.verdict = Verdict.NONCE_USED
        assert await remote.submit(b"x", b"") == Verdict.NONCE_USED
        assert remote._items == {}

    run(work)


def test_transaction_known_to_a_dead_node_is_resubmitted(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It may have been pending on that node only."""
    monkeypatch.setattr(remote_module, "KNOWN_MAX", 2)

    async def work(rig: Rig) -> None:
        engine, other = ScriptedEngine(), ScriptedEngine()
        first = await rig.open(engine, "val-1")
        await rig.open(other, "val-2")
        remote = await rig.connect("val-1", "val-2")
        engine.verdict = Verdict.NONCE_USED
        items = [(b"%d" % number, b"payload") for number in range(3)]
        for item in items:
            assert await remote.submit(*item) == Verdict.NONCE_USED
        await first.close()
        other.answers.set()
        await remote.receipts([sha256(items[2][0])])
        assert other.submitted == items[1:]

    run(work)


def test_accepted_transaction_without_a_receipt_is_resubmitted(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine, other = ScriptedEngine(), ScriptedEngine()
        first = await rig.open(engine, "val-1")
        await rig.open(other, "val-2")
        remote = await rig.connect("val-1", "val-2")
        items = [(b"%d" % number, b"payload") for number in range(3)]
        for item in items:
            await remote.submit(*item)
        engine.answers.set()
        await remote.receipts([sha256(items[0][0])])
        engine.answers.clear()
        ids = [sha256(raw) for raw, _ in items[1:]]
        waiting = asyncio.create_task(remote.receipts(ids))
        await remote.status()
        await first.close()
        other.answers.set()
        assert [outcome.transaction for outcome in await waiting] == ids
        assert other.submitted == items[1:]

    run(work)


def test_resubmission_is_retried_on_a_full_mempool(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine, other = ScriptedEngine(), ScriptedEngine()
        first = await rig.open(engine, "val-1")
        await rig.open(other, "val-2")
        remote = await rig.connect("val-1", "val-2")
        items = [(b"%d" % number, b"payload") for number in range(3)]
        for item in items:
            await remote.submit(*item)
        other.full = 2
        await first.close()
        other.answers.set()
        await remote.receipts([sha256(raw) for raw, _ in items])
        assert other.submitted == [*items, *items[:2]], "the first two found it full"

    run(work)


def test_closed_client_raises_and_does_not_reconnect(run: Run) -> None:
    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        rpc_server = await rig.open(engine)
        remote = await rig.connect()
        rpc_server.silent = True
        waiting = [
            asyncio.create_task(remote.receipts([bytes(32)])),
            asyncio.create_task(remote.submit(b"x", b"")),
            asyncio.create_task(remote.values([CLOCK])),
        ]
        await rpc_server.asked.wait()
        await remote.close()
        for asked in (*waiting, remote.status(), remote.submit(b"x", b"")):
            with pytest.raises(LocalApiError, match="closed"):
                await asked
        await remote.close()
        await asyncio.sleep(0)
        assert not rpc_server._clients

    run(work)


def test_closing_the_server_releases_pending_requests(run: Run) -> None:
    async def work(rig: Rig) -> None:
        rpc_server = await rig.open(ScriptedEngine())
        reader, writer = await rig.raw()
        writer.write(encode_frame(Receipts(1, [])) + encode_frame(Status(2)))
        await read(reader, ANSWERS)
        await rpc_server.close()
        assert await reader.read() == b""

    run(work)


# Direct reads


@pytest.mark.parametrize(
    ("client", "later"), [(RemoteEngine, "consensus"), (DirectReadEngine, "direct")]
)
def test_only_a_direct_client_skips_consensus_and_it_sees_its_writes(
    run: Run, monkeypatch: pytest.MonkeyPatch, client: type[RemoteEngine], later: str
) -> None:
    reads = record_reads(monkeypatch)

    async def work(rig: Rig) -> None:
        await rig.open(await rig.embedded())
        remote = await rig.connect(client=client)
        assert (await remote.values([party_key("prices")]))[0].nonce == 0
        tariff = rig.bench.tariff()
        await remote.submit(*tariff)
        await remote.receipts([sha256(tariff[0])])
        prices, nobody = await remote.values([party_key("prices"), party_key("nobody")])
        assert (prices.nonce, nobody) == (1, None)

    run(work)
    assert reads == ["consensus", later]


@pytest.mark.parametrize("successor", ["val-1", "val-2"])
def test_a_direct_read_that_loses_its_node_is_repeated_through_consensus(
    run: Run, monkeypatch: pytest.MonkeyPatch, successor: str
) -> None:
    reads = record_reads(monkeypatch)

    async def work(rig: Rig) -> None:
        engine = await rig.embedded()
        first = await rig.open(engine)
        remote = await rig.connect("val-1", "val-2", client=DirectReadEngine)
        expected = await remote.values([CLOCK])
        first.silent = True
        first.asked.clear()
        reading = asyncio.create_task(remote.values([CLOCK]))
        await first.asked.wait()
        await first.close()
        await rig.open(engine, successor)
        assert await reading == await remote.values([CLOCK]) == expected

    run(work)
    assert reads == ["consensus", "direct", "consensus", "direct"]


def test_a_foreign_write_needs_a_consensus_read_that_began_after_it(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads = record_reads(monkeypatch)

    async def work(rig: Rig) -> None:
        await rig.open(await rig.embedded())
        remote = await rig.connect(client=DirectReadEngine)
        overlapping = asyncio.create_task(remote.values([CLOCK]))
        await asyncio.sleep(0)
        assert reads == ["consensus"]
        assert not overlapping.done()
        remote.note_foreign_write()
        await overlapping
        await remote.values([CLOCK])
        await remote.values([CLOCK])

    run(work)
    assert reads == ["consensus", "consensus", "direct"]


def test_a_failed_consensus_read_allows_no_direct_read(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    reads = record_reads(monkeypatch)

    async def work(rig: Rig) -> None:
        engine = ScriptedEngine()
        engine.error = StoreError("the disk is full")
        await rig.open(engine)
        remote = await rig.connect(client=DirectReadEngine)
        for _ in range(2):
            with pytest.raises(LocalApiError):
                await remote.values([CLOCK])

    run(work)
    assert reads == ["consensus", "consensus"]
