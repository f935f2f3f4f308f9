"""The notice that the office has changed a plant's fuel."""

from gridpact.core.model import Verdict
from gridpact.ledger.carbon.fuels import SetFuel, apply_fuel
from gridpact.ledger.oversight.notices import NoticeBoard, has_oversight
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.fuel_history import Fuel, list_fuels
from gridpact.ledger.rules.interfaces import DeferredContext


def apply_fuel_and_notify(claimed: DeferredContext, body: SetFuel, fuel: Fuel) -> Verdict:
    """Store the fuel in place of the member's fuels from its first day on.

    The partners get a notice of any change after the first member table, because it moves
    certificates and the neighbours' emissions.

    Rejections: those of `apply_fuel`.
    """
    draft, member = claimed.draft, body.owner
    before = list_fuels(draft, member)
    verdict = apply_fuel(claimed, body, fuel)
    if list_fuels(draft, member) != before and has_oversight(claimed.rules, draft):
        for market in claimed.rules.markets:
            board = NoticeBoard(claimed, market)
            if claimed.time_s >= board.value.first_table_until_s:
                board.add(NoticeKind.CHANGED_FUEL, member, fuel.first_day)
    return verdict
