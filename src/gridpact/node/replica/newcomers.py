"""Validators that are added to a network while it runs: new folders, and word of them to others.

Nobody restarts: a validator looks at its `node.json` from time to time, and talks to members that
were not there before. All else in that file counts from the next start on.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from pathlib import Path

import msgspec
import structlog

from gridpact.consensus.engines import ENGINES, REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically, write_durably
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.replica.folders import GENESIS, check_genesis, make_keys, read_genesis
from gridpact.node.replica.settings import (
    NODE,
    ReplicaMember,
    ReplicaSettings,
    read_settings,
    write_settings,
    wrong_values,
)

LOOK_S = 1.0
"""How often a validator looks whether its settings have changed."""

_log = structlog.get_logger(__name__)


def make_newcomer(home: Path, like: Path, name: str, host: str, port: int) -> ReplicaMember:
    """Make the folder of a validator that a network does not know yet.

    Args:
        home: of the newcomer, empty or absent.
        like: folder with `node.json` and `genesis.json` of any validator of the network.
        name: that nobody there has.
        host: where the others will reach it, on `port`.
    Returns:
        What the others have to know of it: see `admit`.
    Raises:
        InputError: the folder is not empty, the name is taken, the address is none, or the engine
            of the network adds no validators.
    """
    settings = read_settings(like)
    _check_engine(settings, read_genesis(like / GENESIS), name)
    return _make(home, like / GENESIS, settings, name, host, port)


def make_founder(
    home: Path, genesis: Path, engine: str, name: str, host: str, port: int
) -> ReplicaMember:
    """Make the folder of a validator of a network that begins; see `make_newcomer`.

    Args:
        genesis: file of the chain, the same for all founders.
        engine: one of `REPLICA_ENGINES`.
        name: of one of the validators of the genesis file.
    Raises:
        InputError: the folder is not empty, no such engine or validator, or the address is none.
    """
    if engine not in REPLICA_ENGINES:
        text = f"{engine!r} is not one of: {', '.join(REPLICA_ENGINES)}"
        raise InputError([Problem("--engine", text)])
    chain = read_genesis(genesis)
    check_genesis(chain, engine)
    founders = [validator.party for validator in chain.validators]
    if name not in founders:
        text = f"{name!r} is not one of the validators of {genesis}: {', '.join(founders)}"
        raise InputError([Problem("--name", text)])
    return _make(home, genesis, ReplicaSettings(engine, name, [], 5, trace=False), name, host, port)


def _make(
    home: Path, genesis: Path, settings: ReplicaSettings, name: str, host: str, port: int
) -> ReplicaMember:
    """Write the folder of a validator that knows the members of these settings, and itself."""
    if home.exists() and any(home.iterdir()):
        raise InputError([Problem(str(home), "is not empty; choose a new folder")])
    own = msgspec.structs.replace(settings, name=name, trace=False, listen_host="", listen_port=0)
    own = msgspec.structs.replace(own, metrics_port=0, changes=[])
    where = str(home / NODE)
    _with(own, ReplicaMember(name, host, port, "", "0" * 64), where)  # or nothing is written
    chain = genesis_hash(read_genesis(genesis))
    member = make_keys(home, settings.engine, chain, name, host, port)
    write_durably(home / GENESIS, genesis.read_bytes())
    write_settings(home, _with(own, member, where))
    return member


def write_member(path: Path, member: ReplicaMember) -> None:
    """Write what others have to know of a validator."""
    write_atomically(path, msgspec.json.format(msgspec.json.encode(member)) + b"\n")


def read_member(path: Path) -> ReplicaMember:
    """Read what `write_member` wrote; InputError when it is something else."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=ReplicaMember)
    except (OSError, msgspec.MsgspecError, UnicodeDecodeError) as error:
        text = f"no newcomer: {error}; `gridpact join` writes such a file"
        raise InputError([Problem(str(path), text)]) from error


def admit(home: Path, member: ReplicaMember) -> None:
    """Add a member to the settings of a validator, which may run meanwhile.

    Raises:
        InputError: another one has its name, address or keys, or the engine adds no validators.
    """
    settings = read_settings(home)
    _check_engine(settings, read_genesis(home / GENESIS), member.name)
    if member not in settings.members:
        write_settings(home, _with(settings, member, str(home / NODE)))


def _check_engine(settings: ReplicaSettings, genesis: Genesis, name: str) -> None:
    """Refuse a validator that neither founds the network nor can join it later."""
    founders = {validator.party for validator in genesis.validators}
    if name not in founders and not ENGINES[settings.engine].grows:
        able = ", ".join(name for name, engine in ENGINES.items() if engine.grows)
        text = f"{settings.engine} adds no validators while it runs; these do: {able}"
        raise InputError([Problem("engine", text)])


def _with(settings: ReplicaSettings, member: ReplicaMember, where: str) -> ReplicaSettings:
    """Return settings with one more member; InputError when it is no new one."""
    for held in settings.members:
        taken = [
            key
            for key, is_same in (
                ("name", held.name == member.name),
                ("address", (held.host, held.port) == (member.host, member.port)),
                ("certificate", held.certificate == member.certificate),
                ("public_key", held.public_key == member.public_key),
            )
            if is_same
        ]
        if taken:
            text = f"{held.name} has the same {' and '.join(taken)} as the newcomer {member.name!r}"
            raise InputError([Problem(where, f"{text}; give it its own")])
    found = msgspec.structs.replace(settings, members=[*settings.members, member])
    if texts := list(wrong_values(found)):
        raise InputError([Problem(where, text) for text in texts])
    return found


async def watch_members(
    home: Path, settings: ReplicaSettings, meet: Callable[[ReplicaMember], None]
) -> None:
    """Call `meet` for every member that is added to a validator's settings."""
    known = {member.name for member in settings.members}
    read_ns = _changed_ns(home)
    while True:
        await asyncio.sleep(LOOK_S)
        changed_ns = _changed_ns(home)
        if changed_ns == read_ns:
            continue
        read_ns = changed_ns
        try:
            for member in read_settings(home).members:
                if member.name not in known:
                    meet(member)
                    known.add(member.name)
                    address = f"{member.host}:{member.port}"
                    _log.info("validator met", name=member.name, address=address)
        except InputError as error:
            _log.warning("settings not taken up", reason=str(error))


def _changed_ns(home: Path) -> int:
    try:
        return (home / NODE).stat().st_mtime_ns
    except OSError:
        return 0
