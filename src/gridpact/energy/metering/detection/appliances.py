"""Detection of a table whose columns are the circuits of one home, and not several households."""

from collections.abc import Sequence

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.channels import Channel
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.roles import OUTGOING, by_owner, choose, in_use, list_names
from gridpact.energy.metering.profile import Role


def check_appliances(channels: Sequence[Channel]) -> None:
    """Raise `UndecidedError` if names or curves suggest that some columns are appliances."""
    used = in_use(channels)
    parts = [c for c in used if c.text in words.APPLIANCE]
    plants = [c for c in used if c not in parts and (c.role in OUTGOING or c.is_solar)]
    loads = [channel for channel in used if channel not in plants]
    loads.sort(key=lambda c: (c.text not in words.WHOLE_HOME, c in parts, not c.role, -c.amount))
    if len(by_owner(loads)) < 2 or all(channel.is_chosen for channel in loads):
        return
    if not (parts or loads[0].text in words.WHOLE_HOME or _contains_others(loads)):
        return
    home = {"households": "one"}
    answers = {}
    for whole in (c for c in loads[:3] if c not in parts and c.amount):
        role = Role.NET if whole.is_solar_below_zero else whole.role or Role.LOAD
        only = Message("only {column}", column=shown(whole.name))
        rest = choose(loads, Role.UNUSED) if plants else {"columns.*": Role.UNUSED.value}
        answers[only] = home | rest | choose([whole], role)
    answers[Message("their sum")] = home | choose(loads, Role.LOAD)
    answers[Message("separate meters")] = {"households": "several"}
    if parts and len(loads) > len(parts) + 1:
        without = Message("not used: {columns}", columns=list_names(parts))
        answers[without] = choose(parts, Role.UNUSED)
    question = Message("{columns} can belong to one home or to several", columns=list_names(loads))
    raise UndecidedError(question, answers)


def _contains_others(loads: Sequence[Channel]) -> bool:
    """Test whether the first load nearly always exceeds each other one, and moves with them."""
    # Among a few households, or similar ones, one may well be the largest at all times.
    whole, *others = np.nan_to_num([channel.sample for channel in loads])
    steps = np.diff([whole, np.sum(others, axis=0)])
    if len(others) < 4 or 2 * whole.sum() < np.sum(others) or not steps.std(axis=1).all():
        return False
    # A perfect correlation is a community's sum, or one standard profile in several sizes.
    is_related = 0.5 < np.corrcoef(steps)[0, 1] < 0.999
    return bool(is_related and (whole >= np.max(others, axis=0)).mean() > 0.95)
