"""HTTP API for a member's home automation, with a token that is valid only here."""

from datetime import date, datetime
from typing import Any

import msgspec
from litestar import get, post
from litestar.connection import ASGIConnection
from litestar.exceptions import NotAuthorizedException, PermissionDeniedException
from litestar.params import JSONBody

from gridpact.apps.client.outlook import Outlook, Setpoints
from gridpact.apps.web.credentials import read_tokens
from gridpact.apps.web.data.forecast import ForecastHour, forecast
from gridpact.apps.web.data.outlook import build_outlook
from gridpact.apps.web.framework.problems import RESPONSES, describe_rejection
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.framework.site import Part, Site
from gridpact.apps.web.member.devices import check_silence
from gridpact.community.actions.trading.battery_reports import report_battery
from gridpact.community.views.energy.types import Totals

PATH = "/api/household"
_UNAUTHORIZED = {401: describe_rejection("The token is missing or was revoked.")}


class DayEnergy(msgspec.Struct):
    """The member's settled energy of one day."""

    day: date
    import_kwh: float
    from_neighbours_kwh: float
    export_kwh: float
    to_neighbours_kwh: float
    share_percent: float | None
    """Part of the import that came from neighbours; null without import."""
    saved: float
    """Saving before fees against the retail price and the feed-in tariff, in currency units."""
    is_estimated: bool
    """Whether some readings are estimated or provisional. A missing one may count as zero."""
    is_saving_known: bool = True
    """False on a partner's server for a day that is shared by a key; `saved` is then 0."""


class Rate(msgspec.Struct):
    """Expected values of one hour."""

    start: datetime
    end: datetime
    value: float
    """Price per kWh of imported energy, with the network fee and any VAT."""
    share_percent: float
    """Part of the import that neighbours cover."""
    surplus_kwh: float | None
    """The community's export minus its import; null if too few members take part."""


class Household(Outlook, frozen=True, kw_only=True):
    """A member's energy, forecast, schedule and limits."""

    now: Setpoints
    """The schedule, limits and prices that hold at `time`."""
    price: float | None
    """Expected price per kWh in the current hour; null without a forecast."""
    share_percent: float | None
    """Expected share from neighbours in the current hour; null without a forecast."""
    best_start: datetime | None
    """Start of the cheapest hours; null if prices hardly differ."""
    best_end: datetime | None
    today: DayEnergy | None
    """Today's energy so far; null until a slot is settled, which needs a market and a device."""
    latest: DayEnergy | None
    """The last settled day before today, with the same keys."""
    forecast: list[Rate]
    """The next 24 hours; empty with fewer than three recent days of readings."""
    silent_since: datetime | None
    """Start of the missing readings if the member's billed device is silent; otherwise null."""


class Charge(msgspec.Struct, forbid_unknown_fields=True):
    """A battery's measured state of charge."""

    percent: float
    """From 0 to 100, of the capacity that the member has entered."""


@get(PATH, sync_to_thread=True, include_in_schema=True, responses=_UNAUTHORIZED)
def read_household(request: WebRequest) -> Household:
    """Read your own energy and outlook, with the header `Authorization: Bearer TOKEN`."""
    context, (member, _) = get_context(request), _authenticate(request)
    outlook = read_outlook(request, member)
    now, history = context.now, context.folder.history
    days = history.list_days(member, date.min, now.date())
    today = days.pop(now.date(), None)
    expected = forecast(context.folder, now, member)
    rates = [_build_rate(hour, now) for hour in expected.hours] if expected else []
    best = [_build_rate(hour, now) for hour in expected.best] if expected else []
    meter = check_silence(context, member)
    return Household(
        **msgspec.structs.asdict(outlook),
        now=outlook.find_setpoints(outlook.time.timestamp()),
        price=rates[0].value if rates else None,
        share_percent=rates[0].share_percent if rates else None,
        best_start=best[0].start if best else None,
        best_end=best[-1].end if best else None,
        today=_build_day(context, member, now.date(), today) if today else None,
        latest=_build_day(context, member, *days.popitem()) if days else None,
        forecast=rates,
        silent_since=meter.since if meter and meter.state != "zero" else None,
    )


def _require_reporting_token(connection: ASGIConnection[Any, Any, Any, Any], _: object) -> None:
    site: Site = connection.app.state.site
    if not read_tokens.is_reporting_token(site.accounts, _authenticate(connection)[1]):
        text = (
            "This token is read-only. Describe your battery at /me/trading, or in a sharing "
            "community at /me/schedule. Then create a token at /account that may report a "
            "state of charge."
        )
        raise PermissionDeniedException(text)


@post(
    f"{PATH}/battery",
    guards=[_require_reporting_token],
    status_code=200,
    sync_to_thread=True,
    include_in_schema=True,
    responses=RESPONSES | _UNAUTHORIZED | {403: describe_rejection("The token is read-only.")},
)
def report_charge(request: WebRequest, data: JSONBody[Charge]) -> Outlook:
    """Report your battery's state of charge to your agent, with a token that may do so."""
    return accept_report(request, _authenticate(request)[0], data.percent)


def read_outlook(request: WebRequest, member: str) -> Outlook:
    """Return the outlook of an authenticated member."""
    context = get_context(request)
    return build_outlook(context.folder, member, context.now, context.site.currency)


def accept_report(request: WebRequest, member: str, percent: float) -> Outlook:
    """Store the state of charge of an authenticated member, and return its outlook."""
    context = get_context(request)
    now_s = int(context.now.timestamp())
    with context.folder.read_ledger() as view:
        report_battery(context.folder.path, view, member, percent, now_s)
    return read_outlook(request, member)


def _authenticate(request: ASGIConnection[Any, Any, Any, Any]) -> tuple[str, str]:
    """Return the member whose token the request carries, and that token."""
    scheme, _, token = request.headers.get("authorization", "").partition(" ")
    account = read_tokens.find_token_holder(request.app.state.site.accounts, token.strip())
    if scheme.lower() != "bearer" or account is None or not account.member:
        raise NotAuthorizedException(
            "Send a valid token as `Authorization: Bearer TOKEN`. Create one at /account.",
            headers={"www-authenticate": "Bearer"},
        )
    return account.member, token.strip()


def _build_day(context: RequestContext, member: str, day: date, totals: Totals) -> DayEnergy:
    saved = totals.saved_nano / 1e9
    if context.folder.community:
        saved = context.community.read().money.estimate_saving(member, {day: totals}).cents / 100
    share = totals.bought_wh / totals.import_wh if totals.import_wh else None
    return DayEnergy(
        day,
        totals.import_wh / 1000,
        totals.bought_wh / 1000,
        totals.export_wh / 1000,
        totals.sold_wh / 1000,
        None if share is None else round(100 * share, 1),
        round(saved, 2),
        bool(totals.estimated_days),
        not totals.uncompared_days,
    )


def _build_rate(hour: ForecastHour, now: datetime) -> Rate:
    return Rate(
        datetime.fromtimestamp(hour.start_s, now.tzinfo),
        datetime.fromtimestamp(hour.end_s, now.tzinfo),
        round(hour.price_micro_per_kwh / 1e6, 4),
        hour.share_permille / 10,
        None if hour.surplus_wh is None else hour.surplus_wh / 1000,
    )


HOUSEHOLD_API = Part([read_household, report_charge])
