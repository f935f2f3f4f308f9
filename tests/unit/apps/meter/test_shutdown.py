"""The meter stops at whatever moment of an MQTT exchange its cancellation arrives."""

import asyncio
from contextlib import suppress

import aiomqtt
import pytest

from gridpact.apps.meter.service import run_meter
from gridpact.apps.meter.settings import read_meter

LOOP_TURNS = 200
"""Far more than a shutdown needs, as the stub broker never waits."""


class StubClient:
    """An MQTT client that loses a cancellation in one operation."""

    def __init__(self, losing, is_losing):
        self._losing, self._is_losing = losing, is_losing
        self.published = {}

    async def _acknowledge(self, operation):
        if operation == self._losing and not self._is_losing.is_set():
            self._is_losing.set()
            with suppress(asyncio.CancelledError):
                await asyncio.Future()

    async def __aenter__(self):
        await self._acknowledge("connect")

    async def __aexit__(self, *_):
        if self._losing == "disconnect":
            raise aiomqtt.MqttError("Operation timed out")

    async def subscribe(self, *_, **__):
        await self._acknowledge("subscribe")

    async def publish(self, topic, payload, **_):
        self.published[topic] = payload
        await self._acknowledge("publish")

    @property
    async def messages(self):
        if self._losing == "disconnect":
            self._is_losing.set()
        yield await asyncio.Future()


@pytest.mark.parametrize("operation", ["connect", "subscribe", "publish", "disconnect"])
def test_a_cancellation_that_the_mqtt_client_loses_stops_the_meter(
    operation, tmp_path, monkeypatch
):
    (tmp_path / "meter.toml").write_text('[source]\ntopic = "meter"\n')

    async def cancel_meter():
        is_losing = asyncio.Event()
        client = StubClient(operation, is_losing)
        monkeypatch.setattr(aiomqtt, "Client", lambda *_, **__: client)
        task = asyncio.create_task(run_meter(read_meter(tmp_path / "meter.toml"), print))
        await is_losing.wait()
        task.cancel()
        for _ in range(LOOP_TURNS):
            await asyncio.sleep(0)
        assert task.cancelled()
        assert client.published["gridpact/meter/status"] == "offline"

    asyncio.run(cancel_meter())
