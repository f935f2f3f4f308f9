"""A validator's gauges, which the alert rules in `data/alerts.yml` use."""

import asyncio
import shutil
import statistics
import time
from collections.abc import Collection, Mapping

from gridpact.ledger.governance.types import ChangeProposal, list_proposals
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.seats import get_seats
from gridpact.node.engine import clock
from gridpact.node.engine.local import LocalEngine
from gridpact.node.health.metrics import Labels
from gridpact.node.p2p import Counts as LinkCounts
from gridpact.node.p2p.status import ReceivedStatus

Gauges = dict[tuple[str, Labels], float]
SAMPLE_S = 10.0


class StallTimer:
    """Measures for how long one request has waited without any new block."""

    def __init__(self, engine: LocalEngine) -> None:
        self.stalled_s = 0
        self._engine, self._since_s = engine, 0.0
        self._last: tuple[bytes | int | None, int] = (None, 0)

    def sample(self, now_s: float) -> None:
        """Look at the engine, on its event loop."""
        request = self._engine.find_oldest_request()
        current = request, self._engine.application.height
        if request is None or current != self._last:
            self._last, self._since_s = current, now_s
        self.stalled_s = int(now_s - self._since_s)

    async def run(self) -> None:
        """Take samples until cancelled."""
        while True:
            await asyncio.sleep(SAMPLE_S)
            self.sample(time.monotonic())


def compute_blocks_behind(height: int, statuses: Collection[ReceivedStatus]) -> int:
    """Return how far the peers' median height is ahead; no single peer's claim decides it."""
    heights = [received.status.height for received in statuses]
    return max(0, statistics.median_low(heights or [0]) - height)


def compute_clock_offset_s(statuses: Collection[ReceivedStatus]) -> float:
    """Return by how much this clock is ahead (+) of the peers' median clock; 0 without peers."""
    now_s = clock.read_wall_s()
    offsets_s = sorted(now_s - received.read_clock_s() for received in statuses) or [0.0]
    # Use the median that is closer to zero, so that one wrong clock of two raises no alert.
    return min(statistics.median_low(offsets_s), statistics.median_high(offsets_s), key=abs)


def read_peer_gauges(
    height: int, links: LinkCounts, statuses: Mapping[str, ReceivedStatus]
) -> Gauges:
    """Return gauges of each peer's connection, and of this node's block lag and clock offset."""
    reached = links.reached
    current = [received for peer, received in statuses.items() if peer in reached]
    gauges: Gauges = {
        ("peer_connected", (("peer", peer),)): peer in reached
        for peer in {*reached, *list(links.missing)}
    }
    for peer in reached & statuses.keys():
        gauges["peer_silent", (("peer", peer),)] = statuses[peer].status.is_silent
    gauges["blocks_behind", ()] = compute_blocks_behind(height, current)
    gauges["clock_offset_seconds", ()] = compute_clock_offset_s(current)
    return gauges


def read_ledger_gauges(name: str, engine: LocalEngine) -> Gauges:
    """Return the free disk space, and the open proposals that need this validator's attention."""
    application = engine.application
    state, now_s = Draft(application.state, application.phase), engine.read_time_s()
    proposals = [proposal for proposal in list_proposals(state) if proposal.is_open(now_s)]
    has_vote = name in get_seats(application.genesis, state).list_active()

    def awaits_vote(proposal: ChangeProposal) -> bool:
        return has_vote and name not in (*proposal.approvals, *proposal.rejections)

    return {
        ("disk_free_bytes", ()): shutil.disk_usage(engine.store.folder).free,
        ("proposals_awaiting_vote", ()): sum(map(awaits_vote, proposals)),
        ("rules_supported", ()): RULES_VERSION,
        ("rules_proposed", ()): max((p.request.changes.rules for p in proposals), default=0),
    }
