"""Publish a meter's state over MQTT for Home Assistant and other subscribers."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from typing import Any

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.home_assistant import OFFLINE, ONLINE, discovery, topic_of

State = Callable[[], dict[str, Any]]
AT_MOST_EACH_S = 5.0
PAUSE_S = 30.0
"""Delay before reconnecting to an unreachable broker."""


class Publisher:
    """Publishes a state whenever it has changed."""

    def __init__(
        self, broker: Broker, name: str, currency: str, state: State, tell: Callable[[str], None]
    ) -> None:
        self._broker, self._name, self._currency = broker, name, currency
        self._state, self._tell = state, tell
        self.changed = asyncio.Event()

    async def run(self) -> None:
        """Publish until the task is cancelled; an unreachable broker blocks no other task."""
        from aiomqtt import MqttError, Will

        base = topic_of(self._name)
        will = Will(f"{base}/status", OFFLINE, qos=1, retain=True)
        told = False
        while True:
            try:
                async with self._broker.connect(will) as client:
                    for topic, message in discovery(self._name, self._currency).items():
                        await client.publish(topic, json.dumps(message), qos=1, retain=True)
                    await client.publish(f"{base}/status", ONLINE, qos=1, retain=True)
                    told = False
                    while True:
                        await self.changed.wait()
                        self.changed.clear()
                        await client.publish(base, json.dumps(self._state()), qos=1, retain=True)
                        await asyncio.sleep(AT_MOST_EACH_S)
            except MqttError as error:
                if not told:
                    text = f"the broker {self._broker} does not answer, so nothing is published"
                    self._tell(f"{text}: {error}; `publish = false` in [mqtt] if there is none")
                    told = True
                await asyncio.sleep(PAUSE_S)
