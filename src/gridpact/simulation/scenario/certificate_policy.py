"""The [certificates] table of a scenario file: the scheme under which generation is certified."""

from typing import TYPE_CHECKING

from gridpact.core.model import ISSUER, CertificatePolicy
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.energy.metering.import_warnings import list_uncertified_warnings
from gridpact.simulation.scenario.members import PREMIUM_MAX_MICRO

if TYPE_CHECKING:
    from collections.abc import Collection

    from gridpact.core.model import Member
    from gridpact.energy.tables.toml_table import TableReader

EVERY_MAX = 1_000
_OTHERS = ("submetered", "official_every", "premium_micro_per_kwh", "premium_every")


def read_certificates(table: TableReader, members: Collection[Member]) -> CertificatePolicy | None:
    """Read the [certificates] table; None if it names no certificate scheme."""
    if not table.has("scheme"):
        table.refuse(_OTHERS, "[certificates] has no scheme")
        if any(member.preference.green for member in members):
            table.problem(
                "scheme",
                "is missing, so no plant is certified, but members prefer green energy; write "
                """scheme = "granular" in [certificates], or prefers = "near" or "any\"""",
            )
        table.finish()
        return None
    scheme = table.choice("scheme", SCHEMES)
    submetered = table.boolean("submetered", default=True)
    official_every = table.integer("official_every", 0, EVERY_MAX, default=0)
    premium_micro_per_kwh = table.integer("premium_micro_per_kwh", 0, PREMIUM_MAX_MICRO, default=0)
    premium_every = table.integer("premium_every", 1, EVERY_MAX, default=3)
    if any(member.participant_id == ISSUER for member in members):
        table.problem(
            "scheme",
            f"the id {ISSUER!r} is reserved for the certificate issuer; rename the participant "
            "that has it",
        )
    if not table.faulty("scheme"):
        table.warn(*list_uncertified_warnings(members, scheme))
    table.finish()
    return CertificatePolicy(
        scheme, submetered, official_every, premium_micro_per_kwh, premium_every
    )
