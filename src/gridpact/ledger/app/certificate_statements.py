"""A member's statement of certificates: proofs of its daily use in a month, under one block."""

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
from gridpact.ledger.rules.archived_days import ArchivedDays, archived_days_key
from gridpact.ledger.rules.terms import terms_key

_MONTH = re.compile(r"[1-9][0-9]{3}-(0[1-9]|1[0-2])")


class _File(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The JSON file. Nothing in it is trusted until the proofs have been checked."""

    format: Literal["gridpact-certificates"]
    member: str
    month: str
    market: str
    proofs: list[msgspec.Raw]
    """The proofs of `list_statement_keys`."""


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


def list_use_keys(member: str, month: str) -> list[str]:
    """Return the keys of a member's use on a month's days; empty if `month` is not like 2026-11."""
    if not _MONTH.fullmatch(month):
        return []
    _, days = monthrange(int(month[:4]), int(month[5:]))
    return [use_key(member, f"{month}-{day:02}") for day in range(1, days + 1)]


def list_statement_keys(market: str, member: str, month: str) -> list[str]:
    """Return the state keys that a statement proves.

    It has every day of the month, so that the member cannot leave out a bad one. An archived day is
    absent from the live state, so it also has the list of archived days, and the market's terms to
    show that this list is of the right market.
    """
    return [terms_key(market), archived_days_key(market), *list_use_keys(member, month)]


def encode_statement(market: str, member: str, month: str, proofs: list[ProofFile]) -> bytes:
    """Return the file with the proofs of `list_statement_keys`."""
    raw = [msgspec.Raw(proof_bytes(proof)) for proof in proofs]
    return msgspec.json.encode(_File("gridpact-certificates", member, month, market, raw)) + b"\n"


def verify_statement(data: bytes, root: bytes) -> VerifiedStatement:
    """Check a statement against a block hash.

    Raises:
        ProofError: the file is malformed or incomplete, or a proof is invalid.
    """
    try:
        file = msgspec.json.decode(data, type=_File)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        raise ProofError(f"the statement cannot be read: {error}") from error
    keys = list_statement_keys(file.market, file.member, file.month)
    if len(keys) != len(file.proofs):
        raise ProofError("the statement does not have one proof for each day of its month")
    entries, height = [], 0
    for key, raw in zip(keys, file.proofs, strict=True):
        proved = check_proof(read_proof(bytes(raw)), root)
        if proved.state is None or proved.state.key != key:
            raise ProofError(f"the statement lacks the proof of {key!r}")
        entries.append(open_claim(proved.state))
        height = proved.record.height
    terms, archived, *uses = entries
    if terms.value is None:
        raise ProofError(f"the ledger has no market {file.market!r}")
    spans = archived.value.spans if isinstance(archived.value, ArchivedDays) else []
    days = []
    for entry in uses:
        day, use = entry.key.rpartition("/")[2], entry.value
        if isinstance(use, DailyUse):
            # Only the lines name the plants, and tell official certificates from internal ones.
            if any(use.retired_wh) and not entry.use:
                raise ProofError(f"the statement lacks the retired certificates of {day}")
            days.append(ProvedUse(day, use, entry.use))
        elif any(first <= day <= last for first, last in spans):
            raise ProofError(f"{day} is archived, and the statement does not prove its consumption")
    if not days:
        raise ProofError("the statement proves no consumption")
    return VerifiedStatement(file.member, file.month, height, days)
