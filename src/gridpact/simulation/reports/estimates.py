"""What reports say of bills that rest on estimated readings."""

from __future__ import annotations

from gridpact.core.model import Estimated, LineKind, RunResult
from gridpact.core.text.amounts import counted, energy_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.times import duration_text

MARK = "\N{ALMOST EQUAL TO}"
"""Stands beside everything that rests on an estimate."""
MARK_EXPLAINED = f"{MARK}: rests in part on estimated readings."


def estimates_by_member(result: RunResult) -> dict[str, Estimated]:
    """Add up all days; only members of whose bills a part is estimated."""
    members: dict[str, Estimated] = {}
    for (participant, _), of_day in result.estimated.items():
        whole = members.setdefault(participant, Estimated())
        whole.own_slots.update(of_day.own_slots)
        whole.others_slots.update(of_day.others_slots)
        for energies, more in (
            (whole.own_wh, of_day.own_wh),
            (whole.others_wh, of_day.others_wh),
        ):
            for kind, energy_wh in more.items():
                energies[kind] = energies.get(kind, 0) + energy_wh
    return members


def marked(text: str, *, estimated: bool) -> str:
    """Put the mark before an amount that rests on an estimate."""
    return f"{MARK}{NO_BREAK}{text}" if estimated else text


def estimated_kinds(estimated: Estimated) -> frozenset[LineKind]:
    """Name the kinds of bill lines that rest on estimates."""
    return frozenset(estimated.own_wh) | frozenset(estimated.others_wh)


def estimates_text(estimated: Estimated, slot_length_s: int) -> str:
    """Tell a member which part of its bill is estimated, and by whose meter."""
    length = duration_text(slot_length_s)
    sentences = []
    own_wh, others_wh = (sum(each.values()) for each in (estimated.own_wh, estimated.others_wh))
    if estimated.own_slots:
        sentences.append(
            f"Your meter has no measured reading of {counted(len(estimated.own_slots), 'slot')} "
            f"of {length}: "
            f"{energy_text(own_wh)} are billed by estimate."
        )
    if estimated.others_slots:
        sentences.append(
            f"In {counted(len(estimated.others_slots), 'slot')} of {length} the reading of another "
            f"member is an estimate, which moved your share: {energy_text(others_wh)}"
            " of yours depend on it."
        )
    return " ".join(sentences)
