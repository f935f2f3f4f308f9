"""The action by which a member takes part in the election of validators."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.member_types import Person
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.office import send_with_shared_keys
from gridpact.community.trading.agents import SUSPENDED, may_sign_for, open_author
from gridpact.community.views.governance.elections import ElectionReport, read_election
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.ledger.rules.transactions import Ballot, CastBallot, Kind
from gridpact.ledger.scores.elections import Backing, BackValidator
from gridpact.node.client.submitter import TransactionRequest

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office

NO_ELECTIONS = Message("The validators' votes are fixed, so members have nothing to choose.")
_OWN_KEY = Message(
    "This member holds their own key, and votes on their device with gridpact meter vote."
)


@dataclass(frozen=True)
class CastVote(Action[Person, None]):
    """Change a member's choices; one that is None stays, and an empty one is withdrawn."""

    member: str
    """The member's id, number, name or e-mail address."""
    backed: str | None = None
    """The validator for which the member's conduct counts."""
    ballot: Sequence[str] | None = None
    """The validators that the member wants to vote on blocks."""
    name = "vote"
    title = Message("A member's vote")

    def plan(self, office: Office, today: date) -> Plan[Person]:
        """Check the choices, and that the office may sign for the member."""
        if (election := read_election(office.view)) is None:
            raise InputError([Problem("", NO_ELECTIONS)])
        person = find_person(read_people(office.folder), self.member)
        problems = list(self._check(election))
        if obstacle := find_obstacle(office, person):
            problems.append(Problem("", obstacle))
        if problems:
            raise InputError(problems)
        return Plan(person, member=person.id)

    def _check(self, election: ElectionReport) -> Iterator[Problem]:
        if self.backed is not None and not election.has_backing:
            yield Problem("--back", Message("Scores do not count here. Cast a ballot instead."))
        if self.ballot is not None and not election.has_ballots:
            yield Problem(
                "--ballot", Message("There are no ballots here. Back a validator instead.")
            )
        choices = {"--back": [self.backed] if self.backed else [], "--ballot": self.ballot or []}
        for where, names in choices.items():
            for name in sorted(set(names) - set(election.candidates)):
                text = Message(
                    "{name} is not a validator. Choose from: {names}.",
                    name=name,
                    names=", ".join(election.candidates),
                )
                yield Problem(where, text)

    def apply(self, session: Session, preview: Person) -> ActionOutcome[None]:
        """Sign the choices with the member's key, and keep them out of the office's history."""
        author, written = open_author(preview, session.key), []
        if self.backed is not None:
            backing = Backing(self.backed)
            written.append(
                TransactionRequest(author, Kind.BACK_VALIDATOR, BackValidator(), backing)
            )
        if self.ballot is not None:
            ballot = Ballot(sorted(set(self.ballot)))
            written.append(TransactionRequest(author, Kind.BALLOT, CastBallot(), ballot))
        send_with_shared_keys(session.office.folder, written)
        session.office.read()
        return ActionOutcome(None, Message("The vote is saved. It counts from the next count on."))


def find_obstacle(office: Office, person: Person) -> Message | None:
    """Return the reason why the office cannot sign a member's vote, or None."""
    if may_sign_for(office, person):
        return None
    if is_suspended(office.view, person.id):
        return SUSPENDED
    party = office.view.party(person.id)
    if party is None or not party.roles:
        return Message("This member has no account on the ledger.")
    return _OWN_KEY
