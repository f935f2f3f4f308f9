"""Withdrawal of certificates whose energy is no longer certifiable.

Only certificates that the producer still holds are withdrawn; sales and retirements are final. The
shortfall becomes a deficit of the device, which its next issuance offsets.
"""

from collections.abc import Sequence
from itertools import zip_longest

import msgspec

from gridpact.core.model.certificates import FREE, Bundle, Device, Registers
from gridpact.core.units import UWH_PER_WH, ceil_divide
from gridpact.ledger.certificates.bundles import split
from gridpact.ledger.certificates.devices import STORAGE
from gridpact.ledger.certificates.holdings import bundles_of, put_bundles
from gridpact.ledger.certificates.keys import device_key
from gridpact.ledger.certificates.plant_days import note_plant_day
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules


def withdraw(
    rules: Rules,
    draft: Draft,
    owner: str,
    name: str,
    day: str,
    register: Registers,
    certifiable_wh: Sequence[int],
    certificate_wh: int,
) -> Registers:
    """Withdraw the certified energy that exceeds `certifiable_wh` in any slot of a day.

    Args:
        certifiable_wh: maximum certified energy per slot.

    Returns:
        The register with the reduced certified energy; the caller stores it.
    """
    excess_wh = [
        max(0, certified_wh - wh)
        for certified_wh, wh in zip(register.certified_wh, certifiable_wh, strict=True)
    ]
    if not any(excess_wh):
        return register
    device = draft.require(device_key(owner, name), Device)
    carried_wh, deficit_wh = device.carried_wh, device.deficit_wh
    held = bundles_of(draft, owner, day)
    wanted = []
    # The excess comes first out of the carried remainder, then out of whole certificates, rounded
    # up. Energy withdrawn beyond the excess returns to the remainder; a shortfall becomes a
    # deficit.
    for index, energy_wh in enumerate(excess_wh):
        from_carried_wh = min(carried_wh, energy_wh)
        carried_wh -= from_carried_wh
        missing_wh = energy_wh - from_carried_wh
        available = sum(
            bundle.counts[index]
            for bundle in held
            if bundle.origin.device == name and index < len(bundle.counts)
        )
        count = min(available, ceil_divide(missing_wh, certificate_wh))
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
            stored_uwh=device.stored_uwh + back_wh * UWH_PER_WH,
        ),
    )
    if any(wanted):
        note_plant_day(rules, draft, owner, day, register, withdrawn=sum(wanted))
        change = Change(withdrawn=sum(wanted))
        add_to_sums(draft, device.terms.zone, day, device.terms.technology, change)
    certified_wh = [
        certified - excess
        for certified, excess in zip(register.certified_wh, excess_wh, strict=True)
    ]
    return msgspec.structs.replace(register, certified_wh=certified_wh)


def _take_back(
    draft: Draft,
    owner: str,
    name: str,
    day: str,
    held: Sequence[Bundle],
    wanted: Sequence[int],
) -> None:
    """Remove certificates from the producer's holding, unlocked ones first."""
    left, missing = [], list(wanted)
    for bundle in sorted(held, key=lambda item: item.locked_by != FREE):
        if bundle.origin.device != name:
            left.append(bundle)
            continue
        counts = [min(pair) for pair in zip(missing, bundle.counts, strict=False)]
        missing = [want - got for want, got in zip_longest(missing, counts, fillvalue=0)]
        _, rest = split(bundle, counts)
        if rest is not None:
            left.append(rest)
    put_bundles(draft, owner, day, left)
