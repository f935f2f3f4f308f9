"""Anchor running slave chains on a running master chain."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path

from gridpact.core.errors import InputError, InvariantError
from gridpact.ledger.anchoring.transactions import chain_key
from gridpact.ledger.anchoring.types import SlaveChain
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore
from gridpact.node.verification.anchoring import next_anchors
from gridpact.simulation.outsourcing.driver import ChainDriver
from gridpact.simulation.outsourcing.parent_chain import registration_of

PROVED_S = 0.1
"""Between two looks at a ledger."""


class Anchorers:
    """A substation for each slave chain, which anchors its blocks."""

    def __init__(self, driver: ChainDriver, ledgers: Mapping[str, Sequence[Path]]) -> None:
        """Take over chains; `register` is the first to send.

        Args:
            driver: of the master chain.
            ledgers: by substation, those of the validators of its chain.
        """
        self.driver, self._ledgers = driver, ledgers
        self._keys = {}
        for name, (ledger, *_) in ledgers.items():
            path = ledger / "genesis.json"
            genesis = genesis_from_json(path.read_bytes(), str(path))
            self._keys[name] = chain_key(genesis_hash(genesis))

    async def register(self) -> None:
        """Register the chains that the master chain does not know."""
        values = await self.driver.values(list(self._keys.values()))
        missing = [name for name, held in zip(self._keys, values, strict=True) if held is None]
        await self.driver.send(
            [
                (name, Kind.REGISTER_CHAIN, registration_of(self._ledgers[name][0], 0))
                for name in missing
            ]
        )
        if missing:
            await self.driver.barrier()

    async def anchor(self, *, whole: bool = False) -> dict[str, int]:
        """Anchor what the chains have decided; returns the last anchored heights.

        Args:
            whole: wait until their last blocks can be anchored too.
        """
        heights = {}
        values = await self.driver.values(list(self._keys.values()))
        for (name, ledgers), held in zip(self._ledgers.items(), values, strict=True):
            if not isinstance(held, SlaveChain):
                raise InvariantError(f"{name} is not registered")
            heights[name] = held.height
            if whole:
                await until_proved(ledgers[0])
            for ledger in ledgers:
                if sent := await self._anchor_from(ledger, name, held):
                    heights[name] = sent
                    break
        return heights

    async def _anchor_from(self, ledger: Path, name: str, held: SlaveChain) -> int:
        """Anchor what one validator can prove; 0 when that is nothing new."""
        with closing(LedgerStore.open(ledger, writable=False)) as store:
            try:
                found = next_anchors(store, held)
            except InputError:  # it got blocks from another one's ledger, without their proofs
                return 0
        await self.driver.send([(name, Kind.ANCHOR, *one) for one in found])
        return found[-1][0].height if found else 0


async def until_proved(ledger: Path) -> None:
    """Wait for the block that proves the last one, where the engine proves decisions."""
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        while True:
            if not store.is_unproved():
                return
            await asyncio.sleep(PROVED_S)
