"""The office's key in a running node, which follows a takeover and a change of the key."""

from collections.abc import Sequence
from functools import lru_cache, partial
from pathlib import Path

from gridpact.community.actions.backups.running_key import NODE, RunningKey
from gridpact.community.actions.trading.roster import office_agents
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.duty import Assignment
from gridpact.operations.view import LedgerView


class NodeKey(RunningKey):
    """The unlocked key of a folder's office, and the members' agents that depend on it."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        super().__init__(folder, key)
        self._open_agents = lru_cache(maxsize=1)(partial(office_agents, folder))
        self.follow(NODE)

    def forget_agents(self) -> None:
        """Drop the agents, which belong to one chain and its market."""
        self._open_agents.cache_clear()

    def list_agents(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the agents of the members whose keys the office holds."""
        key = self.refresh()
        return () if key is None or view.is_moving else self._open_agents(key)(view)
