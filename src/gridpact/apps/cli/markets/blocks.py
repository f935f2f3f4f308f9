"""`market clear blocks`: clear the slots of a day jointly, with all-or-nothing block orders."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows, warn_of_cents, warn_of_unused_columns

if TYPE_CHECKING:
    from gridpact.markets.blocks.clearing import Choice
    from gridpact.markets.blocks.io.orders import FileDay


def clear_blocks(
    file: Annotated[Path, typer.Argument(help="Orders (CSV); see `gridpact manual block-orders`.")],
    output: Annotated[
        Path | None,
        typer.Option("-o", "--output", help="CSV file to write, with each order's traded energy."),
    ] = None,
    as_json: Json = False,
) -> None:
    """Clear all slots of an order file jointly, with all-or-nothing block orders.

    Example: `gridpact market clear blocks orders.csv -o traded.csv`
    """
    from gridpact.markets.blocks.io.orders import read_day, write_traded
    from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks

    order_file = read_day(file)
    warn_of_unused_columns(file, order_file.unused_columns)
    orders = [*order_file.blocks, *(order for slot in order_file.quotes for order in slot)]
    warn_of_cents(file, max(order.price_micro_per_kwh for order in orders))
    choice = choose_blocks(order_file.day)
    if output is not None:
        write_traded(output, order_file, choice)
    slots, blocks = _encode_slots(order_file, choice), _encode_blocks(order_file, choice)
    if as_json:
        sums = {"gain_nano": choice.cleared.gain_nano, "gap_nano": choice.gap_nano}
        print_json({"file": str(file), **sums, "slots": slots, "blocks": blocks})
        return
    _print_clearing(slots, blocks, choice)
    if output is not None:
        typer.echo(f"trades written to {output}")


def _encode_slots(order_file: FileDay, choice: Choice) -> list[dict[str, Any]]:
    """Return price and volume of each slot."""
    from gridpact.core.model import Side
    from gridpact.markets.blocks.io.orders import list_fills

    bought_wh = [0] * len(order_file.slots)
    for slot, order, energy_wh in list_fills(order_file, choice):
        bought_wh[slot] += energy_wh if order.side == Side.BID else 0
    prices = choice.cleared.prices_micro_per_kwh
    return [
        {"slot": name, "traded_wh": wh, "price_micro_per_kwh": price if wh else None}
        for name, wh, price in zip(order_file.slots, bought_wh, prices, strict=True)
    ]


def _encode_blocks(order_file: FileDay, choice: Choice) -> list[dict[str, Any]]:
    """Return the outcome of each block order."""
    from gridpact.markets.blocks.clearing import find_paradoxically_rejected

    prices = choice.cleared.prices_micro_per_kwh
    begins = {acceptance.block: acceptance.later_slots for acceptance in choice.accepted}
    missed = find_paradoxically_rejected(order_file.day, choice)
    rows = []
    for index, (order, block) in enumerate(
        zip(order_file.blocks, order_file.day.blocks, strict=True)
    ):
        later = begins.get(index)
        rows.append(
            {
                "order_id": order.order_id,
                "side": order.side.name.lower(),
                "energy_wh": sum(order.energy_wh),
                "limit_micro_per_kwh": order.price_micro_per_kwh,
                "begins": None if later is None else order_file.slots[block.first + later],
                "payment_nano": 0 if later is None else block.price_nano(prices, later),
                "price_was_good_enough": later is not None or index in missed,
            }
        )
    return rows


def _print_clearing(
    slots: list[dict[str, Any]], blocks: list[dict[str, Any]], choice: Choice
) -> None:
    """Print a table of slots and one of blocks, in kWh and currency."""
    from gridpact.core.text.amounts import NOT_AVAILABLE, kwh_text, money_text, price_text

    rows = [["slot", "kWh traded", "price"]]
    for slot in slots:
        price = slot["price_micro_per_kwh"]
        shown = NOT_AVAILABLE if price is None else price_text(price)
        rows.append([slot["slot"], kwh_text(slot["traded_wh"], 3), shown])
    print_rows(rows)
    if blocks:
        typer.echo()
        rows = [["block", "side", "kWh", "limit", "begins", "paid"]]
        for block in blocks:
            missed = (
                "rejected, price was good enough" if block["price_was_good_enough"] else "rejected"
            )
            rows.append(
                [
                    block["order_id"],
                    block["side"],
                    kwh_text(block["energy_wh"], 3),
                    price_text(block["limit_micro_per_kwh"]),
                    block["begins"] or missed,
                    money_text(block["payment_nano"]),
                ]
            )
        print_rows(rows)
    gap = f"; another choice gains at most {money_text(choice.gap_nano)} more"
    optimality = (
        gap if choice.gap_nano else "; no other choice of blocks gains more" if blocks else ""
    )
    typer.echo(f"gain {money_text(choice.cleared.gain_nano)}{optimality}")
