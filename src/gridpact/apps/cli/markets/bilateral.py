"""`clear bilateral` and `offers`: settle contracts from files, and list a ledger's open offers."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows, zone_from
from gridpact.apps.cli.proofs.audit import open_ledger
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import LineKind, SlotTariff
from gridpact.core.units import MICRO_PER_CURRENCY, SECONDS_PER_MINUTE

if TYPE_CHECKING:
    from datetime import tzinfo

    from gridpact.markets.bilateral.io.settlement import FileSettlement
    from gridpact.markets.bilateral.offers import OfferRow
    from gridpact.markets.bilateral.rules import BilateralRules

PRICE_MAX = 2000.0
SUMS = {
    "total_nano": (),
    "damages_nano": (LineKind.DAMAGES,),
    "fines_nano": (LineKind.FINE,),
    "fine_shares_nano": (LineKind.FINE_SHARE,),
}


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
            min=1, max=60, help="Length of each contract. Default: inferred from the start times."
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
        typer.Option("-o", "--output", help="CSV file to write, with one row per contract."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Settle bilateral contracts against both parties' meter readings, with damages and fines.

    Example: `gridpact market clear bilateral contracts.csv --readings meters.csv --retail 0.75
    --feed-in 0.40 --network-fee 0.04`
    """
    from gridpact.markets.bilateral.io.contracts import read_contracts
    from gridpact.markets.bilateral.io.lengths import aggregate_readings
    from gridpact.markets.bilateral.io.settlement import settle, write_settled
    from gridpact.markets.sharing.io.allocations import read_metered

    zone = zone_from(time_zone)
    tariff = SlotTariff(_to_micro(retail), _to_micro(feed_in), _to_micro(network_fee), "file", "")
    if feed_in >= retail:
        message = f"{feed_in:g} is not below --retail {retail:g}, so no price benefits both sides"
        raise InputError([Problem("--feed-in", f"{message}; are the two swapped?")])
    if feed_in + network_fee >= retail:
        message = f"{network_fee:g} plus the feed-in tariff is not below --retail "
        message += f"{retail:g}, so no price benefits both sides; lower one of them"
        raise InputError([Problem("--network-fee", message)])
    rules = _select_rules(split, penalties)
    contracts = read_contracts(file, tariff, zone)
    length_s = None if contract_minutes is None else contract_minutes * SECONDS_PER_MINUTE
    metered, readings_per_contract = aggregate_readings(
        contracts, read_metered(readings, zone), length_s
    )
    settlement = settle(contracts, metered, tariff, rules, zone)
    if output is not None:
        write_settled(output, settlement)
    if as_json:
        print_json(
            {
                "file": str(file),
                "contracts": len(contracts),
                "readings_per_contract": readings_per_contract,
                "members": _sum_by_member(settlement),
            }
        )
        return
    _print_members(settlement)
    if readings_per_contract > 1:
        message = (
            f"each contract lasts as long as {readings_per_contract} readings, which were added up"
        )
        typer.echo(f"{message}; set another length with --contract-minutes")
    if output is not None:
        typer.echo(f"contracts written to {output}")


def _to_micro(price: float) -> int:
    """Return a price in micro-currency per kWh."""
    return round(price * MICRO_PER_CURRENCY)


def _select_rules(split: str, penalties: str) -> BilateralRules:
    """Return the settlement rules selected by the options."""
    import msgspec

    from gridpact.markets.bilateral.io.settings import SPLITS
    from gridpact.markets.bilateral.rules import DEFAULT_RULES, PAPER_RULES

    known = {"ours": DEFAULT_RULES, "paper": PAPER_RULES}
    problems = [
        Problem(option, f"{value!r} is not one of: {', '.join(names)}")
        for option, value, names in (("--split", split, SPLITS), ("--penalties", penalties, known))
        if value not in names
    ]
    if problems:
        raise InputError(problems)
    return msgspec.structs.replace(known[penalties], split=SPLITS[split])


def _sum_by_member(settlement: FileSettlement) -> dict[str, dict[str, Any]]:
    """Return each member's settled amounts by category, and its credit score."""
    return {
        name: {key: settlement.sum_nano(name, *kinds) for key, kinds in SUMS.items()}
        | {"credit_micro": parts.credit_micro}
        for name, parts in sorted(settlement.scores.items())
    }


def _print_members(settlement: FileSettlement) -> None:
    """Print one line per member; positive amounts are received."""
    from gridpact.core.text.amounts import counted, kwh_text, money_digits, money_text

    members = _sum_by_member(settlement)
    digits = money_digits(sums[key] for sums in members.values() for key in SUMS)
    rows = [["member", "net amount", "damages", "fines", "shares of fines", "credit points"]]
    for name, sums in members.items():
        amounts = [money_text(sums[key], digits, signed=True) for key in SUMS]
        rows.append([name, *amounts, f"{sums['credit_micro'] / MICRO_PER_CURRENCY:.1f}"])
    print_rows(rows)
    signed_wh = sum(
        contract.energy_wh - contract.curtailed_wh for contract, _ in settlement.contracts
    )
    delivered_wh = sum(delivery.counted_wh for _, delivery in settlement.contracts)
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
