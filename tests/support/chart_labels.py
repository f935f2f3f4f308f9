"""Measurement of charts' labels in a real browser."""

from playwright.sync_api import Page

WIDTHS = (320, 390, 1280)
_MEASURE = """() => {
  const faults = [];
  for (const chart of document.querySelectorAll("svg.chart")) {
    if (!chart.checkVisibility()) continue;
    const frame = (chart.closest(".card") ?? document.body).getBoundingClientRect();
    const labels = [...chart.querySelectorAll("text")].map(text => {
      // The dark background of a pill covers more than its text.
      const shape = text.classList.contains("on-ink") ? text.previousElementSibling : text;
      const matrix = text.getScreenCTM();
      const size = parseFloat(getComputedStyle(text).fontSize) * Math.hypot(matrix.a, matrix.b);
      const isTurned = Math.abs(matrix.b) > 0.01;
      return { name: text.textContent, box: shape.getBoundingClientRect(), size, isTurned };
    });
    const unit = chart.closest(".plot")?.querySelector(".unit");
    if (unit) {
      const range = document.createRange();
      range.selectNodeContents(unit);
      const size = parseFloat(getComputedStyle(unit).fontSize);
      labels.push({ name: unit.textContent, box: range.getBoundingClientRect(), size });
    }
    const shown = labels.filter(label => label.box.width > 0);
    shown.forEach(({ name, box, size, isTurned }, index) => {
      if (size < 10.95) faults.push(`"${name}" has ${size.toFixed(1)} px`);
      if (box.left < frame.left || box.right > frame.right) faults.push(`"${name}" sticks out`);
      // The box around a slanted street name is mostly empty.
      for (const other of isTurned ? [] : shown.slice(0, index).filter(item => !item.isTurned)) {
        const x = Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left);
        const y = Math.min(box.bottom, other.box.bottom) - Math.max(box.top, other.box.top);
        // Lines of text may share their leading.
        if (x > 0 && y > 1) faults.push(`"${name}" overlaps "${other.name}"`);
      }
    });
  }
  return faults;
}"""


def list_label_faults(page: Page, widths: tuple[int, ...] = WIDTHS) -> list[str]:
    """Describe the labels of the page's charts that overlap, leave their card or are below 11 px.

    The page is measured at each width, and then gets its own size back.
    """
    size, faults = page.viewport_size, []
    assert size is not None
    for width in widths:
        page.set_viewport_size({"width": width, "height": size["height"]})
        faults += [f"{width} px: {fault}" for fault in page.evaluate(_MEASURE)]
    page.set_viewport_size(size)
    return faults
