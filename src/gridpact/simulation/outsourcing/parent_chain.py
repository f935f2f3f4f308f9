"""Anchor a ledger on its master chain: register what is missing there, then send the anchors."""

from __future__ import annotations

import asyncio
from contextlib import closing
from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.state_machine import Finality
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import OPERATOR, Role, Verdict
from gridpact.ledger.anchoring.types import ChainValidator, RegisterChain
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import EmbeddedEngine, LedgerStore, SimulatedKeys
from gridpact.node.client.submission import (
    Author,
    Written,
    author_of,
    barrier,
    runs_by_itself,
    send,
    simulated_author,
)
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.replica import read_settings, trusted_by
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.verification.anchoring import anchored_chain, fork_shown, next_anchors
from gridpact.simulation.outsourcing.driver import ChainDriver, genesis_of_trace
from gridpact.simulation.runner.registration import Joining, registering

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.ledger.kernel import Entry
    from gridpact.node.signer.keyfile import SigningKey


@dataclass(frozen=True, slots=True)
class Anchorer:
    """The party that anchors or reports, and how it signs."""

    party: str
    key: SigningKey | int
    """Its own, or the seed of a simulated master chain."""
    deposit_nano: int = 0
    """For a chain that it registers."""


@dataclass(frozen=True, slots=True)
class Anchored:
    """How far a chain is anchored."""

    chain: bytes
    height: int
    sent: int
    """Blocks that were not anchored before."""
    proved: bool
    """Whether the master checks that validators decided on them."""
    waits: bool = False
    """The chain is registered from the master's next phase on, and can be anchored then."""


@starts_a_loop
def create_master(folder: Path, seed: int) -> None:
    """Make a master chain whose parties' keys come from a seed.

    Raises:
        InputError: the folder is not empty.
    """

    async def play() -> None:
        keys = SimulatedKeys(seed)
        engine = await EmbeddedEngine.create(folder, genesis_of_trace(keys))
        try:
            driver = ChainDriver.on(engine, keys)
            await driver.open({})
            await driver.finish()
        finally:
            await engine.close()

    asyncio.run(play())


def anchor_ledger(slave: Path, master: Path, anchorer: Anchorer, home: Path | None) -> Anchored:
    """Anchor all blocks of a ledger that its master chain lacks.

    Args:
        slave: the ledger.
        master: of a validator that runs, or at rest.
        anchorer: who sends.
        home: folder of any validator of the slave chain; None where its engine proves nothing.
    Raises:
        InputError: the ledger was rewritten, or the master refuses, and why.
    """
    with closing(LedgerStore.open(slave, writable=False)) as store:
        chain = genesis_hash(store.genesis)
        state = _state(master)
        simulated = isinstance(anchorer.key, int) and not runs_by_itself(master)
        if simulated and party_key(anchorer.party) not in state:
            send_sound(master, _joining(state, anchorer))
            state = _state(master)
        sender = author(state, anchorer.party, anchorer.key)
        held = anchored_chain(state, chain)
        if held is None:
            body = registration_of(slave, anchorer.deposit_nano, home)
            written = [Written(sender, Kind.REGISTER_CHAIN, body, None)]
            if simulated:
                written.append(barrier(state, author(state, OPERATOR, anchorer.key)))
            send_sound(master, written)
            held = anchored_chain(_state(master), chain)
            if held is None:
                return Anchored(chain, 0, 0, bool(body.validators), waits=True)
        found = next_anchors(store, held)
    send_sound(master, [Written(sender, Kind.ANCHOR, *one) for one in found])
    height = found[-1][0].height if found else held.height
    return Anchored(chain, height, height - held.height, bool(held.validators))


def report_fork(slave: Path, master: Path, reporter: Anchorer) -> int:
    """Show a master chain that a slave chain's validators decided twice; returns the height.

    Args:
        slave: a ledger of the chain whose blocks are not those that are anchored.
        master: as of `anchor_ledger`.
        reporter: any party with a role.
    Raises:
        InputError: the ledger shows no fork, or the master refuses, and why.
    """
    state = _state(master)
    with closing(LedgerStore.open(slave, writable=False)) as store:
        height, *shown = fork_shown(store, state)
    written = [Written(author(state, reporter.party, reporter.key), Kind.CHAIN_FORK, *shown)]
    if isinstance(reporter.key, int) and not runs_by_itself(master):
        written.append(barrier(state, author(state, OPERATOR, reporter.key)))
    send_sound(master, written)
    return height


def _state(ledger: Path) -> dict[str, Entry]:
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        return dict(store.entries())


def author(state: Mapping[str, Entry], party: str, key: SigningKey | int) -> Author:
    """Return a party with its own key, or with the one that a seed gives it.

    Raises:
        InputError: the ledger has another key of it.
    """
    if isinstance(key, int):
        return simulated_author(state, party, key)
    return author_of(state, party, key)


def _joining(state: dict[str, Entry], anchorer: Anchorer) -> list[Written]:
    """Write what makes the anchorer a substation with an account that covers its deposit."""
    operator = author(state, OPERATOR, anchorer.key)
    keys = SimulatedKeys(anchorer.key if isinstance(anchorer.key, int) else 0)
    joining = Joining(
        participant_id=anchorer.party, role=Role.SUBSTATION, deposit_nano=anchorer.deposit_nano
    )
    written = [Written(operator, *one) for one in registering(keys, joining)]
    return [*written, barrier(state, operator)]


def registration_of(ledger: Path, deposit_nano: int, home: Path | None = None) -> RegisterChain:
    """Return what registers a chain, with the validators of its start where they prove decisions.

    Args:
        ledger: of the chain.
        deposit_nano: see `RegisterChain`.
        home: folder of any of its validators; where the ledger lies, if left out.
    Raises:
        InputError: the folder is of another chain.
    """
    if home is None and (ledger.parent / "node.json").is_file():
        home = ledger.parent
    path = ledger / "genesis.json"
    genesis = genesis_from_json(path.read_bytes(), str(path))
    chain, engine, validators = genesis_hash(genesis), EMBEDDED, list[ChainValidator]()
    if home is not None:
        trusted = trusted_by(home)
        if trusted.chain != chain:
            text = f"its genesis is not that of {ledger}; name a validator of that chain"
            raise InputError([Problem(str(home), text)])
        engine = trusted.engine
        if protocol_of(engine).finality is not Finality.CRASH:
            keys = {one.name: bytes.fromhex(one.public_key) for one in read_settings(home).members}
            validators = [
                ChainValidator(one.name, one.weight, keys[one.name])
                for one in trusted.members.voters
            ]
    return RegisterChain(chain, genesis.chain, engine, validators, deposit_nano, 0)


def send_sound(ledger: Path, written: Sequence[Written]) -> None:
    """Send what a ledger must accept.

    Raises:
        InputError: it refuses some, and why.
    """
    refused = [verdict.name for verdict in send(ledger, written) if verdict != Verdict.ACCEPTED]
    if refused:
        text = f"the ledger refused {len(refused)} of {len(written)} transactions: "
        raise InputError([Problem(str(ledger), text + refused[0])])
