"""Locate and read the manual's pages in the repository or in the installed package."""

import re
from pathlib import Path

from gridpact.core.files import read_text

_PACKAGE = Path(__file__).parents[2]
_SHIPPED = _PACKAGE / "manual"
_ROOT_PAGES = ("README.md", "CHANGELOG.md")
"""Pages in the root of the repository, which a wheel has in the folder of the other pages."""
_SUFFIXES = {".md", ".png", ".svg"}
_COMMENT = re.compile(r"^<!-- .* -->\n+", re.MULTILINE)


def manual_pages() -> dict[str, Path]:
    """Return all pages and images by repository path, which is how they link to each other.

    These are the README, the changelog, everything in docs, and the descriptions of the protocols.
    """
    checkout = _PACKAGE.parents[1]
    root, docs = (_SHIPPED, _SHIPPED) if _SHIPPED.is_dir() else (checkout, checkout / "docs")
    root_pages = {name: root / name for name in _ROOT_PAGES}
    files = {path for path in docs.rglob("*") if path.suffix in _SUFFIXES}
    files -= set(root_pages.values())
    protocols = sorted((_PACKAGE / "consensus").rglob("PROTOCOL.md"))
    return {
        **root_pages,
        **{f"docs/{path.relative_to(docs).as_posix()}": path for path in sorted(files)},
        **{f"src/gridpact/{path.relative_to(_PACKAGE).as_posix()}": path for path in protocols},
    }


def read_markdown(path: Path) -> str:
    """Return a page without the comments that mark its generated text for contributors."""
    return _COMMENT.sub("", read_text(path))
