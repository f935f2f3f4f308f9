"""Print a program with every import from gridpact that the manual and the examples show.

`make lint` gives it to mypy, which resolves imports as the users' editors do. Each line ends in
the page that it comes from.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent


def read_pages() -> Iterator[tuple[Path, str]]:
    """Yield the path and the text of each page of the manual and of each example."""
    for pattern in ("README.md", "docs/**/*.md", "examples/**/*.md", "examples/**/*.py"):
        for path in sorted(ROOT.glob(pattern)):
            if path.parent.name != "adr":
                yield path, path.read_text("utf-8")
    for path in sorted(ROOT.glob("examples/**/*.ipynb")):
        cells = json.loads(path.read_bytes())["cells"]
        yield path, "\n".join("".join(cell["source"]) for cell in cells)


def list_imports(path: Path, text: str) -> Iterator[tuple[str, str]]:
    """Yield the module and the name of each import; `import module` has an empty name."""
    yield from ((module, "") for module in re.findall(r"\bimport (gridpact(?:\.\w+)*)", text))
    for module, names in re.findall(r"from (gridpact[\w.]*) import (\([^)]*\)|[\w, ]*)", text):
        yield from ((module, name) for name in re.findall(r"(\w+)(?: as \w+)?", names))
    if path.name == "python-actions.md":  # It gives the packages only in its headings.
        for section in text.split("\n## `")[1:]:
            module = "gridpact.community.actions." + section.partition("`")[0]
            yield from ((module, name) for name in re.findall(r"(?m)^\*\*`(\w+)\(", section))


def format_program() -> str:
    """Return one line for each import, under a name of its own so that no two conflict."""
    pages = {entry: path for path, text in read_pages() for entry in list_imports(path, text)}
    lines = []
    for number, ((module, name), path) in enumerate(pages.items()):
        statement = f"from {module} import {name}" if name else f"import {module}"
        lines.append(f"{statement} as _{number}  # {path.relative_to(ROOT)}")
    return "\n".join(lines)


if __name__ == "__main__":
    print(format_program())
