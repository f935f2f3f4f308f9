"""The list of a server's instances, with the state of their folders and services."""

from collections.abc import Iterator
from typing import Any

from gridpact.apps.server.instance import Instance, list_instances
from gridpact.apps.server.services import read_property
from gridpact.apps.server.users import run_task
from gridpact.core.errors import GridpactError


def read_overview() -> list[dict[str, Any]]:
    """Return one JSON object for each instance."""
    return [_read_row(instance) for instance in list_instances()]


def _read_row(instance: Instance) -> dict[str, Any]:
    row: dict[str, Any] = {"name": instance.name, "url": instance.read_settings().get("URL")}
    try:
        row |= run_task(instance, "inspect")
    except GridpactError as error:
        row.update(version="", health="error", problems=[str(error)])
        row.update(last_copy=None, questions=None)
    if row["health"] != "update-failed":
        for unit in instance.list_units():
            if read_property(unit, "ActiveState") != "active":
                row["health"] = "stopped"
                row["problems"].append(f"A service is not running; see `journalctl -u {unit}`.")
    return row


def format_overview(rows: list[dict[str, Any]]) -> Iterator[str]:
    """Yield a table, and the problems below it."""
    if not rows:
        yield "This server has no community yet. Add one with `gridpact server add`."
        return
    table = [["name", "version", "health", "last copy", "questions", "address"]]
    for row in rows:
        day = (row["last_copy"] or "").partition("T")[0]
        values = row["name"], row["version"], row["health"], day, row["questions"], row["url"]
        table.append(["-" if value in {None, ""} else str(value) for value in values])
    widths = [max(map(len, column)) for column in zip(*table, strict=True)]
    for cells in table:
        yield "  ".join(map(str.ljust, cells, widths, strict=True)).rstrip()
    for row in rows:
        yield from (f"! {row['name']}: {problem}" for problem in row["problems"])
        if row["health"] in {"stopped", "update-failed"}:
            yield f"  To check and start it, run `gridpact server add {row['name']}`."
