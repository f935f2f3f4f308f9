"""Words in the names of columns and files: direction, unit, tariff, quality and owner."""

import re
from functools import cache, cached_property, lru_cache
from typing import Literal
from unicodedata import normalize

from gridpact.energy.metering.profile import Role

Unit = Literal["wh", "kwh", "mwh", "w", "kw", "mw"]
UNIT_NAMES = {"wh": "Wh", "kwh": "kWh", "mwh": "MWh", "w": "W", "kw": "kW", "mw": "MW"}
Quality = Literal["measured", "substitute", "provisional", "missing"]
_HUMP = re.compile(r"(?<=[a-z]{2})(?=[A-Z][a-z])")

_BREAK = r"(?:[-\u00ad\u2010]\s*|\r?\n)?"
_LONG_WORDS = (
    "einspeisung einspeise rückspeisung lieferung überschuss erzeugung verbrauch bezug leistung "
    "zählpunkt zählerstand bezeichnung nummer consumption generation production import export"
)
_BROKEN_WORD = re.compile("|".join(map(_BREAK.join, _LONG_WORDS.split())), re.IGNORECASE)


class Words:
    """A set of words, given as a regular expression that ignores case and underscores.

    Args:
        camel_case: whether `in` finds the words of a name such as `GasCosts`.
    """

    def __init__(self, pattern: str, *, camel_case: bool = False) -> None:
        self._pattern = pattern
        # Compiling all patterns at import would slow down every command that reads a table.
        compile_words = cache(lambda: re.compile(pattern, re.IGNORECASE))

        def occurs_in(text: str) -> bool:
            words = compile_words()
            text = separate_words(text)
            return bool(words.search(text) or (camel_case and words.search(_HUMP.sub(" ", text))))

        # The daily files of a month ask about the same column names again and again.
        self._occurs_in = lru_cache(maxsize=4096)(occurs_in)

    @cached_property
    def _whole_words(self) -> re.Pattern[str]:
        return re.compile(rf"\w*(?:{self._pattern})\w*", re.IGNORECASE)

    def __contains__(self, text: str) -> bool:
        return self._occurs_in(text)

    def find(self, text: str) -> tuple[str, ...]:
        """Return every word that contains a match, in lower case."""
        return tuple(self._whole_words.findall(separate_words(text).casefold()))

    def remove(self, text: str) -> str:
        """Remove every word that contains a match."""
        # The search is much faster than the substitution, which backtracks within each word.
        return (
            self._whole_words.sub(" ", separate_words(text))
            if text in self
            else separate_words(text)
        )


@lru_cache(maxsize=4096)
def separate_words(text: str) -> str:
    """Put spaces between a name's words, and join keywords such as "Ein-speisung"."""
    text = _BROKEN_WORD.sub(lambda word: re.sub(_BREAK, "", word[0]), normalize("NFC", text))
    return re.sub(r"_|(?<=\w\w)-\s*\n|\r?\n", " ", text)


EXPORT = Words(
    r"export|ein(?:ge)?speis|r(?:ü|ue)ck(?:speis|liefer)|feed.?in|\bfed\b|surplus|excedent|vertid"
    r"|inje[ckç]t?|inyec|(?:ü|ue)berschuss|return|teruglever|immission|immess|to.?grid|inmat|oddan"
    r"|võrku|\brev(?:erse)?(?= (?:k?wh|energy|active))"
    r"|\b2\.(?:8|9|29)\.\d+|\ba-(?!\w)|(?<!\w)-a\b"
)
IMPORT = Words(
    r"import|bezug|bezogen|soutir|from.?grid|entnahme|entnommen|afname|offtake|preliev|prelev"
    r"|purchased|võrgust|\b(?:fwd|forward)(?= (?:k?wh|energy|active))"
    r"|\btaken\b|\blevering|uttag|pobran|pobór|\b1\.(?:8|9|29)\.\d+|\ba\+(?!\w)|(?<!\w)\+a\b"
)
TWO_SIDED = Words(r"lieferung|geliefert|abgabe|delivered|received")
"""Words whose direction is ambiguous: a DSO "delivers" what a household imports."""
DATA_EXPORT = Words(r"export")
"""The word "export", which in a file's name or title usually means a download of data."""
CONSUMPTION = Words(
    r"verbrauch|consum|consom|\bconso\b|\bload|demand|verbruik|f[oö]rbru[gk]|kulutus|zużyci"
    r"|(?<!production)(?<!production )usage|tarbi(?:tud|mine)"
)
PRODUCTION = Words(r"erzeug|produ|\bprod\b|opwek|tuotanto")
"""Words for production. DSOs cannot see behind the meter, and so use them for the export."""
GENERATION = Words(r"pv|solar|photovol|gener(?!al)|plant|roof")
NET = Words(r"\bnet(?:to)?\b|saldo|\bgrid\b|balance")
TARIFF = Words(
    r"\b(?:[ht]t|nt|lt|h[pc]|t[1-4]|day|night|tag|dag|nacht|jour|nuit|low|high|laag|hoog|normaal"
    r"|normal|dal|piek|(?:(?:super.?)?off.?|on.?|mid.?)?peak|tari\w* ?\d|[12]\.8\.[1-9]"
    r"|(?:l|phase ?)[123])\b"
    r"|(?:hoch|nieder|einheits)tarif|(?:heures? )?(?:pleines?|creuses?)\b",
    camel_case=True,
)
"""Words for tariffs and phases, whose registers add up to the meter's energy."""
TOTAL = Words(r"total|gesamt|\bsumme?\b|\bsom\b|totaal|\bsuma\b")
SHARE = Words(
    r"restnetzbezug|restbezug|restverbrauch|eigendeckung|rest(?:ü|ue)berschuss|gemeinschafts(?:ü|ue)berschuss"
)
"""Words for a column that is a part of another column, and so never exceeds it."""
DERIVED = Words(
    r"autoconsum|self.?consum|eigenverbrauch|direkt ?verbrauch|\banteil\b|teilnahmefaktor"
)
"""Words for energy that is computed from the metered energy, and may exceed it."""
REGISTER = Words(
    r"z(?:ä|ae)hlerst|meterstand|register|\bindex\b|cumul|kumul|reading|\bstand\b", camel_case=True
)
ENERGY = Words(
    r"energ|verbrauch|consum|consom|\bconso\b|usage|verbruik|f[oö]rbru[gk]|kulutus|volume|menge"
    r"|arbeit|bezug|einspeis|erzeug|levering|afname|injectie|import|export|produ"
)
POWER = Words(r"leistung|power|puissance|potencia|potência|potenza|vermogen|\beffekt\b")
OTHER_QUANTITY = Words(
    r"\btemp(?:\b|erat)|temperatur|°|preis|price|\bprix|precio|prijs|\bpris\b|\bcost[es]?\b|kosten"
    r"|\bcoût|betrag|\b(?:eur|euro|chf|gbp|[sdn]ek|ct|cents?|pence)\b|[€£$%]"
    r"|(?:/|\bper) ?kwh|\bvolt(?:s?\b|age)"
    r"|spannung|\bamp(?:s?\b|ere)|\bk?va(?:rh?|h)?\b|blind|rea[ck]ti[vf]"
    r"|(?<!wh )[\[(](?:v|a|hz|m3|m³)[\])]"  # In "Energy Wh (A)", the A is a phase.
    r"|réacti|indu[ck]ti|[ck]apa[cz]it|\b[3-8]\.(?:8|9|29)\.\d|(?<!\w)[qr][+-](?!\w)|co2|\bgas\b"
    r"|\bm3\b|m³|\bsoc\b|cos ?phi|frequen|forecast|prognose|post.?code|\bplz\b|\bmaxim|spitze"
    r"|\b(?:max|min)\b\W*(?:k?w\b|power|leistung|demand|$)(?<=.{5})|interval|\bdauer|duration"
    r"|w ?/ ?m[²2]|\bm/s\b|km/h|\bhpa\b|\bdegrees\b|strahlung|radiation|irradian|humidity|rainfall"
    r"|wind ?(?:speed|dir|bearing)|pressure|dew ?point|precip|cloud ?cover|(?:lat|long)itude"
    r"|^(?:g[bdr]?\([ihn]\)|h sun|t2m|ws10m|[gd]hi|dni|(?:is )?(?:weekend|holiday)|day ?of ?\w+)$"
    r"|^(?:hora|hour|stunde|year|jahr|month|monat|week|woche|weekday|minutes?)$",
    camel_case=True,
)
"""Words for quantities other than active electrical energy."""
METERING_POINT = Words(
    r"z(?:ä|ae)hlpunkt|metering.?point|me(?:ss|et)punk?t|messlokation|marktlokation|m[åä][lt]\w*punkt"
    r"|\b(?:ean|cups|mpan|mprn|prm|pdl|pod|cpe|nmi|malo|gsrn|zp|icp|esi ?id)\b"
)
IDENTIFIER = Words(
    r"n(?:ummer|umber|úmero|uméro)|serial|kunde|customer|account|konto|vertrag"
    r"|\b(?:id|nr|no)\b(?!\.? \d)"  # The column "Meter no. 2" holds that meter's values.
    r"|^(?:anlage|meter|z(?:ä|ae)hler|name|member|mitglied|household|home|haushalt)$"
)
HOME = r"(?:house(?:hold)?|home|building|dwelling|apartment|apt|flat|haus(?:halt)?|user|site)"
HOME_ID = Words(rf"^(?:{HOME}|data|meter|device) ?id$|^{HOME}$")
WHOLE_HOME = Words(r"aggregate|\bmains?\b|whole|\bglobal active|^use\b|^p$", camel_case=True)
APPLIANCE = Words(
    r"appliance|sub.?meter|circuit|fridge|refrigerator|freezer|washer|washing|dryer|microwave"
    r"|kettle|furnace|kitchen|\b(?:oven|stove|lights|lighting|tv|hvac|plugs?|sockets?)\d*\b"
    r"|kühlschrank|waschmaschine|geschirrspüler|trockner"
)
STATUS = Words(
    r"status|\bflag|qualit|kwalit|kvalit|calidad|laatu|valid|obtenci|\bestado|^mm\b|ersatzwert"
    r"|estimated|geschätzt|g(?:ü|ue)te\b"
)
ESTIMATED = Words(r"ersatzwert|estimated|geschätzt")
_FILLER = Words(
    r"energ|énerg|gemessen|measured|value|valeur|valor|waarde|\bwert|messwert|volume|menge|meter"
    r"|z(?:ä|ae)hler|\b[km]?wh?\b|\bkwhs\b|a[ck]tiv|wirk|\bgrid\b|\bnetz?\b|\bfrom\b|\bto\b|\bin\b|\blt\b"
    r"|\bk wh\b|electricity|strom|\bmessung\b|gemeinschaft|lastprofil|lastgang"
    r"|\b(?:ins|vom|usage)\b|\b(?:einheit|unit)(?=\W+[km]?wh?\b)"
    r"|\b(?:hourly|daily|stündlich|täglich)\b|\btari(?:ff?|ef)\b|\bcolumn \d+|\b\d-\d:"
    r"|wolumen|elektryczn|\b(?:z|do) sieci|\b(?:przed|po) z?bilansowani|godzinow"
)
_NOT_OWNER = (
    *(SHARE, DERIVED, EXPORT, IMPORT, TWO_SIDED, GENERATION, PRODUCTION, CONSUMPTION),
    *(REGISTER, POWER, TOTAL, TARIFF, _FILLER),
)
_OBIS_PREFIX = re.compile(r"\b\d-\d:|\bP\.01\b|\bG\.0\d\b| \(\d+\)$")
"""Parts of OBIS codes, and the number that tells columns of the same name apart."""
_DATE = re.compile(r"\b\d\d\.\d\d\.\d{4}\b(?: \d\d:\d\d)?")
"""A date in a column's name, which is the exported period and changes with each file."""
_UNITS: dict[Unit, str] = {
    "kwh": r"(?i)(?<![a-z])k ?whs?(?![a-z])|(?-i:[a-z]Kwh|[a-z]KWh|[a-z]kWh)",
    "mwh": r"(?<![A-Za-z])(?:M[Ww][Hh]|mwh)(?![A-Za-z])",
    "wh": r"(?i)(?<![a-z])(?<!\bk )wh(?![a-z])",
    "kw": r"(?i)(?<![a-z])kw(?![a-z])",
    "w": r"(?i)[\[(]w[\])]|(?:^|[_0-9]|in )w$",
}
_QUALITIES: dict[Quality, str] = {
    "measured": "|0|l1|ok|a|r|w|val|valid|validated|read|real|réelle|actual|measured|gemessen"
    "|gültig|wahrer wert|gevalideerd|uitgelezen|målt|uppmätt|mitattu|reale",
    "substitute": "l2|e|est|estimated|substituted|substitute|ersatzwert|geschätzt|geschat|estimada"
    "|estimado|estimée|stimato|estimeret|interpoliert|interpolated",
    "provisional": "l3|provisional|vorläufig|vorläufiger wert|voorlopig|provisoire",
    "missing": "missing|fehlt|fehlend|kein wert|no data|geen gegevens",
}
_QUALITY_OF = {code: quality for quality, codes in _QUALITIES.items() for code in codes.split("|")}
NO_VALUE = frozenset({"", "nan", "na", "n/a", "#n/a", "#nv", "null", "none", "-", "--", "?"})
"""Placeholders for a missing reading, in lower case."""
ID_LENGTH_MAX = 42
_TRANSLITERATION = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d"}
)


@lru_cache(maxsize=4096)
def role_in(name: str) -> Role | None:
    """Return the role, such as import or generation, that a column or file name states, or None.

    >>> [str(role_in(name)) for name in ("1-0:2.8.0", "A+ [kWh]", "pv_ada", "Production", "kWh")]
    ['export', 'import', 'generation', 'export', 'None']
    """
    for words, role in (
        (EXPORT, Role.EXPORT),
        (IMPORT, Role.IMPORT),
        (GENERATION, Role.GENERATION),
        (CONSUMPTION, Role.LOAD),
        (PRODUCTION, Role.EXPORT),
    ):
        if name in words:
            return role
    return None


@lru_cache(maxsize=4096)
def owner_in(name: str) -> str:
    """Return the words of a name that do not describe the measurement, and so name its owner.

    >>> owner_in("Huber Bezug (kWh)"), owner_in("maier_conso"), owner_in("electricity_returned_low")
    ('Huber', 'maier', '')
    >>> owner_in("Huber Import (K Wh)")
    'Huber'
    """
    if _HUMP.search(name) and not owner_in(_HUMP.sub(" ", name)):
        return ""
    name = _OBIS_PREFIX.sub(" ", _DATE.sub(" ", name))
    for words in _NOT_OWNER:
        name = words.remove(name)
    return re.sub(r"[^\w-]+", " ", name).strip(" -")


def units_in(*texts: str) -> set[Unit]:
    """Return the units that the texts mention."""
    return {unit for text in texts for unit in _find_units(text)}


@lru_cache(maxsize=4096)
def _find_units(text: str) -> tuple[Unit, ...]:
    return tuple(unit for unit, pattern in _UNITS.items() if re.search(pattern, text.strip()))


def quality_of(code: str) -> Quality | None:
    """Return the meaning of a common quality code, or None."""
    return _QUALITY_OF.get(code.strip().casefold())


def id_of(name: str) -> str:
    """Convert a name to a participant id of the ledger.

    >>> id_of("Müller, Top 3"), id_of("Łukasz"), id_of("17"), id_of("")
    ('mueller-top-3', 'lukasz', 'home-17', 'home')
    """
    spelt = normalize("NFC", name).casefold().translate(_TRANSLITERATION)
    ascii_name = normalize("NFKD", spelt).encode("ascii", "ignore").decode()
    slug = re.sub(r"[^a-z0-9]+", "-", ascii_name).strip("-")
    if len(slug) > ID_LENGTH_MAX:  # Metering point numbers differ at the end, so keep it.
        slug = f"{slug[: ID_LENGTH_MAX // 2].strip('-')}-{slug[-ID_LENGTH_MAX // 3 :].strip('-')}"
    return f"home-{slug}" if slug.isdecimal() and len(slug) < 5 else slug or "home"
