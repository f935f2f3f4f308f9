"""The DATEV format's batch of bookings (EXTF Buchungsstapel), version 12. Source: [DATEV]."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.findings import build_stop
from gridpact.community.views.books.accountant.cells import (
    ENCODING,
    fit_text,
    format_cents,
    format_period,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from gridpact.community.views.books.accountant.bookings import Booking
    from gridpact.community.views.books.accountant.numbering import Row
    from gridpact.community.views.books.accountant.table import DatevTable

ROWS_MAX = 99_999
CONSULTANT, CLIENT = 1001, 1
"""The lowest valid numbers, which stand in for missing ones."""
_LAYOUT = (
    "Umsatz (ohne Soll/Haben-Kz);$Soll/Haben-Kennzeichen;$WKZ Umsatz;Kurs;Basis-Umsatz;"
    "$WKZ Basis-Umsatz;Konto;Gegenkonto (ohne BU-Schlüssel);$BU-Schlüssel;Belegdatum;$Belegfeld 1;"
    "$Belegfeld 2;Skonto;$Buchungstext;Postensperre;$Diverse Adressnummer;Geschäftspartnerbank;"
    "Sachverhalt;Zinssperre;$Beleglink;"
    + "".join(f"$Beleginfo - Art {n};$Beleginfo - Inhalt {n};" for n in range(1, 9))
    + "$KOST1 - Kostenstelle;$KOST2 - Kostenstelle;Kost-Menge;$EU-Land u. UStID (Bestimmung);"
    "EU-Steuersatz (Bestimmung);$Abw. Versteuerungsart;Sachverhalt L+L;Funktionsergänzung L+L;"
    "BU 49 Hauptfunktionstyp;BU 49 Hauptfunktionsnummer;BU 49 Funktionsergänzung;"
    + "".join(f"$Zusatzinformation - Art {n};$Zusatzinformation- Inhalt {n};" for n in range(1, 21))
    + "Stück;Gewicht;Zahlweise;$Forderungsart;Veranlagungsjahr;Zugeordnete Fälligkeit;Skontotyp;"
    "$Auftragsnummer;$Buchungstyp (Anzahlungen);USt-Schlüssel (Anzahlungen);$EU-Land (Anzahlungen);"
    "Sachverhalt L+L (Anzahlungen);EU-Steuersatz (Anzahlungen);Erlöskonto (Anzahlungen);"
    "$Herkunft-Kz;$Buchungs GUID;KOST-Datum;$SEPA-Mandatsreferenz;Skontosperre;$Gesellschaftername;"
    "Beteiligtennummer;$Identifikationsnummer;$Zeichnernummer;Postensperre bis;"
    "$Bezeichnung SoBil-Sachverhalt;Kennzeichen SoBil-Buchung;Festschreibung;Leistungsdatum;"
    "Datum Zuord. Steuerperiode;Fälligkeit;$Generalumkehr (GU);Steuersatz;$Land;"
    "$Abrechnungsreferenz;BVV-Position;$EU-Land u. UStID (Ursprung);EU-Steuersatz (Ursprung)"
)
"""The 124 columns. `$` marks text, which is always in quotes."""
_EMPTY_ROW = {name.lstrip("$"): '""' if name[0] == "$" else "" for name in _LAYOUT.split(";")}


def check_batch(count: int, table: DatevTable, first_day: date, last_day: date) -> None:
    """Raise InputError if the bookings of these days do not fit into one file."""
    # A booking's date has no year, which DATEV takes from the start of the fiscal year.
    if _find_fiscal_start(table, first_day) != (start := _find_fiscal_start(table, last_day)):
        text = Message(
            "A DATEV file holds one fiscal year, and a new one begins on {day}. "
            "Export each month on its own.",
            day=start,
        )
        raise build_stop("two_fiscal_years", [Problem("", text)])
    if count > ROWS_MAX:
        text = Message(
            "A DATEV file holds {limit} bookings, but there are {total}. "
            "Export each month on its own.",
            limit=ROWS_MAX,
            total=count,
        )
        raise build_stop("too_many_bookings", [Problem("", text)])


def write_datev(
    rows: Sequence[Row], table: DatevTable, days: tuple[date, date], currency: str, now: datetime
) -> bytes:
    """Return the file. It is not locked on import, so that the accountant can still correct it."""
    first_day, last_day = days
    header = (
        f'"EXTF";700;21;"Buchungsstapel";12;{now:%Y%m%d%H%M%S}000;;"RE";"gridpact";"";'
        f"{table.consultant or CONSULTANT};{table.client or CLIENT};"
        f"{_find_fiscal_start(table, first_day):%Y%m%d};{table.account_length};"
        f'{first_day:%Y%m%d};{last_day:%Y%m%d};"gridpact";"";1;0;0;"{currency}";;"";;;'
        f'"{table.chart}";;;"";""'
    )
    lines = [header, ";".join(_EMPTY_ROW), *(_format_row(row, table) for row in rows)]
    return "".join(f"{line}\r\n" for line in lines).encode(ENCODING)


def _find_fiscal_start(table: DatevTable, day: date) -> date:
    return date(day.year - (day.month < table.first_month), table.first_month, 1)


def _format_row(row: Row, table: DatevTable) -> str:
    booking, amount = row.booking, row.booking.amount
    values = {
        # DATEV takes the VAT out of the gross amount. The key belongs to the Gegenkonto.
        "Umsatz (ohne Soll/Haben-Kz)": format_cents(abs(amount.gross_cents)),
        "Soll/Haben-Kennzeichen": '"S"' if amount.gross_cents < 0 else '"H"',
        "Konto": row.counter,
        "Gegenkonto (ohne BU-Schlüssel)": row.account,
        "BU-Schlüssel": f'"{row.key or ""}"',
        "Belegdatum": f"{booking.day:%d%m}",
        # DATEV clears an open item with a payment that has the same number here.
        "Belegfeld 1": f'"{booking.invoice or booking.voucher}"',
        "Buchungstext": f'"{fit_text(booking.text, 60)}"',
        "Sachverhalt L+L": str(table.reverse_charge_case or "") if amount.is_reverse_charge else "",
        "Festschreibung": "0",  # An empty field would lock the whole batch.
    }
    return ";".join((_EMPTY_ROW | values | _format_supply(booking)).values())


def _format_supply(booking: Booking) -> dict[str, str]:
    """Return the fields for a document's period of supply. Source: [DATEVSUPPLY]."""
    if booking.supply is None:
        return {}
    return {
        "Beleginfo - Art 1": '"Leistungszeitraum"',
        "Beleginfo - Inhalt 1": f'"{format_period(*booking.supply)}"',
        # DATEV allows no date of supply after the document's date.
        "Leistungsdatum": f"{min(booking.supply[1], booking.day):%d%m%Y}",
        "Datum Zuord. Steuerperiode": f"{booking.tax_day or booking.day:%d%m%Y}",
    }
