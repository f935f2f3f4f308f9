"""Time the office over HTTP, on this checkout and on release 0.7.0 or a later commit.

The earlier commit builds two communities once: one with a month of readings and one with a year, of
which all complete months are invoiced. Their last day of November is missing. Each version serves a
fresh copy, and the script then acts as a member and as the treasurer would in a browser.

With --copy, it measures the copy on a WebDAV server instead, only on this checkout.

Usage: python tools/compare_office.py [--commit d757e329f] [--members 1000] [--keep FOLDER]
    [--pages | --copy]
"""

import argparse
import compileall
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from statistics import median

import httpx
from lxml import html

from gridpact.node.runtime.ports import free_ports

ROOT = Path(__file__).resolve().parent.parent
LAST_DAY = date(2026, 11, 30)
DAYS = {"month": 29, "year": 364}
REPEATS, VIEWS = 3, 20

# These two programs run on the earlier commit, so they use its module paths.
BUILD = """
import sys
from datetime import date
from pathlib import Path
from gridpact.lab.benches.large_community import write_community
folder, days, members, today = sys.argv[1:]
write_community(Path(folder), int(days), int(members), date.fromisoformat(today))
"""
SIGN_IN = """
import json, sys, time
from pathlib import Path
from gridpact.apps.web.credentials.accounts import FILE, Accounts, Role
from gridpact.community.members.directory import read_people
folder = Path(sys.argv[1])
accounts, member = Accounts(folder / FILE), read_people(folder)[1].id
users = accounts.guest(member, Role.MEMBER, member), accounts.guest("office", Role.OPERATOR, "")
print(json.dumps([member, *(accounts.begin_session(user, int(time.time())) for user in users)]))
"""

Figures = dict[str, float]


def start_python(source: Path, *arguments: object, **options: object) -> subprocess.Popen[str]:
    """Start Python with the package of a source folder."""
    command = [sys.executable, *map(str, arguments)]
    environment = os.environ | {"PYTHONPATH": str(source)}
    return subprocess.Popen(command, env=environment, text=True, **options)


def run_python(source: Path, *arguments: object) -> str:
    """Run Python with the package of a source folder, and return its output."""
    with start_python(source, *arguments, stdout=subprocess.PIPE) as process:
        output = process.communicate()[0]
    if process.returncode:
        sys.exit(f"a program of {source} has failed")
    return output


class Browser:
    """A signed-in user who follows redirects, waits for jobs and submits forms."""

    def __init__(self, port: int, session: str) -> None:
        url = f"http://127.0.0.1:{port}"
        self._client = httpx.Client(
            base_url=url,
            headers={"cookie": f"session={session}", "origin": url, "accept-language": "en"},
            cookies={"session": session},
            follow_redirects=True,
            timeout=3600,
            trust_env=False,
        )

    def open(self, path: str) -> html.HtmlElement:
        """Return a page."""
        return self._read(self._client.get(path))

    def submit(
        self, page: html.HtmlElement, action: str, files: object = None, **changes: str
    ) -> html.HtmlElement:
        """Submit the page's form whose address begins with `action`, and return the next page."""
        forms = page.xpath("//form[@method='post'][starts-with(@action, $a)]", a=action)
        if not forms:
            sys.exit(f"no form for {action}: {' '.join(page.text_content().split())[:2000]}")
        form = forms[0]
        outside = page.xpath("//input[@form=$name]", name=form.get("id", "-"))
        values = dict(form.form_values()) | {field.name: field.value for field in outside}
        return self._read(self._client.post(form.action, data=values | changes, files=files))

    def _read(self, response: httpx.Response) -> html.HtmlElement:
        while "/office/job" in (refresh := response.headers.get("refresh", "")):
            response = self._client.get(refresh.partition("url=")[2])
        return html.fromstring(response.raise_for_status().text)


@contextmanager
def serve(source: Path, folder: Path) -> Iterator[tuple[int, int]]:
    """Run `gridpact serve`, and yield its port and process id once it answers."""
    (port,) = free_ports("127.0.0.1", 1)
    arguments = "-m", "gridpact", "serve", folder, "--port", port
    quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL}
    with start_python(source, *arguments, **quiet) as server:
        try:
            while server.poll() is None:
                try:
                    httpx.get(f"http://127.0.0.1:{port}/health", timeout=3600, trust_env=False)
                    break
                except httpx.ConnectError:
                    time.sleep(0.05)
            yield port, server.pid
        finally:
            server.terminate()


def wait_until_idle(pid: int) -> None:
    """Wait until the server has finished its background work, as it has between two visits."""

    def read_ticks() -> int:
        return sum(map(int, Path(f"/proc/{pid}/stat").read_text().split()[13:15]))

    before = -100
    while (ticks := read_ticks()) - before > 10:
        before = ticks
        time.sleep(1)


def read_peak_mb(pid: int) -> float:
    """Return the largest amount of memory that a process has had."""
    return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def write_day(members: int, seed: int) -> bytes:
    """Return a meter file of the last day, with the loads and plants that the other days have."""
    rng = random.Random(seed)
    points = [f"AT{number:031}" for number in range(members)]
    lines = [";".join(["time", *(f"{point} (Wh)" for point in points)])]
    for slot in range(96):
        sun = 24 < slot < 72
        values = (
            rng.randrange(300) if number % 4 else -rng.randrange(900) * sun
            for number in range(members)
        )
        start = f"{LAST_DAY}T{timedelta(minutes=15 * slot)!s:0>8}+00:00"
        lines.append(";".join([start, *map(str, values)]))
    return "\n".join(lines).encode()


def measure(
    source: Path, old_source: Path, built: Path, members: int, *, full: bool, only_pages: bool
) -> Figures:
    """Serve a copy of a community, and return the seconds that each task takes."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = shutil.copytree(built, Path(temporary, "community"))
        member_id, *sessions = json.loads(run_python(old_source, "-c", SIGN_IN, folder))
        started = time.perf_counter()
        with serve(source, folder) as (port, pid):
            figures = {"start of the server": time.perf_counter() - started}
            member, office = (Browser(port, session) for session in sessions)

            def time_task(task: Callable[[], object]) -> float:
                started = time.perf_counter()
                task()
                return time.perf_counter() - started

            def time_address_change(street: str) -> float:
                path = f"/office/members/{member_id}/edit"
                form = office.open(path)
                wait_until_idle(pid)
                started = time.perf_counter()
                if street not in office.submit(form, path, street=street).text_content():
                    sys.exit("the address was not changed")
                office.open("/office")
                return time.perf_counter() - started

            def import_day(seed: int) -> None:
                files = {"files": ("day.csv", write_day(members, seed))}
                page = office.submit(office.open("/office/readings"), "/office/readings", files)
                office.submit(page, "/office/readings/")

            def close_month() -> None:
                path = f"/office/closing/{LAST_DAY:%Y-%m}"
                office.submit(office.open(f"{path}/preview"), path)

            def time_views(browser: Browser, path: str) -> float:
                wait_until_idle(pid)
                return median(time_task(lambda: browser.open(path)) for _ in range(VIEWS))

            pages = {
                "member page": (member, "/me"),
                "overview": (office, "/office"),
                "office's member page": (office, f"/office/members/{member_id}"),
            }
            for name, (browser, path) in pages.items():
                wait_until_idle(pid)  # Otherwise any one page pays for the server's warm-up.
                figures[f"first {name}"] = time_task(partial(browser.open, path))
                figures[f"repeated {name}"] = time_views(browser, path)
            if full:
                streets = (f"New Street {number}" for number in range(REPEATS))
                figures["address and overview"] = median(map(time_address_change, streets))
                # The first write has migrated the folder, which may change the speed of reading.
                figures |= {f"{name} after a write": time_views(*pages[name]) for name in pages}
            if only_pages:
                return figures
            # The second file corrects every reading of the first, which is the same work.
            for seed, name in enumerate(("first import of a day", "next import of a day")):
                wait_until_idle(pid)
                figures[name] = time_task(lambda seed=seed: import_day(seed))
            if full:
                wait_until_idle(pid)
                figures["closing a month"] = time_task(close_month)
                if len(list(folder.glob(f"documents/{LAST_DAY:%Y-%m}/*.pdf"))) != members:
                    sys.exit("the month was not closed")
                figures["peak memory, MB"] = read_peak_mb(pid)
    return figures


def main() -> None:
    """Build the communities, measure both versions and print the table."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--commit", default="d757e329f")
    parser.add_argument("--members", type=int, default=1000)
    parser.add_argument("--keep", type=Path, help="folder that keeps the communities for next time")
    parser.add_argument("--pages", action="store_true", help="skip the imports and the closing")
    parser.add_argument("--copy", action="store_true", help="measure the copy on a WebDAV server")
    options = parser.parse_args()
    sizes = ["year"] if options.pages or options.copy else list(DAYS)
    with tempfile.TemporaryDirectory() as temporary:
        archive = Path(temporary, "earlier.tar")
        git = ["git", "-C", ROOT, "archive", "--output", archive, options.commit, "src"]
        subprocess.run(git, check=True)
        shutil.unpack_archive(archive, temporary)
        old, results = Path(temporary, "src"), {}
        # Otherwise only the earlier commit would compile its modules while it is timed.
        for source in () if options.copy else (old, ROOT / "src"):
            compileall.compile_dir(source, quiet=1)
        for size in sizes:
            built = (options.keep or Path(temporary)) / options.commit / size / "community"
            if not built.exists():
                built.parent.mkdir(parents=True, exist_ok=True)
                run_python(old, "-c", BUILD, built, DAYS[size], options.members, LAST_DAY)
            if options.copy:
                sys.path.insert(0, str(ROOT))  # The servers are those of the tests.
                from tools.measure_copy import measure_copy

                measure_copy(built, LAST_DAY, write_day(options.members, 0))
                return
            for version, source in (("old", old), ("new", ROOT / "src")):
                steps = {"full": size == "year", "only_pages": options.pages}
                results[version, size] = measure(source, old, built, options.members, **steps)
    print(f"{'seconds':42}{options.commit:>10}{'now':>10}{'ratio':>8}")
    for size in reversed(sizes):
        for name, now in results["new", size].items():
            before = results["old", size][name]
            print(f"{f'{name}, {size}':42}{before:10.3f}{now:10.3f}{before / now:8.2f}")
    if options.pages:
        return
    for name in ("first import of a day", "next import of a day"):
        before, now = (results[v, "year"][name] / results[v, "month"][name] for v in ("old", "new"))
        print(f"{f'{name}, year/month':42}{before:10.2f}{now:10.2f}")


if __name__ == "__main__":
    main()
