"""`audit` and `ledger prove`: check a ledger and write proofs without trusting its operator."""

import getpass
import re
import sys
from contextlib import closing
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import (
    EXIT_FAILED_CHECK,
    print_json,
    progress_bar,
)
from gridpact.core.errors import InputError, Problem, hash_from
from gridpact.core.files import OWNER_ONLY
from gridpact.core.output_files import write_output
from gridpact.ledger.kernel.key_parts import parse_last_part
from gridpact.ledger.kernel.state import owner_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.community.governance.notice_summaries import NoticeSummary
    from gridpact.ledger.kernel.proofs import ProofFile
    from gridpact.node import LedgerStore
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.node.verification.audit_report import AuditReport, PredecessorAudit
    from gridpact.node.verification.unusual_bookings import UnusualBooking
    from gridpact.simulation.runner.carbon_audit import CarbonAudit

LedgerArgument = Annotated[
    Path, typer.Argument(help="A ledger folder, or the folder of a run.", show_default=False)
]
VIOLATIONS_SHOWN = 10
"""Maximum number of violations printed; later ones usually follow from the first."""
REPORT_FIELDS = (
    *("ok", "height", "transactions", "record_hash", "state_root", "market_state_root"),
    *("pruned_payloads", "since_height", "base_height", "first_height", "expected_height"),
)
"""Attributes of the audit report that are included in the JSON output."""


def audit(
    ledger: LedgerArgument,
    root: Annotated[
        str,
        typer.Option(
            help="Block hash from an independent source, or the check code on a community's "
            "invoices. The ledger must contain that block."
        ),
    ] = "",
    scenario: Annotated[
        str,
        typer.Option(
            help="Scenario file or built-in name. Also recomputes each slot's power flow and "
            "carbon tracing, with the import intensities that the ledger records."
        ),
    ] = "",
    since: Annotated[
        Path | None,
        typer.Option(help="Snapshot that an earlier audit covered. Only later blocks are checked."),
    ] = None,
    anchored: Annotated[
        Path | None,
        typer.Option(
            metavar="PARENT",
            help="Address of the parent chain, or the folder of one of its validators. Also "
            "compares the blocks with their anchors.",
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Re-execute a ledger from its first block, and compare the results with the stored data.

    The audit checks signatures, nonces, payload hashes, block links, state roots and receipts, and
    that money, escrow and energy balance at each phase change. The exit code is 1 if anything
    differs. With several validators it also names unusual bookings and open change notices, which
    are no violations.

    Example: `gridpact ledger audit out/demo/ledger --scenario five-papers`
    """
    from gridpact.ledger.kernel.check_code import digits_from
    from gridpact.node import audit_ledger
    from gridpact.node.storage.snapshot import open_snapshot

    folder = ledger_folder(ledger)
    expected = digits_from(root, "--root") if root else ""
    snapshot = None
    if since is not None:
        snapshot = open_snapshot(since, str(since))
    anchors = None
    if anchored:
        from gridpact.apps.cli.proofs.parent_source import audit_anchors

        # A `Path` merges the two slashes of an address.
        source = re.sub(r"^(https?):/", r"\1://", anchored.as_posix(), flags=re.IGNORECASE)
        anchors = audit_anchors(folder, locate_parent(source))
    with progress_bar("auditing", quiet=as_json) as progress:
        report = audit_ledger(folder, expected_root=expected, since=snapshot, progress=progress)
    anchored_height, anchor_notes = (anchors.height, anchors.notes) if anchors else (None, [])
    # These come first, because they name the block where the ledger left the anchored chain.
    report.violations[:0] = anchors.violations if anchors else []
    carbon_audit = None
    if scenario and report.ok:
        with progress_bar("tracing", quiet=as_json):
            carbon_audit = _retrace_carbon(folder, scenario)
    if carbon_audit is not None:
        report.violations += carbon_audit.violations
    unusual, notices, currency = _find_reviews(folder) if report.ok else ([], [], "")
    if as_json:
        encoded: dict[str, object] = {"unusual_bookings": [asdict(item) for item in unusual]}
        encoded["open_notices"] = [notice.to_json() for notice in notices]
        if anchors:
            encoded["anchor_notes"] = anchor_notes
        print_json(_encode_report(report, carbon_audit, anchored_height) | encoded)
    else:
        for violation in report.violations[:VIOLATIONS_SHOWN]:
            typer.echo(f"violation: {violation}", err=True)
        count = len(report.violations)
        if count > VIOLATIONS_SHOWN:
            typer.echo(f"and {count - VIOLATIONS_SHOWN} more; --json has all", err=True)
        verdict = f"found {count} violation{'s' * (count > 1)}" if count else "ok"
        verdict += _count_reviews(len(unusual), len(notices))
        blocks = report.height - report.first_height + 1
        how = _describe_coverage(report)
        typer.echo(f"audit {verdict}: {blocks} blocks, {report.transactions} transactions {how}")
        if report.record_hash:
            typer.echo(f"last block   {report.record_hash}")
            typer.echo(f"market root  {report.market_state_root}")
        if report.expected_height:
            typer.echo(f"expected     {_describe_expected_block(report)}")
        for predecessor in report.predecessors:
            typer.echo(f"continues    {_describe_predecessor(predecessor)}")
        if report.written_by:
            wrote = [
                f"{writer.version} from block {writer.first_height}" for writer in report.written_by
            ]
            typer.echo(f"written by   gridpact {', '.join(wrote)}")
        if anchored_height is not None and report.ok:
            typer.echo(f"anchored     up to block {anchored_height} of {report.height}")
        for note in anchor_notes:
            typer.echo(f"note         {note}")
        if carbon_audit is not None:
            typer.echo(_describe_retracing(carbon_audit))
        for booking in unusual:
            typer.echo(f"unusual      {booking.describe(currency)}")
        for notice in notices:
            typer.echo(f"open         {notice.id}: {notice.text}")
    if not report.ok:
        sys.exit(EXIT_FAILED_CHECK)


def _find_reviews(folder: Path) -> tuple[list[UnusualBooking], list[NoticeSummary], str]:
    """Return a ledger's unusual bookings, its open notices and its currency."""
    from gridpact.community.governance.notice_summaries import summarize_notices
    from gridpact.node.verification.unusual_bookings import BookingSearch
    from gridpact.operations.view import read_ledger

    with read_ledger(folder) as view:
        bookings = BookingSearch(view.genesis).update(view.store)
        return bookings, summarize_notices(view), view.genesis.currency


def _count_reviews(bookings: int, notices: int) -> str:
    from gridpact.core.text.amounts import counted

    counts = {"unusual booking": bookings, "open change notice": notices}
    parts = [counted(count, noun) for noun, count in counts.items() if count]
    return f", but {' and '.join(parts)}" if parts else ""


def _encode_report(
    report: AuditReport, carbon_audit: CarbonAudit | None, anchored_height: int | None
) -> dict[str, object]:
    """Return the `--json` object of an audit."""
    carbon = (
        None
        if carbon_audit is None
        else {"slots": carbon_audit.slots, "largest_ug": carbon_audit.largest_ug}
    )
    return {
        "carbon_traced_again": carbon,
        **{name: getattr(report, name) for name in REPORT_FIELDS},
        "anchored_height": anchored_height,
        "written_by": [
            {"first_height": writer.first_height, "version": writer.version}
            for writer in report.written_by
        ],
        "predecessors": [asdict(predecessor) for predecessor in report.predecessors],
        "violations": report.violations,
    }


def _retrace_carbon(folder: Path, scenario: str) -> CarbonAudit:
    from gridpact.simulation.runner.carbon_audit import retrace
    from gridpact.simulation.scenario import builtin_scenario, load_scenario

    is_file = scenario.endswith(".toml") or Path(scenario).exists()
    return retrace(folder, load_scenario(scenario) if is_file else builtin_scenario(scenario))


def _describe_retracing(carbon_audit: CarbonAudit) -> str:
    text = f"carbon traced again in {carbon_audit.slots} slots, "
    text += f"at most {carbon_audit.largest_ug} ug apart, with the ledger's import intensities"
    if carbon_audit.pruned:
        text += f"; members' parts of {carbon_audit.pruned} allotments were removed"
    return text


def _describe_expected_block(report: AuditReport) -> str:
    """Describe the block with the expected hash and how many blocks follow it."""
    from gridpact.core.text.amounts import counted

    later = report.height - report.expected_height
    since = f"; the ledger has since grown by {counted(later, 'block')}" if later else ""
    return f"hash of block {report.expected_height}{since}"


def _describe_predecessor(audit: PredecessorAudit) -> str:
    if audit.height is None:
        return (
            f"a frozen ledger that was not checked, because {audit.folder} is missing; audit the "
            "office's folder instead, and do not copy it, because it has personal data"
        )
    expected = (
        f"; block {audit.expected_height} is the expected one" if audit.expected_height else ""
    )
    return f"{audit.folder}, frozen after {audit.height} blocks{expected}"


def _describe_coverage(report: AuditReport) -> str:
    """Describe which blocks the audit re-executed, and why it skipped the others."""
    if report.since_height:
        return f"replayed since block {report.since_height}, which was audited before"
    base = report.base_height
    if not base:
        return "replayed from genesis"
    if report.first_height > base:
        return f"replayed from the snapshot of block {base}"
    public = f"by their public parts, since {report.pruned_payloads} payloads were removed"
    if report.height == base:
        return f"checked {public}"
    return f"checked, replayed from block {base + 1} on; those before {public}"


def prove(
    ledger: LedgerArgument,
    output: Annotated[Path, typer.Option("-o", "--output", help="Proof file to write.")],
    bill: Annotated[
        str, typer.Option(help="Prove this participant's bill with all its lines.")
    ] = "",
    carbon: Annotated[str, typer.Option(help="Prove this participant's carbon statement.")] = "",
    use: Annotated[
        str,
        typer.Option(
            help="Prove this participant's consumption and the certificates retired for it."
        ),
    ] = "",
    day: Annotated[
        str,
        typer.Option(
            help="Day for --bill, --carbon or --use, as YYYY-MM-DD. Default: the last day."
        ),
    ] = "",
    state: Annotated[
        str, typer.Option(help="Prove the value or the absence of this state key.")
    ] = "",
    tx: Annotated[str, typer.Option(help="Prove the transaction with this hexadecimal id.")] = "",
    decision: Annotated[
        int, typer.Option(help="Prove that the validators committed the block at this height.")
    ] = 0,
    anchored: Annotated[
        Path | None,
        typer.Option(
            help="Ledger of the parent chain that anchors the block. The proof then verifies "
            "against a block hash of the parent chain."
        ),
    ] = None,
) -> None:
    """Write a proof that `verify` checks offline, without the ledger.

    Choose exactly one of --bill, --carbon, --use, --state, --tx and --decision.

    Example: `gridpact ledger prove out/demo/ledger --bill home-8 -o bill.proof` or
    `gridpact ledger prove out/demo/ledger --carbon home-8 -o carbon.proof`
    """
    from gridpact.ledger.app.proof_values import with_genesis
    from gridpact.node import prove_bill, prove_state, prove_transaction
    from gridpact.node.verification.prover import prove_carbon, prove_use

    provers: dict[str, tuple[object, Callable[[LedgerStore], ProofFile]]] = {
        "--bill": (bill, lambda store: prove_bill(store, bill, day)),
        "--carbon": (carbon, lambda store: prove_carbon(store, carbon, day)),
        "--use": (use, lambda store: prove_use(store, use, day)),
        "--state": (state, lambda store: prove_state(store, state)),
        "--tx": (tx, lambda store: prove_transaction(store, hash_from(tx, "--tx"))),
    }
    selected = [name for name, (value, _) in provers.items() if value]
    if decision:
        selected.append("--decision")
    if len(selected) != 1:
        message = f"give one of {', '.join((*provers, '--decision'))}"
        raise InputError([Problem("prove", f"{message}; found {', '.join(selected) or 'none'}")])
    if decision and anchored is not None:
        raise InputError([Problem("--anchored", "cannot be combined with --decision")])
    with open_ledger(ledger) as store:
        if decision:
            _write_decision(store, decision, output)
            return
        proof = provers[selected[0]][1](store)
        if (bill or carbon or use) and not day and proof.state is not None:
            last_day = parse_last_part(proof.state.key)
            typer.echo(f"proving {last_day}, the last day; choose another with --day", err=True)
        proof = with_genesis(proof, store.genesis)
        changed = _describe_correction(store, proof, output)
        if anchored is None:
            write_proof(proof, store.last_filled(), output)
        else:
            _write_anchored(store, proof, anchored, output)
    if changed:
        typer.echo(changed)


def write_proof(proof: ProofFile, last: tuple[int, bytes] | None, output: Path) -> None:
    """Write a proof; `last` is the height and hash of the last block with transactions."""
    from gridpact.ledger.kernel.blocks import read_record, record_hash
    from gridpact.ledger.kernel.proofs import proof_bytes

    write_output(output, proof_bytes(proof), OWNER_ONLY)
    root = record_hash(read_record(proof.record)).hex()
    at_tip = "" if last is not None and last[1].hex() == root else " (an earlier block)"
    typer.echo(f"wrote {output}\ncheck it with: gridpact verify {output} --root {root}{at_tip}")


def _write_anchored(store: LedgerStore, proof: ProofFile, parent: Path, output: Path) -> None:
    from gridpact.ledger.app.anchor_proofs import anchored_bytes
    from gridpact.ledger.kernel.blocks import read_record, record_hash
    from gridpact.node.verification.anchoring import prove_anchored

    with open_ledger(parent) as other:
        file = prove_anchored(store, other, proof)
    write_output(output, anchored_bytes(file), OWNER_ONLY)
    root = record_hash(read_record(file.anchor.record)).hex()
    typer.echo(f"wrote {output}\ncheck it with: gridpact verify {output} --root {root}")


def _describe_correction(store: LedgerStore, proof: ProofFile, output: Path) -> str:
    """Return a notice if a credit note has changed the proved bill, else an empty string."""
    from gridpact.apps.cli.proofs.statement_text import credit_command, due_text
    from gridpact.core.model import CreditNote
    from gridpact.ledger.rules.keys import credit_key
    from gridpact.operations.view import StoreView

    if proof.state is None or not proof.state.key.startswith("bill/"):
        return ""
    participant, day = owner_of(proof.state.key), parse_last_part(proof.state.key)
    note = StoreView(store).get(credit_key(participant, day), CreditNote)
    if note is None:
        return ""
    due = due_text(note.billed_nano + note.change.total_nano, store.genesis.currency)
    other = output.with_name(f"{output.stem}-corrected{output.suffix}")
    command = credit_command(str(store.folder), proof.state.key, str(other))
    return (
        "this proves the bill as issued, but a credit note has since changed it: "
        f"{due}\nprove that with: {command}"
    )


def _write_decision(store: LedgerStore, height: int, output: Path) -> None:
    from gridpact.node.verification.commit_proofs import decision_bytes, prove_decision

    write_output(output, decision_bytes(prove_decision(store, height)))
    typer.echo(f"wrote {output}\ncheck it with: gridpact verify {output} --validators FOLDER")


def open_ledger(ledger: Path) -> closing[LedgerStore]:
    """Open a ledger, or a run folder's ledger, read-only as a context manager."""
    from gridpact.node import LedgerStore

    return closing(LedgerStore.open(ledger_folder(ledger), writable=False))


def ledger_folder(path: Path) -> Path:
    """Return the ledger folder, given either that folder or the folder of its run."""
    return path / "ledger" if (path / "ledger" / "genesis.json").is_file() else path


def locate_parent(source: str) -> Path | str:
    """Return the ledger folder of a parent chain, or its address if it is named by one."""
    return source if "://" in source else ledger_folder(Path(source))


def signing_with(seed: int | None, key: Path | None) -> SigningKey | int:
    """Return the signing key from a key file, or the seed of a simulated ledger.

    Raises:
        InputError: neither is given, or both are.
    """
    from gridpact.node.signer.keyfile import unlock_with

    if seed is not None and key is None:
        return seed
    if key is not None and seed is None:
        return unlock_with(key, prompt=getpass.getpass)
    text = "give either --seed for a simulated ledger or --key with a key file"
    raise InputError([Problem("--seed", text)])
