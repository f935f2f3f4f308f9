"""Genesis files: JSON for people, canonical bytes for the hash that names a chain.

The table of keys is `docs/ledger-folder.md`. What is hashed is the canonical encoding of the same
values, so spaces and key order in the file do not matter.
"""

from __future__ import annotations

import json
from typing import Any, get_args, get_origin

import msgspec

from gridpact.core.codec import CodecError, Wire, decode, encode, tagged_hash
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.app import genesis3, genesis4
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import KNOWN_RULES, RELEASED_RULES, RULES_VERSION

GENESIS_VERSION = 4
"""Of new files."""
_SHAPES: dict[Any, type[Wire]] = {3: genesis3.Genesis, 4: genesis4.Genesis}
_WRONG = (msgspec.MsgspecError, CodecError, ValueError, TypeError, KeyError)


def genesis_hash(genesis: Genesis) -> bytes:
    """Name the chain: every signature is bound to this hash."""
    return tagged_hash(b"gridpact/genesis/v1", genesis_to_bytes(genesis))


def genesis_to_json(genesis: Genesis) -> bytes:
    """Write the genesis file, with keys named and bytes in hexadecimal."""
    return json.dumps(_named(_file_of(genesis)), indent=2).encode() + b"\n"


def genesis_to_bytes(genesis: Genesis) -> bytes:
    """Return the canonical bytes, as snapshots have them."""
    return encode(_file_of(genesis))


def genesis_from_bytes(data: bytes) -> Genesis:
    """Read the canonical bytes.

    Raises:
        CodecError: they are none of a genesis that this gridpact reads.
    """
    try:
        head = msgspec.msgpack.decode(data)
        version, rules = head[:2] if isinstance(head, list) and len(head) > 1 else (None, None)
        if problem := _version_problem(version, rules):
            raise CodecError(problem)
        return _read(decode(_SHAPES.get(version, genesis4.Genesis), data))
    except (msgspec.MsgspecError, KeyError, TypeError) as error:
        raise CodecError(f"not a genesis: {error}") from error


def _file_of(genesis: Genesis) -> Wire:
    return genesis.released or genesis4.write(genesis)


def genesis_from_json(data: bytes, where: str, writer: str = "") -> Genesis:
    """Read a genesis file of any version.

    Args:
        writer: gridpact that wrote the ledger beside it, where that is known.

    Raises:
        InputError: not JSON, a key missing, unknown or of the wrong type, a version that this
            gridpact does not read, or what does not fit together.
    """
    try:
        document = msgspec.json.decode(data)
        named = document if isinstance(document, dict) else {}
        version = named.get("version")
        if problem := _version_problem(version, named.get("app_version"), writer):
            raise InputError([Problem(where, problem)])
        shape = _SHAPES.get(version, genesis4.Genesis)
        file = msgspec.convert(_fields(document, shape), shape)
        encode(file)
        genesis = _read(file)
    except (*_WRONG, RecursionError) as error:
        raise InputError([Problem(where, f"not a genesis file: {error}")]) from error
    problems = [Problem(where, text) for text in _problems(genesis)]
    if problems:
        raise InputError(problems)
    return genesis


def _read(file: Wire) -> Genesis:
    if isinstance(file, genesis3.Genesis):
        return genesis3.read(file)
    if isinstance(file, genesis4.Genesis):
        return genesis4.read(file)
    raise TypeError(type(file).__name__)


def _version_problem(version: object, rules: object, writer: str = "") -> str:
    """Return why a file of these versions cannot be read; empty when they are no obstacle."""
    return version_problem("genesis version", version, [*_SHAPES], writer) or version_problem(
        "app_version", rules, KNOWN_RULES, writer
    )


def _problems(genesis: Genesis) -> list[str]:
    """Return what is wrong with a file whose shape is right."""
    found = []
    released = genesis.released is not None
    oldest, newest = (RELEASED_RULES,) * 2 if released else (RELEASED_RULES + 1, RULES_VERSION)
    if not oldest <= genesis.app_version <= newest:
        allowed = f"{oldest}" if oldest == newest else f"{oldest} to {newest}"
        found.append(
            f"app_version is {genesis.app_version}; a file of version {genesis.version} "
            f"may have {allowed}"
        )
    for field, ids in (
        ("parties", [party.party for party in genesis.parties]),
        ("markets", [market.market for market in genesis.markets]),
        ("validators", [validator.party for validator in genesis.validators]),
    ):
        if len(set(ids)) != len(ids) or not ids:
            found.append(f"{field}: at least one, each id once; found {ids}")
    for market in genesis.markets:
        found.extend(MECHANISMS[market.mechanism].problems(market))
    if isinstance(genesis.released, genesis3.Genesis):
        found.extend(genesis3.problems(genesis.released))
    else:
        found.extend(genesis4.problems(genesis))
    return found


# Between structs and JSON objects


def _named(value: object) -> object:
    """Turn structs into objects with field names, bytes into hexadecimal."""
    if isinstance(value, genesis4.Named):
        return {"name": value.name, "rules": _named(decode(_rules(value.name), value.rules))}
    if isinstance(value, Wire):
        fields = type(value).__struct_fields__
        return {field: _named(getattr(value, field)) for field in fields}
    if isinstance(value, list):
        return [_named(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value


def _fields(value: object, struct: type[Wire]) -> list[object]:
    """Turn an object with field names into the list that the struct is encoded as."""
    fields = msgspec.structs.fields(struct)
    names = {field.name for field in fields}
    if not isinstance(value, dict) or set(value) != names:
        found = sorted(value) if isinstance(value, dict) else type(value).__name__
        raise ValueError(f"{struct.__name__} has the keys {sorted(names)}, found {found}")
    if struct is genesis4.Named:
        shape = _rules(value["name"])
        rules = msgspec.convert(_fields(value["rules"], shape), shape)
        return [value["name"], encode(rules)]
    return [_item(value[field.name], field.type) for field in fields]


def _rules(name: object) -> type[Wire]:
    if not isinstance(name, str) or name not in genesis4.RULES:
        known = ", ".join(sorted(genesis4.RULES))
        raise ValueError(f"{name!r} is no mechanism or register of this gridpact: {known}")
    return genesis4.RULES[name]


def _item(value: object, kind: Any) -> object:
    """Turn what JSON has under a key into what the struct's field takes."""
    if value is None:
        return None
    structs = [each for each in (kind, *get_args(kind)) if _is_struct(each)]
    if get_origin(kind) is list and structs and isinstance(value, list):
        return [_fields(item, structs[0]) for item in value]
    if structs:
        return _fields(value, structs[0])
    is_bytes = kind is bytes or bytes in get_args(kind)
    return bytes.fromhex(value) if is_bytes and isinstance(value, str) else value


def _is_struct(kind: object) -> bool:
    return isinstance(kind, type) and issubclass(kind, Wire)
