"""Panels of a time chart that needs no script.

The SVG stretches to the page's width. Its labels are HTML, so they keep their size on a phone.
"""

from math import ceil, floor, log10
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.text.amounts import real_text
from gridpact.core.text.markup import Html, joined, tag

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model.carbon import FloatArray

HEIGHT = 240
"""Height of a panel in SVG units, of which whole ones are finer than a pixel."""


class TimeAxis(NamedTuple):
    """Steps of one SVG unit each."""

    steps: int
    ticks: Mapping[int, str]
    """Labels by the step at whose start they stand."""


class Band(NamedTuple):
    """An area between two values per step, or a line if they are equal; NaN leaves a gap."""

    label: str
    style: str
    """CSS classes."""
    low: FloatArray
    high: FloatArray


def draw_panel(title: str, axis: TimeAxis, bands: Sequence[Band], *covered: float) -> Html:
    """Draw bands on a labelled scale that includes the `covered` values; empty without bands."""
    if not bands:
        return Html()
    values = np.concatenate([covered, *(edge for band in bands for edge in (band.low, band.high))])
    levels, digits = _choose_levels(float(np.nanmin(values)), float(np.nanmax(values)))
    rules = [f"M0 {HEIGHT * n // (len(levels) - 1)}H{axis.steps}" for n in range(len(levels))]
    rules += [f"M{step} 0V{HEIGHT}" for step in axis.ticks]
    ticks = (
        tag("span", label, style=f"left:{step / axis.steps:.1%}")
        for step, label in axis.ticks.items()
    )
    return tag(
        "figure",
        _draw_bands(title, axis, bands, (levels[0], levels[-1]), "".join(rules)),
        tag("div", *(tag("span", real_text(level, digits)) for level in levels), class_="levels"),
        tag("div", *ticks, class_="ticks"),
    )


def draw_strip(title: str, axis: TimeAxis, bands: Sequence[Band]) -> Html:
    """Draw bands between 0 and 1 as a low strip without a scale."""
    return tag("figure", _draw_bands(title, axis, bands, (0, 1), ""), class_="strip")


def _draw_bands(
    title: str, axis: TimeAxis, bands: Sequence[Band], scale: tuple[float, float], rules: str
) -> Html:
    styles = {band.label: band.style for band in bands}
    legend = (tag("span", label, class_=style) for label, style in styles.items())
    picture = tag(
        "svg",
        tag("path", class_="rules", d=rules),
        *(tag("path", class_=band.style, d=_outline(band, *scale)) for band in bands),
        viewBox=f"0 0 {axis.steps} {HEIGHT}",
        preserveAspectRatio="none",
        role="img",
        aria_label=title,
    )
    return joined(tag("figcaption", tag("b", title), *legend), picture)


def _choose_levels(low: float, high: float) -> tuple[list[float], int]:
    """Return a few round values that span a range, and the decimal places that they need.

    >>> _choose_levels(-3.2, 11), _choose_levels(0, 0)
    (([-5, 0, 5, 10, 15], 0), ([0.0, 0.5, 1.0], 1))
    """
    if high == low:
        high = low + 1
    least = (high - low) / 4
    magnitude = 10 ** floor(log10(least))
    step = next(n * magnitude for n in (1, 2, 5, 10) if n * magnitude >= least)
    levels = [n * step for n in range(floor(low / step), ceil(high / step) + 1)]
    return levels, max(0, -floor(log10(step)))


def _outline(band: Band, bottom: float, top: float) -> str:
    """Return the SVG path along a band's upper edge, and back along its lower one."""
    edges = np.rint((top - np.array([band.high, band.low])) * HEIGHT / (top - bottom))
    is_known = np.concatenate([[False], ~np.isnan(band.high), [False]])
    parts = []
    for first, end in np.flatnonzero(np.diff(is_known)).reshape(-1, 2).tolist():
        upper, lower = edges[:, first:end].astype(int).tolist()
        parts.append(f"M{first} {upper[0]}{_trace_steps(upper, first, 1)}")
        parts.append(f"V{lower[-1]}{_trace_steps(lower[::-1], end, -1)}z")
    return "".join(parts)


def _trace_steps(heights: Sequence[int], start: int, direction: int) -> str:
    """Return the path of a staircase, in which equal steps are merged.

    >>> _trace_steps([5, 5, 7], 10, 1)
    'H12V7H13'
    """
    changes = [n for n in range(1, len(heights)) if heights[n] != heights[n - 1]]
    stairs = "".join([f"H{start + direction * n}V{heights[n]}" for n in changes])
    return f"{stairs}H{start + direction * len(heights)}"
