"""The generated parts of the manual's pages, and the comments that mark them."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

from tools.reference import fields, meter_formats, permissions, scenario, transactions
from tools.reference.commands import describe_commands
from tools.reference.http_api import describe_routes
from tools.reference.python_api import (
    describe_community,
    describe_member_client,
    describe_python_api,
)
from tools.reference.run_tables import describe_run_tables
from tools.reference.settings import (
    describe_community_settings,
    describe_instructions,
    describe_meter_settings,
)
from typer.main import get_command

from gridpact.apps.cli import app

ROOT = Path(__file__).resolve().parents[2]
PAGES = sorted((ROOT / "docs").rglob("*.md"))
_START = re.compile(r"^(<!-- generated: (.+) -->)$", re.MULTILINE)
"""A line such as `<!-- generated: scenario-keys market -->`: a part's name and its arguments."""
_END = "<!-- end of the text that `make reference` writes -->"
_INNER_NAME = re.compile(r"`gridpact\.([a-z_]+\.[\w.]+)`")
"""A name below a package, which would join the public interface if a page had it in full."""


def _quote_example(folder: str, name: str) -> Iterator[str]:
    """Yield a file of `examples` as a code block, because an installed manual cannot link to it."""
    path = ROOT / "examples" / folder / name
    yield f"```{path.suffix[1:]} {name}\n{path.read_text('utf-8')}```"


_PARTS: dict[str, Callable[..., Iterator[str]]] = {
    "example": _quote_example,
    "fields": fields.describe_struct,
    "output": fields.describe_output,
    "scenario-keys": scenario.describe_keys,
    "kinds": transactions.summarise_kinds,
    "kind-details": transactions.describe_kinds,
    "result-codes": transactions.describe_result_codes,
    "state-keys": transactions.describe_state_keys,
    "bundled-profiles": meter_formats.describe_bundled_profiles,
    "profile-keys": meter_formats.describe_profile_keys,
    "column-rules": meter_formats.describe_column_rules,
    "commands": lambda: describe_commands(get_command(app)),
    "community-settings": describe_community_settings,
    "meter-settings": describe_meter_settings,
    "python-api": describe_python_api,
    "member-client": describe_member_client,
    "standing-instructions": describe_instructions,
    "permissions": permissions.describe_permissions,
    "notices": permissions.describe_notices,
    "community": describe_community,
    "run-tables": describe_run_tables,
    "http-routes": describe_routes,
}


def regenerate_parts(page: str) -> str:
    """Return a page with the current text of each part; a new part needs only its first comment."""
    result, *pieces = _START.split(page)
    for start, call, following in zip(pieces[::3], pieces[1::3], pieces[2::3], strict=True):
        name, *arguments = call.split()
        blocks = (_INNER_NAME.sub(r"`\1`", block) for block in _PARTS[name](*arguments) if block)
        prose = following.split(_END, 1)[-1]
        result += "\n\n".join([start, *blocks, _END]) + prose
    return result
