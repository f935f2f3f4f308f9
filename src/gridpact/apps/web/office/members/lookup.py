"""The section's address, and the lookup of the member that a path names."""

from litestar.exceptions import NotFoundException

from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.community.member_types import Person
from gridpact.community.views.snapshot import Snapshot

PATH = "/office/members"


def find_member(request: WebRequest, member_id: str) -> tuple[Snapshot, Person]:
    """Return the current records and a member. An erased member has no pages."""
    snapshot = get_context(request).community.read()
    person = snapshot.people.get(member_id)
    if person is None or person.is_forgotten:
        raise NotFoundException
    return snapshot, person
