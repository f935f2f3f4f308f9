"""A small community, its documents, and what its bank writes about them."""

from datetime import date
from typing import Any

from gridpact.community.invoicing import Document, Line, Mandate, Party, Vat

COMMUNITY = Party(
    id="eeg",
    name="Energiegemeinschaft Grünau",
    street="Hauptplatz 1",
    post_code="4645",
    town="Grünau",
    iban="AT611904300234573201",
    bic="BKAUATWW",
    creditor_id="AT61ZZZ01234567890",
)
IBANS = ("DE89370400440532013000", "AT483200000012345864", "NL91ABNA0417164300")


def member(number: int, **changes: Any) -> Party:
    names = ("Jörg Groß", "Ada Lovelace", "Bäckerei Huber & Söhne")
    given = {
        "id": f"m{number}",
        "name": names[number - 1],
        "street": "Feldweg 7",
        "post_code": "4645",
        "town": "Grünau",
        "iban": IBANS[number - 1],
    }
    return Party(**{**given, **changes})


def document(number: str, who: Party, cents: int, **changes: Any) -> Document:
    """An invoice, or with kind="self_billed" what the community pays."""
    credit = changes.get("kind") == "self_billed"
    vat = Vat("O", reason="nicht steuerbar")
    given = {
        "number": number,
        "kind": "invoice",
        "issued": date(2026, 6, 1),
        "due": date(2026, 6, 15),
        "first_day": date(2026, 5, 1),
        "last_day": date(2026, 5, 31),
        "seller": who if credit else COMMUNITY,
        "buyer": COMMUNITY if credit else who,
        "lines": (Line(what="Strom", quantity_milli=1, price_micro=1, net_cents=cents, vat=vat),),
        "reference": number,
    }
    return Document(**{**given, **changes})


def mandate(number: int, signed: date = date(2026, 1, 2)) -> Mandate:
    return Mandate(f"M-{number}", signed)
