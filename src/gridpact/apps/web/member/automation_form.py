"""The form in which a member asks for spare power, and for a battery's plan without a market."""

import msgspec

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import require_person
from gridpact.apps.web.member.instruction_form import (
    Field,
    Group,
    build_form,
    list_groups,
    read_changes,
)
from gridpact.community.actions.members.preferences import SavePreferences
from gridpact.community.members.battery_plans import shares_at_common_prices
from gridpact.community.members.preferences import Automation, read_preferences
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.operations.agents.instructions import HomeInstructions


def build_automation_form(context: RequestContext) -> tuple[Form, list[Field]]:
    """Return the form with the stored choices, and the battery's fields if it has any."""
    stored = read_preferences(context.folder.path, context.member).automation
    groups = _list_battery_groups(context, HomeInstructions(battery=stored.battery))
    form = build_form(groups, context.translator)
    form.values["spare_power"] = "on" if stored.spare_power else ""
    return form, [field for group in groups for field in group.fields]


def save_automation(request: WebRequest, form: Form) -> Message | None:
    """Store a submitted form and return the confirmation, or add the errors to the form."""
    context = get_context(request)
    member = require_person(context).id
    stored = read_preferences(context.folder.path, member).automation
    instructions = HomeInstructions(battery=stored.battery)
    groups = [Group(), *_list_battery_groups(context, instructions)]
    changes = read_changes(form, instructions, groups, context.translator, ())
    if not form.is_valid:
        return None
    changes["spare_power"] = form.read_flag("spare_power")
    automation = msgspec.convert(msgspec.to_builtins(stored) | changes, Automation)
    try:
        return perform(request, SavePreferences(member, automation=automation)).summary
    except InputError:  # Its problems may name files on the server.
        form.problems.append(Message("This cannot be saved now. Try again later."))
        return None


def _list_battery_groups(context: RequestContext, instructions: HomeInstructions) -> list[Group]:
    """Borrow the battery's fields from the standing instructions, which only a market has."""
    if not shares_at_common_prices(context.community.read().office.view):
        return []
    groups = list_groups(instructions, context.translator, has_certificates=False)
    return [group for group in groups if group.key == "battery"]
