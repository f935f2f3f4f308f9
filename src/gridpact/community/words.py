"""German and English texts for the pages of a community."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.community.invoicing.words import Wording

WORDS = {
    "community": ("Energiegemeinschaft", "Energy community"),
    "invoice": ("Bezug aus der Gemeinschaft", "Taken from the community"),
    "self_billed": ("Lieferung an die Gemeinschaft", "Delivered to the community"),
    "invoice_compared": (
        "Verglichen mit {} beim eigenen Lieferanten; davon fallen {} Netzkosten auch hier an.",
        "Compared with {} from your own supplier, of which {} for the grid are due here too.",
    ),
    "self_billed_compared": (
        "Verglichen mit {}, die das Netz für eingespeisten Strom zahlt.",
        "Compared with {}, which the grid pays for energy fed in.",
    ),
    "unread": (
        "An {} von {} Tagen fehlen Messwerte oder sind geschätzt.",
        "On {} of {} days readings are missing or estimated.",
    ),
    "corrected": ("Korrektur: {}", "Correction: {}"),
    "why_corrected": (
        "Korrektur: Für diesen Tag gab es später andere Messwerte oder Preise.",
        "Correction: readings or prices of that day were changed later.",
    ),
    "fee": ("Mitgliedsbeitrag", "Membership fee"),
    "letter": (
        "Guten Tag {},\n\nim Anhang:\n{}\n\nBei Fragen antworten Sie einfach.\n\n{}\n",
        "Hello {},\n\nattached:\n{}\n\nIf you have questions, just reply.\n\n{}\n",
    ),
    "no_vat": ("Ohne Umsatzsteuer.", "Without VAT."),
    "file": ("wer-gewinnt", "who-gained"),
    "headline": ("Gemeinsam {} gewonnen", "Gained {} together"),
    "explained": (
        "So viel besser stehen alle Mitglieder zusammen da als ohne die Gemeinschaft.",
        "So much better off are all members together than without the community.",
    ),
    "keeps": ("Die Gemeinschaft behält {}.", "The community keeps {}."),
    "tops_up": ("Die Gemeinschaft zahlt {} drauf.", "The community pays {} on top."),
    "headline_lost": ("Gemeinsam {} verloren", "Lost {} together"),
    "explained_lost": (
        "So viel schlechter stehen alle Mitglieder zusammen da als ohne die Gemeinschaft.",
        "So much worse off are all members together than without the community.",
    ),
    "assumed": ("Gerechnet in Cent je kWh: {}.", "Assumed, in cents per kWh: {}."),
    "prices": (
        "aus der Gemeinschaft|für Lieferung an sie|vom Lieferanten|für Einspeisung|Netzkosten",
        "from the community|for delivery to it|from own suppliers|for feed-in|network fee",
    ),
    "monthly": ("Mitgliedsbeitrag: {} im Monat.", "Membership fee: {} per month."),
    "lacking": (
        "Messwerte fehlen oder sind geschätzt bei: {}.",
        "Readings are missing or estimated for: {}.",
    ),
    "more": ("{} und {} weiteren", "{} and {} more"),
    "shared": (
        "Sie teilten {}: {} % ihres Bezugs und {} % ihrer Einspeisung.",
        "They shared {}: {}% of what they took and {}% of what they fed in.",
    ),
    "columns": (
        "Mitglied|gewinnt €|zahlt €|bekommt €|bezog kWh|lieferte kWh",
        "Member|gains €|pays €|gets €|took kWh|delivered kWh",
    ),
}
"""German, English."""


def say(wording: Wording, key: str, *values: object) -> str:
    """Return a text of `WORDS` with the values in their places."""
    return WORDS[key][wording.language == "en"].format(*values)
