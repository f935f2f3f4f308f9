"""Public daily totals of a zone, from which the residual mix is derived."""

from typing import NamedTuple

from gridpact.core.codec import plus
from gridpact.core.model.certificates import SourceSums, ZoneDay
from gridpact.ledger.certificates.keys import zone_day_key
from gridpact.ledger.kernel import Draft


class Change(NamedTuple):
    """Increments to the totals of one technology."""

    generated_wh: int = 0
    issued: int = 0
    retired: int = 0
    expired: int = 0
    withdrawn: int = 0
    elsewhere_wh: int = 0


def residual_wh(sums: SourceSums, certificate_wh: int) -> int:
    """Return a technology's contribution to the residual mix: its unclaimed generation.

    Expired certificates count as never issued, and officially certified energy counts as claimed.
    If local certificates were sold before the official ones were reported, the day's result is
    negative by that amount, and the device's next issuance is reduced accordingly.
    """
    claimed_wh = (sums.issued - sums.expired - sums.withdrawn) * certificate_wh
    return sums.generated_wh - sums.elsewhere_wh - claimed_wh


def add_to_sums(draft: Draft, zone: str, day: str, technology: str, change: Change) -> None:
    """Add a change to a zone's totals for one technology and day."""
    key = zone_day_key(zone, day)
    stored = draft.get(key, ZoneDay)
    sources = {source.technology: source for source in stored.sources} if stored is not None else {}
    before = sources.get(technology, SourceSums(technology, 0, 0, 0, 0, 0, 0))
    sources[technology] = plus(before, **change._asdict())
    draft.put(key, ZoneDay([sources[name] for name in sorted(sources)]))
