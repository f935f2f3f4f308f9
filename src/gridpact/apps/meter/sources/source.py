"""The interface and error type shared by all reading sources."""

from collections.abc import AsyncIterator, Mapping
from typing import Protocol

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.slots import Register
from gridpact.core.errors import GridpactError


class SourceError(GridpactError):
    """A source is temporarily unavailable and will be retried."""


class NoReading(dict[Register, int]):
    """An empty set of readings that says why it is empty."""

    def __init__(self, reason: str, *, is_fault: bool) -> None:
        super().__init__()
        self.reason = reason
        self.is_fault = is_fault
        """Whether data was unreadable, as opposed to valid but without a register."""


class Source(Protocol):
    """A source of readings, configured by the `[source]` table of `meter.toml`."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield register values in thousandths of a Wh as they arrive.

        A message without a known register yields an empty mapping, such as `NoReading`.

        Args:
            broker: the MQTT broker, for sources that read from it.

        Raises:
            SourceError: the connection failed or was lost.
            InputError: the messages do not match the source's settings.
        """
        ...
