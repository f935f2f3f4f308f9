"""Notices that a running validator cannot vote, logs why, and tells its peers.

Only monitoring uses the result. Consensus never reads it, so a false report changes no block.
"""

import asyncio
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.terms import StateReader
from gridpact.node.engine.local import LocalEngine
from gridpact.node.guard.report import SigningReport
from gridpact.node.health.gauges import SAMPLE_S, compute_blocks_behind
from gridpact.node.p2p import Counts
from gridpact.node.p2p.status import StatusExchange
from gridpact.node.signer.folder import list_keys, read_settings

BEHIND_AFTER_S = 30
"""Time without a new block after which a validator that is behind its peers is stuck."""
QUICK_SAMPLE_S = 1.0
_RETIRED_KEY = (
    "cannot vote: its signing key was replaced, and this folder is a copy from before that. Put "
    "the newer signer/ back, or replace the validator; see `gridpact manual runbook`"
)
_BEHIND = (
    "cannot vote: it stays behind its peers and receives no blocks; run `gridpact validator doctor`"
)

_log = get_logger(__name__)


def has_retired_key(signer_folder: Path, genesis: Genesis, state: StateReader) -> bool:
    """Return whether a signer's key is retired and its folder lacks the seat's current one.

    A missing key alone proves nothing: a validator that replays old blocks has erased their keys.

    Raises:
        GridpactError: the signer's settings cannot be read.
    """
    if not (retired := {entry.key for entry in list_retired_keys(state)}):
        return False
    settings, keys = read_settings(signer_folder), list_keys(signer_folder)
    return keys.get(settings.key) in retired and any(
        seat.name == settings.name and seat.consensus_key not in keys.values()
        for seat in get_seats(genesis, state).active
    )


class VotingMonitor:
    """Samples whether a validator can vote, on the engine's event loop."""

    def __init__(
        self,
        name: str,
        engine: LocalEngine,
        report_signing: Callable[[], SigningReport],
        get_peers: Callable[[], tuple[Counts, StatusExchange]],
    ) -> None:
        self.problem = ""
        """Why it cannot vote although its guard may allow it; empty if nothing is wrong."""
        self.is_behind = False
        """Whether it has been behind its peers for `BEHIND_AFTER_S` without a new block."""
        self._name, self._engine = name, engine
        self._report_signing, self._get_peers = report_signing, get_peers
        self._lag: tuple[int, float] | None = None
        """The height at which it is behind, and since when."""

    def list_non_voters(self) -> list[str]:
        """Return the validators that report being unable to vote, of this one and its peers."""
        links, statuses = self._get_peers()
        reports = statuses.peers
        names = [name for name in links.reached & reports.keys() if reports[name].status.is_silent]
        return sorted([*names, self._name] if statuses.is_silent else names)

    def sample(self, signer_folder: Path, now_s: float) -> None:
        """Update `problem`, and tell the peers of a change."""
        application, (links, statuses) = self._engine.application, self._get_peers()
        current = [report for peer, report in statuses.peers.items() if peer in links.reached]
        if not compute_blocks_behind(application.height, current):
            self._lag = None
        elif self._lag is None or self._lag[0] != application.height:
            self._lag = application.height, now_s
        self.is_behind = self._lag is not None and now_s - self._lag[1] >= BEHIND_AFTER_S
        problem = _BEHIND if self.is_behind else ""
        with suppress(GridpactError):  # the condition `unreadable` reports it
            state = application.state.draft(application.phase)
            if has_retired_key(signer_folder, application.genesis, state):
                problem = _RETIRED_KEY
        if problem and problem != self.problem:
            _log.error("validator cannot vote", reason=problem, height=application.height)
        elif self.problem and not problem:
            _log.info("validator has caught up", height=application.height)
        self.problem, signing = problem, self._report_signing()
        # The wait for answers ends as soon as a quorum is connected, so it never costs a quorum.
        is_silenced = bool(signing.silence) and not signing.is_asking
        statuses.report_silence(is_silent=is_silenced or bool(problem))

    async def run(self, signer_folder: Path) -> None:
        """Take samples until cancelled: often after a start or a problem, and otherwise rarely."""
        delay_s = QUICK_SAMPLE_S
        while True:
            self.sample(signer_folder, time.monotonic())
            if self._lag is not None or self._report_signing().silence:
                delay_s = QUICK_SAMPLE_S
            await asyncio.sleep(delay_s)
            delay_s = min(1.5 * delay_s, SAMPLE_S)
