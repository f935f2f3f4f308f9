"""Routes of the members' self-service."""

from litestar import Router

from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.member.access import MEMBERS_ONLY, NoMemberError, explain_missing_member
from gridpact.apps.web.self_service.details import save_choices, show_details, withdraw_request
from gridpact.apps.web.self_service.request_forms import send_request, show_request_form

_HANDLERS = [show_details, save_choices, withdraw_request, show_request_form, send_request]
SELF_SERVICE = Part(
    [
        Router(
            "/",
            route_handlers=_HANDLERS,
            guards=MEMBERS_ONLY,
            exception_handlers={NoMemberError: explain_missing_member},
        )
    ]
)
