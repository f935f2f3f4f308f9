"""`verify`: check a proof offline, without its ledger."""

import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_BAD_INPUT, EXIT_FAILED_CHECK, file_bytes, print_json
from gridpact.core.errors import InputError, Problem, hash_from
from gridpact.core.files import PROOF_BYTES_MAX

if TYPE_CHECKING:
    from gridpact.ledger.kernel.blocks import Record

DECISION = b'"gridpact-decision"'
"""Marker at the start of files written by `ledger prove --decision`."""
ANCHORED = b'"gridpact-anchored"'
"""Marker at the start of files written by `ledger prove --anchored`."""
STATEMENT = b'"gridpact-certificates"'
"""Marker at the start of a member's statement of certificates."""
PAGE = b"%PDF-"
"""Marker at the start of a community's PDF documents, which embed a proof."""
_PICTURE = re.compile(rb"\xff\xd8\xff|\x89PNG|GIF8|II\*\0|MM\0\*|RIFF....WEBP|....ftyp", re.DOTALL)
"""The start of a JPEG, PNG, GIF, TIFF, WebP or HEIC file."""
_ASK_A_PARTNER = (
    "Check the PDF on the page /check of a partner that runs a validator. Get its address from "
    "that partner, and not from the office."
)


def verify(
    proof: Annotated[
        Path,
        typer.Argument(
            help="Proof written by `ledger prove`, or a community's invoice, credit note or "
            "contract (PDF)."
        ),
    ],
    root: Annotated[
        str,
        typer.Option(
            help="Block hash (64 hexadecimal digits) from a source that you trust. `ledger prove` "
            "prints it, and `ledger audit` prints that of the last block. For a PDF, give its "
            "check code. Omit it with --parent or --validators."
        ),
    ] = "",
    validators: Annotated[
        Path | None,
        typer.Option(
            help="For an invoice or a credit note: the community's own folder, or that of a "
            "partner's validator. The PDF's block, total, number and account are checked in its "
            "ledger. To check only the validators' signatures, also on a proof from `ledger prove "
            "--decision`, a folder with a trusted partner's `node.json` and `genesis.json` is "
            "enough, or on pbft a `genesis.json` with seats.",
        ),
    ] = None,
    parent: Annotated[
        str | None,
        typer.Option(
            help="Address of a validator of the community's parent chain, or its folder. The "
            "proof's block must be anchored there. Only the ledger's id is sent.",
        ),
    ] = None,
    community: Annotated[
        str,
        typer.Option(
            help="With --parent: your community's name there. Without it, a proof of any "
            "community on that parent chain is valid."
        ),
    ] = "",
    as_json: Json = False,
) -> None:
    """Verify a proof without its ledger, and print its contents.

    An invoice is confirmed, not confirmed or rejected; only a ledger in --validators confirms it.
    The exit code is 1 if the file is rejected, 2 if the given files cannot decide or the document
    has been cancelled, and 0 if the file agrees with what you gave.

    Example: `gridpact verify bill.proof --root 5f1c...`,
    `gridpact verify 2026-0017.pdf --validators sonnfeld`,
    `gridpact verify 2026-0017.pdf --parent https://anchors.example.org --community sonnfeld`
    """
    from gridpact.ledger.kernel.proofs import ProofError

    if [bool(root), bool(parent), validators is not None].count(True) != 1:
        text = "give either --root (a block hash or a PDF's check code), --parent or --validators"
        raise InputError([Problem("verify", text)])
    if community and not parent:
        raise InputError([Problem("--community", "is a name on a parent chain; add --parent")])
    data = file_bytes(proof, PROOF_BYTES_MAX)
    if _PICTURE.match(data):
        text = "is a picture, which has no data to check; give the PDF as the community sent it"
        raise InputError([Problem(str(proof), text)])
    if validators is None and DECISION in data[: len(DECISION) * 4]:
        text = f"{proof} is a commit proof; verify it with --validators instead of --root"
        raise InputError([Problem("verify", text)])
    try:
        if data.startswith(PAGE):
            _verify_pdf(proof, root, validators, parent, community, as_json=as_json)
        elif validators is not None:
            _verify_decision(data, validators, as_json=as_json)
        elif STATEMENT in data[: len(STATEMENT) * 4]:
            from gridpact.apps.cli.proofs.certificate_text import print_verified_statement

            if parent:
                text = "statements are not anchored; give the statement's block hash with --root"
                raise InputError([Problem("--parent", text)])
            print_verified_statement(data, hash_from(root, "--root"), as_json=as_json)
        else:
            from gridpact.apps.cli.proofs.entry_text import print_entry, verify_entry

            root, anchor = _find_anchor(data, parent, community) if parent else (root, None)
            is_anchored = ANCHORED in data[: len(ANCHORED) * 4]
            entry = verify_entry(data, hash_from(root, "--root"), anchor, is_anchored=is_anchored)
            print_entry(entry, as_json=as_json)
    except ProofError as error:
        _fail(str(error), is_rejected=True, as_json=as_json)


def _fail(reason: str, *, is_rejected: bool, as_json: bool, **facts: str) -> None:
    result = "rejected" if is_rejected else "not confirmed"
    if as_json:
        print_json({"ok": False, "result": result, "reason": reason, **facts})
    else:
        typer.echo(f"{result}: {reason}", err=True)
    sys.exit(EXIT_FAILED_CHECK if is_rejected else EXIT_BAD_INPUT)


def _verify_pdf(
    path: Path,
    code: str,
    validators: Path | None,
    parent: str | None,
    community: str,
    *,
    as_json: bool,
) -> None:
    """Verify and describe a community's document; raise ProofError if it is invalid."""
    from gridpact.apps.cli.proofs.invoice_text import XML, print_verified_invoice

    files = _read_attachments(path)
    contracts = [files[name] for name in files if name.endswith(".contract.json")]
    if contracts and XML not in files:  # A true contract must not lend its verdict to an invoice.
        from gridpact.apps.cli.proofs.contract_text import print_verified_contract

        if not code:
            text = "does not serve contracts; give the contract's check code with --root"
            raise InputError([Problem("--parent" if parent else "--validators", text)])
        print_verified_contract(contracts[0], code, as_json=as_json)
        return
    from gridpact.apps.cli.proofs.partner_text import REASONS
    from gridpact.community.views.proofs.issued import Status
    from gridpact.community.views.proofs.trust import DocumentStatusError, UnconfirmedError
    from gridpact.node.membership.layout import LEDGER
    from gridpact.node.storage.store import DATABASE

    # The `ledger` commands take the subfolder, so users give it here too.
    if validators and validators.name == LEDGER and (validators / DATABASE).is_file():
        validators = validators.parent
    proof = next((files[name] for name in files if name.endswith(".proof.json")), None)
    if proof is None or not files.get(XML):
        text = "contains no proof; give a community's invoice, credit note or contract"
        raise InputError([Problem(str(path), text)])
    code, anchor = _find_anchor(proof, parent, community) if parent else (code, None)
    record = _read_block(proof)
    try:
        print_verified_invoice(
            files, proof, record, code=code, anchor=anchor, validators=validators, as_json=as_json
        )
    except DocumentStatusError as error:
        is_forged = error.status is Status.OTHER_TOTAL
        reason = f"{path.name} {REASONS[error.status]}"
        _fail(reason, is_rejected=is_forged, as_json=as_json, document=error.status)
    except UnconfirmedError as error:
        reason = f"{path.name}: {error}. {_ASK_A_PARTNER}"
        _fail(reason, is_rejected=False, as_json=as_json)


def _read_block(proof: bytes) -> Record:
    from gridpact.core.codec import CodecError
    from gridpact.ledger.kernel.blocks import read_record
    from gridpact.ledger.kernel.proofs import ProofError, read_proof

    try:
        return read_record(read_proof(proof).record)
    except CodecError as error:
        raise ProofError(f"the block record cannot be read: {error}") from error


def _find_anchor(data: bytes, parent: str, community: str) -> tuple[str, dict[str, object]]:
    """Return the hash of a proof's block as the parent chain has it, and the anchor's facts."""
    from gridpact.apps.cli.proofs.audit import locate_parent
    from gridpact.apps.cli.proofs.parent_source import load_history
    from gridpact.ledger.kernel.proofs import ProofError
    from gridpact.node.verification.anchor_history import require_anchor

    if ANCHORED in data[: len(ANCHORED) * 4]:
        text = "this proof contains its anchor; give the parent's block hash with --root"
        raise InputError([Problem("--parent", text)])
    record = _read_block(data)
    loaded = load_history(locate_parent(parent), [record.genesis], "--parent")
    history, anchor = require_anchor(loaded, record)
    if community not in {"", history.community}:
        raise ProofError(f"it was anchored by {history.community}, and not by {community}")
    return anchor.record.hex(), {
        "community": history.community,
        "time": anchor.time,
        "time_s": anchor.time_s,
        "parent": history.parent.hex(),
        "source": parent,
    }


def _read_attachments(path: Path) -> dict[str, bytes]:
    from pypdf import PdfReader
    from pypdf.errors import PyPdfError

    from gridpact.ledger.kernel.proofs import ProofError

    try:
        attachments = dict(PdfReader(path).attachments)
    except PyPdfError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error}")]) from error
    # An accounting program may read the copy that was not checked.
    if any(len(copies) > 1 for copies in attachments.values()):
        raise ProofError("it has two attachments of the same name")
    return {name: copies[0] for name, copies in attachments.items()}


def _verify_decision(data: bytes, home: Path, *, as_json: bool) -> None:
    """Verify a commit proof and print its block; raise ProofError if it is invalid."""
    from gridpact.ledger.kernel.blocks import record_hash
    from gridpact.node.replica import trusted_by
    from gridpact.node.verification.commit_proofs import check_decision

    record = check_decision(data, trusted_by(home))
    block_hash = record_hash(record).hex()
    if as_json:
        print_json(
            {"ok": True, "trusted": "commit-proof", "height": record.height, "record": block_hash}
        )
    else:
        typer.echo(f"proof ok: the validators committed block {record.height}, hash {block_hash}")
