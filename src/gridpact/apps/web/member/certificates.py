"""The page of a member's green certificates, with its instructions and its statement."""

from collections.abc import Mapping
from datetime import date, time, timedelta
from decimal import Decimal
from functools import partial
from threading import Lock
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person, list_sides
from gridpact.apps.web.member.agent import Agent, read_agent, submit_instructions
from gridpact.apps.web.member.instruction_form import (
    CERTIFICATE_KEYS,
    Group,
    build_form,
    list_groups,
    read_changes,
)
from gridpact.community.views.trading.certificates import (
    CertificateAccount,
    find_first_final_day,
    has_certificates,
    read_certificates,
    read_matched_permille,
    read_plant_yield,
    write_statement,
)
from gridpact.core.errors import InputError
from gridpact.core.model import Side
from gridpact.core.text.formatting import NO_BREAK, get_price_unit
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.certificates.hourly_matching import Coverage
from gridpact.operations.agents.instructions import Instructions

PATH = "/me/certificates"
TRADES_SHOWN = 10
_SELLING = "sell_certificates_above"
_TECHNOLOGIES = {
    "biomass": Message("Biomass"),
    "geothermal": Message("Geothermal energy"),
    "hydro": Message("Hydropower"),
    "pv-rooftop": Message("Rooftop solar"),
    "pv-utility": Message("Solar park"),
    "storage": Message("Battery"),
    "wind-offshore": Message("Offshore wind"),
    "wind-onshore": Message("Onshore wind"),
}
_proving = Lock()
"""A proof loads the whole state, so the server makes one at a time."""


def offers_certificates(context: RequestContext) -> bool:
    """Return whether members have the page of their certificates."""
    if context.folder.node is None:
        return False
    with context.folder.read_ledger() as view:
        return has_certificates(view)


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_certificates(request: WebRequest) -> Response[str]:
    """Show the member's certificates, with the consumption of `?month=2026-11` or the latest."""
    return _render_page(request, read_agent(get_context(request)), None)


@post(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def save_certificate_instructions(request: WebRequest) -> Response[Any]:
    """Store the member's instructions for retiring, selling and buying certificates."""
    context, form = get_context(request), get_form(request)
    if not offers_certificates(context) or (agent := read_agent(context)) is None:
        raise NotFoundException
    groups = [_select_fields(context, agent)]
    read = partial(read_changes, form, agent.instructions, groups, context.translator, ())
    saved = submit_instructions(request, agent, form, read, f"{PATH}#exchange")
    return saved or _render_page(request, agent, form)


@get(f"{PATH}/{{month:str}}", guards=MEMBERS_ONLY, sync_to_thread=True)
def download_certificate_statement(request: WebRequest, month: FromPath[str]) -> Response[bytes]:
    """Send the member's statement of a month; the file's name includes the block height."""
    context = get_context(request)
    find_person(context)
    if not offers_certificates(context):
        raise NotFoundException
    try:
        with _proving, context.folder.read_ledger() as view:
            statement = write_statement(view.store, context.member, month)
    except InputError as error:
        raise NotFoundException from error
    name = f"certificates-{month}-block-{statement.height}.json"
    return download(statement.data, name, "application/json")


def _select_fields(context: RequestContext, agent: Agent) -> Group:
    top, *_ = list_groups(agent.instructions, context.translator, has_certificates=True)
    keys = CERTIFICATE_KEYS if Side.BID in list_sides(find_person(context)) else {_SELLING}
    fields = [field for field in top.fields if field.key in keys]
    # The buying price comes first, right below the offer that it answers.
    return Group(fields=sorted(fields, key=lambda field: field.key != "buy_certificates_below"))


def _render_page(request: WebRequest, agent: Agent | None, rejected: Form | None) -> Response[str]:
    context, month = get_context(request), request.query_params.get("month", "")
    person, translator = find_person(context), context.translator
    points = [point for point in person.member.holdings if point.takes] if person else []
    with context.folder.read_ledger() as view:
        account = read_certificates(view, context.member, month)
        if account is None or (month and month not in account.months):
            raise NotFoundException
        plant = read_plant_yield(view, context.member, account)
        previous = _find_previous_month(account)
        previous_permille = read_matched_permille(view, context.member, previous)
        final_on = None
        if points and not account.months:
            final_on = find_first_final_day(view, min(point.first_day for point in points))
    group = _select_fields(context, agent) if agent else Group()
    sells = agent is not None and agent.instructions.sell_certificates_above is not None
    can_sell = plant or account.holdings or sells or rejected
    return render(
        request,
        "member/certificates.html",
        status=422 if rejected else 200,
        certificates=account,
        plant=plant,
        consumes=person is None or bool(points),
        produces=person is not None and Side.OFFER in list_sides(person),
        # A day that is overdue waits for readings, and nobody knows when they come.
        final_on=final_on if final_on and final_on >= context.today else None,
        earlier=max((name for name in account.months if name < account.month), default=""),
        later=min((name for name in account.months if name > account.month), default=""),
        previous=previous,
        previous_permille=previous_permille,
        parse_month=_parse_month,
        plot=plot_matched_hours(account.hours, translator) if account.scheme.same_slot else None,
        technologies=_TECHNOLOGIES,
        trading=describe_trading(agent.instructions, translator) if agent else None,
        trades=account.trades[:TRADES_SHOWN],
        agent=agent,
        fields=[field for field in group.fields if can_sell or field.key != _SELLING],
        form=rejected or build_form([group], translator),
    )


def _parse_month(month: str) -> date:
    return date.fromisoformat(f"{month}-01")


def _find_previous_month(account: CertificateAccount) -> str:
    return f"{_parse_month(account.month) - timedelta(days=1):%Y-%m}" if account.month else ""


def describe_trading(instructions: Instructions, translator: Translator) -> Message:
    """Say in a few words at which prices a member's agent buys and sells certificates."""
    if not instructions.trade:
        return Message("Switched off", context="trading")
    unit = get_price_unit(translator.currency)
    sell, buy = (
        ""
        if cents is None
        else f"{translator.format_number(Decimal(str(cents)), 1)}{NO_BREAK}{unit}"
        for cents in (instructions.sell_certificates_above, instructions.buy_certificates_below)
    )
    if sell and buy:
        return Message("Selling from {sell}, buying up to {buy}", sell=sell, buy=buy)
    if sell:
        return Message("Selling from {price}", price=sell)
    return Message("Buying up to {price}", price=buy) if buy else Message("Not buying or selling")


def plot_matched_hours(hours: Mapping[int, Coverage], translator: Translator) -> Plot:
    """Draw the matched share by hour of the day; without consumption, only the empty bars."""
    # Shares are rounded down, so that only a complete match is 100 %.
    percents = {
        hour: sums.permille // 10 for hour, sums in hours.items() if sums.permille is not None
    }
    labels = {
        hour: translator.gettext(
            "{percent} at {time}",
            percent=translator.format_percent(percent, 100),
            time=translator.format_time(time(hour)),
        )
        for hour, percent in percents.items()
    }
    title = translator.gettext("Share of your use with a certificate, by time of day")
    plot = Plot(
        f"{title}: {', '.join(labels.values())}" if labels else title,
        translator.gettext("By time of day") if labels else "",
        (0, 24),
        choose_ticks(0, 100, 2),
        [(hour, f"{hour:02}:00") for hour in range(0, 25, 6)],
        height=132 if labels else 80,
        y_suffix="%",
    )
    for hour in range(24):
        for percent, style in ((100, "f-grid-soft"), (percents.get(hour, 0), "f-community")):
            plot.add_stack(hour + 0.5, [(percent, style)], labels.get(hour, ""), 0.84)
    if any(percents.values()):
        peak = max(percents, key=lambda hour: (percents[hour], -abs(hour - 12)))
        plot.add_point((peak + 0.5, percents[peak]), labels[peak])
    return plot
