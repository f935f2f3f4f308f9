"""A Byzantine guard that misreports the other validators' signatures."""

from msgspec.structs import replace

from gridpact.consensus.frames import build_signed_bytes
from gridpact.consensus.pbft.messages import Commit
from gridpact.consensus.raft.messages import VoteReply
from gridpact.lab.simulator.schedule import CHAIN
from gridpact.node.guard.messages import Accuse, Answer, encode_message
from gridpact.node.guard.state_machine import Guard
from gridpact.node.signer.statements import Statement

_FAR = 10**6
"""A view or term that no run reaches."""


class ByzantineGuard(Guard):
    """A Byzantine guard that answers a peer with forged statements, and accuses it falsely."""

    def _answer(self, peer: str, now_ms: int) -> None:
        instance = self._copies.get_instance(peer)
        if instance is None:
            return
        genuine = self.witness.list_latest(peer)
        signature = genuine[0].signature if genuine else bytes(64)
        votes = [
            *((self.name, Commit(_FAR, _FAR, bytes([n]) * 32, b"block")) for n in range(2)),
            *((receiver, VoteReply(_FAR, granted=True, trial=False)) for receiver in "ab"),
        ]
        forged = [
            Statement(
                peer, build_signed_bytes(CHAIN, peer, receiver, encode_message(vote)), signature
            )
            for receiver, vote in votes
        ]
        borrowed = [replace(known, signer=peer) for known in self.witness.list_stored()[:2]]
        borrowed = [known for known in borrowed if known not in genuine]
        self._send(peer, Answer(instance, forged + borrowed, sees_copy=True))
        self._broadcast(Accuse(*forged[:2]))
        self._broadcast(Accuse(*forged[2:]))
        if genuine:
            self._broadcast(Accuse(genuine[0], genuine[-1]))
