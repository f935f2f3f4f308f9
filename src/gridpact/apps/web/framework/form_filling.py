"""Entering submitted values into the form of a rendered page."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from html import escape, unescape
from urllib.parse import unquote, urlsplit

# Templates quote every attribute and escape users' text, so no value has a quote or a tag.
_TAG = re.compile(
    r"<(?P<name>/?form|/?details|input|button)\b(?P<attributes>[^>]*)>"
    r"|<(?P<container>textarea|select)\b(?P<head>[^>]*)>(?P<content>.*?)</(?P=container)>",
    re.DOTALL,
)
_ATTRIBUTE = re.compile(r'([\w-]+)(?:="([^"]*)")?')
_OPTION = re.compile(r"<option\b([^>]*)>")
_NOT_TYPED = re.compile(r"|on|[0-9a-f]{16,}")
"""Empty fields, ticks and digests, which nobody wants to copy."""
Values = Mapping[str, Sequence[str]]


@dataclass(slots=True)
class _Control:
    """A named field or button of a form."""

    tag: re.Match[str]
    attributes: dict[str, str]
    kind: str
    """The `type` of an input, or else the element's name."""
    disclosures: list[re.Match[str]]
    """The tags of the `details` elements around it."""


@dataclass(slots=True)
class _Form:
    actions: set[str] = field(default_factory=set)
    controls: list[_Control] = field(default_factory=list)

    @property
    def names(self) -> set[str]:
        return {control.attributes["name"] for control in self.controls}

    def list_hidden(self) -> dict[str, list[str]]:
        hidden: dict[str, list[str]] = {}
        for control in self.controls:
            if control.kind == "hidden":
                name, value = control.attributes["name"], control.attributes.get("value", "")
                hidden.setdefault(name, []).append(value)
        return hidden


def fill_form(page: str, path: str, action: str, values: Values) -> tuple[str, list[str]]:
    """Fill the form that posts to `action`, on the page at `path`.

    Hidden fields name the record and the version that a form was shown for. If they have changed,
    nothing is filled, or the old text would overwrite what somebody else has saved since.

    Returns:
        The page, and the texts for which it has no field.
    """
    forms = [form for form in _read_forms(page, path) if action in form.actions]
    placed = {name for form in forms for name in form.list_hidden()}
    unchanged = (
        form
        for form in forms
        if all(list(values.get(name, ())) == own for name, own in form.list_hidden().items())
    )
    # Several forms of a page may post to the same path.
    if form := max(unchanged, key=lambda form: len(form.names & values.keys()), default=None):
        placed |= form.names
        for (start, end), html in sorted(dict(_list_edits(form, values)).items(), reverse=True):
            page = page[:start] + html + page[end:]
    rest = (text for name, own in values.items() if name not in placed for text in own)
    return page, [text for text in rest if not _NOT_TYPED.fullmatch(text)]


def _read_forms(page: str, path: str) -> list[_Form]:
    forms: dict[str, _Form] = {}
    current, disclosures = "", []
    for tag in _TAG.finditer(page):
        name = tag["name"] or tag["container"]
        attributes = _parse(tag["attributes"] or tag["head"] or "")
        if name == "details":
            disclosures.append(tag)
        elif name == "/details":
            del disclosures[-1:]
        elif name == "/form":
            current = ""
        elif name == "form":
            current = attributes.get("id", str(tag.start()))
            if attributes.get("method") == "post":
                action = _get_path(attributes.get("action", "")) or path
                forms.setdefault(current, _Form()).actions.add(action)
        elif key := attributes.get("form", current):  # A field may stand outside of its form.
            form = forms.setdefault(key, _Form())
            if "formaction" in attributes and attributes.get("formmethod") != "get":
                form.actions.add(_get_path(attributes["formaction"]))
            if "name" in attributes and "disabled" not in attributes:
                kind = attributes.get("type", "text") if name == "input" else name
                form.controls.append(_Control(tag, attributes, kind, [*disclosures]))
    return list(forms.values())


def _list_edits(form: _Form, values: Values) -> Iterator[tuple[tuple[int, int], str]]:
    """Yield the spans of the page that change, each with its new HTML."""
    seen: Counter[str] = Counter()
    for control in form.controls:
        name = control.attributes["name"]
        sent = values.get(name, ())
        if control.kind in ("checkbox", "radio"):
            html = _tick(control, sent)
        elif control.kind in ("hidden", "password", "file", "button") or seen[name] >= len(sent):
            continue
        else:
            html = _enter(control, sent[seen[name]])
            seen[name] += 1
        if html is not None:
            yield control.tag.span(), html
            for tag in control.disclosures:  # Nobody should send a value without seeing it.
                yield tag.span(), _format("details", _parse(tag["attributes"]) | {"open": ""})


def _tick(control: _Control, sent: Sequence[str]) -> str | None:
    """Return a checkbox or radio button in the state that was sent; None if it is in that state."""
    attributes = dict(control.attributes)
    is_checked = attributes.get("value", "on") in sent
    if is_checked == (attributes.pop("checked", None) is not None):
        return None
    return _format("input", attributes | ({"checked": ""} if is_checked else {}))


def _enter(control: _Control, text: str) -> str | None:
    """Return a field with a text or a selected option; None if it has that already."""
    tag, attributes = control.tag, control.attributes
    if control.kind == "textarea":
        # Browsers drop a line break that follows the opening tag.
        is_same = unescape(tag["content"]).removeprefix("\n") == text.replace("\r\n", "\n")
        return None if is_same else f"{_format('textarea', attributes)}\n{escape(text)}</textarea>"
    if control.kind != "select":
        is_same = attributes.get("value", "") == text
        return None if is_same else _format("input", attributes | {"value": text})

    def choose(option: re.Match[str]) -> str:
        own = _parse(option[1])
        own.pop("selected", None)
        return _format("option", own | ({"selected": ""} if own.get("value") == text else {}))

    options = [_parse(own) for own in _OPTION.findall(tag["content"])]
    shown = [option for option in options if "selected" in option] or options
    if not shown or shown[0].get("value") == text:
        return None
    return f"{_format('select', attributes)}{_OPTION.sub(choose, tag['content'])}</select>"


def _parse(attributes: str) -> dict[str, str]:
    return {name: unescape(value) for name, value in _ATTRIBUTE.findall(attributes)}


def _format(name: str, attributes: Mapping[str, str]) -> str:
    pairs = "".join(f' {key}="{escape(value)}"' for key, value in attributes.items())
    return f"<{name}{pairs}>"


def _get_path(address: str) -> str:
    return unquote(urlsplit(address).path)
