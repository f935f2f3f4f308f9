"""The page that maps the columns of a meter file to times and meters."""

from typing import TYPE_CHECKING

import msgspec
from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.readings.mapping_form import BY_ROW, DIRECTIONS, ColumnMapper
from gridpact.apps.web.office.readings.options import list_options
from gridpact.apps.web.office.readings.tasks import PATH
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.readings.formats import load_formats
from gridpact.core.text.translation import Message
from gridpact.energy.metering.adapters.dispatch import open_meter_tables
from gridpact.energy.metering.profile import FormatProfile
from gridpact.energy.metering.types import ReadOptions

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

SAMPLE_ROWS = 6
OPTIONS_MAX = 20_000
"""Maximum number of options in all meter lists together; above it, the page has text fields."""
_MAPPINGS = ".mappings.json"
"""File with an upload's column mappings. The dot keeps it apart from the uploaded files."""


class _Mapping(msgspec.Struct, frozen=True):
    file: int
    sheet: int
    values: dict[str, str]
    profile: FormatProfile


def load_mappings(paths: Sequence[Path]) -> list[FormatProfile]:
    """Return the profiles that the user has defined for an upload, the latest first."""
    return [mapping.profile for mapping in read_list(paths[0].with_name(_MAPPINGS), _Mapping)]


@get("/readings/{key:str}/mapping", sync_to_thread=True)
def show_mapping(
    request: WebRequest, key: FromPath[str], file: FromQuery[int] = 0, sheet: FromQuery[int] = 0
) -> Response[str]:
    """Show a file's first rows and the mapping form."""
    mapper, sheets, store = _open_table(request, key, file, sheet)
    stored = [
        item for item in read_list(store, _Mapping) if (item.file, item.sheet) == (file, sheet)
    ]
    form = Form(stored[0].values if stored else mapper.propose_values())
    return _render(request, key, mapper, form, sheets)


@post("/readings/{key:str}/mapping", sync_to_thread=True)
def save_mapping(
    request: WebRequest, key: FromPath[str], file: FromQuery[int] = 0, sheet: FromQuery[int] = 0
) -> Response[str]:
    """Keep a mapping with its upload, and redirect to the preview."""
    mapper, sheets, store = _open_table(request, key, file, sheet)
    form = get_form(request)
    # The fields for the names in a column appear only once that column is chosen.
    if form.values.get("names_of", "") != form.values.get("meter_column", ""):
        form.values = {k: text for k, text in form.values.items() if not k.startswith("name-")}
        if mapper.list_unknown_names(form):
            form.problems.append(Message("Now choose a meter for each name in the file."))
    profile = mapper.read_profile(form)
    if not form.is_valid:
        return _render(request, key, mapper, form, sheets)
    others = [
        item for item in read_list(store, _Mapping) if (item.file, item.sheet) != (file, sheet)
    ]
    write_list(store, [_Mapping(file, sheet, form.values, profile), *others])
    return redirect(request, f"{PATH}/{key}")


def _open_table(
    request: WebRequest, key: str, file: int, sheet: int
) -> tuple[ColumnMapper, list[tuple[str, str]], Path]:
    """Return an uploaded sheet's column mapper, each sheet's name and URL, and the mapping file."""
    community = get_context(request).community
    paths, snapshot = community.uploads.paths(key), community.read()
    tables = open_meter_tables(paths[file]) if 0 <= file < len(paths) else []
    if not 0 <= sheet < len(tables):
        raise NotFoundException
    confirmed = list(load_formats(snapshot.office.folder).values())
    options = ReadOptions(snapshot.office.settings.time_zone, confirmed=confirmed)
    # With several tables, an answer may belong to the question about another one.
    choices = request.query_params.getall("choice", []) if len(paths) == len(tables) == 1 else []
    members = [person.member for person in snapshot.members]
    mapper = ColumnMapper(tables[sheet], members, options, choices)
    sheets = [(table.name, f"?file={file}&sheet={index}") for index, table in enumerate(tables)]
    return mapper, sheets, paths[0].with_name(_MAPPINGS)


def _render(
    request: WebRequest, key: str, mapper: ColumnMapper, form: Form, sheets: list[tuple[str, str]]
) -> Response[str]:
    table, names = mapper.table, mapper.list_unknown_names(form)
    meters = [
        (point, name if point == name else f"{name}, {point}")
        for point, (name, _) in mapper.meters.items()
    ]
    fits = len(meters) * (len(table.header) + len(names)) <= OPTIONS_MAX
    width = len(table.header)
    return render(
        request,
        "office/readings/mapping.html",
        status=200 if form.is_valid else 422,
        back=f"{PATH}/{key}",
        form=form,
        table=table,
        rows=[[*row, *[""] * width][:width] for row in table.sample[:SAMPLE_ROWS]],
        has_simple_rows=mapper.has_simple_rows,
        sheets=sheets,
        columns=[(name, name) for name in table.header],
        names=names,
        meters=sorted(meters, key=lambda meter: meter[1]) if fits else None,
        by_row=BY_ROW,
        directions=DIRECTIONS,
        options=list_options(),
        own_zone=get_context(request).community.read().office.settings.time_zone,
    )
