"""Settlement of contracts and imbalances after metering, in exact integer arithmetic.

Related modules are imported separately: `sharing` (shared energy), `scores` (participant scores),
`carbon` (carbon statements), `arbitration` (fees of outsourced traces) and `provider_reputation`
(strikes against providers).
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
