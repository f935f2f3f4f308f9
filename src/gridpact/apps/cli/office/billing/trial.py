"""The output of `community close --dry-run --compare`."""

from typing import TYPE_CHECKING

import typer

if TYPE_CHECKING:
    from gridpact.community.views.billing.trial import Trial


def print_trial(trial: Trial, currency: str) -> None:
    """Print each member's totals, with `!` and the reasons where they differ."""
    width = max(len(name) for name in (currency, *(total.name for total in trial.totals)))
    typer.echo(f"\n{currency:{width}} {'here':>11} {'table':>11} {'difference':>11}")
    for total in trial.totals:
        amounts = total.cents, total.table_cents, total.difference_cents
        cells = (("-" if cents is None else f"{cents / 100:,.2f}").rjust(11) for cents in amounts)
        typer.echo(" ".join([total.name.ljust(width), *cells]) + (" !" if total.reasons else ""))
        for reason in total.reasons:
            typer.echo(f"    {reason.message}")
    typer.echo("\n".join(["", *map(str, trial.notes)]))


def encode_trial(trial: Trial) -> dict[str, object]:
    """Return the comparison for `--json`."""
    totals = [
        total._asdict()
        | {
            "difference_cents": total.difference_cents,
            "reasons": [{"code": code, "message": str(text)} for code, text in total.reasons],
        }
        for total in trial.totals
    ]
    return {"totals": totals, "notes": list(map(str, trial.notes))}
