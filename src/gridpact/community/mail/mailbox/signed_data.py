"""The content of S/MIME's opaque signed form (RFC 5652, section 5). No signature is verified."""

from pyasn1.codec.ber.decoder import decode
from pyasn1.error import PyAsn1Error
from pyasn1.type.namedtype import NamedType, NamedTypes
from pyasn1.type.tag import Tag, tagClassContext, tagFormatConstructed
from pyasn1.type.univ import Sequence
from pyasn1_modules import rfc5652

# The library's ContentInfo leaves the content open, and then fails on the indefinite lengths that
# streaming senders write.
_SIGNED_DATA = rfc5652.SignedData().subtype(
    explicitTag=Tag(tagClassContext, tagFormatConstructed, 0)
)
_CONTENT_INFO = Sequence(
    componentType=NamedTypes(
        NamedType("contentType", rfc5652.ContentType()), NamedType("content", _SIGNED_DATA)
    )
)


def extract_signed_content(data: bytes) -> bytes | None:
    """Return the bytes that were signed, or None if `data` is not signed data with a content."""
    try:
        info, _ = decode(data, asn1Spec=_CONTENT_INFO)
        content = info["content"]["encapContentInfo"]["eContent"]
        is_signed = info["contentType"] == rfc5652.id_signedData
        return bytes(content) if is_signed and content.isValue else None
    except PyAsn1Error:
        return None
