"""`verify`: check a proof offline, without its ledger."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, file_bytes, print_json
from gridpact.core.errors import InputError, Problem, hash_from

LARGEST_PROOF_BYTES = 2**26


def _make_root_optional(context: typer.Context, source: object) -> object:
    """Make `--root` optional if another source of trust is given."""
    if source is not None:
        context.default_map = {**(context.default_map or {}), "root": ""}
    return source


DECISION = b'"gridpact-decision"'
"""Marker at the start of files written by `ledger prove --decision`."""
ANCHORED = b'"gridpact-anchored"'
"""Marker at the start of files written by `ledger prove --anchored`."""
STATEMENT = b'"gridpact-certificates"'
"""Marker at the start of a member's statement of certificates."""
_ANCHOR_TEXT = """\
anchored by {community} on {time}, on the parent chain {parent}
this is the unsigned answer of {source}, and counts only if {community} is your community"""


PAGE = b"%PDF-"
"""Marker at the start of a community's PDF documents, which embed a proof."""
_FURTHER_PROOFS = (".source-bill.json", ".provenance.json")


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
            "prints it, and `ledger audit` prints that of the last block. For a PDF, give the "
            "check code on another member's document. Omit it with --parent or --validators."
        ),
    ],
    validators: Annotated[
        Path | None,
        typer.Option(
            is_eager=True,
            callback=_make_root_optional,
            help="For a proof from `ledger prove --decision`: a folder with any validator's "
            "`node.json` and `genesis.json`, from a source that you trust. On pbft, a "
            "`genesis.json` with seats is enough.",
        ),
    ] = None,
    parent: Annotated[
        str | None,
        typer.Option(
            is_eager=True,
            callback=_make_root_optional,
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

    The exit code is 1 if the proof is invalid.

    Example: `gridpact verify bill.proof --root 5f1c...`,
    `gridpact verify 2026-0017.pdf --parent https://anchors.example.org --community sonnfeld`
    """
    from gridpact.ledger.kernel.proofs import ProofError

    if [bool(root), bool(parent), validators is not None].count(True) != 1:
        text = (
            "give either --root, --parent or, for a proof from `ledger prove --decision`, "
            "--validators"
        )
        raise InputError([Problem("verify", text)])
    if community and not parent:
        raise InputError([Problem("--community", "is a name on a parent chain; add --parent")])
    data = file_bytes(proof, LARGEST_PROOF_BYTES)
    if validators is None and DECISION in data[: len(DECISION) * 4]:
        text = f"{proof} is a commit proof; verify it with --validators instead of --root"
        raise InputError([Problem("verify", text)])
    if validators is not None and data.startswith(PAGE):
        text = f"{proof} is a PDF; give its check code with --root instead of --validators"
        raise InputError([Problem("verify", text)])
    try:
        if validators is not None:
            _verify_decision(data, validators, as_json=as_json)
            return
        if STATEMENT in data[: len(STATEMENT) * 4]:
            from gridpact.apps.cli.proofs.certificate_text import print_verified_statement

            if parent:
                text = "statements are not anchored; give the statement's block hash with --root"
                raise InputError([Problem("--parent", text)])
            print_verified_statement(data, hash_from(root, "--root"), as_json=as_json)
            return
        xml, sources, anchor = b"", list[bytes](), None
        if data.startswith(PAGE):
            files = _read_attachments(proof)
            if contracts := [files[name] for name in files if name.endswith(".contract.json")]:
                from gridpact.apps.cli.proofs.contract_text import print_verified_contract

                if parent:
                    text = "contracts are not anchored; give the contract's check code with --root"
                    raise InputError([Problem("--parent", text)])
                print_verified_contract(contracts[0], root, as_json=as_json)
                return
            data, root, xml, sources = _extract_from_pdf(proof, files, root)
        if parent:
            root, anchor = _find_anchor(data, parent, community)
        _verify_entry(data, hash_from(root, "--root"), xml, sources, anchor, as_json=as_json)
    except ProofError as error:
        if as_json:
            print_json({"ok": False, "reason": str(error)})
        else:
            typer.echo(f"proof REFUSED: {error}", err=True)
        sys.exit(EXIT_FAILED_CHECK)


def _find_anchor(data: bytes, parent: str, community: str) -> tuple[str, dict[str, object]]:
    """Return the hash of a proof's block as the parent chain has it, and the anchor's facts."""
    from gridpact.apps.cli.proofs.audit import locate_parent
    from gridpact.apps.cli.proofs.parent_source import load_history
    from gridpact.core.codec import CodecError
    from gridpact.ledger.kernel.blocks import read_record
    from gridpact.ledger.kernel.proofs import ProofError, read_proof
    from gridpact.node.verification.anchor_history import require_anchor

    if ANCHORED in data[: len(ANCHORED) * 4]:
        text = "this proof contains its anchor; give the parent's block hash with --root"
        raise InputError([Problem("--parent", text)])
    try:
        record = read_record(read_proof(data).record)
    except CodecError as error:
        raise ProofError(f"the block record cannot be read: {error}") from error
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

    try:
        return {name: copies[0] for name, copies in PdfReader(path).attachments.items()}
    except PyPdfError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error}")]) from error


def _extract_from_pdf(
    path: Path, files: dict[str, bytes], code: str
) -> tuple[bytes, str, bytes, list[bytes]]:
    """Extract a PDF's proof, its block hash (checked against the printed code) and its XML.

    The last item holds the proofs of other bills whose lines are on the document, and of the
    entries that say who confirmed the readings.
    """
    from gridpact.core.codec import CodecError
    from gridpact.ledger.kernel.blocks import read_record, record_hash
    from gridpact.ledger.kernel.check_code import HASH_DIGITS, digits_from
    from gridpact.ledger.kernel.proofs import ProofError, read_proof

    proofs = [files[name] for name in files if name.endswith(".proof.json")]
    sources = [files[name] for name in files if name.endswith(_FURTHER_PROOFS)]
    xml = files.get("factur-x.xml", b"")
    if not proofs or not xml:
        raise InputError(
            [
                Problem(
                    str(path),
                    "contains no proof; give a community's invoice, credit note or contract",
                )
            ]
        )
    if not code:  # The parent chain supplies the block hash.
        return proofs[0], code, xml, sources
    try:
        block_hash = record_hash(read_record(read_proof(proofs[0]).record)).hex()
    except CodecError as error:
        raise ProofError(f"the block record cannot be read: {error}") from error
    digits = digits_from(code, "--root")
    if len(digits) == HASH_DIGITS:
        return proofs[0], digits, xml, sources
    if not block_hash.startswith(digits):
        raise ProofError(f"its block hash is {block_hash}, which does not begin with {digits}")
    return proofs[0], block_hash, xml, sources


def _verify_entry(
    data: bytes,
    root: bytes,
    xml: bytes,
    sources: list[bytes],
    anchor: dict[str, object] | None,
    *,
    as_json: bool,
) -> None:
    """Verify and describe a proved entry or transaction; raise ProofError if it is invalid.

    Args:
        xml: invoice XML of the document that contained the proof, if any.
        sources: proofs of other bills and of provenance entries in that document.
        anchor: the facts of the anchor from which `root` was taken, if any.
    """
    from gridpact.apps.cli.proofs.statement_text import plain, print_statement
    from gridpact.core.model import Verdict
    from gridpact.ledger.app.anchor_proofs import check_anchored, read_anchored
    from gridpact.ledger.app.proof_values import currency_of, open_claim
    from gridpact.ledger.kernel.proofs import ProofError, check_proof, read_proof

    if ANCHORED in data[: len(ANCHORED) * 4]:
        anchored = read_anchored(data)
        file, over = anchored.claim, check_anchored(anchored, root)
        proved, height = over.proved, over.master_height
        facts: dict[str, object] = {
            "chain": proved.record.genesis.hex(),
            "anchored_height": over.height,
            "master_height": height,
        }
    else:
        file, facts = read_proof(data), {}
        proved = check_proof(file, root)
        height = proved.record.height
    currency = currency_of(file, proved.record)
    statement = open_claim(proved.state) if proved.state is not None else None
    if xml and statement is None:
        raise ProofError("the proof is of a transaction, not of a bill")
    states = (check_proof(read_proof(source), root).state for source in sources)
    others = [open_claim(state) for state in states if state is not None]
    about: list[str] = []
    if xml and statement:  # only a PDF needs more than the base dependencies
        from gridpact.community.views.proofs.comparison import compare_with_proof

        comparison = compare_with_proof(xml, statement, currency, others)
        about, facts["readings"] = comparison.texts, comparison.readings.to_json()
    if proved.receipt is not None:
        facts["transaction"] = proved.receipt.transaction.hex()
        facts["verdict"] = Verdict(proved.receipt.verdict).name
    if as_json:
        facts |= {"ok": True, "height": proved.record.height}
        if anchor:
            facts["anchor"] = anchor
        if currency:
            facts["currency"] = currency
        if statement is not None:
            lines = (*statement.lines, *statement.carbon, *statement.use)
            facts |= {"key": statement.key, "value": plain(statement.value)}
            facts["lines"] = [plain(line) for line in lines]
        print_json(facts)
        return
    typer.echo(f"proof ok: under the block hash {root.hex()} (block {height})")
    if anchor:
        typer.echo(_ANCHOR_TEXT.format(**anchor))
    if "chain" in facts:
        typer.echo(
            f"which anchors block {facts['anchored_height']} of the chain {facts['chain']}, "
            f"and with it block {proved.record.height}"
        )
    for text in about:
        typer.echo(text)
    if statement is not None and not about:
        print_statement(statement, currency)
    if proved.receipt is not None:
        typer.echo(f"transaction {facts['transaction']} has the result {facts['verdict']}")


def _verify_decision(data: bytes, home: Path, *, as_json: bool) -> None:
    """Verify a commit proof and print its block; raise ProofError if it is invalid."""
    from gridpact.ledger.kernel.blocks import record_hash
    from gridpact.node.replica import trusted_by
    from gridpact.node.verification.commit_proofs import check_decision

    record = check_decision(data, trusted_by(home))
    block_hash = record_hash(record).hex()
    if as_json:
        print_json({"ok": True, "height": record.height, "record": block_hash})
    else:
        typer.echo(f"proof ok: the validators committed block {record.height}, hash {block_hash}")
