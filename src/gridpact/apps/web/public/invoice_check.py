"""The public checker page, and the lookup with which a partner's server confirms a document."""

from datetime import date
from typing import Annotated

from litestar import MediaType, Response, get
from litestar.exceptions import NotFoundException, ServiceUnavailableException
from litestar.params import FromQuery, QueryParameter

from gridpact.apps.web.checker import checker_page
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.validators import label_validator
from gridpact.apps.web.framework.rendering import download
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.community.governance.seats import find_own_seat
from gridpact.community.views.proofs.issued import DocumentClaim, Due, ask_partner
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.ledger.policy.office import list_office_validators
from gridpact.node.verification.block_lookup import BlockClaim

_Hash = Annotated[str, QueryParameter(pattern=r"^[0-9a-f]{64}\Z")]
_OptionalHash = Annotated[str, QueryParameter(pattern=r"^([0-9a-f]{64})?\Z")]
_Text = Annotated[str, QueryParameter(max_length=64)]
_BillKey = Annotated[str, QueryParameter(pattern=r"^(bill(/[!-.0-~]{1,64}){2})?\Z")]
_Natural = Annotated[int, QueryParameter(ge=0, le=2**62)]


def name_partner(folder: MarketFolder) -> Message | None:
    """Return the name of the served validator if it can vouch for a community's documents.

    The office cannot vouch for itself, and the ledger of a removed validator has stopped.
    """
    if folder.community is not None or folder.node is None or not folder.node.genesis.terms:
        return None
    with folder.read_ledger() as view:
        seat = find_own_seat(folder.path, view)
        if seat is None or seat in list_office_validators(view.genesis, view):
            return None
    return label_validator(seat)


@get("/check", media_type=MediaType.HTML, sync_to_thread=True)
def show_checker(request: WebRequest) -> Response[str]:
    """Serve the checker page; `?document=2026-0017` preselects an invoice."""
    context = get_context(request)
    back = "/me/invoices" if context.role is Role.MEMBER else "/"
    language = context.translator.language
    partner = name_partner(context.folder)
    if partner and context.role is None:  # A visitor comes from the partner's own website.
        back = ""
    page = checker_page("documents/", back, language, partner)
    # The page embeds its own content security policy, which allows its inline script.
    headers = {"content-security-policy": "frame-ancestors 'none'"}
    return Response(page, media_type=MediaType.HTML, headers=headers)


@get("/check/offline", sync_to_thread=True)
def download_checker() -> Response[bytes]:
    """Send the checker page as a file that works without this server."""
    return download(checker_page().encode(), "check.html", "text/html")


@get("/check/block", sync_to_thread=True)
def look_up(  # noqa: PLR0913 - one for each query parameter
    request: WebRequest,
    *,
    ledger: _Hash,
    height: _Natural,
    block_hash: _Hash,
    time_s: _Natural,
    last_day: FromQuery[date] = date.min,
    bill: _BillKey = "",
    last_line: _OptionalHash = "",
    total_nano: FromQuery[int | None] = None,
    currency: _Text = "",
    number: _Text = "",
    cancels: _Text = "",
    replaces: _Text = "",
    document_hash: _OptionalHash = "",
    due: FromQuery[Due] = "other",
    account: FromQuery[list[str] | None] = None,
) -> dict[str, object]:
    """Say whether this partner's ledger has a block and a bill, and what it confirms of a PDF."""
    folder = get_context(request).folder
    if name_partner(folder) is None:
        raise NotFoundException
    block = bytes.fromhex(ledger), height, bytes.fromhex(block_hash), time_s
    claim = BlockClaim(*block, last_day, bill, bytes.fromhex(last_line))
    document = None
    if total_nano is not None:
        content, accounts = bytes.fromhex(document_hash), tuple(account or ())
        document = DocumentClaim(
            total_nano, currency, number, cancels, replaces, content, due, accounts
        )
    try:
        answer = ask_partner(folder.path, claim, document)
    except InputError as error:  # It names the partner's files, and `doctor` reports it there.
        raise ServiceUnavailableException from error
    facts: dict[str, object] = {
        "finding": answer.finding,
        "needs_recipient": answer.needs_recipient,
    }
    return facts | {"document": answer.status, "confirmed": answer.confirmed} if document else facts


INVOICE_CHECK = Part([show_checker, download_checker, look_up])
