"""Locate and read the manual's pages in the repository or in the installed package."""

from __future__ import annotations

import re
from pathlib import Path

from gridpact.core.files import read_text

_PACKAGE = Path(__file__).parents[2]
_SHIPPED = _PACKAGE / "manual"
_SUFFIXES = {".md", ".png", ".svg"}
_COMMENT = re.compile(r"^<!-- .* -->\n+", re.MULTILINE)
RENAMED_PAGES = {
    "bilateral": "bilateral-contracts",
    "blocks": "block-orders",
    "chains": "child-chains",
    "contracts-austria": "contract-law",
    "contracts-germany": "contract-law",
    "country": "national-scale",
    "documents": "python-invoices",
    "faults": "fault-tolerance",
    "file-limits": "meter-files",
    "history": "logins",
    "market-studies": "papers",
    "microgrid-study": "aeps22",
    "network": "validators",
    "payments": "python-invoices",
    "python-payments": "python-invoices",
    "qr-bill": "switzerland",
    "requests": "energy-requests",
    "start-community": "first-invoices",
    "start-member": "first-steps-for-members",
    "start-research": "first-market",
    "start-validators": "first-validators",
}
"""Current page names by the topic names of earlier releases, which keep working."""


def manual_pages() -> dict[str, Path]:
    """Return all pages and images by repository path, which is how they link to each other.

    These are README.md, everything in docs, and the consensus protocol descriptions.
    """
    checkout = _PACKAGE.parents[1]
    docs, readme = checkout / "docs", checkout / "README.md"
    if _SHIPPED.is_dir():
        docs, readme = _SHIPPED, _SHIPPED / "README.md"
    files = sorted(path for path in docs.rglob("*") if path.suffix in _SUFFIXES)
    protocols = sorted((_PACKAGE / "consensus").rglob("PROTOCOL.md"))
    return {
        "README.md": readme,
        **{f"docs/{path.relative_to(docs).as_posix()}": path for path in files if path != readme},
        **{f"src/gridpact/{path.relative_to(_PACKAGE).as_posix()}": path for path in protocols},
    }


def read_markdown(path: Path) -> str:
    """Return a page without the comments that mark its generated text for contributors."""
    return _COMMENT.sub("", read_text(path))
