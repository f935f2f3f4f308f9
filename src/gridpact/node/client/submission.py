"""Signing and submission of a command's transactions, to a running validator or an idle ledger."""

import asyncio
import time
from collections.abc import AsyncIterator, Collection, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, nullcontext
from math import inf
from pathlib import Path
from random import SystemRandom
from threading import Lock

from nacl.bindings import crypto_sign

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Party, Phase, Verdict
from gridpact.core.text.translation import Message
from gridpact.ledger.kernel import Entry
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.client.outages import (
    FIRST_POLL_S,
    NodeDownError,
    Outage,
    await_node,
    explain_outage,
)
from gridpact.node.client.submitter import (
    Author,
    Position,
    SubmissionOutcome,
    Submitter,
    TransactionRequest,
)
from gridpact.node.engine.embedded import EmbeddedEngine
from gridpact.node.engine.identity import COMETBFT, EMBEDDED, stored_engine
from gridpact.node.engine.local import ResidentState
from gridpact.node.membership.layout import LEDGER
from gridpact.node.privacy.erasure import Forgotten, final_slot, remove_closed
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.rpc.messages import LocalApiError, PeerStatus
from gridpact.node.rpc.node_state import request_node_state
from gridpact.node.rpc.server import is_listening
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.signer.keyfile import SIGNATURE_BYTES, SigningKey
from gridpact.node.storage.store import LedgerStore
from gridpact.node.transactions.keys import SimulatedKeys

ANSWER_S = 22
"""Timeout for a node's first response, which a frozen process never sends."""
STATUS_S = 5.0
ERASURE_S = 900
"""Timeout for an erasure, which rewrites the whole ledger."""

NONCE_RACES = (Verdict.NONCE_USED, Verdict.NONCE_AHEAD)
"""Rejections after which nothing was executed, because another program signs with the same key."""
ATTEMPTS = 40
PAUSE_STEP_S = 0.025

_writing_idle_ledger = Lock()
"""A ledger without a node has one writer at a time, so the threads of a server take turns."""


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
    nonces: Mapping[str, int] | None = None,
) -> list[Verdict]:
    """Submit transactions and wait until each is durable or rejected.

    Args:
        ledger: the ledger of a running node, or an idle one of the embedded engine.
        written: the transactions, in nonce order for each author.
        timeout_s: a limit on the wait for a node's receipts, besides those of `outages`.
        resident: keeps the state of an idle ledger in memory for the next call.
        nonces: parties' last nonces in the state on which the transactions were planned. A
            validator gets nothing if they have changed, since the plan may be carried out already.

    Raises:
        NodeDownError: the node cannot commit; only after a `CommitPendingError` may it do so later.
        InputError: the ledger is a copy of a replicated one.
        StoreError: another program has the ledger open.
    """

    async def deliver() -> list[SubmissionOutcome]:
        async with _connect(ledger.parent) as engine:
            parties = {transaction.author.party for transaction in written}
            position = await _prepare(ledger.parent, engine, parties, nonces or {})
            submission = Submitter(engine).submit(written, position)
            try:
                async with asyncio.timeout(timeout_s if timeout_s < inf else None):
                    return await await_node(ledger.parent, submission, submits=True)
            except (TimeoutError, LocalApiError) as error:  # the latter if the node is stopping
                raise explain_outage(ledger.parent, Outage.STALLED, is_sent=True) from error

    async def write() -> list[SubmissionOutcome]:
        engine = await open_embedded(ledger, resident)
        try:
            outcomes = await Submitter(engine).submit(written)
        finally:
            await engine.close()
        if resident is not None:
            resident.application = engine.application
        return outcomes

    is_remote = has_node(ledger)
    with nullcontext() if is_remote else _writing_idle_ledger:
        return [outcome.verdict for outcome in asyncio.run(deliver() if is_remote else write())]


async def _prepare(
    home: Path, engine: RemoteEngine, parties: Collection[str], nonces: Mapping[str, int]
) -> Position:
    """Wait until a node can commit, and return the position from which to sign; see `send`."""

    async def read() -> Position:
        if not runs_by_itself(home / LEDGER):
            return await Submitter(engine).read_position(parties)
        # The read takes a quorum on all engines but CometBFT, which answers from its own state.
        is_read_local = (await engine.status()).engine == COMETBFT
        while not await asyncio.to_thread(_is_ready, home, nonces, needs_quorum=is_read_local):  # noqa: ASYNC110
            await asyncio.sleep(FIRST_POLL_S)
        position = await Submitter(engine).read_position({*parties, *nonces})
        if any(position.nonces.get(party, 0) != nonce for party, nonce in nonces.items()):
            text = Message(
                "An earlier change has just taken effect, so this one was not sent to the ledger. "
                "Check the result, and repeat the request if anything is missing."
            )
            raise NodeDownError([Problem("", text, "ledger_changed")])
        return position

    try:
        return await await_node(home, read())
    except LocalApiError as error:
        raise explain_outage(home, Outage.STOPPED, is_sent=False) from error


def _is_ready(home: Path, parties: Collection[str], *, needs_quorum: bool) -> bool:
    if (state := request_node_state(home)) is None or (needs_quorum and not state.has_quorum):
        return False
    # A command that gave up may have left transactions, whose outcome must be known first.
    return set(parties).isdisjoint(state.senders)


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
            await await_node(ledger.parent, engine.values([]))  # The read is linearizable.
        finally:
            await engine.close()

    if runs_by_itself(ledger) and is_listening(rpc_socket_path(ledger.parent)):
        try:
            asyncio.run(asyncio.wait_for(read(), STATUS_S))
        except TimeoutError, NodeDownError:
            return False
    return True


def has_node(ledger: Path) -> bool:
    """Return whether a node writes a ledger, so that other programs submit through its socket."""
    # A node's socket serves only the ledger of its folder, not a copy beside it.
    return runs_by_itself(ledger) or (
        ledger.name == LEDGER and is_listening(rpc_socket_path(ledger.parent))
    )


@starts_a_loop
def require_node(ledger: Path, nonces: Mapping[str, int] | None = None) -> None:
    """Wait until a ledger's validator can commit; raise NodeDownError as `send` does."""

    async def prepare() -> None:
        async with _connect(ledger.parent) as engine:
            await _prepare(ledger.parent, engine, (), nonces or {})

    if runs_by_itself(ledger):
        asyncio.run(prepare())


@asynccontextmanager
async def _connect(home: Path) -> AsyncIterator[RemoteEngine]:
    try:
        async with asyncio.timeout(ANSWER_S):
            engine = await await_node(home, RemoteEngine.connect([rpc_socket_path(home)]))
    except TimeoutError as error:
        raise explain_outage(home, Outage.STOPPED, is_sent=False) from error
    try:
        yield engine
    finally:
        await engine.close()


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
