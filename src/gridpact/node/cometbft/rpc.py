"""Client of CometBFT's JSON-RPC server, used to broadcast transactions."""

import asyncio
import base64
import contextlib
import socket
from collections.abc import Sequence
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.node.runtime.ports import unix_address

BATCH_MAX = 500
"""Maximum transactions per request, matching the node's `max_request_batch_size`."""
ANSWER_BYTES_MAX = 8 * 2**20
ANSWER_WAITS_S = 30.0
HEADERS = {"Content-Type": "application/json", "Connection": "close"}
LOOK_S = 0.2
"""Polling interval while waiting for a node to come up."""


class RpcError(GridpactError):
    """CometBFT is unreachable or returned an unexpected response."""


class RpcClient:
    """JSON-RPC client of one CometBFT node."""

    def __init__(self, host: str, port: int, unix_socket: Path | None = None) -> None:
        """Address the node by host and port, or by its Unix socket if one is given."""
        self._host, self._port, self._unix_socket = host, port, unix_socket

    async def broadcast(self, envelopes: Sequence[bytes]) -> list[str]:
        """Broadcast at most `BATCH_MAX` transactions to the mempool, in order.

        This does not wait for `CheckTx`, which CometBFT batches at intervals of 20 ms; the
        application runs in this process and reports its verdicts directly.

        Returns:
            CometBFT's own error for each transaction; empty if it was passed on to `CheckTx`.

        Raises:
            RpcError: the node is unreachable or the response invalid; some may have been accepted.
        """
        calls = [
            {
                "jsonrpc": "2.0",
                "id": number,
                "method": "broadcast_tx_async",
                "params": {"tx": base64.b64encode(envelope).decode()},
            }
            for number, envelope in enumerate(envelopes)
        ]
        answers = await self.exchange(calls)
        if not isinstance(answers, list):
            answers = [answers]
        if len(answers) != len(calls):
            raise RpcError(f"{len(answers)} responses to {len(calls)} calls: {answers[:1]}")
        return [_error(answer) for answer in answers]

    async def call(self, method: str, **params: object) -> Any:
        """Return the result of one call.

        Raises:
            RpcError: the node is unreachable or returned an error.
        """
        answer = await self.exchange(
            {"jsonrpc": "2.0", "id": 0, "method": method, "params": params}
        )
        if not isinstance(answer, dict) or "result" not in answer:
            raise RpcError(f"{method}: {answer}")
        return answer["result"]

    async def until_up(self, node: str) -> None:
        """Wait until the node with this ID responds; another node may be using its port."""
        while True:
            with contextlib.suppress(RpcError):
                if (await self.call("status"))["node_info"]["id"] == node:
                    return
            await asyncio.sleep(LOOK_S)

    async def exchange(self, calls: object) -> Any:
        """Post any JSON-RPC request and return the whole response; raise RpcError on failure."""
        try:
            return msgspec.json.decode(
                await asyncio.to_thread(self._answer, msgspec.json.encode(calls))
            )
        except (OSError, HTTPException, ValueError, msgspec.MsgspecError) as error:
            address = self._unix_socket or f"{self._host}:{self._port}"
            raise RpcError(f"{address}: {error!r}") from error

    def _answer(self, body: bytes) -> bytes:
        """Post a request on a new connection and return the response body."""
        with closing(HTTPConnection(self._host, self._port, timeout=ANSWER_WAITS_S)) as connection:
            if self._unix_socket is not None:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.settimeout(ANSWER_WAITS_S)
                with unix_address(self._unix_socket) as address:
                    connection.sock.connect(address)
            connection.request("POST", "/", body, HEADERS)
            answer = connection.getresponse()
            data = answer.read(ANSWER_BYTES_MAX + 1)
        if len(data) > ANSWER_BYTES_MAX:
            raise RpcError(f"a response exceeds {ANSWER_BYTES_MAX} bytes")
        if answer.status != HTTPStatus.OK and not data:
            raise RpcError(f"{answer.status} {answer.reason}")
        return data


def _error(answer: Any) -> str:
    if isinstance(answer, dict) and isinstance(answer.get("result"), dict):
        return ""
    error = answer.get("error") if isinstance(answer, dict) else None
    if not isinstance(error, dict):
        raise RpcError(f"a response has neither a result nor an error: {answer}")
    return f"{error.get('message')}: {error.get('data')}"
