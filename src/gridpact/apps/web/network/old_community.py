"""Audit page of a community: check codes, replay and ledger download."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING

from litestar.concurrency import sync_to_thread

from gridpact.apps.web.network.audit import ToCheck, record_pages
from gridpact.community.office import MARKET
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from gridpact.apps.web.data.snapshot import CommunitySource, Snapshot
    from gridpact.apps.web.site import Part
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office


def auditor_pages(source: CommunitySource) -> Part:
    """Create the audit page, which operators can see too."""

    async def describe(words: Words, blocks: int) -> ToCheck:
        snapshot = await sync_to_thread(source.read)
        size = _describe_size(words, snapshot.office, blocks)
        return ToCheck(_render_check_codes(words, snapshot), size, snapshot.office.settings.zone)

    return record_pages(source.folder, describe)


def _render_check_codes(words: Words, snapshot: Snapshot) -> Html:
    """Render the check code that the invoices of each billing period share."""
    codes = {  # use the invoices' dates, as the configured periods may have changed
        (document.first_day, document.last_day, document.check_code)
        for issued in snapshot.documents.values()
        for _, papers in issued
        for document in papers.documents
        if document.check_code
    }
    rows = [
        tag("li", tag("span", words.writing.period(first, last)), tag("code", code))
        for first, last, code in sorted(codes, reverse=True)
    ]
    listed = tag("ul", *rows, class_="codes") if rows else tag("p", words("record.no_codes"))
    return tag(
        "section", tag("h2", words("record.codes")), tag("p", words("record.compare")), listed
    )


def _describe_size(words: Words, office: Office, blocks: int) -> str:
    """Return a sentence with the number of blocks and the first settled day."""
    prefix = f"day/{MARKET}/"
    days = [key.removeprefix(prefix) for key in office.entries if key.startswith(prefix)]
    if not days:
        return words("record.blocks", blocks)
    return words("record.since", blocks, words.writing.day(date.fromisoformat(min(days))))
