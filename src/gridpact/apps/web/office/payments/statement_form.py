"""The upload form for bank statements, with answers to questions about an ambiguous file."""

from __future__ import annotations

from collections.abc import Mapping

from gridpact.apps.web.layout import field
from gridpact.apps.web.office.components import file_form
from gridpact.apps.web.words import Words
from gridpact.community.banking.readers.options import CHOICES
from gridpact.core.text.markup import Html, tag
from gridpact.core.text.translation import Message

_LABELS = {
    "direction": Message("Amounts without a sign"),
    "debit_mark": Message("Word that marks outgoing payments"),
    "date_order": Message("Order of dates"),
    "decimal_mark": Message("Decimal mark"),
    "fees": Message("Fee column"),
    "account": Message("Another account of the community"),
}
_VALUES = {
    "in": Message("money in"),
    "out": Message("money out"),
    "dmy": Message("day, month, year"),
    "mdy": Message("month, day, year"),
    "ymd": Message("year, month, day"),
    "comma": Message("comma"),
    "point": Message("point", context="decimal mark"),
    "included": Message("included in the amount"),
    "separate": Message("in addition to the amount"),
}


def statement_form(words: Words, action: str) -> Html:
    """Return the form. Its labels repeat the options that the readers' questions name."""
    summary = tag("summary", words.translator.gettext("Answer a question about a file"))
    answers = tag("details", summary, *(_answer_field(words, name) for name in _LABELS))
    label, button = words("office.payments.statement"), words("office.payments.book_all")
    return file_form(label, action, button, answers)


def read_answers(form: Mapping[str, object]) -> dict[str, str]:
    """Return the submitted answers as options of `read_statements`."""
    return {name: text for name in _LABELS if (text := str(form.get(name, "")).strip())}


def _answer_field(words: Words, name: str) -> Html:
    render = words.translator.render
    label = f"{render(_LABELS[name])} (--{name.replace('_', '-')})"
    if name not in CHOICES:
        return field(label, name)
    options = (
        tag("option", f"{render(_VALUES[value])} ({value})", value=value) for value in CHOICES[name]
    )
    blank = tag("option", words.translator.gettext("as the file shows"), value="")
    return tag("label", tag("span", label), tag("select", blank, *options, name_=name))
