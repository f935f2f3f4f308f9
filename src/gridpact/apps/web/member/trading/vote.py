"""The form with which a member backs a validator and casts its ballot."""

from typing import Any

from litestar.exceptions import NotFoundException

from gridpact.apps.web.data.validators import label_validator
from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import find_last_day, require_person
from gridpact.community.actions.governance.elections import CastVote, find_obstacle
from gridpact.community.members.keys import holds_own_key
from gridpact.community.views.governance.elections import (
    ElectionReport,
    Vote,
    read_election,
    read_vote,
)
from gridpact.core.errors import GridpactError
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message
from gridpact.node.client.outages import NodeDownError

_log = get_logger(__name__)


def save_vote(request: WebRequest, form: Form) -> Message | None:
    """Sign the member's choices and return the confirmation, or record the form's errors."""
    context = get_context(request)
    election, _ = _read_election(context)
    backed = ballot = None
    if election.has_backing:
        backed = form.read_choice("backed", ["", *election.candidates])
    if election.has_ballots:
        ballot = form.selections.get("ballot", [])
        if not set(ballot) <= set(election.candidates):
            form.problems.append(Message("The validators have changed. Check your ballot."))
    if obstacle := _find_obstacle(context):
        form.problems.append(obstacle)
    if form.is_valid:
        try:
            return perform(request, CastVote(context.member, backed, ballot)).summary
        except NodeDownError as error:
            form.add_problems(error)
        except GridpactError as error:
            # The reason can name the server's files, so only the log gets it.
            _log.error("cannot store a member's vote", member=context.member, reason=str(error))
            form.problems.append(Message("The market did not accept the change. Try again later."))
    return None


def _read_election(context: RequestContext) -> tuple[ElectionReport, Vote]:
    with context.folder.read_ledger() as view:
        if (election := read_election(view)) is None:
            raise NotFoundException
        return election, read_vote(view, context.member)


def _find_obstacle(context: RequestContext) -> Message | None:
    person, office = require_person(context), context.community.read().office
    if find_last_day(person) < context.today:
        return Message("Your membership has ended, so your vote no longer counts.")
    if holds_own_key(office, person):
        return Message(
            "You hold your own key, so this server cannot sign for you. Vote on your device, with "
            "the command gridpact meter vote."
        )
    if not context.community.jobs.can_write or find_obstacle(office, person):
        return Message(
            "These settings cannot be changed here at the moment. Please ask the office."
        )
    return None


def describe_vote(context: RequestContext) -> dict[str, Any]:
    """Return the template's values for the member's choices and the latest election."""
    election, vote = _read_election(context)
    names = dict.fromkeys(filter(None, [vote.backed, *vote.ballot]))
    return {
        "election": election,
        "label_validator": label_validator,
        "shows_figures": not election.has_small_group,
        "vote_obstacle": _find_obstacle(context),
        "voted_for": [label_validator(name) for name in names],
        "vote_form": Form({"backed": vote.backed}, selections={"ballot": vote.ballot}),
    }
