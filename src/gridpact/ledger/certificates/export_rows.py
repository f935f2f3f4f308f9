"""Export of a member's held and retired certificates, one row per device and slot."""

from collections.abc import Iterable, Iterator
from datetime import UTC, datetime

from gridpact.core.model.certificate_rows import CertificateRow, Status
from gridpact.core.model.certificates import (
    FREE,
    NO_TRADE,
    SHARED,
    Bundle,
    FinalSlots,
    Holding,
    UseLine,
)
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.certificates.holdings import known_zone
from gridpact.ledger.certificates.keys import final_slots_key
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.settlement import trade_id


def rows_of(
    rules: Rules, draft: Draft, owner: str, lines: Iterable[UseLine]
) -> Iterator[CertificateRow]:
    """Yield a member's held certificates, then those retired in the given usage lines."""
    for key in sorted(draft.state.entries):
        value = draft.state.entries[key].value
        if isinstance(value, Holding) and owner_of(key) == owner:
            for bundle in value.bundles:
                status = Status.ACTIVE if bundle.locked_by == FREE else Status.LOCKED
                yield from _rows(rules, draft, key.split("/")[2], bundle, status)
    for line in lines:
        retired = line.retired
        if retired is not None:
            bundle = Bundle(
                retired.origin,
                retired.firsts,
                retired.counts,
                retired.trades,
                0,
                FREE,
                retired.lineage,
            )
            yield from _rows(rules, draft, retired.produced, bundle, Status.RETIRED)


def _rows(
    rules: Rules, draft: Draft, day: str, bundle: Bundle, status: Status
) -> Iterator[CertificateRow]:
    origin, scheme = bundle.origin, known_zone(rules, draft, bundle).scheme
    market = rules.markets[certified_market(rules, draft) or ""]
    starts_s = draft.require(final_slots_key(day), FinalSlots).starts_s
    expiry_s = max(starts_s) + scheme.valid_days * SECONDS_PER_DAY
    trades = bundle.trades or [NO_TRADE] * len(bundle.counts)
    for start_s, first, count, trade in zip(
        starts_s, bundle.firsts, bundle.counts, trades, strict=False
    ):
        if count:
            yield CertificateRow(
                device=origin.device,
                first=first,
                count=count,
                certificate_wh=scheme.certificate_wh,
                start_s=start_s,
                end_s=end_of_slot_s(draft, market, start_s),
                status=status,
                technology=origin.technology,
                capacity_w=origin.capacity_w,
                commissioned=origin.commissioned,
                location=origin.location,
                zone=origin.zone,
                issuer=origin.issuer,
                support=origin.support.name.lower(),
                official=bool(origin.official),
                expires=datetime.fromtimestamp(expiry_s, UTC).date().isoformat(),
                trade=_trade_text(market.market, start_s, trade),
                lineage=bundle.lineage.hex(),
            )


def _trade_text(market: str, start_s: int, trade: int) -> str:
    if trade == NO_TRADE:
        return ""
    return "shared" if trade == SHARED else trade_id(market, start_s, trade)
