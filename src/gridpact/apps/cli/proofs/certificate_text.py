"""The output of `verify` for a member's monthly statement of certificates."""

from collections import Counter

import typer

from gridpact.apps.cli.output import print_json, print_rows
from gridpact.apps.cli.proofs.usage_text import INTERNAL
from gridpact.ledger.app.certificate_statements import verify_statement
from gridpact.ledger.certificates.hourly_matching import matched_permille
from gridpact.ledger.settlement.carbon import covered_wh


def print_verified_statement(data: bytes, root: bytes, *, as_json: bool) -> None:
    """Verify a statement and print its sums; raise ProofError if it is invalid."""
    statement = verify_statement(data, root)
    days = {
        day: (sum(use.used_wh), covered_wh(use.used_wh, use.retired_wh)[0])
        for day, use, _ in statement.days
    }
    used_wh, matched_wh = (sum(column) for column in zip(*days.values(), strict=True))
    permille = matched_permille(proved.use for proved in statement.days) or 0
    retired = [line.retired for proved in statement.days for line in proved.lines if line.retired]
    sources: Counter[tuple[str, str, str]] = Counter()
    for item in retired:
        if item.storage is None:
            origin = item.origin
            sources[origin.device, origin.technology, origin.scheme] += sum(item.energy_wh)
    if as_json:
        print_json(
            {
                "ok": True,
                "trusted": "root",
                "height": statement.height,
                "member": statement.member,
                "month": statement.month,
                "used_wh": used_wh,
                "matched_wh": matched_wh,
                "matched_permille": permille,
                "days": {day: {"used_wh": a, "matched_wh": b} for day, (a, b) in days.items()},
                "sources": [
                    {"device": device, "technology": technology, "scheme": scheme, "retired_wh": wh}
                    for (device, technology, scheme), wh in sorted(sources.items())
                ],
            }
        )
        return
    typer.echo(f"proof ok: under the block hash {root.hex()} (block {statement.height})")
    typer.echo(
        f"use of {statement.member} in {statement.month}: {used_wh} Wh; retired certificates "
        f"match {matched_wh} Wh, {permille // 10}.{permille % 10} % of it"
    )
    for (device, technology, scheme), energy_wh in sorted(sources.items()):
        typer.echo(f"  {energy_wh} Wh of {device} ({technology}, scheme {scheme})")
    if not all(item.origin.official for item in retired):
        typer.echo(INTERNAL)
    rows = ([day, *map(str, energies_wh)] for day, energies_wh in days.items())
    print_rows([["day", "used Wh", "matched Wh"], *rows])
    typer.echo("a correction after this block can change these figures")
