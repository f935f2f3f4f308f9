"""The tables of a settled contract file, in exact units: contracts, members and daily scores."""

from typing import TYPE_CHECKING, Any

import polars as pl

from gridpact.core.model import LineKind
from gridpact.core.units import money_nano
from gridpact.ledger.settlement import trade_id
from gridpact.ledger.settlement.score_parts import member_score_micro
from gridpact.markets.bilateral.io.settlement import MARKET

if TYPE_CHECKING:
    from gridpact.markets.bilateral.io.contracts import ContractTable
    from gridpact.markets.bilateral.io.settlement import FileSettlement

SUMS = {
    "total_nano": (),
    "damages_nano": (LineKind.DAMAGES,),
    "fines_nano": (LineKind.FINE,),
    "fine_shares_nano": (LineKind.FINE_SHARE,),
}
"""The kinds of bill line in each of a member's sums; the total has all kinds."""
_AMOUNTS = (
    "contracted_wh",
    "curtailed_wh",
    "given_wh",
    "taken_wh",
    "delivered_wh",
    "price_micro_per_kwh",
    "paid_nano",
    "seller_damages_nano",
    "buyer_damages_nano",
    "seller_fine_nano",
    "buyer_fine_nano",
)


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


def tabulate_contracts(result: FileSettlement, table: ContractTable) -> pl.DataFrame:
    """Return one row for each contract, with its delivery, payment and penalties."""
    charges_nano = result.charges_nano
    rows = []
    for contract, delivery in zip(result.contracts, result.deliveries, strict=True):
        trade = trade_id(MARKET, contract.start_s, delivery.contract.trade)
        delivered_wh = delivery.counted_wh
        rows.append(
            (
                contract.energy_wh,
                contract.curtailed_wh,
                delivery.given_wh,
                delivery.taken_wh,
                delivered_wh,
                contract.price_micro_per_kwh,
                money_nano(contract.price_micro_per_kwh, delivered_wh),
                charges_nano.get((trade, contract.seller, LineKind.DAMAGES), 0),
                charges_nano.get((trade, contract.buyer, LineKind.DAMAGES), 0),
                charges_nano.get((trade, contract.seller, LineKind.FINE), 0),
                charges_nano.get((trade, contract.buyer, LineKind.FINE), 0),
            )
        )
    labels = table.labels[[contract.row for contract in result.contracts]]
    return labels.hstack(pl.DataFrame(rows, dict.fromkeys(_AMOUNTS, pl.Int64), orient="row"))
