"""Writer of the tables in `docs/reference/public-interface.md`, which `make reference` runs."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

from tests.released.names import PAGE, read_names
from tests.released.recordings import list_releases
from tests.released.surface import Section, Surface

from gridpact.core.version import __version__

History = dict[str, Section]
"""One section in each version, the oldest first."""


def read_record(commit: str, name: str = "surface") -> dict:
    return json.loads((Path(__file__).parent / commit / f"{name}.json").read_bytes())


def group_by_parent(dotted_names: Iterable[str]) -> Section:
    groups = defaultdict(list)
    for dotted in dotted_names:
        parent, _, name = dotted.rpartition(".")
        groups[parent].append(name)
    return groups


def group_by_table(files: Section) -> Section:
    return {
        f"{file} [{table}]" if table else file: names
        for file, keys in files.items()
        for table, names in group_by_parent(keys).items()
    }


def format_names(names: list[str]) -> str:
    return f"`{', '.join(names)}`"


def format_keys(keys: list[str]) -> str:
    return ", ".join(
        f"`{parent}.{{{', '.join(names)}}}`" if parent else format_names(names)
        for parent, names in group_by_parent(keys).items()
    )


def format_numbers(numbers: list[str]) -> str:
    runs: list[list[int]] = []
    for number in sorted(map(int, numbers)):
        if runs and runs[-1][-1] == number - 1:
            runs[-1][1:] = [number]
        else:
            runs.append([number])
    return ", ".join(" to ".join(map(str, run)) for run in runs)


def format_rows(
    history: History, format_items: Callable[[list[str]], str] = format_names
) -> dict[str, str]:
    """Return the Markdown of each row that any version has, with each item's first version."""
    rows = {}
    for row in sorted({row for section in history.values() for row in section}):
        versions = [version for version, section in history.items() if row in section]
        listed: set[str] = set()
        parts = []
        for version in versions:
            if added := [item for item in history[version][row] if item not in listed]:
                label = "" if version == versions[0] else f"**{version}** "
                parts.append(label + format_items(added))
                listed.update(added)
        rows[row] = f"| `{row}` | {versions[0]} | {'; '.join(parts)} |\n"
    return rows


def format_page(current: Surface) -> str:
    """Return the page with new tables; its other text is written by hand."""
    surfaces = {
        release.version: read_record(release.commit)
        | {"names": read_record(release.commit, "names")}
        for release in list_releases()
    }
    surfaces.setdefault(__version__.partition(".dev")[0], current | {"names": read_names()})

    def history(section: str, regroup: Callable[..., Section] = dict) -> History:
        return {version: regroup(surface[section]) for version, surface in surfaces.items()}

    commands = format_rows(history("commands"))
    modules = format_rows(history("names", group_by_parent))
    modules.pop("", None)  # The name `gridpact` itself has no parent.
    tables = [
        [text for path, text in commands.items() if path in current["commands"]],
        [text for path, text in commands.items() if path not in current["commands"]],
        format_rows(history("routes"), format_keys).values(),
        modules.values(),
        format_rows(history("files", group_by_table)).values(),
        format_rows(history("json"), format_keys).values(),
        format_rows(history("tables")).values(),
        format_rows(history("codes"), format_numbers).values(),
    ]
    # The generated tables are those with a third column after "Since", in the page's order.
    start, *rest = re.split(r"(?m)^(\|.*\| Since \|.+\|\n)(?:\|.*\n)*", PAGE.read_text("utf-8"))
    return start + "".join(
        f"{head}|---|---|---|\n{''.join(rows)}{text}"
        for head, rows, text in zip(rest[::2], tables, rest[1::2], strict=True)
    )
