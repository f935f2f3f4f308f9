"""The content of a real member's battery at the start of a slot, from a measurement."""

from gridpact.core.model import Agreement, Storage
from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.keys import position_key
from gridpact.markets.microgrid.agents.bids import compute_content_change_uwh
from gridpact.markets.microgrid.agents.instructions import MicrogridInstructions
from gridpact.operations.agents.contract import AgentContext


def project_content_uwh(
    context: AgentContext[MicrogridInstructions], storage: Storage, start_s: int
) -> int | None:
    """Return the reported content plus the schedule until a slot; None without a current report.

    A bid is placed one or two slots ahead, so the battery still has agreed work to do.
    """
    report = context.read_battery()
    if report is None or not report.is_current(context.now_s):
        return None
    market, length_s = context.market.market, context.market.slot_length_s
    # In standing instructions, the maximum content is the whole capacity.
    content_uwh = storage.content_max_uwh * report.charge_permille // PERMILLE
    for at_s in reversed(range(start_s - length_s, report.at_s - length_s, -length_s)):
        key = position_key("agreements", context.member, market, at_s)
        if agreed := context.view.get(key, Agreement):
            change_uwh = compute_content_change_uwh(storage, agreed.charge_wh, agreed.discharge_wh)
            remaining_s = min(length_s, at_s + length_s - report.at_s)
            content_uwh += change_uwh * remaining_s // length_s
            content_uwh = min(max(content_uwh, 0), storage.content_max_uwh)
    # A bid cannot start below the reserve. Starting at it, the battery is not discharged either.
    return max(content_uwh, storage.content_min_uwh)
