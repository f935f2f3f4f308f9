"""Anchoring of running child chains on a running parent chain."""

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
"""Polling interval while waiting for a commit proof, in seconds."""


class Anchorers:
    """The substations that anchor the blocks of their child chains."""

    def __init__(self, driver: ChainDriver, ledgers: Mapping[str, Sequence[Path]]) -> None:
        """Read the chains' genesis files; nothing is submitted before `register`.

        Args:
            driver: driver of the parent chain.
            ledgers: for each substation, the ledgers of its chain's validators.
        """
        self.driver, self._ledgers = driver, ledgers
        self._keys = {}
        for name, (ledger, *_) in ledgers.items():
            path = ledger / "genesis.json"
            genesis = genesis_from_json(path.read_bytes(), str(path))
            self._keys[name] = chain_key(genesis_hash(genesis))

    async def register(self) -> None:
        """Register the chains that the parent chain does not know yet."""
        values = await self.driver.values(list(self._keys.values()))
        missing = [name for name, entry in zip(self._keys, values, strict=True) if entry is None]
        await self.driver.send(
            [
                (name, Kind.REGISTER_CHAIN, registration_of(self._ledgers[name][0], 0))
                for name in missing
            ]
        )
        if missing:
            await self.driver.barrier()

    async def anchor(self, *, whole: bool = False) -> dict[str, int]:
        """Anchor the chains' committed blocks, and return the latest anchored heights.

        Args:
            whole: wait until the latest blocks can be anchored too.
        """
        heights = {}
        values = await self.driver.values(list(self._keys.values()))
        for (name, ledgers), entry in zip(self._ledgers.items(), values, strict=True):
            if not isinstance(entry, SlaveChain):
                raise InvariantError(
                    f"the child chain of {name} is not registered on the parent chain"
                )
            heights[name] = entry.height
            if whole:
                await until_proved(ledgers[0])
            for ledger in ledgers:
                if height := await self._anchor_from(ledger, name, entry):
                    heights[name] = height
                    break
        return heights

    async def _anchor_from(self, ledger: Path, name: str, held: SlaveChain) -> int:
        """Anchor the blocks that one validator can prove; return the height, or 0 if none."""
        with closing(LedgerStore.open(ledger, writable=False)) as store:
            try:
                anchors = next_anchors(store, held)
            # This validator synced blocks from a peer's ledger, without their proofs.
            except InputError:
                return 0
        await self.driver.send([(name, Kind.ANCHOR, *anchor) for anchor in anchors])
        return anchors[-1][0].height if anchors else 0


async def until_proved(ledger: Path) -> None:
    """Wait until the ledger's latest block has a commit proof, if its engine provides them."""
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        while True:
            if not store.is_unproved():
                return
            await asyncio.sleep(PROVED_S)
