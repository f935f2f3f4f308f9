"""The tab for prices, which also lists fees, tariffs and prices by time of day."""

from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings.community_fields import BILLING, GRID_CO2, build_vat_field
from gridpact.apps.web.office.settings.editing import (
    PATH,
    begin_saving,
    check_changes,
    fill_form,
    read_timeline,
    render_tab,
)
from gridpact.apps.web.office.settings.entries import list_entry_rows, list_tables
from gridpact.apps.web.office.settings.fields import Group, list_fields, read_changes
from gridpact.apps.web.office.settings.price_fields import (
    build_contract_groups,
    build_monthly_fee_field,
    build_price_groups,
)
from gridpact.apps.web.office.settings.steps import list_step_rows, remove_step
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.settings import SHARING
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

PRICES = f"{PATH}/prices"


def build_groups(office: Office) -> list[Group]:
    """Return the editable prices. A market's prices of energy are terms on its ledger."""
    profile, keys = office.settings.general_profile, get_mode(office).setting_keys
    if "energy_prices" in keys:
        return build_price_groups(profile)
    if "contracts" in keys:
        return build_contract_groups(profile)
    return [Group(Message("Membership"), [build_monthly_fee_field(profile)])]


@get("/settings/prices", sync_to_thread=True)
def show_prices(request: WebRequest) -> Response[Any]:
    """Show the latest prices and their history."""
    context = get_context(request)
    return _render(request, fill_form(context, build_groups(context.community.read().office)))


@post("/settings/prices", sync_to_thread=True)
def save_prices(request: WebRequest) -> Response[Any]:
    """Change prices from a day on."""
    office, form = get_context(request).community.read().office, get_form(request)
    fields = list_fields(build_groups(office))
    changes = read_changes(fields, form, office.settings, read_timeline(office))
    blamed = "delivered" if office.settings.market == SHARING else ""
    if new := check_changes(request, form, changes, blamed):
        return begin_saving(request, new, PRICES)
    return _render(request, form)


@post("/settings/withdraw", sync_to_thread=True)
def withdraw_change(request: WebRequest) -> Response[Any]:
    """Remove one value of a dated setting, so that the previous value continues."""
    context, form = get_context(request), get_form(request)
    office = context.community.read().office
    settings, entry = office.settings, form.values.get("entry", "")
    billing = [BILLING, build_vat_field(settings.general_profile)]
    fields = [*billing, GRID_CO2, *list_fields(build_groups(office))]
    for table in list_tables(office).values():
        fields += table.build_fields(settings.general_profile, context.translator)
    key, day = form.values.get("key"), form.read_date("day")
    for row in list_step_rows(fields, settings, context.translator, entry):
        if day and row.is_removable and (row.field.key, row.first_day) == (key, day):
            changes = {row.field.locate(entry): remove_step(row.field, day, office, entry)}
            if new := check_changes(request, form, changes):
                back = f"{PATH}/payments" if row.field in billing else PRICES
                return begin_saving(request, new, PATH if row.field is GRID_CO2 else back)
    problems = [problem for problem in form.problems if isinstance(problem, Problem)]
    message = Message("This change has already been withdrawn.")
    raise InputError(problems or [Problem("", message)])


def _render(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    office, translator = context.community.read().office, context.translator
    groups, timeline = build_groups(office), read_timeline(office)
    return render_tab(
        request,
        "prices",
        form,
        groups=groups,
        timeline=timeline,
        steps=list_step_rows(list_fields(groups), office.settings, translator),
        tables=[
            (name, table, list_entry_rows(name, office, translator))
            for name, table in list_tables(office).items()
        ],
    )
