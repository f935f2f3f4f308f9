"""Equivocation of a real validator process, which starts when a file appears in its folder."""

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.messages import Prepare, digest_of
from gridpact.lab.simulator.byzantine import ByzantineReplica, equivocate
from gridpact.node.membership.layout import SIGNER
from gridpact.node.signer.keyfile import key_path, unlock

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from gridpact.consensus.protocol import Origin
    from gridpact.consensus.state_machine import Send, Signer, Verifier

EQUIVOCATES = "equivocates"
"""Name of an empty file in the validator's folder."""


def prepare_equivocation(home: Path) -> None:
    """Make this process's `score-dpos` replica vote for two blocks while `EQUIVOCATES` exists."""
    build_honest = SCORE.replica

    def build_replica(origin: Origin, signer: Signer, verifier: Verifier) -> ByzantineReplica:
        # The signer process rejects a second vote, so this takes the key from its file.
        key, grammar = unlock(key_path(home / SIGNER, 1)), SCORE.promises.grammar
        framing: Framing[Any] = Framing(origin.chain, origin.name, grammar, key, verifier)
        vote_again = equivocate(framing, grammar, origin.contacts, _vote_for_other_block)

        def add_second_vote(send: Send) -> Iterable[Send]:
            return (send, *vote_again(send)) if (home / EQUIVOCATES).exists() else (send,)

        return ByzantineReplica(build_honest(origin, signer, verifier), add_second_vote)

    SCORE.replica = build_replica  # type: ignore[method-assign,assignment]


def _vote_for_other_block(message: object) -> Prepare | None:
    if not isinstance(message, Prepare):
        return None
    return replace(message, digest=digest_of(message.digest))
