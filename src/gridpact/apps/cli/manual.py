"""`manual`: the pages of the documentation, which come with the package."""

import re
import sys
from collections.abc import Mapping
from difflib import get_close_matches
from pathlib import Path
from typing import Annotated

import typer

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.output_files import list_unhashed, replace_output, require_output_folder

_NEAREST_MAX = 5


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
    from gridpact.apps.manual.sources import manual_pages, read_markdown

    pages = manual_pages()
    if site is not None:
        _write_site(pages, site)
        return
    known = {path.stem.lower(): path for source, path in pages.items() if _is_listed(source)}
    if page is None:
        _list_topics(known)
        return
    name = page.rpartition("/")[2].removesuffix(".md").lower()
    if name not in known:
        nearest = ", ".join(_find_nearest(name, known))
        hint = f"The nearest topics are: {nearest}. " if nearest else ""
        message = f"there is no topic {page!r}. {hint}`gridpact manual` lists all topics"
        raise InputError([Problem("manual", message)])
    text = read_markdown(known[name])
    if not sys.stdout.isatty():
        sys.stdout.write(text)
        return
    from rich.console import Console
    from rich.markdown import Markdown

    Console().print(Markdown(text))


def _list_topics(known: Mapping[str, Path]) -> None:
    """Print the topics of each book with their titles, in the order of the book's contents."""
    width = max(map(len, known))
    for book in re.findall(r"(?m)^## \[.*\]\((.+)\.md\)", read_text(known["index"])):
        listed = re.findall(
            r"(?m)^- \[.*?\]\((?!adr/)[\w./-]*?([\w-]+)\.md\)", read_text(known[book])
        )
        sys.stdout.write(f"{book:{width + 2}}  {_read_headings(known[book])[0]}\n")
        for name in map(str.lower, listed):
            sys.stdout.write(f"  {name:{width}}  {_read_headings(known[name])[0]}\n")


def _find_nearest(name: str, known: Mapping[str, Path]) -> list[str]:
    """Return the topics with a similar name, and then those with its words in a heading."""
    words = re.findall(r"\w+", name)
    nearest = get_close_matches(name, known, cutoff=0.75)
    for topic, path in known.items():
        headings = [topic, *map(str.lower, _read_headings(path))]
        if words and any(all(word in heading for word in words) for heading in headings):
            nearest.append(topic)
    return list(dict.fromkeys(nearest or get_close_matches(name, known)))[:_NEAREST_MAX]


def _read_headings(path: Path) -> list[str]:
    return re.findall(r"(?m)^#+ (.+)", read_text(path))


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
