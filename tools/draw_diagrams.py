"""Draw the manual's diagrams into `docs/pictures`; `make pictures` runs this script.

Each diagram is as wide as a phone and follows the reader's light or dark theme.
"""

import ast
from collections.abc import Sequence
from itertools import combinations
from pathlib import Path
from textwrap import wrap
from typing import NamedTuple

import numpy as np

from gridpact.core.model import Phase, TieRule
from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.palette import css_variables
from gridpact.core.units import MICRO_PER_CENT
from gridpact.energy.carbon.tracing import trace
from gridpact.ledger.orderbook import uniform_price
from gridpact.ledger.orderbook.orders import Orders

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
.sibling{stroke:var(--bid);stroke-width:2}
.omitted{fill:none;stroke:var(--grid);stroke-dasharray:4 4}
.bid{stroke:var(--bid);stroke-width:3}
.offer{stroke:var(--offer);stroke-width:3}
"""


class Box(NamedTuple):
    """One box of a diagram."""

    title: str
    text: str
    files: tuple[str, ...] = ()
    """Paths relative to `src/gridpact`."""
    style: str = ""
    """CSS class of the frame. `ledger` is green, and marks steps that every replica executes."""


SLOT_STEPS = (
    Box("1. Plan", "Homes forecast their energy, and plan their batteries."),
    Box("2. Trade", "The market decides who trades how much, and at what price."),
    Box("3. Settle", "Meter readings decide the bills, damages and scores."),
    Box("4. Trace", "Carbon follows the power flow to each consumer."),
)
LEDGER = Box("5. Agree", "Validators put the steps into a chain of blocks.", style="ledger")
ANCHORS = Box("6. Anchor", "A parent chain records block hashes.")
CHECKS = Box("Check", "Proofs and audits use these blocks.")

ORDER_PATH = (
    Box(
        "1. Quote",
        "A household agent or a meter program quotes.",
        ("markets/order_book/simulated/orders.py", "apps/meter/orders.py"),
    ),
    Box(
        "2. Sign and submit",
        "The signed order goes to an engine, directly or over HTTP.",
        ("node/transactions/wallet.py", "apps/web/api/ledger.py"),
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
        style="ledger",
    ),
    Box(
        "5. Clear",
        "After gate closure, the market's matching function turns orders into contracts.",
        ("markets/order_book/ledger/clearing.py", "markets/auction/matching.py"),
        style="ledger",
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
        style="ledger",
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
        style="ledger",
    ),
    Box(
        "5. Settle",
        "Readings become bill lines and postings that sum to zero.",
        ("ledger/rules/metered_settlement.py", "ledger/rules/postings.py"),
        style="ledger",
    ),
    Box(
        "6. Prove",
        "The member gets a proof of the bill and checks it offline.",
        ("node/verification/prover.py", "apps/cli/proofs/verify.py"),
    ),
)
PHASES = {
    Phase.OPEN: "Members submit and cancel orders.",
    Phase.CLOSED: "Members reveal any sealed orders.",
    Phase.REVEALED: "Sealed orders only: unrevealed ones forfeit their deposit.",
    Phase.CLEARED: "Contracts exist, and can be curtailed.",
    Phase.DELIVERED: "Meters report their readings.",
    Phase.METERED: "Every meter has a reading.",
    Phase.SETTLED: "Bill lines are posted. Readings can still be corrected.",
    Phase.FINAL: "Corrections are settled, and the slot is archived.",
}

# Orders as (cents per kWh, kWh), in merit order.
BIDS = ((28, 2), (24, 2), (20, 2), (12, 3))
OFFERS = ((8, 3), (14, 2), (18, 2), (26, 2))


def draw_diagrams() -> dict[str, str]:
    """Return the SVG text of every diagram, by file name."""
    return {
        "how-it-works.svg": _draw_slot(),
        "packages.svg": _draw_column(_read_packages()),
        "order-path.svg": _draw_column(ORDER_PATH),
        "reading-path.svg": _draw_column(READING_PATH),
        "slot-phases.svg": _draw_phases(),
        "supply-demand.svg": _draw_supply_and_demand(),
        "validator-network.svg": _draw_validators(),
        "merkle-proof.svg": _draw_merkle_proof(),
        "carbon-flow.svg": _draw_carbon_flow(),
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
    """Draw the steps of a slot, the ledger beside them, and anchors and checks below."""
    step_width, ledger_left, half = 258, 288, (WIDTH - 14) // 2
    shapes, edges = _stack_boxes(SLOT_STEPS, step_width)
    for top, bottom in edges[1:]:  # A home's plan stays with the home.
        route = f"M{step_width + 3} {(top + bottom) // 2}H{ledger_left - 4}"
        shapes.append(_draw_arrow(route, "signed"))
    end = edges[-1][1]
    shapes.append(_draw_box(LEDGER, ledger_left, 1, WIDTH - ledger_left - 1, end - 1)[0])
    top = end + GAP + 8
    anchors, bottom = _draw_box(ANCHORS, 1, top, half)
    checks, _ = _draw_box(CHECKS, half + 13, top, half)
    to_anchors = _draw_arrow(f"M{ledger_left + 14} {end + 3}v9H{half // 2}V{top - 3}", "signed")
    to_checks = _draw_arrow(f"M{(ledger_left + WIDTH) // 2} {end + 3}V{top - 3}", "signed")
    return _wrap_svg([*shapes, anchors, checks, to_anchors, to_checks], bottom + 1)


def _draw_phases() -> str:
    """Draw the phases of a slot, with the loop that opens another gate."""
    width = WIDTH - 44
    boxes = [
        Box(phase.name.lower(), PHASES[phase], style="omitted" if phase is Phase.REVEALED else "")
        for phase in Phase
    ]
    shapes, edges = _stack_boxes(boxes, width)
    middle = {phase: sum(edge) // 2 for phase, edge in zip(Phase, edges, strict=True)}
    start, end = middle[Phase.CLEARED], middle[Phase.OPEN]
    shapes.append(_draw_arrow(f"M{width + 3} {start}h18V{end}h-17"))
    shapes.append(_draw_vertical_label("another gate", WIDTH - 5, (start + end) // 2))
    return _wrap_svg(shapes, edges[-1][1] + 1)


def _draw_supply_and_demand() -> str:
    """Draw an order book's curves, and the price and volume at which `uniform` clears it."""
    bids, offers = (
        Orders.of(
            price_micro_per_kwh=[cents * MICRO_PER_CENT for cents, _ in side],
            energy_wh=[kwh * 1000 for _, kwh in side],
        )
        for side in (BIDS, OFFERS)
    )
    trades = uniform_price.match(bids, offers, TieRule.PRO_RATA).trades
    price_cents = int(trades.price_sum_micro_per_kwh[0]) / 2 / MICRO_PER_CENT
    traded_kwh = int(trades.energy_wh.sum()) / 1000

    left, bottom, per_kwh, per_cent = 52, 250, 37, 8
    shapes = [tag("path", d=f"M{left} 4V{bottom}H{WIDTH - 4}")]
    shapes += [_draw_label(str(kwh), left + kwh * per_kwh, bottom + 19) for kwh in range(0, 10, 2)]
    shapes += [_draw_label(str(ct), left - 15, bottom - ct * per_cent + 5) for ct in (10, 20, 30)]
    for side, style in ((BIDS, "bid"), (OFFERS, "offer")):
        steps = "".join(f"V{bottom - cents * per_cent}h{kwh * per_kwh}" for cents, kwh in side)
        shapes.append(
            tag("path", d=f"M{left} {bottom - side[0][0] * per_cent}{steps}", class_=style)
        )
    price_y = round(bottom - price_cents * per_cent)
    shapes += [
        tag("path", d=f"M{left} {price_y}h{traded_kwh * per_kwh:g}V{bottom}", class_="omitted"),
        _draw_label(f"{traded_kwh:g} kWh at {price_cents:g} cents", left + 76, price_y - 7),
        _draw_label("Demand (bids)", left + 78, 18, "title"),
        _draw_label("Supply (offers)", WIDTH - 74, 33, "title"),
        _draw_label("Energy, kWh", (left + WIDTH) // 2, bottom + 40),
        _draw_vertical_label("Price, cents/kWh", 14, bottom // 2),
    ]
    return _wrap_svg(shapes, bottom + 48)


def _draw_validators() -> str:
    """Draw four fully connected validators, and a client of one of them."""
    width, height = 146, 74
    right = WIDTH - width - 1
    corners = [(left, top) for top in (120, 270) for left in (1, right)]
    shapes = []
    for (left_a, top_a), (left_b, top_b) in combinations(corners, 2):
        # Lines join the centres, and the opaque boxes cover their ends.
        start = f"M{left_a + width // 2} {top_a + height // 2}"
        shapes.append(tag("path", d=f"{start}l{left_b - left_a} {top_b - top_a}", class_="signed"))
    for number, (left, top) in enumerate(corners, 1):
        validator = Box(f"Validator {number}", "Own ledger, keys and signer")
        shapes.append(_draw_box(validator, left, top, width, height)[0])
    client = Box("Client", "Submits a signed transaction to any validator, and receives a receipt.")
    shape, bottom = _draw_box(client, 1, 1, WIDTH - 2)
    shapes += [
        shape,
        _draw_arrow(f"M{width // 2} {bottom + 3}V117"),
        _draw_label("RPC socket", width // 2 + 52, 103),
        _draw_label("Green: peer connections over TLS 1.3", WIDTH // 2, 370),
    ]
    return _wrap_svg(shapes, 378)


def _draw_merkle_proof() -> str:
    """Draw the path from a bill to the block hash, with the sibling hashes of the proof."""
    # Each node has a label, a style, its centre, its level and its parent's centre.
    nodes = (
        ("Block hash", "ledger", 200, 0, None),
        ("Merkle root", "ledger", 200, 1, 200),
        ("Hash", "ledger", 100, 2, 200),
        ("Sibling", "sibling", 300, 2, 200),
        ("Sibling", "sibling", 50, 3, 100),
        ("Your bill", "ledger", 150, 3, 100),
        ("Other", "omitted", 250, 3, 300),
        ("Other", "omitted", 350, 3, 300),
    )
    shapes = []
    for label, style, centre, level, parent in nodes:
        width, top = 130 if centre == WIDTH // 2 else 94, 2 + 66 * level
        frame = {"x": str(centre - width // 2), "y": str(top), "width": str(width), "height": "34"}
        shapes += [tag("rect", class_=style, rx="6", **frame), _draw_label(label, centre, top + 22)]
        if parent is not None:
            route = f"M{centre} {top - 3}L{parent + (centre - parent) // 4} {top - 29}"
            shapes.append(_draw_arrow(route, {"ledger": "signed", "omitted": style}.get(style, "")))
    legend = ("Green: you compute these hashes.", "Blue: the proof supplies them.")
    for row, line in enumerate((*legend, "Dashed: other members' data stays hidden.")):
        shapes.append(_draw_label(line, WIDTH // 2, 262 + row * LINE_HEIGHT))
    return _wrap_svg(shapes, 310)


def _draw_carbon_flow() -> str:
    """Draw a lossless feeder of two buses, with the intensities that tracing computes."""
    source_kw, load_kw = np.array([6, 3, 4]), np.array([5, 8])
    source_g_per_kwh = np.array([450, 0, 0])
    network = FlowNetwork(
        bus_ids=("Bus A", "Bus B"),
        branch_ids=("Line",),
        from_bus=np.array([0]),
        to_bus=np.array([1]),
        source_ids=("Grid", "PV A", "PV B"),
        source_bus=np.array([0, 0, 1]),
        source_kind=np.full(3, SourceKind.GENERATION),
        load_ids=("Load A", "Load B"),
        load_bus=np.array([0, 1]),
        load_kind=np.full(2, LoadKind.CONSUMPTION),
    )
    line_kw = load_kw[1] - source_kw[2]
    powers_kw = (source_kw, load_kw, [line_kw], [-line_kw])
    flow = SolvedFlow(network, *(np.array([kw]) / 1000 for kw in powers_kw))
    bus_g_per_kwh = trace(flow, source_g_per_kwh / 1000).bus_t_per_mwh[0] * 1000

    width, columns, rows = 112, (1, 144, 287), (1, 108, 215)
    shapes = []
    for index, (column, row) in enumerate(((1, 0), (0, 1), (0, 2))):
        # The no-break space keeps a number on the line of its unit.
        text = f"{source_kw[index]} kW at {source_g_per_kwh[index]}\u00a0g/kWh"
        box = Box(network.source_ids[index], text)
        shapes.append(_draw_box(box, columns[column], rows[row], width, 74)[0])
    for bus, top in enumerate(rows[1:]):
        intensity = f"{bus_g_per_kwh[bus]:.0f}\u00a0g/kWh"
        mix = Box(network.bus_ids[bus], f"Mixes to {intensity}", style="ledger")
        load = Box(network.load_ids[bus], f"{load_kw[bus]} kW at {intensity}")
        shapes += [
            _draw_box(mix, columns[1], top, width, 74)[0],
            _draw_box(load, columns[2], top, width, 74)[0],
            _draw_arrow(f"M{WIDTH // 2} {top - 30}v27"),
            *(_draw_arrow(f"M{left + width + 3} {top + 37}h25") for left in columns[:2]),
        ]
    shapes.append(_draw_label(f"{line_kw} kW", WIDTH // 2 + 30, rows[2] - 12))
    return _wrap_svg(shapes, rows[2] + 75)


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
    shapes = [tag("rect", class_=box.style or False, **frame)]
    for row, (line, style) in enumerate(lines):
        position = {"x": str(left + PADDING), "y": str(baseline + row * LINE_HEIGHT)}
        shapes.append(tag("text", line, class_=style or False, **position))
    return joined(*shapes), top + height


def _draw_label(text: str, centre: int, baseline: int, style: str = "") -> Html:
    position = {"x": str(centre), "y": str(baseline)}
    return tag("text", text, text_anchor="middle", class_=style or False, **position)


def _draw_vertical_label(text: str, baseline: int, centre: int) -> Html:
    placement = f"translate({baseline} {centre}) rotate(-90)"
    return tag("text", text, text_anchor="middle", transform=placement)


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
