"""The latest blocks that have something to tell, with their signers."""

from datetime import datetime
from itertools import groupby, islice
from typing import TYPE_CHECKING, NamedTuple

from gridpact.apps.web.data.validators import read_signers
from gridpact.apps.web.network.contents import CACHED_BLOCKS
from gridpact.apps.web.network.topics import Subject, Topic, describe_topic, read_topic
from gridpact.ledger.kernel.blocks import Record, record_hash

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.apps.web.framework.request_context import RequestContext
    from gridpact.core.text.translation import Message
    from gridpact.node.storage.store import LedgerStore
    from gridpact.operations.view import StoreView

SHOWN_BLOCKS = 5
SEARCHED_BLOCKS_MAX, SEARCHED_TRANSACTIONS_MAX = 200, 20_000
"""Limits of the search for informative blocks, which any visitor can start."""

_topics: dict[tuple[bytes, bool], Topic] = {}
"""Cache of topics by block hash and privacy rule, since the page refreshes every few seconds."""


class BlockStory(NamedTuple):
    """A block in words."""

    height: int
    time: datetime | None
    """Header time; None in simulations, whose blocks have none."""
    text: Message
    signers: frozenset[str]
    """The validators whose signatures this copy stores; empty if it stores none."""


def list_stories(
    view: StoreView, context: RequestContext, *, shows_everything: bool
) -> list[BlockStory]:
    """Return the latest informative blocks, the newest first."""

    def read(record: Record) -> tuple[Record, Topic]:
        key = record_hash(record), shows_everything
        if (topic := _topics.get(key)) is None:
            if len(_topics) >= CACHED_BLOCKS:
                _topics.clear()
            topic = read_topic(view, record.height, shows_everything=shows_everything)
            _topics[key] = topic
        return record, topic

    blocks = map(read, _read_filled_records(view.store))
    notable = (block for block in blocks if block[1].subject < Subject.ROUTINE)
    # A slot's orders trickle in over many blocks, for which the fullest one stands.
    runs = groupby(notable, key=lambda block: block[1]._replace(transactions=0))
    chosen = (max(run, key=lambda block: block[0].transactions) for _, run in runs)
    return [
        BlockStory(
            record.height,
            datetime.fromtimestamp(record.time_s, context.now.tzinfo) if record.time_s else None,
            describe_topic(topic, context),
            read_signers(view.store, record.height),
        )
        for record, topic in islice(chosen, SHOWN_BLOCKS)
    ]


def _read_filled_records(store: LedgerStore) -> Iterator[Record]:
    """Yield the records of the latest blocks that have transactions, the newest first."""
    last, transactions = (store.last_filled() or (0,))[0], 0
    first = base.first if (base := store.base()) else 1
    for height in range(last, max(first - 1, last - SEARCHED_BLOCKS_MAX), -1):
        if transactions > SEARCHED_TRANSACTIONS_MAX or store.record_bytes(height) is None:
            return
        if (record := store.record(height)).transactions:
            transactions += record.transactions
            yield record
