"""Format a statement of use as text, with the certificates that cover each slot."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.model.certificates import DailyUse, MeasuredDay, Origin, Retired, UseLine

INTERNAL = "internal claims: no official guarantees of origin stand behind these certificates"


def use_texts(key: str, use: DailyUse, lines: Sequence[UseLine]) -> Iterator[str]:
    """Describe a day's consumption and the certificates that cover it.

    Args:
        key: the statement's state key.
        use: the statement.
        lines: all its lines, or none if only the totals were proved.
    """
    from gridpact.apps.cli.proofs.exact_text import grams, time_text
    from gridpact.ledger.certificates.hourly_matching import matched_permille
    from gridpact.ledger.settlement.carbon import covered_wh

    _, participant, day = key.split("/")
    permille = matched_permille([use])
    share = "" if permille is None else f", {permille // 10}.{permille % 10} % of it"
    retired = [line.retired for line in lines if line.retired is not None]
    matched_wh, _ = covered_wh(use.used_wh, use.retired_wh)
    yield (
        f"use of {participant} on {day}: {sum(use.used_wh)} Wh; "
        f"retired certificates match {matched_wh} Wh{share}"
    )
    if spare_wh := sum(use.retired_wh) - matched_wh:
        yield f"{spare_wh} Wh more were retired, but corrections lowered the use: they match none"
    for origin in sorted({one.origin.device: one.origin for one in retired}.items()):
        yield _origin_text(*origin)
    if use.carbon_ug:
        yield f"contractual carbon of this use: {grams(use.carbon_ug)} g"
    if retired and not all(one.origin.official for one in retired):
        yield INTERNAL
    by_slot: dict[int, list[str]] = defaultdict(list)
    for one in sorted(retired, key=lambda one: (one.origin.device, one.firsts)):
        for place, energy_wh in enumerate(one.energy_wh):
            if energy_wh:
                by_slot[place].append(f"{energy_wh} Wh of {_source(one, day, place)}")
    for place, start_s in enumerate(use.starts_s):
        sources = "; ".join(by_slot[place])
        if not lines and use.retired_wh[place]:
            sources = f"{use.retired_wh[place]} Wh matched"
        if use.used_wh[place] or sources:
            yield (
                f"  {time_text(start_s)}  used {use.used_wh[place]:>7} Wh  {sources or 'unmatched'}"
            )
    for line in lines:
        if line.corrected is not None:
            change = line.corrected
            yield (
                f"  {time_text(change.slot_start_s)}  corrected from {change.before_wh} "
                f"to {change.after_wh} Wh after the slot was final"
            )


def _origin_text(device: str, origin: Origin) -> str:
    """Describe a generating device, with the location that its owner agreed to publish."""
    since = f", since {origin.commissioned}" if origin.commissioned else ""
    return (
        f"{device}: {origin.technology} of {origin.capacity_w} W, location {origin.location}{since}"
    )


def measured_texts(key: str, measured: MeasuredDay) -> Iterator[str]:
    """Describe a member's final readings in each slot of a day, and the related trades."""
    from gridpact.apps.cli.proofs.exact_text import time_text
    from gridpact.core.model.certificates import SHARED

    _, participant, day = key.split("/")
    yield f"final readings of {participant} on {day}; times are those of this computer's zone:"
    for place, start_s in enumerate(measured.starts_s):
        texts = [
            f"{seen.register} took {seen.taken_wh[place]} Wh"
            for seen in measured.registers
            if seen.taken_wh[place]
        ]
        texts += [
            f"{seen.register} gave {seen.given_wh[place]} Wh, {seen.certified_wh[place]} certified"
            for seen in measured.registers
            if seen.given_wh[place]
        ]
        texts += [
            f"sold {one.energy_wh} Wh "
            + ("as shared energy" if one.trade == SHARED else f"by trade {one.trade}")
            for one in measured.sold
            if one.place == place
        ]
        if measured.bought_wh[place]:
            texts.append(f"bought {measured.bought_wh[place]} Wh")
        if texts:
            yield f"  {time_text(start_s)}  {'; '.join(texts)}"


def _source(retired: Retired, day: str, place: int) -> str:
    """Describe the certificates that cover a slot's use, and the trade that delivered them.

    For certificates generated in a different slot, only the device is named.
    """
    from gridpact.core.model.certificates import NO_TRADE, SHARED

    source = f"{retired.origin.device} ({retired.origin.technology})"
    if retired.storage is not None:
        source = f"{source} for charging {retired.storage}"
    if not _is_same_slot(retired, day):
        return source
    first, count = retired.firsts[place], retired.counts[place]
    source = f"{source}, certificates {first}-{first + count - 1}"
    trade = retired.trades[place] if retired.trades else NO_TRADE
    if trade == SHARED:
        return f"{source}, shared energy"
    return source if trade == NO_TRADE else f"{source}, trade {trade}"


def _is_same_slot(retired: Retired, day: str) -> bool:
    """Tell whether each certificate covers use of the slot in which its energy was generated."""
    from gridpact.ledger.certificates.bundles import pad_to_slots

    certificate_wh = sum(retired.energy_wh) // sum(retired.counts)
    energies_wh = [count * certificate_wh for count in retired.counts]
    slots = max(len(energies_wh), len(retired.energy_wh))
    return retired.produced == day and pad_to_slots(energies_wh, slots) == pad_to_slots(
        retired.energy_wh, slots
    )
