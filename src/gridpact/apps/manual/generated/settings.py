"""Reference of the settings files. Imports are local, because they need optional packages."""

from __future__ import annotations

from collections.abc import Iterator

from gridpact.apps.manual.generated.fields import format_fields
from gridpact.apps.manual.generated.markdown import format_docstring


def describe_community_settings() -> Iterator[str]:
    """Yield the Markdown blocks for `community.toml`."""
    from gridpact.community.settings import Settings

    yield "## Keys"
    yield format_fields(Settings, {"tax_profile": "file name"})


def describe_instructions() -> Iterator[str]:
    """Yield a table of standing instructions for each group of markets that share their keys."""
    from gridpact.core.registry import MARKETS
    from gridpact.operations.agents.contract import load_agent

    groups: dict[type, list[str]] = {}
    for name, listing in MARKETS.items():
        if listing.agent:
            groups.setdefault(load_agent(name).instructions, []).append(f"`{name}`")
    for schema, names in groups.items():
        yield f"## {', '.join(names)}"
        yield format_fields(schema)


def describe_meter_settings() -> Iterator[str]:
    """Yield the Markdown blocks for `meter.toml`, with a section for each kind of source."""
    from gridpact.apps.meter.settings import Settings
    from gridpact.apps.meter.sources import SOURCES

    yield "## Keys"
    yield format_fields(Settings, {"source": "table"})
    for kind, source in SOURCES.items():
        yield f'## `[source]` with `kind = "{kind}"`'
        yield format_docstring(source)
        yield format_fields(source)
