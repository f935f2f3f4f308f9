"""Public home page of a validator, with the committed state of the ledger."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.params import FromQuery

from gridpact.apps.web.layout import field, page
from gridpact.apps.web.market.old_formats import day_text, money_text
from gridpact.apps.web.market.old_trading import TradedDay, last_day
from gridpact.apps.web.network.health import Health, ask_health
from gridpact.apps.web.request_context import get_context
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.rules.keys import VOTING, VotingWeights

if TYPE_CHECKING:
    from gridpact.apps.web.data.ledger import LedgerSource
    from gridpact.apps.web.words import Words
    from gridpact.ledger.kernel.blocks import Record


class _LedgerStatus(NamedTuple):
    """Snapshot of the public data shown on the page."""

    last: Record | None
    """Record of the last block."""
    day: TradedDay | None
    health: Health
    block: int
    """Height of the block whose hash is requested."""
    code: str
    """Hash of that block, hexadecimal; empty if the block is not available."""


def visitor_pages(source: LedgerSource) -> Part:
    """Create the public home page."""

    @get("/")
    async def show_market(
        request: Request[Any, Any, Any], block: FromQuery[int] = 0
    ) -> Response[Any]:
        """Show the committed state and a block hash to compare."""
        context, status = get_context(request), await sync_to_thread(_read_status, source, block)
        words = context.words
        return page(
            context,
            words("validator.title"),
            tag("p", _describe_last_block(words, status.last)),
            _render_trading(words, status.day, source.genesis.currency),
            _render_voters(words, status.health),
            _render_check_code(words, status),
        )

    return Part([show_market])


def _read_status(source: LedgerSource, block: int) -> _LedgerStatus:
    with source.ledger() as ledger:
        height, voting = ledger.height(), ledger.value(VOTING)
        last = ledger.record(height) if height else None
        day = last_day(ledger)
        block = block or (ledger.last_filled() or (0,))[0]  # under which bills are proved
        is_there = 0 < block <= height and ledger.record_bytes(block) is not None
        code = record_hash(ledger.record(block)).hex() if is_there else ""
    weights = voting.weights if isinstance(voting, VotingWeights) else ()
    voters = [name for name, _ in weights] or [
        validator.party for validator in source.genesis.validators
    ]
    health = ask_health(source.home) or Health([], frozenset())
    return _LedgerStatus(last, day, Health(health.voters or voters, health.away), block, code)


def _describe_last_block(words: Words, last: Record | None) -> str:
    """Return a sentence with the height of the ledger and the time of its last block."""
    if last is None:
        return words("validator.nothing")
    time = datetime.fromtimestamp(last.time_s).astimezone()
    when = f"{words.writing.day(time.date())}, {time:%H:%M %Z}"
    return words("validator.blocks", last.height, when)


def _render_trading(words: Words, day: TradedDay | None, currency: str) -> Html:
    """Render the trading totals of the latest day."""
    if day is None:
        return Html()
    amounts = words.writing.energy(day.traded_wh), money_text(words, day.turnover_nano, currency)
    settled = words("validator.settled" if day.is_settled else "validator.unsettled")
    return tag(
        "section",
        tag("h2", day_text(words, day.day)),
        tag("p", words("validator.traded", *amounts), " ", settled),
    )


def _render_voters(words: Words, health: Health) -> Html:
    """Render the voting validators and mark the unreachable ones."""
    rows = (
        tag("li", name, f" {words('validator.away')}" if name in health.away else "")
        for name in health.voters
    )
    return tag("section", tag("h2", words("validator.voters")), tag("ul", *rows))


def _render_check_code(words: Words, status: _LedgerStatus) -> Html:
    """Render a block's hash, which is the same on every validator."""
    if status.last is None:
        return Html()
    code = tag("code", status.code) if status.code else words("block.none", status.block)
    number = field(
        words("block.number"),
        "block",
        "number",
        min="1",
        max=f"{status.last.height}",
        required=True,
    )
    return tag(
        "section",
        tag("h2", words("block.title")),
        tag("p", words("block.compare")),
        tag("p", words("block.code", status.block), " ", code),
        tag("form", number, tag("button", words("block.show")), action="/#block", class_="quiet"),
        id="block",
    )
