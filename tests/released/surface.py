"""Recorder of a version's commands, routes, keys, columns and codes."""

import ast
import json
import os
from collections.abc import Iterator
from contextlib import chdir
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import msgspec
import typer
from tests.released.recordings import PASSPHRASE, copy_private, unpack_recording
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.apps.cli import app
from gridpact.apps.meter.settings import Settings as MeterSettings
from gridpact.community.settings import Settings
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Kind
from gridpact.simulation.reports.export.table_files import TABLES

Section = dict[str, list[str]]
"""The items of each row, such as the flags of each command."""
Surface = dict[str, Section]

PACKAGE = Path(gridpact.__file__).parent
COMMUNITY = "0.1.0/community"
SETTINGS = {"community.toml": Settings, "meter.toml": MeterSettings}
SAMPLES = {
    "init": "village",
    "validate": "village/scenario.toml",
    "run": "village/scenario.toml --out out",
    "ledger audit": "out/ledger",
    "community members": "sonnfeld members.csv",
    "community import": "sonnfeld corrected.csv october.csv --accept gross_values",
    "community close": "sonnfeld 2024-10 --date 2024-11-04",
    "community invoices": "sonnfeld",
    "community account": "sonnfeld m1 2024",
    "community books": "sonnfeld 2024",
    "community bank list": "sonnfeld",
    "community backup": "sonnfeld backup",
}
"""Calls whose JSON output is recorded, in the order in which they run."""
KEYED_BY_DATA = {"receipts", "sources"}
"""JSON objects whose keys depend on the input."""


def list_flags(command: Any) -> list[str]:
    options = (param for param in command.params if param.param_type_name == "option")
    shown = (option for option in options if not option.hidden)
    return sorted(flag for option in shown for flag in (*option.opts, *option.secondary_opts))


def list_commands(command: Any, path: str = "gridpact") -> Iterator[tuple[str, list[str]]]:
    """Yield the commands and flags that `--help` shows."""
    yield path, list_flags(command)
    for name in command.list_commands(None) if hasattr(command, "list_commands") else ():
        child = command.get_command(None, name)
        if not child.hidden:
            yield from list_commands(child, f"{path} {name}")


def list_schema_keys(schema: dict[str, Any], root: dict[str, Any], path: str = "") -> Iterator[str]:
    """Yield the dotted keys of a JSON schema, without marking lists."""
    if "$ref" in schema:
        schema = root["$defs"][schema["$ref"].rpartition("/")[2]]
    for name, child in schema.get("properties", {}).items():
        yield path + name
        yield from list_schema_keys(child, root, f"{path}{name}.")
    for child in (schema.get("items"), *schema.get("anyOf", ())):
        if child:
            yield from list_schema_keys(child, root, path)
    if isinstance(values := schema.get("additionalProperties"), dict):
        yield from list_schema_keys(values, root, f"{path}NAME.")


def list_type_keys(annotation: Any) -> list[str]:
    schema = msgspec.json.schema(annotation, schema_hook=lambda _: {"type": "string"})
    return sorted(set(list_schema_keys(schema, schema)))


def list_routes() -> Iterator[tuple[str, list[str]]]:
    """Yield the routes of the OpenAPI description, with the keys of requests and responses.

    They are found in the source, because no single kind of server has all of them.
    """
    for path in sorted(PACKAGE.rglob("*.py")):
        source = path.read_text("utf-8")
        if "include_in_schema=True" not in source:
            continue
        module = ".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts)
        for node in ast.walk(ast.parse(source)):
            for decorator in getattr(node, "decorator_list", ()):
                if "include_in_schema=True" in ast.unparse(decorator):
                    yield describe_route(node, decorator, vars(import_module(module)))


def describe_route(handler: Any, decorator: Any, scope: dict[str, Any]) -> tuple[str, list[str]]:
    def evaluate(expression: ast.expr) -> Any:
        return eval(ast.unparse(expression), scope)  # noqa: S307 - the package's own source

    bodies = [("request", arg.annotation) for arg in handler.args.args if arg.arg == "data"]
    keys = [
        f"{label}.{key}"
        for label, annotation in (*bodies, ("response", handler.returns))
        for key in list_type_keys(evaluate(annotation))
    ]
    path = evaluate(decorator.args[0]).replace(":str}", "}")
    return f"{decorator.func.id.upper()} {path}", keys


def list_scenario_keys() -> Iterator[str]:
    schema = json.loads((PACKAGE / "data" / "scenario.schema.json").read_bytes())
    return list_schema_keys(schema, schema)


def list_settings() -> Iterator[tuple[str, list[str]]]:
    for file, struct in SETTINGS.items():
        keys = list_type_keys(struct)
        # The key `tax_profile` names another file, which is decoded in its place.
        yield file, [key for key in keys if not key.startswith("tax_profile.")]
        if nested := [key.partition(".")[2] for key in keys if key.startswith("tax_profile.")]:
            yield "tax-profile.toml", nested


def list_json_keys(value: object, path: str = "") -> Iterator[str]:
    if isinstance(value, list):
        for element in value:
            yield from list_json_keys(element, path)
    elif isinstance(value, dict):
        for key, child in value.items():
            yield path + key
            if key not in KEYED_BY_DATA:
                yield from list_json_keys(child, f"{path}{key}.")


def run_samples() -> Iterator[tuple[str, list[str]]]:
    """Run each sample, and yield the keys of its JSON output."""
    with (
        TemporaryDirectory() as scratch,
        chdir(copy_private(unpack_recording(COMMUNITY), Path(scratch) / "copy")),
        patch.dict(os.environ, GRIDPACT_PASSPHRASE=PASSPHRASE),
    ):
        for path, arguments in SAMPLES.items():
            result = call(*f"{path} {arguments} --json".split())
            assert result.code == 0, (path, result.out, result.err)
            yield f"gridpact {path}", sorted(set(list_json_keys(result.json)))


def read_surface() -> Surface:
    codes = {"Transaction types": Kind, "Result codes": Verdict}
    return {
        "commands": dict(list_commands(typer.main.get_command(app))),
        "routes": dict(list_routes()),
        "files": {"scenario.toml": sorted(set(list_scenario_keys())), **dict(list_settings())},
        "json": dict(run_samples()),
        "tables": {table.name: [column.name for column in table.columns] for table in TABLES},
        "codes": {label: [str(code.value) for code in enum] for label, enum in codes.items()},
    }


def record(folder: Path) -> None:
    sections = []
    for name, section in read_surface().items():
        rows = (f' "{row}": {json.dumps(items)}' for row, items in sorted(section.items()))
        sections.append(f'"{name}": {{\n' + ",\n".join(rows) + "\n}")
    (folder / "surface.json").write_text("{\n" + ",\n".join(sections) + "\n}\n")
