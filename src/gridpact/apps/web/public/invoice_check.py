"""The public checker page, and the lookups with which the office or a partner confirms a file."""

from datetime import date
from pathlib import Path
from typing import Annotated

from litestar import MediaType, Response, Router, get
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
from gridpact.community.trading.validators import locate_local_validators
from gridpact.community.views.proofs.issued import DocumentClaim, Due, Status, ask_partner
from gridpact.community.views.proofs.verification import judge_file
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, verbatim
from gridpact.lab.demo_village.village import WITNESS
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.policy.office import list_office_validators
from gridpact.node.verification.block_lookup import BlockClaim

_Hash = Annotated[str, QueryParameter(pattern=r"^[0-9a-f]{64}\Z")]
_OptionalHash = Annotated[str, QueryParameter(pattern=r"^([0-9a-f]{64})?\Z")]
_Text = Annotated[str, QueryParameter(max_length=64)]
_BillKey = Annotated[str, QueryParameter(pattern=r"^(bill(/[!-.0-~]{1,64}){2})?\Z")]
_Natural = Annotated[int, QueryParameter(ge=0, le=2**62)]
_DEMO_PARTNER = "/demo/partner"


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


def _find_partner(request: WebRequest) -> tuple[Path, Message] | None:
    """Return the folder and the name of the partner whose page is requested, if it is one's."""
    folder = get_context(request).folder
    if request.route_handler.opt.get("is_demo_partner"):
        return locate_local_validators(folder.path) / WITNESS, label_validator(WITNESS)
    name = name_partner(folder)
    return (folder.path, name) if name else None


@get("/check", media_type=MediaType.HTML, sync_to_thread=True)
def show_checker(request: WebRequest) -> Response[str]:
    """Serve the checker page; `?document=2026-0017` preselects an invoice."""
    context = get_context(request)
    back = "/me/invoices" if context.role is Role.MEMBER else "/"
    language = context.translator.language
    if partner := _find_partner(request):
        # A visitor comes from the partner's own website.
        page = checker_page("/documents/", back if context.role else "", language, partner[1])
    else:
        name = context.site.name
        is_office = context.folder.community is not None
        office = Message("the office of {name}", name=name) if is_office else verbatim(name)
        query = request.url.query and f"?{request.url.query}"
        link = f"{_DEMO_PARTNER}/check{query}" if context.site.faults else ""
        page = checker_page("/documents/", back, language, office=office, partner_page=link)
    # The page embeds its own content security policy, which allows its inline script.
    headers = {"content-security-policy": "frame-ancestors 'none'"}
    return Response(page, media_type=MediaType.HTML, headers=headers)


@get("/check/offline", sync_to_thread=True)
def download_checker() -> Response[bytes]:
    """Send the checker page as a file that works without this server."""
    return download(checker_page().encode(), "check.html", "text/html")


@get("/check/issued", sync_to_thread=True)
def look_up_issued(
    request: WebRequest, digest: _Hash, number: _Text = "", height: _Natural = 0
) -> dict[str, Status]:
    """Say whether a digest is that of an issued PDF, or without its number, of a block."""
    folder = get_context(request).folder
    if number:
        office = folder.community and folder.community.read().office
        return {"document": judge_file(office, number, digest) if office else Status.UNKNOWN}
    with folder.read_ledger() as view:
        is_stored = view.store.record_bytes(height) is not None
        is_own = is_stored and record_hash(view.store.record(height)).hex() == digest
    return {"document": Status.ISSUED if is_own else Status.UNKNOWN}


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
    if (partner := _find_partner(request)) is None:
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
        answer = ask_partner(partner[0], claim, document)
    except InputError as error:  # It names the partner's files, and `doctor` reports it there.
        raise ServiceUnavailableException from error
    facts: dict[str, object] = {
        "finding": answer.finding,
        "needs_recipient": answer.needs_recipient,
    }
    return facts | {"document": answer.status, "confirmed": answer.confirmed} if document else facts


INVOICE_CHECK = Part([show_checker, download_checker, look_up_issued, look_up])
DEMO_PARTNER_CHECK = Part(
    [Router(_DEMO_PARTNER, route_handlers=[show_checker, look_up], opt={"is_demo_partner": True})]
)
"""The page of the demo's witness, which answers from that validator's own folder."""
