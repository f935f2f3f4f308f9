"""Warnings about input data that was repaired, skipped or is implausible."""

from typing import TYPE_CHECKING

from gridpact.core.model import SUN, Quality, Repeats
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.core.model import Member
    from gridpact.core.model.certificates import Scheme
    from gridpact.core.quantize import IntArray


OTHER = "other"
"""Technology name with which a member opts its plant out of certificates."""
NAMES_MAX = 5
"""Maximum number of members named in a warning."""
NO_POWER_FLOW = (
    "no power flow solution: the network cannot carry their load, so the run has no totals of "
    "voltages, loading, losses and carbon"
)
READINGS_END = "nothing is counted after that day"
_QUALITY_PHRASES = {
    Quality.ESTIMATED: ("is an estimate", "are estimates"),
    Quality.SUBSTITUTED: ("stands in for a missing one", "stand in for missing ones"),
}


def number_of(count: int, one: str, many: str) -> str:
    """Format a count followed by the singular or the plural phrase.

    >>> number_of(1, "reading is", "readings are"), number_of(3104, "reading is", "readings are")
    ('1 reading is', '3,104 readings are')
    """
    return f"{count:,} {one if count == 1 else many}"


def list_file_warnings(
    file: str, *, missing: int, empty: int, absurd: int, repeated: int, repeats: Repeats
) -> tuple[str, ...]:
    """Return a warning that counts a file's faulty readings which the data policy tolerated."""
    kept = "first" if repeats is Repeats.FIRST else "last"
    phrases = (
        (missing, "reading is missing", "readings are missing"),
        (empty, "reading is empty", "readings are empty"),
        (
            absurd,
            "reading is implausible and was skipped",
            "readings are implausible and were skipped",
        ),
        (
            repeated,
            f"repeated reading was skipped, and the {kept} one of each time is used",
            f"repeated readings were skipped, and the {kept} one of each time is used",
        ),
    )
    summary = "; ".join(number_of(count, one, many) for count, one, many in phrases if count)
    return (f"{file}: {summary}",) if summary else ()


def list_quality_warnings(quality: IntArray) -> tuple[str, ...]:
    """Report how many slots are estimated or substituted, given the `Quality` of each."""
    counts = {code: int((quality == code).sum()) for code in _QUALITY_PHRASES}
    return tuple(
        number_of(
            count, *(f"of {quality.size:,} readings {verb}" for verb in _QUALITY_PHRASES[code])
        )
        for code, count in counts.items()
        if count
    )


def more_fed_in(
    members: Sequence[Member], export_wh: IntArray, plant_wh: IntArray
) -> tuple[str, ...]:
    """Warn about members that exported more than they generated; their series may be swapped.

    Energies have the shape (members, slots).
    """
    sums = zip(members, export_wh.sum(axis=1).tolist(), plant_wh.sum(axis=1).tolist(), strict=True)
    return tuple(
        f"{member.participant_id} fed in {fed_in_wh:,} Wh, and its plant generated {own_wh:,} Wh: "
        "check whether export and pv are swapped"
        for member, fed_in_wh, own_wh in sums
        if fed_in_wh > own_wh
    )


def list_uncertified_warnings(members: Iterable[Member], scheme: Scheme) -> tuple[str, ...]:
    """Warn about plants that get no certificates because their technology is missing or excluded.

    A plant with a fuel or the technology `other` is not named, because it expects none.
    """
    plants = [member for member in members if member.pv_column]
    unknown = [plant.participant_id for plant in plants if not plant.technology]
    foreign = {
        plant.participant_id: plant.technology
        for plant in plants
        if plant.technology not in {"", OTHER, *FUEL_MG_PER_KWH, *scheme.technologies}
    }
    remarks = [
        f"{name} gets no certificates: {scheme.scheme} has none for {technology}"
        for name, technology in foreign.items()
    ]
    if unknown:
        gets = number_of(len(unknown), "plant gets", "plants get")
        some = ", ".join(unknown[:NAMES_MAX]) + (", ..." if len(unknown) > NAMES_MAX else "")
        remarks.append(
            f"{gets} no certificates, as the technology is not declared: {some}. Set it in each "
            f'[[participant]], as in technology = "{SUN}" or "wind-onshore"'
        )
    return tuple(remarks)


def list_network_warnings(
    reference: str, unsupported: Sequence[str], unsupplied: Sequence[str]
) -> tuple[str, ...]:
    """Report the unsupported and the disconnected elements of a network."""
    return (*unsupplied, *(f"{reference}: left out: {what}" for what in unsupported))


def list_collapse_warnings(slots: int) -> tuple[str, ...]:
    """Report the number of slots without a power flow solution, if there are any."""
    return (f"{number_of(slots, 'slot has', 'slots have')} {NO_POWER_FLOW}",) if slots else ()


def is_about_missing_data(warning: str) -> bool:
    """Return whether a warning says that a run lacks measured readings or power flows."""
    return any(map(warning.endswith, [(NO_POWER_FLOW, READINGS_END), *_QUALITY_PHRASES.values()]))
