"""`checker`: the page on which members check their bills."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from gridpact.core.files import write_atomically


def checker(
    page: Annotated[Path, typer.Argument(help="Where the page goes, such as check.html.")],
) -> None:
    """Write a page on which members check their invoices, in any browser and offline.

    It says of a document or a saved bill what `verify` says. Example: `gridpact checker check.html`
    """
    from gridpact.apps.web.checker import checker_page

    write_atomically(page, checker_page().encode())
    typer.echo(f"wrote {page}\nsend it to members, or open it: it needs no network")
