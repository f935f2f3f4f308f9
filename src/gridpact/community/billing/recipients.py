"""The attachment which proves that a document names the persons whom the ledger has."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.members.identity_hashes import derive_opening
from gridpact.ledger.kernel.key_parts import parse_namespace
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.ledger.rules.identities import IDENTITY, identity_key

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office

RECIPIENT = "recipient.json"
"""The attachment, which has a `PartyProof` under `buyer`, `seller` or both."""


class PartyProof(msgspec.Struct, frozen=True, omit_defaults=True):
    """The proof of a member's hashes, and the openings of the values that a document shows."""

    proof: bytes
    name: bytes
    iban: bytes = b""


def list_identity_keys(office: Office, members: Iterable[str]) -> list[str]:
    """Return the keys of the hashes that the ledger has of these members."""
    return [key for key in map(identity_key, members) if key in office.entries]


def list_bill_sources(bill: ClosedBill) -> list[bytes]:
    """Return a bill's further proofs without those of its parties' hashes."""
    return [proof for proof in bill.source_proofs if parse_namespace(_read_key(proof)) != IDENTITY]


def _read_key(proof: bytes) -> str:
    state = read_proof(proof).state
    return state.key if state else ""


def attach_recipient(
    document: Document, bill: ClosedBill, salts: Mapping[str, bytes]
) -> dict[str, bytes]:
    """Return a document's attachment by its name, or nothing if its block has no hashes."""
    proofs = {_read_key(proof): proof for proof in bill.source_proofs}
    members = {"buyer": bill.member, "seller": bill.seller}
    if document.kind == "self_billed":
        members = {"seller": bill.member}
    parties = {}
    for role, member in members.items():
        if member not in salts or identity_key(member) not in proofs:
            continue
        party, salt = getattr(document, role), salts[member]
        # Both parties get a seller's invoice, and must not be able to guess an IBAN that it omits.
        shows_iban = not document.organiser or party.iban.encode() in write_xml(document)
        parties[role] = PartyProof(
            proofs[identity_key(member)],
            derive_opening(salt, "name", party.name),
            derive_opening(salt, "iban", party.iban) if party.iban and shows_iban else b"",
        )
    return {RECIPIENT: msgspec.json.encode(parties)} if parties else {}
