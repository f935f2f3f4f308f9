"""Web benchmark: members of a community sign in and load their energy page concurrently."""

import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from datetime import UTC, datetime
from http.client import HTTPConnection
from pathlib import Path
from subprocess import DEVNULL, Popen
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import numpy as np

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.restored_accounts import open_accounts
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, MARKET
from gridpact.core.errors import invariant
from gridpact.core.scratch import scratch_folder
from gridpact.lab.benches.day import Figures
from gridpact.lab.benches.large_community import write_community
from gridpact.ledger.days.types import day_key
from gridpact.node.runtime.ports import free_ports
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

MEMBERS, VISITS, CONNECTIONS = 1000, 4, 8
"""Number of members, page views per member and day, and concurrent connections."""
WITH_PASSWORD = 80
"""Number of members who set a password, which is slow by design. The others have a session."""
LIST = "/office/members"
HOST = "127.0.0.1"
PASSWORD = "sonnenblume 17"  # noqa: S105 - of made-up members
START_S = 300.0


def bench_web(days: int = 7, members: int = MEMBERS, visits: int = VISITS) -> dict[str, Figures]:
    """Serve a community and measure sign-ins and one day's page views of its members.

    Args:
        days: number of settled days up to yesterday; complete months are invoiced.
        members: number of members; a quarter feed in and the others consume.
        visits: page views per member.

    Returns:
        Requests per second and latency in milliseconds with concurrent connections, the median
        latency of a single connection, and the server's memory after the first page, after the
        last page and at its peak, which occurs during sign-in. Also the median latencies of the
        members' year view and of the office's member list, and the time of their first views.
    """
    with scratch_folder() as place:
        folder = place / "community"
        write_community(folder, days, members, datetime.now(UTC).date())
        return {f"{members} members x {days} days": measure_folder(folder, visits)}


def measure_folder(folder: Path, visits: int = VISITS) -> Figures:
    """Serve a folder of `write_community` and return the figures of `bench_web`."""
    links, sessions, office = _create_accounts(folder)
    year_path = f"/me?period=year&day={_find_fullest_year(folder)}"
    with _run_server(folder) as (port, process), ThreadPoolExecutor(CONNECTIONS) as pool:
        began = time.perf_counter()
        sessions += pool.map(lambda link: _sign_in(port, link), links)
        signing_in_s = time.perf_counter() - began
        # The first views wait until the server has derived its history from the ledger.
        first_ms = _time_page_views(port, sessions[:1], year_path)
        first_ms += _time_page_views(port, sessions[:1]) + _time_page_views(port, [office], LIST)
        memory_mb = _memory_mb(process, "VmRSS")
        alone_ms = _time_page_views(port, sessions[:200])
        year_ms = _time_page_views(port, sessions[:200], year_path)
        list_ms = _time_page_views(port, [office] * 10 * visits, LIST)
        began = time.perf_counter()
        parts = [sessions[part::CONNECTIONS] * visits for part in range(CONNECTIONS)]
        views_ms = np.concatenate(list(pool.map(lambda part: _time_page_views(port, part), parts)))
        seconds = time.perf_counter() - began
        return {
            "sign_ins_per_s": len(links) / signing_in_s,
            "requests": len(views_ms),
            "requests_per_s": len(views_ms) / seconds,
            "median_ms": float(np.median(views_ms)),
            "p99_ms": float(np.percentile(views_ms, 99)),
            "median_alone_ms": float(np.median(alone_ms)),
            "year_median_ms": float(np.median(year_ms)),
            "member_list_median_ms": float(np.median(list_ms)),
            "first_views_s": sum(first_ms) / 1000,
            "memory_before_mb": memory_mb,
            "memory_after_mb": _memory_mb(process, "VmRSS"),
            "peak_memory_mb": _memory_mb(process, "VmHWM"),
        }


def _find_fullest_year(folder: Path) -> str:
    """Return the median settled day, to select a calendar year with many settled days."""
    with read_ledger(folder / LEDGER) as view:
        days = view.list_names(day_key(MARKET, ""))
    return days[len(days) // 2]


def _create_accounts(folder: Path) -> tuple[list[str], list[str], str]:
    """Return invitation tokens for some members, the others' cookies and the office's cookie."""
    people, now_s = read_people(folder), int(time.time())
    with closing(open_accounts(folder)) as accounts:
        links = [
            accounts.invite(user.id, Role.MEMBER, user.id, now_s) for user in people[:WITH_PASSWORD]
        ]
        others = [accounts.guest(user.id, Role.MEMBER, user.id) for user in people[WITH_PASSWORD:]]
        others.append(accounts.guest("office", Role.OPERATOR, ""))
        *sessions, office = (f"session={accounts.begin_session(user, now_s)}" for user in others)
        return links, sessions, office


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
                invariant(time.monotonic() < deadline_s, "the server does not respond")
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


def _time_page_views(port: int, sessions: Sequence[str], path: str = "/me") -> list[float]:
    """Request a page once with each cookie, and return each latency in milliseconds."""
    spent_ms = []
    with closing(HTTPConnection(HOST, port)) as connection:
        for cookie in sessions:
            began = time.perf_counter()
            connection.request("GET", path, headers={"cookie": cookie})
            answer = connection.getresponse()
            page = answer.read()
            spent_ms.append(1000 * (time.perf_counter() - began))
            invariant(answer.status == 200 and b"Home " in page, f"{path} shows no member")
    return spent_ms


def _memory_mb(process: int, field: str) -> int:
    """Return a memory field of a Linux process, such as VmRSS (resident size), in MB."""
    status = Path(f"/proc/{process}/status").read_text("utf-8")
    match = re.search(rf"^{field}:\s+(\d+) kB", status, re.MULTILINE)
    return int(match[1]) // 1024 if match else 0
