"""Rewrite the generated text in `docs`; `make reference` runs this module."""

from pathlib import Path

from tools.reference import actions, findings
from tools.reference.pages import PAGES, regenerate_parts


def update_page(path: Path, text: str) -> None:
    """Write a page and print its name, if its text has changed."""
    if text != path.read_text("utf-8"):
        path.write_text(text, "utf-8")
        print(f"rewrote {path.name}")


if __name__ == "__main__":
    for page in PAGES:
        update_page(page, regenerate_parts(page.read_text("utf-8")))
    update_page(actions.PAGE, actions.format_page())
    update_page(findings.PAGE, findings.format_page())
