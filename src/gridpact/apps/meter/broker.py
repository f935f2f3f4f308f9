"""The MQTT broker of the house: meters publish there, and this program does."""

from __future__ import annotations

import ssl
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Annotated

import msgspec
from msgspec import Meta

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from aiomqtt import Client, Will


class Broker(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The table `[mqtt]`."""

    host: Annotated[str, Meta(min_length=1)] = "localhost"
    port: Annotated[int, Meta(ge=1, le=65_535)] = 1883
    user: str = ""
    password: str = ""
    tls: bool = False
    publish: bool = True
    """Whether Home Assistant and others may see there what this program finds out."""

    @asynccontextmanager
    async def connect(self, will: Will | None = None) -> AsyncIterator[Client]:
        """Connect until the block ends; aiomqtt's MqttError says why that is not possible."""
        from aiomqtt import Client

        client = Client(
            self.host,
            self.port,
            username=self.user or None,
            password=self.password or None,
            tls_context=ssl.create_default_context() if self.tls else None,
            will=will,
        )
        async with client:
            yield client

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"
