"""The tabs for the community's identity, its sender details, billing, and the file itself."""

from dataclasses import replace
from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.settings import community_fields as known
from gridpact.apps.web.office.settings.controls import Choice, Text
from gridpact.apps.web.office.settings.editing import (
    PATH,
    VERSION,
    begin_saving,
    check_changes,
    check_text,
    fill_form,
    read_timeline,
    render_tab,
)
from gridpact.apps.web.office.settings.fields import SINCE, Field, Group, list_fields, read_changes
from gridpact.apps.web.office.settings.market_fields import (
    CERTIFICATES,
    DESIGNS,
    ORGANISER_MARKET,
    SHARING_FROM,
    SHARING_KEY,
    SHARING_UNTIL,
)
from gridpact.apps.web.office.settings.steps import list_step_rows
from gridpact.community.actions.settings.settings_file import read_settings_text
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import SETTINGS, Office
from gridpact.community.settings import CONTRACTS, SHARING
from gridpact.core.text.translation import Message, Translator
from gridpact.core.toml_text import parse_toml

PROFILE = "tax_profile"
TEXT_MAX = 200_000


def build_sender_groups(office: Office) -> list[Group]:
    """Return the fields for the community's address, tax numbers and bank account."""
    return [
        Group(Message("Address on invoices"), known.POSTAL_ADDRESS),
        Group(Message("Tax office and register"), known.TAX_NUMBERS),
        Group(Message("Bank account"), known.build_account_fields(office.settings.general_profile)),
    ]


def build_general_groups(office: Office, translator: Translator) -> list[Group]:
    """Return the general settings' fields: name, language, country, tax profile and others."""
    settings = office.settings
    files = sorted(path.name for path in office.folder.glob("*.toml") if path.name != SETTINGS)
    profiles = {"": Message("Included with gridpact")} | {name: name for name in files}
    profile_hint = Message("Other countries need a profile file in the community's folder.")
    editable = [
        known.NAME,
        known.build_language_field(),
        known.build_country_field(translator, settings),
        Field(PROFILE, Message("Tax profile"), Choice(profiles), profile_hint),
        known.GRID_CO2,
    ]
    markets = (
        {settings.market: settings.market}
        | DESIGNS
        | {SHARING: Message("Fixed price with a sharing key")}
    )
    markets[CONTRACTS] = ORGANISER_MARKET
    fixed = [
        Field("currency", Message("Currency"), Text()),
        Field("market", Message("Market design"), Choice(markets)),
    ]
    # The days on the ledger begin at midnight in this zone.
    has_days = read_timeline(office).has_energy
    (fixed if has_days else editable).append(known.build_zone_field(settings.time_zone))
    keys = get_mode(office).setting_keys
    if "certificates" in keys:
        (fixed if settings.certificates else editable).append(CERTIFICATES)
    if "sharing_from" in keys:
        editable.append(SHARING_FROM)
    if settings.sharing_until is not None:
        fixed.append(SHARING_UNTIL)
    if "sharing_key" in keys:
        fixed.append(SHARING_KEY)
    return [
        Group(Message("Community"), editable),
        Group(
            Message("Fixed settings"),
            [replace(field, is_fixed=True) for field in fixed],
            Message("The ledger depends on these, so they cannot be changed here."),
        ),
    ]


def build_payment_groups(office: Office) -> list[Group]:
    """Return the fields for billing and payments."""
    mode, profile = get_mode(office), office.settings.general_profile
    keys = mode.setting_keys
    corrections = (known.CORRECTION_DAYS,) if "correction_days" in keys else ()
    vat = known.build_vat_field(profile, of_organiser=mode.issuer == "seller")
    has_debits = profile.sepa or office.settings.payout_after_collection
    payouts = known.build_payout_fields(has_netting="netting" in keys, has_debits=has_debits)
    periods = (Group(Message("Billing periods"), (known.BILLING,)),) if "billing" in keys else ()
    return [
        Group(Message("Invoices"), (vat, known.DUE_DAYS, known.NOTES, known.ACKNOWLEDGED)),
        Group(Message("Payments"), (*payouts, known.MINIMUM_AMOUNT)),
        Group(Message("Readings"), (*corrections, known.FINAL_VALUES)),
        Group(Message("Monthly run"), (known.AUTOMATIC_CLOSING,)),
        Group(Message("Switch from another program"), (known.FIRST_BILLED_DAY,)),
        *periods,
    ]


@get("/settings", sync_to_thread=True)
def show_general(request: WebRequest) -> Response[Any]:
    """Show the community's name, country and fixed settings."""
    return _render_general(request, Form())


@post("/settings/general", sync_to_thread=True)
def save_general(request: WebRequest) -> Response[Any]:
    """Save the first tab."""
    context, form = get_context(request), get_form(request)
    office = context.community.read().office
    fields = list_fields(build_general_groups(office, context.translator))
    changes = read_changes(fields, form, office.settings, read_timeline(office))
    # The settings hold the profile itself, and only the file has its name.
    if (profile := changes.pop((PROFILE,), None)) not in {None, _read_profile_name(office)}:
        changes[PROFILE,] = profile or None
    blamed = (name for name in (PROFILE, "country", "sharing_from") if (name,) in changes)
    if new := check_changes(request, form, changes, next(blamed, "")):
        return begin_saving(request, new, PATH)
    return _render_general(request, form)


@get("/settings/sender", sync_to_thread=True)
def show_sender(request: WebRequest) -> Response[Any]:
    """Show the community's address, tax numbers and bank account."""
    context = get_context(request)
    groups = build_sender_groups(context.community.read().office)
    return render_tab(request, "sender", fill_form(context, groups), groups=groups)


@post("/settings/sender", sync_to_thread=True)
def save_sender(request: WebRequest) -> Response[Any]:
    """Save the community's address, tax numbers and bank account."""
    office, form = get_context(request).community.read().office, get_form(request)
    groups = build_sender_groups(office)
    changes = read_changes(list_fields(groups), form, office.settings, read_timeline(office))
    if new := check_changes(request, form, changes):
        return begin_saving(request, new, f"{PATH}/sender")
    return render_tab(request, "sender", form, groups=groups)


@get("/settings/payments", sync_to_thread=True)
def show_payments(request: WebRequest) -> Response[Any]:
    """Show the settings for billing and payments."""
    context = get_context(request)
    groups = build_payment_groups(context.community.read().office)
    return _render_payments(request, fill_form(context, groups))


@post("/settings/payments", sync_to_thread=True)
def save_payments(request: WebRequest) -> Response[Any]:
    """Save the settings for billing and payments."""
    office, form = get_context(request).community.read().office, get_form(request)
    fields, timeline = list_fields(build_payment_groups(office)), read_timeline(office)
    changes = read_changes(fields, form, office.settings, timeline)
    has_date = form.values.get(SINCE) and known.BILLING.locate() in changes
    blamed = known.FIRST_BILLED_DAY.name if known.FIRST_BILLED_DAY.locate() in changes else ""
    if new := check_changes(request, form, changes, SINCE if has_date else blamed):
        return begin_saving(request, new, f"{PATH}/payments")
    return _render_payments(request, form)


@get("/settings/file", sync_to_thread=True)
def show_file(request: WebRequest) -> Response[Any]:
    """Show the settings file as text."""
    stored = read_settings_text(get_context(request).folder.path)
    return render_tab(request, "file", Form({"text": stored.text, VERSION: stored.version}))


@post("/settings", sync_to_thread=True)
def save_file(request: WebRequest) -> Response[Any]:
    """Replace the settings file."""
    form = get_form(request)
    form.read_text("text", required=True, max_length=TEXT_MAX, multiline=True)
    text = form.values.get("text", "").replace("\r\n", "\n")
    if form.is_valid and (new := check_text(request, form, text)):
        return begin_saving(request, new, f"{PATH}/file")
    return render_tab(request, "file", form)


def _read_profile_name(office: Office) -> str:
    return str(parse_toml(read_settings_text(office.folder).text).get(PROFILE, ""))


def _render_general(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    office = context.community.read().office
    groups = build_general_groups(office, context.translator)
    # Browsers do not submit the fixed fields, so a rejected form lacks their values.
    stored = fill_form(context, groups).values
    form.values = stored | {PROFILE: _read_profile_name(office)} | form.values
    form.values[SHARING_KEY.name] = office.sharing_key
    rows = list_step_rows([known.GRID_CO2], office.settings, context.translator)
    has_factor = office.settings.grid_co2_g_per_kwh is not None
    return render_tab(request, "general", form, groups=groups, has_factor=has_factor, steps=rows)


def _render_payments(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    office = context.community.read().office
    timeline = read_timeline(office)
    groups = build_payment_groups(office)
    rows = list_step_rows(list_fields(groups), office.settings, context.translator)
    return render_tab(request, "payments", form, groups=groups, timeline=timeline, steps=rows)
