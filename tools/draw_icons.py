"""Draw the web app's PNG icons from `icon.svg`: `python tools/draw_icons.py`."""

import shutil
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

ASSETS = Path(__file__).resolve().parent.parent / "src" / "gridpact" / "apps" / "web" / "assets"
GREEN = "#2e7d4f"
"""The colour of the icon's rounded square."""
# Android and iOS cut out their own shape, so their icons fill the corners. A maskable icon keeps
# its picture within a central circle of 80% of the width.
ICONS = (
    ("icon-192.png", 192, "none", 1),
    ("icon-512.png", 512, "none", 1),
    ("icon-maskable.png", 512, GREEN, 0.8),
    ("icon-apple.png", 180, GREEN, 1),
)
"""File name, width in pixels, background, and the scale of the picture."""


def main() -> None:
    """Write the icons."""
    chromium = shutil.which("chromium-headless-shell") or shutil.which("chromium")
    if chromium is None:
        sys.exit("The icons need `chromium` on the PATH. On Debian: apt-get install chromium")
    picture = (ASSETS / "icon.svg").read_text("utf-8")
    with sync_playwright() as driver:
        page = driver.chromium.launch(executable_path=chromium).new_page()
        for name, width, background, scale in ICONS:
            page.set_viewport_size({"width": width, "height": width})
            style = f"body{{margin:0;background:{background}}} svg{{display:block;scale:{scale}}}"
            page.set_content(f"<style>{style}</style>{picture}")
            page.screenshot(path=ASSETS / name, omit_background=True)


if __name__ == "__main__":
    main()
