"""Comparison of the persons that a document names with the hashes that the ledger has of them."""

from datetime import UTC, datetime
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.billing.recipients import PartyProof
from gridpact.community.views.proofs.invoice_data import INVOICES
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.key_parts import parse_bill_key
from gridpact.ledger.kernel.proofs import ProofError, check_proof, read_proof
from gridpact.ledger.rules.identities import Identity, hash_field, identity_key
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from gridpact.community.views.proofs.invoice_data import InvoiceData


class ProvedRecipient(NamedTuple):
    """The result of comparing a document's recipient, and its seller if that is a member."""

    status: str
    """`confirmed`; `unproved` without a proof; `changed` since a cancelled original."""
    texts: list[str]
    since_s: int | None = None
    """Time since which all compared details hold, in Unix seconds, if they are confirmed."""


def compare_recipient(
    data: InvoiceData, bill_key: str, attachment: bytes, root: bytes
) -> ProvedRecipient:
    """Compare the members' names and IBANs on a document; raise ProofError if they differ.

    Args:
        attachment: the document's `recipient.json`; empty if it has none.
        root: hash of the block in which the bill is proved.
    """
    try:
        proofs = msgspec.json.decode(attachment or b"{}", type=dict[str, PartyProof])
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ProofError(f"the proof of the recipient cannot be read: {error}") from error
    # The bill decides whose proofs are needed, so that a forger cannot choose them.
    member, bill_name = parse_bill_key(bill_key)
    members = {"buyer" if data.type_code in INVOICES else "seller": member}
    if seller := parse_seller(bill_name):
        members["seller"] = seller
    texts, times_s = [], []
    for role, member in members.items():
        if role not in proofs:
            text = f"the {role} is not confirmed: this document has no proof of the name and IBAN"
            return ProvedRecipient("unproved", [text])
        proof, (name, iban) = proofs[role], data.parties[role]
        identity = _open_identity(proof, member, root)
        is_same_iban = not iban or hash_field(proof.iban, iban) == identity.iban
        if hash_field(proof.name, name) != identity.name or not is_same_iban:
            text = f"the {role}'s name or IBAN is not the one that the ledger has for {member}"
            if not data.earlier_number:
                raise ProofError(text)
            # A replacement has the original's block, and often corrects a name.
            return ProvedRecipient("changed", [f"{text} in the block of {data.earlier_number}"])
        times_s.append(max(identity.name_since_s, identity.iban_since_s if iban else 0))
        details = f"the name {name}" + (f" and the IBAN {iban}" if iban else "")
        texts.append(f"the ledger has had {details} for {member} since {_format_day(times_s[-1])}")
    return ProvedRecipient("confirmed", texts, max(times_s))


def _open_identity(proof: PartyProof, member: str, root: bytes) -> Identity:
    claim = check_proof(read_proof(proof.proof), root).state
    identity = open_claim(claim).value if claim and claim.key == identity_key(member) else None
    if not isinstance(identity, Identity):
        raise ProofError(f"the proof of the recipient is not that of the member {member}")
    return identity


def _format_day(time_s: int) -> str:
    try:
        return f"{datetime.fromtimestamp(time_s, UTC):%Y-%m-%d} (UTC)"
    except (ValueError, OverflowError, OSError) as error:
        raise ProofError(f"the proof of the recipient has the impossible time {time_s}") from error
