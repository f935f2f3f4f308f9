"""Signing of a member's action on a supply contract, and notification of the other party."""

from collections.abc import Callable
from typing import Any

from litestar import Response

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.confirmation import UnconfirmedError
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import require_person
from gridpact.apps.web.member.supply.reader import PATH, ContractReader
from gridpact.community.actions.contracts.signing import NewPrice, SignContractStep, SignedStep
from gridpact.community.members.keys import is_key_suspended
from gridpact.community.office import Office
from gridpact.community.trading.agents import may_sign_for
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.types import SupplyContract
from gridpact.node.client.outages import NodeDownError
from gridpact.node.signer.keyfile import SigningKey

Action = Callable[[Office, SigningKey], SupplyContract]
FIELDS = (
    "plant",
    "point",
    "share",
    "price",
    "buyer",
    "first_day",
    "last_day",
    "notice_days",
    "payment",
    "reason",
)
"""The form fields whose errors from a step on a contract a member may see."""
_LOCKED = Message(
    "Nothing can be signed at the moment, because the organiser has to unlock the server first. "
    "Please tell the organiser. If a deadline is near, give your notice of termination to the "
    "other party in writing."
)
_OWN_KEY = Message(
    "You hold your own key, so this server cannot sign in your name. Sign with "
    "gridpact.MemberClient, or ask the organiser to hold a key for you."
)
_UNAVAILABLE = Message(
    "The office could not complete this step. Check your contracts, and try again in a few "
    "minutes if it is missing there. If that does not help, tell the organiser."
)
_log = get_logger(__name__)


def open_reader(context: RequestContext) -> ContractReader:
    """Return the reader of the signed-in member's contracts."""
    return ContractReader(context.community.read(), require_person(context), context.today)


def find_obstacle(context: RequestContext, reader: ContractReader) -> Message | None:
    """Return the reason why the server cannot sign for the member, if there is one."""
    if is_key_suspended(reader.office, reader.person):
        return Message("Your key is suspended. Please ask the organiser.")
    if not reader.person.sealed_key:
        return _OWN_KEY
    if not may_sign_for(reader.office, reader.person):
        return Message("Your key is not recorded yet. Please tell the organiser.")
    return None if context.community.jobs.can_write else _LOCKED


def take_step(
    request: WebRequest, action: Action, author: str = "", price: NewPrice | None = None
) -> SignedStep:
    """Sign an action under the write lock; return the contract and the parties not notified.

    Raises:
        InputError: the step is not allowed, or the office cannot write.
    """
    context = get_context(request)
    if not context.community.jobs.can_write:
        raise InputError([Problem("request", _LOCKED)])
    # The request's Host header is no substitute for a configured address: its sender chooses it.
    link = f"{address}{PATH}" if (address := request.app.state.address) else ""
    try:
        return perform(
            request, SignContractStep(action, link, price), author=author, back=PATH
        ).result
    except NodeDownError, UnconfirmedError:
        raise
    except GridpactError as error:
        places = {problem.where for problem in getattr(error, "problems", ())}
        if places and places <= {*FIELDS, "contract", "member", "signature"}:
            raise
        # The office's own problems name its files and other members.
        _log.error("cannot take a step on a contract", reason=str(error))
        raise InputError([Problem("request", _UNAVAILABLE)]) from error


def submit(
    request: WebRequest,
    form: Form,
    action: Action,
    confirmation: Message,
    price: NewPrice | None = None,
) -> Response[Any] | None:
    """Sign a form's contract action and redirect to the result; None if the form has errors."""
    context = get_context(request)
    if obstacle := find_obstacle(context, open_reader(context)):
        form.problems.append(obstacle)
    if not form.is_valid:
        return None
    try:
        contract, unreached = take_step(request, action, price=price)
    except InputError as error:
        for problem in error.problems:
            if problem.where in FIELDS and problem.where in form.values:
                form.reject(problem.where, Problem("", problem.message_source))
            else:
                form.problems.append(Problem("", problem.message_source, problem.code))
        return None
    if not open_reader(context).can_see(contract.id):  # it was withdrawn
        return redirect(request, PATH, confirmation)
    is_unsent = any(person.id != context.member for person in unreached)
    return redirect(
        request, f"{PATH}/{contract.id}{'?unsent=1' if is_unsent else ''}", confirmation
    )
