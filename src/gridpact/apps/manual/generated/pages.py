"""Read a page of the manual, and add the parts that are generated from the code."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from gridpact.apps.manual.generated import fields, meter_formats, scenario, transactions
from gridpact.apps.manual.generated.commands import describe_commands
from gridpact.apps.manual.generated.http_api import describe_routes
from gridpact.apps.manual.generated.python_api import describe_member_client, describe_python_api
from gridpact.apps.manual.generated.settings import (
    describe_community_settings,
    describe_instructions,
    describe_meter_settings,
)
from gridpact.core.errors import describe_missing_package
from gridpact.core.files import read_text

_PLACEHOLDER = re.compile(r"^<!-- generated: (.+) -->$", re.MULTILINE)
"""A line such as `<!-- generated: scenario-keys market -->`: a part's name and its arguments."""
_NOTICE = re.compile(r"\A<!-- generated from .*-->\n")
"""The first line of a page that a script writes, which is meant for contributors."""
_PARTS: dict[str, Callable[..., Iterator[str]]] = {
    "fields": fields.describe_struct,
    "scenario-keys": scenario.describe_keys,
    "kinds": transactions.summarise_kinds,
    "kind-details": transactions.describe_kinds,
    "result-codes": transactions.describe_result_codes,
    "state-keys": transactions.describe_state_keys,
    "bundled-profiles": meter_formats.describe_bundled_profiles,
    "profile-keys": meter_formats.describe_profile_keys,
    "column-rules": meter_formats.describe_column_rules,
}


def read_markdown(source: str, path: Path, cli: Any) -> str:
    """Return the complete Markdown of a page.

    Args:
        source: the page's repository path.
        path: the page's file.
        cli: the top-level command group of the command line.
    """
    appendices: dict[str, Callable[[], Iterator[str]]] = {
        "docs/reference/commands.md": partial(describe_commands, cli),
        "docs/reference/community-settings.md": describe_community_settings,
        "docs/reference/meter-settings.md": describe_meter_settings,
        "docs/reference/python-api.md": describe_python_api,
        "docs/reference/member-client.md": describe_member_client,
        "docs/reference/standing-instructions.md": describe_instructions,
        "docs/reference/http-api.md": describe_routes,
    }
    text = _PLACEHOLDER.sub(_fill_placeholder, _NOTICE.sub("", read_text(path)))
    if source not in appendices:
        return text
    return f"{text.rstrip()}\n\n{_generate(appendices[source])}\n"


def _fill_placeholder(match: re.Match[str]) -> str:
    name, *arguments = match[1].split()
    return _generate(partial(_PARTS[name], *arguments))


def _generate(generator: Callable[[], Iterator[str]]) -> str:
    try:
        return "\n\n".join(filter(None, generator()))
    except ModuleNotFoundError as error:
        # The rest of the manual must stay readable in an installation without extras.
        if not describe_missing_package(error):
            raise
        return f"This part of the page needs the package {describe_missing_package(error)}."
