"""Markdown tables, and docstrings converted to Markdown."""

import ast
import inspect
import re
from collections.abc import Iterable, Sequence
from functools import cache
from itertools import pairwise
from textwrap import dedent
from types import ModuleType


def format_table(headings: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Format a table without its empty columns; a table without rows is an empty string."""
    cells = [[" ".join(cell.split()).replace("|", r"\|") for cell in row] for row in rows]
    if not cells:
        return ""
    used = [column for column in range(len(headings)) if any(row[column] for row in cells)]
    lines = [headings, ["---"] * len(headings), *cells]
    return "\n".join(f"| {' | '.join(line[column] for column in used)} |" for line in lines)


def format_docstring(subject: object) -> str:
    """Convert a docstring in Google style: its sections become lists, its doctests code blocks."""
    blocks = []
    for block in inspect.cleandoc(subject.__doc__ or "").split("\n\n"):
        if block.startswith(">>>"):
            blocks.append(f"```\n{block}\n```")
        else:
            labelled = re.sub(r"(?m)^([A-Z]\w+):$", r"\n**\1**\n", block)
            blocks.append(re.sub(r"(?m)^    (?=\S)(?:(\w+):)?", _start_item, labelled).strip())
    return "\n\n".join(blocks)


def _start_item(match: re.Match[str]) -> str:
    return f"- `{match[1]}`:" if match[1] else "- "


@cache  # `getsource` parses the whole module for each class.
def _parse_class(cls: type) -> ast.stmt:
    return ast.parse(dedent(inspect.getsource(cls))).body[0]


def read_field_docstrings(cls: type) -> dict[str, str]:
    """Return the docstrings of fields or enum members, which exist only in the source code."""
    docstrings = {}
    for base in reversed(cls.__mro__):
        if not base.__module__.startswith("gridpact."):
            continue
        docstrings |= _read_docstrings(_parse_class(base))
    return docstrings


def read_constant_docstrings(module: ModuleType) -> dict[str, str]:
    """Return the docstrings of a module's constants."""
    return _read_docstrings(ast.parse(inspect.getsource(module)))


def _read_docstrings(definition: ast.AST) -> dict[str, str]:
    docstrings = {}
    for statements in pairwise(ast.iter_child_nodes(definition)):
        match statements:
            case (
                ast.AnnAssign(ast.Name(name)) | ast.Assign([ast.Name(name)]),
                ast.Expr(ast.Constant(str(text))),
            ):
                docstrings[name] = text
    return docstrings
