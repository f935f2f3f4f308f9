"""HTTP API with which a member's meter reader serves the home, signed with the device's key."""

from typing import Annotated

from litestar import post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import PermissionDeniedException
from litestar.params import JSONBody, Parameter

from gridpact.apps.client.messages import SignedRequest, compute_request_digest
from gridpact.apps.client.outlook import BATTERY_PATH, OUTLOOK_PATH, Outlook
from gridpact.apps.web.api.household import accept_report, read_outlook
from gridpact.apps.web.api.member import SIGNED_RESPONSES, take_challenge
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.apps.web.framework.site import Part, Site
from gridpact.core.codec import Name
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.rules.meters import find_meter
from gridpact.node.engine.signature_worker import verify_signature

Owner = Annotated[Name, Parameter(description="The id of the device's owner, such as `m7`.")]


@post(OUTLOOK_PATH, status_code=200, include_in_schema=True, responses=SIGNED_RESPONSES)
async def outlook(request: WebRequest, owner: Owner, data: JSONBody[SignedRequest]) -> Outlook:
    """Read the schedule, grid limits and expected prices of the member `?owner=ID`."""
    await _authenticate(request, OUTLOOK_PATH, owner, data)
    return await sync_to_thread(read_outlook, request, owner)


@post(BATTERY_PATH, status_code=200, include_in_schema=True, responses=SIGNED_RESPONSES)
async def battery(
    request: WebRequest,
    owner: Owner,
    percent: Annotated[float, Parameter(description="State of charge, from 0 to 100.")],
    data: JSONBody[SignedRequest],
) -> Outlook:
    """Report the state of charge of a member's battery, as `?owner=ID&percent=40`."""
    await _authenticate(request, BATTERY_PATH, owner, data)
    return await sync_to_thread(accept_report, request, owner, percent)


async def _authenticate(request: WebRequest, path: str, owner: str, data: SignedRequest) -> None:
    """Check that one of the owner's devices has signed the path with its query."""
    site: Site = request.app.state.site
    take_challenge(request, data)
    chain, key = await sync_to_thread(_find_key, site.folder, owner, data.member)
    signed = f"{path}?{request.url.query}"
    digest = compute_request_digest(chain.hex(), signed, data.member, data.challenge)
    if key is None or not verify_signature(key, digest, bytes.fromhex(data.signature)):
        raise PermissionDeniedException("the request is not signed by a device of this owner")


def _find_key(folder: MarketFolder, owner: str, device: str) -> tuple[bytes, bytes | None]:
    """Return the genesis hash for which a device signs, and its key if it is the owner's."""
    if folder.community is not None and not folder.has_market:
        devices = folder.community.devices
        return devices.genesis_hash, devices.find_key(owner, device)
    with folder.read_ledger() as view:
        party = view.party(device) if find_meter(view, owner, device) else None
        return genesis_hash(view.genesis), party.public_key if party else None


DEVICE_API = Part([outlook, battery])
