"""The tables of a settled contract file, in exact units: contracts, members and daily scores."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from gridpact.core.model import LineKind
from gridpact.core.output_files import write_output
from gridpact.core.spreadsheets import cell_text
from gridpact.core.units import money_nano
from gridpact.ledger.settlement import trade_id
from gridpact.ledger.settlement.score_parts import member_score_micro
from gridpact.markets.bilateral.io.settlement import MARKET

if TYPE_CHECKING:
    from gridpact.markets.bilateral.io.settlement import FileSettlement

SUMS = {
    "total_nano": (),
    "damages_nano": (LineKind.DAMAGES,),
    "fines_nano": (LineKind.FINE,),
    "fine_shares_nano": (LineKind.FINE_SHARE,),
}
"""The kinds of bill line in each of a member's sums; the total has all kinds."""


def sum_by_member(result: FileSettlement) -> dict[str, dict[str, int]]:
    """Return each member's settled amounts by category, and its credit score."""
    return {
        name: {key: result.sum_nano(name, *kinds) for key, kinds in SUMS.items()}
        | {"credit_micro": parts.credit_micro}
        for name, parts in sorted(result.scores.items())
    }


def list_scores(result: FileSettlement) -> list[dict[str, Any]]:
    """Return one row for each day and member, with the scores at the end of that day."""
    return [
        {
            "day": day,
            "participant": name,
            "credit_micro": parts.credit_micro,
            "volume_micro": parts.volume_micro,
            "score_micro": member_score_micro(parts),
        }
        for day, scores in result.daily_scores.items()
        for name, parts in sorted(scores.items())
    ]


def list_contracts(result: FileSettlement) -> list[dict[str, Any]]:
    """Return one row for each contract, with its delivery, payment and penalties."""
    charges_nano = result.charges_nano
    rows = []
    for contract, delivery in result.contracts:
        trade = trade_id(MARKET, contract.start_s, delivery.contract.trade)
        rows.append(
            {
                "start": contract.label,
                "seller": contract.seller,
                "buyer": contract.buyer,
                "number": contract.number,
                "contracted_wh": contract.energy_wh,
                "curtailed_wh": contract.curtailed_wh,
                "given_wh": delivery.given_wh,
                "taken_wh": delivery.taken_wh,
                "delivered_wh": delivery.counted_wh,
                "price_micro_per_kwh": contract.price_micro_per_kwh,
                "paid_nano": money_nano(contract.price_micro_per_kwh, delivery.counted_wh),
                "seller_damages_nano": charges_nano[trade, contract.seller, LineKind.DAMAGES],
                "buyer_damages_nano": charges_nano[trade, contract.buyer, LineKind.DAMAGES],
                "seller_fine_nano": charges_nano[trade, contract.seller, LineKind.FINE],
                "buyer_fine_nano": charges_nano[trade, contract.buyer, LineKind.FINE],
            }
        )
    return rows


def write_settled(path: Path, result: FileSettlement) -> None:
    """Write one row per contract, with names that a spreadsheet does not take for formulas.

    Raises:
        StoreError: the file cannot be written.
    """
    import polars as pl

    rows = [
        row | {column: cell_text(row[column]) for column in ("seller", "buyer", "number")}
        for row in list_contracts(result)
    ]
    write_output(path, pl.DataFrame(rows).write_csv().encode())
