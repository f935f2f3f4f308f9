"""A member's bills on a validator's site, each with a proof for the checker page."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, NamedTuple

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.layout import page
from gridpact.apps.web.market.old_formats import day_text, money_text
from gridpact.apps.web.member.invoice_downloads import check_document
from gridpact.apps.web.request_context import get_context, only
from gridpact.apps.web.site import Part
from gridpact.core.model import Bill, CreditNote
from gridpact.core.text.markup import Html, tag
from gridpact.ledger.app.proof_values import with_genesis
from gridpact.ledger.kernel.proofs import proof_bytes
from gridpact.ledger.rules.keys import bill_key, credit_key
from gridpact.node.verification.prover import prove_state

if TYPE_CHECKING:
    from gridpact.apps.web.data.ledger import LedgerSource
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.apps.web.words import Words

SHOWN = 31
"""Number of recent bills shown."""
CORRECTED, PROOF = "-corrected", ".proof"
"""File name suffixes, as in `2016-06-09-corrected.proof`."""


class _Paper(NamedTuple):
    """The original or corrected bill of one day."""

    day: str
    is_corrected: bool
    total_nano: int
    """Total amount; positive if the member receives it."""


def member_pages(source: LedgerSource) -> Part:
    """Create the member pages."""
    proving = asyncio.Lock()  # a proof takes the whole state into memory

    @get("/me", guards=[only(Role.MEMBER)])
    async def show_bills(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show a member's latest bills."""
        context = get_context(request)
        papers = await sync_to_thread(_list_bills, source, _require_member(context))
        words, currency = context.words, source.genesis.currency
        rows = [_render_row(words, paper, currency) for paper in papers[:SHOWN]]
        parts = [tag("ul", *rows, class_="documents"), tag("p", words("bills.code"), class_="note")]
        return page(
            context, words("bills.title"), *(parts if rows else [tag("p", words("bills.none"))])
        )

    @get("/documents/{name:str}", guards=[only(Role.MEMBER)], media_type="application/json")
    async def send_proof(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[bytes]:
        """Serve the proof of a member's own bill; the file name includes the block height."""
        day, end, _ = name.partition(PROOF)
        key = credit_key if day.endswith(CORRECTED) else bill_key
        member = _require_member(get_context(request))
        async with proving:
            proof_file = await sync_to_thread(
                _prove, source, key(member, day.removesuffix(CORRECTED)) if end else ""
            )
        if proof_file is None:
            raise NotFoundException
        data, height = proof_file
        headers = {"content-disposition": f'attachment; filename="{day}-block-{height}{PROOF}"'}
        return Response(data, media_type="application/json", headers=headers)

    return Part([show_bills, send_proof, check_document])


def _require_member(context: RequestContext) -> str:
    return context.account.member if context.account else ""


def _list_bills(source: LedgerSource, member: str) -> list[_Paper]:
    """Return a member's bills, newest first, with each correction before its original."""
    with source.ledger() as ledger:
        bills = ledger.beginning(Bill, bill_key(member, ""))
        notes = ledger.beginning(CreditNote, credit_key(member, ""))
    papers = [_Paper(_day(key), False, bill.total_nano) for key, bill in bills.items()]
    for key, credit in notes.items():
        total_nano = credit.billed_nano + credit.change.total_nano
        papers.append(_Paper(_day(key), True, total_nano))
    return sorted(papers, reverse=True)


def _day(key: str) -> str:
    return key.rpartition("/")[2]


def _prove(source: LedgerSource, key: str) -> tuple[bytes, int] | None:
    """Return the proof file and block height for an entry, or None if it does not exist."""
    with source.ledger() as ledger:
        last = ledger.last_filled()
        if last is None or not ledger.has(key):
            return None
        return proof_bytes(with_genesis(prove_state(ledger, key), source.genesis)), last[0]


def _render_row(words: Words, paper: _Paper, currency: str) -> Html:
    name = f"{paper.day}{CORRECTED * paper.is_corrected}{PROOF}"
    amount = money_text(words, abs(paper.total_nano), currency)
    links: list[str] = [tag("a", words("bills.save"), href=f"/documents/{name}", download=True)]
    if not paper.is_corrected:  # the page checks no credit notes; `gridpact verify` does
        links += [" ", tag("a", words("bills.check"), href=f"/check?document={name}")]
    return tag(
        "li",
        tag("b", day_text(words, paper.day)),
        tag("b", words("bills.gets" if paper.total_nano > 0 else "bills.pays", amount)),
        tag("span", words("bills.corrected" if paper.is_corrected else "bills.issued")),
        tag("span", *links),
    )
