"""The exchange of clocks, heights and versions between validators."""

import asyncio
import time
from types import SimpleNamespace
from typing import Annotated

import msgspec
import pytest
from tests.support.clock import freeze_clock, move_clock
from tests.support.waiting import run_on_idle_clock
from tests.unit.node.replica.engine_rig import turn

from gridpact.node.p2p import LinkError, status
from gridpact.node.p2p.status import INTERVAL_S, StatusExchange, decode_status
from gridpact.node.replica.peer_clocks import PeerClocks


def test_a_status_is_sent_on_connecting_once_a_minute_and_after_a_clock_jump():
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
        move_clock(time.time() + 3600)
        exchange.report_clock_jump()
        await turn()
        assert len(sent) == 12
        assert sent[-1].read_clock_s() - sent[0].read_clock_s() == pytest.approx(3600, abs=60)
        exchange.stop()

    run_on_idle_clock(test())


def test_a_status_that_a_partition_held_up_is_not_mistaken_for_a_wrong_clock(monkeypatch):
    now = SimpleNamespace(s=0.0)
    monkeypatch.setattr(status, "time", SimpleNamespace(monotonic=lambda: now.s))
    clocks, voters = PeerClocks("a", StatusExchange(lambda: 7)), (("a", 1), ("b", 1))

    def deliver(sent_s, arrival_s, *, set_by_s=0, slewed_s=0):
        now.s = sent_s + slewed_s
        freeze_clock(10**9 + now.s + set_by_s)
        data = StatusExchange(lambda: 7).encode()
        now.s = arrival_s
        freeze_clock(10**9 + now.s)
        clocks.statuses.receive("b", data)
        return bool(clocks.describe_problem(voters))

    assert not deliver(0, 0)
    assert not any(deliver(sent_s, 590) for sent_s in range(60, 600, 60))
    assert not deliver(600, 600)
    # A clock that is really behind is still noticed, whether it was set or runs slow.
    assert deliver(660, 660, set_by_s=-40)
    assert not deliver(720, 720)
    slow = [deliver(720 + 60 * n, 720 + 60 * n, slewed_s=-4 * n) for n in range(1, 5)]
    assert slow == [False, False, False, True]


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


class ReleasedStatus(msgspec.Struct):
    """The status of release bed4719a."""

    wall_ms: Annotated[int, msgspec.Meta(ge=0, le=2**62)]
    height: Annotated[int, msgspec.Meta(ge=0, le=2**62)]
    software: Annotated[str, msgspec.Meta(pattern=r"^[0-9][0-9A-Za-z.+!_-]{0,39}\Z")]
    rules: Annotated[int, msgspec.Meta(ge=0, le=2**62)]
    dial_error: str = ""


def test_the_previous_release_and_this_one_read_each_others_status():
    exchange = StatusExchange(lambda: 7)
    exchange.office_key = bytes(range(32))
    released = msgspec.json.decode(exchange.encode("refused"), type=ReleasedStatus)
    assert (released.height, released.dial_error) == (7, "refused")
    for _ in range(2):  # The second status is compared with the first.
        exchange.receive("b", msgspec.json.encode(released))
    received = exchange.peers["b"].status
    assert (received.height, received.office_key, received.is_silent) == (7, "", False)


def test_a_peer_that_ignores_a_request_for_its_status_is_unresponsive(monkeypatch):
    now = SimpleNamespace(s=0.0)
    monkeypatch.setattr(status, "time", SimpleNamespace(monotonic=lambda: now.s))

    async def test():
        own, peer, in_transit = StatusExchange(lambda: 7), StatusExchange(lambda: 7), []
        own.start(lambda name, _channel, data: name == "b" and in_transit.append(data))
        peer.start(lambda _name, _channel, data: own.receive("b", data))
        own.on_connected("b")
        peer.on_connected("a")
        for now.s in (10.0, 12.0, 14.0):
            own.request_statuses()
            await turn()
            assert own.list_unresponsive() == []
        now.s = 10 + status.REPLY_S
        assert (own.list_unresponsive(), len(in_transit)) == (["b"], 2)
        for data in in_transit:
            peer.receive("a", data)
        assert own.list_unresponsive() == []
        own.stop()
        peer.stop()

    run_on_idle_clock(test())
