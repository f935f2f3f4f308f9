"""A member's use of the web app: it accepts its invitation, votes and reads its limits."""

import json
import re
import secrets
from collections.abc import Iterator, Mapping
from datetime import date, datetime
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, ProxyHandler, Request, build_opener

from gridpact.core.units import SECONDS_PER_HOUR, W_PER_KW
from gridpact.lab.faults.rehearsal.consortium import TIMEOUT_S, RehearsalError
from gridpact.lab.faults.rehearsal.village import compute_start_s


class Browser:
    """One member's session. Its methods block."""

    def __init__(self, address: str) -> None:
        self._address, self._token = address, ""
        self._opener = build_opener(ProxyHandler({}), HTTPCookieProcessor())

    def join(self, invitation: str, backed: str) -> None:
        """Follow the link in the output of `community invite`, vote, and create a token."""
        link = invitation.rsplit(maxsplit=1)[-1].removeprefix(self._address)
        self._request(link, {"password": secrets.token_urlsafe()})
        self._request("/me/vote", {"backed": backed})
        if not (match := re.search('id="token">([^<]+)<', self._request("/account/token", {}))):
            raise RehearsalError("the page /account/token shows no token")
        self._token = match[1]

    def read_limits(self, day: date, direction: str) -> Iterator[tuple[int, int]]:
        """Yield each hour of a coming day that has a limit, with the limit in Wh."""
        for limit in json.loads(self._request("/api/household"))["limits"]:
            start_s, end_s = (
                datetime.fromisoformat(limit[k]).timestamp() for k in ("start", "end")
            )
            for hour in range(24):
                hour_s = compute_start_s(day) + hour * SECONDS_PER_HOUR
                if limit["direction"] == direction and start_s <= hour_s < end_s:
                    yield hour, round(limit["power_kw"] * W_PER_KW)

    def _request(self, path: str, form: Mapping[str, str] | None = None) -> str:
        headers = {"Origin": self._address}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        data = None if form is None else urlencode(form).encode()
        request = Request(self._address + path, data, headers)  # noqa: S310 - our own server
        try:
            with self._opener.open(request, timeout=TIMEOUT_S) as response:
                return str(response.read().decode())
        except OSError as error:
            raise RehearsalError(f"the request for {path} failed: {error}") from error
