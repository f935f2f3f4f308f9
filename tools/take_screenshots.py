"""Take the README's screenshot from the running product; `make pictures` runs this script.

It shows the report of `gridpact run` beside the phone view of `gridpact serve --demo`.
"""

from __future__ import annotations

import shutil
import socket
import subprocess
import sys
import time
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from playwright.sync_api import Page, sync_playwright

from gridpact.core.text.palette import LIGHT

PICTURE = Path(__file__).resolve().parent.parent / "docs" / "pictures" / "demo.png"
GRIDPACT = (sys.executable, "-m", "gridpact")
OFFLINE = ("--disable-background-networking", "--disable-component-update", "--disable-sync")
HEIGHT, REPORT_WIDTH, PHONE_WIDTH = 630, 960, 390
TIMEOUT_S = 300
FRAME_STYLE = f"""
body {{ margin: 0 }}
main {{ display: inline-flex; gap: 20px; padding: 20px; background: {LIGHT["wash"]} }}
img {{ border: 1px solid {LIGHT["line"]}; border-radius: 12px }}
"""


def capture_report(page: Page, folder: Path) -> bytes:
    """Trade the demo day and return a screenshot of the top of its report."""
    subprocess.run([*GRIDPACT, "run", "--out", folder], check=True, stdout=subprocess.DEVNULL)
    page.set_viewport_size({"width": REPORT_WIDTH, "height": HEIGHT})
    page.goto((folder / "report.html").as_uri())
    return page.screenshot()


def capture_live_market(page: Page) -> bytes:
    """Return a screenshot of the live demo in the late afternoon, at the width of a phone."""
    page.set_viewport_size({"width": PHONE_WIDTH, "height": HEIGHT})
    with serve_demo() as address:
        page.goto(address)
        # Both lines appear once the market has caught up with its clock and cleared the slot.
        page.locator(".clock").wait_for()
        page.get_by_text("From 17:00").wait_for()
        return page.screenshot()


@contextmanager
def serve_demo() -> Iterator[str]:
    """Serve the demo in real time on a free local port, and yield its address."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    options = ["--demo", "--port", str(port), "--begin", "17", "--speed", "1"]
    with subprocess.Popen([*GRIDPACT, "serve", *options], stdout=subprocess.DEVNULL) as server:
        try:
            deadline = time.monotonic() + TIMEOUT_S
            while not is_listening(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit("`gridpact serve --demo` did not start.")
                time.sleep(0.2)
            yield f"http://127.0.0.1:{port}/"
        finally:
            server.terminate()


def is_listening(port: int) -> bool:
    """Return whether a local port accepts connections."""
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def join_screenshots(page: Page, screenshots: list[bytes]) -> bytes:
    """Return one PNG with the screenshots side by side."""
    images = "".join(
        f'<img src="data:image/png;base64,{b64encode(png).decode()}">' for png in screenshots
    )
    page.set_viewport_size({"width": 2 * REPORT_WIDTH, "height": 2 * HEIGHT})
    page.set_content(f"<style>{FRAME_STYLE}</style><main>{images}</main>")
    return page.locator("main").screenshot()


def main() -> None:
    """Write the picture."""
    chromium = shutil.which("chromium")
    if chromium is None:
        sys.exit("Screenshots need `chromium` on the PATH. On Debian: apt-get install chromium")
    with TemporaryDirectory() as folder, sync_playwright() as driver:
        # Coloured subpixel edges would blur when the picture is scaled, and enlarge the file.
        arguments = [*OFFLINE, "--disable-lcd-text"]
        browser = driver.chromium.launch(executable_path=chromium, args=arguments)
        context = browser.new_context(locale="en-GB", color_scheme="light")
        context.set_default_timeout(TIMEOUT_S * 1000)
        report = capture_report(context.new_page(), Path(folder) / "demo")
        phone = capture_live_market(context.new_page())
        PICTURE.write_bytes(join_screenshots(context.new_page(), [report, phone]))


if __name__ == "__main__":
    main()
