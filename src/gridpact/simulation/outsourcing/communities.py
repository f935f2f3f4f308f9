"""A slave chain of a simulated job: its nodes package one part of the network, and no other.

Functional nodes encrypt what they know to the security node, which puts it together, encrypts it to
the grid company of the master chain and signs for it.

Source: [SUN23], 3.1.
"""

from __future__ import annotations

from gridpact.core.codec import sha256
from gridpact.core.model import Role
from gridpact.ledger.anchoring.instructions import InstructNodes, NotePackage, NoteShare
from gridpact.ledger.rules.transactions import Kind
from gridpact.simulation.outsourcing.driver import GRID_COMPANY, ChainDriver
from gridpact.simulation.outsourcing.packages import Part, decrypted, encrypted, joined

NODES = 3
"""Functional nodes of a community, where it has so many buses."""
SECURITY = "security"


class Community:
    """One substation with its chain."""

    def __init__(self, name: str, part: Part, driver: ChainDriver) -> None:
        """Take over a chain.

        Args:
            name: of the substation, on both chains.
            part: what its nodes know together.
            driver: of the chain.
        """
        self.name, self._driver = name, driver
        count = min(NODES, len(part.buses))
        self._known = {
            f"node-{number + 1}": part.at(set(part.buses[number::count])) for number in range(count)
        }
        self._instruction = 0

    async def open(self) -> None:
        """Register the substation and its nodes on the chain."""
        nodes = dict.fromkeys((*self._known, SECURITY))
        await self._driver.open({self.name: Role.SUBSTATION, **nodes})

    async def package(self, master: bytes, job: int, public_key: bytes) -> bytes:
        """Follow an index instruction; returns the package that only the grid company can read.

        Args:
            master: genesis hash of the chain that asks.
            job: nonce of the request there.
            public_key: of the grid company.
        """
        driver, keys = self._driver, self._driver.wallet.keys.pair(SECURITY)
        self._instruction = driver.wallet.next_nonce(self.name)
        asked = InstructNodes(master, GRID_COMPANY, job, list(self._known), SECURITY)
        await driver.send([(self.name, Kind.INSTRUCTION, asked)])
        await driver.barrier()
        boxes = {node: encrypted(known, keys[0]) for node, known in self._known.items()}
        await driver.send(
            [(node, Kind.NODE_PART, self._noted(box)) for node, box in boxes.items()],
        )
        await driver.barrier()
        whole = joined([decrypted(box, *keys) for box in boxes.values()])
        box = encrypted(whole, public_key)
        await driver.send([(SECURITY, Kind.CHAIN_PACKAGE, self._noted(box))])
        await driver.barrier()
        return box

    async def receive(self, box: bytes) -> None:
        """Note the community's share of the result."""
        share = NoteShare(self._instruction, sha256(box))
        await self._driver.send([(self.name, Kind.CHAIN_SHARE, share)])

    def _noted(self, box: bytes) -> NotePackage:
        return NotePackage(self.name, self._instruction, sha256(box))
