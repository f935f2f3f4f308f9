"""A child chain of a simulated job, whose nodes package only their own part of the network.

The functional nodes encrypt their data to the security node. That node merges the data, encrypts
the result to the grid operator on the parent chain, and signs for it.

Source: [SUN23], 3.1.
"""

from gridpact.core.codec import sha256
from gridpact.core.model import Role
from gridpact.ledger.anchoring.instructions import InstructNodes, NotePackage, NoteShare
from gridpact.ledger.rules.transactions import Kind
from gridpact.simulation.outsourcing.driver import GRID_COMPANY, ChainDriver
from gridpact.simulation.outsourcing.packages import Part, decrypt_part, encrypt_part, join_parts

NODES = 3
"""Number of functional nodes in a community, unless it has fewer buses."""
SECURITY = "security"


class Community:
    """One substation with its chain."""

    def __init__(self, name: str, part: Part, driver: ChainDriver) -> None:
        """Divide the community's part of the network among its functional nodes.

        Args:
            name: name of the substation on both chains.
            part: the network data that its nodes hold together.
            driver: driver of the child chain.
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
        """Collect the nodes' network data, and return it as a package encrypted to the operator.

        Args:
            master: genesis hash of the requesting chain.
            job: nonce of the request on that chain.
            public_key: the grid operator's public key.
        """
        driver, keys = self._driver, self._driver.wallet.keys.pair(SECURITY)
        self._instruction = driver.wallet.next_nonce(self.name)
        instruction = InstructNodes(master, GRID_COMPANY, job, list(self._known), SECURITY)
        await driver.send([(self.name, Kind.INSTRUCTION, instruction)])
        await driver.barrier()
        boxes = {node: encrypt_part(node_part, keys[0]) for node, node_part in self._known.items()}
        await driver.send(
            [(node, Kind.NODE_PART, self._build_note(box)) for node, box in boxes.items()],
        )
        await driver.barrier()
        merged = join_parts([decrypt_part(box, *keys) for box in boxes.values()])
        box = encrypt_part(merged, public_key)
        await driver.send([(SECURITY, Kind.CHAIN_PACKAGE, self._build_note(box))])
        await driver.barrier()
        return box

    async def receive(self, box: bytes) -> None:
        """Record on the child chain the hash of the carbon rates that the substation received."""
        share = NoteShare(self._instruction, sha256(box))
        await self._driver.send([(self.name, Kind.CHAIN_SHARE, share)])

    def _build_note(self, box: bytes) -> NotePackage:
        return NotePackage(self.name, self._instruction, sha256(box))
