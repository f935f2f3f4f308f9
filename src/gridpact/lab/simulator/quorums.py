"""Quorum intersection check between election quorums and commit quorums.

Quorums are stored as bit masks. The election quorum of a term must intersect every commit quorum of
an earlier term, in the same or an adjacent configuration. More distant configurations are linked
through those between them.
"""

from collections.abc import Iterable, Sequence

from gridpact.lab.simulator.host import Violation


class QuorumChecker:
    """Records all quorums of a run and checks that they intersect."""

    def __init__(self, names: Sequence[str]) -> None:
        self._bit = {name: 1 << index for index, name in enumerate(dict.fromkeys(names))}
        self._decided: dict[int, dict[int, int]] = {}
        """Earliest term of each commit quorum, per configuration number."""
        self._elected: dict[int, dict[int, int]] = {}
        """Latest term of each election quorum, per configuration number."""

    def record_election(self, number: int, term: int, voters: Iterable[str]) -> None:
        """Record the voters that elected a leader in configuration `number`.

        Raises:
            Violation: an earlier commit quorum is disjoint from them.
        """
        mask = self._mask(voters)
        terms = self._elected.setdefault(number, {})
        terms[mask] = max(term, terms.get(mask, 0))
        for other in (number - 1, number, number + 1):
            for decided, since in self._decided.get(other, {}).items():
                if since < term and not decided & mask:
                    raise Violation("quorums meet", self._describe(decided, since, mask, term))

    def record_commit(self, number: int, term: int, holders: Iterable[str]) -> None:
        """Record the replicas that hold a commit of `term` in configuration `number`.

        Raises:
            Violation: a later election quorum is disjoint from them.
        """
        mask = self._mask(holders)
        terms = self._decided.setdefault(number, {})
        since = terms.get(mask)
        if since is not None and since <= term:
            return
        terms[mask] = term
        for other in (number - 1, number, number + 1):
            for elected, until in self._elected.get(other, {}).items():
                if until > term and not elected & mask:
                    raise Violation("quorums meet", self._describe(mask, term, elected, until))

    def _mask(self, names: Iterable[str]) -> int:
        mask = 0
        for name in names:
            mask |= self._bit[name]
        return mask

    def _describe(self, decided: int, since: int, elected: int, term: int) -> str:
        sets = [
            "".join(n + " " for n, bit in self._bit.items() if bit & m).strip()
            for m in (decided, elected)
        ]
        return (
            f"the commit quorum {{{sets[0]}}} of term {since} does not intersect "
            f"the election quorum {{{sets[1]}}} of term {term}"
        )
