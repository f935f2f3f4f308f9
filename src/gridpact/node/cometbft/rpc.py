"""CometBFT's JSON-RPC port, for sending transactions."""

from __future__ import annotations

import asyncio
import base64
import contextlib
from collections.abc import Sequence
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any

import msgspec

from gridpact.core.errors import GridpactError

BATCH_MAX = 500
"""Transactions per request; the node's configuration allows as many."""
ANSWER_BYTES_MAX = 8 * 2**20
ANSWER_WAITS_S = 30.0
HEADERS = {"Content-Type": "application/json", "Connection": "close"}
LOOK_S = 0.2
"""Between two questions whether a node is up."""


class RpcError(GridpactError):
    """CometBFT does not answer, or not what was asked."""


class RpcClient:
    """Sends to one node."""

    def __init__(self, host: str, port: int) -> None:
        self._host, self._port = host, port

    async def broadcast(self, envelopes: Sequence[bytes]) -> list[str]:
        """Offer transactions to the mempool in this order; at most `BATCH_MAX`.

        It does not wait for the application's check, which CometBFT asks for in bundles 20 ms
        apart: the application is ours and knows what it said.

        Returns:
            For each why CometBFT itself did not take it; empty when it asks the application.
        Raises:
            RpcError: no node there, or an answer that is none; some may have been taken.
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
        answers = await self._call(calls)
        if not isinstance(answers, list):
            answers = [answers]
        if len(answers) != len(calls):
            raise RpcError(f"{len(answers)} answers to {len(calls)} calls: {answers[:1]}")
        return [_error(answer) for answer in answers]

    async def call(self, method: str, **params: object) -> Any:
        """Return the result of one call.

        Raises:
            RpcError: no node there, or it refused.
        """
        answer = await self._call({"jsonrpc": "2.0", "id": 0, "method": method, "params": params})
        if not isinstance(answer, dict) or "result" not in answer:
            raise RpcError(f"{method}: {answer}")
        return answer["result"]

    async def until_up(self, node: str) -> None:
        """Wait until the node with this id answers; another one may have its port."""
        while True:
            with contextlib.suppress(RpcError):
                if (await self.call("status"))["node_info"]["id"] == node:
                    return
            await asyncio.sleep(LOOK_S)

    async def _call(self, calls: object) -> Any:
        try:
            return msgspec.json.decode(
                await asyncio.to_thread(self._answer, msgspec.json.encode(calls))
            )
        except (OSError, HTTPException, ValueError, msgspec.MsgspecError) as error:
            raise RpcError(f"{self._host}:{self._port}: {error!r}") from error

    def _answer(self, body: bytes) -> bytes:
        """Return the answer to a request, which has a connection of its own."""
        with closing(HTTPConnection(self._host, self._port, timeout=ANSWER_WAITS_S)) as connection:
            connection.request("POST", "/", body, HEADERS)
            answer = connection.getresponse()
            data = answer.read(ANSWER_BYTES_MAX + 1)
        if len(data) > ANSWER_BYTES_MAX:
            raise RpcError(f"an answer above {ANSWER_BYTES_MAX} bytes")
        if answer.status != HTTPStatus.OK and not data:
            raise RpcError(f"{answer.status} {answer.reason}")
        return data


def _error(answer: Any) -> str:
    if isinstance(answer, dict) and isinstance(answer.get("result"), dict):
        return ""
    error = answer.get("error") if isinstance(answer, dict) else None
    if not isinstance(error, dict):
        raise RpcError(f"an answer with neither result nor error: {answer}")
    return f"{error.get('message')}: {error.get('data')}"
