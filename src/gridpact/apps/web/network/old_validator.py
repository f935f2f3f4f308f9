"""Audit page of a validator, with a link to the block hash that auditors compare."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.apps.web.network.audit import ToCheck, record_pages
from gridpact.core.text.markup import tag

if TYPE_CHECKING:
    from gridpact.apps.web.data.ledger import LedgerSource
    from gridpact.apps.web.site import Part
    from gridpact.apps.web.words import Words


def auditor_pages(source: LedgerSource) -> Part:
    """Create the audit page."""

    async def describe(words: Words, blocks: int) -> ToCheck:
        compare = tag(
            "section",
            tag("h2", words("block.title")),
            tag("p", words("block.compare")),
            tag("p", tag("a", words("block.link"), href="/#block")),
        )
        return ToCheck(compare, words("record.blocks", blocks), zone=None)

    return record_pages(source.home, describe)
