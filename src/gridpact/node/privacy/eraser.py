"""The task with which a validator carries out the erasures that are requested on its ledger.

It erases the store first and the engine's log second, and only then writes the member into a list
beside the store, from which a duty confirms the erasure. Every step can be repeated, so after a
crash the task starts again. The list is in the ledger's folder, so that a ledger that is fetched
again from a peer, which may still have the data, is erased again.
"""

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Collection
from contextlib import closing, suppress
from pathlib import Path
from typing import cast

import msgspec

from gridpact.core.files import sync_folder, write_atomically
from gridpact.core.log import get_logger
from gridpact.ledger.accounts.erasures import ERASURE_LEAF, ErasureRequest
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import party_key
from gridpact.node.engine.local import LocalEngine
from gridpact.node.privacy.erasure import delete_rows, remove_closed
from gridpact.node.privacy.personal_data import scan_payloads
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.store import DATABASE, LedgerStore, delete_cache
from gridpact.node.verification.audit_checkpoint import discard_audit

ERASED = "erased.json"
"""File in a ledger's folder that lists the members whom this validator has erased."""
RETRY_S = 2.0
"""Pause before a retry if the engine's log cannot be purged yet or the store has a reader."""
FAILURE_PAUSE_S = 300.0
"""Pause after a failure such as a full disk, since each attempt holds up the validator."""
READER_WAIT_MS = 200
"""Maximum time for which an erasure delays blocks while it waits for the store's readers."""
SCAN_BATCH = 500
"""Number of transactions that are examined before other tasks may run."""
REWRITE_BYTES_PER_S = 20 * 2**20
"""Low estimate of the speed of rewriting a store, used to stagger the validators' rewrites."""

_log = get_logger(__name__)


def read_erased(ledger: Path) -> set[str]:
    """Return the members that this ledger's validator has erased from all its files."""
    try:
        return msgspec.json.decode((ledger / ERASED).read_bytes(), type=set[str])
    except FileNotFoundError, msgspec.MsgspecError:  # a damaged list only repeats the work
        return set()


def erase_from_predecessors(ledger: Path, genesis: Genesis, member: str) -> None:
    """Erase a member whose account is closed from the frozen ledgers that a ledger continues."""
    for folder in list_predecessors(ledger, genesis):
        with closing(LedgerStore.open(folder, writable=False)) as frozen:
            is_known = frozen.encoded_value(party_key(member)) is not None
        if is_known and member not in (erased := read_erased(folder)):
            remove_closed(folder, member)
            write_atomically(folder / ERASED, msgspec.json.encode(sorted({*erased, member})))


class Eraser:
    """Erases members from one validator's folder."""

    def __init__(
        self, name: str, engine: LocalEngine, purge_log: Callable[[int], Awaitable[bool]]
    ) -> None:
        """Prepare the task; see `Validator.purge_log` for `purge_log`."""
        self._name, self._engine, self._purge_log = name, engine, purge_log
        self._store: LedgerStore | None = None
        """The store to which the two sets refer. A snapshot can replace it at any `await`."""
        self._deleted: set[str] = set()
        """Members whose rows are deleted and whose pages are rewritten."""
        self._erased: set[str] = set()

    async def run(self) -> None:
        """Carry out erasure requests after each block, until cancelled or the engine fails."""
        with suppress(Exception):  # only the wait raises, with an error that the engine reports
            while True:
                height = self._engine.application.height
                try:
                    is_done = await self.erase_requested()
                except Exception as error:  # noqa: BLE001 - consensus must continue regardless
                    _log.error("erasure postponed", reason=f"{type(error).__name__}: {error}")
                    await asyncio.sleep(FAILURE_PAUSE_S)
                    continue
                await (self._engine.wait_for_block(height) if is_done else asyncio.sleep(RETRY_S))

    async def erase_requested(self) -> bool:
        """Attempt each pending erasure request once; return whether all are complete.

        Raises:
            StoreError: the disk failed or is full.
        """
        store = self._engine.store
        if store is not self._store:
            self._store, self._erased = store, _read_valid_list(store)
            self._deleted = set(self._erased)
        if not self._has_work():
            return True
        heights = _read_heights(store)
        if heights.keys() <= self._erased:
            return False  # the block with the request is executed, but not stored yet
        for member in sorted(heights.keys() - self._erased):
            await asyncio.to_thread(erase_from_predecessors, store.folder, store.genesis, member)
        # A member that was to be erased before a move has nothing on this ledger.
        if members := {member for member, height in heights.items() if height} - self._deleted:
            await self._delete(store, members)
        discard_audit(store.folder)
        # The store is truncated first, because a reader that began earlier could refill the cache.
        if store is not self._engine.store or not store.truncate_log(READER_WAIT_MS):
            return False
        last_height = max(heights.values())
        if (
            last_height and not await self._purge_log(last_height)
        ) or store is not self._engine.store:
            return False
        with store_errors(store.folder):
            _delete_copies(store.folder)
        write_atomically(store.folder / ERASED, msgspec.json.encode(sorted(heights)))
        _log.info("members erased", members=sorted(heights.keys() - self._erased))
        self._erased = set(heights)
        return not self._has_work()

    def _has_work(self) -> bool:
        keys = self._engine.application.state.group(ERASURE_LEAF.name)
        return not self._erased.issuperset(map(owner_of, keys))

    async def _delete(self, store: LedgerStore, members: Collection[str]) -> None:
        """Delete the members' rows and rewrite the store, unless it is replaced meanwhile."""
        payloads = {member: await _find_payloads(store.folder, member) for member in members}
        await asyncio.sleep(self._compute_turn_s(store))
        if store is self._engine.store:
            for member in sorted(members):
                delete_rows(store, member, payloads[member])
            store.vacuum()
            self._deleted.update(members)

    def _compute_turn_s(self, store: LedgerStore) -> float:
        """Return this validator's delay before a rewrite, so that only one pauses at a time."""
        names = sorted(name for name, _ in self._engine.application.engine_state.validators)
        position = names.index(self._name) if self._name in names else 0
        return position * (store.folder / DATABASE).stat().st_size / REWRITE_BYTES_PER_S


def _read_heights(store: LedgerStore) -> dict[str, int]:
    """Return the block height of each erasure request, by member."""
    entries = store.read_entries(only=ERASURE_LEAF.name)
    return {owner_of(key): cast(ErasureRequest, entry.value).height for key, entry in entries}


def _read_valid_list(store: LedgerStore) -> set[str]:
    """Return the members listed as erased; none if an older database has been restored since."""
    erased, heights, base = read_erased(store.folder), _read_heights(store), store.base()
    base_height = 0 if base is None else base.height
    if all(member in heights and heights[member] <= base_height for member in erased):
        return erased
    (store.folder / ERASED).unlink()
    return set()


async def _find_payloads(folder: Path, member: str) -> list[int]:
    """Return the sequence numbers of a member's payloads, while blocks are being committed."""
    payloads = []
    with closing(LedgerStore.open(folder, writable=False)) as reader:
        for count, seq in enumerate(scan_payloads(reader, member), 1):
            if seq is not None:
                payloads.append(seq)
            if count % SCAN_BATCH == 0:
                await asyncio.sleep(0)
    return payloads


def _delete_copies(ledger: Path) -> None:
    """Delete the web app's cache, and ledgers that an interrupted restore left beside this one."""
    delete_cache(ledger)
    for name in (f"{ledger.name}.old", f"{ledger.name}.restored", f".{ledger.name}.restored.new"):
        if (copy := ledger.with_name(name)).exists():
            shutil.rmtree(copy)
    sync_folder(ledger.parent)
