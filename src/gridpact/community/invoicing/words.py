"""What a document says in German and in English, and how each writes amounts and dates."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from typing import Literal

MONTHS = (
    "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
    "January February March April May June July August September October November December",
)
NO_BREAK, MINUS = "\N{NO-BREAK SPACE}", "\N{MINUS SIGN}"

WORDS = {
    "invoice": ("Rechnung", "Invoice"),
    "self_billed": ("Gutschrift", "Credit note (self-billing)"),
    "cancellation": ("Storno", "Cancellation"),
    "preview": ("Vorschau", "Preview"),
    "preview_note": ("Beträge können sich noch ändern.", "Amounts may still change."),
    "dated": (
        "Ausgestellt am {} · Zeitraum: {}",
        "Issued on {} · Period: {}",
    ),
    "metering_point": ("Zählpunkt {}", "Metering point {}"),
    "metering_points": ("Zählpunkte {}", "Metering points {}"),
    "page": ("Seite {} von {}", "Page {} of {}"),
    "pay": ("Zu zahlen bis {}", "To pay by {}"),
    "collect": ("Wir buchen am {} ab", "We collect on {}"),
    "receive": ("Sie bekommen bis {}", "You receive by {}"),
    "back": ("Sie bekommen zurück", "You get back"),
    "paid_by_member": ("Schon bezahlt", "Already paid"),
    "paid_to_member": ("Schon an Sie überwiesen", "Already transferred to you"),
    "sent_by_member": ("Lastschrift unterwegs", "Direct debit under way"),
    "sent_to_member": ("Überweisung an Sie unterwegs", "Transfer to you under way"),
    "open": ("Offen", "Open"),
    "expect_pay": ("Voraussichtlich zu zahlen", "Expected amount to pay"),
    "expect_receive": ("Voraussichtlich bekommen Sie", "Expected amount that you receive"),
    "cancel": ("Aufgehobener Betrag", "Amount taken back"),
    "nothing": ("Nichts zu zahlen", "Nothing to pay"),
    "invoice_elsewhere": (
        "Beim eigenen Lieferanten hätte dieser Strom *{} {}* gekostet.",
        "From your own supplier, this energy would have cost *{} {}*.",
    ),
    "self_billed_elsewhere": (
        "Ohne die Gemeinschaft hätten Sie für diesen Strom *{} {}* bekommen.",
        "Without the community, you would have earned *{} {}* for this energy.",
    ),
    "more": ("mehr", "more"),
    "less": ("weniger", "less"),
    "invoice_share": (
        "{} % Ihres Verbrauchs kamen aus der Gemeinschaft.",
        "{}% of your consumption came from the community.",
    ),
    "self_billed_share": (
        "{} % Ihrer Einspeisung gingen an die Gemeinschaft.",
        "{}% of what you fed in went to the community.",
    ),
    "taken_back": (
        "Dieses Storno hebt {} ganz auf. Schon Bezahltes wird zurückgezahlt oder verrechnet.",
        "This takes back {} in full. What was already paid is returned or set off.",
    ),
    "in_place": (
        "Statt {}. *Was dafür schon bezahlt wurde, zählt hier.*",
        "In place of {}. *What was already paid for that counts here.*",
    ),
    "what": ("Was", "What"),
    "quantity": ("Menge", "Quantity"),
    "price": ("Preis", "Price"),
    "amount": ("Betrag", "Amount"),
    "net": ("Summe ohne Umsatzsteuer", "Total without VAT"),
    "vat": ("{} % Umsatzsteuer von {}", "{}% VAT on {}"),
    "total": ("Summe", "Total"),
    "month": ("Monat", "month"),
    "months": ("Monate", "months"),
    "invoice_days": ("Ihr Verbrauch", "Your consumption"),
    "self_billed_days": ("Ihre Einspeisung", "What you fed in"),
    "invoice_community": ("aus der Gemeinschaft", "from the community"),
    "self_billed_community": ("an die Gemeinschaft", "to the community"),
    "invoice_grid": ("vom eigenen Lieferanten", "from your own supplier"),
    "self_billed_grid": ("ins Netz", "to the grid"),
    "how_pay": ("So zahlen Sie", "How to pay"),
    "scan": (
        "Code mit der Bank-App lesen, oder überweisen an",
        "Scan the code with your bank's app, or transfer to",
    ),
    "reference": ("Verwendungszweck: {}", "Reference: {}"),
    "how_collect": ("Lastschrift", "Direct debit"),
    "collect_from": (
        "Wir buchen {} am {} vom Konto {} ab. Mandat {}, Gläubiger-ID {}.",
        "We collect {} on {} from account {}. Mandate {}, creditor identifier {}.",
    ),
    "how_receive": ("Auszahlung", "Payout"),
    "receive_on": ("Wir überweisen auf Ihr Konto {}.", "We transfer to account {}."),
    "no_account": (
        "Bitte nennen Sie uns Ihre IBAN, damit wir überweisen können.",
        "Please tell us your IBAN, so that we can transfer the amount.",
    ),
    "check": ("Prüfcode", "Check code"),
    "same_code": (
        "Alle Mitglieder haben denselben Code für diesen Zeitraum: Vergleichen Sie ihn.",
        "All members have the same code for this period: compare it.",
    ),
    "tax_number": ("Steuernummer {}", "Tax number {}"),
    "vat_id": ("UID {}", "VAT ID {}"),
    "register_id": ("Registernummer {}", "Register number {}"),
    "email": ("{}", "{}"),
}
"""German, English. A * marks where bold text begins and ends."""


@dataclass(frozen=True, slots=True)
class Wording:
    """Language of a document and country of the community that writes it.

    >>> german, english = Wording("de", "AT"), Wording("en", "AT")
    >>> german.money(123_456), english.money(-5)
    ('1.234,56\N{NO-BREAK SPACE}€', '\N{MINUS SIGN}€0.05')
    >>> german.number(Decimal("1234.500")), english.number(Decimal(3), least=2)
    ('1.234,5', '3.00')
    >>> german.day(date(2027, 1, 5)), english.day(date(2027, 1, 5))
    ('5.\N{NO-BREAK SPACE}Jänner 2027', '5\N{NO-BREAK SPACE}January 2027')
    >>> german.period(date(2026, 11, 1), date(2026, 11, 30))
    'November 2026'
    >>> english.period(date(2026, 11, 15), date(2026, 12, 31))
    '15\N{NO-BREAK SPACE}November to 31\N{NO-BREAK SPACE}December 2026'
    """

    language: Literal["de", "en"]
    country: str

    def say(self, key: str, *values: object) -> str:
        """Return a text of `WORDS` with the values in their places."""
        return WORDS[key][self.language == "en"].format(*values)

    def number(self, value: Decimal, least: int = 0) -> str:
        """Write an exact number with all its decimals, at least `least`."""
        places = -int(value.normalize().as_tuple().exponent)
        text = f"{value:,.{max(least, places)}f}".replace("-", MINUS)
        return text.translate(str.maketrans(",.", ".,")) if self.language == "de" else text

    def euros(self, value: Decimal) -> str:
        """Write an exact amount in euros, with more than two decimals where it has them."""
        text = self.number(abs(value), 2)
        text = f"{text}{NO_BREAK}€" if self.language == "de" else f"€{text}"
        return MINUS + text if value < 0 else text

    def money(self, cents: int) -> str:
        """Write an amount in cents as euros."""
        return self.euros(Decimal(cents).scaleb(-2))

    def energy(self, energy_wh: int) -> str:
        """Write energy in kWh, to the Wh."""
        return f"{self.number(Decimal(energy_wh).scaleb(-3))}{NO_BREAK}kWh"

    def month(self, day: date) -> str:
        """Name a month; the first one has a name of its own in Austria."""
        name = MONTHS[self.language == "en"].split()[day.month - 1]
        return "Jänner" if name == "Januar" and self.country == "AT" else name

    def day(self, day: date, *, year: bool = True) -> str:
        """Write a date with the name of its month."""
        text = f"{day.day}{'.' * (self.language == 'de')}{NO_BREAK}{self.month(day)}"
        return f"{text} {day.year}" if year else text

    def period(self, first: date, last: date) -> str:
        """Write a period as briefly as it stays clear."""
        if first == last:
            return self.day(first)
        same_month = (first.year, first.month) == (last.year, last.month)
        if same_month and first.day == (last + timedelta(1)).day == 1:
            return f"{self.month(first)} {first.year}"
        to = "bis" if self.language == "de" else "to"
        return f"{self.day(first, year=first.year != last.year)} {to} {self.day(last)}"
