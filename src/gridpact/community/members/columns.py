"""Find the columns of a member table by their names, in German or English."""

import re
from typing import TYPE_CHECKING, Literal, NamedTuple

from gridpact.community.members.cells import parse_business_role, parse_directions
from gridpact.energy.metering.detection.vocabulary import role_in, separate_words

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.members.cells import Directions
    from gridpact.energy.tables.table import Table

COLUMNS = {
    "id": (("mitgliedsnummer", "mitgliedsnr", "mit nr", "nr"), ("member number",)),
    "point": (
        (
            *("zählpunkt", "zählpunktnummer", "zählpunktbezeichnung"),
            *("messpunkt", "messpunktnummer", "messpunktbezeichnung", "zähler", "zp"),
        ),
        ("metering point", "meteringpointid", "meter"),
    ),
    "name": (("mitglied", "teilnehmer", "firma", "name"), ("name", "member")),
    "first": (("vorname", "name 1"), ("first name",)),
    "last": (("nachname", "familienname", "name 2"), ("last name", "surname")),
    "direction": (("energierichtung", "bezugsrichtung", "richtung"), ("direction",)),
    "from": (("aktiviert", "von", "ab", "beitritt", "aktiv ab", "registriert seit"), ("from",)),
    "state": (
        ("zählpunktstatus", "zp status", "status"),
        ("metering point state", "state", "status"),
    ),
    "to": (("deaktiviert", "bis", "austritt", "aktiv bis"), ("to", "until")),
    "percent": (
        ("teilnahmefaktor", "faktor", "teilnahme fkt", "zugeteilte menge", "teilnehmerfaktor"),
        ("participation", "factor"),
    ),
    "share": (("anteil", "verteilschlüssel"), ("share",)),
    "tariff": (("zp tarifname", "tarif", "tarifgruppe"), ("tariff",)),
    "group": (("mitgliedstarif", "beitragsgruppe"), ("fee group",)),
    "price": (("preis", "arbeitspreis", "energiepreis"), ("price",)),
    "street": (("straße", "strasse", "adresse", "anschrift"), ("street", "address")),
    "number": (("hausnummer", "hausnr"), ("house number",)),
    "postcode": (
        ("plz", "postleitzahl"),
        ("postcode", "zip", "post code", "postal code", "zip code"),
    ),
    "town": (("ort", "wohnort"), ("town", "city")),
    "country": (("land", "staat", "ländercode"), ("country", "country code")),
    "email": (("e mail", "email", "mail"), ("e mail", "email", "mail")),
    "iban": (("iban",), ("iban",)),
    "holder": (("kontoinhaber", "kontoinhaberin", "kontoinh"), ("account holder",)),
    "bic": (("bic",), ("bic",)),
    "debit": (("debittype", "einzugsart", "zahlungsart", "zahlungsweg"), ("debittype", "payment")),
    "mandate": (("mandat ref", "mandatref", "mandatsreferenz", "mandat"), ("mandate",)),
    "signed": (("mandat dat", "mandatdat", "mandatsdatum", "mandat vom"), ("mandate date",)),
    "last_used": (
        ("letzte lastschrift", "letzter einzug", "mandat zuletzt verwendet"),
        ("last direct debit", "last collection", "mandate last used"),
    ),
    "vat": (("ust status", "umsatzsteuer", "steuerstatus", "mwst status"), ("vat status", "vat")),
    "vat_id": (
        (
            *("mwst nr", "mwst nummer"),  # A Swiss UID alone does not show that a firm charges VAT.
            *("ust", "uid", "uid nummer", "ust idnr", "ust id", "umsatzsteuernr", "uid nr"),
        ),
        ("vat id", "vat number"),
    ),
    "role": (("businessrole", "teilnahme als"), ("businessrole", "business role")),
    "tax_number": (("steuernr", "steuernummer"), ("tax number",)),
    "own": (("gemeinschaftseigen",), ("community owned",)),
}
"""German and English names of each column; the first that the table has is used."""
_POINT_FIELDS = {"consumption point": (True, False), "generation point": (False, True)}
FIELDS = {
    **{
        english[0]: key
        for key, (_, english) in COLUMNS.items()
        if key not in {"email", "debit", "role", "group"}
    },
    "e-mail": "email",
    "payment": "debit",
    "fee": "group",
    "price ct/kWh": "price",
    "plant kW": "plant",
    "battery kW": "battery",
    "CO2 g/kWh": "co2",
    **{key: key for key in (*_POINT_FIELDS, "technology", "bus", "household")},
}
"""The fields to which a person can map a column, each with its key."""
IGNORE = "ignore"
KNOWN_COLUMNS = [
    name for key in ("point", "name", "first", "last") for name in sum(COLUMNS[key], ())
]
"""Column names that identify the header row."""
_KIND = re.compile(r"(art|typ|type|kind)\b")
"""Pattern of column names such as "Art", whose cells may say consumption or generation."""
_UNITS = re.compile(
    r"\(.*?\)|\[.*?\]|[\W_]|\b(in|per|prozent|percent|ct|cent|eur|chf|rp|rappen|kwh)\b"
)
"""Pattern of units and punctuation, which are ignored when column names are compared."""
_POINT = re.compile(
    r"z(?:ä|ae)hlpunkt(?:s?(?:nummer|bezeichnung|nr)|e|s)?|metering ?point(?:s|id)?"
    r"|\bpoint\b|\bzp\b"
)
_FILLER = re.compile(
    r"\b(?:für|der|den|die|des|for|of|the|nr|nummer|no|number|id|\d|zähler|meter)\b"
)
"""Filler words in the name of a column of metering points."""
_GERMAN = re.compile(r"z(?:ä|ae)hl|\bzp\b|bezug|verbrauch|entnahme|einspeis|erzeug|liefer")
_POINT_NUMBER = re.compile(r"[A-Z]{2}\d[\dA-Z]{20,}", re.IGNORECASE)


class TableColumns(NamedTuple):
    """Columns of a member table."""

    names: dict[str, str]
    """Column names by the keys of `COLUMNS`."""
    points: dict[str, Directions]
    """Columns such as "Zählpunkt Bezug", with metering points of one direction."""
    language: Literal["de", "en"]
    """Language of most column names."""


def columns_of(table: Table, fields: Mapping[str, str]) -> TableColumns:
    """Find the columns that a table has. The `fields` that a person chose by column come first."""
    header = [name for name in table.header if name not in fields]
    points = {
        name: directions for name in header if (directions := _find_point_directions(table, name))
    }
    plain = {column_key(name): name for name in reversed(header) if name not in points}
    names = {}
    german = sum(1 if _GERMAN.search(name.casefold()) else -1 for name in points)
    for key, (in_german, in_english) in COLUMNS.items():
        name = next(
            (alias for alias in (*in_german, *in_english) if column_key(alias) in plain), None
        )
        if name is not None:
            names[key] = plain[column_key(name)]
            german += (name in in_german) - (name in in_english)
    for name, field in fields.items():
        if field in _POINT_FIELDS:
            points[name] = _POINT_FIELDS[field]
        elif FIELDS.get(field) in COLUMNS:
            names[FIELDS[field]] = name
    if "first" in names and "last" not in names and "name" in names:
        names["last"] = names.pop("name")
    if "role" in names and None in map(parse_business_role, _sample_cells(table, names["role"])):
        del names["role"]  # "Teilnahme als" can also say "Verbraucher"
    if "direction" not in names:
        known = {*names.values(), *points}
        others = (name for name in header if name not in known)
        if direction := next((name for name in others if _has_directions(table, name)), ""):
            names["direction"] = direction
    if points and (point := names.pop("point", "")) and len(set(points.values())) == 1:
        takes, gives = next(iter(points.values()))
        points = {point: (gives, takes), **points}  # "Zählpunkt" beside "Zählpunkt Einspeisung"
    return TableColumns(names, points, "de" if german > 0 else "en")


def _find_point_directions(table: Table, name: str) -> Directions | None:
    """Return the direction of a column of metering points, or None for any other column."""
    text = re.sub(r"feed\W?in\b", "feedin", separate_words(name).casefold())
    if _KIND.search(text):
        return None
    words = re.findall(r"[^\W_]+", _FILLER.sub(" ", _POINT.sub(" ", text)))
    directions = set(map(parse_directions, words))
    if directions not in ({(True, False)}, {(False, True)}):
        return None
    if not _POINT.search(text):  # "Bezug" can be an amount too
        cells = {re.sub(r"[\W_]", "", cell) for cell in _sample_cells(table, name)}
        if not cells or not all(map(_POINT_NUMBER.fullmatch, cells)):
            return None
    return directions.pop()


def _has_directions(table: Table, name: str) -> bool:
    """Check whether a column such as "Art" or "Bezug/Einspeisung" holds directions."""
    if not (_KIND.search(plain_name(name)) or role_in(name)):
        return False
    cells = _sample_cells(table, name)
    return bool(cells) and all(map(parse_directions, cells))


def _sample_cells(table: Table, name: str) -> set[str]:
    """Return a column's distinct values in the first rows."""
    place = table.header.index(name)
    return {row[place].strip() for row in table.sample if len(row) > place} - {""}


def column_key(name: str) -> str:
    """Return a key that is equal for "Teilnahme-faktor" and "Teilnahmefaktor", "seit" and "ab"."""
    return re.sub(r"\bseit\b", "ab", plain_name(name)).replace(" ", "")


def plain_name(name: str) -> str:
    """Reduce a column's name to its words, without case, units and marks."""
    return " ".join(_UNITS.sub(" ", name.casefold().replace("_", " ")).split())
