"""`clear`: one clearing on the user's own file."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.markets.bilateral import clear_bilateral
from gridpact.apps.cli.markets.blocks import clear_blocks
from gridpact.apps.cli.markets.sharing import clear_sharing
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows, warn_of_cents, warn_of_unused_columns
from gridpact.core.output_files import write_output
from gridpact.core.registry import Listing, order_books

if TYPE_CHECKING:
    from collections.abc import Callable

    import polars as pl

TRADES_SHOWN_MAX = 10
"""Number of trades printed for each stage of an auction; the output file has all."""

clear = typer.Typer(
    name="clear",
    help="Run a single market clearing on your own file, without a ledger.",
    no_args_is_help=True,
)


@clear.callback()
def _clear() -> None:
    """Run a single market clearing on your own file, without a ledger."""


def _build_help(name: str, market: Listing) -> str:
    """Return the help text of the `gridpact market clear` subcommand for one market."""
    about = f"Each slot of the file is cleared separately. Source: {market.source}."
    example = f"gridpact market clear {name} orders.csv -o trades.csv"
    return f"{market.summary}.\n\n{about}\n\nExample: `{example}`"


def _build_command(name: str) -> Callable[..., None]:
    """Return the command that clears an order file in a market."""

    def command(
        file: Annotated[
            Path, typer.Argument(help="Orders (CSV); see `gridpact manual orders-csv`.")
        ],
        output: Annotated[
            Path | None,
            typer.Option("-o", "--output", help="File for the trades: CSV, .xlsx or .parquet."),
        ] = None,
        tie: Annotated[
            str,
            typer.Option(
                help="Rule for equal prices: pro_rata (by energy) or time (earliest first)."
            ),
        ] = "pro_rata",
        time_zone: Annotated[
            str, typer.Option(help="Time zone of slots without an offset, such as Europe/Vienna.")
        ] = "UTC",
        as_json: Json = False,
    ) -> None:
        import polars as pl

        from gridpact.energy.tables.writer import write_table
        from gridpact.markets.order_book.result_tables import collect_slots, tabulate_trades
        from gridpact.markets.order_book.table_clearing import clear_table

        table, matching = clear_table(file, name, tie, time_zone, ("--tie", "--time-zone"))
        warn_of_unused_columns(file, table.unused_columns)
        warn_of_cents(file, table.highest_micro_per_kwh)
        table = replace(table, slots=pl.Series(table.name_slots()))
        trades = tabulate_trades(table, matching)
        if output is not None:
            with suppress(OSError):  # Writing the file reports what is wrong with the path.
                output.parent.mkdir(exist_ok=True)
            rows = _tabulate_file(trades)
            write_table(output, rows if len(table.slots) > 1 else rows.drop("slot"))
        slots = pl.DataFrame(collect_slots(table, matching)).to_dicts()
        if as_json:
            print_json({"file": str(file), "market": name, "tie": tie, "slots": slots})
            return
        _print_slots(slots)
        if skipped := int(table.empty_orders.sum()):
            typer.echo(f"orders without energy, which were skipped: {skipped}")
        if name == "auction":
            _print_stage(1, "quotes that meet trade at their midpoint", trades)
            rule = "the rest trades at stage 1's unweighted average price, within its limits"
            _print_stage(2, rule, trades)
        if output is not None:
            typer.echo(f"trades written to {output}")

    return command


def _tabulate_file(trades: pl.DataFrame) -> pl.DataFrame:
    """Return the columns of the output file, with amounts in exact and in ordinary units."""
    import polars as pl

    from gridpact.apps.api.units import convert_units

    # A spreadsheet would read the trades 1.1 and 1.10 of a numbered slot as the same number.
    is_numbered = pl.col("slot").cast(pl.String).str.contains(r"^[+-]?\d+$")
    separator = pl.when(is_numbered).then(pl.lit("#")).otherwise(pl.lit("."))
    trade_id = pl.format("{}{}{}", "slot", separator, pl.int_range(pl.len()).over("slot"))
    amounts = trades["energy_wh", "price_sum_micro_per_kwh"]
    return trades.select(
        "slot",
        trade_id.alias("trade_id"),
        pl.col("stage", "seller_order", "buyer_order", *amounts.columns, "payment_nano"),
    ).hstack(convert_units(amounts))


def _print_slots(slots: list[dict[str, Any]]) -> None:
    """Print a table with one line for each slot, in kWh and currency."""
    from gridpact.core.text.amounts import NOT_AVAILABLE, kwh_text, money_text, price_text

    heads = ["slot", "bids", "offers", "trades", "kWh traded"]
    rows = [[*heads, "mean price", "paid", "kWh unserved", "kWh unsold"]]
    for slot in slots:
        wh, paid_nano = slot["traded_wh"], slot["turnover_nano"]
        rows.append(
            [
                slot["slot"],
                str(slot["bids"]),
                str(slot["offers"]),
                str(slot["trades"]),
                kwh_text(wh, 3),
                price_text(paid_nano // wh) if wh else NOT_AVAILABLE,
                money_text(paid_nano),
                kwh_text(slot["remaining_bid_wh"], 3),
                kwh_text(slot["remaining_offer_wh"], 3),
            ]
        )
    print_rows(rows)


def _print_stage(stage: int, rule: str, trades: pl.DataFrame) -> None:
    """Print the energy and the first trades of one stage of the double auction."""
    from gridpact.core.text.amounts import kwh_text, price_text

    rows = [["slot", "seller", "buyer", "kWh", "price"]]
    trades = trades.filter(stage=stage)
    count, total_wh = trades.height, int(trades["energy_wh"].sum())
    for trade in trades.head(TRADES_SHOWN_MAX).to_dicts():
        price = price_text(trade["price_sum_micro_per_kwh"] // 2)
        names = (str(trade[column]) for column in ("slot", "seller", "buyer"))
        rows.append([*names, kwh_text(trade["energy_wh"], 3), price])
    typer.echo(f"\nStage {stage}, {kwh_text(total_wh, 3)} kWh: {rule}")
    if count:
        print_rows(rows)
    if count > TRADES_SHOWN_MAX:
        typer.echo(f"and {count - TRADES_SHOWN_MAX} more; the file of --output has all")


def clear_microgrid(
    file: Annotated[
        Path | None,
        typer.Argument(
            help="Window (JSON), scenario (TOML, first day only), or a built-in day: aeps22 or "
            "rural-quarters. Default: aeps22."
        ),
    ] = None,
    output: Annotated[
        Path | None,
        typer.Option("-o", "--output", help="File to write the clearing certificate to."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Clear one trading window between microgrids by Nash bargaining [AEPS22].

    Prints each microgrid's cost alone and with cooperation and its side payment, and verifies
    the clearing certificate.

    Example: `gridpact market clear microgrid microgrids.json --json`
    """
    from gridpact.apps.api import choose_scenario
    from gridpact.core.codec import encode
    from gridpact.markets.microgrid.exact import GAP_PPB_DEFAULT, verify
    from gridpact.markets.microgrid.io.window_results import tabulate_members
    from gridpact.markets.microgrid.simulated.days import first_window
    from gridpact.markets.microgrid.solver import clear_microgrids
    from gridpact.markets.microgrid.solver.proposal import propose

    scenario = choose_scenario(file, days=None, seed=None, market="microgrid")
    terms, bids = first_window(scenario)
    names = [member.participant_id for member in scenario.members]
    cleared = clear_microgrids(terms, bids)
    weights = [1] * len(names)
    certificate = propose(terms, bids, weights).certificate
    verdict = verify(terms, bids, weights, certificate, GAP_PPB_DEFAULT)
    members = tabulate_members(names, cleared)
    result: dict[str, Any] = {
        "day": scenario.name,
        "surplus": cleared.surplus,
        "microgrids": {row.pop("participant"): row for row in members.to_dicts()},
        "certificate": {
            "bytes": len(encode(certificate)),
            "verdict": verdict.name,
            "transfer_nano": dict(zip(names, certificate.transfer_nano, strict=True)),
        },
    }
    if output is not None:
        write_output(output, encode(certificate))
    if as_json:
        print_json(result)
        return
    typer.echo(f"{scenario.name}: surplus {cleared.surplus:,.2f} {scenario.currency}")
    rows = [["", "cost alone", "cost together", "gain", "side payment", "sold kWh", "bought kWh"]]
    for name, row in result["microgrids"].items():
        rows.append([name, *(f"{value:,.2f}" for value in row.values())])
    print_rows(rows)
    typer.echo("The cost together includes the side payment, which is positive if it is received.")
    size = len(encode(certificate))
    typer.echo(
        f"certificate that the plan is optimal within {GAP_PPB_DEFAULT / 1e7:g} %: "
        f"{verdict.name}, {size:,} bytes"
    )
    if output is not None:
        typer.echo(f"certificate written to {output}")


for _name, _market in order_books().items():
    clear.command(_name, help=_build_help(_name, _market))(_build_command(_name))
clear.command("microgrid")(clear_microgrid)
clear.command("sharing")(clear_sharing)
clear.command("bilateral")(clear_bilateral)
clear.command("blocks")(clear_blocks)
