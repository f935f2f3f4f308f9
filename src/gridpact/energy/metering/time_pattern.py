"""Times in a notation that a format profile states as a pattern, such as `%d.%m.%Y * %H:%M`."""

import re
from typing import TYPE_CHECKING

from gridpact.core.errors import shown

if TYPE_CHECKING:
    import polars as pl

_NUMBERS = {"y": "year", "m": "month", "d": "day", "H": "hour", "I": "hour"}
_NUMBERS |= {"M": "minute", "S": "second"}
_FIELDS = {
    **{code: (name, "[0-9]{1,2}") for code, name in _NUMBERS.items()},
    "Y": ("year", "[0-9]{4}"),
    "j": ("ordinal", "[0-9]{1,3}"),
    **dict.fromkeys("bB", ("month", r"\pL+")),
    **dict.fromkeys("aA", ("weekday", r"\pL+")),
    "p": ("meridiem", r"[ap]\.?\s?(?:m\.?)?|vorm\.|nachm\.|上午|下午|午前|午後|오전|오후"),
    "f": ("fraction", "[0-9]+"),
    "z": ("offset", "Z|[+-][0-9]{2}(?::?[0-9]{2})?"),
}
"""The name and the regular expression of each field, by the letter after its `%`."""
_AFTERNOON = "(?i)^[pn]|下|後|후"
_MONTHS = (
    "j[aä]n|ene|gen f[eé][bv] m[aä]a?r|mr[zt] a[pbv]r ma[gijy]|mei jui?n|giu jui?l|lug a[gou] "
    "se[pt] o[cktu]t nov d[eéi][csz]"
)
"""The first letters of the months in English and other languages of western Europe."""


def compile_pattern(pattern: str, *, is_end: bool = False) -> str:
    """Return a regular expression with a named group for each field of a pattern.

    Raises:
        ValueError: the pattern has an unknown field, or does not give a date.
    """
    parts, names, follows_field = [], set(), False
    for item in re.findall(r"%-?.?|\s+|.", pattern.strip()):
        if item[0] != "%":
            parts.append(".*?" if item == "*" else r"\s+" if item.isspace() else re.escape(item))
        elif item[-1] not in _FIELDS:
            raise ValueError(f"{shown(item)} is not a field; allowed: %{', %'.join(_FIELDS)}")
        else:
            name, text = _FIELDS[item[-1]]
            if follows_field and item[-1] in _NUMBERS:
                text = "[0-9]{2}"  # 100 is 1:00 under %H%M, and not 10:0.
            if name in names and is_end:
                raise ValueError('a range is read by its start; write time.label = "start"')
            parts.append(f"(?:{text})" if name in names else f"(?P<{name}>{text})")
            names.add(name)
        follows_field = item[0] == "%"
    if not (names >= {"year", "month", "day"} or names >= {"year", "ordinal"}):
        example = "'%d.%m.%Y %H:%M'"
        raise ValueError(f"{shown(pattern)} gives no date; write its fields, as in {example}")
    if re.search("%-?I", pattern) and "meridiem" not in names:
        raise ValueError("%I has only 12 hours; add %p for a.m. and p.m., or write %H")
    return f"(?i)^{''.join(parts)}$"


def rewrite_times(texts: pl.Series, pattern: str) -> pl.Series:
    """Return each text as an ISO date or time, or as null if it does not fit the pattern."""
    import polars as pl

    fields = texts.str.extract_groups(compile_pattern(pattern)).struct.unnest()

    def read(name: str) -> pl.Expr:
        return pl.col(name).cast(pl.Int32, strict=False) if name in fields else pl.lit(0)

    def pad(number: pl.Expr) -> pl.Expr:
        return number.cast(pl.String).str.zfill(2)

    year = pl.when(read("year") < 100).then(read("year") + 2000).otherwise(read("year"))
    if "day" in fields:
        month = read("month")
        if re.search("%[bB]", pattern):
            for number, name in enumerate(_MONTHS.split(), start=1):
                is_named = pl.col("month").str.contains(f"(?i)^(?:{name})")
                month = pl.when(is_named).then(number).otherwise(month)
        time = pl.format("{}-{}-{}", year, pad(month), pad(read("day")))
    else:
        day = pl.date(year, 1, 1) + pl.duration(days=read("ordinal") - 1)
        time = pl.when(day.dt.year() == year).then(day.cast(pl.String))
    if "hour" in fields:
        hour = read("hour")
        if "meridiem" in fields:
            is_afternoon = pl.col("meridiem").str.contains(_AFTERNOON)
            hour = pl.when(hour <= 12).then(hour % 12 + 12 * is_afternoon.cast(pl.Int32))
        time = pl.format("{} {}:{}:{}", time, pad(hour), pad(read("minute")), pad(read("second")))
    if "offset" in fields:
        time += pl.col("offset").str.to_uppercase().str.replace("^(.[0-9]{2})$", "${1}:00")
    return fields.select(time).to_series()
