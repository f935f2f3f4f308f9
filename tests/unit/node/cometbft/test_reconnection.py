"""CometBFT is restarted only if it misses a linked peer after its own retries."""

import asyncio
from types import SimpleNamespace

import pytest
from tests.support.waiting import run_on_idle_clock

from gridpact.node.cometbft import reconnection
from gridpact.node.cometbft.reconnection import Reconnection


@pytest.mark.parametrize(
    ("outage_s", "connected", "restarts_s"), [(3600, "", [20]), (3600, "ab", []), (10, "", [100])]
)
def test_restart_after_an_outage(monkeypatch, outage_s, connected, restarts_s):
    clock, linked, calls = [0.0], set(), []
    monkeypatch.setattr(reconnection, "time", SimpleNamespace(monotonic=lambda: clock[0]))

    async def call(_method):
        return {"peers": [{"node_info": {"id": node}} for node in connected]}

    async def run():
        loop, rpc = asyncio.get_running_loop(), SimpleNamespace(call=call)
        watch = Reconnection(rpc, lambda: linked, lambda: calls.append(loop.time()))
        for time_s, nodes in ((1, "ab"), (500, ""), (500 + outage_s, "ab")):
            clock[0] = time_s
            linked.clear()
            linked.update(nodes)
            watch.update()
        for _ in range(200):
            await asyncio.sleep(0)
            loop.advance(1)

    run_on_idle_clock(run())
    assert calls == pytest.approx(restarts_s, abs=3)
