"""Publish a meter's state over MQTT for Home Assistant and other subscribers."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.home_assistant import (
    HEARTBEAT_S,
    OFFLINE,
    ONLINE,
    build_discovery,
    get_state_topic,
)

if TYPE_CHECKING:
    from aiomqtt import Client

MIN_INTERVAL_S = 5.0
RECONNECT_S = 30.0
"""Delay before reconnecting to an unreachable broker."""
_SHUTDOWN_TIMEOUT_S = 3.0


class Publisher:
    """Publishes the state when it has changed, and periodically as a heartbeat."""

    def __init__(
        self,
        broker: Broker,
        name: str,
        currency: str,
        get_state: Callable[[], dict[str, Any]],
        health: Health,
    ) -> None:
        self._broker, self._get_state, self._health = broker, get_state, health
        self._discovery = build_discovery(name, currency)
        self._state_topic = get_state_topic(name)
        self._status_topic = f"{self._state_topic}/status"
        self.changed = asyncio.Event()

    async def run(self) -> None:
        """Publish until the task is cancelled; an unreachable broker blocks no other task."""
        from aiomqtt import MqttError, Will

        # The broker publishes the will if this process is killed or the connection is lost.
        will = Will(self._status_topic, OFFLINE, qos=1, retain=True)
        while True:
            try:
                async with self._broker.connect(will) as client:
                    try:
                        await self._publish(client)
                    finally:
                        with suppress(MqttError, TimeoutError):
                            await asyncio.wait_for(self._go_offline(client), _SHUTDOWN_TIMEOUT_S)
            except MqttError as error:
                self._health.report(
                    "broker",
                    f"Cannot publish to the MQTT broker {self._broker}: {error}. "
                    "If you have no broker, set `publish = false` in [mqtt].",
                )
                await asyncio.sleep(RECONNECT_S)

    async def _publish(self, client: Client) -> None:
        for topic, message in self._discovery.items():
            await _publish_retained(client, topic, json.dumps(message))
        # The state goes first, because the one retained from a killed process may show a surplus.
        await self._publish_state(client)
        await _publish_retained(client, self._status_topic, ONLINE)
        self._health.clear("broker", "The MQTT broker is reachable again.")
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(HEARTBEAT_S):
                    await self.changed.wait()
            self.changed.clear()
            await self._publish_state(client)
            await asyncio.sleep(MIN_INTERVAL_S)

    async def _publish_state(self, client: Client, **overrides: str) -> None:
        state = json.dumps(self._get_state() | overrides)
        await _publish_retained(client, self._state_topic, state)

    async def _go_offline(self, client: Client) -> None:
        """Publish "no surplus" and "offline", since a clean disconnect sends no last will."""
        await self._publish_state(client, surplus="OFF")
        await _publish_retained(client, self._status_topic, OFFLINE)


async def _publish_retained(client: Client, topic: str, payload: str) -> None:
    with preserve_cancellation():
        await client.publish(topic, payload, qos=1, retain=True)
