"""The community's own part of the start page: prices, news, contact, totals and consent."""

from datetime import date, datetime
from typing import Any, NamedTuple, get_args

from litestar import Response, post

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.errors import render_error
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_last_day
from gridpact.community.actions.members.preferences import SavePreferences
from gridpact.community.backups.restore import read_restore
from gridpact.community.members.preferences import read_preferences
from gridpact.community.settings import Sender
from gridpact.community.tariffs.time_of_day import Weekday
from gridpact.community.views.books.period_totals import (
    PeriodTotals,
    list_own_totals,
    list_period_totals,
)
from gridpact.community.views.contracts.savings import add_vat
from gridpact.community.views.mail.news import NewsItem, list_news
from gridpact.community.views.members.prices import Item, Price, PriceLine, list_member_prices
from gridpact.core.errors import InputError
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, Translator

_MONDAY = date(2024, 1, 1)


class PriceText(NamedTuple):
    """A price from a day on; `since` is None for today's, and `price` is empty for the end."""

    since: date | None
    price: str
    vat: str


class PriceRow(NamedTuple):
    """A price or a fee in the reader's language."""

    item: Item
    detail: str
    steps: list[PriceText]


class Consent(NamedTuple):
    """The state of a member's own consent."""

    given: datetime | None
    is_needed: bool
    """Whether any total depends on it."""
    is_suspended: bool
    """Whether the only consent is from before a restore, and so does not count."""


class CommunityCards(NamedTuple):
    """The content that the current user may see. A visitor gets only the contact."""

    contact: Sender
    news: list[NewsItem] | None = None
    totals: list[PeriodTotals] | None = None
    prices: list[PriceRow] | None = None
    consent: Consent | None = None
    bills_grid_energy: bool = False


def read_cards(context: RequestContext) -> CommunityCards:
    """Return the cards of a folder with an office."""
    folder, snapshot, today = context.folder, context.community.read(), context.today
    settings = snapshot.office.settings
    cards = CommunityCards(settings.sender, bills_grid_energy=settings.bills_grid_import(today))
    person = snapshot.people.get(context.member) if context.role is Role.MEMBER else None
    is_member = person is not None and not person.is_forgotten
    if context.role is None or (context.role is Role.MEMBER and not is_member):
        return cards
    if person is None or find_last_day(person) >= today:  # Former members learn nothing new.
        cards = cards._replace(news=[item for item in list_news(folder.path) if item.day <= today])
        if not folder.is_demo:  # Its page hides nothing.
            cards = cards._replace(totals=list_period_totals(snapshot, folder.history))
        if person is not None:
            lines = list_member_prices(snapshot, person, today)
            cards = cards._replace(prices=[_describe_line(line, context) for line in lines])
    if person is None or folder.is_demo:
        return cards
    choices = read_preferences(folder.path, person.id)
    given = choices.get_valid_consent(read_restore(folder.path))
    is_needed = bool(list_own_totals(folder.path, person.id))
    return cards._replace(consent=Consent(given, is_needed, given != choices.totals_consent))


@post("/me/consent", guards=MEMBERS_ONLY, sync_to_thread=True)
def save_consent(request: WebRequest) -> Response[Any]:
    """Give or withdraw the signed-in member's consent to the totals."""
    context, form = get_context(request), get_form(request)
    agrees = form.read_choice("answer", ("agree", "withdraw")) == "agree"
    if not form.is_valid:
        return render_error(request, Message("Nothing was changed."), 422)
    try:
        perform(request, SavePreferences(context.member, agrees_to_totals=agrees))
    except InputError:  # Its problems may name files on the server.
        text = Message("Your choice cannot be saved now. Try again later, or tell the office.")
        return render_error(request, text, 422)
    text = Message("Your consent is saved.") if agrees else Message("Your consent is withdrawn.")
    return redirect(request, "/#consent", text)


def _describe_line(line: PriceLine, context: RequestContext) -> PriceRow:
    translator, item = context.translator, line.item
    details = [item.detail]
    if timed := item.hours:
        details += [timed.text, timed.hours.replace("-", "\N{EN DASH}")]
        if len(set(timed.weekdays)) < len(names := get_args(Weekday)):
            days = (_MONDAY.replace(day=1 + names.index(name)) for name in timed.weekdays)
            details.append(", ".join(map(translator.format_weekday, days)))
        if len(set(timed.months)) < 12:
            months = (_MONDAY.replace(month=month) for month in timed.months)
            details.append(", ".join(translator.format_month(day, short=True) for day in months))
    steps = [
        PriceText(
            day if day > context.today else None,
            *(_describe_price(price, item, translator) if price else ("", "")),
        )
        for day, price in line.steps
    ]
    return PriceRow(item, " · ".join(filter(None, details)), steps)


def _describe_price(price: Price, item: Item, translator: Translator) -> tuple[str, str]:
    """Return the price that the member pays or gets, and how VAT enters it."""

    def write(micro: int) -> str:
        if item.per == "kwh":
            return translator.format_cents_per_kwh(micro)
        return translator.format_price(micro, translator.currency)

    net, vat = write(price.net_micro), price.vat
    if vat is None:
        return net, translator.gettext("before VAT")
    if vat.category == "AE":
        return net, translator.gettext("without VAT, which the buyer owes")
    if not vat.rate_permille:
        return net, translator.gettext("no VAT is charged")
    step = 100 if item.per == "kwh" else 10_000  # Two decimals; invoices round only their total.
    gross = (add_vat(price.net_micro, vat.rate_permille) + step // 2) // step * step
    rate = translator.format_percent(vat.rate_permille, 1000, 1 if vat.rate_permille % 10 else 0)
    net = net.removesuffix(f" {get_price_unit(translator.currency)}")
    return write(gross), translator.gettext("{net} plus {rate} VAT", net=net, rate=rate)
