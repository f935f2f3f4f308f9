"""The claims of the rehearsal on a weak feeder, each decided by observations."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from gridpact.core.text.amounts import kwh_text, money_fixed
from gridpact.lab.faults.rehearsal.documents import Document
from gridpact.lab.faults.rehearsal.feeder.homes import (
    BAD_DAYS,
    CERTIFICATE_BUYER,
    CERTIFICATE_SELLER,
    DEFAULTER,
    HOMES,
    Flow,
)
from gridpact.lab.faults.rehearsal.feeder.script import SWITCHED_OFF, Observations
from gridpact.ledger.settlement.score_parts import POINT_MICRO


@dataclass(frozen=True, slots=True)
class Claim:
    """A statement about the rehearsal, with the figures that decide it."""

    name: str
    holds: bool
    evidence: str


def check_defaulter(seen: Observations, documents: Sequence[Document]) -> Iterator[Claim]:
    """Check that failing to deliver costs damages, score and a seat, and a correction refunds."""
    before, after, corrected = seen.standings
    days = sum(
        any(item["kind"] == "damages_paid" and item["amount_nano"] for item in day["penalties"])
        for day in corrected["days"][-BAD_DAYS:]
    )
    cents = sum(
        own.amounts.total_cents for own in documents if own.key[1:] == (DEFAULTER, "penalties")
    )
    yield Claim(
        "a member who keeps failing pays damages",
        days == BAD_DAYS and cents > 0,
        f"{DEFAULTER} on {days} days; its statement of penalties is for {cents / 100:.2f} EUR",
    )
    old, new = (own["score"]["points_micro"] / POINT_MICRO for own in (before, after))
    yield Claim("it loses score", new < old, f"from {old:.1f} to {new:.1f} points")
    first, last = (election["weights"] for election in seen.elections)
    yield Claim(
        "its validator loses its seat",
        HOMES[DEFAULTER].backed in first.keys() - last.keys(),
        f"the voters were {', '.join(first)}, and then {', '.join(last)}",
    )
    refund_nano = corrected["total_nano"] - after["total_nano"]
    yield Claim(
        "a corrected reading refunds penalties",
        refund_nano > 0,
        f"{money_fixed(refund_nano, 2)} EUR",
    )


def check_chain(seen: Observations) -> Claim:
    """Check that blocks were committed without one of the elected validators."""
    voters, (before, after) = seen.elections[-1]["weights"], seen.heights
    return Claim(
        "an elected validator that is switched off does not stop the chain",
        SWITCHED_OFF in voters and after > before,
        f"{after - before} blocks without {SWITCHED_OFF}, among {len(voters)} voters",
    )


def check_grid(obeying: Sequence[Flow], unlimited: Sequence[Flow]) -> Iterator[Claim]:
    """Check the power flows of the same hours with and without the limits."""
    for name, flows, expected in (
        ("with the limits, pandapower finds no violation", obeying, False),
        ("without them, it finds some", unlimited, True),
    ):
        count = sum(flow.is_violation for flow in flows)
        lowest, highest, loading = zip(*flows, strict=True)
        yield Claim(
            name,
            bool(count) == expected,
            f"{count} of {len(flows)} hours; {min(lowest):.3f} to {max(highest):.3f} pu, "
            f"loading up to {max(loading):.0f} %",
        )


def check_certificates(accounts: Mapping[str, Any], shared_wh: int, period: str) -> Iterator[Claim]:
    """Check that certificates have changed hands, and that their buyer has retired them.

    Args:
        accounts: the output of `community certificates`, by member.
        shared_wh: the buyer's energy from other members, which came with its other certificates.
        period: the month that was invoiced. The last day's certificates are sold after it.
    """
    seller, buyer = accounts[CERTIFICATE_SELLER], accounts[CERTIFICATE_BUYER]
    sold_wh = sum(trade["energy_wh"] for trade in seller["trades"] if trade["is_sale"])
    bought_wh = sum(trade["energy_wh"] for trade in buyer["trades"] if not trade["is_sale"])
    billed_wh = sum(trade["energy_wh"] for trade in buyer["trades"] if trade["day"][:7] == period)
    yield Claim(
        "certificates are sold",
        sold_wh == bought_wh and billed_wh > 0,
        f"{CERTIFICATE_SELLER} sold {kwh_text(sold_wh)} kWh, and {CERTIFICATE_BUYER} bought "
        f"{kwh_text(bought_wh)}, of which {kwh_text(billed_wh)} in the invoiced month",
    )
    retired_wh = buyer["matched_wh"] - shared_wh
    yield Claim(
        "their buyer retires them",
        0 < retired_wh <= bought_wh,
        f"{kwh_text(retired_wh)} kWh beyond the certificates of its own energy",
    )


def check_invoices(documents: Sequence[Document], differences: Sequence[str]) -> Claim:
    """Check the documents, given their differences from the recomputation."""
    rows = [row for document in documents for row in document.amounts.rows]
    rates = ", ".join(f"{rate / 10:g}" for rate in sorted({rate for _, _, rate in rows}))
    return Claim(
        "every invoice equals an independent recomputation",
        bool(documents) and not differences,
        "\n".join(differences) or f"{len(documents)} documents, {len(rows)} rows, VAT {rates} %",
    )


def check_anchors(seen: Observations, documents: Sequence[Document]) -> Iterator[Claim]:
    """Check the documents and the whole ledger against the parent chain."""
    errors = [seen.rejections.get(own.number, f"{own.number} is not listed") for own in documents]
    yield Claim(
        "every invoice verifies against the parent chain",
        bool(documents) and not any(errors),
        "\n".join(filter(None, errors)) or f"{len(documents)} documents",
    )
    yield Claim(
        "the ledger passes an audit against the parent chain",
        not seen.audit_error,
        seen.audit_error or f"{seen.heights[-1]} blocks or more",
    )
