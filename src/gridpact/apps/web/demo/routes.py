"""Routes that exist only where the members are simulated."""

from __future__ import annotations

from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.api.problems import refusal
from gridpact.apps.web.auth import signed_in
from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.apps.web.site import Part
from gridpact.simulation.live import LiveMarket, MeterRegisters


def build_demo_parts(folder: MarketFolder) -> list[Part]:
    """Return the guests' routes; a real market has none."""
    return [Part([take_over, read_meter])] if folder.is_demo else []


@post("/homes/{name:str}")
async def take_over(request: WebRequest, name: FromPath[str]) -> Response[Any]:
    """Sign a guest in as one of the simulated households."""
    _find_market(request, name)
    account = get_context(request).site.accounts.guest(name, Role.MEMBER, name)
    return signed_in(request, account, "")


@get(
    "/api/homes/{name:str}/meter",
    include_in_schema=True,
    responses={404: refusal("There is no such home.")},
)
async def read_meter(request: WebRequest, name: FromPath[str]) -> MeterRegisters:
    """Show what a simulated home's meter shows, for a program that plays its device."""
    return _find_market(request, name).registers(name)


def _find_market(request: WebRequest, member: str) -> LiveMarket:
    simulation = get_context(request).folder.simulation
    if simulation is None or member not in simulation.market.members:
        raise NotFoundException
    return simulation.market
