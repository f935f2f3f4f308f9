"""`checker`: the page on which members check their bills."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.core.output_files import write_output


def checker(
    page: Annotated[Path, typer.Argument(help="HTML file to write, such as check.html.")],
) -> None:
    """Write an HTML page on which members verify their invoices offline, in any browser.

    The page gives the same result as `verify` for an invoice or a saved bill.

    Example: `gridpact ledger checker check.html`
    """
    from gridpact.apps.web.checker import checker_page

    write_output(page, checker_page().encode())
    typer.echo(f"wrote {page}\nsend it to members, or open it: it needs no network")
