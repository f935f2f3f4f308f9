"""The e-mails that tell the office of applications and change requests.

They have no text that an applicant or a member has entered. The first key of each is a span of
time, so that there is one e-mail in it at most; later requests wait for the next span.
"""

from typing import TYPE_CHECKING

from gridpact.community.actions.monthly_run.notices import Notice, read_reported
from gridpact.community.members.applications import list_pending
from gridpact.community.members.change_requests import list_pending_requests
from gridpact.community.members.requested_values import KIND_LABELS
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime

    from gridpact.community.office import Office


def describe_requests(office: Office, now: datetime) -> Iterator[Notice]:
    """Report the pending applications and change requests, if any of them is new to the office."""
    reported, requests = set(read_reported(office)), list_pending_requests(office.folder)
    # A restored folder gives out numbers again, so a key also has the day.
    keys = [f"request {item.number} {item.received.date()}" for item in requests]
    if new := [key for key in keys if key not in reported]:
        count, kinds = len(requests), dict.fromkeys(item.kind for item in requests)
        subject = Message(
            "{count} change request is waiting", "{count} change requests are waiting", count=count
        )
        text = Message(
            "Members have asked for changes: {kinds}. The old details are used until you approve "
            "the new ones.",
            kinds=join_messages(", ", *(KIND_LABELS[kind] for kind in kinds)),
        )
        yield Notice([f"requests {now:%Y-%m-%d %H}", *new], "", subject, text)
    applications = list_pending(office.folder)
    keys = [f"application {item.number} {item.received.date()}" for item in applications]
    if new := [key for key in keys if key not in reported]:
        count = len(applications)
        subject = Message(
            "{count} application is waiting", "{count} applications are waiting", count=count
        )
        text = Message(
            "Somebody has applied for membership. You get at most one such e-mail a day."
        )
        # Anybody can use the public form, so its span is a whole day.
        yield Notice([f"applications {now.date()}", *new], "", subject, text)
