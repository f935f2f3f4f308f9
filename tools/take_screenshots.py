"""Take the screenshots of the README and the manual from the running demo: `make pictures`."""

from __future__ import annotations

import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Page, sync_playwright

from gridpact.node.runtime.ports import free_ports

PICTURES = Path(__file__).resolve().parent.parent / "docs" / "pictures"
GRIDPACT = (sys.executable, "-m", "gridpact")
OFFLINE = ("--disable-background-networking", "--disable-component-update", "--disable-sync")
DESKTOP, OVERVIEW, PHONE = (1280, 800), (1280, 960), (390, 900)
TIMEOUT_S = 600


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
    page.get_by_role("button", name="Approve and send").wait_for()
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


def resize(page: Page, size: tuple[int, int]) -> None:
    """Set the width and the height of the browser's window."""
    page.set_viewport_size({"width": size[0], "height": size[1]})


@contextmanager
def serve_demo() -> Iterator[str]:
    """Serve the demo in real time on a free local port, and yield its address."""
    (port,) = free_ports("127.0.0.1", 1)
    options = ["--demo", "--port", str(port), "--begin", "14", "--speed", "1"]
    with subprocess.Popen([*GRIDPACT, "serve", *options], stdout=subprocess.DEVNULL) as server:
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while not is_listening(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit("`gridpact serve --demo` did not start.")
                time.sleep(0.2)
            yield f"http://127.0.0.1:{port}"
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
    with serve_demo() as address, sync_playwright() as driver:
        # Coloured subpixel edges would blur when the picture is scaled, and enlarge the file.
        arguments = [*OFFLINE, "--disable-lcd-text"]
        browser = driver.chromium.launch(executable_path=chromium, args=arguments)
        context = browser.new_context(locale="en-GB", color_scheme="light")
        context.set_default_timeout(TIMEOUT_S * 1000)
        capture_pages(context.new_page(), address)


if __name__ == "__main__":
    main()
