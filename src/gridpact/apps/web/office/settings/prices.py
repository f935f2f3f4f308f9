"""Settings page. It edits the text of the settings file, so that comments are preserved."""

from __future__ import annotations

from contextlib import closing
from datetime import date, timedelta
from decimal import Decimal
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Annotated, Any

import msgspec
from litestar import Request, Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import URLEncodedBody

from gridpact.apps.web.data.jobs import PageError
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.office.components import (
    button_link,
    format_count,
    hidden,
    reasons,
)
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.office.settings.price_fields import (
    FEE,
    NAMES,
    list_steps,
    price_fields,
    with_prices,
)
from gridpact.apps.web.office.settings.sender_fields import sender_fields, with_sender
from gridpact.apps.web.request_context import get_context
from gridpact.community import clock
from gridpact.community.membership.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS, check_currency
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.readings.settlement import first_unbilled_day, repriced_days, settling
from gridpact.community.settings import read_settings
from gridpact.community.tariffs.prices import cents_text, steps_of
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.files import write_atomically
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from litestar.handlers import HTTPRouteHandler

    from gridpact.apps.web.data.community import Community
    from gridpact.apps.web.request_context import RequestContext
    from gridpact.apps.web.words import Words
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.node.signer.keyfile import SigningKey

PATH = "/office/settings"


class SettingsForm(msgspec.Struct, forbid_unknown_fields=True):
    """Form that submits the whole settings file."""

    text: Annotated[str, msgspec.Meta(max_length=200_000)]
    """Contents of the settings file; line endings are normalised to LF on receipt."""
    before: str
    """Hash of the file when the form was shown, to detect concurrent edits."""


def settings_pages(community: Community) -> list[HTTPRouteHandler]:
    """Create the routes of the settings page."""
    source = community.source

    @get("/settings")
    async def show_settings(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show the prices and the full settings file."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        return _render_page(context, snapshot.office, _read_form(source.folder))

    @post("/settings")
    async def save_settings(
        request: Request[Any, Any, Any], data: URLEncodedBody[SettingsForm]
    ) -> Response[Any]:
        """Replace the settings file if the submitted text is valid."""
        context, snapshot = get_context(request), await sync_to_thread(source.read)
        words, sent = context.words, SettingsForm(data.text.replace("\r\n", "\n"), data.before)
        try:
            _read(source.folder, sent.text)
        except InputError as error:  # show the text again, so that the edits are not lost
            return _render_page(context, snapshot.office, sent, error)
        return begin(words, sent)

    @post("/settings/prices")
    async def save_prices(request: Request[Any, Any, Any]) -> Response[Any]:
        """Replace prices in the settings' file."""
        snapshot = await sync_to_thread(source.read)
        typed = {name: str(value) for name, value in (await request.form()).items()}
        settings_form, settings = _read_form(source.folder), read_settings(source.folder / SETTINGS)
        text = with_prices(settings_form.text, settings, typed, _find_unbilled_day(snapshot.office))
        _read(source.folder, text)
        return begin(get_context(request).words, SettingsForm(text, typed.get("before", "")))

    @post("/settings/sender")
    async def save_sender(request: Request[Any, Any, Any]) -> Response[Any]:
        """Replace the community's address, tax number and account."""
        typed = {name: str(value) for name, value in (await request.form()).items()}
        settings_form, settings = _read_form(source.folder), read_settings(source.folder / SETTINGS)
        text = with_sender(settings_form.text, settings.sender, typed)
        return begin(get_context(request).words, SettingsForm(text, typed.get("before", "")))

    def begin(words: Words, sent: SettingsForm) -> Response[Any]:
        def work(office: Office, key: SigningKey, tell: Callable[[int, int], None]) -> Html:
            before = office.settings
            office.settings = after = save(office.folder, sent)
            office.finish(key)
            again = settling(office, read_people(office.folder), repriced_days(office), {}).tasks
            office.write(again, key, tell)
            days = format_count(words, "settings.repriced", len(again)) if again else ""
            if after.tariffs == before.tariffs:
                return tag("p", f"{words('office.settings.saved')} {days}".strip())
            return joined(
                tag("p", f"{words('office.settings.tariffs')} {days}".strip()),
                button_link(words("office.members.change"), "/office/members"),
            )

        community.jobs.begin(words("office.settings.saving"), PATH, work)
        return to_job()

    return [show_settings, save_settings, save_prices, save_sender]


def _render_page(
    context: RequestContext,
    office: Office,
    settings_form: SettingsForm,
    error: InputError | None = None,
) -> Response[Any]:
    words, settings = context.words, office.settings
    area = tag(
        "textarea",
        Html("\n"),  # browsers leave out the first line break
        settings_form.text,
        name_="text",
        rows=f"{settings_form.text.count(chr(10)) + 2}",
        spellcheck="false",
        aria_label=SETTINGS,
    )
    before = hidden("before", settings_form.before)
    return page(
        context,
        words("office.settings.title"),
        reasons(words, error.problems, role="alert")
        if error
        else form(
            f"{PATH}/prices",
            words("office.settings.save"),
            price_fields(
                words, settings, _find_unbilled_day(office), _propose_day(context, office)
            ),
            before,
        ),
        tag("p", words("office.settings.note"), class_="note"),
        tag("dl", *_render_price_steps(words, settings), class_="prices"),
        tag("h2", words("office.sender.title"), id="sender"),
        form(
            f"{PATH}/sender",
            words("office.sender.save"),
            sender_fields(words, settings.sender),
            before,
        ),
        tag(
            "details",
            tag("summary", words("office.settings.all")),
            form(PATH, words("office.settings.save_all"), area, before),
            open=error is not None,
        ),
        status=422 if error else 200,
    )


def _find_unbilled_day(office: Office) -> date | None:
    """Return the first day without a document, or None while there are no readings."""
    day = first_unbilled_day(office)
    if day > FIRST_DATE:
        return day
    settings, days = office.settings, days_with_readings(office)
    return settings.days_of(settings.period(days[0]))[0] if days else None


def _propose_day(context: RequestContext, office: Office) -> date:
    """Return the next first day of a billing period: energy used before it keeps its price.

    A community without documents begins with its first readings.
    """
    if first_unbilled_day(office) == FIRST_DATE:
        return FIRST_DATE
    settings = office.settings
    today = clock.today(office, context.site.now_s())
    first, last = settings.days_of(settings.period(today))
    return today if today == first else last + timedelta(days=1)


def _read_form(folder: Path) -> SettingsForm:
    data = (folder / SETTINGS).read_bytes()
    return SettingsForm(data.decode("utf-8-sig").replace("\r\n", "\n"), _hash(data))


def save(folder: Path, sent: SettingsForm) -> Settings:
    """Replace the settings file and return the new settings.

    Raises:
        InputError: the text has mistakes.
        PageError: somebody else has changed the file since.
    """
    path = folder / SETTINGS
    old = path.read_bytes()
    if _hash(old) != sent.before:
        raise PageError("office.settings.meanwhile")
    settings = _read(folder, sent.text)
    ending = "\r\n" if b"\r\n" in old else "\n"
    write_atomically(path, sent.text.replace("\n", ending).encode(), path.stat().st_mode & 0o777)
    return settings


def _read(folder: Path, text: str) -> Settings:
    with TemporaryDirectory() as aside:
        path = Path(aside) / SETTINGS
        path.write_text(text, encoding="utf-8")
        settings = read_settings(path, folder)
    with closing(LedgerStore.open(folder / LEDGER, writable=False)) as store:
        check_currency(settings, store.genesis.currency)
    return settings


def _hash(data: bytes) -> str:
    return sha256(data).hex()


def _render_price_steps(words: Words, settings: Settings) -> Iterator[Html]:
    """List the prices and fees that change, and each tariff, with their first days."""
    writing, prices = words.writing, settings.prices
    series = [
        (words(f"office.settings.common.{name}"), name == FEE, list_steps(prices, name))
        for name in NAMES
        if isinstance(getattr(prices, name), dict)
    ]
    for name, price in settings.tariffs.items():
        steps = [(day, Decimal(cents_text(value))) for day, value in steps_of(price)]
        series.append((words("office.settings.tariff", name), False, steps))
    for label, is_fee, steps in series:
        for day, value in steps:
            since = "" if day == FIRST_DATE else words("office.members.from", writing.day(day))
            yield tag("dt", " ".join(filter(None, (label, since))))
            if is_fee:
                fee_micro = round(value * MICRO_PER_CURRENCY)
                yield tag("dd", words.translator.format_price(fee_micro, settings.currency))
            else:
                yield tag("dd", words("office.settings.cents", writing.number(value)))
