"""Warnings about input data that was repaired, skipped or is implausible."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.model import SUN, Quality, Repeats

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.core.model import Member
    from gridpact.core.model.certificates import Scheme
    from gridpact.core.quantize import IntArray


OTHER = "other"
"""Technology of a plant that gets no certificates anywhere."""
NAMES_MAX = 5
"""Maximum number of members named in a warning."""


def number_of(count: int, one: str, many: str) -> str:
    """Write a count with the words that fit it.

    >>> number_of(1, "reading is", "readings are"), number_of(3104, "reading is", "readings are")
    ('1 reading is', '3,104 readings are')
    """
    return f"{count:,} {one if count == 1 else many}"


def file_remarks(
    file: str, *, missing: int, empty: int, absurd: int, repeated: int, repeats: Repeats
) -> tuple[str, ...]:
    """Report how many faulty readings of a file the policy accepted."""
    kept = "first" if repeats is Repeats.FIRST else "last"
    said = (
        (missing, "reading is missing", "readings are missing"),
        (empty, "reading is empty", "readings are empty"),
        (
            absurd,
            "reading cannot be right and was set aside",
            "readings cannot be right and were set aside",
        ),
        (
            repeated,
            f"repeated reading was left out, as the {kept} one of a time counts",
            f"repeated readings were left out, as the {kept} one of a time counts",
        ),
    )
    found = "; ".join(number_of(*each) for each in said if each[0])
    return (f"{file}: {found}",) if found else ()


def quality_remarks(quality: IntArray) -> tuple[str, ...]:
    """Report how many slots are estimated or substituted, given the `Quality` of each."""
    words = {
        Quality.ESTIMATED: ("is an estimate", "are estimates"),
        Quality.SUBSTITUTED: ("stands in for a missing one", "stand in for missing ones"),
    }
    counts = {code: int((quality == code).sum()) for code in words}
    return tuple(
        number_of(count, *(f"of {quality.size:,} readings {verb}" for verb in words[code]))
        for code, count in counts.items()
        if count
    )


def more_fed_in(
    members: Sequence[Member], export_wh: IntArray, plant_wh: IntArray
) -> tuple[str, ...]:
    """Name members that fed in more than their plant generated: its series may be swapped.

    Energies have the shape (members, slots).
    """
    sums = zip(members, export_wh.sum(axis=1).tolist(), plant_wh.sum(axis=1).tolist(), strict=True)
    return tuple(
        f"{member.participant_id} fed in {fed_in_wh:,} Wh, and its plant generated {own_wh:,} Wh: "
        "check whether export and pv are swapped"
        for member, fed_in_wh, own_wh in sums
        if fed_in_wh > own_wh
    )


def uncertified_remarks(members: Iterable[Member], scheme: Scheme) -> tuple[str, ...]:
    """Name members whose plants get no certificates for want of a technology, and the remedy.

    A member with the technology `other` has opted out, and is not named.
    """
    plants = [member for member in members if member.pv_column]
    unknown = [plant.participant_id for plant in plants if not plant.technology]
    foreign = {
        plant.participant_id: plant.technology
        for plant in plants
        if plant.technology not in {"", OTHER, *scheme.technologies}
    }
    remarks = [
        f"{name} gets no certificates: {scheme.scheme} has none for {technology}"
        for name, technology in foreign.items()
    ]
    if unknown:
        gets = number_of(len(unknown), "plant gets", "plants get")
        some = ", ".join(unknown[:NAMES_MAX]) + (", ..." if len(unknown) > NAMES_MAX else "")
        remarks.append(
            f"{gets} no certificates, as nothing says what generates there: {some}. Write "
            f'technology = "{SUN}", "wind-onshore" or what it is in each [[participant]]'
        )
    return tuple(remarks)


def network_remarks(
    reference: str, unsupported: Sequence[str], unsupplied: Sequence[str]
) -> tuple[str, ...]:
    """Report the unsupported and the disconnected elements of a network."""
    return (*unsupplied, *(f"{reference}: left out: {what}" for what in unsupported))
