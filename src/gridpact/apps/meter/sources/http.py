"""A meter that answers HTTP requests with JSON: HomeWizard, Shelly, Tasmota, others."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping
from typing import Annotated

from msgspec import Meta

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import Finder, Names
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import SourceError

TIMEOUT_S = 10.0


class Http(Names, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A URL that is polled periodically."""

    url: Annotated[str, Meta(pattern=r"^https?://[^\s/]+")]
    every_s: Annotated[float, Meta(ge=1, le=60)] = 10

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Poll the URL and yield the registers in each response."""
        import httpx

        finder = Finder(self)
        try:
            async with httpx.AsyncClient(timeout=TIMEOUT_S) as client:
                while True:
                    answer = await client.get(self.url)
                    answer.raise_for_status()
                    found = finder.find(answer.content)
                    if not found:
                        text = f"{self.url} shows no register that is known; name it as `import`"
                        raise SourceError(text)
                    yield found
                    await asyncio.sleep(self.every_s)
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            reason = str(error) or type(error).__name__
            raise SourceError(f"{self.url} does not answer: {reason}") from error
