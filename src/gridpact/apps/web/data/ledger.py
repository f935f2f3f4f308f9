"""A validator's folder as pages read it, while the validator runs in another process."""

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from litestar.exceptions import ServiceUnavailableException

from gridpact.apps.web.data.description import Market
from gridpact.apps.web.data.engine import TimelyEngine
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.node.devnet import LEDGER
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import StoreView, read_ledger

if TYPE_CHECKING:
    from collections.abc import AsyncIterator
    from contextlib import AbstractContextManager
    from pathlib import Path

    from litestar import Litestar


class LedgerSource:
    """Reads a validator's ledger and submits transactions through its socket."""

    def __init__(self, home: Path, name: str = "") -> None:
        """Load the genesis configuration.

        Args:
            home: folder of a validator, or of a trading community whose node offers its socket.
            name: name of the market; by default, that of the chain.

        Raises:
            InputError: the validator has no ledger yet.
        """
        self.home = home
        with self.read() as view:
            self.genesis = view.genesis
        self.name = name or self.genesis.chain
        self._engine: TimelyEngine | None = None

    def read(self) -> AbstractContextManager[StoreView]:
        """Open a snapshot of the ledger."""
        return read_ledger(self.home / LEDGER)

    @property
    def engine(self) -> TimelyEngine:
        """The validator's engine, as long as pages are served."""
        if self._engine is None:
            raise ServiceUnavailableException
        return self._engine

    def describe(self) -> Market:
        """Return the market parameters that a client needs for signing."""
        market, rehearsal = self.genesis.markets[0], self.genesis.rehearsal
        with self.read() as view:
            now_s = read_market_time_s(view)
            history = view.value(terms_key(market.market))
        start_s = history.terms[0].start_s if isinstance(history, TermsHistory) else None
        return Market(
            name=self.name,
            market=market.market,
            genesis=genesis_hash(self.genesis).hex(),
            currency=self.genesis.currency,
            slot_length_s=market.slot_length_s,
            now_s=now_s,
            speed=1 if rehearsal is None else rehearsal.speed,
            mechanism=market.mechanism,
            start_s=start_s,
        )

    @asynccontextmanager
    async def running(self, _: Litestar) -> AsyncIterator[None]:
        """Keep a client of the validator open while the server runs."""
        self._engine = TimelyEngine(self.home, genesis_hash(self.genesis))
        try:
            yield
        finally:
            await self._engine.close()
