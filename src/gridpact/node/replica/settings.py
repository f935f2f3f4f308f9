"""`node.json`: who a validator is, who the others are, and where each of them is found."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

import msgspec

from gridpact.consensus.configuration import Faults, next_weights
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import write_atomically
from gridpact.node.p2p import Member

NODE = "node.json"
PUBLIC_KEY_BYTES = 32
ONE_WAY_MS_MAX = 10_000
"""Elections take twenty times as long: longer ones are of no use."""
PORT_MAX = 2**16 - 1

Place = tuple[str, object, type[msgspec.Struct]]
"""Where in the file something stands, what it is, and what it should be."""


class ReplicaMember(Member, frozen=True):
    """A validator as the others know it, with the key that signs what it says in the protocol."""

    public_key: str
    """Ed25519, in hexadecimal."""


class WeightChange(msgspec.Struct, frozen=True):
    """Other voting weights, from a height of the ledger on."""

    height: int
    weights: dict[str, int]


class ReplicaSettings(msgspec.Struct, frozen=True):
    """What a validator's process needs to know, as `node.json` in its folder."""

    engine: str
    name: str
    """Party id of this validator."""
    members: list[ReplicaMember]
    """All validators, this one too. `host` and `port` are where the others reach it."""
    one_way_ms: int
    """99th percentile of how long a message takes; timeouts follow from it."""
    trace: bool
    """Whether all events are written to a file, to replay them in the simulator."""
    listen_host: str = ""
    """Where this validator listens, when that is not where the others reach it; empty: there."""
    listen_port: int = 0
    """The same for its port; 0: the one that the others use."""
    metrics_port: int = 0
    """Where figures are served on `metrics_host`; 0: nowhere."""
    metrics_host: str = "127.0.0.1"
    changes: list[WeightChange] = []
    """In order of height; the same on all validators. Only on chains with a genesis file of version
    3: later ones have their weights in the ledger."""

    def weights_at(self, height: int, first: Mapping[str, int]) -> tuple[tuple[str, int], ...]:
        """Return the voting weights that a height of the ledger leads to, two decisions later.

        Weights under which the heaviest minority could stop the others do not come into force.

        Args:
            first: weights of the genesis.
        """
        held = dict(first)
        for change in self.changes:
            if change.height < height:
                faulty = (len(change.weights) - 1) // 2
                held = next_weights(held, change.weights, faulty, Faults.CRASH)
        return tuple(sorted(held.items()))

    @property
    def own(self) -> ReplicaMember:
        """This validator as the others reach it."""
        return next(member for member in self.members if member.name == self.name)

    @property
    def listening(self) -> ReplicaMember:
        """This validator at the address on which it listens."""
        own = self.own
        host, port = self.listen_host or own.host, self.listen_port or own.port
        return msgspec.structs.replace(own, host=host, port=port)

    @property
    def others(self) -> list[ReplicaMember]:
        """The other validators."""
        return [member for member in self.members if member.name != self.name]


def write_settings(home: Path, settings: ReplicaSettings) -> None:
    """Write `node.json`, or write it anew: a validator reads it when it starts."""
    data = msgspec.json.format(msgspec.json.encode(settings)) + b"\n"
    write_atomically(home / NODE, data)


def read_settings(home: Path) -> ReplicaSettings:
    """Read a validator's `node.json`.

    Raises:
        InputError: no such file, not one of ours, or keys and values that it cannot have: all of
            them are named.
    """
    path = home / NODE
    try:
        data = path.read_bytes()
        found = msgspec.json.decode(data)
    except (OSError, msgspec.MsgspecError, ValueError) as error:
        raise InputError([Problem(str(path), f"no settings of a validator: {error}")]) from error
    unknown = list(_unknown_keys(found))
    try:
        settings = msgspec.convert(found, ReplicaSettings)
    except msgspec.ValidationError as error:
        texts = [*unknown, f"no settings of a validator: {error}"]
        raise InputError([Problem(str(path), text) for text in texts]) from error
    if texts := [*unknown, *wrong_values(settings)]:
        raise InputError([Problem(str(path), text) for text in texts])
    return settings


def _unknown_keys(found: object) -> Iterator[str]:
    """Name keys that mean nothing: a misspelt one would leave its default in force."""
    places: list[Place] = [("", found, ReplicaSettings)]
    places += _listed(found, "members", ReplicaMember)
    places += _listed(found, "changes", WeightChange)
    for where, held, kind in places:
        if not isinstance(held, dict):
            continue
        known = kind.__struct_fields__
        for key in held.keys() - set(known):
            yield (
                f"{where}{key} is {held[key]!r}, but there is no such key; remove it, or name one "
                f"of: {', '.join(known)}"
            )


def _listed(found: object, key: str, kind: type[msgspec.Struct]) -> list[Place]:
    """Return each entry of a list with its place, or nothing where there is no list."""
    held = found.get(key) if isinstance(found, dict) else None
    entries = held if isinstance(held, list) else []
    return [(f"{key}[{i}].", one, kind) for i, one in enumerate(entries)]


def wrong_values(settings: ReplicaSettings) -> Iterator[str]:
    """Name values that no validator can run with, each with its range."""
    names = [member.name for member in settings.members]
    if settings.engine not in REPLICA_ENGINES:
        yield f"engine {settings.engine!r} is not one of: {', '.join(REPLICA_ENGINES)}"
    if settings.name not in names:
        yield f"name {settings.name!r} is not one of the members: {', '.join(names) or 'none'}"
    if len(set(names)) < len(names):
        yield f"members are {', '.join(names)}; there must be each name once"
    numbers = [
        ("one_way_ms", settings.one_way_ms, 0, ONE_WAY_MS_MAX, "5 suits one machine"),
        ("listen_port", settings.listen_port, 0, PORT_MAX, "0 is the port that the others use"),
        ("metrics_port", settings.metrics_port, 0, PORT_MAX, "0 serves no figures"),
    ]
    hosts = [("listen_host", settings.listen_host), ("metrics_host", settings.metrics_host)]
    for i, member in enumerate(settings.members):
        hosts.append((f"members[{i}].host", member.host))
        text = f"name the port on which {member.name} is reached"
        numbers.append((f"members[{i}].port", member.port, 1, PORT_MAX, text))
        if not _is_public_key(member.public_key):
            yield (
                f"members[{i}].public_key {member.public_key!r} is not 64 hexadecimal digits; "
                f"`gridpact signer show` prints that of {member.name}"
            )
    for key, value, least, most, remedy in numbers:
        if not least <= value <= most:
            yield f"{key} {value} is not in {least}..{most}; {remedy}"
    for key, host in hosts:
        if not _is_host(host):
            yield f"{key} {host!r} is no name or address of a machine; correct it"


def _is_public_key(text: str) -> bool:
    try:
        return len(bytes.fromhex(text)) == PUBLIC_KEY_BYTES
    except ValueError:
        return False


def _is_host(host: str) -> bool:
    """Whether the operating system can be asked for this name; that it knows it is another matter.

    Python raises UnicodeError, and no OSError, for names that can belong to nobody.
    """
    try:
        host.encode("idna")
    except UnicodeError:
        return False
    return "\0" not in host
