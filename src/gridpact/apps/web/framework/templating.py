"""The Jinja2 environment of one language, with its translation and formatting functions."""

from datetime import date
from functools import cache, partial
from typing import Any

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup, escape

from gridpact.apps.web.assets import THEME_COLOUR, asset_address
from gridpact.apps.web.framework.tables import label_cells
from gridpact.apps.web.reasons import reason
from gridpact.apps.web.words import LANGUAGES, Words
from gridpact.community.findings import name_answers
from gridpact.core.errors import Problem
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import (
    DayRange,
    Energy,
    Message,
    Money,
    Translator,
    select_browser_variant,
)
from gridpact.core.units import MICRO_PER_CENT, WH_PER_KWH
from gridpact.core.version import __version__

MACROS = ("ui", "forms", "charts")
"""Files in `templates/components`, whose macros every template can call under the file's name."""


@cache
def build_environment(words: Words) -> Environment:
    """Create the environment for one language, country and currency."""
    translator = words.translator
    environment = Environment(
        loader=PackageLoader("gridpact.apps.web"),
        autoescape=True,
        undefined=StrictUndefined,
        finalize=partial(_finalize, words),
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
    )
    environment.filters |= {
        "kwh": lambda wh, digits=1: translator.format_fraction(wh, WH_PER_KWH, digits),
        "price": lambda micro, digits=1: translator.format_fraction(micro, MICRO_PER_CENT, digits),
        "money": lambda nano: translator.format_money(nano, words.currency),
        "cents": translator.format_cents,
        "number": translator.format_number,
        "percent": lambda part, whole, digits=0: (
            translator.format_percent(part, whole, digits) if whole > 0 else "\N{EN DASH}"
        ),
        "date": translator.format_date,
        "month": translator.format_month,
        "time": translator.format_time,
        "answers": name_answers,
        "label_cells": label_cells,
        "reason": partial(reason, words),
    }
    environment.globals |= {
        "_": partial(_translate, translator),
        "translator": translator,
        "languages": LANGUAGES,
        "asset": asset_address,
        "gridpact_version": __version__,
        "theme_colour": THEME_COLOUR,
        "price_unit": get_price_unit(words.currency),
    }
    for name in MACROS:
        environment.globals[name] = environment.get_template(f"components/{name}.html").module
    return environment


def _finalize(words: Words, value: Any) -> Any:
    """Translate or format a value that a template prints without a filter."""
    if isinstance(value, Problem):
        return reason(words, value)
    if isinstance(value, Message):
        return words.translator.render(select_browser_variant(value))
    if isinstance(value, Money | Energy | DayRange | date):
        return words.translator.render(value)
    return value


def _translate(translator: Translator, /, *texts: str, **parameters: Any) -> str:
    """Translate a template's text, in which only parameters that are markup stay unescaped."""
    markup = {name: value for name, value in parameters.items() if hasattr(value, "__html__")}
    placeholders = {name: f"\0{name}\0" for name in markup}
    translate = translator.gettext  # The texts are extracted from the templates, not from here.
    text = translate(*texts, **parameters | placeholders)
    if not markup:
        return text
    text = escape(text)
    for name, value in markup.items():
        text = text.replace(placeholders[name], Markup(value))  # noqa: S704 - it has __html__
    return text
