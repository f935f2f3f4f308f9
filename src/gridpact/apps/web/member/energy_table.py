"""CSV download of a member's energy for one month."""

from datetime import date, datetime

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import download
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person
from gridpact.apps.web.member.periods import Period
from gridpact.community.csv_files import csv_bytes
from gridpact.community.views.energy.types import SlotQuality
from gridpact.core.text.translation import Message
from gridpact.core.units import WH_PER_KWH

_COLUMNS = (
    Message("Begins", context="energy table"),
    Message("Taken kWh", context="energy table"),
    Message("From the community kWh", context="energy table"),
    Message("Fed in kWh", context="energy table"),
    Message("To the community kWh", context="energy table"),
    Message("Estimated", context="energy table"),
)
_CONTRACT_COLUMNS = (
    *_COLUMNS[:2],
    Message("From neighbours kWh", context="energy table"),
    _COLUMNS[3],
    Message("To neighbours kWh", context="energy table"),
    _COLUMNS[5],
)
_QUALITIES = {
    SlotQuality.ESTIMATED: Message("yes", context="energy table"),
    SlotQuality.PROVISIONAL: Message("provisional", context="energy table"),
    SlotQuality.SUBSTITUTE: Message("substitute", context="energy table"),
}


@get("/me/energy/{name:str}", guards=MEMBERS_ONLY, media_type="text/csv", sync_to_thread=True)
def send_energy(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send each slot of a month as it was billed; the name is such as `2026-06.csv`."""
    context = get_context(request)
    find_person(context)
    try:
        month = Period("month", date.fromisoformat(f"{name.removesuffix('.csv')}-01"))
    except ValueError as error:
        raise NotFoundException from error
    history, translator = context.folder.history, context.translator
    days = list(history.list_days(context.member, month.first, month.last))
    point, rows = translator.decimal_symbol, []
    for slots in history.read_days(context.member, days).values():
        for slot in slots:
            start = datetime.fromtimestamp(slot.start_s, context.now.tzinfo)
            energies = slot.import_wh, slot.bought_wh, slot.export_wh, slot.sold_wh
            cells = (f"{energy_wh / WH_PER_KWH:.3f}".replace(".", point) for energy_wh in energies)
            quality = translator.render(_QUALITIES.get(slot.quality, ""))
            rows.append([f"{start:%Y-%m-%d %H:%M}", *cells, quality])
    if not rows:
        raise NotFoundException
    columns = _CONTRACT_COLUMNS if context.folder.has_contracts else _COLUMNS
    heading = [translator.render(column) for column in columns]
    data = csv_bytes([heading, *rows], translator.list_separator)
    return download(data, f"{month.first:%Y-%m}.csv", "text/csv")
