"""What a run's certificates came to, read from its ledger."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from operator import add

from msgspec.structs import astuple

from gridpact.core.codec import Wire
from gridpact.core.model import (
    CertificatePolicy,
    CertificateResult,
    UseResult,
)
from gridpact.core.model.certificates import DailyUse, SourceSums, ZoneDay
from gridpact.ledger.certificates.hourly_matching import matched_permille


def certificates_of(
    entries: Iterable[tuple[str, Wire]],
    policy: CertificatePolicy,
    premiums_nano: int,
    paid_nano: Mapping[tuple[str, str], int],
) -> CertificateResult:
    """Add up what all zones, days and members have.

    `paid_nano` is by member and day, below 0 for sellers.
    """
    sources: dict[str, SourceSums] = {}
    uses = []
    for key, value in entries:
        if isinstance(value, DailyUse):
            _, name, day = key.split("/")
            uses.append(
                UseResult(
                    name, day, value, matched_permille([value]), paid_nano.get((name, day), 0)
                )
            )
        elif isinstance(value, ZoneDay):
            for one in value.sources:
                sources[one.technology] = _added(sources.get(one.technology), one)
    everybody = [each.use for each in uses]
    return CertificateResult(
        scheme=policy.scheme.scheme,
        certificate_wh=policy.scheme.certificate_wh,
        sources=dict(sorted(sources.items())),
        used_wh=sum(sum(day.used_wh) for day in everybody),
        matched_permille=matched_permille(everybody),
        uses=tuple(sorted(uses, key=lambda each: (each.day, each.participant_id))),
        premiums_nano=premiums_nano,
    )


def _added(before: SourceSums | None, more: SourceSums) -> SourceSums:
    if before is None:
        return more
    technology, *sums = astuple(more)
    return SourceSums(technology, *map(add, astuple(before)[1:], sums))
