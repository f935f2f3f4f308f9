"""Display names of members, which are shown in place of their ledger ids."""

from collections.abc import Mapping

from gridpact.core.model import RunResult
from gridpact.core.text.markup import tag


def labels_of(result: RunResult) -> dict[str, str]:
    """Return the labels of the members that have one, by id."""
    return {
        member.participant_id: member.label for member in result.scenario.members if member.label
    }


def member_name(participant: str, labels: Mapping[str, str]) -> str:
    """Return a member's label, or its id if it has none.

    The id stays in the markup so that `forget` can find everything about a member.
    """
    if participant not in labels:
        return participant
    return tag("bdi", labels[participant], title=participant)
