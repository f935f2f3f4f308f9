"""`export`, `forget`, `snapshot`, `from-snapshot`: personal data and snapshots of a ledger."""

import json
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.output import file_bytes, progress_bar
from gridpact.apps.cli.proofs.audit import LedgerArgument, ledger_folder
from gridpact.apps.cli.proofs.exact_text import money
from gridpact.apps.cli.proofs.report_copies import find_copies, remove_from
from gridpact.core.files import OWNER_ONLY, PROOF_BYTES_MAX
from gridpact.core.output_files import replace_file, write_output

if TYPE_CHECKING:
    from gridpact.ledger.rules.genesis import Genesis


ParticipantArgument = Annotated[str, typer.Argument(help="Id of the participant.")]


def export(
    participant: ParticipantArgument,
    ledger: LedgerArgument,
    output: Annotated[Path, typer.Option("-o", "--output", help="JSON file to write.")],
) -> None:
    """Export all of a participant's data from a ledger, for that participant.

    Keep the file private: it contains the salts and the secret that open the participant's
    commitments.

    Example: `gridpact ledger export home-8 out/demo/ledger -o home-8.json`
    """
    from gridpact.node import export_participant

    with progress_bar("exporting"):
        value = export_participant(ledger_folder(ledger), participant)
    write_output(output, json.dumps(value, indent=1).encode() + b"\n", OWNER_ONLY)
    typer.echo(f"wrote {output}; it contains personal data and secrets, so keep it private")


def forget(
    participant: ParticipantArgument,
    ledger: LedgerArgument,
    seed: Annotated[
        int, typer.Option(help="The scenario's seed, from which the market operator's key derives.")
    ],
    delete: Annotated[
        bool,
        typer.Option(
            "--delete-copies", help="Also remove the participant from the run's reports and tables."
        ),
    ] = False,
) -> None:
    """Close a participant's account and permanently erase their personal data.

    Orders, readings, bill lines, salts and the secret are deleted. Transaction envelopes,
    commitments and yearly totals remain. This works on simulated ledgers, whose keys derive from
    the scenario's seed, and on a stopped validator once a community has closed the account; there
    the seed is not used.

    Example: `gridpact ledger forget home-8 out/demo/ledger --seed 1`
    """
    from gridpact.core.model import LineKind
    from gridpact.node import forget_participant

    folder = ledger_folder(ledger)
    with progress_bar("erasing"):
        erasure = forget_participant(folder, participant, seed)
    if erasure.already:
        typer.echo(f"{participant} was already erased; nothing was left to remove")
    else:
        typer.echo(
            f"forgot {participant} at block {erasure.height}\n"
            f"removed  {erasure.payloads} payloads with their salts, "
            f"{erasure.documents} bill lines, "
            f"{erasure.state_entries} state entries with the secret\n"
            "kept     the chain: records, commitments, envelopes with their public fields"
        )
    for year, totals in erasure.totals.items():
        shown = ", ".join(
            f"{LineKind(kind).name.lower()} {money(amount)}" for kind, amount in totals.items()
        )
        typer.echo(f"kept     {year}: {shown}; totals that must be retained by law")
    copies, own = find_copies(folder, participant)
    for path in copies:
        action = (
            remove_from(folder, path, participant) if delete else "still names the participant:"
        )
        typer.echo(f"{action} {path}")
    for path in own:
        typer.echo(f"check your own file, which may name the participant: {path}")
    typer.echo(
        "snapshots, exports and backups elsewhere still contain the data: delete them yourself"
    )
    if copies and not delete:
        typer.echo(
            "remove the data from the run's files yourself, or run the command again with "
            "--delete-copies"
        )


def snapshot(
    ledger: LedgerArgument,
    output: Annotated[Path, typer.Option("-o", "--output", help="Snapshot file to write.")],
) -> None:
    """Save a ledger's current state, from which `from-snapshot` starts a new ledger.

    The snapshot includes private data, so protect it like the ledger.

    Example: `gridpact ledger snapshot out/demo/ledger -o demo.snapshot`
    """
    from gridpact.ledger.kernel.blocks import record_hash
    from gridpact.node.storage.snapshot_writer import save_snapshot

    with progress_bar("saving the state"), replace_file(output):
        record, size = save_snapshot(ledger_folder(ledger), output)
    root = record_hash(record).hex()
    typer.echo(
        f"wrote {output}: block {record.height}, {size} bytes\n"
        f"restore it with: gridpact ledger from-snapshot {output} FOLDER --root {root}"
    )


def _reject_backup(path: Path) -> Path:
    """Point to the right procedure if the snapshot is really a community's backup."""
    from zipfile import BadZipFile, ZipFile

    from gridpact.core.errors import InputError, Problem

    settings = "community.toml"  # An auditor may lack the libraries that the office's module needs.
    try:
        with ZipFile(path) as archive:  # as downloaded from the web app
            is_backup = any(Path(name).name == settings for name in archive.namelist())
    except BadZipFile, OSError:
        is_backup = any(path.glob(settings)) or any(path.glob(f"*/{settings}"))
    if is_backup:
        text = (
            "holds a community or its backup, not a ledger snapshot. Restore a backup with "
            "`gridpact community restore FOLDER BACKUP`; see `gridpact manual backups`"
        )
        raise InputError([Problem(str(path), text)])
    return path


def restore(
    snapshot: Annotated[
        Path, typer.Argument(help="File written by `ledger snapshot`.", callback=_reject_backup)
    ],
    folder: Annotated[
        Path, typer.Argument(help="Folder for the new ledger; it must be empty or not exist.")
    ],
    genesis: Annotated[
        Path | None, typer.Option(help="Require that the chain began with this genesis.json.")
    ] = None,
    root: Annotated[
        str,
        typer.Option(help="Expected hash of the snapshot's block, from a source that you trust."),
    ] = "",
) -> None:
    """Create a ledger from a snapshot, continuing from the snapshot's block.

    Without --root, only the snapshot's internal consistency is checked. To restore a community's
    backup, use `gridpact community restore` instead.

    Example: `gridpact ledger from-snapshot demo.snapshot out/again --root 5f1c...`
    """
    from gridpact.ledger.kernel.blocks import record_hash
    from gridpact.node import restore_ledger

    expected = None if genesis is None else _genesis_of(genesis)
    with progress_bar("restoring"):
        record = restore_ledger(snapshot, folder, where=str(snapshot), genesis=expected, root=root)
    typer.echo(f"restored {folder}: block {record.height}, hash {record_hash(record).hex()}")
    if not root:
        typer.echo("compare this block hash with one from a source that you trust")


def _genesis_of(path: Path) -> Genesis:
    from gridpact.ledger.app.genesis_files import genesis_from_json

    return genesis_from_json(file_bytes(path, PROOF_BYTES_MAX), str(path))
