"""Home folders of validators that found or join a network, and their admission by peers.

If the genesis has seats, a folder needs nothing else. Otherwise `node.json` lists the peers' keys,
and each validator polls it for new members. Other changes to it take effect at the next start.
"""

import asyncio
from collections.abc import Callable
from pathlib import Path

import msgspec

from gridpact.consensus.engines import ENGINES, REPLICA_ENGINES, protocol_of
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import PROOF_BYTES_MAX, read_bytes, write_atomically, write_durably
from gridpact.core.log import get_logger
from gridpact.ledger.app.genesis_files import genesis_hash, genesis_to_json
from gridpact.ledger.rules.genesis import Genesis, Seat
from gridpact.node.membership.accepted_keys import read_rotations, write_rotations
from gridpact.node.membership.known_seats import (
    KNOWN_SEATS,
    KnownSeats,
    read_known_seats,
    write_known_seats,
)
from gridpact.node.membership.layout import GENESIS, SIGNER
from gridpact.node.membership.roster import Roster, to_member
from gridpact.node.membership.settings import (
    NODE,
    ReplicaMember,
    ReplicaSettings,
    find_invalid_values,
    read_settings,
    write_settings,
)
from gridpact.node.replica.folders import check_genesis, make_keys, read_genesis
from gridpact.node.signer.folder import bind_key

ONE_WAY_MS = 5
"""Message delay in new settings, which suits one machine or a local network."""
POLL_S = 1.0
"""Interval at which a validator polls its settings file after its start, and after a change."""
POLL_GROWTH, POLL_MAX_S = 1.1, 10.0
"""While the file stays the same, the interval grows by this factor up to this limit."""

_log = get_logger(__name__)


def write_seated_home(
    home: Path, genesis: Genesis, engine: str, seat: Seat, like: Path | None
) -> None:
    """Complete a folder that has the keys of a seat; see `gridpact.node.candidacy.join_network`.

    Raises:
        InputError: the engine cannot run this chain or add the seat, or its name is taken.
    """
    check_genesis(genesis, engine)
    known = None if like is None else read_known_seats(like, genesis)
    check_seat(seat, known)
    if not ENGINES[engine].changes_seats and all(seat.name != s.name for s in genesis.seats):
        text = f"has no seat for {seat.name!r}, and {engine} cannot add validators later"
        raise InputError([Problem(GENESIS, text)])
    members = [to_member(seat)]
    if not genesis.seats:
        if like is None:
            text = "has no keys of its validators; add --like with a copy of a validator's files"
            raise InputError([Problem(GENESIS, text)])
        members += [member for member in read_settings(like).members if member.name != seat.name]
    kind = protocol_of(engine).family
    bind_key(home / SIGNER, kind=kind, chain=genesis_hash(genesis), name=seat.name)
    write_atomically(home / GENESIS, genesis_to_json(genesis))
    own = read_known_seats(home, genesis)
    if known is not None and (own is None or own.height < known.height):
        write_known_seats(home, known)
    if like is not None and not (home / NODE).exists() and (rotations := read_rotations(like)):
        write_rotations(home, rotations)
    # The settings come last, because they mark the folder as a validator's.
    if not (home / NODE).exists():
        write_settings(home, ReplicaSettings(engine, seat.name, members, ONE_WAY_MS, trace=False))


def check_seat(own: Seat, known: KnownSeats | None) -> None:
    """Reject a seat whose name another validator has or had."""
    if known is None:
        return
    # The certificate identifies a seat, because its signing key may have been rotated.
    others = [seat for seat in known.live if seat.certificate != own.certificate]
    if any(seat.name == own.name for seat in (*others, *known.former)):
        text = (
            f"the name {own.name!r} belongs to another or a removed validator, and names are never "
            "reused; run `gridpact community candidate` with a new name"
        )
        raise InputError([Problem(KNOWN_SEATS, text)])


def make_newcomer(home: Path, like: Path, name: str, host: str, port: int) -> ReplicaMember:
    """Create the home folder of a validator that will join an existing network.

    Args:
        home: the new validator's folder, empty or absent.
        like: a folder with the `node.json` and `genesis.json` of any existing validator.
        name: a name that no member has.
        host: the host at which peers reach the new validator, on `port`.

    Returns:
        The member entry to pass to `admit` on the other validators.

    Raises:
        InputError: the folder is not empty, the name is taken, the address is invalid, or the
            network's engine cannot add validators.
    """
    settings = read_settings(like)
    _check_newcomer(like, settings, name)
    rotations = read_rotations(like)
    member = _write_home(home, like / GENESIS, settings, name, host, port)
    if rotations:
        write_rotations(home, rotations)  # old commits carry the signatures of replaced keys
    return member


def make_founder(
    home: Path, genesis: Path, engine: str, name: str, host: str, port: int
) -> ReplicaMember:
    """Create the home folder of a genesis validator; see `make_newcomer`.

    Args:
        genesis: the chain's genesis file, identical for all founders.
        engine: one of `REPLICA_ENGINES`.
        name: a validator named in the genesis file.

    Raises:
        InputError: the folder is not empty, the engine or validator is unknown, or the address is
            invalid.
    """
    if engine not in REPLICA_ENGINES:
        text = f"{engine!r} is not one of: {', '.join(REPLICA_ENGINES)}"
        raise InputError([Problem("--engine", text)])
    chain = read_genesis(genesis, PROOF_BYTES_MAX)
    check_genesis(chain, engine)
    founders = [validator.party for validator in chain.validators]
    if name not in founders:
        text = f"{name!r} is not one of the validators of {genesis}: {', '.join(founders)}"
        raise InputError([Problem("--name", text)])
    return _write_home(
        home, genesis, ReplicaSettings(engine, name, [], ONE_WAY_MS, trace=False), name, host, port
    )


def _write_home(
    home: Path, genesis: Path, settings: ReplicaSettings, name: str, host: str, port: int
) -> ReplicaMember:
    """Write a home folder whose members are those of `settings` plus the new validator."""
    if home.exists() and any(home.iterdir()):
        raise InputError([Problem(str(home), "is not empty; choose a new folder")])
    own = msgspec.structs.replace(settings, name=name, trace=False, listen_host="", listen_port=0)
    own = msgspec.structs.replace(own, metrics_port=0, changes=[])
    where = str(home / NODE)
    # Validate with placeholder keys first, so that bad input writes nothing.
    _add_member(own, ReplicaMember(name, host, port, "", "0" * 64), where)
    chain = genesis_hash(read_genesis(genesis, PROOF_BYTES_MAX))
    member = make_keys(home, settings.engine, chain, name, host, port)
    write_durably(home / GENESIS, genesis.read_bytes())
    write_settings(home, _add_member(own, member, where))
    return member


def write_member(path: Path, member: ReplicaMember) -> None:
    """Write a validator's public member entry as JSON."""
    write_atomically(path, msgspec.json.format(msgspec.json.encode(member)) + b"\n")


def read_member(path: Path) -> ReplicaMember:
    """Read a file written by `write_member`; raise InputError if it is invalid."""
    try:
        return msgspec.json.decode(read_bytes(path), type=ReplicaMember)
    except (OSError, msgspec.MsgspecError, UnicodeDecodeError) as error:
        text = f"is not a newcomer's file: {error}; `gridpact validator join` writes such a file"
        raise InputError([Problem(str(path), text)]) from error


def admit(home: Path, member: ReplicaMember) -> None:
    """Add a member to the settings of a validator, which may be running.

    Raises:
        InputError: another member has its name, address or keys, or the engine cannot add
            validators.
    """
    settings = read_settings(home)
    _check_newcomer(home, settings, member.name)
    if member not in settings.members:
        write_settings(home, _add_member(settings, member, str(home / NODE)))


def check_admits(home: Path) -> None:
    """Raise InputError if the genesis has seats, because then only a proposal adds a validator."""
    genesis = read_genesis(home / GENESIS)
    if genesis.seats:
        raise InputError([Problem(str(home), _explain_admission(read_settings(home).engine))])


def _check_newcomer(home: Path, settings: ReplicaSettings, name: str) -> None:
    """Reject a validator that `node.json` cannot add to the network of a folder."""
    genesis = read_genesis(home / GENESIS)
    is_founder = any(validator.party == name for validator in genesis.validators)
    if is_founder and not genesis.seats:
        return
    if Roster(home, settings, genesis).is_governed:
        raise InputError([Problem(str(home), _explain_admission(settings.engine))])
    if not ENGINES[settings.engine].grows:
        able = ", ".join(name for name, engine in ENGINES.items() if engine.grows)
        text = (
            f"{settings.engine} cannot add validators to a running network; engines that can: "
            f"{able}"
        )
        raise InputError([Problem("engine", text)])


def _explain_admission(engine: str) -> str:
    """Return how a network under rules 6 gets another validator."""
    if not ENGINES[engine].changes_seats:
        return f"only the founders take part in this network, because {engine} cannot add seats"
    return (
        "this network admits validators by proposal: the newcomer runs `gridpact community "
        "candidate`, and a validator passes its file to `gridpact validator proposal new FOLDER "
        "--admit FILE`; founders need no `validator admit`"
    )


def _add_member(settings: ReplicaSettings, member: ReplicaMember, where: str) -> ReplicaSettings:
    """Return the settings with a member added; raise InputError on a duplicate or bad value."""
    for existing in settings.members:
        duplicates = [
            key
            for key, is_same in (
                ("name", existing.name == member.name),
                ("address", (existing.host, existing.port) == (member.host, member.port)),
                ("certificate", existing.certificate == member.certificate),
                ("public_key", existing.public_key == member.public_key),
            )
            if is_same
        ]
        if duplicates:
            keys = " and ".join(duplicates)
            text = f"{existing.name} has the same {keys} as the newcomer {member.name!r}"
            raise InputError([Problem(where, f"{text}; the newcomer needs its own")])
    extended = msgspec.structs.replace(settings, members=[*settings.members, member])
    if texts := list(find_invalid_values(extended)):
        raise InputError([Problem(where, text) for text in texts])
    return extended


async def watch_members(
    home: Path, settings: ReplicaSettings, meet: Callable[[ReplicaMember], None]
) -> None:
    """Call `meet` for every member that is added to a validator's settings."""
    known = {member.name for member in settings.members}
    read_ns, pause_s = _modified_ns(home), POLL_S
    while True:
        await asyncio.sleep(pause_s)
        changed_ns = _modified_ns(home)
        if changed_ns == read_ns:
            pause_s = min(pause_s * POLL_GROWTH, POLL_MAX_S)
            continue
        read_ns, pause_s = changed_ns, POLL_S
        try:
            for member in read_settings(home).members:
                if member.name not in known:
                    meet(member)
                    known.add(member.name)
                    address = f"{member.host}:{member.port}"
                    _log.info("peer added", name=member.name, address=address)
        except InputError as error:
            _log.warning("changed settings rejected", reason=str(error))


def _modified_ns(home: Path) -> int:
    try:
        return (home / NODE).stat().st_mtime_ns
    except OSError:
        return 0
