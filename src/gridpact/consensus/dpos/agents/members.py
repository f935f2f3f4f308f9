"""The committee that the agents elect, and the supervisors within it."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import msgspec

from gridpact.consensus.dpos.agents.credit import Merit, sort_by_right, wins
from gridpact.consensus.dpos.agents.messages import Round, Word
from gridpact.consensus.dpos.hardened.queue import Proposers, Queue
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.reconfiguration import Change

Words = Sequence[tuple[str, Word, bytes]]
"""Triples of (sender, turn report, signature), sorted by sender."""
read_round = msgspec.msgpack.Decoder(Round).decode


def round_bytes(notes: Round) -> bytes:
    """Encode the election state."""
    # Without accuracy the field is omitted, so that earlier releases derive the same block.
    return msgspec.msgpack.encode(notes if notes.accuracy else msgspec.structs.astuple(notes)[:-1])


class ElectedCommittee(Proposers):
    """The elected committee. Initially it consists of the first validators by name.

    It tolerates as many Byzantine faults as the full validator set, so fewer than a third of it are
    Byzantine whatever the election result.
    """

    def __init__(self, weights: Mapping[str, int], notes: Round | None = None) -> None:
        if notes is None:
            names = sorted(weights)
            weights = dict.fromkeys(names[: group_size(len(names))], 1)
            merits = [(name, Merit()) for name in names]
            notes = Round(Queue(sorted(weights), []), merits, bytes(32), "", [])
        super().__init__(weights, notes.queue)
        self.seed, self.merits, self.accuracy = notes.seed, dict(notes.merits), notes.accuracy
        self.reserve = tuple(sorted(self.merits.keys() - self.weights.keys()))
        f = self.max_faults(len(self.names))
        self.supervisors = self.rank(self.names)[: 2 * f + 1]
        """Source: the members with the highest right. Ours: 2f + 1, so that most are correct."""

    def after(self, weights: Mapping[str, int], notes: bytes) -> Members:
        """Return the committee, merits and seed that result from a `Change`."""
        return type(self)(weights, read_round(notes))

    def reseat(self, seats: Iterable[str], view: int) -> Change:
        """Return the change to other seats. Members stay, and vacancies go to the highest right."""
        merits = {name: self.merits.get(name, Merit()) for name in seats}
        by_right = sort_by_right(merits, merits, self.seed, self.accuracy)
        members_first = sorted(by_right, key=lambda name: name not in self.weights)
        names = sorted(members_first[: group_size(len(merits))])
        queue = self.next_queue(view, names, [])
        notes = Round(queue, sorted(merits.items()), self.seed, "", [], self.accuracy)
        return Change([(name, 1) for name in names], round_bytes(notes))

    def rank(self, names: Iterable[str]) -> list[str]:
        """Sort validators by descending supervisor right."""
        return sort_by_right(names, self.merits, self.seed, self.accuracy)

    def absent(self, words: Words) -> set[str]:
        """Return the members that a majority of the supervisors reported absent."""
        missed = Counter(
            name for sender, word, _ in words if sender in self.supervisors for name in word.absent
        )
        return {name for name, count in missed.items() if 2 * count > len(self.supervisors)}

    def elect(self, words: Words) -> list[str]:
        """Return the next committee, sorted by name: the validators with the most agent votes.

        Ties go to the higher right. If all agents could be Byzantine, the current committee stays.
        """
        agents = [
            word
            for name, word, _ in words
            if word.nonce is not None and wins(self.seed, name, word.nonce, self.merits)
        ]
        # More than f agents include a correct one, so Byzantine validators never vote alone.
        if len(agents) <= self.max_faults(len(self.merits)):
            return list(self.names)
        votes = Counter(name for word in agents for name in set(word.named))
        by_right = self.rank(self.merits)
        # The sort is stable, so equal vote counts keep the order of supervisor right.
        best = sorted(by_right, key=lambda name: -votes[name])
        return sorted(best[: group_size(len(best))])
