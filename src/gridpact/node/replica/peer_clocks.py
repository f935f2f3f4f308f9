"""Comparison of the validators' clocks on a ledger whose header times close gates.

Raft followers do not validate blocks, so the leader itself must check that a majority shares its
time. On the other engines the comparison only feeds the health report.
"""

import statistics

from gridpact.consensus.quorum import majority
from gridpact.node.engine import clock
from gridpact.node.p2p.status import StatusExchange

Voters = tuple[tuple[str, int], ...]
"""Pairs of name and voting weight."""


class PeerClocks:
    """The latest clock reading of each peer."""

    def __init__(self, name: str, statuses: StatusExchange) -> None:
        self._name, self.statuses = name, statuses

    def list_trusted(self, voters: Voters) -> list[str]:
        """Return the voters whose clocks agree with those of a majority."""
        clocks_s = self._read_clocks_s(voters)
        weights = dict(voters)

        def count_agreeing(clock_s: float) -> int:
            return sum(
                weights[name]
                for name, other_s in clocks_s.items()
                if abs(other_s - clock_s) <= clock.CLOCK_TOLERANCE_S
            )

        total = sum(weights.values())
        return [name for name, own_s in clocks_s.items() if majority(count_agreeing(own_s), total)]

    def describe_problem(self, voters: Voters) -> str:
        """Return a warning if the local clock disagrees with the voters', otherwise ""."""
        others_s = [s for name, s in self._read_clocks_s(voters).items() if name != self._name]
        if not others_s or self._name in self.list_trusted(voters):
            return ""
        offset_s = clock.read_wall_s() - statistics.median_low(others_s)
        return clock.describe_offset(offset_s) if abs(offset_s) > clock.CLOCK_TOLERANCE_S else ""

    def _read_clocks_s(self, voters: Voters) -> dict[str, float]:
        clocks_s = {peer: status.read_clock_s() for peer, status in self.statuses.peers.items()}
        clocks_s[self._name] = clock.read_wall_s()
        return {name: clocks_s[name] for name, _ in voters if name in clocks_s}
