"""Verify proofs of bills and carbon statements offline, without trusting the ledger's operator."""

from dataclasses import dataclass

from gridpact.core.arguments import check_types
from gridpact.core.errors import InputError, Problem, hash_from
from gridpact.core.files import PROOF_BYTES_MAX, too_large
from gridpact.core.model import Bill, BillLine, CarbonLine, CarbonStatement
from gridpact.ledger.app.proof_values import Statement, open_claim
from gridpact.ledger.kernel.proofs import ProofError, check_proof, read_proof


@dataclass(frozen=True, slots=True)
class ProvedBill:
    """A bill whose inclusion in a ledger has been verified."""

    key: str
    """`bill/<participant>/<day>`."""
    bill: Bill
    lines: tuple[BillLine, ...]
    """All lines of the bill, in order."""
    height: int
    """Height of the block against which the proof was verified."""


@dataclass(frozen=True, slots=True)
class ProvedCarbon:
    """A carbon statement whose inclusion in a ledger has been verified."""

    key: str
    """`carbon/<participant>/<day>`."""
    statement: CarbonStatement
    lines: tuple[CarbonLine, ...]
    """All lines of the statement, in order."""
    height: int
    """Height of the block against which the proof was verified."""


def verify_bill(proof: bytes, root: str) -> ProvedBill:
    """Verify a proof written by `Result.prove_bill` or `gridpact ledger prove --bill`.

    Args:
        proof: contents of the proof file.
        root: the block hash as 64 hexadecimal digits, from a source you trust.

    Raises:
        InputError: the root is malformed, or the proof does not prove a bill under it.
    """
    statement, height = _verify_statement(proof, root)
    if statement is None or not isinstance(statement.value, Bill):
        raise InputError(
            [Problem("proof", "is not a proof of a bill; create one with `ledger prove --bill`")]
        )
    return ProvedBill(statement.key, statement.value, statement.lines, height)


def verify_carbon(proof: bytes, root: str) -> ProvedCarbon:
    """Verify a proof written by `Result.prove_carbon` or `gridpact ledger prove --carbon`.

    Args:
        proof: contents of the proof file.
        root: the block hash as 64 hexadecimal digits, from a source you trust.

    Raises:
        InputError: the root is malformed, or the proof does not prove a carbon statement under it.
    """
    statement, height = _verify_statement(proof, root)
    if statement is None or not isinstance(statement.value, CarbonStatement):
        message = "is not a proof of a carbon statement; create one with `ledger prove --carbon`"
        raise InputError([Problem("proof", message)])
    return ProvedCarbon(statement.key, statement.value, statement.carbon, height)


def _verify_statement(proof: bytes, root: str) -> tuple[Statement | None, int]:
    """Verify a proof against a root; return the proved statement and the block height."""
    check_types(proof=(proof, bytes | bytearray | memoryview | str), root=(root, str))
    if len(proof) > PROOF_BYTES_MAX:
        raise too_large("proof", PROOF_BYTES_MAX)
    root_hash = hash_from(root, "root")
    try:
        proved = check_proof(read_proof(proof), root_hash)
        statement = None if proved.state is None else open_claim(proved.state)
    except ProofError as error:
        raise InputError([Problem("proof", f"refused: {error}")]) from error
    return statement, proved.record.height
