"""Invoice downloads for their recipients, and the public checker page."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from litestar import MediaType, Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.checker import checker_page
from gridpact.apps.web.request_context import get_context, only
from gridpact.apps.web.site import Part
from gridpact.community.periods.issue_log import DOCUMENTS

if TYPE_CHECKING:
    from gridpact.apps.web.data.snapshot import CommunitySource


def document_pages(source: CommunitySource) -> Part:
    """Create the routes for invoice downloads and the checker."""

    @get(
        "/documents/{name:str}",
        guards=[only(Role.MEMBER, Role.OPERATOR)],
        media_type="application/pdf",
    )
    async def send_document(
        request: Request[Any, Any, Any], name: FromPath[str]
    ) -> Response[bytes]:
        """Send an invoice or a credit note to its member or to the office."""
        snapshot, account = await sync_to_thread(source.read), get_context(request).account
        number = name.removesuffix(".pdf")
        for member, issued in snapshot.documents.items():
            for period, papers in issued:
                is_own = account is not None and account.member == member
                if any(document.number == number for document in papers.documents) and (
                    is_own or (account is not None and account.role is Role.OPERATOR)
                ):
                    path = source.folder / DOCUMENTS / period / f"{number}.pdf"
                    data = await sync_to_thread(path.read_bytes)
                    headers = {"content-disposition": f'inline; filename="{number}.pdf"'}
                    return Response(data, media_type="application/pdf", headers=headers)
        raise NotFoundException  # also for others' invoices, so that numbers cannot be probed

    return Part([send_document, check_document])


@get("/check", media_type=MediaType.HTML)
async def check_document(request: Request[Any, Any, Any]) -> Response[str]:
    """Serve the checker page; `?document=2026-0017` preselects an invoice."""
    # The page embeds its own content security policy, which allows its inline script.
    headers = {"content-security-policy": "frame-ancestors 'none'"}
    account = get_context(request).account
    back = "/me" if account is not None and account.role is Role.MEMBER else "/"
    return Response(checker_page("documents/", back), media_type=MediaType.HTML, headers=headers)
