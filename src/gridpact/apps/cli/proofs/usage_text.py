"""Format a statement of use as text, with the certificates that cover each slot."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from gridpact.ledger.kernel.key_parts import parse_last_part
from gridpact.ledger.kernel.state import owner_of

if TYPE_CHECKING:
    from gridpact.core.model.certificates import (
        DailyUse,
        MeasuredDay,
        Origin,
        RetiredCertificates,
        UseLine,
    )

INTERNAL = "internal claims: these certificates are not backed by official guarantees of origin"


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

    participant, day = owner_of(key), parse_last_part(key)
    permille = matched_permille([use])
    share = "" if permille is None else f", {permille // 10}.{permille % 10} % of it"
    retired = [line.retired for line in lines if line.retired is not None]
    matched_wh, _ = covered_wh(use.used_wh, use.retired_wh)
    yield (
        f"use of {participant} on {day}: {sum(use.used_wh)} Wh; "
        f"retired certificates match {matched_wh} Wh{share}"
    )
    if spare_wh := sum(use.retired_wh) - matched_wh:
        yield (
            f"{spare_wh} Wh more were retired, but match no consumption, because corrections "
            "lowered it"
        )
    for origin in sorted({bundle.origin.device: bundle.origin for bundle in retired}.items()):
        yield _origin_text(*origin)
    if use.carbon_ug:
        yield f"contractual carbon of this use: {grams(use.carbon_ug)} g"
    if retired and not all(bundle.origin.official for bundle in retired):
        yield INTERNAL
    by_slot: dict[int, list[str]] = defaultdict(list)
    for bundle in sorted(retired, key=lambda bundle: (bundle.origin.device, bundle.firsts)):
        for index, energy_wh in enumerate(bundle.energy_wh):
            if energy_wh:
                by_slot[index].append(f"{energy_wh} Wh of {_source(bundle, day, index)}")
    for index, start_s in enumerate(use.starts_s):
        sources = "; ".join(by_slot[index])
        if not lines and use.retired_wh[index]:
            sources = f"{use.retired_wh[index]} Wh matched"
        if use.used_wh[index] or sources:
            yield (
                f"  {time_text(start_s)}  used {use.used_wh[index]:>7} Wh  {sources or 'unmatched'}"
            )
    if any(line.retired is None and line.corrected is None for line in lines):
        yield "  after a correction, this day's earlier certificates were withdrawn and issued anew"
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

    participant, day = owner_of(key), parse_last_part(key)
    yield f"final readings of {participant} on {day}; times are those of this computer's zone:"
    for index, start_s in enumerate(measured.starts_s):
        texts = [
            f"{reading.register} imported {reading.taken_wh[index]} Wh"
            for reading in measured.registers
            if reading.taken_wh[index]
        ]
        texts += [
            f"{reading.register} exported {reading.given_wh[index]} Wh, "
            f"{reading.certified_wh[index]} certified"
            for reading in measured.registers
            if reading.given_wh[index]
        ]
        texts += [
            f"sold {sale.energy_wh} Wh "
            + ("as shared energy" if sale.trade == SHARED else f"by trade {sale.trade}")
            for sale in measured.sold
            if sale.place == index
        ]
        if measured.bought_wh[index]:
            texts.append(f"bought {measured.bought_wh[index]} Wh")
        if texts:
            yield f"  {time_text(start_s)}  {'; '.join(texts)}"


def _source(retired: RetiredCertificates, day: str, index: int) -> str:
    """Describe the certificates that cover a slot's use, and the trade that delivered them.

    For certificates generated in a different slot, only the device is named.
    """
    from gridpact.core.model.certificates import NO_TRADE, SHARED

    source = f"{retired.origin.device} ({retired.origin.technology})"
    if retired.storage is not None:
        source = f"{source} for charging {retired.storage}"
    if not _is_same_slot(retired, day):
        return source
    first, count = retired.firsts[index], retired.counts[index]
    source = f"{source}, certificates {first}-{first + count - 1}"
    trade = retired.trades[index] if retired.trades else NO_TRADE
    if trade == SHARED:
        return f"{source}, shared energy"
    return source if trade == NO_TRADE else f"{source}, trade {trade}"


def _is_same_slot(retired: RetiredCertificates, day: str) -> bool:
    """Tell whether each certificate covers use of the slot in which its energy was generated."""
    from gridpact.ledger.certificates.bundles import pad_to_slots

    certificate_wh = sum(retired.energy_wh) // sum(retired.counts)
    energies_wh = [count * certificate_wh for count in retired.counts]
    slots = max(len(energies_wh), len(retired.energy_wh))
    return retired.produced == day and pad_to_slots(energies_wh, slots) == pad_to_slots(
        retired.energy_wh, slots
    )
