"""Finds blocks of CometBFT 0.38 whose time current releases reject, which a newcomer cannot replay.

A block's time is a weighted median of the precommits for its predecessor. Version 0.38.25 counted
precommits for nil too. Version 0.40.1 accepts either of two medians, but both without those.
"""

import asyncio
from collections.abc import Sequence
from itertools import accumulate
from typing import Any

from gridpact.node.cometbft.rpc import RpcClient, RpcError

FOR_BLOCK, FOR_NIL = 2, 3
"""Values of a precommit's `block_id_flag`."""
BATCH = 100
"""Number of commits per request, and the most validators that CometBFT lists on one page."""


def list_valid_times(votes: Sequence[tuple[str, int]]) -> set[str]:
    """Return the two block times that precommits with these timestamps and weights allow."""
    # RFC 3339 in UTC without trailing zeros sorts as text, once the final Z is out of the way.
    ordered = sorted(votes, key=lambda vote: vote[0].removesuffix("Z"))
    sums = list(accumulate(weight for _, weight in ordered))
    return {
        next(time for (time, _), weight in zip(ordered, sums, strict=True) if weight >= needed)
        for needed in (sums[-1] // 2, sums[-1] // 2 + 1)
    }


class BlockTimeCheck:
    """Checks the blocks of this validator's CometBFT, each once."""

    def __init__(self, rpc: RpcClient) -> None:
        self._rpc = rpc
        self._height = 1
        """Height up to which all blocks have a valid time."""
        self._lock = asyncio.Lock()

    async def are_valid(self, last_height: int) -> bool:
        """Return whether all blocks up to a height have a valid time; raise RpcError on failure."""
        async with self._lock:
            while self._height < last_height:
                heights = range(self._height, min(self._height + BATCH, last_height))
                for height, commit in zip(heights, await self._read_commits(heights), strict=True):
                    if not await self._is_next_valid(height, commit["signatures"]):
                        return False
                    self._height = height + 1
        return True

    async def _read_commits(self, heights: range) -> list[Any]:
        calls = [
            {"jsonrpc": "2.0", "id": height, "method": "commit", "params": {"height": str(height)}}
            for height in heights
        ]
        answers = await self._rpc.exchange(calls)
        answers = answers if isinstance(answers, list) else [answers]
        if len(answers) != len(calls) or not all("result" in answer for answer in answers):
            raise RpcError(f"the commits from height {heights[0]} cannot be read")
        return [answer["result"]["signed_header"]["commit"] for answer in answers]

    async def _is_next_valid(self, height: int, precommits: Sequence[Any]) -> bool:
        if all(vote["block_id_flag"] != FOR_NIL for vote in precommits):
            return True
        validators = await self._rpc.call("validators", height=str(height), per_page=str(BATCH))
        weights = {item["address"]: int(item["voting_power"]) for item in validators["validators"]}
        votes = [
            (vote["timestamp"], weights.get(vote["validator_address"], 0))
            for vote in precommits
            if vote["block_id_flag"] == FOR_BLOCK
        ]
        header = (await self._rpc.call("header", height=str(height + 1)))["header"]
        return header["time"] in list_valid_times(votes)
