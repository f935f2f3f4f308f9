"""Generate `docs/reference/findings.md` from the source.

This module imports nothing of gridpact. It finds the calls that create a finding, and follows their
arguments through assignments and functions to the literal codes, levels and messages.
"""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from itertools import pairwise
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SOURCE = ROOT / "src" / "gridpact"
PAGE = ROOT / "docs" / "reference" / "findings.md"
FOLDERS = ("community", "node/client")
HEAD = """\
<!-- generated from the source by `make reference` -->
# Findings and their codes

This page lists the code and level of each check in a community's office.
[A community from Python](python-community.md#findings) explains the levels.
The same check can have another level in another action, so a program should read `level`.

In a message, `{name}` stands for a value and … for a part that varies. A code can have further
messages than those shown. Where the message is composed from the data, the table has a
description in italics, or nothing.

| Code | Level | Message |
|---|---|---|
"""
ARGUMENTS = {
    "Finding": (0, 1, 2),
    "list_findings": (0, 1, 2),
    "build_stop": (0, None, 1),
    "Problem": (2, None, 1),
}
"""The positions of the code, the level and the message. Without a level, the check stops."""
PROBLEM_LEVELS = {
    SOURCE / "community" / folder: level
    for folder, level in (
        *(("banking", "WARNING"), ("mail/server", "WARNING"), ("payments", "WARNING")),
        ("members", "CONFIRM"),
    )
}
"""The folders whose problems are not raised, but leave something out or doubt a member table."""
LEVELS = ("stop", "confirm", "warning", "note")
COMPOSED_CODES = {
    "anchors_…": ("catching_up", "diverged", "not_admitted"),
    "mail_…": ("deferred", "rejected", "unconfirmed"),
    "office_…": ("removed", "replaced"),
}
"""The endings of the codes that the source composes from a prefix and a state."""
SKIPPED_MAIL_REASONS = {"no_statement", "too_large"}
"""Keys that look like codes, but only choose a part of the message of `mail_skipped`."""
MESSAGES_MAX = 2
"""A function with more messages serves several codes or outcomes, so none of them is quoted."""
Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True)
class Scope:
    """The module and the function in which a name is looked up."""

    module: ast.Module
    function: Function | None = None


@cache
def parse_modules() -> dict[Path, ast.Module]:
    """Return the syntax trees of the modules that can create findings."""
    paths = sorted(path for folder in FOLDERS for path in (SOURCE / folder).rglob("*.py"))
    return {path: ast.parse(path.read_text("utf-8")) for path in paths}


@cache
def index_definitions() -> dict[str, list[tuple[ast.AST, Scope]]]:
    """Return the functions, methods and constants of all modules by name."""
    index = defaultdict(list)
    for module in parse_modules().values():
        classes = (node for node in module.body if isinstance(node, ast.ClassDef))
        for body in (module.body, *(node.body for node in classes)):
            for node in body:
                match node:
                    case ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                        index[name].append((node, Scope(module, node)))
                    case ast.Assign([ast.Name(name)], value) if body is module.body:
                        index[name].append((value, Scope(module)))
    return index


def find_definition(name: str, scope: Scope) -> list[tuple[ast.AST, Scope]]:
    """Return the definition of a name in this module or else in another, unless it is ambiguous."""
    candidates = index_definitions().get(name, [])
    own = [item for item in candidates if item[1].module is scope.module]
    return choice if len(choice := own or candidates) == 1 else []


def list_local_values(name: ast.Name, function: Function) -> list[ast.expr]:
    """Return the values that a local variable can have, or hold as a list, where it is read."""

    def trace(body: list[ast.stmt], values: list[ast.expr]) -> list[ast.expr]:
        for node in body:
            if node.lineno > name.lineno:
                break
            blocks = [getattr(node, part, []) for part in ("body", "orelse")]
            if isinstance(node, ast.For) and ast.unparse(node.target) == name.id:
                values = [node.iter]
            elif not blocks[0] and node.end_lineno >= name.lineno:
                break
            values = _apply(node, name.id, values)
            for block in filter(None, blocks):
                if block[0].lineno <= name.lineno <= block[-1].end_lineno:
                    return trace(block, values)
            # A branch that raises or returns leaves no value for the statements after it.
            passed = [b for b in blocks if not b or not isinstance(b[-1], ast.Raise | ast.Return)]
            values = list(dict.fromkeys(v for block in passed for v in trace(block, values)))
        return values

    return trace(function.body, [])


def _apply(node: ast.stmt, name: str, values: list[ast.expr]) -> list[ast.expr]:
    """Return a variable's possible values after a statement."""
    match node:
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(parts)):
            return [
                p for t, p in zip(targets, parts, strict=False) if ast.unparse(t) == name
            ] or values
        case (
            ast.Assign([ast.Name(target)], value)
            | ast.AnnAssign(ast.Name(target), _, value)
            | ast.If(ast.NamedExpr(ast.Name(target), value))
        ) if target == name and value:
            return [value]
        case ast.AugAssign(ast.Name(target), _, value) | ast.Expr(
            ast.Call(ast.Attribute(ast.Name(target), "append" | "extend"), [value])
        ) if target == name:
            return [*values, value]
    return values


def list_sources(node: ast.AST, scope: Scope) -> list[tuple[ast.AST, Scope]]:
    """Return the expressions from which an expression takes its value or its items."""
    parts: list = []
    match node:
        case ast.Name(name):
            parts = list_local_values(node, scope.function) if scope.function else []
            if not parts and name.isupper():
                return find_definition(name, scope)
        case ast.Attribute(_, name) if name.isupper():
            return find_definition(name, scope)
        case ast.Call(ast.Attribute(value, "in_browser")):
            parts = [value]
        case ast.Call(ast.Name("Problem"), [_, value, *_]):
            parts = [value]
        case ast.Call(ast.Name("list" | "verbatim"), [value]):
            parts = [value]
        case ast.Call(ast.Name(name) | ast.Attribute(_, name)):
            return find_definition(name, scope)
        case ast.FunctionDef():
            exits = (n for n in ast.walk(node) if isinstance(n, ast.Return | ast.Yield))
            parts = [n.value for n in sorted(exits, key=lambda n: n.lineno) if n.value]
        case ast.List(items) | ast.Tuple(items) | ast.BoolOp(_, items):
            parts = items
        case ast.IfExp(_, first, second):
            parts = [first, second]
        case ast.Starred(value) | ast.ListComp(value) | ast.GeneratorExp(value):
            parts = [value]
    return [(part, scope) for part in parts]


def list_texts(node: ast.AST, scope: Scope, depth: int = 8) -> list[str]:
    """Return the English templates that an expression can have."""
    match node:
        case ast.Constant(str(text)):
            return [text] if text else []
        case ast.JoinedStr(parts):
            return ["".join(p.value if isinstance(p, ast.Constant) else "…" for p in parts)]
        case ast.Call(ast.Name("Message"), [*_, ast.Constant(text)]):
            return [text]  # This is the plural if there is one.
        case ast.Call(ast.Name("join_messages"), [ast.Constant(separator), *parts]):
            options = (list_texts(part, scope, depth - 1) for part in parts)
            return [separator.join(texts[0] if len(texts) == 1 else "…" for texts in options)]
    sources = list_sources(node, scope) if depth > 0 else []
    return list(dict.fromkeys(text for item in sources for text in list_texts(*item, depth - 1)))


def list_levels(node: ast.AST, scope: Scope, code: str) -> set[str]:
    """Return the levels that an expression can have for a code."""
    match node:
        case ast.IfExp(ast.Compare(ast.Name("code"), [ast.Eq()], [ast.Constant(other)])):
            return list_levels(node.body if code == other else node.orelse, scope, code)
        case ast.Attribute(ast.Name("Level"), name):
            return {name.lower()}
    return {level for item in list_sources(node, scope) for level in list_levels(*item, code)}


def list_pairs(module: ast.Module) -> Iterator[tuple[str, ast.expr, Scope]]:
    """Yield the codes that a module pairs with a message, in a tuple or a dictionary."""
    for node, scope in walk_module(module):
        match node:
            case ast.Tuple([code, text]):
                pairs = [(code, text)]
            case ast.Dict(keys, values):
                pairs = list(zip(keys, values, strict=True))
            case _:
                pairs = []
        for code, text in pairs:
            name = str(code.value) if isinstance(code, ast.Constant) else ""
            is_code = re.fullmatch(r"[a-z]+_\w+", name) and name not in SKIPPED_MAIL_REASONS
            if is_code and not isinstance(text, ast.Constant):
                yield name, text, scope


def walk_module(module: ast.Module) -> Iterator[tuple[ast.AST, Scope]]:
    """Yield each node of a module with its scope."""
    for outer in module.body:
        for member in outer.body if isinstance(outer, ast.ClassDef) else [outer]:
            scope = Scope(module, member if isinstance(member, Function) else None)
            yield from ((node, scope) for node in ast.walk(member))


def list_calls() -> Iterator[tuple[ast.expr, ast.expr, ast.expr, Scope]]:
    """Yield the code, the level and the message of each call that creates a finding."""
    for path, module in parse_modules().items():
        if not re.search("|".join(ARGUMENTS), path.read_text("utf-8")):
            continue
        for node, scope in walk_module(module):
            match node:
                case ast.Call(ast.Name(name), arguments) if name in ARGUMENTS:
                    code, level, text = ARGUMENTS[name]
                    if len(arguments) > max(code, text):
                        levels = PROBLEM_LEVELS if name == "Problem" else {}
                        default = ast.Attribute(ast.Name("Level"), levels.get(path.parent, "STOP"))
                        given = arguments[level] if level else default
                        yield arguments[code], given, arguments[text], scope


def describe_field(node: ast.expr, scope: Scope) -> list[str]:
    """Return the docstring of a field that holds messages, such as `plan.doubts`."""
    if not isinstance(node, ast.Attribute) or not scope.function or node.attr == "message":
        return []
    docstrings = {}
    for module in parse_modules().values():
        for owner in (item for item in module.body if isinstance(item, ast.ClassDef)):
            for pair in pairwise(owner.body):
                match pair:
                    case ast.AnnAssign(ast.Name(node.attr)), ast.Expr(ast.Constant(text)):
                        docstrings[owner.name] = " ".join(text.split())
    if len(docstrings) > 1:
        named = re.findall(r"\w+", ast.unparse(scope.function.args))
        docstrings = {name: text for name, text in docstrings.items() if name in named}
    return [f"*{text}*" for text in docstrings.values()]


def list_findings() -> Iterator[tuple[str, set[str], list[str]]]:
    """Yield the code, the levels and the messages of each finding, once per place in the source."""
    for code, level, text, scope in list_calls():
        texts = list_texts(text, scope) or describe_field(text, scope)
        by_code = {
            name.replace("…", ending): texts if len(texts) <= MESSAGES_MAX else []
            for name in list_texts(code, scope)
            for ending in (COMPOSED_CODES[name] if "…" in name else [""])
        }
        if not isinstance(code, ast.Constant):
            by_code |= {name: list_texts(*place) for name, *place in list_pairs(scope.module)}
        for name, messages in by_code.items():
            yield name, list_levels(level, scope, name), messages


def format_page() -> str:
    """Return the page with one row for each code."""
    levels, messages = defaultdict(set), defaultdict(set)
    for code, some_levels, texts in list_findings():
        levels[code] |= some_levels
        # A template of little more than placeholders explains nothing.
        clear = (text for text in texts if len(re.sub(r"{.*?}|\W", "", text)) > 8)
        messages[code] |= {f"… {text}" if text[0].islower() else text for text in clear}
    rows = (
        (
            f"`{code}`",
            ", ".join(level for level in LEVELS if level in levels[code]),
            " / ".join(sorted(messages[code])).replace("|", "\\|"),
        )
        for code in sorted(levels)
    )
    return HEAD + "".join(f"| {' | '.join(row)} |\n" for row in rows)
