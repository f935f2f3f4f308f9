"""A member's statement of certificates: proofs of its daily use in a month, under one block."""

from __future__ import annotations

import re
from calendar import monthrange
from typing import Literal, NamedTuple

import msgspec

from gridpact.core.model.certificates import DailyUse, UseLine
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.certificates.keys import use_key
from gridpact.ledger.kernel.proofs import (
    ProofError,
    ProofFile,
    check_proof,
    proof_bytes,
    read_proof,
)

_MONTH = re.compile(r"[1-9][0-9]{3}-(0[1-9]|1[0-2])")


class _File(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The JSON file. Nothing in it is trusted until the proofs have been checked."""

    format: Literal["gridpact-certificates"]
    member: str
    month: str
    proofs: list[msgspec.Raw]
    """A proof for every day of the month, so that the member cannot leave out a bad one."""


class ProvedUse(NamedTuple):
    """A day's consumption, with the lines of the certificates that cover it."""

    day: str
    use: DailyUse
    lines: tuple[UseLine, ...]


class VerifiedStatement(NamedTuple):
    """The contents of a statement whose proofs are valid."""

    member: str
    month: str
    height: int
    days: list[ProvedUse]


def list_statement_keys(member: str, month: str) -> list[str]:
    """Return the state keys that a statement proves; empty if `month` is not like 2026-11."""
    if not _MONTH.fullmatch(month):
        return []
    _, days = monthrange(int(month[:4]), int(month[5:]))
    return [use_key(member, f"{month}-{day:02}") for day in range(1, days + 1)]


def encode_statement(member: str, month: str, proofs: list[ProofFile]) -> bytes:
    """Return the file with the proofs of `list_statement_keys`."""
    raw = [msgspec.Raw(proof_bytes(proof)) for proof in proofs]
    return msgspec.json.encode(_File("gridpact-certificates", member, month, raw)) + b"\n"


def verify_statement(data: bytes, root: bytes) -> VerifiedStatement:
    """Check a statement against a block hash.

    Raises:
        ProofError: the file is malformed or incomplete, or a proof is invalid.
    """
    try:
        file = msgspec.json.decode(data, type=_File)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise ProofError(f"the statement cannot be read: {error}") from error
    keys = list_statement_keys(file.member, file.month)
    if not keys or len(keys) != len(file.proofs):
        raise ProofError("the statement does not have one proof for each day of its month")
    days, height = [], 0
    for key, raw in zip(keys, file.proofs, strict=True):
        proved = check_proof(read_proof(bytes(raw)), root)
        if proved.state is None or proved.state.key != key:
            raise ProofError(f"the statement lacks the proof of {key!r}")
        statement, height = open_claim(proved.state), proved.record.height
        if isinstance(statement.value, DailyUse):
            days.append(ProvedUse(key.rpartition("/")[2], statement.value, statement.use))
    if not days:
        raise ProofError("the statement proves no consumption")
    return VerifiedStatement(file.member, file.month, height, days)
