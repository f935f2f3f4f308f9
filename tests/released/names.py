"""Recorder of the Python names that the manual and the examples mention."""

import inspect
import json
import pkgutil
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from tools.manual_imports import list_imports, read_pages
from tools.reference.actions import PAGE as ACTIONS_PAGE

import gridpact

CONTRIBUTOR_PAGES = {"architecture.md", "testing.md", "translating.md"}


def list_mentioned(pages: dict[Path, str]) -> Iterator[str]:
    yield from (f"gridpact.{name}" for name in gridpact.__all__)
    for path, text in pages.items():
        yield from (f"{module}.{name}" for module, name in list_imports(path, text) if name)
        yield from re.findall(r"(?<![\w/.-])gridpact(?:\.[A-Za-z_]\w*)+", text)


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
    pages = {path: text for path, text in read_pages() if path.name not in CONTRIBUTOR_PAGES}
    words = set(re.findall(r"\w+", "\n".join(pages.values())))
    entries = {}
    for name in set(list_mentioned(pages)):
        with suppress(ImportError, AttributeError):  # A file name such as gridpact.service.
            entries[name] = entry = describe(pkgutil.resolve_name(name))
            if "members" in entry:
                entry["members"] = [member for member in entry["members"] if member in words]
    return dict(sorted((entries | dict(read_actions())).items()))


def record(folder: Path) -> None:
    lines = (f'"{name}": {json.dumps(entry)}' for name, entry in read_names().items())
    (folder / "names.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
