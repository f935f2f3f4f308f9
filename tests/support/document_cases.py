"""Sample invoices of a small, fictional community."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Any

from gridpact.community.invoicing import Day, Document, Line, Mandate, Party, Vat, round_to_cents
from gridpact.community.invoicing.vat import vat_of

COMMUNITY = Party(
    id="EG-1",
    name="Energiegemeinschaft Sonnental",
    street="Musterstraße 1",
    post_code="4020",
    town="Linz",
    register_id="1234567890",
    vat_id="ATU12345675",
    iban="AT611904300234573201",
    bic="BKAUATWW",
    creditor_id="AT12ZZZ00000000001",
    email="kasse@sonnental.example",
)
MEMBER = Party(
    id="17",
    name="Maria Huber",
    street="Musterstraße 7",
    post_code="4020",
    town="Linz",
    iban="AT483200000012345864",
    tax_number="12 999/1234",
)
MANDATE = Mandate("M-17", date(2026, 1, 2))
SMALL = vat_of("AT", "small_business")


def lines(*rows: tuple[str, int, str, int, Vat], **fields: Any) -> tuple[Line, ...]:
    """Build lines from (text, quantity, unit, price, VAT), rounding their amounts jointly."""
    cents = round_to_cents([quantity * price for _, quantity, _, price, _ in rows])
    return tuple(
        Line(
            what=what,
            quantity_milli=quantity,
            unit=unit,  # type: ignore[arg-type]
            price_micro=price,
            net_cents=net_cents,
            vat=vat,
            **fields,
        )
        for (what, quantity, unit, price, vat), net_cents in zip(rows, cents, strict=True)
    )


def taxed(document: Document, vat: Vat) -> Document:
    return replace(document, lines=tuple(replace(line, vat=vat) for line in document.lines))


def days(first: date, count: int) -> Sequence[Day]:
    return tuple(Day(first + timedelta(i), 1000 + 50 * i, 3000 - 20 * i) for i in range(count))


INVOICE = Document(
    number="R-2026-0017",
    kind="invoice",
    issued=date(2026, 12, 10),
    due=date(2026, 12, 24),
    first_day=date(2026, 11, 1),
    last_day=date(2026, 11, 30),
    seller=COMMUNITY,
    buyer=MEMBER,
    metering_points=("AT0030000000000000000000000123456",),
    lines=lines(
        ("Strom aus der Gemeinschaft", 214_312, "kWh", 120_000, SMALL),
        ("Grundbetrag", 1000, "month", 1_500_000, SMALL),
    ),
    reference="R-2026-0017",
    check_code="7K4M-QX2P",
    days=tuple(days(date(2026, 11, 1), 30)),
    elsewhere_cents=4436,
)
SELF_BILLED = replace(
    INVOICE,
    number="G-2026-0004",
    kind="self_billed",
    seller=MEMBER,
    buyer=COMMUNITY,
    lines=lines(("Strom", 512_007, "kWh", 98_000, vat_of("AT", "flat_rate_farmer"))),
    reference="G-2026-0004",
    elsewhere_cents=3100,
)
