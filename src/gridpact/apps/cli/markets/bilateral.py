"""`clear bilateral` and `offers`: settle contracts from files, and list a ledger's open offers."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows, warn_of_unused_columns, zone_from
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.markets.bilateral.rules import PRICE_MAX

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.markets.bilateral.io.settlement import FileSettlement
    from gridpact.markets.bilateral.offers import OfferRow


def clear_bilateral(
    file: Annotated[
        Path,
        typer.Argument(help="Contracts (CSV); see `gridpact manual bilateral-contracts`."),
    ],
    readings: Annotated[
        Path, typer.Option(help="The members' metered consumption and feed-in (CSV).")
    ],
    retail: Annotated[
        float, typer.Option(min=0, max=PRICE_MAX, help="Retail price per kWh from the grid.")
    ],
    feed_in: Annotated[float, typer.Option(min=0, max=PRICE_MAX, help="Feed-in tariff per kWh.")],
    network_fee: Annotated[
        float, typer.Option(min=0, max=PRICE_MAX, help="Network fee per kWh, paid by buyers.")
    ] = 0.0,
    split: Annotated[
        str,
        typer.Option(
            help="How a reading is divided among a member's contracts: first (earliest contract "
            "first) or pro-rata."
        ),
    ] = "first",
    penalties: Annotated[
        str,
        typer.Option(help="Penalty rules: ours (gridpact's) or paper (our reading of [XIONG23])."),
    ] = "ours",
    contract_minutes: Annotated[
        int | None,
        typer.Option(
            min=1,
            max=60,
            help="Length of each contract. Default: from the column end, or that of a reading.",
        ),
    ] = None,
    time_zone: Annotated[
        str,
        typer.Option(
            help="Time zone of days and of times without an offset, such as Europe/Vienna."
        ),
    ] = "UTC",
    output: Annotated[
        Path | None,
        typer.Option(
            "-o", "--output", help="CSV, .xlsx or .parquet file, with a row per contract."
        ),
    ] = None,
    as_json: Json = False,
) -> None:
    """Settle bilateral contracts against both parties' meter readings, with damages and fines.

    Example: `gridpact market clear bilateral contracts.csv --readings meters.csv --retail 0.75
    --feed-in 0.40 --network-fee 0.04`
    """
    from gridpact.energy.tables.writer import write_table
    from gridpact.markets.bilateral.io.inputs import read_inputs
    from gridpact.markets.bilateral.io.options import parse_options
    from gridpact.markets.bilateral.io.results import sum_by_member, tabulate_contracts
    from gridpact.markets.bilateral.io.settlement import settle

    options = parse_options(
        lambda name: f"--{name.replace('_', '-')}",
        retail=retail,
        feed_in=feed_in,
        network_fee=network_fee,
        split=split,
        penalties=penalties,
        contract_minutes=contract_minutes,
        time_zone=time_zone,
    )
    inputs = read_inputs(file, readings, options)
    warn_of_unused_columns(file, inputs.table.source.unused)
    warn_of_unused_columns(readings, inputs.metered.unused_columns)
    settlement = settle(inputs, options)
    if output is not None:
        write_table(output, tabulate_contracts(settlement, inputs.table))
    if as_json:
        print_json(
            {
                "file": str(file),
                "contracts": len(settlement.contracts),
                "readings_per_contract": inputs.readings_per_contract,
                "coverage": inputs.coverage,
                "members": sum_by_member(settlement),
            }
        )
        return
    _print_members(settlement)
    for series in inputs.coverage:
        typer.echo(f"billed: the readings that start from {series['first']} to {series['last']}")
    if output is not None:
        typer.echo(f"contracts written to {output}")


def _print_members(settlement: FileSettlement) -> None:
    """Print one line per member; positive amounts are received."""
    from gridpact.core.text.amounts import counted, kwh_text, money_digits, money_text
    from gridpact.markets.bilateral.io.results import SUMS, sum_by_member

    members = sum_by_member(settlement)
    digits = money_digits(sums[key] for sums in members.values() for key in SUMS)
    rows = [["member", "net amount", "damages", "fines", "shares of fines", "credit points"]]
    for name, sums in members.items():
        amounts = [money_text(sums[key], digits, signed=True) for key in SUMS]
        rows.append([name, *amounts, f"{sums['credit_micro'] / MICRO_PER_CURRENCY:.1f}"])
    print_rows(rows)
    signed_wh = sum(contract.energy_wh - contract.curtailed_wh for contract in settlement.contracts)
    delivered_wh = sum(delivery.counted_wh for delivery in settlement.deliveries)
    typer.echo(
        f"{kwh_text(delivered_wh)} of {kwh_text(signed_wh)} kWh were delivered under "
        f"{counted(len(settlement.contracts), 'contract')}"
    )
    typer.echo("The net amount includes damages and fines; + is received, and − is paid.")  # noqa: RUF001


def offers(
    ledger: Annotated[Path, typer.Argument(help="A ledger folder, or the folder of a run.")],
    time_zone: Annotated[
        str, typer.Option(help="Time zone for start times, such as Europe/Vienna.")
    ] = "UTC",
    as_json: Json = False,
) -> None:
    """List the open offers to buy or sell energy by bilateral contract.

    Example: `gridpact ledger offers community/ledger --time-zone Europe/Vienna`
    """
    from gridpact.apps.cli.proofs.audit import open_ledger
    from gridpact.markets.bilateral.offers import open_offers

    zone = zone_from(time_zone)
    with open_ledger(ledger) as store:
        currency = store.genesis.currency
        entries = store.read_entries(only="contract-offers")
        rows = open_offers((key, entry.value) for key, entry in entries)
    if as_json:
        print_json({"currency": currency, "offers": [offer._asdict() for offer in rows]})
    elif rows:
        _print_offers(rows, currency, zone)
    else:
        typer.echo("there are no open offers")


def _print_offers(offer_rows: list[OfferRow], currency: str, zone: tzinfo) -> None:
    from gridpact.core.text.amounts import kwh_text, price_text
    from gridpact.core.text.times import start_text

    rows = [["first slot", "slots", "member", "wants to", "kWh", f"{currency}/kWh"]]
    rows += [
        [
            start_text(offer.first_start_s, zone),
            str(offer.slots),
            offer.member,
            offer.wants_to,
            kwh_text(offer.energy_wh),
            price_text(offer.price_micro_per_kwh),
        ]
        for offer in offer_rows
    ]
    print_rows(rows)
