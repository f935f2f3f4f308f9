"""The questions about members who have the same IBAN, as in a family or after a copied row."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.database.answers import read_answers
from gridpact.community.findings import Finding, Level
from gridpact.community.member_types import key_of
from gridpact.community.question_types import Question
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_PREFIX = "shared-iban:"


def ask_about_shared_ibans(
    office: Office, people: Iterable[Person], earlier: Iterable[Person] = ()
) -> Iterator[Question]:
    """Yield a question for each group with one IBAN that neither an answer nor `earlier` has."""
    # An answer covers its members with any IBAN, and also those who remain if one of them goes.
    answers = read_answers(office.folder).values()
    known = [set(item.value.split()) for item in answers if item.subject.startswith(_PREFIX)]
    known += map(set, _group_by_iban(office, earlier))
    for names in _group_by_iban(office, people):
        if any(names.keys() <= group for group in known):
            continue
        text = Message(
            "These members have the same IBAN: {names}. Correct it, unless one account is meant "
            "for all their payments, as in a family.",
            names=", ".join(names.values()),
        )
        # The answer outlasts an erasure, so it holds neither names nor the IBAN.
        ids = sorted(names)
        finding = Finding("shared_iban", Level.CONFIRM, text)
        yield Question(_PREFIX + "-".join(ids), finding, " ".join(ids))


def _group_by_iban(office: Office, people: Iterable[Person]) -> list[dict[str, str]]:
    """Return for each shared IBAN the names of its members, by id."""
    groups: dict[str, dict[str, str]] = defaultdict(dict)
    # Former members count, because a new tenant's row is often a copy of the old tenant's.
    for person in people:
        if not (person.is_forgotten or person.member.is_own):
            groups[key_of(person.member.party.iban)][person.id] = person.member.name
    skipped = {"", key_of(office.settings.sender.iban)}  # The latter has a question of its own.
    return [names for iban, names in groups.items() if len(names) > 1 and iban not in skipped]
