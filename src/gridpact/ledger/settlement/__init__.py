"""Money after metering: what each contract and each imbalance comes to, in exact integers.

Doors of their own have energy that members share, `ledger.settlement.sharing`; scores of
participants, `ledger.settlement.scores`; carbon statements, `ledger.settlement.carbon`; fees of
traces that are handed out, `ledger.settlement.arbitration`; and the providers' strikes,
`ledger.settlement.provider_reputation`.
"""

from gridpact.ledger.settlement.bills import NO_BILL, add_lines
from gridpact.ledger.settlement.imbalance import (
    contract_lines,
    contracted_net_wh,
    deliverable_wh,
    imbalance_line,
    resold_wh,
    trade_id,
    trade_lines,
    trade_number,
)
from gridpact.ledger.settlement.readings import (
    Registers,
    choose_readings,
    metered_net_wh,
    reading_reference,
    registers_of,
)

__all__ = [
    "NO_BILL",
    "Registers",
    "add_lines",
    "choose_readings",
    "contract_lines",
    "contracted_net_wh",
    "deliverable_wh",
    "imbalance_line",
    "metered_net_wh",
    "reading_reference",
    "registers_of",
    "resold_wh",
    "trade_id",
    "trade_lines",
    "trade_number",
]
