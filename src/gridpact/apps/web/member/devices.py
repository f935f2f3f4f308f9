"""The page on which members connect a device of their own that reads their meter."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from litestar import Request, Response, get, post
from litestar.response import Redirect

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.addresses import is_local
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.request_context import RequestContext, get_context, only
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from gridpact.simulation.live import DeviceKey

PATH = "/me/device"


class DeviceKeys(Protocol):
    """Registry of the devices that may report readings for members."""

    def has_device(self, member: str) -> bool:
        """Return whether the member has a registered device."""

    def connect(self, member: str) -> DeviceKey:
        """Register a new device for a member and revoke any earlier one.

        Raises:
            InputError: this market does not accept device readings.
        """

    def disconnect(self, member: str) -> None:
        """Revoke the member's device."""


def device_pages(keys: DeviceKeys) -> Part:
    """Create the device page."""

    @get(PATH, guards=[only(Role.MEMBER)])
    async def show_device(request: Request[Any, Any, Any]) -> Response[Any]:
        """Explain the purpose of a device and show whether one is connected."""
        context = get_context(request)
        words, has_one = context.words, keys.has_device(_require_member(context))
        return page(
            context,
            words("device.title"),
            tag("p", words("device.why")),
            tag("p", words("device.connected")) if has_one else Html(),
            tag("p", words("device.local"), class_="problem")
            if is_local(context.address)
            else Html(),
            tag("p", words("device.then")),
            tag("pre", "gridpact meter init meter.toml\ngridpact meter run meter.toml"),
            tag("p", words("device.settings"), " ", tag("code", "gridpact manual meter")),
            form(PATH, words("device.again" if has_one else "device.connect")),
            tag("p", words("device.once"), class_="note"),
            form(f"{PATH}/end", words("device.end"), class_="plain") if has_one else Html(),
        )

    @post(PATH, guards=[only(Role.MEMBER)])
    async def connect_device(request: Request[Any, Any, Any]) -> Response[str]:
        """Register a device and serve its credentials file, which is available only once."""
        context = get_context(request)
        credentials = keys.connect(_require_member(context))
        text = "\n".join(
            f'{name} = "{value}"'
            for name, value in (
                ("server", context.address),
                ("owner", credentials.owner),
                ("device", credentials.device),
                ("key", credentials.key.hex()),
            )
        )
        headers = {"content-disposition": 'attachment; filename="device.toml"'}
        return Response(text + "\n", headers=headers, media_type="application/toml")

    @post(f"{PATH}/end", guards=[only(Role.MEMBER)])
    async def end_device(request: Request[Any, Any, Any]) -> Redirect:
        """Revoke the member's device."""
        keys.disconnect(_require_member(get_context(request)))
        return Redirect(PATH, status_code=303)

    return Part([show_device, connect_device, end_device])


@get(PATH, guards=[only(Role.MEMBER)])
async def refer_to_office(request: Request[Any, Any, Any]) -> Response[Any]:
    """Explain that the office issues the device's key."""
    context = get_context(request)
    manual = tag("code", "gridpact manual meter")
    return page(
        context,
        context.words("device.title"),
        tag("p", context.words("device.from_office")),
        tag("p", manual),
    )


OFFICE_DEVICE_PAGE = Part([refer_to_office])
"""The device page of a trading community, where a device's readings may be billed."""


def _require_member(context: RequestContext) -> str:
    return context.account.member if context.account else ""
