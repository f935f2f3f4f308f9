"""Build the checker as one HTML file whose content security policy allows only its own script."""

import base64
import hashlib
import json
import re
from importlib.resources import files

from gridpact.apps.web.checker.texts import TEXTS
from gridpact.apps.web.words import LANGUAGES
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.translation import Message

HOME = files(__package__)
_VARIANT = re.compile(r' *<div data-only="([a-z ]+)">.*?</div>\n', re.DOTALL)
_IMPORT = re.compile(r'^import (\{.*?\}) from "\./([\w-]+\.js)";\n', re.MULTILINE | re.DOTALL)
_EXPORT = re.compile(r"^export ((?:async )?(?:function|const|class) (\w+))", re.MULTILINE)


def checker_page(
    documents: str = "",
    back: str = "",
    language: str = "",
    partner: Message | None = None,
    *,
    office: Message | None = None,
    partner_page: str = "",
) -> str:
    """Return the page on which members check invoices, credit notes and saved proofs.

    Args:
        documents: URL of the PDFs on the server that hosts the page, such as `documents/`. With
            it, `?document=2026-0017` selects `documents/2026-0017.pdf`. Empty for the offline
            page, which may open no connections.
        back: URL of the back link.
        language: the page's first language; by default, the browser's.
        partner: name of the partner whose server hosts the page. Its ledger replaces the code.
        office: name of the office whose server hosts the page, and confirms the files it issued.
        partner_page: URL of a partner's page to link.
    """
    variant = "partner" if partner else "office" if office else "code"
    entry = variant if partner or office else "served" if documents else "page"
    script = "\n" + _script(f"{entry}.js")
    style = "\n" + _read_tokens() + _read("page.css")
    connections = "'self'" if documents else "'none'"
    policy = (
        f"default-src 'none'; script-src '{_hash(script)}'; style-src '{_hash(style)}'; "
        f"connect-src {connections}; base-uri 'none'; form-action 'none'"
    )
    head = joined(
        Html('<meta charset="utf-8">'),
        Html(f'<meta http-equiv="Content-Security-Policy" content="{policy}">'),
        Html('<meta name="viewport" content="width=device-width, initial-scale=1">'),
        Html('<meta name="color-scheme" content="light dark">'),
        tag("title", "gridpact"),
        tag("style", Html(style)),
    )
    navigation = tag("nav", tag("a", href=back, data_say="back")) if back else ""
    notes = (
        tag("p", TEXTS["noscript"].translate(code), class_="note", lang=_format_tag(code))
        for code in LANGUAGES
    )
    markup = _read("page.html").replace("<noscript></noscript>", tag("noscript", *notes))
    markup = _VARIANT.sub(lambda part: part[0] if variant in part[1].split() else "", markup)
    link = tag("p", tag("a", href=partner_page, data_say="partner_link"), class_="advice")
    markup = markup.replace("<aside></aside>", link if partner_page else "")
    body = joined(
        Html("\n" + markup.replace("<nav></nav>", navigation)),
        tag("script", _embed_translations(partner or office), id="words", type="application/json"),
        tag("script", Html(script), type="module"),
    )
    body = tag("body", body, data_documents=documents, data_language=_format_tag(language))
    page = tag("html", tag("head", head), body, lang="en")
    return f"<!DOCTYPE html>\n{page}\n"


def _read_tokens() -> str:
    """Return the site's colours and fonts, which are the first section of its stylesheet."""
    stylesheet = (files("gridpact.apps.web.assets") / "styles" / "base.css").read_text("utf-8")
    return stylesheet[stylesheet.index(":root") : stylesheet.index("/* ---------- Base")]


def _script(name: str) -> str:
    """Bundle a module with its imports, each included once and in its own scope."""
    order: list[str] = []

    def add(module: str) -> None:
        for _, other in _IMPORT.findall(_read(f"scripts/{module}")):
            add(other)
        if module not in order:
            order.append(module)

    add(name)
    return "const modules = {};\n" + "".join(map(_wrap_module, order))


def _wrap_module(module: str) -> str:
    """Wrap a module in a function that returns its exports, because one file cannot import."""
    source = _read(f"scripts/{module}")
    exported = ", ".join(name for _, name in _EXPORT.findall(source))
    source = _EXPORT.sub(r"\1", _IMPORT.sub(r'const \1 = modules["\2"];' + "\n", source))
    return f'modules["{module}"] = (() => {{\n{source}return {{ {exported} }};\n}})();\n'


def _embed_translations(party: Message | None) -> Html:
    """Return all translations as JSON, with `<` escaped so that it cannot close the element."""
    texts = TEXTS | {"party": party} if party else TEXTS
    words = {
        _format_tag(code): {"language": name}
        | {key: text.translate(code) for key, text in texts.items()}
        for code, name in LANGUAGES.items()
    }
    text = json.dumps(words, ensure_ascii=False, separators=(",", ":"))
    return Html(text.replace("<", "\\u003c"))


def _format_tag(language: str) -> str:
    """Write a locale identifier such as pt_BR as the language tag that browsers use."""
    return language.replace("_", "-")


def _read(name: str) -> str:
    return HOME.joinpath(name).read_text(encoding="utf-8")


def _hash(text: str) -> str:
    """Return the content security policy hash of an inline script or style."""
    return f"sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}"
