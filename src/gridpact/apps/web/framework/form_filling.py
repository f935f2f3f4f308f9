"""Entering submitted values into the form of a rendered page."""

import re
from collections.abc import Mapping, Sequence
from urllib.parse import unquote, urlsplit

from lxml import html
from lxml.html import FormElement, HtmlElement

_NOT_TYPED = re.compile(r"|on|[0-9a-f]{16,}")
"""Empty fields, ticks and digests, which nobody wants to copy."""
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]")
"""Characters that lxml rejects. Text pasted from a word processor can have them."""
# A field may stand outside of its form.
_FIELDS = (
    "(.//*[not(@form)] | //*[@form = $id])[@name and not(@disabled)]"
    "[self::input or self::textarea or self::select or self::button]"
)
_BUTTONS = "(.//*[not(@form)] | //*[@form = $id])[not(@formmethod = 'get')]/@formaction"
Values = Mapping[str, Sequence[str]]


def fill_form(page: str, path: str, action: str, values: Values) -> tuple[str, list[str]]:
    """Fill the form that posts to `action`, on the page at `path`.

    Hidden fields name the record and the version that a form was shown for. If they have changed,
    nothing is filled, or the old text would overwrite what somebody else has saved since.

    Returns:
        The page, and the texts for which it has no field.
    """
    document = html.document_fromstring(page)
    placed: set[str] = set()
    unchanged = []
    for form in document.forms:
        if action not in _list_actions(form, path):
            continue
        fields = form.xpath(_FIELDS, id=form.get("id", ""))
        hidden: dict[str, list[str]] = {}
        for field in fields:
            if field.get("type") == "hidden":
                hidden.setdefault(field.name, []).append(field.get("value", ""))
        placed |= hidden.keys()
        if all(list(values.get(name, ())) == own for name, own in hidden.items()):
            unchanged.append(fields)
    if unchanged:
        # Several forms of a page may post to the same path.
        fields = max(unchanged, key=lambda own: len(_list_names(own) & values.keys()))
        placed |= _list_names(fields)
        _fill_fields(fields, values)
        page = html.tostring(document.getroottree(), encoding="unicode")
    rest = (text for name, own in values.items() if name not in placed for text in own)
    return page, [text for text in rest if not _NOT_TYPED.fullmatch(text)]


def _list_names(fields: Sequence[HtmlElement]) -> set[str]:
    return {field.get("name") for field in fields}


def _list_actions(form: FormElement, path: str) -> set[str]:
    addresses = form.xpath(_BUTTONS, id=form.get("id", ""))
    if form.method == "POST":
        addresses.append(form.get("action", ""))
    return {unquote(urlsplit(address).path) or path for address in addresses}


def _fill_fields(fields: Sequence[HtmlElement], values: Values) -> None:
    texts = {
        name: (_CONTROL_CHARACTER.sub(" ", text) for text in sent) for name, sent in values.items()
    }
    for field in fields:
        if field.tag == "button" or field.get("type") in {"hidden", "password", "file"}:
            continue
        before = field.value
        if field.get("type") in {"checkbox", "radio"}:
            field.checked = field.get("value", "on") in values.get(field.name, ())
        elif (text := next(texts.get(field.name, iter(())), None)) is None:
            continue
        elif field.tag == "textarea":
            field.value = "\n" + text.replace("\r\n", "\n")  # Browsers drop the first line break.
        elif field.tag == "input" or text in field.value_options:
            field.value = text
        if (field.value or "").strip() != (before or "").strip():
            for disclosure in field.iterancestors("details"):  # Nobody should send a value unseen.
                disclosure.set("open", "")
