"""The exchange of clocks, heights and versions between validators."""

from __future__ import annotations

import asyncio
import time

import pytest
from tests.support.waiting import run_on_idle_clock
from tests.unit.node.replica.engine_rig import turn

from gridpact.node.engine import clock
from gridpact.node.p2p import LinkError
from gridpact.node.p2p.status import INTERVAL_S, StatusExchange, decode_status


def test_a_status_is_sent_on_connecting_once_a_minute_and_after_a_clock_jump(monkeypatch):
    async def test():
        exchange, sent = StatusExchange(lambda: 7), []
        exchange.start(lambda _peer, _channel, data: sent.append(decode_status(data)))
        exchange.on_connected("b")
        assert [received.status.height for received in sent] == [7]
        for _ in range(20):
            asyncio.get_running_loop().advance(INTERVAL_S / 2)
            exchange.report_clock_jump()
            await turn()
        assert len(sent) == 11
        monkeypatch.setattr(clock, "read_wall_s", lambda: time.time() + 3600)
        exchange.report_clock_jump()
        await turn()
        assert len(sent) == 12
        assert sent[-1].read_clock_s() - sent[0].read_clock_s() == pytest.approx(3600, abs=60)
        exchange.stop()

    run_on_idle_clock(test())


def test_only_connection_changes_and_a_greater_height_are_news():
    exchange, news = StatusExchange(lambda: 7), []
    exchange.on_news = lambda: news.append(None)
    exchange.on_disconnected("b")  # a failed attempt to connect
    exchange.receive("b", StatusExchange(lambda: 7).encode())
    assert not news
    exchange.receive("b", StatusExchange(lambda: 8).encode())
    exchange.on_connected("b")
    exchange.on_disconnected("b")
    assert len(news) == 3


@pytest.mark.parametrize(
    "data", [b"", b"\xff", b'{"wall_ms": 1, "height": 1, "software": "\\u001b[2J", "rules": 1}']
)
def test_a_malformed_status_is_rejected(data):
    exchange = StatusExchange(lambda: 7)
    with pytest.raises(LinkError):
        exchange.receive("b", data)
    assert not exchange.peers
