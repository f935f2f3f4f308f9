"""Genesis files: JSON for editing, and canonical bytes for the hash that identifies a chain.

The table of keys is `docs/reference/ledger-folder.md`. What is hashed is the canonical encoding of
the same values, so spaces and key order in the file do not matter.
"""

import json
from functools import cache
from typing import Annotated, Any, get_args, get_origin

import msgspec

from gridpact.core.codec import CodecError, Name, Wire, decode, encode, tagged_hash
from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.user_functions import FUNCTION_PREFIX
from gridpact.ledger.app import genesis3, genesis4, genesis5, genesis6
from gridpact.ledger.app.markets import MECHANISMS
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.policy.office import FeeBasis
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import GENESIS3_RULES, KNOWN_RULES, RULES_VERSION

GENESIS_VERSION = 4
"""Format version of new files without terms; `genesis5.VERSION` is that of real markets."""
_SCHEMAS: dict[Any, type[Wire]] = {
    3: genesis3.Genesis,
    4: genesis4.Genesis,
    5: genesis5.Genesis,
    6: genesis6.Genesis,
}
_PARSE_ERRORS = (msgspec.MsgspecError, CodecError, ValueError, TypeError, KeyError)


def genesis_hash(genesis: Genesis) -> bytes:
    """Return the chain id, to which every signature is bound."""
    return tagged_hash(b"gridpact/genesis/v1", genesis_to_bytes(genesis))


def genesis_to_json(genesis: Genesis) -> bytes:
    """Write the genesis file, with keys named and bytes in hexadecimal."""
    return json.dumps(_to_json_value(_file_of(genesis)), indent=2).encode() + b"\n"


def genesis_to_bytes(genesis: Genesis) -> bytes:
    """Return the canonical bytes, as stored in snapshots."""
    return encode(_file_of(genesis))


def genesis_from_bytes(data: bytes) -> Genesis:
    """Decode a genesis from its canonical bytes.

    Raises:
        CodecError: the bytes are not a genesis of a supported version.
    """
    try:
        head = msgspec.msgpack.decode(data)
        version, rules = head[:2] if isinstance(head, list) and len(head) > 1 else (None, None)
        if problem := _version_problem(version, rules):
            raise CodecError(problem)
        return _read(decode(_SCHEMAS.get(version, genesis4.Genesis), data))
    except (msgspec.MsgspecError, KeyError, TypeError) as error:
        raise CodecError(f"not a genesis: {error}") from error


def _file_of(genesis: Genesis) -> Wire:
    if genesis.version == genesis6.VERSION:
        return genesis6.write(genesis)
    if genesis.version == genesis5.VERSION:
        return genesis5.write(genesis)
    is_plain = not (genesis.terms or genesis.seats or genesis.rehearsal or genesis.succession)
    invariant(is_plain, "terms and seats need genesis version 5")
    return genesis.genesis3_file or genesis4.write(genesis)


def genesis_from_json(data: bytes, where: str, writer: str = "") -> Genesis:
    """Parse and validate a genesis file of any supported version.

    Args:
        writer: gridpact version that wrote the ledger, if known.

    Raises:
        InputError: the file is not JSON, a key is missing, unknown or of the wrong type, the
            version is unsupported, or values are inconsistent.
    """
    try:
        document = msgspec.json.decode(data)
        named = document if isinstance(document, dict) else {}
        if "duty_key" in named:
            text = "is a candidate file; give the genesis.json that the office has sent"
            raise InputError([Problem(where, text)])
        version = named.get("version")
        if problem := _version_problem(version, named.get("app_version"), writer):
            raise InputError([Problem(where, problem)])
        shape = _SCHEMAS.get(version, genesis4.Genesis)
        file = msgspec.convert(_fields(document, shape), shape)
        encode(file)
        genesis = _read(file)
    except genesis4.UnknownMarketError as error:
        raise InputError([Problem(where, str(error))]) from error
    except (*_PARSE_ERRORS, RecursionError) as error:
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
    """Return an error message if the file or rules version is unsupported, else ""."""
    return version_problem("genesis version", version, [*_SCHEMAS], writer) or version_problem(
        "app_version", rules, KNOWN_RULES, writer
    )


def _problems(genesis: Genesis) -> list[str]:
    """Return the semantic errors of a genesis that matches its schema."""
    errors = []
    is_v3 = genesis.genesis3_file is not None
    oldest, newest = (GENESIS3_RULES,) * 2 if is_v3 else (GENESIS3_RULES + 1, RULES_VERSION)
    if genesis.version == genesis5.VERSION:
        oldest = genesis5.FIRST_RULES
    if genesis.version == genesis6.VERSION:
        oldest = genesis6.FIRST_RULES
    if not oldest <= genesis.app_version <= newest:
        allowed = f"{oldest}" if oldest == newest else f"{oldest} to {newest}"
        errors.append(
            f"app_version is {genesis.app_version}; a file of version {genesis.version} "
            f"may have {allowed}"
        )
    for field, ids in (
        ("parties", [party.party for party in genesis.parties]),
        ("markets", [market.market for market in genesis.markets]),
        ("validators", [validator.party for validator in genesis.validators]),
    ):
        if len(set(ids)) != len(ids) or not ids:
            errors.append(f"{field}: needs at least one entry and unique ids; found {ids}")
    for market in genesis.markets:
        errors.extend(MECHANISMS[market.mechanism].problems(market))
    if isinstance(genesis.genesis3_file, genesis3.Genesis):
        errors.extend(genesis3.problems(genesis.genesis3_file))
    else:
        errors.extend(genesis4.problems(genesis))
        errors.extend(genesis5.list_problems(genesis))
        errors.extend(genesis6.list_problems(genesis))
    return errors


# Conversion between structs and JSON objects


def _to_json_value(value: object) -> object:
    """Turn structs into objects with field names, bytes into hexadecimal."""
    if isinstance(value, genesis4.NamedRules):
        return {
            "name": value.name,
            "rules": _to_json_value(decode(_rules(value.name), value.rules)),
        }
    if isinstance(value, Wire):
        fields = type(value).__struct_fields__
        return {field: _to_json_value(getattr(value, field)) for field in fields}
    if isinstance(value, list | tuple):
        return [_to_json_value(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value


@cache  # resolving the annotations is slow, and each opening of a ledger needs them
def _list_fields(struct: type[Wire]) -> tuple[msgspec.structs.FieldInfo, ...]:
    return msgspec.structs.fields(struct)


def _fields(value: object, struct: type[Wire]) -> list[object]:
    """Turn an object with field names into the list that the struct is encoded as."""
    fields = _list_fields(struct)
    names = {field.name for field in fields}
    if not isinstance(value, dict) or set(value) != names:
        actual = sorted(value) if isinstance(value, dict) else type(value).__name__
        raise ValueError(f"{struct.__name__} needs the keys {sorted(names)}, found {actual}")
    if struct is genesis4.NamedRules:
        shape = _rules(value["name"])
        rules = msgspec.convert(_fields(value["rules"], shape), shape)
        return [value["name"], encode(rules)]
    return [_item(value[field.name], field.type) for field in fields]


def _rules(name: object) -> type[Wire]:
    if isinstance(name, str) and name.startswith(FUNCTION_PREFIX):
        return MECHANISMS[name].rules
    if not isinstance(name, str) or name not in genesis4.RULES:
        raise genesis4.UnknownMarketError(genesis4.describe_unknown_name(name))
    return genesis4.RULES[name]


def _item(value: object, kind: Any) -> object:
    """Convert a JSON value to the representation that a struct field expects."""
    if value is None:
        return None
    if get_origin(kind) is Annotated and get_origin(get_args(kind)[0]) in {list, tuple}:
        kind = get_args(kind)[0]
    structs = [candidate for candidate in (kind, *get_args(kind)) if _is_struct(candidate)]
    if get_origin(kind) in {list, tuple} and structs and isinstance(value, list):
        return [_fields(item, structs[0]) for item in value]
    is_name = isinstance(value, str) and Name in get_args(kind)  # such as the terms' region
    is_fee_basis = isinstance(value, int) and FeeBasis in get_args(kind)
    if structs and not (is_name or is_fee_basis):
        return _fields(value, structs[0])
    is_bytes = kind is bytes or bytes in get_args(kind)
    return bytes.fromhex(value) if is_bytes and isinstance(value, str) else value


def _is_struct(kind: object) -> bool:
    return isinstance(kind, type) and issubclass(kind, Wire)
