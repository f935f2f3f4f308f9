"""Trading totals of the latest day, computed from a ledger's public entries."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import Clock, Phase, SharedEnergy, SlotState
from gridpact.ledger.rules.keys import CLOCK, shared_key, slot_key

if TYPE_CHECKING:
    from gridpact.apps.web.data.ledger_reader import OpenLedger

LONGEST_DAY_S = 26 * 3600
"""Upper bound on the length of a billing day, including a daylight-saving change."""


class TradedDay(NamedTuple):
    """Trades between members on one billing day, in all markets of a ledger."""

    day: str
    """Billing day as named on bills, such as `2024-03-09`."""
    traded_wh: int
    turnover_nano: int
    """Amount that buyers paid, excluding fees."""
    is_settled: bool
    """Whether all slots that have begun are settled."""


def last_day(ledger: OpenLedger) -> TradedDay | None:
    """Add up the day of the latest slot whose gate has closed; None before the first."""
    clock = ledger.value(CLOCK)
    closed_s = clock.closed_s if isinstance(clock, Clock) else []
    slots = []
    for market, last_s in zip(ledger.genesis.markets, closed_s, strict=False):
        # Keys are in order of time, as all times have ten digits.
        times_s = max(0, last_s - LONGEST_DAY_S), last_s
        name = market.market
        states = ledger.between(SlotState, *(slot_key(name, item) for item in times_s))
        shared = ledger.between(SharedEnergy, *(shared_key(name, item) for item in times_s))
        for key, slot in states.items():
            start_s = int(key.rpartition("/")[2])
            slots.append((start_s, slot, shared.get(shared_key(name, start_s), slot)))
    if not slots:
        return None
    day = max(slots, key=lambda item: item[0])[1].tariff.billing_day
    of_day = [(slot, result) for _, slot, result in slots if slot.tariff.billing_day == day]
    return TradedDay(
        day,
        sum(
            outcome.traded_wh if isinstance(outcome, SlotState) else outcome.shared_wh
            for _, outcome in of_day
        ),
        sum(outcome.turnover_nano for _, outcome in of_day),
        all(slot.phase >= Phase.SETTLED for slot, _ in of_day),
    )
