"""HTTP API with which a member reads its own data, by signing a single-use challenge."""

import re
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, date, datetime
from functools import partial
from pathlib import Path

from litestar import post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import PermissionDeniedException
from litestar.handlers import HTTPRouteHandler
from litestar.params import JSONBody

from gridpact.apps.client import messages
from gridpact.apps.client.messages import Challenge, MemberState, SignedRequest
from gridpact.apps.web.api.redaction import redact_for_member
from gridpact.apps.web.credentials.challenges import Challenges
from gridpact.apps.web.framework.problems import RESPONSES, describe_rejection
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.apps.web.framework.site import Part, Site
from gridpact.community.members.battery_reports import find_current_report
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS
from gridpact.community.settings import get_status_on
from gridpact.community.settings.reader import read_settings
from gridpact.community.trading.own_prices import find_binding_terms, find_next_day
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.community.views.energy_history.market_plan import forecast_planned_wh
from gridpact.core.errors import InputError
from gridpact.core.model import Bill, Role, Side, SlotContracts, SlotOrders
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.genesis_files import genesis_hash, genesis_to_bytes
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Account, Privacy, account_key
from gridpact.ledger.kernel.key_parts import parse_last_part
from gridpact.ledger.rules.standing_instructions import StoredInstructions, instructions_key
from gridpact.ledger.rules.suspension import is_suspended
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.operations.agents.contract import MemberView, is_visible, list_schedule
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.instructions import decode_instructions
from gridpact.operations.duty import Context
from gridpact.operations.overdue import read_market_time_s
from gridpact.operations.view import LedgerView, StoreView

SIGNED_RESPONSES = RESPONSES | {
    403: describe_rejection("The challenge or the signature is not valid.")
}
_DAY = re.compile(r"\d{4}-\d\d-\d\d")
_SLOT = re.compile(r"\d{10}")


async def read_signed[Result](
    request: WebRequest, path: str, data: SignedRequest, build: Callable[[StoreView, str], Result]
) -> Result:
    """Authenticate a request, and build its response from the same state."""
    site: Site = request.app.state.site
    take_challenge(request, data)

    def respond() -> Result:
        with site.folder.read_ledger() as view:
            _authenticate(view, path, data)
            return build(view, data.member)

    return await sync_to_thread(respond)


def take_challenge(request: WebRequest, data: SignedRequest) -> None:
    """Use up a request's challenge, and reject the request if that is not valid."""
    if not _get_challenges(request).take(bytes.fromhex(data.challenge), 0, int(time.monotonic())):
        raise PermissionDeniedException("the challenge is used or has expired; fetch a new one")


@post(messages.CHALLENGE_PATH, status_code=200, include_in_schema=True)
async def challenge(request: WebRequest) -> Challenge:
    """Fetch a challenge for one signed request."""
    return Challenge(_get_challenges(request).new(0, int(time.monotonic())).hex())


@post(messages.ACCOUNT_PATH, status_code=200, include_in_schema=True, responses=SIGNED_RESPONSES)
async def account(request: WebRequest, data: JSONBody[SignedRequest]) -> messages.Account:
    """Read your own balance, standing instructions, orders and trades."""
    return await read_signed(request, messages.ACCOUNT_PATH, data, _build_account)


@post(messages.STATE_PATH, status_code=200, include_in_schema=True, responses=SIGNED_RESPONSES)
async def state(request: WebRequest, data: JSONBody[SignedRequest]) -> MemberState:
    """Read the public ledger entries and your own, as an agent needs them."""
    site: Site = request.app.state.site
    build = partial(_build_state, site.folder.path)
    return await read_signed(request, messages.STATE_PATH, data, build)


def build_signed_part(*handlers: HTTPRouteHandler) -> Part:
    """Return routes that call `read_signed`, with the route that issues their challenges."""
    return Part([challenge, *handlers], state={"api_challenges": Challenges()})


def member_api() -> Part:
    """Return the routes for members' agents and scripts."""
    return build_signed_part(account, state)


def _get_challenges(request: WebRequest) -> Challenges:
    challenges: Challenges = request.app.state.api_challenges
    return challenges


def _authenticate(view: LedgerView, path: str, request: SignedRequest) -> None:
    party = view.party(request.member)
    genesis = genesis_hash(view.genesis).hex()
    digest = messages.compute_request_digest(genesis, path, request.member, request.challenge)
    if (
        party is None
        or not party.roles & Role.MEMBER
        or not verify_signature(party.public_key, digest, bytes.fromhex(request.signature))
    ):
        text = f"the request is not signed with the key of the member {request.member}"
        raise PermissionDeniedException(text)
    if is_suspended(view, request.member):
        raise PermissionDeniedException("the office has suspended this key; ask it for a new one")


def _build_account(ledger: StoreView, member: str) -> messages.Account:
    view, market = MemberView(ledger, member), ledger.genesis.markets[0].market
    account = view.get(account_key(member), Account) or Account(0, 0, 0, 0)
    instructions = {}
    with suppress(InputError):  # Invalid instructions must not hide the account.
        instructions = decode_instructions(view.get(instructions_key(member), StoredInstructions))
    sides: dict[Side, messages.SideName] = {Side.BID: "bid", Side.OFFER: "offer"}
    orders = [
        messages.Order(
            int(parse_last_part(key)),
            order.nonce,
            sides[order.side],
            order.energy_wh,
            order.price_micro_per_kwh,
        )
        for key, stored in view.scan(f"orders/{member}/{market}/", SlotOrders).items()
        for order in stored.orders
    ]
    trades = [
        messages.Trade(
            int(parse_last_part(key)), sides[trade.side], trade.energy_wh, trade.payment_nano
        )
        for key, stored in view.scan(f"contracts/{member}/{market}/", SlotContracts).items()
        for trade in stored.contracts
    ]
    days = [
        messages.DayTotals(day, bill.bought_wh, bill.sold_wh, bill.total_nano)
        for key, bill in view.scan(f"bill/{member}/", Bill).items()
        if _DAY.fullmatch(day := parse_last_part(key))
    ]
    balance_nano = account.available_nano + account.escrow_nano
    return messages.Account(
        member,
        ledger.genesis.markets[0].mechanism,
        balance_nano,
        account.escrow_nano,
        instructions,
        orders,
        trades,
        days,
        list_schedule(ledger, member, read_market_time_s(ledger)),
    )


def _build_state(folder: Path, view: StoreView, member: str) -> MemberState:
    """Collect the member's visible entries, leaving out the past ones that no agent needs."""
    now_s = read_market_time_s(view)
    length_s = view.genesis.markets[0].slot_length_s
    battery = find_current_report(folder, member, now_s)
    # The agent adds the member's schedule since the report to the reported state of charge.
    own_since_s = min(now_s, battery.at_s) if battery else now_s
    entries = {}
    for name, leaf in LEAVES.items():
        is_public = leaf.privacy is Privacy.PUBLIC
        first_slot_s = (now_s if is_public else own_since_s) - length_s
        age_s = (1 if is_public else HISTORY_DAYS) * SECONDS_PER_DAY
        first_day = datetime.fromtimestamp(now_s - age_s, UTC).date().isoformat()
        for key in view.keys(name if is_public else f"{name}/{member}"):
            suffix = parse_last_part(key)
            is_past = (_SLOT.fullmatch(suffix) and int(suffix) < first_slot_s) or (
                _DAY.fullmatch(suffix) and suffix < first_day
            )
            if not is_past and is_visible(key, member) and (data := redact_for_member(view, key)):
                entries[key] = data
    planned_wh = forecast_planned_wh(folder, Context(view, view.genesis.markets[0], member, now_s))
    coverage = forecast_coverage(view, view.store, now_s)
    day = find_next_day(view)
    binding = find_binding_terms(view)
    return MemberState(
        genesis_to_bytes(view.genesis),
        now_s,
        entries,
        battery,
        planned_wh,
        coverage,
        vat_permille=_find_vat_permille(folder, member, day) if day else None,
        supplier_prices_from=max(binding.first_day, day.isoformat()) if binding and day else None,
    )


def _find_vat_permille(folder: Path, member: str, day: date) -> int | None:
    """Return the VAT on a member's purchases on a day; a partner's server has no settings."""
    if (folder / SETTINGS).exists():
        with suppress(InputError):  # A fault in the settings must not stop the member's orders.
            for person in read_people(folder):
                if person.id == member:
                    status = get_status_on(person.member.vat_timeline, day)
                    return read_settings(folder / SETTINGS).get_vat_permille(day, status)
    return None
