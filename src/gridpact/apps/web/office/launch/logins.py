"""How far each member has come with its login."""

from datetime import date, datetime
from typing import Literal, NamedTuple

from gridpact.apps.web.credentials.accounts import AccountState, Role
from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.member_types import Person
from gridpact.community.views.mail.recipients import list_current_members
from gridpact.core.text.translation import Message

State = Literal["uninvited", "expired", "invited", "active"]
"""The states of a login, in the order of the list."""
_CHIPS: dict[State, tuple[Message, str]] = {
    "uninvited": (Message("Not invited"), ""),
    "expired": (Message("Invitation expired"), "bad"),
    "invited": (Message("Invited"), "wait"),
    "active": (Message("Has signed in"), "ok"),
}


class Login(NamedTuple):
    """A member with the state of its login."""

    person: Person
    state: State
    day: date | None = None
    """The last day of the invitation, or the day of the last sign-in if it is known."""
    is_staff: bool = False
    """Whether it is a login of the office or an auditor, which no mailing may reset."""

    @property
    def chip(self) -> tuple[Message, str]:
        """The label and the tone of the state."""
        return _CHIPS[self.state]


def list_logins(context: RequestContext) -> list[Login]:
    """Return the logins of the current members, those that need an invitation first."""
    people = list_current_members(context.community.read().members, context.today)
    states = context.site.accounts.list_states(context.site.now_s())
    # Of a member's several accounts, the one that has come furthest counts.
    states.sort(key=lambda item: (item.is_activated, item.invited_until_s or 0))
    by_member = {state.account.member: state for state in states}
    logins = (_describe(context, person, by_member.get(person.id)) for person in people)
    return sorted(logins, key=lambda login: list(_CHIPS).index(login.state))


def _describe(context: RequestContext, person: Person, account: AccountState | None) -> Login:
    if account is None:
        return Login(person, "uninvited")
    state: State = "active"
    time_s = account.signed_in_s
    if not account.is_activated:
        time_s = account.invited_until_s
        state = "expired" if time_s is None else "invited"
    day = None if time_s is None else datetime.fromtimestamp(time_s, context.now.tzinfo).date()
    return Login(person, state, day, is_staff=account.account.role is not Role.MEMBER)
