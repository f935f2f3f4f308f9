"""Publish a meter's state over MQTT for Home Assistant and other subscribers."""

import asyncio
import json
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec

from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.apps.client.outlook import Outlook
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.home_assistant import (
    HEARTBEAT_S,
    OFFLINE,
    ONLINE,
    build_discovery,
    encode_setpoints,
    get_state_topic,
)
from gridpact.apps.meter.outlook_feed import OutlookFeed
from gridpact.core.tls import explain_certificate_error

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
        feed: OutlookFeed | None = None,
    ) -> None:
        self._broker, self._get_state, self._health = broker, get_state, health
        self._name, self._currency, self._feed = name, currency, feed
        self._announced: set[str] = set()
        """The discovery topics that were published on this connection."""
        self._sent_outlook: Outlook | None = None
        self._state_topic = get_state_topic(name)
        self._status_topic = f"{self._state_topic}/status"
        self.changed = asyncio.Event()
        if feed is not None:
            feed.on_change = self.changed.set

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
                reason = explain_certificate_error(error) or (
                    f"{error}. If you have no broker, set `publish = false` in [mqtt]."
                )
                self._health.report(
                    "broker", f"Cannot publish to the MQTT broker {self._broker}: {reason}"
                )
                await asyncio.sleep(RECONNECT_S)

    async def _publish(self, client: Client) -> None:
        self._announced = set()
        # The state goes first, because the one retained from a killed process may show a surplus.
        await self._publish_state(client)
        await _publish_retained(client, self._status_topic, ONLINE)
        self._health.clear("broker", "The MQTT broker is reachable again.")
        if self._feed is None:
            await self._publish_changes(client)
            return
        with preserve_cancellation():
            await client.subscribe(f"{self._state_topic}/state_of_charge", qos=1)
        # A lost connection ends this task too, and the next heartbeat then raises the error.
        receiver = asyncio.create_task(_receive_charge(client, self._feed))
        try:
            await self._publish_changes(client)
        finally:
            receiver.cancel()

    async def _publish_changes(self, client: Client) -> None:
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(HEARTBEAT_S):
                    await self.changed.wait()
            self.changed.clear()
            await self._publish_state(client)
            await asyncio.sleep(MIN_INTERVAL_S)

    async def _publish_state(self, client: Client) -> None:
        outlook = self._feed.outlook if self._feed else None
        discovery = build_discovery(self._name, self._currency, outlook)
        for topic, message in discovery.items():
            if topic not in self._announced:
                await _publish_retained(client, topic, json.dumps(message))
                self._announced.add(topic)
        if outlook is not self._sent_outlook:
            # It is neither retained nor repeated, so that nobody takes an old one for current.
            self._sent_outlook, payload = outlook, msgspec.json.encode(outlook)
            with preserve_cancellation():
                await client.publish(f"{self._state_topic}/outlook", payload, qos=1)
        state = self._get_state()
        if self._feed is not None:
            state |= encode_setpoints(self._feed.find_setpoints())
        await _publish_retained(client, self._state_topic, json.dumps(state))

    async def _go_offline(self, client: Client) -> None:
        """Publish an idle state and "offline", since a clean disconnect sends no last will."""
        state = self._get_state() | {"surplus": "OFF"}
        if self._feed is not None:
            state |= encode_setpoints(None)
        await _publish_retained(client, self._state_topic, json.dumps(state))
        await _publish_retained(client, self._status_topic, OFFLINE)


async def _receive_charge(client: Client, feed: OutlookFeed) -> None:
    from aiomqtt import MqttError

    with suppress(MqttError):
        async for message in client.messages:
            # The age of a retained message is unknown.
            if not message.retain and isinstance(message.payload, bytes):
                feed.record_charge(message.payload)


async def _publish_retained(client: Client, topic: str, payload: str) -> None:
    with preserve_cancellation():
        await client.publish(topic, payload, qos=1, retain=True)
