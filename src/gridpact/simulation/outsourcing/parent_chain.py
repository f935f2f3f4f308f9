"""Anchoring of a ledger on its parent chain: register the chain if needed, then submit anchors."""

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
    author_of,
    barrier,
    runs_by_itself,
    send,
    simulated_author,
)
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.engine.identity import EMBEDDED
from gridpact.node.replica import trusted_by
from gridpact.node.replica.folders import read_trusted_keys
from gridpact.node.runtime.loops import starts_a_loop
from gridpact.node.verification.anchoring import anchored_chain, fork_shown, next_anchors
from gridpact.simulation.outsourcing.driver import ChainDriver, genesis_of_trace
from gridpact.simulation.runner.registration import MemberRegistration, list_registration_bodies

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.ledger.kernel import Entry
    from gridpact.node.signer.keyfile import SigningKey


@dataclass(frozen=True, slots=True)
class Anchorer:
    """The party that anchors a chain or reports a fork, with its key."""

    party: str
    key: SigningKey | int
    """The party's signing key, or the seed of a simulated parent chain."""
    deposit_nano: int = 0
    """Deposit to lodge when the party registers a chain."""


@dataclass(frozen=True, slots=True)
class AnchorStatus:
    """Anchoring status of a chain."""

    chain: bytes
    height: int
    sent: int
    """Number of newly anchored blocks."""
    proved: bool
    """Whether the parent chain verifies that validators committed the blocks."""
    waits: bool = False
    """Whether anchoring must wait for the registration, effective at the parent's next phase."""


@starts_a_loop
def create_master(folder: Path, seed: int) -> None:
    """Create a parent chain whose parties' keys are derived from a seed.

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


def anchor_ledger(slave: Path, master: Path, anchorer: Anchorer, home: Path | None) -> AnchorStatus:
    """Anchor all blocks of a ledger that its parent chain does not have yet.

    Args:
        slave: ledger of the child chain.
        master: ledger of the parent chain, at rest or of a running validator.
        anchorer: the submitting party.
        home: folder of any validator of the child chain; None if its engine has no commit proofs.

    Raises:
        InputError: the ledger was rewritten, or the parent chain rejects a transaction.
    """
    with closing(LedgerStore.open(slave, writable=False)) as store:
        chain = genesis_hash(store.genesis)
        state = _read_state(master)
        simulated = isinstance(anchorer.key, int) and not runs_by_itself(master)
        if simulated and party_key(anchorer.party) not in state:
            submit_checked(master, _register_anchorer(state, anchorer))
            state = _read_state(master)
        sender = author(state, anchorer.party, anchorer.key)
        entry = anchored_chain(state, chain)
        if entry is None:
            body = registration_of(slave, anchorer.deposit_nano, home)
            transactions = [TransactionRequest(sender, Kind.REGISTER_CHAIN, body, None)]
            if simulated:
                transactions.append(barrier(state, author(state, OPERATOR, anchorer.key)))
            submit_checked(master, transactions)
            entry = anchored_chain(_read_state(master), chain)
            if entry is None:
                return AnchorStatus(chain, 0, 0, bool(body.validators), waits=True)
        anchors = next_anchors(store, entry)
    submit_checked(master, [TransactionRequest(sender, Kind.ANCHOR, *anchor) for anchor in anchors])
    height = anchors[-1][0].height if anchors else entry.height
    return AnchorStatus(chain, height, height - entry.height, bool(entry.validators))


def report_fork(slave: Path, master: Path, reporter: Anchorer) -> int:
    """Report conflicting commits of a child chain to its parent chain, and return the height.

    Args:
        slave: a ledger of the child chain whose blocks differ from the anchored ones.
        master: ledger of the parent chain, as for `anchor_ledger`.
        reporter: any party with a role.

    Raises:
        InputError: the ledger shows no fork, or the parent chain rejects the report.
    """
    state = _read_state(master)
    with closing(LedgerStore.open(slave, writable=False)) as store:
        height, body, payload = fork_shown(store, state)
    transactions = [
        TransactionRequest(
            author(state, reporter.party, reporter.key), Kind.CHAIN_FORK, body, payload
        )
    ]
    if isinstance(reporter.key, int) and not runs_by_itself(master):
        transactions.append(barrier(state, author(state, OPERATOR, reporter.key)))
    submit_checked(master, transactions)
    return height


def _read_state(ledger: Path) -> dict[str, Entry]:
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        return dict(store.entries())


def author(state: Mapping[str, Entry], party: str, key: SigningKey | int) -> Author:
    """Return a party's signer, using the given key or one derived from a seed.

    Raises:
        InputError: the ledger has a different key for the party.
    """
    if isinstance(key, int):
        return simulated_author(state, party, key)
    return author_of(state, party, key)


def _register_anchorer(state: dict[str, Entry], anchorer: Anchorer) -> list[TransactionRequest]:
    """Return the transactions that register the anchorer as a substation and fund its deposit."""
    operator = author(state, OPERATOR, anchorer.key)
    keys = SimulatedKeys(anchorer.key if isinstance(anchorer.key, int) else 0)
    joining = MemberRegistration(
        participant_id=anchorer.party, role=Role.SUBSTATION, deposit_nano=anchorer.deposit_nano
    )
    transactions = [
        TransactionRequest(operator, *fields) for fields in list_registration_bodies(keys, joining)
    ]
    return [*transactions, barrier(state, operator)]


def registration_of(ledger: Path, deposit_nano: int, home: Path | None = None) -> RegisterChain:
    """Return a chain's registration, with its initial validators if they prove commits.

    Args:
        ledger: ledger of the chain.
        deposit_nano: see `RegisterChain`.
        home: folder of any of its validators; by default, the folder that contains the ledger.

    Raises:
        InputError: the folder belongs to another chain.
    """
    if home is None and (ledger.parent / "node.json").is_file():
        home = ledger.parent
    path = ledger / "genesis.json"
    genesis = genesis_from_json(path.read_bytes(), str(path))
    chain, engine, validators = genesis_hash(genesis), EMBEDDED, list[ChainValidator]()
    if home is not None:
        trusted = trusted_by(home)
        if trusted.chain != chain:
            text = f"its genesis differs from that of {ledger}; name a validator of that chain"
            raise InputError([Problem(str(home), text)])
        engine = trusted.engine
        if protocol_of(engine).finality is not Finality.CRASH:
            keys = read_trusted_keys(home, genesis)
            validators = [
                ChainValidator(validator.name, validator.weight, keys[validator.name])
                for validator in trusted.members.voters
            ]
    return RegisterChain(chain, genesis.chain, engine, validators, deposit_nano, 0)


def submit_checked(ledger: Path, written: Sequence[TransactionRequest]) -> None:
    """Submit transactions that the ledger must accept.

    Raises:
        InputError: a transaction was rejected; the message gives the first verdict.
    """
    rejections = [verdict.name for verdict in send(ledger, written) if verdict != Verdict.ACCEPTED]
    if rejections:
        text = f"the ledger rejected {len(rejections)} of {len(written)} transactions: "
        raise InputError([Problem(str(ledger), text + rejections[0])])
