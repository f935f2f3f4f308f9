"""Routes that exist only where the members are simulated."""

from itertools import groupby
from secrets import token_hex
from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.demo.homes import Home, find_landing_page, list_homes, suggest_homes
from gridpact.apps.web.framework.problems import describe_rejection
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.sign_in.auth import start_session
from gridpact.lab.demo_village.device_log import read_registers_wh
from gridpact.simulation.live import MeterRegisters

_ROLES = {"office": Role.OPERATOR, "auditor": Role.AUDITOR}
_EARLY_SELLER = "h0-a-008"
"""The village's suggested solar home. Its roof faces east, so it already sells at 8 o'clock."""


def build_demo_parts(folder: MarketFolder) -> list[Part]:
    """Return the guests' routes; a real market has none."""
    return [Part([show_roles, take_role, take_over, read_meter])] if folder.is_demo else []


@get("/demo", sync_to_thread=True)
def show_roles(request: WebRequest) -> Response[Any]:
    """Offer the roles and the homes that a guest can take."""
    folder = get_context(request).folder
    homes = list_homes(folder)
    streets = [(street, list(group)) for street, group in groupby(homes, lambda home: home.street)]
    sellers = [home for home in homes if home.has_solar]
    seller = min(sellers, key=lambda home: home.profile != _EARLY_SELLER, default=None)
    buyer = next((home for home in homes if not home.has_solar), None)
    return render(
        request,
        "demo/roles.html",
        streets=streets,
        seller=seller,
        buyer=buyer,
        suggested=suggest_homes(folder),
    )


@post("/demo/{role:str}", sync_to_thread=True)
def take_role(request: WebRequest, role: FromPath[str]) -> Response[Any]:
    """Sign a guest in as the office or as an auditor."""
    if role not in _ROLES or (role == "office" and get_context(request).folder.community is None):
        raise NotFoundException
    return _sign_in(request, role, _ROLES[role], "")


@post("/homes/{name:str}", sync_to_thread=True)
def take_over(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Sign a guest in as one of the simulated households."""
    home = _find_home(request, name)
    page = find_landing_page(get_context(request).folder, home)
    return _sign_in(request, home.label, Role.MEMBER, home.member, page)


@get(
    "/api/homes/{name:str}/meter",
    include_in_schema=True,
    responses={404: describe_rejection("There is no such home.")},
)
async def read_meter(request: WebRequest, name: FromPath[str]) -> MeterRegisters:
    """Return the registers of a simulated home's meter, for a program that acts as its device."""
    context = get_context(request)
    if (simulation := context.folder.simulation) is not None:
        # A live market belongs to the event loop.
        return simulation.market.registers(_find_home(request, name).member)

    def read_registers() -> MeterRegisters:
        home, now_s = _find_home(request, name), int(context.now.timestamp())
        return MeterRegisters(now_s, *read_registers_wh(context.folder.path, home.profile, now_s))

    return await sync_to_thread(read_registers)


def _find_home(request: WebRequest, name: str) -> Home:
    for home in list_homes(get_context(request).folder):
        if name in {home.member, home.profile}:
            return home
    raise NotFoundException


def _sign_in(
    request: WebRequest, name: str, role: Role, member: str, page: str = ""
) -> Response[Any]:
    # Each guest has an account of its own, so that one who sets a password locks nobody out.
    accounts = get_context(request).site.accounts
    return start_session(
        request, accounts.guest(f"{name} (guest {token_hex(3)})", role, member), page
    )
