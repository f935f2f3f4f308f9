"""Starts the engine of a run: in this process, or as a validator network on this machine."""

import asyncio
import shutil
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import GridpactError
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.identity import EMBEDDED, MEMORY
from gridpact.node.engine.memory import MemoryEngine
from gridpact.node.engine.port import EnginePort
from gridpact.node.rpc import RemoteEngine
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from gridpact.node.devnet import Devnet

NETWORK = "network"
"""Folder of the validators' homes, beside the ledger."""
LOG_LINES = 20
"""Log lines shown for a stopped validator, enough for a traceback."""


@asynccontextmanager
async def run_engine(
    engine: str,
    folder: Path,
    genesis: Genesis,
    *,
    program: Sequence[str] = (),
    client: type[RemoteEngine] = RemoteEngine,
) -> AsyncIterator[EnginePort]:
    """Run an engine on a new ledger for the duration of the `async with` block.

    Args:
        engine: `embedded`, `memory` (which leaves no ledger) or one of `NETWORK_ENGINES`, which
            start one process per validator.
        folder: the ledger's folder, empty or absent. A network leaves a copy of its first
            validator's ledger there, and the validators' home folders beside it.
        program: the command that runs a validator, if not the usual one.
        client: the type of the client that connects to a network.

    Raises:
        InputError: a ledger exists, or the engine is not installed.
        StoreError: a write failed.
        GridpactError: a validator stopped, or the validators did not agree at the end.
    """
    if engine == MEMORY:
        yield MemoryEngine(genesis)
        return
    if engine == EMBEDDED:
        embedded = await EmbeddedEngine.create(folder, genesis)
        try:
            yield embedded
        finally:
            await embedded.close()
        return
    from gridpact.node.devnet import Devnet  # loads the code of all validators

    network = await asyncio.to_thread(Devnet.create, folder.with_name(NETWORK), genesis, engine)
    network.program = program or network.program
    try:
        network.start()
        async with _while_all_run(network):
            remote = await client.connect(network.sockets)
            try:
                yield remote
                height = (await remote.status()).height
            finally:
                await remote.close()
            await network.until_equal(height=height)
            if await asyncio.to_thread(_is_unproved, network.ledger()):
                await network.until_equal(height=height + 1)
    finally:
        await asyncio.to_thread(network.stop)
    await asyncio.to_thread(shutil.copytree, network.ledger(), folder)


def running_ledger(folder: Path) -> Path:
    """Return the ledger to read while `run_engine` runs an engine for a folder."""
    from gridpact.node.devnet import LEDGER

    homes = sorted(folder.with_name(NETWORK).glob(f"*/{LEDGER}"))
    return homes[0] if homes else folder


def _is_unproved(ledger: Path) -> bool:
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        return store.is_unproved()


@asynccontextmanager
async def _while_all_run(network: Devnet) -> AsyncIterator[None]:
    """Cancel the enclosed block when a validator stops, since it might otherwise wait forever.

    Raises:
        GridpactError: a validator stopped. The message includes the end of its log, because a
            failed run deletes its folder.
    """

    async def watch() -> None:
        name = await network.until_one_stops()
        log = "\n".join(network.log_end(name, LOG_LINES))
        raise GridpactError(f"{network.why_stopped(name)}\nThe end of its log:\n{log}")

    try:
        async with asyncio.TaskGroup() as group:
            watching = group.create_task(watch())
            yield
            watching.cancel()
    except BaseExceptionGroup as failures:
        first = failures.exceptions[0]
    else:
        return
    # Callers distinguish errors by type. Raising outside `except` preserves the original cause.
    raise first
