"""The office's key in a running validator, which follows a takeover and a change of the key."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from gridpact.community.agents import office_agents
from gridpact.community.office import KEY
from gridpact.core.errors import InputError
from gridpact.core.log import get_logger
from gridpact.node.signer.keyfile import SigningKey, public_key, unlock_with
from gridpact.operations.duty import Assignment
from gridpact.operations.view import LedgerView

_log = get_logger(__name__)


class NodeKey:
    """The unlocked key of a folder's office, and the members' agents that depend on it."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        self._folder, self._key = folder, key
        self._tried = key and key.public
        self._agents = key and office_agents(folder, key)

    def refresh(self) -> SigningKey | None:
        """Return the key. A new file is tried once, with the passphrase in the environment."""
        path = self._folder / KEY
        if path.is_file() and (public := public_key(path)) != self._tried:
            self._tried = public
            try:
                self._key = unlock_with(path)
                self._agents = office_agents(self._folder, self._key)
            except InputError:
                _log.warning("the office has a new key; restart the node with its passphrase")
        return self._key

    def list_agents(self, view: LedgerView) -> Sequence[Assignment]:
        """Return the agents of the members whose keys the office holds."""
        return () if self._agents is None else self._agents(view)
