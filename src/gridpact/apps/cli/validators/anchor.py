"""`anchor`, `ledger report-fork`: keep the hashes of a ledger's blocks on a parent chain."""

from pathlib import Path
from typing import Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, progress_bar
from gridpact.apps.cli.proofs.audit import ledger_folder, open_ledger, signing_with
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import NANO_PER_CURRENCY

DEPOSIT_MAX = 1_000_000_000


def anchor(
    ledger: Annotated[
        Path, typer.Argument(help="Folder of a community or a run, or the ledger of a child chain.")
    ],
    to: Annotated[
        Path | None,
        typer.Option(
            help="For a simulation: ledger of the parent chain, or the folder of one of its "
            "validators. With --seed, one is created if the path does not exist."
        ),
    ] = None,
    party: Annotated[
        str, typer.Option(help="Id of the anchoring substation on the parent chain.")
    ] = "substation",
    seed: Annotated[
        int | None, typer.Option(help="Seed from which a simulated parent chain's keys derive.")
    ] = None,
    key: Annotated[
        Path | None, typer.Option(help="The substation's key file, instead of --seed.")
    ] = None,
    validators: Annotated[
        Path | None,
        typer.Option(
            help="Folder of any validator of the child chain, so that the parent chain verifies "
            "its commits. Needed only when the chain is registered."
        ),
    ] = None,
    deposit: Annotated[
        int,
        typer.Option(help="Deposit that is forfeited if the chain forks, in whole currency units."),
    ] = 0,
    as_json: Json = False,
) -> None:
    """Record a ledger's block hashes on a parent chain, so that any rewrite is detectable.

    A community that has set `parent` anchors by itself; this command does it now, and exits with 1
    if that fails. All options except `--json` are for simulations, whose first call registers the
    chain.

    Example: `gridpact ledger anchor sonnfeld`,
    `gridpact ledger anchor out/demo --to out/parent --seed 1`
    """
    if to is None:
        has_options = seed is not None or key or validators or deposit or party != "substation"
        if has_options or not (ledger / "community.toml").is_file():
            text = "is needed for a simulation; otherwise give only a community's folder"
            raise InputError([Problem("--to", text)])
        _anchor_community(ledger, as_json=as_json)
        return
    from gridpact.ledger.anchoring.communities import is_parent_chain
    from gridpact.simulation.outsourcing.parent_chain import Anchorer, anchor_ledger, create_master

    if not 0 <= deposit <= DEPOSIT_MAX:
        raise InputError([Problem("--deposit", f"{deposit} is not in 0..{DEPOSIT_MAX}")])
    signing = signing_with(seed, key)
    parent, child = ledger_folder(to), ledger_folder(ledger)
    with open_ledger(child):
        pass  # fail on an unreadable ledger before creating a parent chain
    if (parent / "genesis.json").is_file():
        with open_ledger(parent) as store:
            if is_parent_chain(store.genesis):
                text = "admits communities by proposal; see `gridpact manual child-chains`"
                raise InputError([Problem(str(to), text)])
    if seed is not None and not parent.exists():
        create_master(parent, seed)
    with progress_bar("anchoring", quiet=as_json):
        anchoring = anchor_ledger(
            child, parent, Anchorer(party, signing, deposit * NANO_PER_CURRENCY), validators
        )
    with open_ledger(parent) as store:
        master_height, record = store.last_filled() or (0, b"")
    if as_json:
        print_json(
            {
                "chain": anchoring.chain.hex(),
                "height": anchoring.height,
                "sent": anchoring.sent,
                "proved": anchoring.proved,
                "waits": anchoring.waits,
                "master_height": master_height,
                "master_record": record.hex(),
            }
        )
    elif anchoring.waits:
        typer.echo(
            "the registration takes effect in the parent chain's next phase; run this "
            "command again then"
        )
    else:
        proved = (
            "with commit proofs of its validators" if anchoring.proved else "without commit proofs"
        )
        typer.echo(
            f"anchored up to block {anchoring.height}, {anchoring.sent} of them just now, "
            f"{proved}\n"
            f"chain {anchoring.chain.hex()}\n"
            f"parent record {record.hex()} (block {master_height})\n"
            "publish that hash: `gridpact verify --root` needs it for proofs that "
            "`ledger prove --anchored` writes now"
        )


def _anchor_community(folder: Path, *, as_json: bool) -> None:
    from gridpact.community.actions.governance.anchoring import anchor_now
    from gridpact.community.views.governance.anchoring import describe_anchors

    status = anchor_now(folder)
    findings = describe_anchors(folder, status)
    # A running market may have made another block meanwhile.
    is_done = status.state in {"current", "behind"} and not status.contact.error
    if as_json:
        print_json(
            {
                "ok": is_done,
                "state": status.state,
                "height": status.latest.height if status.latest else 0,
                "lag_blocks": status.lag_blocks,
                "unanchored_documents": status.unanchored_documents,
                "findings": [finding.to_json() for finding in findings],
            }
        )
    else:
        for finding in findings:
            typer.echo(str(finding) if finding.level == "note" else f"! {finding}")
    if not is_done:
        raise typer.Exit(EXIT_FAILED_CHECK)


def report_fork(
    ledger: Annotated[
        Path, typer.Argument(help="Ledger whose blocks conflict with the anchored ones.")
    ],
    to: Annotated[
        Path,
        typer.Option(help="Ledger of the parent chain, or the folder of one of its validators."),
    ],
    party: Annotated[
        str, typer.Option(help="Id of the reporter: any party that has a role on the parent chain.")
    ],
    seed: Annotated[
        int | None, typer.Option(help="Seed from which a simulated parent chain's keys derive.")
    ] = None,
    key: Annotated[
        Path | None, typer.Option(help="The reporter's key file, instead of --seed.")
    ] = None,
) -> None:
    """Report to the parent chain that a child chain committed two blocks at the same height.

    The parent chain then stops anchoring that chain, and its substation forfeits the deposit.

    Example: `gridpact ledger report-fork out/other --to out/parent --party operator --seed 1`
    """
    from gridpact.simulation.outsourcing.parent_chain import Anchorer
    from gridpact.simulation.outsourcing.parent_chain import report_fork as report

    reporter = Anchorer(party, signing_with(seed, key))
    height = report(ledger_folder(ledger), ledger_folder(to), reporter)
    typer.echo(f"reported: the chain has two conflicting blocks at height {height}")
