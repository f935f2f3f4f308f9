"""Read a page of the manual, and append the generated sections if it has any."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

from gridpact.apps.manual.generated.commands import describe_commands
from gridpact.apps.manual.generated.http_api import describe_routes
from gridpact.apps.manual.generated.python_api import describe_member_client, describe_python_api
from gridpact.apps.manual.generated.settings import (
    describe_community_settings,
    describe_instructions,
    describe_meter_settings,
)
from gridpact.core.errors import needed
from gridpact.core.files import read_text


def read_markdown(source: str, path: Path, cli: Any) -> str:
    """Return the complete Markdown of a page.

    Args:
        source: the page's repository path.
        path: the page's file.
        cli: the top-level command group of the command line.
    """
    generators: dict[str, Callable[[], Iterator[str]]] = {
        "docs/reference/commands.md": partial(describe_commands, cli),
        "docs/reference/community-settings.md": describe_community_settings,
        "docs/reference/meter-settings.md": describe_meter_settings,
        "docs/reference/python-api.md": describe_python_api,
        "docs/reference/member-client.md": describe_member_client,
        "docs/reference/standing-instructions.md": describe_instructions,
        "docs/reference/http-api.md": describe_routes,
    }
    text = read_text(path)
    if source not in generators:
        return text
    try:
        blocks = list(generators[source]())
    except ModuleNotFoundError as error:
        # The rest of the manual must stay readable in an installation without extras.
        if not needed(error):
            raise
        blocks = [f"The rest of this page needs the package {needed(error)}."]
    return "\n\n".join([text.rstrip(), *filter(None, blocks)]) + "\n"
