"""Pages of single blocks and transactions, and the search for them."""

import re
from typing import Any

from litestar import Response, get
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.framework.errors import render_error
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.network.audit import AUDITORS
from gridpact.apps.web.network.contents import list_blocks, summarize_block, summarize_transaction
from gridpact.core.text.translation import Message
from gridpact.ledger.kernel.check_code import remove_separators

BLOCKS_PER_PAGE, TRANSACTIONS_PER_PAGE = 50, 100
_HEIGHT = re.compile(r"[0-9]{1,12}|[0-9]{1,3}([.,][0-9]{3}){1,3}")
_HASH_PREFIX = re.compile(r"[0-9a-f]{8,64}")


@get("/network/blocks", sync_to_thread=True)
def show_blocks(request: WebRequest, last: FromQuery[int] = 0) -> Response[Any]:
    """List the blocks up to a height, or the latest ones."""
    context = get_context(request)
    zone = context.now.tzinfo
    with context.folder.read_ledger() as view:
        height = view.store.height()
        last = last if 0 < last < height else height
        blocks = list_blocks(view.store, last, BLOCKS_PER_PAGE, zone)
    newer = min(height, last + BLOCKS_PER_PAGE) if last < height else 0
    older = last - BLOCKS_PER_PAGE if len(blocks) == BLOCKS_PER_PAGE else 0
    return render(request, "network/blocks.html", blocks=blocks, newer=newer, older=older)


@get("/network/blocks/{height:int}", sync_to_thread=True)
def show_block(
    request: WebRequest, height: FromPath[int], start: FromQuery[int] = 0
) -> Response[Any]:
    """Show a block, and to auditors its transactions from an index on."""
    context = get_context(request)
    zone, start = context.now.tzinfo, max(0, start)
    with context.folder.read_ledger() as view:
        block, tip = summarize_block(view.store, height, zone), view.store.height()
        if block is None:
            text = Message(
                "This ledger has no block {height}. Its latest block is {tip}.",
                height=str(height),
                tip=tip,
            )
            return render_error(request, text, 404)
        stored = view.store.transactions(height) if _may_see_senders(context) else []
    end = start + TRANSACTIONS_PER_PAGE
    return render(
        request,
        "network/block.html",
        block=block,
        is_latest=height == tip,
        transactions=[summarize_transaction(transaction) for transaction in stored[start:end]],
        next_start=end if end < len(stored) else 0,
        shows_senders=_may_see_senders(context),
    )


@get("/network/transactions/{prefix:str}", sync_to_thread=True)
def show_transaction(request: WebRequest, prefix: FromPath[str]) -> Response[Any]:
    """Show whether and where a transaction was committed."""
    context = get_context(request)
    with context.folder.read_ledger() as view:
        stored = view.store.search_transaction(prefix) if _HASH_PREFIX.fullmatch(prefix) else None
    if stored is None:
        return _report_no_match(request, prefix)
    return render(
        request,
        "network/transaction.html",
        transaction=summarize_transaction(stored),
        shows_senders=_may_see_senders(context),
    )


@get("/network/search", sync_to_thread=True)
def search(request: WebRequest, q: FromQuery[str] = "") -> Response[Any]:
    """Find a block by its number, hash or check code, or a transaction by its id."""
    context = get_context(request)
    # Pages write "Block 12", and people copy that.
    word = context.translator.gettext("Block").lower()
    query = "".join(q.split()).lower().removeprefix(word).removeprefix("block").removeprefix("#")
    digits = remove_separators(query)
    # Hashes come first, because the short form of one may consist of digits only.
    if _HASH_PREFIX.fullmatch(digits):
        with context.folder.read_ledger() as view:
            if stored := view.store.search_transaction(digits):
                return redirect(request, f"/network/transactions/{stored.id.hex()}")
            if height := view.store.search_block(digits):
                return redirect(request, f"/network/blocks/{height}")
    if _HEIGHT.fullmatch(query):
        return redirect(request, f"/network/blocks/{int(re.sub('[.,]', '', query))}")
    return _report_no_match(request, q)


def _may_see_senders(context: RequestContext) -> bool:
    """Return whether the user may see a transaction's sender, which reveals a member's habits."""
    return context.folder.is_demo or context.role in AUDITORS


def _report_no_match(request: WebRequest, query: str) -> Response[Any]:
    text = Message(
        "No block or transaction matches “{query}”. Enter a block number, or at least the first 8 "
        "characters of a hash or check code.",
        query=query[:80],
    )
    return render_error(request, text, 404)
