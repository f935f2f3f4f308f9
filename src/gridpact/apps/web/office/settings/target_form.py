"""The fields that name the target of a copy, which `components/target.html` shows."""

from dataclasses import replace

from gridpact.apps.web.framework.forms import Form
from gridpact.community.backups.targets.types import Target, parse_target
from gridpact.core.errors import InputError

ADDRESS, USER, PASSWORD = "target_address", "target_user", "target_password"
FIELDS = {"target": ADDRESS}
"""The argument of `Form.add_problems` that shows a target's problems at its address."""
LENGTH_MAX = 1000


def show_target(target: Target) -> dict[str, str]:
    """Return the values of a target's fields, which never include its password."""
    return {ADDRESS: target.address, USER: target.user}


def read_target(form: Form, stored: Target | None = None) -> Target | None:
    """Return the entered target without contacting it, or None after recording the errors.

    Args:
        stored: the present target, whose password an empty field keeps.
    """
    address = form.read_text(ADDRESS, required=True, max_length=LENGTH_MAX)
    form.values[ADDRESS] = "" if "@" in address else address  # It may contain a password.
    user = form.read_text(USER)
    form.read_text(PASSWORD, max_length=LENGTH_MAX)
    if not form.errors.keys().isdisjoint({ADDRESS, USER, PASSWORD}):
        return None
    try:
        # White space around a password is part of it.
        target = parse_target(address, user, form.values.get(PASSWORD, ""))
    except InputError as error:
        form.add_problems(error, FIELDS)
        return None
    form.values |= show_target(target)
    # Another server or account must not get the stored password.
    if stored is not None and target == replace(stored, password=""):
        return stored
    return target
