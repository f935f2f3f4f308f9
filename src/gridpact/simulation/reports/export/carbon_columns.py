"""Definitions of the tables of carbon, certificates, allowances and purchase origins."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from gridpact.core.model import (
    AllowanceStatementResult,
    CarbonLine,
    CarbonStatementResult,
    Origin,
    RunResult,
    SlotCarbon,
    UseResult,
)
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.certificates.hourly_matching import Coverage, matched_by
from gridpact.simulation.reports.export.tables import (
    Column,
    Kind,
    Table,
    fields,
    real,
    text,
    time,
    whole,
)

CONTRACTUAL = "bought_wh bought_ug supplied_wh supplied_ug"
PHYSICAL = "load_wh generated_wh charged_wh discharged_wh load_ug charged_ug discharged_ug"
OF_DAY: tuple[Column[Any], ...] = (
    text("billing_day", lambda row: row.day),
    text("participant", lambda row: row.participant_id),
)


class TracedSlot(NamedTuple):
    """A slot with its carbon."""

    start_s: int
    carbon: SlotCarbon


def _iter_traced_slots(result: RunResult) -> Iterator[TracedSlot]:
    if result.carbon is not None:
        for slot, carbon in zip(result.slots, result.carbon.slots, strict=True):
            if carbon is not None:
                yield TracedSlot(slot.slot.start_s, carbon)


CARBON_SLOTS: Table[TracedSlot] = Table(
    "carbon_slots",
    _iter_traced_slots,
    (
        time("start_utc", lambda row: row.start_s),
        *fields("import_mg_per_kwh imported_wh generated_wh discharged_wh", of="carbon"),
        *fields("load_wh charged_wh lost_wh exported_wh", of="carbon"),
        *fields("imported_ug generated_ug discharged_ug", of="carbon"),
        *fields("load_ug charged_ug lost_ug exported_ug", of="carbon"),
    ),
)
"""One row per slot.

Energy and carbon both balance: the sources are imports, generation and discharging, and the sinks
are load, charging, losses and exports. `import_mg_per_kwh` is the intensity of imports.
"""


def _list_complete_statements(result: RunResult) -> Sequence[CarbonStatementResult]:
    # An untraced slot also lowers later days, because the carbon that it stored is unknown.
    carbon = result.carbon
    return carbon.statements if carbon is not None and carbon.is_complete else ()


CARBON_STATEMENTS: Table[CarbonStatementResult] = Table(
    "carbon_statements",
    _list_complete_statements,
    (*OF_DAY, *fields(f"{PHYSICAL} {CONTRACTUAL} lines", of="statement")),
)
"""One row per day and participant.

Columns:
    load_wh, generated_wh, charged_wh, discharged_wh: Energy, without spilled generation.
    load_ug, charged_ug, discharged_ug: Traced carbon.
    bought_wh, bought_ug, supplied_wh, supplied_ug: Energy with [market-based carbon](carbon.md):
        bought from members, and the rest at the supplier's factor. With certificates, `bought_wh`
        is the energy that retired certificates cover, and `supplied_wh` is all other use, including
        that of a member's own PV.
"""


class StatedLine(NamedTuple):
    """A carbon statement line with its day and participant."""

    day: str
    participant_id: str
    line: CarbonLine


def _iter_statement_lines(result: RunResult) -> Iterator[StatedLine]:
    for statement in result.carbon.statements if result.carbon is not None else ():
        for line in statement.lines:
            yield StatedLine(statement.day, statement.participant_id, line)


CARBON_LINES: Table[StatedLine] = Table(
    "carbon_lines",
    _iter_statement_lines,
    (
        *OF_DAY,
        time("start_utc", lambda row: row.line.slot_start_s),
        *fields(PHYSICAL, of="line.physical"),
        *fields(CONTRACTUAL, of="line"),
    ),
)
"""The rows of `carbon_statements`, slot by slot."""


class MemberMix(NamedTuple):
    """Source mix of a member's consumption in one slot."""

    start_s: int
    participant_id: str
    import_share: float
    storage_share: float


def _iter_mixes(result: RunResult) -> Iterator[MemberMix]:
    if result.carbon is None:
        return
    mix, members = result.carbon.mix, result.scenario.members
    for index, slot in enumerate(result.slots):
        imported, stored = mix.import_share[:, index].tolist(), mix.storage_share[:, index].tolist()
        for member, import_share, storage_share in zip(members, imported, stored, strict=True):
            yield MemberMix(slot.slot.start_s, member.participant_id, import_share, storage_share)


CARBON_MIX: Table[MemberMix] = Table(
    "carbon_mix",
    _iter_mixes,
    (
        time("start_utc", lambda row: row.start_s),
        text("participant", lambda row: row.participant_id),
        *fields("import_share storage_share", kind=Kind.REAL),
        real("generation_share", lambda row: 1.0 - row.import_share - row.storage_share),
    ),
)
"""The traced origin of each member's consumption per slot. It is not on the ledger."""

USES: Table[UseResult] = Table(
    "uses",
    lambda result: result.certificates.uses if result.certificates is not None else (),
    (
        *OF_DAY,
        whole("used_wh", lambda row: sum(row.use.used_wh)),
        whole("retired_wh", lambda row: sum(row.use.retired_wh)),
        *fields("matched_permille"),
        *fields("carbon_ug", of="use"),
        whole("paid_nano", lambda row: -row.paid_nano),
    ),
)
"""Certified consumption per day and participant.

Columns:
    used_wh, retired_wh, matched_permille: Consumption; the part covered by certificates; the share
        covered from the same slot.
    carbon_ug: Market-based carbon.
    paid_nano: Net proceeds of certificate trades; on no bill.
"""


class UsedHour(NamedTuple):
    """A participant's consumption and certificate coverage in one hour."""

    start_s: int
    participant_id: str
    sums: Coverage


def _iter_hours(result: RunResult) -> Iterator[UsedHour]:
    """Yield each participant's hourly consumption, in the order of `USES`."""
    for daily in result.certificates.uses if result.certificates is not None else ():
        by_hour = matched_by([daily.use], lambda start_s: start_s - start_s % SECONDS_PER_HOUR)
        for start_s, sums in sorted(by_hour.items()):
            yield UsedHour(start_s, daily.participant_id, sums)


USES_BY_HOUR: Table[UsedHour] = Table(
    "uses_by_hour",
    _iter_hours,
    (
        time("start_utc", lambda row: row.start_s),
        text("participant", lambda row: row.participant_id),
        *fields("used_wh retired_wh", of="sums"),
        whole("matched_permille", lambda row: row.sums.permille),
    ),
)
"""The rows of `uses` per hour, or per slot if slots are longer."""

ALLOWANCE_STATEMENTS: Table[AllowanceStatementResult] = Table(
    "allowance_statements",
    lambda result: result.allowance_statements,
    (
        *fields("cycle"),
        text("participant", lambda row: row.participant_id),
        *fields("allocated carried received sent surrendered cancelled lapsed banked"),
        *fields("emitted_ug due missing"),
        whole("paid_nano", lambda row: -row.paid_nano),
        whole("fine_nano", lambda row: -row.fine_nano),
        *fields("share_nano score_micro"),
    ),
)
"""One row per [allowance](allowances.md) cycle and participant.

Columns:
    allocated, carried, received: Allowances gained; `carried` is from the previous cycle.
    sent, surrendered, cancelled, lapsed, banked: Allowances spent, or kept for the next cycle.
    emitted_ug, due, missing: Verified emissions, allowances due, and the shortfall.
    paid_nano, fine_nano, share_nano: Net trading proceeds, own fine, share of others' fines.
    score_micro: Carbon component of the score.
"""

ORIGINS: Table[Origin] = Table(
    "origins",
    lambda result: result.origins,
    (
        text("participant", lambda row: row.participant_id),
        *fields("bought_wh near_wh green_wh"),
    ),
)
"""One row per participant, if anybody has an area or [preference](preferences.md).

Columns:
    bought_wh, near_wh, green_wh: Bought from members; from the same area; from certified plants.
"""
