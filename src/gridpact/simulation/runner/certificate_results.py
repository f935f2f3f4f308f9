"""Certificate totals of a run, read from its ledger."""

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


def summarize_certificates(
    entries: Iterable[tuple[str, Wire]],
    policy: CertificatePolicy,
    premiums_nano: int,
    paid_nano: Mapping[tuple[str, str], int],
) -> CertificateResult:
    """Sum the certificate entries of all zones, days and members.

    `paid_nano` is keyed by member and day, and is negative for sellers.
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
            for source in value.sources:
                sources[source.technology] = _add_sums(sources.get(source.technology), source)
    daily_uses = [use_result.use for use_result in uses]
    return CertificateResult(
        scheme=policy.scheme.scheme,
        certificate_wh=policy.scheme.certificate_wh,
        sources=dict(sorted(sources.items())),
        used_wh=sum(sum(day.used_wh) for day in daily_uses),
        matched_permille=matched_permille(daily_uses),
        uses=tuple(
            sorted(uses, key=lambda use_result: (use_result.day, use_result.participant_id))
        ),
        premiums_nano=premiums_nano,
    )


def _add_sums(before: SourceSums | None, more: SourceSums) -> SourceSums:
    if before is None:
        return more
    technology, *sums = astuple(more)
    return SourceSums(technology, *map(add, astuple(before)[1:], sums, strict=True))
