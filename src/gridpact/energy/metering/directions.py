"""Words in names of columns and files: which way energy went, and whose it was."""

from __future__ import annotations

import re
from functools import lru_cache

_EXPORT = re.compile(
    r"export|ein(?:ge)?speis|rückspeis|abgabe|lieferung|feed.?in|\bfed\b|surplus|excedent|vertid"
    r"|inject|überschuss|return|teruglever|immission|immess|(?:\d-\d:)?\b2\.(?:8|29)\.\d+"
    r"|\ba-(?!\w)",
    re.IGNORECASE,
)
_IMPORT = re.compile(
    r"import|bezug|bezogen|soutir|from.?grid|entnahme|entnommen|afname|preliev|prelev|\btaken\b"
    r"|(?:\d-\d:)?\b1\.(?:8|29)\.\d+|\ba\+(?!\w)",
    re.IGNORECASE,
)
_CONSUMED = re.compile(r"verbrauch|consum|consom|\bconso\b|\bload|usage|demand", re.IGNORECASE)
_PRODUCED = re.compile(r"erzeug|produ|\bprod\b", re.IGNORECASE)
"""What a connection gave, as operators call it who see no panels."""
_PANELS = re.compile(r"pv|solar|photovol|gener|plant|roof", re.IGNORECASE)
_OTHER = re.compile(
    r"load|verbrauch|consum|conso\b|consom|energy|energ[ií]|gemessen|value|valeur|meter|zähler"
    r"|\bt[12]\b|\b[hn]t\b|\bk?wh?\b|active|wirk|total|\bgrid\b|\bnetz\b|\bfrom\b|\bto\b|\bin\b"
    r"|\blt\b|electricity|strom|\bmessung\b|gesamt|gemeinschaft",
    re.IGNORECASE,
)
"""What is no part of a home's name."""
_TARIFF = re.compile(
    r"\b([ht]t|nt|h[pc]|t[12]|day|night|tag|dag|nacht|jour|nuit"
    r"|low|high|laag|hoog|dal|piek|(off.?)?peak"
    r"|tari\w* ?\d|[12]\.8\.[1-9])\b",
    re.IGNORECASE,
)
"""What tells the registers of one meter apart, which are added up."""
_PART = re.compile(
    r"autoconsum|self.?consum|eigenverbrauch|eigendeckung|^anteil|\banteil gemeinsch"
    r"|gemeinschaftsüberschuss|restüberschuss|teilnahmefaktor|^total .*\[kwh\]",
    re.IGNORECASE,
)
"""Energy that other columns of the same file count already."""


@lru_cache(maxsize=4096)
def role_in(name: str) -> str:
    """Tell which key of [[participant]] a name means; empty when it says no direction.

    >>> [role_in(name) for name in ("1-0:2.8.0 kWh", "A+ [kWh]", "pv_ada", "Production", "kWh")]
    ['export', 'import', 'pv', 'export', '']
    """
    words = name.replace("_", " ")
    if _EXPORT.search(words):
        return "export"
    if _IMPORT.search(words):
        return "import"
    if _PANELS.search(words):
        return "pv"
    if _CONSUMED.search(words):
        return "load"
    return "export" if _PRODUCED.search(words) else ""


def is_produced(name: str) -> bool:
    """Tell whether a name can mean what a plant generated as well as what a connection gave."""
    words = name.replace("_", " ")
    return not _EXPORT.search(words) and _PRODUCED.search(words) is not None


@lru_cache(maxsize=4096)  # each column of a table is compared with all others
def home_in(name: str) -> str:
    """Return what of a name tells whose it is; empty when it only says what is measured.

    >>> home_in("Huber Bezug (kWh)"), home_in("maier_conso"), home_in("electricity_returned_low")
    ('Huber', 'maier', '')
    """
    words = name.replace("_", " ")
    for pattern in (_PART, _EXPORT, _IMPORT, _PANELS, _PRODUCED, _OTHER):
        words = re.sub(rf"\w*(?:{pattern.pattern})\w*", " ", words, flags=re.IGNORECASE)
    words = _TARIFF.sub(" ", words)
    return re.sub(r"[^\w-]+", " ", words).strip(" -")


def is_tariff(name: str) -> bool:
    """Tell whether a column is one of several registers of a meter, such as day and night."""
    return _TARIFF.search(name.replace("_", " ")) is not None


def is_part(name: str) -> bool:
    """Tell whether other columns hold the energy of this one too, such as own consumption."""
    return _PART.search(name.replace("_", " ")) is not None
