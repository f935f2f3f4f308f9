"""Members by the names that people know, beside the ids that the ledger knows."""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.core.model import RunResult
from gridpact.core.text.markup import tag


def labels_of(result: RunResult) -> dict[str, str]:
    """Return the labels of the members who have one, by id."""
    return {each.participant_id: each.label for each in result.scenario.members if each.label}


def member_name(participant: str, labels: Mapping[str, str]) -> str:
    """Write a member's label, or its id.

    The id stays in the markup: by it `forget` finds all that is about a member.
    """
    if participant not in labels:
        return participant
    return tag("bdi", labels[participant], title=participant)
