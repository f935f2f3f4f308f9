"""Reference of meter file formats, from the bundled profiles and the types that decode them."""

from collections.abc import Iterator

from tools.reference.fields import format_fields
from tools.reference.markdown import format_table

from gridpact.energy.metering.profile import ColumnRule, FormatProfile, Role


def describe_bundled_profiles() -> Iterator[str]:
    """Yield a table of the bundled profiles, by country."""
    # Imported here, so that the other pages stay readable without optional packages.
    from babel import Locale

    from gridpact.energy.metering.catalogue import load_bundled_profiles

    rows = (
        (
            Locale("en").territories.get(profile.country, "Any"),
            f"[{profile.sender}]({profile.source})",
            f"`{name}`",
            _describe_roles(profile),
            _describe_quality(profile),
        )
        for name, profile in load_bundled_profiles().items()
    )
    ordered = sorted(rows, key=lambda row: (row[0] == "Any", row[0]))
    yield format_table(("Country", "Sender", "Profile", "Reads", "Quality codes"), ordered)


def describe_profile_keys() -> Iterator[str]:
    """Yield the table of a profile's keys."""
    yield format_fields(FormatProfile, {"columns": "list of [column rules](#column-rules)"})


def describe_column_rules() -> Iterator[str]:
    """Yield the table of a column rule's keys."""
    yield format_fields(ColumnRule)


def _describe_roles(profile: FormatProfile) -> str:
    used = {rule.role for rule in profile.columns} - {Role.UNUSED}
    text = ", ".join(role for role in Role if role in used)
    return f"{text}; direction assumed" if any(rule.assumed for rule in profile.columns) else text


def _describe_quality(profile: FormatProfile) -> str:
    codes = profile.quality
    if codes.substitute or codes.provisional or codes.missing:
        return "yes"
    return "measured only" if codes.measured else "no"
