"""Folders of validators with a replica: who the members are, where they are, what proves it."""

from __future__ import annotations

from pathlib import Path

import msgspec

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import ENGINES, REPLICA_ENGINES, protocol_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_durably
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_hash, genesis_to_json
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.voting import ELECTIONS, FIXED
from gridpact.node.p2p import make_identity, write_key
from gridpact.node.replica.blocks import BLOCK_BYTES_MAX, ITEM_BYTES
from gridpact.node.replica.settings import (
    ReplicaMember,
    ReplicaSettings,
    read_settings,
    write_settings,
)
from gridpact.node.runtime.ports import free_ports
from gridpact.node.signer import Ed25519Verifier, make_key, use_key
from gridpact.node.signer.keyfile import Rotation, check_rotation
from gridpact.node.verification.commit_proofs import Trusted

GENESIS = "genesis.json"
LINK_KEY = "link.key"
LEDGER = "ledger"
SIGNER = "signer"
"""Files and folders of a validator, beside its settings."""


def write_homes(
    folder: Path,
    genesis: Genesis,
    *,
    engine: str,
    host: str = "127.0.0.1",
    one_way_ms: int = 5,
    trace: bool = False,
) -> list[Path]:
    """Write a folder for each validator of the genesis, all on one machine; return them in order.

    Keys of the signers are unprotected: such a network is for trying out (`docs/network.md`).

    Args:
        folder: empty or absent.
        engine: one of `REPLICA_ENGINES`.
        one_way_ms: see `ReplicaSettings`.
        trace: see `ReplicaSettings`.
    Raises:
        InputError: the folder is there and not empty, no such engine, transactions may be too
            large for it, it counts all validators alike and their weights differ, or members elect
            who decides and it cannot follow them.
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
    """Make the keys of a validator in its folder, and return what others have to know of it."""
    home.mkdir(parents=True, exist_ok=True)
    key, certificate = make_identity(name)
    write_key(home / LINK_KEY, key)
    kind = protocol_of(engine).family
    public = make_key(home / SIGNER, kind=kind, chain=chain, name=name, passphrase=None)
    return ReplicaMember(name, host, port, certificate, public.hex())


def wal_path(home: Path, engine: str) -> Path:
    """Return the path of a validator's log; protocols that share their records share its name."""
    return home / f"{protocol_of(engine).family}.wal"


def check_genesis(genesis: Genesis, engine: str) -> None:
    """Refuse a chain that these replicas cannot decide for."""
    _check_limits(genesis, "limits")
    _check_weights(genesis, engine)
    check_voting(genesis, engine, "voting")


def read_genesis(path: Path) -> Genesis:
    """Read the genesis file of validators; InputError when missing, malformed or too wide."""
    try:
        genesis = genesis_from_json(path.read_bytes(), str(path))
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}")]) from error
    _check_limits(genesis, str(path))
    return genesis


def trusted_by(home: Path) -> Trusted:
    """Return what a validator's two files say of the others: that is enough to check decisions.

    Raises:
        InputError: no `node.json` or `genesis.json`, or not one of ours.
    """
    settings, genesis = read_settings(home), read_genesis(home / GENESIS)
    weights = {validator.party: validator.weight for validator in genesis.validators}
    keys = {member.name: bytes.fromhex(member.public_key) for member in settings.members}
    members = configuration_of(0, weights)
    return Trusted(genesis_hash(genesis), settings.engine, members, Ed25519Verifier(keys))


def _check_weights(genesis: Genesis, engine: str) -> None:
    """Refuse weights where they would not count."""
    weights = {validator.party: validator.weight for validator in genesis.validators}
    if not ENGINES[engine].weighted and len(set(weights.values())) > 1:
        text = f"{engine} counts all alike, and the weights are {weights}; make them equal"
        raise InputError([Problem("validators", text)])


def check_voting(genesis: Genesis, engine: str, where: str) -> None:
    """Refuse elections on an engine where they would not count, or cut validators off.

    Args:
        engine: one of `REPLICA_ENGINES`.
        where: the genesis comes from, for people.
    """
    chosen = ENGINES[engine]
    if genesis.voting not in ELECTIONS or chosen.elects:
        return
    reason = (
        "tells validators without a vote nothing"
        if chosen.weighted
        else "finds out by itself who decides"
    )
    able = [name for name, one in ENGINES.items() if one.network and one.elects]
    text = f"voting is {genesis.voting!r}, and {engine} {reason}; take one of {', '.join(able)}"
    raise InputError([Problem(where, f"{text}, or make voting {FIXED!r}")])


def _check_limits(genesis: Genesis, where: str) -> None:
    """Refuse transactions that would not fit a block: they, and others, would wait for ever."""
    limits = genesis.limits
    size, most = limits.envelope_bytes + limits.payload_bytes, BLOCK_BYTES_MAX - ITEM_BYTES
    if size > most:
        text = (
            f"envelope_bytes {limits.envelope_bytes} and payload_bytes {limits.payload_bytes} are "
            f"{size} bytes together; one entry of the log takes {most}: lower them"
        )
        raise InputError([Problem(where, text)])


def accept_rotation(home: Path, rotation: Rotation) -> str:
    """Know a member by its new key from the next start on; return its name.

    The member's own signer takes the key into use.

    Args:
        home: of any validator of the network; it must not run.
        rotation: what the member's signer has made, signed with the key that is known.
    Raises:
        InputError: no member has the old key, or the old key does not vouch for the new one.
    """
    settings = read_settings(home)
    chain = genesis_hash(read_genesis(home / GENESIS))
    for member in settings.members:
        known = bytes.fromhex(member.public_key)
        if check_rotation(rotation, chain=chain, name=member.name, known=known):
            break
    else:
        text = "is of no member: nobody has its old key, or that key has not signed it"
        raise InputError([Problem("rotation", text)])
    changed = msgspec.structs.replace(member, public_key=rotation.new_public.hex())
    members = [changed if one is member else one for one in settings.members]
    settings = msgspec.structs.replace(settings, members=members)
    if member.name == settings.name:
        use_key(home / SIGNER, rotation.number)
    write_settings(home, settings)
    return member.name
