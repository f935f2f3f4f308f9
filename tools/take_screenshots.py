"""Take the screenshots of the README and the manual from the running product: `make pictures`."""

import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from secrets import token_urlsafe
from tempfile import NamedTemporaryFile, TemporaryDirectory

from playwright.sync_api import Page, sync_playwright

from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer.keyfile import PASSPHRASE
from gridpact.papers.catalogue import PAPERS

PICTURES = Path(__file__).resolve().parent.parent / "docs" / "pictures"
GRIDPACT = (sys.executable, "-m", "gridpact")
OFFLINE = ("--disable-background-networking", "--disable-component-update", "--disable-sync")
DESKTOP, OVERVIEW, CONFIRMATION, PHONE = (1280, 800), (1280, 960), (900, 600), (390, 900)
TIMEOUT_S = 600
DEMO = ("--demo", "--begin", "14", "--speed", "1")
SECRET = token_urlsafe()
STREET = """
version = 2
name = "street"
currency = "EUR"
time_zone = "Europe/Berlin"
first_day = 2016-04-04
days = 3
slot_length_s = 3600
tariff = { retail = 0.32, feed_in = 0.08, network_fee = 0.05 }
profiles = { source = "simbench" }
battery = { capacity_wh = 5000, charge_w = 2500 }

[population]
homes = 20
load_percent = 250
battery_percent = 25
vehicle_percent = 40
heat_pump_percent = 30
heat_pump = { power_w = 3000 }

[[population.vehicle]]
name = "car"
capacity_wh = 60_000
charge_w = 11_000
from = "18:00"
to = "07:00"
arrival_wh = 30_000
needed_wh = 38_000
"""
"""Scenario of the sweep in the researcher's guide."""


def capture_pages(page: Page, address: str) -> None:
    """Visit the demo as the office, a visitor and a member."""
    resize(page, DESKTOP)
    page.request.post(f"{address}/demo/office")
    page.goto(f"{address}/office")
    # This button appears once the demo has entered its history.
    while not page.get_by_role("link", name="Review and approve").count():
        page.wait_for_timeout(3000)
        page.goto(f"{address}/office")
    page.screenshot(path=PICTURES / "office.png")
    page.get_by_role("link", name="Review and approve").first.click()
    page.get_by_role("button", name="Approve and issue").wait_for()
    page.screenshot(path=PICTURES / "monthly-run.png")

    page.context.clear_cookies()
    page.goto(address)
    resize(page, OVERVIEW)
    page.screenshot(path=PICTURES / "demo.png")
    page.goto(f"{address}/network")
    page.screenshot(path=PICTURES / "ledger.png")

    resize(page, PHONE)
    page.request.post(f"{address}/homes/m20")
    page.goto(f"{address}/me")
    page.screenshot(path=PICTURES / "member.png")
    page.goto(f"{address}/me/trading")
    page.screenshot(path=PICTURES / "trading.png")


def create_copy(page: Page, folder: Path, target: Path) -> str:
    """Set up a community with some members and a copy, and return its recovery code."""
    table = folder.with_suffix(".csv")
    rows = [f"Member {number};AT{number:031};consumption" for number in range(1, 25)]
    table.write_text("\n".join(["name;metering point;direction", *rows]), "utf-8")
    with serve(str(folder)) as (_, link):
        page.goto(link)
        page.fill("#name", "Sonnfeld")
        for _step in range(4):
            page.get_by_role("button", name="Continue").click()
        page.fill("#password", SECRET)
        page.fill("#password_again", SECRET)
        page.get_by_role("button", name="Continue").click()
        page.get_by_role("button", name="Create community").click()
        code = page.inner_text(".recovery-code")
        command = [*GRIDPACT, "community", "members", str(folder), str(table)]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        page.get_by_label("I have written it down").check()
        page.get_by_role("button", name="Continue").click()
        page.fill("#target_address", str(target))
        page.get_by_role("button", name="Test and save").click()
        page.get_by_role("link", name="Continue").wait_for()
    return code


def capture_restore(page: Page, parent: Path) -> None:
    """Restore a community from its copy, up to the confirmation."""
    resize(page, CONFIRMATION)
    (target := parent / "usb").mkdir()
    code = create_copy(page, parent / "lost", target)
    with serve(str(parent / "restored")) as (_, link):
        page.goto(link)
        page.get_by_role("link", name="Restore a community").click()
        page.fill("#target_address", str(target))
        page.fill("#code", code)
        page.get_by_role("button", name="Check the copy").click()
        page.get_by_role("button", name="No, restore").wait_for()
        page.screenshot(path=PICTURES / "restore.png")


def capture_sweep(page: Page, parent: Path) -> None:
    """Sweep a street's PV share, and take the chart of its gains."""
    scenario = parent / "street.toml"
    scenario.write_text(STREET, "utf-8")
    options = "--vary=population.pv_percent=25,50,75", "--vary=seed=1..5"
    command = [*GRIDPACT, "sweep", str(scenario), *options, "--out", str(parent / "sweep")]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    resize(page, DESKTOP)
    page.goto((parent / "sweep" / "index.html").as_uri())
    chart = page.locator("#plot-gain")
    chart.scroll_into_view_if_needed()
    chart.locator(".point").first.wait_for()
    chart.screenshot(path=PICTURES / "sweep-gains.png")


def capture_loop(page: Page, parent: Path) -> None:
    """Run the demo, and take the picture of the loop that opens its report."""
    command = [*GRIDPACT, "run", "five-papers", "--out", str(parent / "five-papers")]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    resize(page, DESKTOP)
    page.goto((parent / "five-papers" / "report.html").as_uri())
    page.locator("ol.loop").screenshot(path=PICTURES / "loop.png")


def capture_paper(page: Page, folder: Path) -> None:
    """Take the plot that opens a paper's page, from the folder that has the paper's name."""
    resize(page, DESKTOP)
    page.goto((folder / "index.html").as_uri())
    chart = page.locator(".opening .plot")
    chart.locator(".main-svg").first.wait_for()
    chart.screenshot(path=PICTURES / f"paper-{folder.name}.png")


def capture_papers(page: Page, parent: Path) -> None:
    """Run the five papers, and take the best figure of each."""
    command = [*GRIDPACT, "paper", "--out", str(parent / "papers")]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    for name in PAPERS:
        capture_paper(page, parent / "papers" / name)


def resize(page: Page, size: tuple[int, int]) -> None:
    """Set the width and the height of the browser's window."""
    page.set_viewport_size({"width": size[0], "height": size[1]})


@contextmanager
def serve(*options: str) -> Iterator[tuple[str, str]]:
    """Run `gridpact serve` on a free local port; yield its address and the link of a setup."""
    (port,) = free_ports("127.0.0.1", 1)
    command = [*GRIDPACT, "serve", *options, "--port", str(port)]
    with NamedTemporaryFile() as output, subprocess.Popen(command, stdout=output) as server:
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while not is_listening(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"`gridpact serve {options[0]}` did not start.")
                time.sleep(0.2)
            words = Path(output.name).read_text("utf-8").split()
            yield (
                f"http://127.0.0.1:{port}",
                next((word for word in words if "/setup?" in word), ""),
            )
        finally:
            server.terminate()


def is_listening(port: int) -> bool:
    """Return whether a local port accepts connections."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def main() -> None:
    """Write the pictures."""
    chromium = shutil.which("chromium") or shutil.which("chromium-headless-shell")
    if chromium is None:
        sys.exit("Screenshots need `chromium` on the PATH. On Debian: apt-get install chromium")
    with sync_playwright() as driver, TemporaryDirectory() as temporary:
        # Coloured subpixel edges would blur when the picture is scaled, and enlarge the file.
        arguments = [*OFFLINE, "--disable-lcd-text"]
        browser = driver.chromium.launch(executable_path=chromium, args=arguments)
        context = browser.new_context(locale="en-GB", color_scheme="light")
        context.set_default_timeout(TIMEOUT_S * 1000)
        with serve(*DEMO) as (address, _):
            capture_pages(context.new_page(), address)
        capture_sweep(context.new_page(), Path(temporary))
        capture_loop(context.new_page(), Path(temporary))
        capture_papers(context.new_page(), Path(temporary))
        os.environ[PASSPHRASE] = SECRET
        capture_restore(context.new_page(), Path(temporary))


if __name__ == "__main__":
    main()
