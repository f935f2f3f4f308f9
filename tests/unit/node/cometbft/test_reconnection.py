"""CometBFT is restarted only if it misses a peer that is back after a long outage."""

import asyncio
from types import SimpleNamespace

import pytest

from gridpact.node.cometbft import reconnection
from gridpact.node.cometbft.reconnection import Reconnection


@pytest.mark.parametrize(
    ("outage_s", "connected", "restarts"), [(3600, "", 1), (3600, "ab", 0), (10, "", 0)]
)
def test_restart_after_an_outage(monkeypatch, outage_s, connected, restarts):
    clock, linked, calls = [0.0], set(), []
    monkeypatch.setattr(reconnection, "time", SimpleNamespace(monotonic=lambda: clock[0]))
    monkeypatch.setattr(reconnection, "GRACE_S", 0)

    async def call(_method):
        return {"peers": [{"node_info": {"id": node}} for node in connected]}

    async def run():
        watch = Reconnection(SimpleNamespace(call=call), lambda: linked, lambda: calls.append(1))
        for time_s, nodes in ((1, "ab"), (500, ""), (500 + outage_s, "ab")):
            clock[0] = time_s
            linked.clear()
            linked.update(nodes)
            watch.update()
        await asyncio.gather(*watch._checks, return_exceptions=True)

    asyncio.run(run())
    assert len(calls) == restarts
