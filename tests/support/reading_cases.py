"""Verdict table rows for meter readings."""

from collections.abc import Callable
from typing import Any

from tests.support.carbon_cases import ALLOTTED_S
from tests.support.ledger_harness import AUDITOR, LENGTH_S, MARKET, METERING, SLOT

from gridpact.core.codec import Wire
from gridpact.core.model import Quality
from gridpact.ledger.rules.transactions import (
    BatchPayload,
    ReadingPayload,
    ReportBatch,
    ReportReading,
    SlotReading,
)

FINAL_S, DELIVERED_S, CLOSED_S, _, _, FULL_S = (SLOT + i * LENGTH_S for i in range(6))
"""Slot starts in the verdict table's fixture, named by phase; the full slot is not delivered."""
LIMIT_SLOTS = 4096
GOOD = ReadingPayload(2, Quality.MEASURED, 0, 0)


def reports(make: Callable[..., Any], odd: Wire) -> list[Any]:
    """Rows of single readings; `make` builds a row and `odd` is an invalid payload."""
    good = ReadingPayload(1, Quality.MEASURED, 0, 0)
    none = ReportReading("lv9", 1, "eve", "ann.meter")
    return [
        make("expired, odd payload, no role, no slot", AUDITOR, none, odd, 0),
        make("odd payload, no role, no slot", AUDITOR, none, odd),
        make("no role, no slot", AUDITOR, none, good),
        make("no slot, foreign meter", METERING, none, good),
        make(
            "not delivered, foreign meter",
            METERING,
            ReportReading(MARKET, CLOSED_S, "ann", "ann.meter"),
            good,
        ),
        make(
            "foreign meter, slot is final",
            METERING,
            ReportReading(MARKET, FINAL_S, "ann", "ann.meter"),
            good,
        ),
        make(
            "version 1 after 2",
            "ann.meter",
            ReportReading(MARKET, DELIVERED_S, "ann", "ann.meter"),
            good,
        ),
        make(
            "slot is final", "ann.meter", ReportReading(MARKET, FINAL_S, "ann", "ann.meter"), good
        ),
        make(
            "carbon is allotted",
            "ann.meter",
            ReportReading(MARKET, ALLOTTED_S, "ann", "ann.meter"),
            GOOD,
        ),
        make("", "dan.meter", ReportReading(MARKET, DELIVERED_S, "dan", "dan.meter"), GOOD),
    ]


def batches(make: Callable[..., Any], odd: Wire) -> list[Any]:
    """Rows of reading batches."""

    def body(first_s: int, owner: str = "ann", market: str = MARKET) -> ReportBatch:
        return ReportBatch(market, first_s, owner, f"{owner}.meter")

    def seen(slots: int, version: int = 1) -> BatchPayload:
        return BatchPayload(version, [SlotReading(Quality.MEASURED, 0, 0)] * slots)

    none, own = body(1, market="lv9"), "ann.meter"
    return [
        make("expired, odd payload, no role, no market", AUDITOR, none, odd, 0),
        make("odd payload, no role, no market", AUDITOR, none, odd),
        make("no role, no market", AUDITOR, none, seen(1)),
        make("no market, foreign meter", METERING, none, seen(1)),
        make("no slot, one not delivered", own, body(FULL_S), seen(2)),
        make("too long, foreign meter", METERING, body(SLOT), seen(LIMIT_SLOTS + 1)),
        make("one not delivered, one stale", own, body(DELIVERED_S), seen(2)),
        make("foreign meter, one final", METERING, body(FINAL_S), seen(2)),
        make("one stale, one final", own, body(FINAL_S), seen(2, 2)),
        make("one final", own, body(FINAL_S), seen(2, 3)),
        make("one with its carbon", own, body(ALLOTTED_S), seen(2, 3)),
        make("", own, body(DELIVERED_S), seen(1, 3)),
    ]
