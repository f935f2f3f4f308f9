"""The verification of an invoice's or credit note's PDF, and its result for the terminal."""

import sys
from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.output import EXIT_BAD_INPUT, print_json
from gridpact.apps.cli.proofs.entry_text import verify_entry
from gridpact.apps.cli.proofs.partner_text import describe_values
from gridpact.community.billing.commit_attachment import COMMIT
from gridpact.community.billing.recipients import RECIPIENT
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.community.views.proofs.claims import build_document_claim
from gridpact.community.views.proofs.comparison import compare_with_proof
from gridpact.community.views.proofs.invoice_data import read_invoice_data
from gridpact.community.views.proofs.issued import Status
from gridpact.community.views.proofs.recipient import compare_recipient
from gridpact.community.views.proofs.trust import Confirmation, UnconfirmedError, confirm_block
from gridpact.ledger.app.genesis_files import genesis_from_bytes
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.check_code import HASH_DIGITS, digits_from
from gridpact.ledger.kernel.proofs import ProofError, check_proof, read_proof
from gridpact.ledger.supply.bills import parse_seller
from gridpact.node.verification.block_lookup import has_identities_from_start

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.ledger.kernel.blocks import Record

XML = "factur-x.xml"
_FURTHER_PROOFS = (".source-bill.json", ".provenance.json")
_ADVICE = "to have it confirmed, check it on the page /check of your community or of a partner"
_COMPARE_PAGE = "compare the printed page with these values, which come from the PDF's data"


def print_verified_invoice(
    files: Mapping[str, bytes],
    proof: bytes,
    record: Record,
    *,
    code: str,
    anchor: dict[str, object] | None,
    validators: Path | None,
    as_json: bool,
) -> None:
    """Verify a document against a check code, an anchored block hash or a validator's folder.

    Args:
        files: the PDF's attachments, of which `proof` is that of the bill, in the block `record`.
        code: a check code or block hash; empty with `validators`.

    Raises:
        ProofError: the document is invalid.
        UnconfirmedError: the validator's folder cannot confirm it.
        DocumentStatusError: its ledger does not have the document as a valid one.
    """
    root = _complete_code(code, record_hash(record)) if code else record_hash(record)
    entry = verify_entry(proof, root, anchor)
    if entry.statement is None:
        raise ProofError("the proof is of a transaction, not of a bill")
    further = (files[name] for name in files if name.endswith(_FURTHER_PROOFS))
    states = (check_proof(read_proof(source), root).state for source in further)
    sources = [open_claim(state) for state in states if state is not None]
    is_ledger_known = bool(anchor or validators)
    comparison = compare_with_proof(
        files[XML], entry.statement, entry.currency, sources, is_ledger_known=is_ledger_known
    )
    data = read_invoice_data(files[XML], entry.currency)
    recipient = compare_recipient(data, entry.statement.key, files.get(RECIPIENT, b""), root)
    claim = build_document_claim(data, entry.statement.key, files.get(STORED_FORM))
    facts = entry.facts | {"readings": comparison.readings.to_json()}
    facts["recipient"] = {"status": recipient.status, "since_s": recipient.since_s}
    evidence = "its energy is in an anchored block" if anchor else "its energy fits the check code"
    trust = entry.texts
    proved = read_proof(proof)
    genesis = genesis_from_bytes(proved.genesis) if proved.genesis else None
    needs_recipient = False
    has_ledger = validators is not None and (validators / LEDGER).is_dir()
    confirmed: tuple[str, ...] = ()
    if validators:
        commit = files.get(COMMIT.format(height=record.height), b"")
        last_day = data.parse_last_day()
        asked = claim if has_ledger else None
        confirmation = confirm_block(validators, record, proved.state, last_day, commit, asked)
        needs_recipient = confirmation.needs_recipient
        confirmed = confirmation.confirmed
        facts["trusted"], genesis = confirmation.evidence, genesis or confirmation.genesis
        evidence, trust = _describe_signers(confirmation, validators, record.height)
    # Without this, a forger would remove the attachment that contradicts it.
    needs_recipient |= genesis is not None and has_identities_from_start(genesis)
    lacks_recipient = needs_recipient and recipient.status == "unproved"
    if validators and lacks_recipient:
        raise UnconfirmedError(recipient.texts[0])
    is_partial = lacks_recipient or recipient.status == "changed" or not comparison.is_complete
    facts["complete"] = not is_partial
    unchecked = ["fees", "vat_rates", "due"]
    if has_ledger:
        facts["document"] = Status.ISSUED
    if validators and has_ledger and not is_partial:
        is_proved = recipient.status == "confirmed" and bool(parse_seller(entry.statement.key))
        values = describe_values(data, claim, confirmed, comparison, is_seller_proved=is_proved)
        facts |= {"confirmed": values.confirmed, "unconfirmed": values.unconfirmed}
        unchecked = [*values.unconfirmed]
        facts["result"] = "confirmed"
        party = "the office" if (validators / SETTINGS).exists() else "the partner"
        texts = [f"confirmed by {party} whose ledger is in {validators}", *values.texts]
        texts += [*comparison.texts, *recipient.texts, _COMPARE_PAGE]
    else:
        facts["result"] = "not confirmed"
        reason = f"{evidence}, which does not show that it was issued"
        if is_partial:
            reason = "its proof does not cover all that it states"
        texts = [f"not confirmed: {reason}", *trust, *comparison.texts]
        if lacks_recipient or recipient.status == "changed":
            texts += recipient.texts
        if not has_ledger:
            texts.append(_ADVICE)
    lacks_ledger = validators is not None and not has_ledger
    doubts = {
        "ledger": not is_ledger_known,
        "total": lacks_ledger,
        "account": lacks_ledger,
        "recipient": recipient.status != "confirmed",
        "page": True,
    }
    facts["unchecked"] = [*unchecked, *(name for name, applies in doubts.items() if applies)]
    facts["text"] = "\n".join(texts)
    # A forger can call any document a replacement, but a code cannot tell it from an honest one.
    is_unconfirmed = is_partial and validators is not None
    if as_json:
        print_json(facts | {"ok": False, "reason": "\n".join(texts)} if is_unconfirmed else facts)
    else:
        typer.echo("\n".join(texts))
    if is_unconfirmed:
        sys.exit(EXIT_BAD_INPUT)


def _complete_code(code: str, block_hash: bytes) -> bytes:
    """Return the trusted block hash, given it or the check code with which it must begin."""
    digits = digits_from(code, "--root")
    if len(digits) == HASH_DIGITS:
        return bytes.fromhex(digits)
    if not block_hash.hex().startswith(digits):
        text = f"its block hash is {block_hash.hex()}, which does not begin with {digits}"
        raise ProofError(text)
    return block_hash


def _describe_signers(confirmation: Confirmation, home: Path, height: int) -> tuple[str, list[str]]:
    """Return what a commit proof shows, and the lines that name its signers."""
    if confirmation.evidence == "ledger":
        return "", []
    founders = ", ".join(validator.party for validator in confirmation.genesis.validators)
    signers = f"they are the founders in {home} ({founders}), or successors that these admitted"
    return f"a quorum of validators signed its energy in block {height}", [signers]
