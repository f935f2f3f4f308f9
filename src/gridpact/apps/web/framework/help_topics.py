"""The topics of the help, their audiences, and the pages whose Help link leads to each."""

from enum import Enum
from typing import NamedTuple

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.request_context import RequestContext


class Audience(Enum):
    """The readers of a topic."""

    OFFICE = "office"
    MEMBERS = "members"
    EVERYONE = "everyone"


class Topic(NamedTuple):
    """A page of the help."""

    audience: Audience
    manual_page: str
    """The page of the English manual that has the details."""
    sections: tuple[str, ...] = ()
    """Paths of the pages that the topic explains, including the pages below them."""


_OFFICE, _MEMBERS, _EVERYONE = Audience
TOPICS = {
    "month": Topic(_OFFICE, "how-to/monthly-run", ("/office/closing",)),
    "readings": Topic(_OFFICE, "how-to/readings", ("/office/readings", "/office/settings/mailbox")),
    "members": Topic(_OFFICE, "how-to/members", ("/office/members",)),
    "prices": Topic(_OFFICE, "how-to/prices", ("/office/settings/prices",)),
    "corrections": Topic(
        _OFFICE, "how-to/corrections", ("/office/corrections", "/office/documents")
    ),
    "payments": Topic(
        _OFFICE, "how-to/bookings", ("/office/payments", "/office/settings/payments")
    ),
    "reminders": Topic(_OFFICE, "how-to/bookings", ("/office/payments/reminders",)),
    "year": Topic(_OFFICE, "how-to/bookkeeping", ("/office/reports", "/office/gains", "/record")),
    "backups": Topic(_OFFICE, "how-to/backups", ("/office/settings/backups", "/office/unlock")),
    "going-live": Topic(
        _OFFICE,
        "how-to/server",
        ("/office/launch", "/office/settings/mail", "/office/settings/news"),
    ),
    "logins": Topic(_OFFICE, "how-to/logins", ("/office/members/access",)),
    "energy": Topic(_MEMBERS, "tutorials/first-steps-for-members", ("/me",)),
    "invoices": Topic(_MEMBERS, "tutorials/first-steps-for-members", ("/me/invoices",)),
    "statements": Topic(_MEMBERS, "how-to/accounts", ("/me/statements",)),
    "details": Topic(_MEMBERS, "tutorials/first-steps-for-members", ("/me/details",)),
    "privacy": Topic(_MEMBERS, "explanation/personal-data", ("/privacy",)),
    "market": Topic(_EVERYONE, "reference/glossary", ("/", "/market", "/network")),
    "signing-in": Topic(
        _EVERYONE, "how-to/logins", ("/sign-in", "/password", "/invitation", "/account")
    ),
    "installing": Topic(_EVERYONE, "how-to/server"),
}
"""The topics in the order of the index, by the name in their address and of their files."""
_AUDITORS_TOPIC = "year"
_TOPIC_OF = {section: name for name, topic in TOPICS.items() for section in topic.sections}


def is_available(context: RequestContext, topic: Topic) -> bool:
    """Return whether a topic applies to the served folder; most need an office."""
    return topic.audience is Audience.EVERYONE or context.folder.community is not None


def list_topics(context: RequestContext) -> list[str]:
    """Return the names of the topics for the current user."""
    account, audiences = context.account, {Audience.EVERYONE}
    if account and account.member:
        audiences.add(Audience.MEMBERS)
    if account and account.role is Role.OPERATOR:
        audiences.add(Audience.OFFICE)
    is_auditor = account is not None and account.role in {Role.AUDITOR, Role.CASH_AUDITOR}
    return [
        name
        for name, topic in TOPICS.items()
        if (topic.audience in audiences or (is_auditor and name == _AUDITORS_TOPIC))
        and is_available(context, topic)
    ]


def find_help_path(context: RequestContext) -> str:
    """Return the address of the current page's topic, or else that of the index."""
    sections = [path for path in _TOPIC_OF if f"{context.path}/".startswith(f"{path}/")]
    name = _TOPIC_OF[max(sections, key=len)] if sections else None
    return f"/help/{name}" if name in list_topics(context) else "/help"
