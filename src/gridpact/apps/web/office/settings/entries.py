"""Pages that add, change and remove a fee, a tariff or a price by time of day."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import date
from secrets import token_hex
from typing import Any, NamedTuple

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.settings import price_fields
from gridpact.apps.web.office.settings.controls import Choices
from gridpact.apps.web.office.settings.editing import (
    PATH,
    begin_saving,
    check_changes,
    fill_form,
    read_timeline,
    render_tab,
)
from gridpact.apps.web.office.settings.fields import (
    SINCE,
    Dating,
    Field,
    Group,
    Timeline,
    list_steps,
    read_changes,
    read_since,
    show_values,
)
from gridpact.apps.web.office.settings.steps import format_value, list_step_rows
from gridpact.community.actions.settings.settings_file import Changes
from gridpact.community.invoicing.tax_profile import TaxProfile
from gridpact.community.office import Office
from gridpact.community.settings import SHARING
from gridpact.community.tariffs.prices import GRID_KEYS
from gridpact.community.tariffs.time_of_day import TIME_PRICES_MAX, TimePrice
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import FIRST_DATE

FEES, TARIFFS, TIME_PRICES = "fees", "tariffs", "time_of_day"
_FEE_TERMS = {"per", "role", "group", "outside_vat"}


class EntryTable(NamedTuple):
    """The texts and fields of one settings table: fees, tariffs or prices by time of day."""

    title: Message
    explanation: Message
    add: Message
    build_fields: Callable[[TaxProfile, Translator], list[Field]]


TABLES = {
    FEES: EntryTable(
        Message("Other fees"),
        Message("For example a joining fee, or a fee for each metering point."),
        Message("Add fee"),
        price_fields.build_fee_fields,
    ),
    TIME_PRICES: EntryTable(
        Message("Prices by time of day"),
        Message("They replace the common prices in certain hours. If two overlap, the first wins."),
        Message("Add time window"),
        price_fields.build_time_price_fields,
    ),
    TARIFFS: EntryTable(
        Message("Tariffs"),
        Message("A tariff replaces the common prices for the metering points that name it."),
        Message("Add tariff"),
        price_fields.build_tariff_fields,
    ),
}


class EntryRow(NamedTuple):
    """A fee, tariff or price by time of day as a list row, with its latest price."""

    name: str
    title: str
    detail: Message | str
    price: Message | str
    since: date | None


def list_tables(office: Office) -> dict[str, EntryTable]:
    """Return the settings tables that apply: all if the community shares energy, else only fees."""
    return TABLES if office.settings.market == SHARING else {FEES: TABLES[FEES]}


def list_entry_rows(table: str, office: Office, translator: Translator) -> list[EntryRow]:
    """Return a row for each fee, tariff or price by time of day in one settings table."""
    settings, rows = office.settings, []
    fields = TABLES[table].build_fields(settings.general_profile, translator)
    field = _find_price(fields)
    for name, entry in getattr(settings, table).items():
        title, detail = name, ""
        if table == FEES:
            terms = (
                *(
                    price_fields.FEE_BASES[entry.per],
                    entry.role and price_fields.FEE_ROLES[entry.role],
                ),
                *(entry.group, entry.outside_vat and price_fields.OUTSIDE_VAT),
            )
            title, detail = entry.text, " · ".join(map(translator.render, filter(None, terms)))
        elif table == TIME_PRICES:
            parts = (entry.text and entry.hours, *_describe_window(fields, entry, translator))
            title, detail = entry.label, " · ".join(filter(None, parts))
        steps = list_steps(field.get_value(settings, name))
        day = max(steps, default=FIRST_DATE)
        price = format_value(field, steps[day], translator) if steps else ""
        rows.append(EntryRow(name, title, detail, price, None if day == FIRST_DATE else day))
    return rows


def _describe_window(
    fields: list[Field], price: TimePrice, translator: Translator
) -> Iterator[str]:
    """Yield a time window's weekdays and months unless it has all, and its latest grid prices."""
    for field in fields:
        value, control = getattr(price, field.name), field.control
        if isinstance(control, Choices) and set(value) != set(control.options):
            yield ", ".join(translator.render(control.options[item]) for item in value)
        elif field.name in GRID_KEYS and (cents := [*list_steps(value).values()][-1]):
            text = format_value(field, cents, translator)
            yield f"{translator.render(field.label)}: {translator.render(text)}"


class _Entry(NamedTuple):
    """The fee, tariff or price by time of day that a request shows or edits."""

    table: str
    name: str
    """Empty for a new entry."""
    fields: list[Field]
    timeline: Timeline


@get("/settings/prices/{table:str}", sync_to_thread=True)
def show_entry(
    request: WebRequest, table: FromPath[str], name: FromQuery[str] = ""
) -> Response[Any]:
    """Show the form for a new or an existing entry."""
    context = get_context(request)
    entry = _open_entry(context, table, name)
    form, settings = _fill_form(context, entry), context.community.read().office.settings
    if table == TARIFFS and not name:  # The to-do list names the tariff that lacks a price.
        form.values["tariff"] = request.query_params.get("tariff", "")
    if table == TIME_PRICES and not name:  # A window for grid prices keeps the common prices.
        common = price_fields.build_price_groups(settings.general_profile)[0].fields
        form.values |= show_values(common, settings, context.translator)
    first_day = settings.first_billed_day
    if table == FEES and not name and first_day and entry.timeline.unbilled <= first_day:
        form.values[SINCE] = str(first_day)
    if table == FEES and name and settings.fees[name].per == "once":
        form.values[SINCE] = str(min(settings.fees[name].amount))
    return _render(request, entry, form)


@post("/settings/prices/{table:str}", sync_to_thread=True)
def save_entry(
    request: WebRequest, table: FromPath[str], name: FromQuery[str] = ""
) -> Response[Any]:
    """Add, change or remove an entry."""
    context, form = get_context(request), get_form(request)
    entry, office = _open_entry(context, table, name), context.community.read().office
    changes: Changes = {(table, name): None}
    if not (name and form.read_flag("remove")):
        changes = _read_entry(entry, form, office)
    if new := check_changes(request, form, changes, "delivered" if table == TIME_PRICES else ""):
        return begin_saving(request, new, f"{PATH}/prices")
    form.values = _fill_form(context, entry).values | form.values
    return _render(request, entry, form)


def _open_entry(context: RequestContext, table: str, name: str) -> _Entry:
    office = context.community.read().office
    settings, timeline = office.settings, read_timeline(office)
    if table not in list_tables(office) or (name and name not in getattr(settings, table)):
        raise NotFoundException
    fields = TABLES[table].build_fields(settings.general_profile, context.translator)
    days = list_steps(_find_price(fields).get_value(settings, name)) if name else {}
    # The terms of a fee have no first day, so other ones would reach all invoiced days.
    if table == FEES and any(day < timeline.unbilled for day in days):
        fields = [replace(field, is_fixed=field.name in _FEE_TERMS) for field in fields]
    return _Entry(table, name, fields, timeline)


def _find_price(fields: list[Field]) -> Field:
    """Return the dated price field of a fee, tariff or price by time of day."""
    return next(field for field in fields if field.dating is not None)


def _fill_form(context: RequestContext, entry: _Entry) -> Form:
    form = fill_form(context, [Group("", entry.fields)], entry.name)
    for field in entry.fields:
        if isinstance(field.control, Choices):
            form.values.setdefault(field.name, " ".join(map(str, field.control.options)))
    return form


def _read_entry(entry: _Entry, form: Form, office: Office) -> Changes:
    settings, name, fields = office.settings, entry.name, entry.fields
    if not name and entry.table == TARIFFS:
        name = form.read_text("tariff", required=True, max_length=60)
        if name in settings.tariffs:
            form.reject("tariff", Message("A tariff with this name exists already."))
    elif not name:
        # Invoices recognise a one-off fee by its key, so a key is never used for another fee.
        name = f"{'fee' if entry.table == FEES else 'window'}-{token_hex(3)}"
        if entry.table == TIME_PRICES and len(settings.time_of_day) >= TIME_PRICES_MAX:
            message = Message("There can be at most {limit} time windows.", limit=TIME_PRICES_MAX)
            form.problems.append(message)
    is_fixed = any(field.is_fixed for field in fields)
    if (settings.fees[name].per if is_fixed else form.values.get("per")) == "once":
        fields = [replace(field, dating=field.dating and Dating.SINGLE) for field in fields]
    changes = read_changes(fields, form, settings, entry.timeline, name)
    if entry.table == FEES and not entry.name:  # The file lists only the terms that are used.
        changes = {key: value for key, value in changes.items() if value}
    if form.is_valid and entry.name and entry.table == TIME_PRICES:
        _check_undated_times(entry, form, changes, min(settings.time_of_day[name].shared))
    if form.is_valid and (last_day := changes.get((TIME_PRICES, name, "last_day"))):
        shared = changes.get((TIME_PRICES, name, "shared")) or settings.time_of_day[name].shared
        if last_day < (earliest := min(shared)):
            form.reject("last_day", Message("Choose {day} or a later day.", day=earliest))
    return changes


def _check_undated_times(entry: _Entry, form: Form, changes: Changes, first_day: date) -> None:
    """Reject a change of hours, weekdays or months that is to start on a later day.

    These settings have no start date, so the change would also reprice the days before it.
    """
    if {key[-1] for key in changes}.isdisjoint({"hours", "weekdays", "months"}):
        return
    earliest = max(first_day, entry.timeline.unbilled)
    if (since := read_since(form)) and since > earliest:
        message = Message(
            "Other hours, weekdays or months apply to all days that are not invoiced. Choose "
            "{day}, or give this time window a last day and add a new one.",
            day=earliest,
        )
        form.reject(SINCE, message)


def _render(request: WebRequest, entry: _Entry, form: Form) -> Response[Any]:
    context = get_context(request)
    office, translator = context.community.read().office, context.translator
    titles = {row.name: row.title for row in list_entry_rows(entry.table, office, translator)}
    steps = list_step_rows(entry.fields, office.settings, translator, entry.name)
    table = TABLES[entry.table]
    title = titles.get(entry.name, table.add)
    return render_tab(request, "entry", form, entry=entry, table=table, title=title, steps=steps)
