"""The Typst compilers that lay out invoices, letters and reports, shared by all threads."""

from datetime import UTC, date, datetime, time
from functools import cache
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Literal, cast

if TYPE_CHECKING:
    import typst

_FONTS = Path(__file__).parent / "invoicing" / "fonts"
_COMPILING = Lock()
"""Lock for the Typst compilers, which take one document at a time but are shared by threads."""


def typeset(
    layout: Path, inputs: dict[str, str], day: date, file_format: Literal["pdf", "png"] = "pdf"
) -> bytes:
    """Return a document as PDF/A-3 that is dated on a day, or its first page as a PNG.

    Raises:
        typst.TypstError: the layout fails, for example on a character that no font has.
    """
    with _COMPILING:
        result = _load_compiler(layout).compile(
            format=file_format,
            sys_inputs=inputs,
            pdf_standards="a-3b",
            timestamp=datetime.combine(day, time(), UTC),
        )
    return result[0] if isinstance(result, list) else cast("bytes", result)


@cache
def load_fonts() -> typst.Fonts:
    """Load the bundled fonts once, with the system's fonts as a fallback for missing characters."""
    import typst

    return typst.Fonts(font_paths=[_FONTS])


@cache
def _load_compiler(layout: Path) -> typst.Compiler:
    import typst

    return typst.Compiler(layout, font_paths=load_fonts())
