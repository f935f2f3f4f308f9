"""JSON-RPC between validators over their authenticated links, for a newcomer's state sync.

CometBFT's light client needs other nodes' RPC servers. Those stay closed to the network: a peer
forwards the three read-only methods that it uses, and answers two methods of our own.
"""

import asyncio
import itertools
from typing import Any

import msgspec

from gridpact.core.codec import Wire, decode, encode
from gridpact.core.errors import GridpactError
from gridpact.node.cometbft.adapter import Adapter
from gridpact.node.cometbft.block_times import BlockTimeCheck
from gridpact.node.cometbft.payload_exchange import PayloadLink
from gridpact.node.cometbft.rpc import RpcClient, RpcError
from gridpact.node.cometbft.snapshots import PROOF_BLOCKS, make_tick

REQUEST, RESPONSE = 3, 4
"""Channel numbers of requests and responses on the payload connection."""
CAN_REPLAY = "can_replay"
"""Method that returns whether the peer has every block and payload since the genesis."""
SNAPSHOT = "snapshot"
"""Method that makes the peer prepare a snapshot; it returns the height, or 0 until it is ready."""
FORWARDED = ("commit", "validators", "consensus_params")
ANSWER_S = 5.0
SERVED_MAX = 4
"""Maximum number of concurrent requests of one peer; further ones are ignored."""


class Call(Wire, frozen=True):
    """A JSON-RPC request or response, with the number that pairs the two."""

    number: int
    json: bytes


class RpcRequest(msgspec.Struct, frozen=True):
    """The fields of a JSON-RPC request."""

    method: str
    params: dict[str, str | None] = {}
    id: int | str = 0
    jsonrpc: str = "2.0"


class PeerCalls:
    """Sends requests to peers, and serves theirs."""

    def __init__(self, adapter: Adapter, link: PayloadLink, rpc: RpcClient) -> None:
        self._adapter, self._mesh, self._rpc = adapter, link.mesh, rpc
        self._block_times = BlockTimeCheck(rpc)
        self._numbers = itertools.count()
        self._awaited: dict[tuple[str, int], asyncio.Future[bytes]] = {}
        self._serving: dict[asyncio.Task[None], str] = {}
        link.handlers |= {REQUEST: self._on_request, RESPONSE: self._on_response}

    async def close(self) -> None:
        """Cancel the requests that are being served."""
        for task in self._serving:
            task.cancel()
        await asyncio.gather(*self._serving, return_exceptions=True)

    async def exchange(self, peer: str, request: bytes) -> bytes | None:
        """Return a peer's response to an encoded request, or None if none arrives in time."""
        number = next(self._numbers)
        if not self._mesh.send(peer, REQUEST, encode(Call(number, request))):
            return None
        response: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self._awaited[peer, number] = response
        try:
            return await asyncio.wait_for(response, ANSWER_S)
        except TimeoutError:
            return None
        finally:
            del self._awaited[peer, number]

    async def ask_all(self, request: RpcRequest, result_type: Any) -> dict[str, Any]:
        """Send a request to all peers; return the results that decode as `result_type`, by peer."""
        peers, data = self._mesh.peers, msgspec.json.encode(request)
        responses = await asyncio.gather(*(self.exchange(peer, data) for peer in peers))
        response_type = msgspec.defstruct("Response", [("result", result_type)])
        results = {}
        for peer, response in zip(peers, responses, strict=True):
            try:
                decoded: Any = msgspec.json.decode(response or b"", type=response_type)
            except msgspec.MsgspecError, ValueError, RecursionError:
                continue
            results[peer] = decoded.result
        return results

    def _on_response(self, peer: str, data: bytes) -> None:
        call = decode(Call, data)
        response = self._awaited.get((peer, call.number))
        if response is not None and not response.done():
            response.set_result(call.json)

    def _on_request(self, peer: str, data: bytes) -> None:
        call = decode(Call, data)
        if list(self._serving.values()).count(peer) < SERVED_MAX:
            task = asyncio.create_task(self._serve(peer, call))
            self._serving[task] = peer
            task.add_done_callback(self._serving.pop)

    async def _serve(self, peer: str, call: Call) -> None:
        try:
            response = await self._answer(msgspec.json.decode(call.json, type=RpcRequest))
        except (GridpactError, OSError, msgspec.MsgspecError, ValueError, RecursionError) as error:
            response = {"error": {"code": -32603, "message": str(error)[:200]}}
        self._mesh.send(peer, RESPONSE, encode(Call(call.number, msgspec.json.encode(response))))

    async def _answer(self, request: RpcRequest) -> object:
        if request.method in FORWARDED:
            return await self._rpc.exchange(request)
        if request.method == CAN_REPLAY:
            return {"result": await self._can_replay()}
        if request.method == SNAPSHOT:
            return {"result": await self._prepare_snapshot()}
        raise RpcError(f"the method {request.method!r} is not served to peers")

    async def _can_replay(self) -> bool:
        if not self._adapter.height:  # a founder, whose CometBFT waits for the same answers
            return True
        if self._adapter.store.base() is not None:  # it has erased payloads, or never had them
            return False
        blocks = (await self._rpc.call("status"))["sync_info"]
        if int(blocks["earliest_block_height"]) > 1:
            return False
        # On a long chain the first answer comes too late, and the peer asks again.
        return await self._block_times.are_valid(int(blocks["latest_block_height"]))

    async def _prepare_snapshot(self) -> int:
        adapter = self._adapter
        await adapter.at_rest.wait()
        if not adapter.snapshots.is_enabled or not adapter.application.height:
            return 0
        if not adapter.snapshots.list_heights():
            adapter.take_snapshot()
        if not (height := max(adapter.snapshots.list_heights(), default=0)):
            return 0  # it is still being written, and the peer asks again
        if adapter.height >= height + PROOF_BLOCKS:
            return height
        await self._rpc.broadcast([make_tick(height + PROOF_BLOCKS)])
        return 0
