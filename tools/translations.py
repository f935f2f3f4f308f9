"""Update the gettext catalogues from the messages in the source: `make translations`.

Languages given as arguments get a new catalogue. The files are sorted and carry neither source
locations nor dates, so that they change only where a message does.
"""

import ast
import io
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from babel import Locale, UnknownLocaleError
from babel.messages import Catalog
from babel.messages.pofile import write_po
from jinja2 import Environment, nodes

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import LOCALE_FOLDER, list_parameters, read_catalogue

SOURCE = Path(__file__).resolve().parent.parent / "src" / "gridpact"
HEADER = """\
msgid ""
msgstr ""
"Language: {language}\\n"
"MIME-Version: 1.0\\n"
"Content-Type: text/plain; charset=UTF-8\\n"
"Content-Transfer-Encoding: 8bit\\n"
"Plural-Forms: {plural_forms}\\n"

"""


class Entry(NamedTuple):
    """The English side of a catalogue entry; `plural` and `context` may be empty."""

    text: str
    context: str
    plural: str


def extract_entries(folder: Path = SOURCE) -> list[Entry]:
    """Collect the messages of all modules and page templates in a folder, sorted.

    Raises:
        InputError: a message is no literal, or its arguments do not match its placeholders.
    """
    entries: dict[tuple[str, str], Entry] = {}
    problems = []
    for path in sorted([*folder.rglob("*.py"), *folder.glob("apps/web/templates/**/*.html")]):
        find_calls = _find_calls if path.suffix == ".py" else _find_template_calls
        for call in find_calls(path.read_text(encoding="utf-8")):
            try:
                entry = _read_call(call)
                if entries.setdefault((entry.text, entry.context), entry) != entry:
                    raise ValueError("this text has another plural elsewhere; add a context")
            except ValueError as error:
                problems.append(Problem(f"{path}:{call.lineno}", str(error)))
    if problems:
        raise InputError(problems)
    return sorted(entries.values())


def _find_calls(source: str) -> Iterator[ast.Call]:
    """Yield the calls of `Message` and `Translator.gettext`."""
    defines = "class Translator(" in source
    # Other classes are called Message too, in the consensus protocols.
    uses_message = defines or "text.translation import" in source
    if not uses_message and ".gettext(" not in source:
        return
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(args=[ast.Name(), *_]) if defines:
                pass  # The mechanism itself passes on the texts of its callers.
            case ast.Call(func=ast.Attribute(attr="gettext")):
                yield node
            case ast.Call(func=ast.Name(id="Message")) if uses_message:
                yield node


def _find_template_calls(source: str) -> Iterator[ast.Call]:
    """Yield a template's calls of `_`, as the equivalent Python calls."""

    def convert(node: nodes.Expr) -> ast.expr:
        return ast.Constant(node.value) if isinstance(node, nodes.Const) else ast.Name("a value")

    for call in Environment(autoescape=True).parse(source).find_all(nodes.Call):
        if isinstance(call.node, nodes.Name) and call.node.name == "_":
            keywords = [ast.keyword(item.key, convert(item.value)) for item in call.kwargs]
            yield ast.Call(ast.Name("_"), [*map(convert, call.args)], keywords, lineno=call.lineno)


def _read_call(call: ast.Call) -> Entry:
    keywords = {keyword.arg: keyword.value for keyword in call.keywords}
    empty = ast.Constant("")
    text, plural, *_ = map(_read_literal, (*call.args, empty, empty))
    context = _read_literal(keywords.pop("context", empty))
    expected = list_parameters(text) | list_parameters(plural) | ({"count"} if plural else set())
    if keywords.keys() != expected:
        raise ValueError(f"pass exactly these parameters by name: {sorted(expected)}")
    return Entry(text, context, plural)


def _read_literal(node: ast.expr) -> str:
    match node:
        case ast.Constant(value=str(text)):
            return text
    raise ValueError(f"{ast.unparse(node)} must be a string literal; pass values as parameters")


def merge_catalogue(entries: list[Entry], previous: Catalog) -> str:
    """Return a `.po` file with these entries and the translations that `previous` has for them."""
    catalogue = Catalog(previous.locale)
    for text, context, plural in entries:
        old = previous.get(text, context or None)
        untranslated = ("",) * previous.num_plurals if plural else ""
        reusable = old is not None and old.pluralizable == bool(plural)
        entry = catalogue.add(
            (text, plural) if plural else text,
            old.string if reusable else untranslated,
            context=context or None,
            user_comments=old.user_comments if reusable else (),
        )
        # Babel guesses format flags, and takes "{share}% of" for a printf directive.
        entry.flags = {"fuzzy"} if reusable and old.fuzzy else set()
    catalogue.mime_headers = [("Plural-Forms", previous.plural_forms)]
    body = io.BytesIO()
    write_po(body, catalogue, width=0, omit_header=True)
    header = HEADER.format(language=previous.locale, plural_forms=previous.plural_forms)
    return header + body.getvalue().decode().rstrip() + "\n"


def find_untranslated(catalogue: Catalog) -> list[str]:
    """List the English texts whose translation is missing or marked as fuzzy."""
    return [
        entry.id[0] if entry.pluralizable else entry.id
        for entry in catalogue
        if entry.id
        and (entry.fuzzy or not all(entry.string if entry.pluralizable else [entry.string]))
    ]


def update_catalogue(path: Path, entries: list[Entry]) -> None:
    """Rewrite or create a catalogue, and print what was removed and what is left to translate."""
    previous = read_catalogue(path) if path.exists() else Catalog(Locale.parse(path.stem))
    path.write_text(merge_catalogue(entries, previous), encoding="utf-8", newline="\n")
    catalogue = read_catalogue(path)
    for entry in previous:
        if entry.id and entry.string and catalogue.get(entry.id, entry.context) is None:
            print(f"{path.name}: removed {entry.id!r} = {entry.string!r}")
    untranslated = find_untranslated(catalogue)
    print(f"{path}: {len(untranslated)} of {len(entries)} messages are not translated")


def main(new_languages: list[str]) -> None:
    """Update all catalogues."""
    new_paths = (LOCALE_FOLDER / f"{language}.po" for language in new_languages)
    try:
        entries = extract_entries()
        for path in sorted({*LOCALE_FOLDER.glob("*.po"), *new_paths}):
            update_catalogue(path, entries)
    except (InputError, UnknownLocaleError, ValueError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main(sys.argv[1:])
