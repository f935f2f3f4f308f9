"""A meter that answers HTTP requests with JSON: HomeWizard, Shelly, Tasmota, others."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping
from typing import Annotated

from msgspec import Meta

from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import NoReading, SourceError
from gridpact.core.tls import create_tls_context, explain_certificate_error

TIMEOUT_S = 10.0


class Http(RegisterNames, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A URL that is polled periodically."""

    url: Annotated[str, Meta(pattern=r"^https?://[^\s/]+")]
    """URL that returns the current readings."""
    every_s: Annotated[float, Meta(ge=1, le=60)] = 10
    """Seconds between requests."""

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Poll the URL and yield the registers in each response."""
        import httpx

        finder = RegisterFinder(self)
        try:
            async with httpx.AsyncClient(timeout=TIMEOUT_S, verify=create_tls_context()) as client:
                while True:
                    with preserve_cancellation():
                        response = await client.get(self.url)
                    response.raise_for_status()
                    registers = finder.find(response.content)
                    if not registers and not registers.question:
                        raise SourceError(
                            f"The response of {self.url} contains no known register. "
                            "Name the registers with `import` and `export` in [source]"
                        )
                    yield registers or NoReading(registers.question, is_fault=True)
                    await asyncio.sleep(self.every_s)
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            reason = explain_certificate_error(error) or str(error) or type(error).__name__
            raise SourceError(f"The request to {self.url} failed: {reason}") from error
