"""A meter that publishes by MQTT: Tasmota, Shelly, DSMR-reader, ESPHome, Home Assistant, others."""

from collections.abc import AsyncIterator, Mapping
from typing import Annotated

from msgspec import Meta

from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import SourceError
from gridpact.core.tls import explain_certificate_error

Topic = Annotated[str, Meta(min_length=1, max_length=200)]


class Mqtt(RegisterNames, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Topics with JSON or with plain numbers."""

    topic: Topic | list[Topic]
    """One or more topics, which may contain the MQTT wildcards `+` and `#`."""

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Subscribe to the topics and yield the registers in each new message."""
        from aiomqtt import MqttError

        finder = RegisterFinder(self)
        topics = [self.topic] if isinstance(self.topic, str) else self.topic
        try:
            async with broker.connect() as client:
                for topic in topics:
                    with preserve_cancellation():
                        await client.subscribe(topic, qos=1)
                async for message in client.messages:
                    # Skip retained messages: the broker keeps them indefinitely, so their age is
                    # unknown.
                    if message.retain or not isinstance(message.payload, bytes):
                        continue
                    yield finder.find(message.payload, message.topic.value.split("/"))
        except MqttError as error:
            reason = explain_certificate_error(error) or error
            raise SourceError(f"Cannot read from the MQTT broker {broker}: {reason}") from error
