"""The page on which members connect a meter reader, and compare it with the billed readings."""

from datetime import date
from functools import lru_cache
from typing import Any, NamedTuple

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from nacl.utils import random

from gridpact.apps.web.data.device_store import Devices
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.simulation import SimulationSource
from gridpact.apps.web.framework.addresses import is_local
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, call_market, find_person, require_person
from gridpact.community.trading.connections import name_meter
from gridpact.community.trading.meters import plan_meter_key
from gridpact.community.views.readings.devices import comparison
from gridpact.community.views.readings.devices.questions import describe_differences, find_answer
from gridpact.community.views.readings.devices.silence import SilentMeter, find_silent_meters
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.node.signer.keyfile import SEED_BYTES
from gridpact.simulation.live import DeviceKey

PATH = "/me/device"


class DeviceCheck(NamedTuple):
    """The comparison of a member's device with the billed readings, as pages show it."""

    days: list[comparison.ComparedDay]
    """The compared days, the latest first."""
    differences: list[Message]
    """The sentences on a lasting difference, if there is one."""
    answered_on: date | None
    """The day on which the office has chosen to leave the billed readings as they are."""


def check_device(context: RequestContext) -> DeviceCheck | None:
    """Compare the signed-in member's device; return None if no day can be compared."""
    if context.folder.community is None:
        return None
    snapshot, member = context.community.read(), context.member
    # A market's blocks have to be searched, so the result stays until the office changes anything.
    version = snapshot.office.folder, snapshot.office_marks, context.today
    results = _get_results(version) if context.folder.has_market else {}
    if member not in results:
        results[member] = comparison.compare_devices(snapshot.office, [member]).get(member)
    if (result := results[member]) is None or not result.days:
        return None
    answer = find_answer(context.folder.path, member, result.lasting) if result.lasting else None
    days = sorted(result.days, key=lambda day: day.day, reverse=True)
    return DeviceCheck(days, describe_differences(result.lasting), answer.day if answer else None)


def check_silence(context: RequestContext, member: str) -> SilentMeter | None:
    """Return what is wrong with a member's billed device, if anything is."""
    if context.folder.community is None or not context.folder.has_market:
        return None
    snapshot = context.community.read()
    people = [person for person in snapshot.members if person.id == member]
    return next(iter(find_silent_meters(snapshot.office, people)), None)


@lru_cache(maxsize=1)
def _get_results(version: object) -> dict[str, comparison.DeviceComparison | None]:
    """Return the cache of a version's comparisons by member; a new version empties it."""
    return {}


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_device(request: WebRequest) -> Response[str]:
    """Explain the purpose of a device and show whether one is connected."""
    return _render_page(request, Form())


@post(PATH, guards=MEMBERS_ONLY, status_code=201)
async def connect_device(request: WebRequest) -> Response[Any]:
    """Register a device and serve its credentials file, which is available only once."""
    context = get_context(request)
    try:
        credentials = await call_market(context.folder, _connect, context)
    except InputError as error:
        return await sync_to_thread(_render_page, request, Form(problems=list(error.problems)))
    values = {
        "server": context.address,
        "owner": credentials.owner,
        "device": credentials.device,
        "key": credentials.key.hex(),
    }
    text = "".join(f'{name} = "{value}"\n' for name, value in values.items())
    headers = {"content-disposition": 'attachment; filename="device.toml"'}
    return Response(text, headers=headers, media_type="application/toml")


@post(f"{PATH}/end", guards=MEMBERS_ONLY)
async def disconnect_device(request: WebRequest) -> Response[Any]:
    """Revoke the member's device."""
    context = get_context(request)
    if (registry := _get_registry(context.folder)) is None:
        raise NotFoundException
    if registry.has_device(context.member):
        await call_market(context.folder, registry.disconnect, context.member)
    return redirect(request, PATH, Message("The meter reader is disconnected."))


def _get_registry(folder: MarketFolder) -> Devices | SimulationSource | None:
    """Return the devices that members manage themselves; None if their readings are billed."""
    if folder.community is not None and not folder.has_market:
        return folder.community.devices
    return folder.simulation


def _connect(context: RequestContext) -> DeviceKey:
    find_person(context)
    if (registry := _get_registry(context.folder)) is not None:
        return registry.connect(context.member)
    if not context.folder.is_demo:
        raise NotFoundException
    person, seed = require_person(context), random(SEED_BYTES)
    jobs = context.community.jobs
    with jobs.open_locked() as office:
        office.write([plan_meter_key(office, person, seed)], jobs.require_key())
    return DeviceKey(person.id, name_meter(person.id), seed)


def _render_page(request: WebRequest, form: Form) -> Response[str]:
    context = get_context(request)
    find_person(context)
    registry = _get_registry(context.folder)
    return render(
        request,
        "member/device.html",
        status=200 if form.is_valid else 422,
        form=form,
        can_connect=registry is not None or context.folder.is_demo,
        has_device=registry is not None and registry.has_device(context.member),
        is_local=is_local(context.address),
        check=check_device(context),
        meter=check_silence(context, context.member),
        rule=comparison,
    )
