"""A meter that answers HTTP requests with JSON: HomeWizard, Shelly, Tasmota, others."""

import asyncio
import re
from collections.abc import AsyncIterator, Mapping
from typing import TYPE_CHECKING, Annotated

from msgspec import Meta

from gridpact.apps.client.addresses import format_address, hide_passwords
from gridpact.apps.client.cancellation import preserve_cancellation
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import RegisterFinder, RegisterNames
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.source import NoReading, SourceError
from gridpact.core.tls import create_tls_context, explain_certificate_error

if TYPE_CHECKING:
    import httpx

TIMEOUT_S = 10.0
MAX_QUOTE_CHARS = 200
_LOGIN_FORMAT = (
    "A login is written as http://USER:PASSWORD@ADDRESS, with %2F, %3F, %23 and %25 for the "
    "characters / ? # and %"
)


class Http(RegisterNames, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A URL that is polled periodically."""

    url: Annotated[str, Meta(pattern=r"^https?://[^\s/]+")]
    """URL that returns the current readings. A basic or digest login is written as
    `http://USER:PASSWORD@ADDRESS`."""
    every_s: Annotated[float, Meta(ge=1, le=60)] = 10
    """Seconds between requests."""

    def __repr__(self) -> str:
        return f"Http({format_address(self.url)})"

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Poll the URL and yield the registers in each response."""
        import httpx

        finder = RegisterFinder(self)
        async with httpx.AsyncClient(timeout=TIMEOUT_S, verify=create_tls_context()) as client:
            login = None
            while True:
                response = await self._request(client, login)
                if login is None and (login := _choose_login(response)):
                    continue
                if not response.is_success:
                    raise self._create_error(self._describe_status(response, login))
                registers = finder.find(response.content)
                if not registers and not registers.question:
                    raise self._create_error(
                        f"the response contains no known register: {self._quote(response.text)}. "
                        "Name the registers with `import` and `export` in [source]"
                    )
                yield registers or NoReading(registers.question, is_fault=True)
                await asyncio.sleep(self.every_s)

    async def _request(self, client: httpx.AsyncClient, login: httpx.Auth | None) -> httpx.Response:
        import httpx

        try:
            with preserve_cancellation():
                # By default, httpx would send the URL's password itself in a basic login.
                return await client.get(self.url, auth=login or httpx.Auth())
        except httpx.InvalidURL as error:
            reason = f"`url` in [source] is invalid ({self._quote(str(error))}). {_LOGIN_FORMAT}"
            raise self._create_error(reason) from None  # The error may quote the password.
        except httpx.HTTPError as error:
            fault = self._quote(str(error) or type(error).__name__)
            raise self._create_error(str(explain_certificate_error(error) or fault)) from error
        except (KeyError, ValueError, NotImplementedError) as error:
            # httpx raises these for a digest challenge that it cannot answer, or a host's encoding.
            reason = f"the address or the device's login method is not supported ({error!r})"
            raise self._create_error(self._quote(reason)) from None

    def _describe_status(self, response: httpx.Response, login: httpx.Auth | None) -> str:
        import httpx

        status = response.status_code
        text = f"the device responds with {status} {httpx.codes.get_reason_phrase(status)}".strip()
        if response.content.strip():
            text += f": {self._quote(response.text)}"
        is_denied = status in (httpx.codes.UNAUTHORIZED, httpx.codes.FORBIDDEN)
        if is_denied and response.request.url.userinfo and login is None:
            text += ". It asks for neither a basic nor a digest login, so the password was not sent"
        elif status == httpx.codes.UNAUTHORIZED:
            text += f". Check the user and the password in `url`. {_LOGIN_FORMAT}"
        return text

    def _quote(self, text: str) -> str:
        """Return the start of a device's text on one line, without passwords or control codes."""
        # Passwords are hidden before the text is cut, which could leave a part of one.
        words = " ".join(hide_passwords(text, self.url).split())
        line = "".join(filter(str.isprintable, words)) or "(empty)"
        return line if len(line) <= MAX_QUOTE_CHARS else f"{line[:MAX_QUOTE_CHARS]} [...]"

    def _create_error(self, reason: str) -> SourceError:
        return SourceError(f"The request to {format_address(self.url)} failed: {reason}")


def _choose_login(response: httpx.Response) -> httpx.Auth | None:
    """Return the login for which a response asks, if the URL has one."""
    import httpx

    url = response.request.url
    if response.status_code != httpx.codes.UNAUTHORIZED or not url.userinfo:
        return None
    challenges = re.sub('"[^"]*"', "", response.headers.get("WWW-Authenticate", "").lower())
    schemes = re.findall(r"(?:^|,)\s*(basic|digest)\b", challenges)
    # Tasmota rejects a command without a challenge, and accepts a basic login. A digest challenge
    # beside a basic one may have an algorithm that httpx lacks.
    if "basic" in schemes or not challenges:
        return httpx.BasicAuth(url.username, url.password)
    return httpx.DigestAuth(url.username, url.password) if schemes else None
