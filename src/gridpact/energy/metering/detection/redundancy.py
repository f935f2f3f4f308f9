"""Detection of redundant channels, such as sums, whose energy would otherwise count twice."""

from collections import defaultdict
from itertools import permutations, product
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.roles import (
    OUTGOING,
    ask_role,
    by_owner,
    choose,
    in_use,
    list_answers,
    list_names,
)
from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from gridpact.core.quantize import FloatArray
    from gridpact.energy.metering.detection.channels import Channel
    from gridpact.energy.metering.types import ReadOptions

ROUNDING = 0.001
"""Tolerance per summand when a sum column is checked, because files round to three decimals."""
REGISTER_TOLERANCE = 0.1
"""Relative tolerance between a register's increase and the sum of the interval energies in the same
table. The increase lacks the first interval, and registers are often rounded more coarsely."""
PAIRWISE_MAX = 8
"""Maximum number of channels that are compared pairwise to find one that is part of another. A
table with more is assumed to hold a community's separate meters."""


def discard_parts(channels: Sequence[Channel]) -> None:
    """Discard community shares and self-consumption, which are computed from another channel.

    Raises:
        UndecidedError: the whole is missing, or is smaller than its part.
    """
    parts = [
        channel
        for channel in in_use(channels)
        if not channel.is_chosen and (channel.text in words.SHARE or channel.text in words.DERIVED)
    ]
    wholes = [channel for channel in in_use(channels) if channel not in parts]
    groups = by_owner(wholes)
    for part in parts:
        candidates = groups.get(part.owner.casefold(), wholes)
        if part.text in words.SHARE:
            candidates = [c for c in candidates if not (part.sample > c.sample + ROUNDING).any()]
        if not candidates:
            question = Message(
                "{columns} is named like a part, but no column holds the whole",
                columns=list_names([part]),
            )
            raise ask_role(question, [part], Role.UNUSED, part.role or Role.IMPORT)
        part.discard("a part of other energy in the file")


def resolve_registers(
    channels: Sequence[Channel], interval_s: int, settings: Mapping[str, str]
) -> None:
    """Mark cumulative registers, and discard those whose interval energy is in the table too.

    Raises:
        UndecidedError: a counter is reset, or a register disagrees with the energy beside it.
    """
    _discard_running_totals(channels)
    used = in_use(channels)
    counters = [channel for channel in used if channel.trend == "mostly_rising"]
    if counters and "values" not in settings:
        if any(channel.trend == "varying" for channel in used):
            if unsettled := [channel for channel in counters if not channel.is_chosen]:
                question = Message(
                    "{columns} rises like a counter and is reset in between",
                    columns=list_names(unsettled),
                )
                roles = ask_role(question, unsettled, Role.UNUSED, counters[0].role or Role.IMPORT)
                others = [c for c in used if c.trend == "varying" and not c.is_chosen]
                answer = {"values": "total"} | choose(others, Role.UNUSED)
                raise UndecidedError(
                    question, {**roles.answers, Message("use the register"): answer}
                )
        else:
            raise UndecidedError(
                Message(
                    "{columns} rises like a register and is reset in between",
                    columns=list_names(counters),
                ),
                {
                    Message("a register of a meter that was replaced"): {"values": "total"},
                    Message("the energy of each interval"): {"values": "interval"},
                },
            )
    only_registers = {c.trend for c in used} - {"constant"} == {"register"}
    for channel in used:
        # A register stands still if, for example, nothing is fed in at the night tariff.
        is_idle = channel.trend == "constant" and (only_registers or channel.text in words.REGISTER)
        is_register = channel.trend == "register" or (is_idle and _is_idle_register(channel, used))
        channel.is_register = settings["values"] == "total" if "values" in settings else is_register
    for group in by_owner(used).values():
        for register in (c for c in group if c.is_register and not c.is_chosen):
            _discard_register_beside_energy(register, group, interval_s)
    rising = [channel for channel in in_use(channels) if channel.trend == "register"]
    is_open = all(c.may_be_morning and c.text not in words.REGISTER for c in rising)
    if rising and is_open and "values" not in settings:
        raise UndecidedError(
            Message(
                "{columns} rises like a register, but also like solar power on a clear morning",
                columns=list_names(rising),
            ),
            {
                Message("the energy of each interval"): {"values": "interval"},
                Message("a register"): {"values": "total"},
            },
        )


def _discard_running_totals(channels: Sequence[Channel]) -> None:
    """Discard a running total of a signed column, which falls and so is no register."""
    signed = [channel for channel in channels if channel.negative]
    for total, channel in permutations(signed[:PAIRWISE_MAX], 2):
        if total.text in words.REGISTER and not total.is_chosen:
            errors = np.nan_to_num(np.abs(np.diff(total.sample) - channel.sample[1:]), nan=np.inf)
            if np.median(errors) < REGISTER_TOLERANCE * channel.amount / channel.readings:
                total.discard("a register beside its interval energy")


def _is_idle_register(channel: Channel, used: Sequence[Channel]) -> bool:
    """Test whether a constant channel is an idle register rather than a constant load.

    It is if it is named like a register, is zero, or far exceeds the other registers' steps.
    """
    steps = [c.rise / c.readings for c in used if c.trend == "register"]
    level = channel.positive / channel.readings
    return channel.text in words.REGISTER or not level or level > 10 * max(steps, default=0)


def _discard_register_beside_energy(
    register: Channel, group: Sequence[Channel], interval_s: int
) -> None:
    energies = [
        channel
        for channel in in_use(group)
        if not channel.is_register
        and (None in (register.role, channel.role) or _is_same_way(register, channel))
    ]
    if not energies:
        return
    amounts = [sum(channel.amount for channel in energies), *(c.amount for c in energies)]
    # The two may differ in unit: Wh or kWh, and energy or mean power.
    as_energy, as_power = (
        any(
            abs(amount * scale * hours - register.rise) <= REGISTER_TOLERANCE * register.rise
            for amount in amounts
            for scale in (1, 1000, 0.001)
        )
        for hours in (1, interval_s / SECONDS_PER_HOUR)
    )
    for channel in energies:
        channel.is_energy |= as_energy and not as_power
    is_sparse = register.readings * 2 < max(channel.readings for channel in energies)
    if not (as_energy or as_power or is_sparse or not register.rise):
        raise UndecidedError(
            Message(
                "the register {register} does not agree with {columns}",
                register=shown(register.name),
                columns=list_names(energies),
            ),
            {
                Message("use the interval values"): choose([register], Role.UNUSED),
                Message("use the register"): choose(energies, Role.UNUSED),
            },
        )
    register.discard("a register beside its interval energy")


def _is_same_way(first: Channel, second: Channel) -> bool:
    return (first.role in OUTGOING) == (second.role in OUTGOING)


def discard_power_beside_energy(channels: Sequence[Channel]) -> None:
    """Discard a channel in W or kW if an energy channel has the same owner and direction."""
    for group in by_owner(channels).values():
        energies = [c for c in group if words.units_in(c.text) & {"wh", "kwh", "mwh"}]
        for channel in group:
            is_power = words.units_in(channel.text) or channel.text in words.POWER
            is_covered = any(not channel.role or _is_same_way(channel, c) for c in energies)
            if is_power and is_covered and channel not in energies and not channel.is_chosen:
                channel.discard("power beside energy")


def discard_solar_sums(channels: Sequence[Channel]) -> None:
    """Discard sum columns among possible PV curves, before the user is asked for their direction.

    The answer applies to all of these curves, so a sum would be counted beside its parts.
    """
    doubtful = [c for c in channels if c.may_be_solar and (c.role is None or c.is_chosen)]
    for group in by_owner(doubtful).values():
        _discard_sum(group, group, parts_min=1)


def discard_sums(channels: Sequence[Channel], options: ReadOptions) -> None:
    """Discard channels that are the sum of others, of one owner or of all.

    Raises:
        UndecidedError: a channel is named like a sum but is none, seems to be part of another, or
            is a sum to which the user has given the role of its parts.
    """
    # One household can by chance use as much as two others, so a known meter is never a sum.
    meters = {c for c in channels if options.meter_of and options.meter_of(c.name)}
    for is_outgoing in (False, True):
        same_way = [c for c in in_use(channels) if (c.role in OUTGOING) == is_outgoing]
        for group in by_owner(same_way).values():
            _discard_sum(group, group, parts_min=1)
        _discard_sum(
            in_use(same_way), [c for c in in_use(same_way) if c not in meters], parts_min=2
        )
    used = in_use(channels)
    for role in dict.fromkeys(channel.role for channel in used if channel.is_chosen):
        _check_chosen_sum([c for c in used if c.role is role], meters, options.settings)
    open_channels = [c for c in used if not c.is_chosen and c not in meters]
    totals = [c for c in open_channels if c.text in words.TOTAL and not c.owner]
    if totals and len(by_owner(used)) > 1:
        question = Message(
            "{columns} is named like a sum, but is not the sum of the other columns",
            columns=list_names(totals),
        )
        raise ask_role(question, totals, Role.UNUSED, totals[0].role or Role.IMPORT)
    for part, whole in product(open_channels, used if len(used) <= PAIRWISE_MAX else ()):
        is_rival = _is_same_way(part, whole) and part.owner != whole.owner
        if is_rival and _is_part(part.sample, whole.sample):
            question = Message(
                "{part} often equals {whole} and never exceeds it, like a part",
                part=shown(part.name),
                whole=shown(whole.name),
            )
            raise ask_role(question, [part], Role.UNUSED, part.role or Role.IMPORT)


def _discard_sum(group: Sequence[Channel], suspects: Sequence[Channel], parts_min: int) -> None:
    """Discard the first channel in `suspects` that equals the sum of the others in `group`."""
    if len(group) < 2:
        return
    total = np.nansum([channel.sample for channel in group], axis=0)
    parts = sum(channel.amount > 0 for channel in group) - 1
    # If two columns are equal, the one that is named like a sum must go, or else the one that
    # states no direction.
    for channel in sorted(suspects, key=lambda c: (c.text not in words.TOTAL, not c.is_assumed)):
        values = np.where(np.isnan(channel.sample), 0, channel.sample)
        has_parts = parts >= (1 if channel.text in words.TOTAL else parts_min)
        is_open = has_parts and values.any() and not channel.is_chosen
        if is_open and np.abs(total - 2 * values).max() <= ROUNDING * parts:
            channel.discard("the sum of other columns")
            return


def _check_chosen_sum(
    group: Sequence[Channel], meters: Collection[Channel], settings: Mapping[str, str]
) -> None:
    """Ask whether a sum or its parts count, since a true answer about their direction fits both."""
    samples = np.array([channel.sample for channel in group])
    # The parts may have been measured for a shorter time than their sum.
    samples = samples[:, ~np.isnan(samples).any(axis=0)]
    total, parts_count = samples.sum(axis=0), sum(channel.amount > 0 for channel in group) - 1
    for channel, values in zip(group, samples, strict=True):
        is_named = channel.text in words.TOTAL
        may_be_sum = is_named or (parts_count > 1 and settings.get("households") != "several")
        is_open = may_be_sum and channel.is_chosen and channel not in meters and values.any()
        if is_open and np.abs(total - 2 * values).max() <= ROUNDING * parts_count:
            parts = [other for other in group if other is not channel]
            name, names = shown(channel.name), list_names(parts)
            answers = {
                Message("only {column}", column=name): choose(parts, Role.UNUSED),
                Message("only {column}", column=names): choose([channel], Role.UNUSED),
            }
            if not is_named:
                answers[Message("separate meters")] = {"households": "several"}
            question = Message("{column} is the sum of {columns}", column=name, columns=names)
            raise UndecidedError(question, answers)


def _is_part(part: FloatArray, whole: FloatArray) -> bool:
    """Test whether `part` often equals `whole` but never exceeds it, like a community share."""
    equal = (part == whole) & (part > 0)
    is_capped = len(np.unique(part[equal])) > 3 and equal.sum() * 5 > (part > 0).sum()
    return bool(is_capped and (part < whole).any() and not (part > whole).any())


def check_addends(channels: Sequence[Channel]) -> None:
    """Check that channels which the reader will add up are tariffs or phases of one meter.

    Raises:
        UndecidedError: nothing shows that they are.
    """
    for group in by_owner(channels).values():
        roles = {channel.role for channel in group}
        addends = defaultdict(list)
        for channel in group:
            # Without generation, consumption and import are the same energy.
            is_import = channel.role is Role.LOAD and Role.GENERATION not in roles
            addends[Role.IMPORT if is_import or channel.role is Role.NET else channel.role].append(
                channel
            )
        for same in addends.values():
            active = [channel for channel in same if channel.amount]
            if len(active) < 2 or all(channel.is_chosen for channel in active):
                continue
            is_present = np.array([~np.isnan(channel.sample) for channel in active])
            are_tariffs = all(channel.text in words.TARIFF for channel in active)
            if not are_tariffs and is_present.sum(axis=0).max() > 1:
                answers = {
                    Message("only {column}", column=shown(kept.name)): choose([kept], None)
                    | choose([channel for channel in active if channel is not kept], Role.UNUSED)
                    for kept in active[:PAIRWISE_MAX]
                }
                answers[Message("their sum")] = choose(active, active[0].role)
                unsettled = [channel for channel in active if not channel.is_chosen]
                if len(active) > 2 or unsettled != active:
                    answers |= list_answers(unsettled[0])
                raise UndecidedError(
                    Message(
                        "{columns} have the same meter and direction", columns=list_names(active)
                    ),
                    answers,
                )
