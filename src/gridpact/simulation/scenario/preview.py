"""The preview of `init`: figures of each member that make a misread file obvious."""

import textwrap
from dataclasses import dataclass
from itertools import compress
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.double_counts import find_copies
from gridpact.simulation.scenario import implausible_series as checks
from gridpact.simulation.scenario.implausible_profiles import name_some

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles
    from gridpact.simulation.scenario.scenario_draft import Draft

MEMBERS_MAX = 20
"""Maximum number of members that are printed."""
ID_WIDTH = 18
WIDTH = 80
LEGEND = (
    "A year is extrapolated from the member's days, without regard to seasons. The hour is the "
    "local one with the most energy, and night is 22:00 to 04:00."
)


@dataclass(frozen=True, slots=True)
class Figures:
    """Summary of one direction of a member's energy."""

    total_kwh: float
    extrapolated_kwh_a_year: int
    peak_kw: float
    """Highest mean power of a slot."""
    peak_hour: int | None
    """Local hour of the day with the most energy; None without energy or for longer slots."""
    night_percent: float | None
    """Share of the energy from 22:00 to 04:00; None whenever `peak_hour` is."""


@dataclass(frozen=True, slots=True)
class MemberPreview:
    """A member's figures, and the remarks on them."""

    id: str
    consumption: Figures | None
    """Figures of the load or import; None if the member has neither."""
    generation: Figures | None
    """Figures of the generation or export; None if the member has neither."""
    remarks: tuple[str, ...]
    """Each begins with `!` if the figures are implausible, and with `?` if they are unusual."""


def preview_members(draft: Draft, profiles: Profiles) -> list[MemberPreview]:
    """Summarize each member over the days for which it has readings."""
    hours = profiles.clock.start_s % SECONDS_PER_DAY // SECONDS_PER_HOUR
    lengths_s = np.array([slot.length_s for slot in profiles.slots])
    bounds = dict(zip(draft.days, profiles.days, strict=True))
    slot_counts = np.array([end - first for first, end in profiles.days])
    day_of_slot = np.repeat(np.arange(len(slot_counts)), slot_counts)
    quality = profiles.quality
    total_row = checks.find_total(profiles.load_wh)
    # Homes with different loads are different meters, even if their roofs are alike.
    copies = {row for row in find_copies(list(profiles.pv_wh)) if not profiles.load_wh[row].any()}
    copies |= find_copies(list(profiles.load_wh))
    previews = []
    for row, member in enumerate(draft.participants):
        first = bounds.get(member.first_day or draft.days[0], profiles.days[0])[0]
        own = slice(first, bounds.get(member.last_day or draft.days[-1], profiles.days[-1])[1])
        load, plant = (
            checks.Curve(wh[row, own], hours[own], lengths_s[own])
            if keys & member.series.keys()
            else None
            for wh, keys in (
                (profiles.load_wh, {"load", "import"}),
                (profiles.pv_wh, {"pv", "export"}),
            )
        )
        remarks = checks.list_remarks(load, plant, is_total=row == total_row)
        if row in copies:
            remarks += (checks.COPY,)
        is_read = quality[row, own] != Quality.SUBSTITUTED
        # A file in another zone reaches into the neighbouring day, so most of a day must be read.
        read_days = day_of_slot[own][is_read]
        is_read_day = 2 * np.bincount(read_days, minlength=len(slot_counts)) > slot_counts
        on_dates = checks.check_dates(list(compress(draft.days, is_read_day)))
        is_estimated = quality[row, own] == Quality.ESTIMATED
        remarks += on_dates or checks.check_quality(1 - is_read.mean(), is_estimated.mean())
        previews.append(MemberPreview(member.id, _summarize(load), _summarize(plant), remarks))
    return previews


def _summarize(curve: checks.Curve | None) -> Figures | None:
    if curve is None:
        return None
    return Figures(
        total_kwh=int(curve.wh.sum()) / 1000,
        extrapolated_kwh_a_year=round(curve.wh_a_day * 365 / 1000),
        peak_kw=round(float(curve.power_w.max()) / 1000, 3),
        peak_hour=int(curve.hourly_shares.argmax()) if curve.has_shape else None,
        night_percent=round(100 * curve.night_share, 1) if curve.has_shape else None,
    )


def choose_rows(previews: Sequence[MemberPreview]) -> list[int]:
    """Return the indices of the members to print: the implausible first, then the unusual."""
    marks = [{remark[0] for remark in member.remarks} for member in previews]
    rows = sorted(range(len(marks)), key=lambda row: ("!" not in marks[row], not marks[row]))
    return rows[:MEMBERS_MAX]


def describe_members(previews: Sequence[MemberPreview]) -> list[str]:
    """Return a table of the figures, and each remark once with the members that it concerns."""
    titles = f"{'kWh a year':>11}{'peak kW':>9}{'hour':>6}"
    lines = [
        f"{'':{ID_WIDTH + 2}}{'consumption or import':>26}{'generation or export':>26}",
        f"{'member':{ID_WIDTH + 2}}{titles}{titles}{'night':>7}",
    ]
    for member in map(previews.__getitem__, choose_rows(previews)):
        mark = min((remark[0] for remark in member.remarks), default=" ")
        # The ids of metering points differ only at the end.
        name = member.id if len(member.id) <= ID_WIDTH else f"{member.id[:6]}...{member.id[-9:]}"
        night = member.generation.night_percent if member.generation else None
        cells = _format_cells(member.consumption) + _format_cells(member.generation)
        share = "" if night is None else f"{night:5.0f} %"
        lines.append(f"{name:{ID_WIDTH}} {mark}{cells}{share}".rstrip())
    if previews[MEMBERS_MAX:]:
        lines.append(f"and {len(previews) - MEMBERS_MAX:,} more members, which --json lists")
    names: dict[str, list[str]] = {}
    for member in previews:
        for remark in member.remarks:
            names.setdefault(remark, []).append(member.id)
    remarks = [f"{text[0]} {name_some(names[text])}:{text[1:]}" for text in sorted(names)]
    wrapper = textwrap.TextWrapper(WIDTH, subsequent_indent="  ", break_on_hyphens=False)
    # An option must stay on one line, so that it can be copied.
    wrapped = (wrapper.fill(text.replace("--set ", "--set\0")) for text in remarks)
    return [*lines, textwrap.fill(LEGEND, WIDTH), *(text.replace("\0", " ") for text in wrapped)]


def _format_cells(figures: Figures | None) -> str:
    if figures is None:
        return " " * 26
    hour = "" if figures.peak_hour is None else f"{figures.peak_hour:02}:00"
    return f" {figures.extrapolated_kwh_a_year:10,} {figures.peak_kw:8,.2f}{hour:>6}"
