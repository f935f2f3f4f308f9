"""CSV download of a member's energy for one month."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from litestar import Request, Response, get
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.request_context import get_context, only
from gridpact.apps.web.site import Part
from gridpact.community.preview_pages import csv_bytes
from gridpact.energy.tables.calendar import midnight_s

if TYPE_CHECKING:
    from gridpact.apps.web.data.snapshot import CommunitySource, Snapshot
    from gridpact.apps.web.words import Words

WH_DIGITS = 3
"""Decimal places of a kWh value."""


def energy_table_page(source: CommunitySource) -> Part:
    """Create the download route, such as `/me/energy/2026-06.csv`."""

    @get("/me/energy/{name:str}", guards=[only(Role.MEMBER)], media_type="text/csv")
    async def send_energy(request: Request[Any, Any, Any], name: FromPath[str]) -> Response[bytes]:
        """Send each interval of a month, as it was billed."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        member = context.account.member if context.account else ""
        month = name.removesuffix(".csv")
        rows = await sync_to_thread(_build_rows, snapshot, member, month, context.words)
        if not rows:
            raise NotFoundException
        heading = [context.words(f"energy_table.{column}") for column in COLUMNS]
        separator = ";" if context.words.language == "de" else ","
        headers = {"content-disposition": f'attachment; filename="{month}.csv"'}
        data = csv_bytes([heading, *rows], separator)
        return Response(data, media_type="text/csv", headers=headers)

    return Part([send_energy])


COLUMNS = ("begins", "taken", "from_community", "given", "to_community", "estimated")


def _build_rows(snapshot: Snapshot, member: str, month: str, words: Words) -> list[list[str]]:
    """Return a row per interval of a month's settled days: local time, kWh and quality."""
    rows, zone = [], snapshot.office.settings.zone
    for day in snapshot.energies.days_of(member):
        day_curve = snapshot.energies.curve(member, day) if day.isoformat()[:7] == month else None
        if day_curve is None:
            continue
        start_s, end_s = (midnight_s(day + timedelta(days=n), zone) for n in (0, 1))
        energies = (
            day_curve.taken,
            day_curve.from_community,
            day_curve.given,
            day_curve.to_community,
        )
        length_s = (end_s - start_s) // len(day_curve.taken)
        for number, interval_wh in enumerate(zip(*energies, strict=True)):
            begins = datetime.fromtimestamp(start_s + number * length_s, zone)
            quality = ""
            if number in day_curve.estimated:
                quality = words("energy_table.yes")
            elif number in day_curve.provisional:
                quality = words("energy_table.provisional")
            elif number in day_curve.substitute:
                quality = words("energy_table.substitute")
            energy = (_format_kwh(wh, words) for wh in interval_wh)
            rows.append([f"{begins:%Y-%m-%d %H:%M}", *energy, quality])
    return rows


def _format_kwh(energy_wh: int, words: Words) -> str:
    """Format energy in kWh with the decimal mark of the reader's language."""
    text = f"{energy_wh / 10**WH_DIGITS:.{WH_DIGITS}f}"
    return text.replace(".", ",") if words.language == "de" else text
