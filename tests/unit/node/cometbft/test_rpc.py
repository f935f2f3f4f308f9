"""The CometBFT RPC client: all HTTP response forms that Go uses, and invalid responses."""

import asyncio

import msgspec
import pytest

from gridpact.node.cometbft import rpc as rpc_module
from gridpact.node.cometbft.rpc import RpcClient, RpcError

OK = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
TAKEN = '{"jsonrpc":"2.0","id":0,"result":{"code":0,"hash":"AA"}}'
KNOWN = '{"jsonrpc":"2.0","id":1,"error":{"code":-32603,"message":"Internal","data":"known"}}'


def plain(body: str) -> bytes:
    return f"{OK}Content-Length: {len(body)}\r\n\r\n{body}".encode()


def chunked_response(body: str) -> bytes:
    half = len(body) // 2
    parts = "".join(f"{len(part):x}\r\n{part}\r\n" for part in (body[:half], body[half:], ""))
    return f"{OK}Transfer-Encoding: chunked\r\n\r\n{parts}".encode()


async def broadcast_with_response(
    answer: bytes, calls: int = 1
) -> tuple[list[list[str]], list[bytes]]:
    """Return the client's result for a response, and the request bodies that it sent."""
    bodies: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = await reader.readuntil(b"\r\n\r\n")
        (length,) = [
            int(line.partition(b":")[2])
            for line in head.split(b"\r\n")
            if line.lower().startswith(b"content-length")
        ]
        bodies.append(await reader.readexactly(length))
        writer.write(answer)
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    client = RpcClient("127.0.0.1", server.sockets[0].getsockname()[1])
    try:
        return [await client.broadcast([b"one", b"two"]) for _ in range(calls)], bodies
    finally:
        server.close()


@pytest.mark.parametrize("form", [plain, chunked_response])
def test_both_forms_of_answers_are_read(form: type) -> None:
    both = f"[{TAKEN},{KNOWN}]"
    told, bodies = asyncio.run(broadcast_with_response(form(both), 2))
    assert told == [["", "Internal: known"]] * 2
    calls = msgspec.json.decode(bodies[0])
    assert [call["params"]["tx"] for call in calls] == ["b25l", "dHdv"], "in order, in base64"
    assert {call["method"] for call in calls} == {"broadcast_tx_async"}


def test_a_node_is_up_when_it_answers_with_its_own_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rpc_module, "LOOK_S", 0.0)
    names = iter(["", "another", "ours", "never asked for"])

    async def status(method: str) -> object:
        assert method == "status"
        if not (name := next(names)):
            raise RpcError("refused")
        return {"node_info": {"id": name}}

    client = RpcClient("127.0.0.1", 0)
    monkeypatch.setattr(client, "call", status)
    asyncio.run(client.until_up("ours"))
    assert list(names) == ["never asked for"]


@pytest.mark.parametrize(
    "answer",
    [
        b"",
        b"junk\r\n\r\n",
        plain(""),
        plain("not JSON"),
        plain(f"[{TAKEN}]"),
        plain("[1, 2]"),
        plain('[{"error": 1}, {}]'),
        f"{OK}Content-Length: 99\r\n\r\n[".encode(),
        f"{OK}Content-Length: {10**9}\r\n\r\n[".encode(),
        f"{OK}Content-Length: -5\r\n\r\n[".encode(),
        f"{OK}Transfer-Encoding: chunked\r\n\r\nzz\r\n".encode(),
        f"{OK}Transfer-Encoding: chunked\r\n\r\n{10**9:x}\r\n".encode(),
        b"HTTP/1.1 500 Oh\r\nContent-Length: 0\r\n\r\n",
    ],
)
def test_invalid_response_is_an_error(answer: bytes) -> None:
    with pytest.raises(RpcError):
        asyncio.run(broadcast_with_response(answer))


def test_timeout_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rpc_module, "ANSWER_WAITS_S", 0.1)

    async def silent() -> None:
        ended = asyncio.Event()

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await ended.wait()
            writer.close()

        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        client = RpcClient("127.0.0.1", server.sockets[0].getsockname()[1])
        with pytest.raises(RpcError, match="Timeout"):
            await client.call("status")
        ended.set()
        server.close()

    asyncio.run(silent())
