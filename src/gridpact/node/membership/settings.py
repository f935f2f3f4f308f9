"""`node.json`: a validator's identity, its peers and their addresses."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import msgspec

from gridpact.consensus.configuration import Faults, next_weights
from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_bytes, write_atomically
from gridpact.node.p2p import Member
from gridpact.node.p2p.listen_host import choose_listen_host

NODE = "node.json"
PUBLIC_KEY_BYTES = 32
ONE_WAY_MS_MAX = 10_000
"""Upper limit of `one_way_ms`; an election takes twenty times as long."""
PORT_MAX = 2**16 - 1

_Section = tuple[str, object, type[msgspec.Struct]]
"""(key path in the file, decoded value, expected type)"""


class ReplicaMember(Member, frozen=True):
    """A validator's public member entry, with the key that signs its consensus messages."""

    public_key: str
    """Ed25519, in hexadecimal."""


class WeightChange(msgspec.Struct, frozen=True):
    """New voting weights from a ledger height on."""

    height: int
    weights: dict[str, int]


class ReplicaSettings(msgspec.Struct, frozen=True):
    """Settings of a validator process, stored as `node.json` in its home folder."""

    engine: str
    name: str
    """Party id of this validator."""
    members: list[ReplicaMember]
    """This validator, and those whose keys are not on the ledger, with advertised addresses."""
    one_way_ms: int
    """99th percentile of the one-way message delay, from which the timeouts are derived."""
    trace: bool
    """Whether all events are recorded in a file, for replay in the simulator."""
    listen_host: str = ""
    """Host to listen on; empty means the advertised host, or all addresses behind NAT."""
    listen_port: int = 0
    """Port to listen on; 0 means the advertised port."""
    metrics_port: int = 0
    """Port on `metrics_host` at which metrics are served; 0 disables them."""
    metrics_host: str = "127.0.0.1"
    changes: list[WeightChange] = []
    """Weight changes in order of height, identical on all validators. They apply only to chains
    with a version 3 genesis file; later chains keep their weights in the ledger."""
    addresses: dict[str, str] = {}
    """`HOST:PORT` of validators that have moved since they got their seat, by name."""

    def weights_at(self, height: int, first: Mapping[str, int]) -> tuple[tuple[str, int], ...]:
        """Return the voting weights for a ledger height, which take effect two commits later.

        A change is ignored if it would let the heaviest minority block the other validators.

        Args:
            first: the genesis weights.
        """
        weights = dict(first)
        for change in self.changes:
            if change.height < height:
                faulty = (len(change.weights) - 1) // 2
                weights = next_weights(weights, change.weights, faulty, Faults.CRASH)
        return tuple(sorted(weights.items()))

    @property
    def own(self) -> ReplicaMember:
        """This validator with its advertised address."""
        return next(member for member in self.members if member.name == self.name)

    @property
    def listening(self) -> ReplicaMember:
        """This validator with its listen address."""
        own = self.own
        host, port = self.listen_host or choose_listen_host(own.host), self.listen_port or own.port
        return msgspec.structs.replace(own, host=host, port=port)

    @property
    def others(self) -> list[ReplicaMember]:
        """The other validators."""
        return [member for member in self.members if member.name != self.name]


def write_settings(home: Path, settings: ReplicaSettings) -> None:
    """Write `node.json` atomically; a validator reads it at startup."""
    data = msgspec.json.format(msgspec.json.encode(settings)) + b"\n"
    write_atomically(home / NODE, data)


def read_settings(home: Path) -> ReplicaSettings:
    """Read a validator's `node.json`.

    Raises:
        InputError: the file is missing or malformed, or has invalid keys or values, all of which
            are listed.
    """
    path = home / NODE
    try:
        data = read_bytes(path)
        document = msgspec.json.decode(data)
    except (OSError, msgspec.MsgspecError, ValueError) as error:
        raise InputError(
            [Problem(str(path), f"is not a valid settings file of a validator: {error}")]
        ) from error
    unknown = list(_unknown_keys(document))
    try:
        settings = msgspec.convert(document, ReplicaSettings)
    except msgspec.ValidationError as error:
        texts = [*unknown, f"is not a valid settings file of a validator: {error}"]
        raise InputError([Problem(str(path), text) for text in texts]) from error
    if texts := [*unknown, *find_invalid_values(settings)]:
        raise InputError([Problem(str(path), text) for text in texts])
    return settings


def _unknown_keys(document: object) -> Iterator[str]:
    """Yield an error for each unknown key, since a misspelling would leave a default in force."""
    sections: list[_Section] = [("", document, ReplicaSettings)]
    sections += _list_sections(document, "members", ReplicaMember)
    sections += _list_sections(document, "changes", WeightChange)
    for where, section, kind in sections:
        if not isinstance(section, dict):
            continue
        known = kind.__struct_fields__
        for key in section.keys() - set(known):
            yield (
                f"{where}{key} is {section[key]!r}, but there is no such key; remove it, or name "
                f"one of: {', '.join(known)}"
            )


def _list_sections(document: object, key: str, kind: type[msgspec.Struct]) -> list[_Section]:
    """Return each entry of the list under `key` with its path; empty if there is no list."""
    value = document.get(key) if isinstance(document, dict) else None
    entries = value if isinstance(value, list) else []
    return [(f"{key}[{i}].", entry, kind) for i, entry in enumerate(entries)]


def find_invalid_values(settings: ReplicaSettings) -> Iterator[str]:
    """Yield an error for each invalid value, with its allowed range."""
    names = [member.name for member in settings.members]
    if settings.engine not in REPLICA_ENGINES:
        yield f"engine {settings.engine!r} is not one of: {', '.join(REPLICA_ENGINES)}"
    if settings.name not in names:
        yield f"name {settings.name!r} is not one of the members: {', '.join(names) or 'none'}"
    if len(set(names)) < len(names):
        yield f"members are {', '.join(names)}; each name must occur only once"
    numbers = [
        ("one_way_ms", settings.one_way_ms, 0, ONE_WAY_MS_MAX, "5 is suitable on a single machine"),
        ("listen_port", settings.listen_port, 0, PORT_MAX, "0 is the port that the others use"),
        ("metrics_port", settings.metrics_port, 0, PORT_MAX, "0 disables metrics"),
    ]
    hosts = [("listen_host", settings.listen_host), ("metrics_host", settings.metrics_host)]
    for i, member in enumerate(settings.members):
        hosts.append((f"members[{i}].host", member.host))
        text = f"name the port on which {member.name} is reached"
        numbers.append((f"members[{i}].port", member.port, 1, PORT_MAX, text))
        if not _is_public_key(member.public_key):
            yield (
                f"members[{i}].public_key {member.public_key!r} is not 64 hexadecimal digits; "
                f"`gridpact validator signer show` prints that of {member.name}"
            )
    for key, value, minimum, maximum, remedy in numbers:
        if not minimum <= value <= maximum:
            yield f"{key} {value} is not in {minimum}..{maximum}; {remedy}"
    for key, host in hosts:
        if not is_host(host):
            yield f"{key} {host!r} is not a host name or address; correct it"
    yield from check_addresses(settings.addresses)


def check_addresses(addresses: dict[str, str]) -> Iterator[str]:
    """Yield a message for each entry of `addresses` that is not `HOST:PORT`."""
    for name, address in addresses.items():
        if split_address(address) is None:
            yield f"addresses.{name} {address!r} is not HOST:PORT, such as 10.0.0.2:7101"


def split_address(text: str) -> tuple[str, int] | None:
    """Return the host and port of `HOST:PORT`, or None if the text has another form."""
    host, _, port = text.rpartition(":")
    if host and is_host(host) and re.fullmatch("[0-9]{1,5}", port) and 0 < int(port) <= PORT_MAX:
        return host.strip("[]"), int(port)
    return None


def _is_public_key(text: str) -> bool:
    try:
        return len(bytes.fromhex(text)) == PUBLIC_KEY_BYTES
    except ValueError:
        return False


def is_host(host: str) -> bool:
    """Return whether the name can be passed to the resolver, whether or not it resolves.

    Python raises UnicodeError instead of OSError for malformed host names.
    """
    try:
        host.encode("idna")
    except UnicodeError:
        return False
    return "\0" not in host
