"""The page on which members connect a device of their own that reads their meter."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from litestar import Request, Response, get, post
from litestar.response import Redirect

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.addresses import is_local
from gridpact.apps.web.layout import form, page
from gridpact.apps.web.request_context import Visit, only, visit_of
from gridpact.apps.web.site import Part
from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from gridpact.simulation.live import DeviceKey

PATH = "/me/device"


class DeviceKeys(Protocol):
    """Lets devices report for members."""

    def has_device(self, member: str) -> bool:
        """Tell whether a member's device may report."""

    def connect(self, member: str) -> DeviceKey:
        """Let a new device report for a member; an earlier one may no longer.

        Raises:
            InputError: a device cannot report here.
        """

    def disconnect(self, member: str) -> None:
        """End that."""


def device_pages(keys: DeviceKeys) -> Part:
    """Make the page for members' devices."""

    @get(PATH, guards=[only(Role.MEMBER)])
    async def show_device(request: Request[Any, Any, Any]) -> Response[Any]:
        """Say what a device is good for, and whether there is one."""
        visit = visit_of(request)
        words, has_one = visit.words, keys.has_device(_member(visit))
        return page(
            visit,
            words("device.title"),
            tag("p", words("device.why")),
            tag("p", words("device.connected")) if has_one else Html(),
            tag("p", words("device.local"), class_="problem")
            if is_local(visit.address)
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
        """Send the new device's file, which nobody can get a second time."""
        visit = visit_of(request)
        found = keys.connect(_member(visit))
        text = "\n".join(
            f'{name} = "{value}"'
            for name, value in (
                ("server", visit.address),
                ("owner", found.owner),
                ("device", found.device),
                ("key", found.key.hex()),
            )
        )
        headers = {"content-disposition": 'attachment; filename="device.toml"'}
        return Response(text + "\n", headers=headers, media_type="application/toml")

    @post(f"{PATH}/end", guards=[only(Role.MEMBER)])
    async def end_device(request: Request[Any, Any, Any]) -> Redirect:
        """Take a device's right to report."""
        keys.disconnect(_member(visit_of(request)))
        return Redirect(PATH, status_code=303)

    return Part([show_device, connect_device, end_device])


def _member(visit: Visit) -> str:
    return visit.account.member if visit.account else ""
