"""Reference of the settings files."""

from collections.abc import Iterator

from tools.reference.fields import format_fields
from tools.reference.markdown import format_docstring

from gridpact.apps.meter.settings import Settings as MeterSettings
from gridpact.apps.meter.sources import SOURCES
from gridpact.community.settings import Settings as CommunitySettings
from gridpact.core.registry import MARKETS
from gridpact.operations.agents.contract import load_agent


def describe_community_settings() -> Iterator[str]:
    """Yield the Markdown blocks for `community.toml`."""
    yield "## Keys"
    yield format_fields(CommunitySettings, {"tax_profile": "file name"})


def describe_instructions() -> Iterator[str]:
    """Yield a table of standing instructions for each group of markets that share their keys."""
    groups: dict[type, list[str]] = {}
    for name, listing in MARKETS.items():
        if listing.agent:
            groups.setdefault(load_agent(name).instructions, []).append(f"`{name}`")
    for schema, names in groups.items():
        yield f"## {', '.join(names)}"
        yield format_fields(schema)


def describe_meter_settings() -> Iterator[str]:
    """Yield the Markdown blocks for `meter.toml`, with a section for each kind of source."""
    yield "## Keys"
    yield format_fields(MeterSettings, {"source": "table"})
    for kind, source in SOURCES.items():
        yield f'## `[source]` with `kind = "{kind}"`'
        yield format_docstring(source)
        yield format_fields(source)
