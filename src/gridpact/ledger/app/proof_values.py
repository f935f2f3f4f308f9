"""Decoding of proved state values into bills, accounts and slots."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.codec import CodecError, Wire, decode
from gridpact.core.model import Bill, BillLine, CarbonLine, CarbonStatement, CreditNote
from gridpact.core.model.certificates import DailyUse, UseLine, drop_withdrawn
from gridpact.ledger.app.genesis_files import genesis_from_bytes, genesis_hash, genesis_to_bytes
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel.proofs import ProofError, ProofFile, StateClaim
from gridpact.ledger.kernel.trees import Frontier, leaf_hash
from gridpact.ledger.settlement.carbon import NO_CARBON, add_carbon

if TYPE_CHECKING:
    from gridpact.ledger.kernel.blocks import Record
    from gridpact.ledger.rules.genesis import Genesis


@dataclass(frozen=True, slots=True)
class Statement:
    """A proved state entry with the verified lines that accompanied it."""

    key: str
    value: Wire | None
    lines: tuple[BillLine, ...] = ()
    """Lines of a bill or credit note."""
    carbon: tuple[CarbonLine, ...] = ()
    """Lines of a carbon statement."""
    use: tuple[UseLine, ...] = ()
    """Lines of a certificate usage statement."""


def open_claim(claim: StateClaim) -> Statement:
    """Decode the value of a state claim whose Merkle path has been verified.

    Accompanying lines are verified against the value's Merkle frontier and must sum to its totals.

    Raises:
        ProofError: the value has the wrong type for its key, or the lines do not match it.
    """
    if claim.value is None:
        return Statement(claim.key, None)
    leaf = LEAVES.get(claim.key.partition("/")[0])
    if leaf is None:
        raise ProofError(f"{claim.key!r} has a key prefix that this release does not know")
    try:
        value = decode(leaf.wire_type, claim.value)
        if not claim.documents:
            return Statement(claim.key, value)
        summary = value.change if isinstance(value, CreditNote) else value
        if isinstance(summary, CarbonStatement):
            return Statement(claim.key, value, carbon=_carbon_lines(claim, summary))
        if isinstance(summary, DailyUse):
            return Statement(claim.key, value, use=_use_lines(claim, summary))
        if isinstance(summary, Bill):
            return Statement(claim.key, value, _bill_lines(claim, summary))
    except CodecError as error:
        raise ProofError(f"{claim.key!r}: {error}") from error
    raise ProofError(f"{claim.key!r} has lines attached but is not a bill or statement")


def with_genesis(proof: ProofFile, genesis: Genesis) -> ProofFile:
    """Add the chain's genesis to a proof, so that the verifier knows the currency."""
    version = max(2, proof.version)
    return msgspec.structs.replace(proof, version=version, genesis=genesis_to_bytes(genesis))


def currency_of(proof: ProofFile, record: Record) -> str:
    """Return the chain's currency, or "" if the proof has no genesis.

    Args:
        record: block record whose hash has been verified.

    Raises:
        ProofError: the genesis does not match the record's genesis hash.
    """
    if not proof.genesis:
        return ""
    try:
        genesis = genesis_from_bytes(proof.genesis)
    except CodecError as error:
        raise ProofError(f"the genesis cannot be read: {error}") from error
    if genesis_hash(genesis) != record.genesis:
        raise ProofError("the genesis does not match the block's genesis hash")
    return genesis.currency


def _bill_lines(claim: StateClaim, bill: Bill) -> tuple[BillLine, ...]:
    lines = tuple(decode(BillLine, document.data) for document in claim.documents)
    _check_tree(claim, bill.lines, bill.frontier)
    if sum(line.amount_nano for line in lines) != bill.total_nano:
        raise ProofError("the lines do not sum to the bill's total")
    return lines


def _carbon_lines(claim: StateClaim, statement: CarbonStatement) -> tuple[CarbonLine, ...]:
    lines = tuple(decode(CarbonLine, document.data) for document in claim.documents)
    _check_tree(claim, statement.lines, statement.frontier)
    if add_carbon(NO_CARBON, lines, statement.frontier) != statement:
        raise ProofError("the lines do not sum to the statement")
    return lines


def _use_lines(claim: StateClaim, statement: DailyUse) -> tuple[UseLine, ...]:
    lines = tuple(decode(UseLine, document.data) for document in claim.documents)
    _check_tree(claim, statement.lines, statement.frontier)
    retired_wh = [0] * len(statement.starts_s)
    for line in drop_withdrawn(lines):
        if line.retired is not None and line.retired.storage is None:
            for index, energy_wh in enumerate(line.retired.energy_wh[: len(retired_wh)]):
                retired_wh[index] += energy_wh
    if retired_wh != statement.retired_wh:
        raise ProofError("the lines do not sum to the statement's retired energy")
    return tuple(drop_withdrawn(lines))


def _check_tree(claim: StateClaim, count: int, hashes: list[bytes]) -> None:
    frontier = Frontier()
    for document in claim.documents:
        frontier = frontier.append(leaf_hash(document.salt + document.data))
    if frontier.count != count or list(frontier.hashes) != hashes:
        raise ProofError(f"the {frontier.count} lines differ from the {count} in {claim.key!r}")
