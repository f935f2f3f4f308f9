"""Web benchmark: members of a community sign in and load their energy page concurrently."""

from __future__ import annotations

import re
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from datetime import date, timedelta
from http.client import HTTPConnection
from pathlib import Path
from subprocess import DEVNULL, Popen
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import numpy as np

from gridpact.apps.web.accounts import FILE, Accounts, Role
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.registration import apply_update, update_of
from gridpact.community.office import INTERVAL_S, KEY, Office, create
from gridpact.community.readings.series import FED_IN, TAKEN, Readings
from gridpact.community.readings.settlement import settling
from gridpact.community.readings.updates import find_updates, plan_reports
from gridpact.community.settings import example
from gridpact.core.errors import invariant
from gridpact.energy.tables.calendar import midnight_s, parse_zone
from gridpact.lab.benches.day import Figures
from gridpact.markets.sharing.rules import SharingKey
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import unlock

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

MEMBERS, VISITS, CONNECTIONS = 1000, 20, 8
"""Number of members, page views per member and day, and concurrent connections."""
WITH_PASSWORD = 80
"""Number of members who set a password, which is slow by design. The others have a session."""
FIRST_DAY = date(2025, 1, 1)
SLOTS = 96
HOST = "127.0.0.1"
PASSWORD = "sonnenblume 17"  # noqa: S105 - of made-up members
START_S = 60.0


def bench_web(days: int = 7, members: int = MEMBERS, visits: int = VISITS) -> dict[str, Figures]:
    """Serve a community and measure sign-ins and one day's page views of its members.

    Args:
        days: number of settled days; up to 90 stay in memory.
        members: number of members; a quarter feed in and the others consume.
        visits: page views per member.

    Returns:
        Requests per second and latency in milliseconds with concurrent connections, the median
        latency of a single connection, and the server's memory after the first page, after the
        last page and at its peak, which occurs during sign-in.
    """
    with tempfile.TemporaryDirectory(prefix="gridpact-") as place:
        folder = Path(place) / "community"
        _write_community(folder, days, members)
        links, sessions = _create_accounts(folder)
        with _run_server(folder) as (port, process):
            with ThreadPoolExecutor(CONNECTIONS) as pool:
                began = time.perf_counter()
                sessions += pool.map(lambda link: _sign_in(port, link), links)
                signing_in_s = time.perf_counter() - began
                _time_page_views(port, sessions[:1])
                memory_mb = _memory_mb(process, "VmRSS")
                alone_ms = _time_page_views(port, sessions[:200])
                began = time.perf_counter()
                parts = [sessions[part::CONNECTIONS] * visits for part in range(CONNECTIONS)]
                looks_ms = np.concatenate(
                    list(pool.map(lambda part: _time_page_views(port, part), parts))
                )
                seconds = time.perf_counter() - began
            figures: Figures = {
                "sign_ins_per_s": len(links) / signing_in_s,
                "requests": len(looks_ms),
                "requests_per_s": len(looks_ms) / seconds,
                "median_ms": float(np.median(looks_ms)),
                "p99_ms": float(np.percentile(looks_ms, 99)),
                "median_alone_ms": float(np.median(alone_ms)),
                "memory_before_mb": memory_mb,
                "memory_after_mb": _memory_mb(process, "VmRSS"),
                "peak_memory_mb": _memory_mb(process, "VmHWM"),
            }
    return {f"{members} members x {days} days": figures}


def _write_community(folder: Path, days: int, members: int) -> None:
    """Create a community as the commands do, but without meter files."""
    create(folder, example("Village", "UTC", "en"), SharingKey.DYNAMIC, None)
    office, key = Office.open(folder), unlock(folder / KEY)
    points = [f"AT{number:031}" for number in range(members)]
    ways = [("consumption", "generation")[number % 4 == 0] for number in range(members)]
    table = folder.with_name("members.csv")
    rows = (f"Home {point[2:]};{point};{way}" for point, way in zip(points, ways, strict=True))
    table.write_text("\n".join(["name;metering point;direction", *rows]), "utf-8")
    apply_update(office, update_of(office, table), key)
    people = read_people(folder)
    energies, _ = find_updates(office, people, _readings(points, days), estimates=False)
    settlements = settling(office, people, {day for _, day in energies}, energies)
    office.write([*plan_reports(energies), *settlements.tasks], key)


def _create_accounts(folder: Path) -> tuple[list[str], list[str]]:
    """Return invitation tokens for some members and session cookies for the others."""
    people, now_s = read_people(folder), int(time.time())
    with closing(Accounts(folder / FILE)) as accounts:
        links = [
            accounts.invite(user.id, Role.MEMBER, user.id, now_s) for user in people[:WITH_PASSWORD]
        ]
        others = [accounts.guest(user.id, Role.MEMBER, user.id) for user in people[WITH_PASSWORD:]]
        return links, [f"session={accounts.begin_session(user, now_s)}" for user in others]


def _readings(points: Sequence[str], days: int) -> Readings:
    """Generate random meter readings of up to 1.2 kW in each interval."""
    slots = days * SLOTS
    wh = np.zeros((4, len(points), slots), dtype=np.int64)
    seen_wh = np.random.default_rng(1).integers(0, 300, wh.shape[1:])
    wh[FED_IN, ::4], wh[TAKEN] = seen_wh[::4], seen_wh
    wh[TAKEN, ::4] = 0
    return Readings(
        points,
        [FIRST_DAY + timedelta(days=day) for day in range(days)],
        range(0, slots, SLOTS),
        midnight_s(FIRST_DAY, parse_zone("UTC")) + INTERVAL_S * np.arange(slots),
        wh,
        np.zeros(wh.shape[1:], dtype=np.uint8),
    )


@contextmanager
def _run_server(folder: Path) -> Iterator[tuple[int, int]]:
    """Run `gridpact serve` and yield its port and process id."""
    (port,) = free_ports(HOST, 1)
    command = [sys.executable, "-m", "gridpact", "serve", str(folder), "--port", str(port)]
    with Popen(command, stdin=DEVNULL, stdout=DEVNULL) as server:  # noqa: S603
        try:
            deadline_s = time.monotonic() + START_S
            while not _is_responding(port):
                invariant(server.poll() is None, "the server ended")
                invariant(time.monotonic() < deadline_s, "the server does not answer")
                time.sleep(0.1)
            yield port, server.pid
        finally:
            server.terminate()


def _is_responding(port: int) -> bool:
    try:
        with closing(HTTPConnection(HOST, port, timeout=START_S)) as connection:
            connection.request("GET", "/")
            return connection.getresponse().status == 200
    except ConnectionError:
        return False


def _sign_in(port: int, link: str) -> str:
    """Accept an invitation by setting a password, and return the session cookie."""
    with closing(HTTPConnection(HOST, port)) as connection:
        form = urlencode({"password": PASSWORD})
        kind = {"content-type": "application/x-www-form-urlencoded"}
        connection.request("POST", f"/invitation/{link}", form, kind)
        cookies = connection.getresponse().headers.get_all("set-cookie", [])
    return next(
        set_cookie.partition(";")[0] for set_cookie in cookies if set_cookie.startswith("session=")
    )


def _time_page_views(port: int, sessions: Sequence[str]) -> list[float]:
    """Request the members' pages sequentially and return each latency in milliseconds."""
    spent_ms = []
    with closing(HTTPConnection(HOST, port)) as connection:
        for cookie in sessions:
            began = time.perf_counter()
            connection.request("GET", "/me", headers={"cookie": cookie})
            answer = connection.getresponse()
            page = answer.read()
            spent_ms.append(1000 * (time.perf_counter() - began))
            invariant(answer.status == 200 and b"Home " in page, "a member did not get its page")
    return spent_ms


def _memory_mb(process: int, field: str) -> int:
    """Return a memory field of a Linux process, such as VmRSS (resident size), in MB."""
    status = Path(f"/proc/{process}/status").read_text("utf-8")
    match = re.search(rf"^{field}:\s+(\d+) kB", status, re.MULTILINE)
    return int(match[1]) // 1024 if match else 0
