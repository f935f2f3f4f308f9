"""Draw the manual's diagrams into `docs/pictures`; `make pictures` runs this script.

Each diagram is as wide as a phone and follows the reader's light or dark theme.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from pathlib import Path
from textwrap import wrap
from typing import NamedTuple

from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.palette import css_variables

ROOT = Path(__file__).resolve().parent.parent
PACKAGE = ROOT / "src" / "gridpact"
PICTURES = ROOT / "docs" / "pictures"

WIDTH, PADDING, LINE_HEIGHT, GAP = 400, 11, 20, 22
CHARACTER_WIDTH = 7.8
"""Average width of a character in the widest common system font, in pixels."""
STYLE = """
svg{background:var(--paper)}
text{font:14.5px system-ui,"Segoe UI",Roboto,"Liberation Sans",sans-serif;fill:var(--ink)}
.title{font-size:16px;font-weight:700}
.file{font:13px ui-monospace,Menlo,Consolas,"Liberation Mono",monospace;fill:var(--bid)}
rect{fill:var(--wash);stroke:var(--line)}
.ledger{fill:var(--trade-fill);stroke:var(--trade)}
path{fill:none;stroke:var(--grid);stroke-width:2}
.signed{stroke:var(--trade)}
"""


class Box(NamedTuple):
    """One box of a diagram."""

    title: str
    text: str
    files: tuple[str, ...] = ()
    """Paths relative to `src/gridpact`."""
    on_ledger: bool = False
    """Whether every replica executes this step; such boxes are green."""


SLOT_STEPS = (
    Box("Orders", "Members sign the prices at which they buy and sell."),
    Box("Clearing", "The market decides who trades how much, and at what price."),
    Box("Delivery", "Energy flows. Trades that the lines cannot carry are curtailed."),
    Box("Readings", "Meters sign each household's import and export."),
    Box("Settlement", "Members pay for metered energy; the grid covers the rest."),
)
LEDGER = Box("Ledger", "Every step is signed and stored in a chain of blocks.", on_ledger=True)
PROOFS = Box("Proofs", "Members check their bills offline.")
AUDITS = Box("Audits", "Anyone can replay all blocks.")

ORDER_PATH = (
    Box(
        "1. Quote",
        "A household agent or a meter program quotes.",
        ("markets/order_book/agents/orders.py", "apps/meter/orders.py"),
    ),
    Box(
        "2. Sign and submit",
        "The signed order goes to an engine, directly or over HTTP.",
        ("node/client/wallet.py", "apps/web/api/ledger.py"),
    ),
    Box(
        "3. Commit",
        "One process, or a group of validators, puts it into a block.",
        ("node/engine/embedded.py", "node/replica/host.py"),
    ),
    Box(
        "4. Execute",
        "The rules check the order and hold its worst-case cost in escrow.",
        ("ledger/app/application.py", "markets/order_book/ledger/orders.py"),
        on_ledger=True,
    ),
    Box(
        "5. Clear",
        "After gate closure, the market's matching function turns orders into contracts.",
        ("markets/order_book/ledger/clearing.py", "markets/auction/matching.py"),
        on_ledger=True,
    ),
    Box(
        "6. Curtail",
        "The operator runs a power flow and reports trades that the lines cannot carry.",
        ("energy/grid/curtailment.py",),
    ),
    Box(
        "7. Settle",
        "Contracts count as far as meters confirm them.",
        ("markets/order_book/ledger/metered_volume.py",),
        on_ledger=True,
    ),
)
READING_PATH = (
    Box(
        "1. Measure",
        "A meter's registers become energy per slot.",
        ("apps/meter/sources/", "apps/meter/slots.py"),
    ),
    Box(
        "2. Sign and submit",
        "The device signs the reading and retries until the market has it.",
        ("apps/meter/signed_readings.py", "apps/meter/uploader.py"),
    ),
    Box(
        "3. Commit",
        "An engine puts it into a block, like an order.",
        ("apps/web/api/ledger.py", "node/engine/"),
    ),
    Box(
        "4. Execute",
        "The rules check the sender and store the reading.",
        ("ledger/rules/readings.py",),
        on_ledger=True,
    ),
    Box(
        "5. Settle",
        "Readings become bill lines and postings that sum to zero.",
        ("ledger/rules/metered_settlement.py", "ledger/rules/postings.py"),
        on_ledger=True,
    ),
    Box(
        "6. Prove",
        "The member gets a proof of the bill and checks it offline.",
        ("node/verification/prover.py", "apps/cli/proofs/verify.py"),
    ),
)


def draw_diagrams() -> dict[str, str]:
    """Return the SVG text of every diagram, by file name."""
    return {
        "how-it-works.svg": _draw_slot(),
        "packages.svg": _draw_column(_read_packages()),
        "order-path.svg": _draw_column(ORDER_PATH),
        "reading-path.svg": _draw_column(READING_PATH),
    }


def _read_packages() -> list[Box]:
    """Return the packages from the top layer down, each with the summary of its docstring."""
    layer_test = ast.parse((ROOT / "tests" / "test_architecture.py").read_text(encoding="utf-8"))
    [layers] = [
        ast.literal_eval(node.value)
        for node in layer_test.body
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "LAYERS"
    ]
    boxes = []
    for name in reversed(layers):
        module = ast.parse((PACKAGE / name / "__init__.py").read_text(encoding="utf-8"))
        summary = (ast.get_docstring(module) or "").partition("\n")[0]
        boxes.append(Box(name, summary.replace("`", "")))
    return boxes


def _draw_column(boxes: Sequence[Box]) -> str:
    """Draw boxes from top to bottom, joined by arrows."""
    shapes, edges = _stack_boxes(boxes, WIDTH - 2)
    return _wrap_svg(shapes, edges[-1][1] + 1)


def _draw_slot() -> str:
    """Draw the steps of a slot, the ledger beside them, and proofs and audits below."""
    step_width, ledger_left, half = 268, 300, (WIDTH - 14) // 2
    shapes, edges = _stack_boxes(SLOT_STEPS, step_width)
    for top, bottom in edges:
        route = f"M{step_width + 3} {(top + bottom) // 2}H{ledger_left - 4}"
        shapes.append(_draw_arrow(route, "signed"))
    end = edges[-1][1]
    shapes.append(_draw_box(LEDGER, ledger_left, 1, WIDTH - ledger_left - 1, end - 1)[0])
    top = end + GAP + 8
    proofs, bottom = _draw_box(PROOFS, 1, top, half)
    audits, _ = _draw_box(AUDITS, half + 13, top, half)
    to_proofs = _draw_arrow(f"M{ledger_left + 14} {end + 3}v9H{half // 2}V{top - 3}", "signed")
    to_audits = _draw_arrow(f"M{(ledger_left + WIDTH) // 2} {end + 3}V{top - 3}", "signed")
    return _wrap_svg([*shapes, proofs, audits, to_proofs, to_audits], bottom + 1)


def _stack_boxes(boxes: Sequence[Box], width: int) -> tuple[list[Html], list[tuple[int, int]]]:
    """Return the shapes of a column of boxes, and the top and bottom edge of each box."""
    shapes: list[Html] = []
    edges = []
    top = 1
    for box in boxes:
        if shapes:
            shapes.append(_draw_arrow(f"M{width // 2} {top - GAP + 3}v{GAP - 6}"))
        shape, bottom = _draw_box(box, 1, top, width)
        shapes.append(shape)
        edges.append((top, bottom))
        top = bottom + GAP
    return shapes, edges


def _draw_box(box: Box, left: int, top: int, width: int, height: int = 0) -> tuple[Html, int]:
    """Return a box and its bottom edge. By default the text sets the height."""
    lines = [(box.title, "title")]
    lines += [(line, "") for line in wrap(box.text, int((width - 2 * PADDING) / CHARACTER_WIDTH))]
    lines += [(path, "file") for path in box.files]
    text_height = len(lines) * LINE_HEIGHT
    height = height or text_height + 14
    baseline = top + (height - text_height) // 2 + 15
    frame = {"x": str(left), "y": str(top), "width": str(width), "height": str(height), "rx": "6"}
    shapes = [tag("rect", class_=box.on_ledger and "ledger", **frame)]
    for row, (line, style) in enumerate(lines):
        position = {"x": str(left + PADDING), "y": str(baseline + row * LINE_HEIGHT)}
        shapes.append(tag("text", line, class_=style or False, **position))
    return joined(*shapes), top + height


def _draw_arrow(route: str, style: str = "") -> Html:
    return tag("path", d=route, marker_end="url(#head)", class_=style or False)


def _wrap_svg(shapes: Sequence[Html], height: int) -> str:
    arrowhead = Html(
        '<defs><marker id="head" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="4" '
        'markerHeight="4" orient="auto"><path d="M1 1l6 3l-6 3"/></marker></defs>'
    )
    size = {"viewBox": f"0 0 {WIDTH} {height}", "width": str(WIDTH), "height": str(height)}
    style = tag("style", Html(css_variables() + STYLE))
    return tag("svg", style, arrowhead, *shapes, xmlns="http://www.w3.org/2000/svg", **size) + "\n"


if __name__ == "__main__":
    for file_name, svg in draw_diagrams().items():
        (PICTURES / file_name).write_text(svg, encoding="utf-8")
