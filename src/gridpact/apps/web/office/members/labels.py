"""Names of the values of a member's fields, as the pages show them."""

from datetime import date
from decimal import Decimal

from gridpact.community.members.vat_statuses import split_statuses
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message, join_messages

DIRECTIONS = {
    "consumption": Message("Consumption"),
    "generation": Message("Feed-in"),
    "both": Message("Consumption and feed-in"),
}
STATES = {
    "active": Message("Active"),
    "requested": Message("Requested from the grid operator"),
    "awaiting consent": Message("Awaiting consent"),
    "refused": Message("Refused, or never took part"),
    "left": Message("Left", context="membership"),
}
VAT_STATUSES = {
    "private": Message("Private person"),
    "small_business": Message("Small business, exempt from VAT"),
    "standard": Message("Business, standard rate"),
    "reverse_charge": Message("Business, reverse charge"),
    "reseller": Message("Reseller of electricity, reverse charge"),
    "flat_rate_farmer": Message("Farmer, flat rate"),
}
TECHNOLOGIES = {
    "pv-rooftop": Message("Solar, on a roof"),
    "pv-utility": Message("Solar, on the ground"),
    "wind-onshore": Message("Wind, onshore"),
    "wind-offshore": Message("Wind, offshore"),
    "hydro": Message("Hydropower"),
    "biomass": Message("Biomass"),
    "geothermal": Message("Geothermal"),
    "gas": Message("Natural gas"),
    "oil": Message("Oil or diesel"),
    "other": Message("Another fuel"),
}
HOUSEHOLDS = {"yes": Message("Yes"), "no": Message("No")}
_CHOICES = {
    "household": HOUSEHOLDS,
    "own": HOUSEHOLDS,
    "direction": DIRECTIONS,
    "state": STATES,
    "technology": TECHNOLOGIES,
}
Value = str | date | Message


def describe_value(key: str, text: str, currency: str) -> Value:
    """Return a valid field's text for readers: a translated choice, a date, or with its unit."""
    if not text:
        return ""
    if key == "vat":
        (_, first), *later = (split_statuses(text) or {date.min: text}).items()
        steps = (
            Message("{status} from {day}", status=VAT_STATUSES.get(status, status), day=day)
            for day, status in later
        )
        return join_messages("; ", VAT_STATUSES.get(first, first), *steps)
    if key in _CHOICES:
        return _CHOICES[key].get(text, text)
    if key in {"from", "to", "signed", "last_used"}:
        return date.fromisoformat(text)
    if key == "iban":
        return " ".join(text[start : start + 4] for start in range(0, len(text), 4))
    prices = ("price", "buy_below", "sell_above", "buy_quote", "sell_quote")
    units = dict.fromkeys(prices, get_price_unit(currency))
    units |= {"percent": "%", "share": "%", "plant": "kW", "battery": "kW", "co2": "g/kWh"}
    if key in units:
        return Message("{number} {unit}", number=Decimal(text), unit=units[key])
    return text
