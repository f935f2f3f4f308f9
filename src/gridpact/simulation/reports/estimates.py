"""Marks and explanations for bills that are based on estimated readings."""

from gridpact.core.model import Estimated, LineKind, RunResult
from gridpact.core.text.amounts import counted, energy_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.times import duration_text

MARK = "\N{ALMOST EQUAL TO}"
"""Symbol shown beside every amount that is based on an estimate."""
MARK_EXPLAINED = f"{MARK}: based in part on estimated readings."


def estimates_by_member(result: RunResult) -> dict[str, Estimated]:
    """Sum each member's billed energy that rests on estimated readings; omit members with none."""
    members: dict[str, Estimated] = {}
    for (participant, _), daily in result.estimated.items():
        total = members.setdefault(participant, Estimated())
        total.own_slots.update(daily.own_slots)
        total.others_slots.update(daily.others_slots)
        for energies, daily_energies in (
            (total.own_wh, daily.own_wh),
            (total.others_wh, daily.others_wh),
        ):
            for kind, energy_wh in daily_energies.items():
                energies[kind] = energies.get(kind, 0) + energy_wh
    return members


def mark_estimate(text: str, *, estimated: bool) -> str:
    """Prefix an amount with `MARK` if it is based on an estimate."""
    return f"{MARK}{NO_BREAK}{text}" if estimated else text


def estimated_kinds(estimated: Estimated) -> frozenset[LineKind]:
    """Return the kinds of bill lines that are based on estimates."""
    return frozenset(estimated.own_wh) | frozenset(estimated.others_wh)


def estimates_text(estimated: Estimated, slot_length_s: int) -> str:
    """Explain to a member which part of its bill is estimated, and because of whose meter."""
    length = duration_text(slot_length_s)
    sentences = []
    own_wh, others_wh = (
        sum(by_kind.values()) for by_kind in (estimated.own_wh, estimated.others_wh)
    )
    if estimated.own_slots:
        sentences.append(
            f"Your meter has no measured reading for {counted(len(estimated.own_slots), 'slot')} "
            f"of {length}: {energy_text(own_wh)} on this bill are estimated."
        )
    if estimated.others_slots:
        sentences.append(
            f"In {counted(len(estimated.others_slots), 'slot')} of {length} another member's "
            f"reading is an estimate, which affects your share: {energy_text(others_wh)} on this "
            "bill depend on it."
        )
    return " ".join(sentences)
