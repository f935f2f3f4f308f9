"""The legal notice and the privacy page."""

from typing import Any

from litestar import Response, get

from gridpact.apps.web.credentials.accounts import KNOWN_S, SIGNED_IN_S
from gridpact.apps.web.data.device_store import KEPT_S
from gridpact.apps.web.framework.rendering import TOAST_S, render
from gridpact.apps.web.framework.request_context import (
    BROWSER,
    LANGUAGE,
    SESSION,
    TOAST,
    WebRequest,
    get_context,
)
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.public.address_test import answer_probe
from gridpact.apps.web.sign_in.auth import YEAR_S
from gridpact.community.invoicing.tax_rules import choose_text
from gridpact.community.views.launch import read_legal_details
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY

GDPR_COUNTRIES = (
    "AT BE BG CY CZ DE DK EE ES FI FR GR HR HU IE IS IT LI LT LU LV MT NL NO PL PT RO SE SI SK"
)
"""The European Economic Area."""
COOKIES = {
    SESSION: (Message("keeps you signed in"), SIGNED_IN_S),
    BROWSER: (
        Message("marks a browser in which you have signed in, so that nobody can lock you out"),
        KNOWN_S,
    ),
    LANGUAGE: (Message("remembers the language that you have chosen"), YEAR_S),
    TOAST: (Message("carries a confirmation to the next page"), TOAST_S),
}
"""The purpose and the lifetime in seconds of each cookie that a community's site sets."""
_ANY_AUTHORITY = Message("You can complain to the authority that supervises data protection.")


@get("/legal", sync_to_thread=True)
def show_legal_notice(request: WebRequest) -> Response[Any]:
    """Name the site's operator."""
    return _render(request, "legal/notice.html")


@get("/privacy", sync_to_thread=True)
def show_privacy_page(request: WebRequest) -> Response[Any]:
    """List the personal data that the community stores, its recipients and retention periods."""
    context = get_context(request)
    settings = context.community.read().office.settings
    authority = choose_text(settings.local_rules.privacy_authority, context.translator.language)
    return _render(
        request,
        "legal/privacy.html",
        has_gdpr=settings.country in GDPR_COUNTRIES.split(),
        authority=authority or _ANY_AUTHORITY,
        device_days=KEPT_S // SECONDS_PER_DAY,
        cookies=[
            (name, purpose, _describe_lifetime(lifetime_s))
            for name, (purpose, lifetime_s) in COOKIES.items()
        ],
    )


def _describe_lifetime(lifetime_s: int) -> Message:
    if lifetime_s < SECONDS_PER_DAY:
        return Message("{count} minute", "{count} minutes", count=lifetime_s // 60)
    return Message("{count} day", "{count} days", count=lifetime_s // SECONDS_PER_DAY)


def _render(request: WebRequest, template: str, **values: Any) -> Response[Any]:
    office = get_context(request).community.read().office
    details = read_legal_details(office.folder).complete(office.settings)
    return render(request, template, settings=office.settings, details=details, **values)


LEGAL = Part([show_legal_notice, show_privacy_page, answer_probe])
"""The routes that a public address adds."""
