"""`manual`: the pages of the documentation, which come with the package."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

import typer

from gridpact.core.errors import InputError, Problem
from gridpact.core.output_files import list_unhashed, replace_output, require_output_folder


def manual(
    page: Annotated[
        str | None,
        typer.Argument(help="Page to show, such as scenario. Omit it to list all pages."),
    ] = None,
    site: Annotated[
        Path | None, typer.Option(help="Write all pages for a browser into this folder.")
    ] = None,
) -> None:
    """Read the manual offline, in the terminal or, with --site, in a browser.

    Example: `gridpact manual meter-files`, `gridpact manual --site out/manual`
    """
    from gridpact.apps.manual.sources import RENAMED_PAGES, manual_pages, read_markdown

    pages = manual_pages()
    if site is not None:
        _write_site(pages, site)
        return
    known = {path.stem.lower(): source for source, path in pages.items() if _is_listed(source)}
    if page is None:
        width = max(map(len, known))
        for name, source in known.items():
            lines = read_markdown(pages[source]).splitlines()
            title = next(line for line in lines if line.startswith("#"))
            sys.stdout.write(f"{name:{width}}  {title.lstrip('# ').rstrip()}\n")
        return
    name = page.rpartition("/")[2].removesuffix(".md").lower()
    name = RENAMED_PAGES.get(name, name)
    if name not in known:
        raise InputError([Problem("manual", f"{page!r} is not one of: {', '.join(known)}")])
    text = read_markdown(pages[known[name]])
    if not sys.stdout.isatty():
        sys.stdout.write(text)
        return
    from rich.console import Console
    from rich.markdown import Markdown

    Console().print(Markdown(text))


def _is_listed(source: str) -> bool:
    """Return whether a page is listed; decision records, protocols and images are site-only."""
    return source.endswith(".md") and not source.startswith(("docs/adr/", "src/"))


def _write_site(pages: Mapping[str, Path], folder: Path) -> None:
    """Write the site into a folder that is new, empty, or holds an earlier site."""
    from gridpact.apps.manual.site import site_of

    # Any website has an index.html, but hardly the manual's script.
    require_output_folder(folder, {"manual.js"})
    with replace_output(folder, "site", unlisted=list_unhashed(folder)) as aside:
        for name, content in site_of(pages).items():
            (aside / name).write_bytes(content)
    typer.echo(f"open {folder / 'index.html'}")
