"""Facts about a folder's ledger and validator, in one form for all engines."""

from bisect import bisect_left
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from gridpact.core.model import Party
from gridpact.ledger.governance.types import ChangeProposal, list_proposals
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.seats import Seats, get_seats
from gridpact.ledger.scores.elections import get_weights
from gridpact.node import replica
from gridpact.node.cometbft import folders as cometbft
from gridpact.node.cometbft import payload_exchange
from gridpact.node.cometbft.config import COMETBFT, GENESIS_TIME_S, read_founder_keys
from gridpact.node.cometbft.peers import list_nodes, open_roster
from gridpact.node.membership.layout import GENESIS, LEDGER, LINK_KEY
from gridpact.node.p2p import Member
from gridpact.node.replica.folders import read_genesis
from gridpact.node.replica.network import LINK_VERSION
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.separation import Exposure, find_exposure
from gridpact.operations.view import read_ledger

UNDATED_S = GENESIS_TIME_S
"""Latest block time that counts as a placeholder, as in version 0.1 and CometBFT's first block."""


@dataclass(frozen=True, slots=True)
class LedgerFacts:
    """The state of a folder's ledger at one moment."""

    genesis: Genesis
    height: int
    first_block_s: int | None
    last_block_s: int | None
    """Header times of the oldest dated block and of the newest one."""
    rules: int
    writer: str
    """The version of gridpact that wrote last; empty if it is unknown."""
    proposals: list[ChangeProposal]
    """The open proposals."""
    seats: Seats
    weights: dict[str, int]
    party_keys: dict[str, bytes]
    exposure: Exposure | None


class Endpoint(NamedTuple):
    """A TCP address with its purpose, or with the name of its validator."""

    name: str
    host: str
    port: int


@dataclass(frozen=True, slots=True)
class ValidatorFacts:
    """A validator's identity, and the addresses that its folder names."""

    engine: str
    genesis: Genesis
    own: Member
    consensus_key: bytes
    """The signer's public key according to the settings; empty if only the ledger records it."""
    link_key: Path
    link_version: int
    listeners: list[Endpoint]
    peers: list[Member]
    cometbft_peers: list[Endpoint]


def read_ledger_facts(folder: Path) -> LedgerFacts:
    """Read a folder's ledger; raise GridpactError if it is damaged or too new."""
    with read_ledger(folder / LEDGER) as view:
        genesis, store, now_s = view.genesis, view.store, read_market_time_s(view)
        height, rules = store.height(), view.get(RULES, RulesInForce)
        parties = view.scan("party/", Party)
        return LedgerFacts(
            genesis,
            height,
            _read_first_time_s(store),
            store.record(height).time_s if height else None,
            genesis.app_version if rules is None else rules.version,
            store.last_writer,
            [proposal for proposal in list_proposals(view) if proposal.is_open(now_s)],
            get_seats(genesis, view),
            get_weights(genesis, view)[1],
            {key.partition("/")[2]: party.public_key for key, party in parties.items()},
            find_exposure(view),
        )


def _read_first_time_s(store: LedgerStore) -> int | None:
    def is_dated(height: int) -> bool:
        # A ledger that was restored from a snapshot lacks its first blocks.
        return bool(store.record_bytes(height)) and store.record(height).time_s > UNDATED_S

    first = bisect_left(range(store.height() + 1), True, lo=1, key=is_dated)
    return store.record(first).time_s if first <= store.height() else None


def read_validator_facts(folder: Path) -> ValidatorFacts:
    """Read a validator's settings; raise InputError if they are invalid."""
    genesis = read_genesis(folder / GENESIS)
    if (folder / COMETBFT).is_dir():
        return _read_cometbft(folder, genesis)
    settings = replica.read_settings(folder)
    listeners = [
        Endpoint("peers", settings.listening.host, settings.listening.port),
        Endpoint("metrics", settings.metrics_host, settings.metrics_port),
    ]
    return ValidatorFacts(
        settings.engine,
        genesis,
        settings.own,
        bytes.fromhex(settings.own.public_key),
        folder / LINK_KEY,
        LINK_VERSION,
        [listener for listener in listeners if listener.port],
        list(replica.read_peers(folder)),
        [],
    )


def _read_cometbft(folder: Path, genesis: Genesis) -> ValidatorFacts:
    settings = cometbft.read_settings(folder)
    roster = open_roster(folder, settings, genesis)
    own = settings.listening
    listeners = [
        Endpoint("payloads", own.host, own.port),
        Endpoint("CometBFT's peers", own.host, own.node_port),
        Endpoint("CometBFT's RPC", settings.host, settings.rpc_port),
        Endpoint("metrics", settings.metrics_host, settings.metrics_port),
    ]
    own_key = folder / cometbft.LINK_KEY
    return ValidatorFacts(
        COMETBFT,
        genesis,
        settings.member(),
        read_founder_keys(folder).get(settings.name, b""),
        own_key if own_key.exists() else folder / LINK_KEY,
        payload_exchange.LINK_VERSION,
        [listener for listener in listeners if listener.port],
        list(roster.peers.live),
        [_parse_endpoint(*node) for node in list_nodes(settings, roster).items()],
    )


def _parse_endpoint(name: str, address: str) -> Endpoint:
    host, _, port = address.partition("@")[2].rpartition(":")
    return Endpoint(name, host.strip("[]"), int(port))
