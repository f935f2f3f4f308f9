"""Public sums of a zone's day, from which a residual mix follows."""

from __future__ import annotations

from typing import NamedTuple

from gridpact.core.codec import plus
from gridpact.core.model.certificates import SourceSums, ZoneDay
from gridpact.ledger.certificates.keys import zone_day_key
from gridpact.ledger.kernel import Draft


class Change(NamedTuple):
    """What is added to the sums of a technology."""

    generated_wh: int = 0
    issued: int = 0
    retired: int = 0
    expired: int = 0
    withdrawn: int = 0
    elsewhere_wh: int = 0


def residual_wh(sums: SourceSums, certificate_wh: int) -> int:
    """Return what a technology gives to the residual mix: generated and not claimed by anybody.

    Certificates that expired count as never issued. What has official certificates elsewhere is
    claimed there. Where some here were sold before that was known, the sum of the day is below 0 by
    them: the device's next certificates are fewer by as many.
    """
    claimed_wh = (sums.issued - sums.expired - sums.withdrawn) * certificate_wh
    return sums.generated_wh - sums.elsewhere_wh - claimed_wh


def add_to_sums(draft: Draft, zone: str, day: str, technology: str, change: Change) -> None:
    """Add to one technology of a zone's day."""
    key = zone_day_key(zone, day)
    held = draft.get(key, ZoneDay)
    sources = {one.technology: one for one in held.sources} if held is not None else {}
    before = sources.get(technology, SourceSums(technology, 0, 0, 0, 0, 0, 0))
    sources[technology] = plus(before, **change._asdict())
    draft.put(key, ZoneDay([sources[name] for name in sorted(sources)]))
