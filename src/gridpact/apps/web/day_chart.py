"""Chart of a member's day, with consumption drawn upwards and feed-in downwards."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.text.markup import Html, tag

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.web.words import Words

HEIGHT = 1000
"""Height of the tallest bar, in SVG units."""
SERIES = ("community", "elsewhere")
"""Sources or destinations of energy, in legend order."""


@dataclass(frozen=True, slots=True)
class DayCurve:
    """Energies of a member in each interval of a day, Wh."""

    taken: Sequence[int]
    from_community: Sequence[int]
    """Part of the consumption that the community supplied."""
    given: Sequence[int]
    to_community: Sequence[int]
    """Part of the feed-in that the community used."""
    estimated: Sequence[int] = ()
    """Indices of intervals without a reading."""
    substitute: Sequence[int] = ()
    """Indices of intervals with a final substitute value of the grid operator."""
    provisional: Sequence[int] = ()
    """Indices of intervals whose value the grid operator will replace."""


def day_chart(words: Words, curve: DayCurve) -> Html:
    """Draw bars for each interval, the community's part of each in its own colour."""
    max_wh = max(1, *curve.taken, *curve.given)
    up = HEIGHT * max(curve.taken, default=0) // max_wh
    down = HEIGHT * max(curve.given, default=0) // max_wh
    count = len(curve.taken)
    bars = [
        _outline_bars(curve.taken, curve.from_community, max_wh, up, -1),
        _outline_bars(curve.given, curve.to_community, max_wh, up, 1),
    ]
    marks = {
        "substitute": curve.substitute,
        "provisional": curve.provisional,
        "estimated": curve.estimated,
    }
    drawing = tag(
        "svg",
        *(
            tag("path", d=path, class_=name)
            for series in bars
            for name, path in series.items()
            if path
        ),
        tag("path", d=f"M0 {up}H{count}", class_="axis"),
        *(_mark_on_axis(name, indices, up) for name, indices in marks.items() if indices),
        viewBox=f"0 0 {count} {max(1, up + down)}",
        preserveAspectRatio="none",
        role="img",
        aria_label=words("chart.label"),
    )
    hours = tag("p", *(tag("span", f"{hour}") for hour in (0, 6, 12, 18, 24)), class_="hours")
    drawn = {name for series in bars for name, path in series.items() if path}
    names = (tag("span", words(f"chart.{name}"), class_=name) for name in SERIES if name in drawn)
    below = tag("small", words("chart.below")) if any(curve.given) else Html()
    quality = (
        tag("span", words(f"chart.{name}", len(indices), count), class_=name)
        for name, indices in marks.items()
        if indices
    )
    return tag("figure", drawing, hours, tag("figcaption", *names, *quality, below), class_="day")


def _mark_on_axis(name: str, indices: Sequence[int], zero: int) -> Html:
    """Mark intervals on the axis, because their quality applies to both directions."""
    return tag("path", d="".join(f"M{index} {zero}h1" for index in indices), class_=name)


def _outline_bars(
    totals: Sequence[int], part: Sequence[int], max_wh: int, zero: int, direction: int
) -> dict[str, str]:
    """Return the outlines of all bars of one direction, the community's part next to the axis."""
    community, elsewhere = [], []
    for index, (all_wh, shared_wh) in enumerate(zip(totals, part, strict=True)):
        near, far = (HEIGHT * wh // max_wh for wh in (shared_wh, all_wh))
        if near:
            community.append(f"M{index} {zero}v{direction * near}h1v{-direction * near}z")
        if far > near:
            height = far - near
            start = zero + direction * near
            elsewhere.append(f"M{index} {start}v{direction * height}h1v{-direction * height}z")
    return {"community": "".join(community), "elsewhere": "".join(elsewhere)}
