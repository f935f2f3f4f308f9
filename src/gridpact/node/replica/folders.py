"""Home folders of validators: membership, addresses, keys and the genesis file."""

from contextlib import closing
from pathlib import Path

import msgspec

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import ENGINES, REPLICA_ENGINES, protocol_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import PROOF_BYTES_MAX, read_bytes, write_durably
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash, genesis_to_json
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import rules_version
from gridpact.ledger.scores.voting import ELECTIONS, FIXED
from gridpact.node.health.stored_state import StoredState
from gridpact.node.membership.accepted_keys import (
    AcceptedRotation,
    HistoryVerifier,
    find_current_key,
    read_rotations,
    write_rotations,
)
from gridpact.node.membership.layout import GENESIS, LEDGER, LINK_KEY, SIGNER
from gridpact.node.membership.roster import Roster
from gridpact.node.membership.settings import (
    NODE,
    ReplicaMember,
    ReplicaSettings,
    read_settings,
    write_settings,
)
from gridpact.node.p2p import make_identity, write_key
from gridpact.node.replica.blocks import BLOCK_BYTES_MAX, ITEM_BYTES
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer import make_key
from gridpact.node.signer.key_ring import find_key, select_key
from gridpact.node.signer.keyfile import Rotation, check_rotation
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.commit_proofs import TrustAnchor

RETIRED = "retired-{name}"
"""Folder with the keys and the log of a validator that another has replaced in the same home."""


def write_homes(
    folder: Path,
    genesis: Genesis,
    *,
    engine: str,
    host: str = "127.0.0.1",
    one_way_ms: int = 5,
    trace: bool = False,
) -> list[Path]:
    """Write a home folder for each genesis validator, all on one machine, in genesis order.

    The signing keys have no passphrase, so the network is for testing only
    (`docs/how-to/validators.md`).

    Args:
        folder: an empty or absent folder.
        engine: one of `REPLICA_ENGINES`.
        one_way_ms: see `ReplicaSettings`.
        trace: see `ReplicaSettings`.

    Raises:
        InputError: the folder is not empty, the engine is unknown, or the engine cannot support the
            genesis: its transaction size limits, unequal weights or validator elections.
    """
    if engine not in REPLICA_ENGINES:
        known = ", ".join(REPLICA_ENGINES)
        raise InputError([Problem("engine", f"{engine!r} is not one of: {known}")])
    check_genesis(genesis, engine)
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
    names = [validator.party for validator in genesis.validators]
    chain = genesis_hash(genesis)
    members = [
        make_keys(folder / name, engine, chain, name, host, port)
        for name, port in zip(names, free_ports(host, len(names)), strict=True)
    ]
    for name in names:
        settings = ReplicaSettings(engine, name, members, one_way_ms, trace)
        write_settings(folder / name, settings)
        write_durably(folder / name / GENESIS, genesis_to_json(genesis))
    return [folder / name for name in names]


def make_keys(
    home: Path, engine: str, chain: bytes, name: str, host: str, port: int
) -> ReplicaMember:
    """Generate a validator's keys in its home folder and return its public member entry."""
    home.mkdir(parents=True, exist_ok=True)
    key, certificate = make_identity(name)
    write_key(home / LINK_KEY, key)
    kind = protocol_of(engine).family
    public = make_key(home / SIGNER, kind=kind, chain=chain, name=name, passphrase=None)
    return ReplicaMember(name, host, port, certificate, public.hex())


def wal_path(home: Path, engine: str) -> Path:
    """Return the path of the write-ahead log; protocols of one family share the file name."""
    return home / f"{protocol_of(engine).family}.wal"


def check_genesis(genesis: Genesis, engine: str) -> None:
    """Raise InputError if the engine cannot run the chain of this genesis."""
    _check_limits(genesis, "limits")
    _check_weights(genesis, engine)
    check_voting(genesis, engine, "voting")


def read_genesis(path: Path, bytes_max: int | None = None) -> Genesis:
    """Read a genesis file; raise InputError if it is missing, malformed or its limits too high.

    A file that a user hands in needs `bytes_max`, whereas a validator's own has no size limit.
    """
    try:
        data = path.read_bytes() if bytes_max is None else read_bytes(path, bytes_max)
        genesis = genesis_from_json(data, str(path))
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}")]) from error
    _check_limits(genesis, str(path))
    return genesis


def read_peers(home: Path) -> list[ReplicaMember]:
    """Return the other validators as a folder last knew them; raise InputError if it is damaged."""
    return Roster(home, read_settings(home), read_genesis(home / GENESIS)).peers.live


def trusted_by(home: Path) -> TrustAnchor:
    """Return the trust anchor for commit proofs.

    Args:
        home: a validator's folder. For a `pbft` chain whose genesis has seats, the genesis file or
            a folder with only that file is enough.

    Raises:
        InputError: `genesis.json`, or a `node.json` that is needed, is missing or invalid.
    """
    genesis = (
        read_genesis(home, PROOF_BYTES_MAX) if home.is_file() else read_genesis(home / GENESIS)
    )
    # A proof must not name its own engine, because others have smaller quorums than PBFT.
    is_alone = genesis.seats and not (home / NODE).exists()
    engine = "pbft" if is_alone else read_settings(home).engine
    members = configuration_of(0, {v.party: v.weight for v in genesis.validators})
    rotations = [] if is_alone else read_rotations(home)
    keys = {
        name: find_current_key(rotations, name, key)
        for name, key in read_trusted_keys(home, genesis).items()
    }
    return TrustAnchor(genesis_hash(genesis), engine, members, HistoryVerifier(keys, rotations))


def read_trusted_keys(home: Path, genesis: Genesis) -> dict[str, bytes]:
    """Return the consensus keys in the genesis, or else those in a folder's `node.json`.

    A proof itself certifies the keys of the validators that were admitted by proposal.
    """
    if genesis.seats:
        return {seat.name: seat.consensus_key for seat in genesis.seats}
    return Roster(home, read_settings(home), genesis).list_keys()


def _check_weights(genesis: Genesis, engine: str) -> None:
    """Reject unequal weights on an engine that ignores weights."""
    weights = {validator.party: validator.weight for validator in genesis.validators}
    if not ENGINES[engine].weighted and len(set(weights.values())) > 1:
        text = (
            f"{engine} supports only equal voting weights, but the weights are {weights}; make "
            "them equal"
        )
        raise InputError([Problem("validators", text)])


def check_voting(genesis: Genesis, engine: str, where: str) -> None:
    """Reject validator elections on an engine that would ignore them or isolate non-voters.

    Args:
        engine: one of `REPLICA_ENGINES`.
        where: the source of the genesis, for the error message.
    """
    chosen = ENGINES[engine]
    if genesis.voting not in ELECTIONS or chosen.elects:
        return
    reason = "gives every validator a vote" if chosen.weighted else "selects its voters itself"
    supported = [
        name for name, candidate in ENGINES.items() if candidate.network and candidate.elects
    ]
    text = f"voting is {genesis.voting!r}, but {engine} {reason}; use one of {', '.join(supported)}"
    raise InputError([Problem(where, f"{text}, or set voting to {FIXED!r}")])


def _check_limits(genesis: Genesis, where: str) -> None:
    """Reject limits that admit a transaction larger than a block, which would wait forever."""
    limits = genesis.limits
    size, size_max = limits.envelope_bytes + limits.payload_bytes, BLOCK_BYTES_MAX - ITEM_BYTES
    if size > size_max:
        text = (
            f"envelope_bytes {limits.envelope_bytes} and payload_bytes {limits.payload_bytes} are "
            f"{size} bytes together; a log entry holds at most {size_max}; lower them"
        )
        raise InputError([Problem(where, text)])


def rotates_on_ledger(home: Path, engine: str) -> bool:
    """Return whether the keys of seats change by transaction, under the rules of this folder."""
    version = read_genesis(home / GENESIS).app_version
    if not ENGINES[engine].follows_seats(version) and (home / LEDGER).exists():
        with closing(LedgerStore.open(home / LEDGER, writable=False)) as store:
            version = rules_version(rules_of(store.genesis), StoredState(store))
    return ENGINES[engine].follows_seats(version)


def accept_rotation(home: Path, rotation: Rotation) -> str:
    """Record a member's new key, effective from the next start, and return the member's name.

    In the member's own home folder, this also switches its signer to the new key. Accepting a
    rotation again completes an interrupted call, and restores an old key that was not recorded.

    Args:
        home: the folder of any validator of the network, which must be stopped.
        rotation: the rotation from the member's signer, signed with its old key.

    Raises:
        InputError: the rotation is not that of a member's key, or the ledger holds that key.
    """
    settings, genesis = read_settings(home), read_genesis(home / GENESIS)
    roster, rotations = Roster(home, settings, genesis), read_rotations(home)
    keys, old, new = roster.list_keys(), rotation.old_public, rotation.new_public
    chain = genesis_hash(genesis)
    name = next((n for n in keys if check_rotation(rotation, chain=chain, name=n, known=old)), "")
    seats = [seat for seat in roster.list_live() if seat.name == name and seat.consensus_key]
    if seats and seats[0].consensus_key == new and rotates_on_ledger(home, settings.engine):
        return name  # The ledger has brought the key already.
    is_repeated = bool(name) and find_current_key(rotations, name, new) == keys[name]
    if not name or not (old == keys[name] or is_repeated):
        text = "belongs to no validator: none has its old key, or it is not signed with that key"
        raise InputError([Problem("rotation", text)])
    if seats and rotates_on_ledger(home, settings.engine):
        text = (
            f"the key of {name} is on the ledger; it runs `gridpact validator signer rotate` on "
            "its own"
        )
        raise InputError([Problem("rotation", text)])
    accepted = AcceptedRotation(name, old.hex(), new.hex())
    if all((item.old_key, item.new_key) != (old.hex(), new.hex()) for item in rotations):
        retired = {bytes.fromhex(item.old_key) for item in rotations}
        if old in retired or (old == keys[name] and new in {*retired, *keys.values()}):
            text = "names a key that is in use or was replaced; ask its owner for a new statement"
            raise InputError([Problem("rotation", text)])
        if name == settings.name and not is_repeated and find_key(home / SIGNER, new) is None:
            text = f"lacks the new key {new.hex()}, so this statement was made elsewhere; reject it"
            raise InputError([Problem(str(home / SIGNER), text)])
        rotations.append(accepted)
        write_rotations(home, rotations)
    current = find_current_key(rotations, name, new)
    if name == settings.name:
        select_key(home / SIGNER, current)
    members = [
        msgspec.structs.replace(member, public_key=current.hex()) if member.name == name else member
        for member in settings.members
    ]
    write_settings(home, msgspec.structs.replace(settings, members=members))
    return name
