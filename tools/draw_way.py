"""Draw the way of the data, as `docs/how-it-works.md` tells it: `python tools/draw_way.py`.

The picture is as wide as a phone, and dark where its reader's pages are.
"""

from __future__ import annotations

from pathlib import Path

from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.page.palette import css_variables

PICTURE = Path(__file__).resolve().parent.parent / "docs" / "how-it-works.svg"
STEPS = (
    ("Orders", "Members sign at what price", "they buy and sell."),
    ("Clearing", "The market says who trades", "how much, and at what price."),
    ("Delivery", "Energy flows. What the lines", "cannot carry is curtailed."),
    ("Readings", "Meters sign what each home", "took and fed in."),
    ("Settlement", "Neighbours pay for what meters", "saw, the grid has the rest."),
)
PROOFS = (
    ("Proofs", "Members check bills,", "offline and alone."),
    ("Audits", "Anybody replays all,", "from the first block."),
)
WIDTH, BOX, HEIGHT, GAP, LEDGER = 400, 264, 82, 26, 304
STYLE = """
text{font:14.5px system-ui,"Segoe UI",Roboto,"Liberation Sans",sans-serif;fill:var(--ink)}
.title{font-size:17px;font-weight:700}
rect{fill:var(--wash);stroke:var(--line)}
.ledger{fill:var(--trade-fill);stroke:var(--trade)}
path{fill:none;stroke:var(--grid);stroke-width:2}
.signed{stroke:var(--trade)}
"""


def picture() -> str:
    """Return the picture: steps from top to bottom, beside them the ledger that keeps them all."""
    bottom = len(STEPS) * (HEIGHT + GAP) - GAP
    shapes = []
    for number, step in enumerate(STEPS):
        top = number * (HEIGHT + GAP)
        shapes.append(_box(1, top + 1, BOX, step))
        shapes.append(_arrow(f"M{BOX + 3} {top + HEIGHT // 2}h{LEDGER - BOX - 7}", "signed"))
        if number:
            shapes.append(_arrow(f"M{BOX // 2} {top - GAP + 3}v{GAP - 6}"))
    side = WIDTH - LEDGER - 1
    shapes.append(_rectangle(LEDGER, 1, side, bottom, "ledger"))
    middle = bottom // 2
    for line, text in enumerate(
        ("Ledger", "All of it", "signed, in", "blocks that", "name the", "last one.")
    ):
        shapes.append(_text(LEDGER + 9, middle - 52 + 21 * line, text, "" if line else "title"))
    half = (WIDTH - 14) // 2
    for number, proof in enumerate(PROOFS):
        left = 1 + number * (half + 12)
        shapes.append(_box(left, bottom + GAP + 1, half, proof))
    shapes.append(_arrow(f"M{LEDGER + side // 2} {bottom + 4}v{GAP - 6}", "signed"))
    shapes.append(
        _arrow(f"M{LEDGER + 12} {bottom + 4}v{GAP // 2 - 3}H{half // 2}v{GAP // 2 - 3}", "signed")
    )
    return _svg(joined(*shapes), bottom + GAP + HEIGHT + 2)


def _svg(shapes: Html, height: int) -> str:
    heads = Html(
        '<defs><marker id="head" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="4" '
        'markerHeight="4" orient="auto"><path d="M1 1l6 3l-6 3"/></marker></defs>'
    )
    size = {"viewBox": f"0 0 {WIDTH} {height}", "width": str(WIDTH), "height": str(height)}
    style = tag("style", Html(css_variables() + STYLE))
    return tag("svg", style, heads, shapes, xmlns="http://www.w3.org/2000/svg", **size) + "\n"


def _box(left: int, top: int, width: int, words: tuple[str, str, str]) -> Html:
    lines = (
        _text(left + 12, top + 26 + 21 * number, text, "" if number else "title")
        for number, text in enumerate(words)
    )
    return joined(_rectangle(left, top, width, HEIGHT), *lines)


def _rectangle(left: int, top: int, width: int, height: int, kind: str = "") -> Html:
    place = {"x": str(left), "y": str(top), "width": str(width), "height": str(height), "rx": "6"}
    return tag("rect", class_=kind or False, **place)


def _text(left: int, top: int, words: str, kind: str) -> Html:
    return tag("text", words, x=str(left), y=str(top), class_=kind or False)


def _arrow(way: str, kind: str = "") -> Html:
    return tag("path", d=way, marker_end="url(#head)", class_=kind or False)


if __name__ == "__main__":
    PICTURE.write_text(picture(), encoding="utf-8")
