"""The household's MQTT broker, to which both meters and this program publish."""

from contextlib import AsyncExitStack, asynccontextmanager
from typing import TYPE_CHECKING, Annotated

import msgspec
from msgspec import Meta

from gridpact.apps.client.addresses import format_address
from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.core.tls import create_tls_context

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from aiomqtt import Client, Will

KEEPALIVE_S = 20
"""MQTT keep-alive interval. After 1.5 silent intervals, the broker publishes the last will."""


class Broker(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Connection settings of the broker, from the table `[mqtt]`."""

    host: Annotated[str, Meta(min_length=1)] = "localhost"
    """Host name or address of the MQTT broker."""
    port: Annotated[int, Meta(ge=1, le=65_535)] = 1883
    """TCP port of the broker."""
    user: str = ""
    """Login name, if the broker requires one."""
    password: str = ""
    """Password of that user."""
    tls: bool = False
    """Whether to connect with TLS."""
    publish: bool = True
    """Whether to publish this program's results for Home Assistant and other subscribers."""
    name: Annotated[str, Meta(pattern=r"^[a-zA-Z0-9._-]{0,48}\Z")] = ""
    """Name in topics and entity ids. By default, the name of the first run is kept: that of the
    device, or `meter` without one."""

    @asynccontextmanager
    async def connect(self, will: Will | None = None) -> AsyncIterator[Client]:
        """Connect for the duration of the block; raises aiomqtt's MqttError on failure."""
        from aiomqtt import Client

        client = Client(
            self.host,
            self.port,
            username=self.user or None,
            password=self.password or None,
            tls_context=create_tls_context() if self.tls else None,
            will=will,
            keepalive=KEEPALIVE_S,
        )
        with preserve_cancellation():  # against a failure to disconnect
            async with AsyncExitStack() as stack:
                with preserve_cancellation():
                    await stack.enter_async_context(client)
                yield client

    def __str__(self) -> str:
        return f"{format_address(self.host)}:{self.port}"

    def __repr__(self) -> str:
        return f"Broker({self})"  # The password must not reach logs.
