"""Router of the operator pages, with their access guard and error handling."""

from __future__ import annotations

from typing import TYPE_CHECKING

from litestar import Router

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.community.office.cancellation import cancelling_pages
from gridpact.apps.web.community.office.close import closing_pages
from gridpact.apps.web.community.office.components import explain_refusal
from gridpact.apps.web.community.office.context import Workplace
from gridpact.apps.web.community.office.dashboard import start_pages
from gridpact.apps.web.community.office.documents import document_pages
from gridpact.apps.web.community.office.drafts import draft_pages
from gridpact.apps.web.community.office.gains import gain_pages
from gridpact.apps.web.community.office.inbox import InboxWatcher, inbox_routes
from gridpact.apps.web.community.office.invitations import invitation_pages
from gridpact.apps.web.community.office.jobs import Jobs
from gridpact.apps.web.community.office.mail import letter_pages
from gridpact.apps.web.community.office.members import member_table_pages
from gridpact.apps.web.community.office.payments import bank_file_pages, payment_pages
from gridpact.apps.web.community.office.prices import settings_pages
from gridpact.apps.web.community.office.progress import progress_pages
from gridpact.apps.web.community.office.readings import reading_pages
from gridpact.apps.web.community.office.statements import statement_pages
from gridpact.apps.web.request_context import only
from gridpact.apps.web.site import Link, Part
from gridpact.core.errors import GridpactError, InputError

if TYPE_CHECKING:
    from gridpact.apps.web.community.source import Source
    from gridpact.node.signer.keyfile import SigningKey

SECTIONS = ("readings", "members", "closing", "payments", "gains", "settings")


def office_pages(source: Source, key: SigningKey | None, mail_password: str) -> Part:
    """Create the pages for the community's operator.

    Args:
        key: the office key; without it, the pages are read-only.
        mail_password: password of the community's e-mail account.
    """
    jobs = Jobs(source.folder, key)
    workplace = Workplace(source, jobs, mail_password)
    router = Router(
        "/office",
        route_handlers=[
            *start_pages(workplace),
            *progress_pages(jobs),
            *reading_pages(workplace),
            *inbox_routes(workplace),
            *member_table_pages(workplace),
            *invitation_pages(workplace),
            *closing_pages(workplace),
            *draft_pages(workplace),
            *document_pages(workplace),
            *letter_pages(workplace),
            *cancelling_pages(workplace),
            *payment_pages(workplace),
            *bank_file_pages(workplace),
            *statement_pages(workplace),
            *gain_pages(workplace),
            *settings_pages(workplace),
        ],
        guards=[only(Role.OPERATOR)],
        # InputError is listed explicitly to override the application's handler for it.
        exception_handlers={GridpactError: explain_refusal, InputError: explain_refusal},
    )
    roles = frozenset({Role.OPERATOR})
    links = [Link(f"/office/{name}", f"office.{name}.link", roles) for name in SECTIONS]
    links.insert(0, Link("/office", "office.link", roles))
    return Part([router], links, InboxWatcher(workplace).running)
