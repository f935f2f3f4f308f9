"""Withdraw certificates whose energy turns out not to be there.

What the producer still holds is withdrawn. What it sold stays with the buyers, and what was retired
stays final: the rest is a deficit of the device, which its next issuance offsets.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

import msgspec

from gridpact.core.model.certificates import FREE, Bundle, Device, Registers
from gridpact.core.units import ceil_divide
from gridpact.ledger.certificates.bundles import split
from gridpact.ledger.certificates.devices import STORAGE
from gridpact.ledger.certificates.holdings import bundles_of, put_bundles
from gridpact.ledger.certificates.keys import device_key
from gridpact.ledger.certificates.storage import MILLION
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.kernel import Draft


def withdraw(
    draft: Draft,
    owner: str,
    name: str,
    day: str,
    seen: Registers,
    most_wh: Sequence[int],
    certificate_wh: int,
) -> Registers:
    """Take back what is certified beyond `most_wh` in any slot of a day.

    Args:
        most_wh: in each slot, what may be certified.
    Returns:
        The register with what is certified now; the caller writes it.
    """
    excess_wh = [
        max(0, certified_wh - wh)
        for certified_wh, wh in zip(seen.certified_wh, most_wh, strict=True)
    ]
    if not any(excess_wh):
        return seen
    device = draft.require(device_key(owner, name), Device)
    carried_wh, deficit_wh = device.carried_wh, device.deficit_wh
    held = bundles_of(draft, owner, day)
    wanted = []
    for place, energy_wh in enumerate(excess_wh):
        from_carried_wh = min(carried_wh, energy_wh)
        carried_wh -= from_carried_wh
        missing_wh = energy_wh - from_carried_wh
        there = sum(
            bundle.counts[place]
            for bundle in held
            if bundle.origin.device == name and place < len(bundle.counts)
        )
        count = min(there, ceil_divide(missing_wh, certificate_wh))
        wanted.append(count)
        carried_wh += max(0, count * certificate_wh - missing_wh)
        deficit_wh += max(0, missing_wh - count * certificate_wh)
    _take_back(draft, owner, name, day, held, wanted)
    back_wh = sum(excess_wh) if device.terms.technology == STORAGE else 0
    draft.put(
        device_key(owner, name),
        msgspec.structs.replace(
            device,
            carried_wh=carried_wh,
            deficit_wh=deficit_wh,
            stored_uwh=device.stored_uwh + back_wh * MILLION,
        ),
    )
    if any(wanted):
        change = Change(withdrawn=sum(wanted))
        add_to_sums(draft, device.terms.zone, day, device.terms.technology, change)
    certified_wh = [
        certified - excess for certified, excess in zip(seen.certified_wh, excess_wh, strict=True)
    ]
    return msgspec.structs.replace(seen, certified_wh=certified_wh)


def _take_back(
    draft: Draft,
    owner: str,
    name: str,
    day: str,
    held: Sequence[Bundle],
    wanted: Sequence[int],
) -> None:
    """Remove certificates from what the producer holds: free ones first, then locked ones."""
    left, missing = [], list(wanted)
    for bundle in sorted(held, key=lambda one: one.locked_by != FREE):
        if bundle.origin.device != name:
            left.append(bundle)
            continue
        counts = [min(pair) for pair in zip(missing, bundle.counts, strict=False)]
        missing = [want - got for want, got in zip_longest(missing, counts, fillvalue=0)]
        _, rest = split(bundle, counts)
        left += [rest] if rest is not None else []
    put_bundles(draft, owner, day, left)
