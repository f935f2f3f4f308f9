"""The XMP metadata by which programs recognise a PDF as Factur-X.

Typst embeds the XML, but cannot write this metadata. It is appended as an incremental update
(ISO 32000-1, 7.5.6), because parsing and rewriting all objects costs more than typesetting them.
"""

import io
from functools import cache
from typing import TYPE_CHECKING, cast

from lxml import etree
from pypdf import PdfReader
from pypdf.generic import NameObject, NumberObject, TextStringObject

if TYPE_CHECKING:
    from pypdf.generic import IndirectObject, PdfObject, StreamObject

_NAMESPACES = {
    "rdf": "http://www.w3.org/1999/02/22-rdf-syntax-ns#",
    "extension": "http://www.aiim.org/pdfa/ns/extension/",
    "fx": "urn:factur-x:pdfa:CrossIndustryDocument:invoice:1p0#",
}
_SCHEMAS = ".//extension:schemas/rdf:Bag"


def declare_factur_x(pdf: bytes, language: str) -> bytes:
    """Declare that a PDF/A-3 from Typst contains `factur-x.xml` of the level EN 16931.

    Args:
        language: the document's language tag, such as `de-AT`.
    """
    reader = PdfReader(io.BytesIO(pdf), strict=True)  # a lenient reader visits every object
    catalog = reader.root_object
    catalog[NameObject("/PageMode")] = NameObject("/UseAttachments")
    catalog[NameObject("/Lang")] = TextStringObject(language)
    metadata = cast("StreamObject", catalog["/Metadata"])
    metadata.set_data(_extend_xmp(metadata.get_data()))
    return _append_update(pdf, reader, [metadata, catalog])


def _extend_xmp(packet: bytes) -> bytes:
    """Add the Factur-X properties, and the description of their schema that PDF/A requires."""
    xmp, factur_x = etree.fromstring(packet), etree.fromstring(_generate_xmp())
    properties = factur_x.find(".//fx:DocumentType/..", _NAMESPACES)
    properties.set(etree.QName(_NAMESPACES["rdf"], "about"), "")  # as on Typst's description
    xmp.find("rdf:RDF", _NAMESPACES).append(properties)
    xmp.find(_SCHEMAS, _NAMESPACES).extend(factur_x.find(_SCHEMAS, _NAMESPACES))
    # The whole tree includes the `xpacket` instructions around the root.
    return cast("bytes", etree.tostring(xmp.getroottree(), encoding="utf-8"))


@cache
def _generate_xmp() -> bytes:
    from facturx import generate_xmp_bytes

    return cast("bytes", generate_xmp_bytes("factur-x", "en16931", None, {}))


def _append_update(pdf: bytes, reader: PdfReader, changed: list[PdfObject]) -> bytes:
    """Append new versions of objects, with a cross-reference section that points to them."""
    file = io.BytesIO()
    file.write(pdf + b"\n")
    table = b"xref\n0 1\n0000000000 65535 f \n"
    for item in changed:
        number = cast("IndirectObject", item.indirect_reference).idnum
        table += b"%d 1\n%010d 00000 n \n" % (number, file.tell())
        file.write(b"%d 0 obj\n" % number)
        item.write_to_stream(file)
        file.write(b"\nendobj\n")
    table_offset = file.tell()
    file.write(table + b"trailer\n")
    previous_offset = int(pdf.rpartition(b"startxref")[2].split()[0])
    reader.trailer[NameObject("/Prev")] = NumberObject(previous_offset)
    reader.trailer.write_to_stream(file)
    file.write(b"\nstartxref\n%d\n%%%%EOF\n" % table_offset)
    return file.getvalue()
