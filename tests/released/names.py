"""Recorder of the Python names that the manual and the examples mention, or a package exports."""

from __future__ import annotations

import inspect
import json
import pkgutil
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import gridpact

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "reference" / "public-interface.md"
ACTIONS_PAGE = PAGE.with_name("python-actions.md")
INTERNAL = ("gridpact.apps.cli", "gridpact.lab.")


def list_mentioned() -> Iterator[str]:
    pages = [path for path in ROOT.glob("docs/**/*.md") if path.parent.name != "adr"]
    pages.remove(PAGE)  # It is written from these names.
    examples = [
        path for kind in ("md", "py", "ipynb") for path in ROOT.glob(f"examples/**/*.{kind}")
    ]
    for path in (ROOT / "README.md", *pages, *examples):
        text = path.read_text("utf-8")
        if path.suffix == ".ipynb":
            text = "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
        for module, names in re.findall(r"from (gridpact[\w.]*) import (\([^)]*\)|[^\n`#]*)", text):
            yield from (f"{module}.{name}" for name in re.findall(r"(\w+)(?: as \w+)?", names))
        yield from re.findall(r"(?<![\w/.-])gridpact(?:\.[A-Za-z_]\w*)+", text)


def list_exported() -> Iterator[str]:
    modules = pkgutil.walk_packages(gridpact.__path__, "gridpact.")
    for package in ("gridpact", *(module.name for module in modules if module.ispkg)):
        if not package.startswith(INTERNAL):
            exported = getattr(pkgutil.resolve_name(package), "__all__", ())
            yield from (f"{package}.{name}" for name in exported)


def describe(target: object) -> dict[str, object]:
    """Return a name's entry in the form that `test_names.py` reads."""
    entry: dict[str, object] = {}
    with suppress(TypeError, ValueError):  # It is not callable, or has no signature.
        entry["parameters"] = [
            (name, parameter.kind != parameter.KEYWORD_ONLY, parameter.default is parameter.empty)
            for name, parameter in inspect.signature(target).parameters.items()
            if parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        ]
    if inspect.isclass(target) and target.__module__.startswith("gridpact"):
        entry["members"] = [name for name in dir(target) if not name.startswith("_")]
    return entry


def read_actions() -> Iterator[tuple[str, dict[str, object]]]:
    """Yield the entries of the actions, whose page gives only the module, in a heading."""
    for section in ACTIONS_PAGE.read_text("utf-8").split("\n## `")[1:]:
        module = section.partition("`")[0]
        for name, arguments in re.findall(r"(?m)^\*\*`(\w+)\((.*)\)`\*\*$", section):
            path = f"gridpact.community.actions.{module}.{name}"
            entry = describe(pkgutil.resolve_name(path))
            # The fields that the page leaves out are not promised.
            internal = {field for field, _, _ in entry["parameters"]}
            internal -= set(re.findall(r"(?:^|, )(\w+)", arguments))
            parameters = [item for item in entry["parameters"] if item[0] not in internal]
            members = [member for member in entry["members"] if member not in internal]
            yield path, {"parameters": parameters, "members": members}


def read_names() -> dict[str, dict[str, object]]:
    entries = dict(read_actions())
    for name in sorted({*list_mentioned(), *list_exported()}):
        with suppress(ImportError, AttributeError):  # A file name such as gridpact.service.
            entries[name] = describe(pkgutil.resolve_name(name))
    return dict(sorted(entries.items()))


def record(folder: Path) -> None:
    lines = (f'"{name}": {json.dumps(entry)}' for name, entry in read_names().items())
    (folder / "names.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
