"""A CometBFT validator's ledger with the files beside it: payloads, heights and snapshots."""

import shutil
from collections.abc import Collection
from pathlib import Path

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.log import get_logger
from gridpact.core.model import Verdict
from gridpact.ledger.accounts.erasures import is_about_erased
from gridpact.ledger.kernel.blocks import validators_id
from gridpact.ledger.rules.seat_keys import list_retired_keys
from gridpact.ledger.rules.seats import Seats, get_seats
from gridpact.node.cometbft.payloads import Payloads
from gridpact.node.cometbft.snapshots import Snapshots
from gridpact.node.engine.identity import COMETBFT, require_engine
from gridpact.node.engine.local import LiveLedger
from gridpact.node.storage.store import LedgerStore

PAYLOADS = "payloads.sqlite"
SNAPSHOTS = "snapshots"
"""Names of the payload store and the snapshot folder, beside the ledger folder."""

_log = get_logger(__name__)


class CometbftLedger(LiveLedger):
    """A ledger that knows CometBFT's height, which also counts empty blocks."""

    def __init__(self, store: LedgerStore, snapshots_every: int, blocks_kept: int) -> None:
        """Open the payloads and snapshots beside a ledger.

        Args:
            store: a ledger that is empty or was created by this engine.
            snapshots_every: the number of ledger blocks between snapshots; 0 disables them.
            blocks_kept: the number of its latest blocks that CometBFT retains; 0 retains all.
        """
        beside = store.folder.parent
        self.payloads = Payloads(beside / PAYLOADS)
        self.snapshots = Snapshots(beside / SNAPSHOTS, snapshots_every, self._adopt_snapshot)
        self._blocks_kept = blocks_kept
        self.height = 0
        """CometBFT's height."""
        self._changed_at = 0
        """CometBFT height of the last ledger block if it changed weights or keys, else 0."""
        super().__init__(store, COMETBFT)

    def close(self) -> None:
        """Close all files."""
        self.snapshots.abandon_restore()
        self.payloads.close()
        self.store.close()

    @property
    def is_in_transition(self) -> bool:
        """Whether the ledger has weights or keys that CometBFT's next block does not use yet."""
        return 0 < self._changed_at == self.height

    @property
    def seats(self) -> Seats:
        """The validators' seats in the current state."""
        application = self.application
        return get_seats(application.genesis, application.state.draft(application.phase))

    def find_payloads(self, ids: Collection[bytes]) -> list[tuple[bytes, bytes]]:
        """Return (envelope, payload) of those transactions that are pending or in the ledger."""
        items: list[tuple[bytes, bytes]] = []
        heights: dict[int, list[bytes]] = {}
        for transaction_id in ids:
            item = self.payloads.get(transaction_id)
            if item is not None:
                items.append(item)
            elif (location := self.store.find_transaction(transaction_id)) is not None:
                heights.setdefault(location[0], []).append(transaction_id)
        for height, wanted in heights.items():
            items += [
                (row.envelope, row.sealed)
                for row in self.store.transactions(height)
                if row.id in wanted and row.sealed
            ]
        return items

    def take_snapshot(self) -> None:
        """Begin a snapshot of the last ledger block; no other block may be half executed."""
        self._drop_stale_payloads()
        self.snapshots.take(self.store.folder, self._find_tip_height())

    def compute_retain_height(self) -> int:
        """Return the height below which CometBFT may prune its blocks; 0 retains all."""
        if not self.snapshots.is_enabled or not 0 < self._blocks_kept < self.height:
            return 0
        # A newcomer needs the blocks from its snapshot on, and one can be taken at the tip.
        heights = self.snapshots.list_unfinished() + self.snapshots.list_heights()
        needed = min([self._find_tip_height(), *heights])
        return min(self.height - self._blocks_kept + 1, needed)

    def purge(self) -> None:
        """Remove all committed payloads from the payload store, and delete the snapshots."""
        self._drop_stale_payloads()
        self.payloads.wipe()
        self.snapshots.delete_all()

    def start_over(self) -> None:
        """Replace the ledger by an empty one, after a state sync that did not finish."""
        folder, genesis = self.store.folder, self.store.genesis
        self._discard_store()
        self.store = LedgerStore.create(folder, genesis)
        self._load()

    def _load(self) -> None:
        require_engine(self.store, COMETBFT)
        super()._load()
        tip = self.application.height
        cometbft_height = self.payloads.cometbft_height(tip)
        if cometbft_height is None and tip:
            text = "its file of payloads and heights is missing; start with an empty folder"
            raise InputError([Problem(str(self.store.folder), text)])
        self.height = cometbft_height or 0
        # A block's record names the validator set that committed it.
        next_set = validators_id(self.application.engine_state)
        retired = list_retired_keys(self.application.state.draft(self.application.phase))
        voters = dict(self.application.engine_state.validators)
        has_rotated = any(key.height == tip and key.name in voters for key in retired)
        has_changed = tip and (has_rotated or self.store.record(tip).validators != next_set)
        self._changed_at = self._find_tip_height() if has_changed else 0

    def _find_tip_height(self) -> int:
        """Return the CometBFT height of the last ledger block."""
        # It follows the last height at which the ledger was one block shorter.
        return (self.payloads.cometbft_height(self.application.height - 1) or 0) + 1

    def _drop_stale_payloads(self) -> None:
        """Drop the pending payloads whose transactions can no longer be committed."""
        stale = []
        for transaction_id, envelope in self.payloads.list_envelopes():
            transaction = self.application.readable(envelope)
            if isinstance(transaction, Verdict):
                continue
            party = self.application.party(transaction.envelope.sender)
            is_used = party is not None and transaction.envelope.nonce <= party.nonce
            if is_used or is_about_erased(self.application.state, transaction):
                stale.append(transaction_id)
        self.payloads.drop(stale)

    def _adopt_snapshot(self, folder: Path, height: int) -> None:
        """Record CometBFT's height, then replace the empty ledger with a restored one."""
        target = self.store.folder
        restored = LedgerStore.open(folder, writable=False)
        ledger = restored.height()
        restored.close()
        self.payloads.keep((), ledger - 1, height - 1)
        self.payloads.keep((), ledger, height)
        self._discard_store()
        folder.rename(target)
        sync_folder(target.parent)
        self.store = LedgerStore.open(target)
        self._load()
        _log.info("restored from a snapshot", height=height, ledger=ledger)

    def _discard_store(self) -> None:
        """Close the ledger and delete its folder, so that a crash leaves all of it or nothing."""
        old = self.store.folder.with_name(f"{self.store.folder.name}.old")
        self.store.close()
        shutil.rmtree(old, ignore_errors=True)
        self.store.folder.rename(old)
        shutil.rmtree(old)
