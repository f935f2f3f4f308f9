"""Parsing of XML messages, with limits and without entities."""

from xml.etree.ElementTree import Element, TreeBuilder
from xml.parsers import expat

from gridpact.core.text.translation import Message
from gridpact.energy.metering.messages.types import MessageError

DEPTH_MAX, ELEMENTS_MAX = 32, 1_500_000


def parse_xml(data: bytes) -> Element:
    """Return the root of a document, with namespace prefixes removed from all tags."""
    builder, parser = TreeBuilder(), expat.ParserCreate()
    depth = count = 0

    def start(tag: str, attributes: dict[str, str]) -> None:
        nonlocal depth, count
        depth, count = depth + 1, count + 1
        if depth > DEPTH_MAX or count > ELEMENTS_MAX:
            raise MessageError(
                Message(
                    "The XML has more than {depth} levels or {number} elements. Ask for smaller "
                    "messages.",
                    depth=DEPTH_MAX,
                    number=ELEMENTS_MAX,
                )
            )
        builder.start(tag.rpartition(":")[2], attributes)

    def end(tag: str) -> None:
        nonlocal depth
        depth -= 1
        builder.end(tag.rpartition(":")[2])

    def reject_doctype(*_: object) -> None:
        # An exception stops expat at once, before it reads any declaration of an entity.
        raise MessageError(Message("The XML has a DOCTYPE, which is not safe to read."))

    parser.buffer_text = True
    parser.StartElementHandler, parser.EndElementHandler = start, end
    parser.CharacterDataHandler = builder.data
    parser.StartDoctypeDeclHandler = reject_doctype
    try:
        parser.Parse(data, True)
    except (expat.ExpatError, LookupError, ValueError) as error:  # also unknown encodings
        text = Message("The file is damaged: {error}. Ask for it again.", error=str(error))
        raise MessageError(text) from error
    return builder.close()


def get_text(element: Element, path: str) -> str:
    """Return the text within the first element at a path; empty if there is none."""
    child = element.find(path)
    if child is None:
        return ""
    return ("".join(child.itertext()) if len(child) else child.text or "").strip()
