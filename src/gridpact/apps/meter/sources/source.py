"""What all kinds of sources have in common."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from typing import Protocol

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.slots import Register
from gridpact.core.errors import GridpactError


class SourceError(GridpactError):
    """A source does not answer now; it is tried again."""


class Source(Protocol):
    """A table of `meter.toml` that can read what it describes."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield what registers show, in thousandths of a Wh, as soon as it is known.

        A message without a register that is known gives an empty mapping.

        Args:
            broker: for a source that reads from it.
        Raises:
            SourceError: it broke off.
            InputError: it says what its settings do not fit.
        """
        ...
