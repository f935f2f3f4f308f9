"""Signing and submission of a command's transactions, to a running validator or an idle ledger."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext
from math import inf
from pathlib import Path
from random import SystemRandom
from threading import Lock

from nacl.bindings import crypto_sign

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Party, Phase, Verdict
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.client.submitter import Author, Submitter, TransactionRequest
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.identity import EMBEDDED, stored_engine
from gridpact.node.engine.local import ResidentState
from gridpact.node.membership.layout import LEDGER
from gridpact.node.privacy.erasure import Forgotten, final_slot, remove_closed
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.rpc.messages import PeerStatus
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.signer.keyfile import SIGNATURE_BYTES, SigningKey
from gridpact.node.storage.store import LedgerStore
from gridpact.node.transactions.keys import SimulatedKeys

ANSWER_S = 30
"""Timeout for connecting to a validator."""
PROBE_S = 1.0
"""Interval at which a waiting command checks that its node still runs."""

STATUS_S = 5.0
ERASURE_S = 900
"""Timeout for an erasure, which rewrites the whole ledger."""

NONCE_RACES = (Verdict.NONCE_USED, Verdict.NONCE_AHEAD)
"""Rejections after which nothing was executed, because another program signs with the same key."""
ATTEMPTS = 40
PAUSE_STEP_S = 0.025

_writing_idle_ledger = Lock()
"""A ledger without a node has one writer at a time, so the threads of a server take turns."""


class NodeDownError(InputError):
    """A validator does not answer, so nothing was submitted."""


def author_of(entries: Mapping[str, Entry], party: str, key: SigningKey) -> Author:
    """Return an author that signs with the party's own key.

    Raises:
        InputError: the ledger has a different key for the party.
    """
    if _public_key(entries, party) != key.public:
        text = f"{key.public.hex()} is not the key of {party} on this ledger; give that party's key"
        raise InputError([Problem("--key", text)])
    return Author(party, key.sign)


def simulated_author(entries: Mapping[str, Entry], party: str, seed: int) -> Author:
    """Return an author on a simulated ledger, with keys derived from the scenario's seed.

    Raises:
        InputError: the derived key differs from the party's key on the ledger.
    """
    public, secret = SimulatedKeys(seed).pair(party)
    if _public_key(entries, party) != public:
        text = (
            f"{seed} is not the seed of {party}'s key; give the seed of the scenario, as in "
            "run.json"
        )
        raise InputError([Problem("--seed", text)])
    return Author(party, lambda digest: crypto_sign(digest, secret)[:SIGNATURE_BYTES])


def _public_key(entries: Mapping[str, Entry], party: str) -> bytes:
    entry = entries.get(party_key(party))
    return entry.value.public_key if entry is not None and isinstance(entry.value, Party) else b""


def runs_by_itself(ledger: Path) -> bool:
    """Return whether a ledger belongs to a validator of a network."""
    return (ledger.parent / "node.json").is_file()


@starts_a_loop
def send(
    ledger: Path,
    written: Sequence[TransactionRequest],
    timeout_s: float = inf,
    resident: ResidentState | None = None,
) -> list[Verdict]:
    """Submit transactions and wait until each is durable or rejected.

    Args:
        ledger: the ledger of a running node, or an idle one of the embedded engine.
        written: the transactions, in nonce order for each author.
        timeout_s: how long to wait for a network that commits nothing.
        resident: keeps the state of an idle ledger in memory for the next call.

    Raises:
        InputError: the validator is not running, or the ledger is a copy of a replicated one.
        StoreError: another program has the ledger open, or the time has run out.
    """
    deadline, is_remote = time.monotonic() + timeout_s, has_node(ledger)

    async def deliver() -> list[Verdict]:
        engine = await (_connect(ledger.parent) if is_remote else open_embedded(ledger, resident))
        sending = asyncio.create_task(Submitter(engine).submit(written))
        try:
            # A validator's peers may still commit the transactions, but an embedded node has none.
            must_listen = is_remote and not runs_by_itself(ledger)
            while not (await asyncio.wait({sending}, timeout=PROBE_S))[0]:
                if must_listen and not is_listening(rpc_socket_path(ledger.parent)):
                    raise StoreError(f"{ledger.parent}: its node has stopped; repeat the command")
                if time.monotonic() > deadline:
                    raise StoreError(
                        f"{ledger.parent}: nothing was committed in {timeout_s:g} s, but it may "
                        f"be later; `gridpact validator doctor {ledger.parent}` shows what is wrong"
                    )
            verdicts = [outcome.verdict for outcome in sending.result()]
        finally:
            sending.cancel()
            await engine.close()
        if resident is not None and isinstance(engine, EmbeddedEngine):
            resident.application = engine.application
        return verdicts

    with nullcontext() if is_remote else _writing_idle_ledger:
        return asyncio.run(deliver())


def pace_attempts() -> Iterator[int]:
    """Yield the numbers of a command's attempts to get a nonce of a key that its node uses too.

    A busy node signs its next duty as soon as a block is committed, and so beats a command that
    retries at the same moment. Random pauses of about ten seconds in all break that rhythm.
    """
    for attempt in range(ATTEMPTS):
        if attempt > 1:
            time.sleep(SystemRandom().uniform(0, attempt * PAUSE_STEP_S))
        yield attempt


@starts_a_loop
def erase_closed(ledger: Path, participant: str) -> Forgotten:
    """Erase a closed account's data from an embedded ledger, through its node if that runs."""
    if not is_listening(rpc_socket_path(ledger.parent)):
        return remove_closed(ledger, participant)

    async def ask() -> Forgotten:
        engine = await RemoteEngine.connect([rpc_socket_path(ledger.parent)])
        try:
            return await engine.erase(participant)
        finally:
            await engine.close()

    try:
        return asyncio.run(asyncio.wait_for(ask(), ERASURE_S))
    except TimeoutError as error:
        raise StoreError(
            f"{ledger.parent}: its node does not answer; repeat the command"
        ) from error


@starts_a_loop
def read_peer_status(home: Path) -> PeerStatus | None:
    """Return a running node's view of its network, or None if it does not answer."""

    async def ask() -> PeerStatus:
        engine = await RemoteEngine.connect([rpc_socket_path(home)])
        try:
            return await engine.read_peers()
        finally:
            await engine.close()

    try:
        return asyncio.run(asyncio.wait_for(ask(), STATUS_S))
    except TimeoutError:
        return None


@starts_a_loop
def wait_until_current(ledger: Path) -> bool:
    """Wait until a running validator has stored every block that its network has committed.

    Returns:
        False if the validator runs, but has not caught up or found a quorum within a few seconds.
    """

    async def read() -> None:
        engine = await RemoteEngine.connect([rpc_socket_path(ledger.parent)])
        try:
            await engine.values([])  # A validator's reads are linearizable.
        finally:
            await engine.close()

    if runs_by_itself(ledger) and is_listening(rpc_socket_path(ledger.parent)):
        try:
            asyncio.run(asyncio.wait_for(read(), STATUS_S))
        except TimeoutError:
            return False
    return True


def has_node(ledger: Path) -> bool:
    """Return whether a node writes a ledger, so that other programs submit through its socket."""
    # A node's socket serves only the ledger of its folder, not a copy beside it.
    return runs_by_itself(ledger) or (
        ledger.name == LEDGER and is_listening(rpc_socket_path(ledger.parent))
    )


@starts_a_loop
def require_node(ledger: Path) -> None:
    """Raise NodeDownError if a ledger's validator is stopped; wait for one that is starting."""

    async def connect() -> None:
        await (await _connect(ledger.parent)).close()

    if runs_by_itself(ledger) and not is_listening(rpc_socket_path(ledger.parent)):
        asyncio.run(connect())


async def _connect(home: Path) -> RemoteEngine:
    try:
        return await asyncio.wait_for(RemoteEngine.connect([rpc_socket_path(home)]), ANSWER_S)
    except TimeoutError as error:
        text = f"its validator does not answer; start it: gridpact node {home}"
        raise NodeDownError([Problem(str(home), text, "node_stopped")]) from error


async def open_embedded(ledger: Path, resident: ResidentState | None = None) -> EmbeddedEngine:
    """Start the embedded engine on an idle ledger; raises like `send`."""
    store = LedgerStore.open(ledger)
    engine = stored_engine(store)
    if engine != EMBEDDED:
        store.close()
        text = (
            f"its blocks are produced by the engine {engine}; name the folder of a running "
            "validator"
        )
        raise InputError([Problem(str(ledger), text)])
    return await EmbeddedEngine.start(store, resident=resident)


def barrier(entries: Mapping[str, Entry], operator: Author) -> TransactionRequest:
    """Return the barrier that executes all deferred transactions on an idle ledger."""
    market, start_s = final_slot(entries)
    body = MovePhase(market, 0, Phase.FINAL, start_s, 1, 0)
    return TransactionRequest(operator, Kind.PHASE, body, None)
