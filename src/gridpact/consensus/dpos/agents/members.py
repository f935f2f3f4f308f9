"""The members that agents have elected to decide; some of them supervise the others."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

import msgspec

from gridpact.consensus.dpos.agents.credit import Merit, ranked, wins
from gridpact.consensus.dpos.agents.messages import Round, Word
from gridpact.consensus.dpos.hardened.queue import Proposers, Queue
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members

Words = Sequence[tuple[str, Word, bytes]]
"""(sender, its word, its signature), by name."""
round_bytes = msgspec.msgpack.Encoder().encode
read_round = msgspec.msgpack.Decoder(Round).decode


class Elected(Proposers):
    """See `Proposers`; of more validators than are needed the first ones by name begin.

    The group tolerates as many liars as there may be among all validators. So less than a third of
    it lies, whatever agents elect.
    """

    def __init__(self, weights: Mapping[str, int], held: Round | None = None) -> None:
        if held is None:
            names = sorted(weights)
            weights = dict.fromkeys(names[: group_size(len(names))], 1)
            merits = [(name, Merit()) for name in names]
            held = Round(Queue(sorted(weights), []), merits, bytes(32), "", [])
        super().__init__(weights, held.queue)
        self.seed, self.merits = held.seed, dict(held.merits)
        f = self.liars(len(self.names))
        self.supervisors = ranked(self.names, self.merits, self.seed)[: 2 * f + 1]
        """Source: those with the highest right. Ours: so many that most of them are honest."""

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """See `Members.after`."""
        return type(self)(weights, read_round(notes))

    def absent(self, words: Words) -> set[str]:
        """Return the members that most supervisors have missed in the last turn."""
        missed = Counter(
            name for sender, word, _ in words if sender in self.supervisors for name in word.absent
        )
        return {name for name, count in missed.items() if 2 * count > len(self.supervisors)}

    def elect(self, words: Words) -> list[str]:
        """Return the next members, by name: those with most votes of agents.

        Of equal votes the higher right counts. The present ones go on where all agents might lie.
        """
        agents = [
            word
            for name, word, _ in words
            if word.nonce is not None and wins(self.seed, name, word.nonce, self.merits)
        ]
        if len(agents) <= self.liars(len(self.merits)):
            return list(self.names)
        votes = Counter(name for word in agents for name in set(word.named))
        by_right = ranked(self.merits, self.merits, self.seed)
        best = sorted(by_right, key=lambda name: -votes[name])
        return sorted(best[: group_size(len(best))])
