"""Write the pages of a preview: documents, and a list of what each member gains."""

from __future__ import annotations

import csv
import io
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.invoicing import write_pdf
from gridpact.community.readings.operator_report import DIFFERENCES, Difference
from gridpact.community.words import WORDS, say
from gridpact.core.files import free_name
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.markup import joined, tag
from gridpact.energy.metering.member_detection import id_of
from gridpact.simulation.reports.page.document import still_document

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from pathlib import Path

    from gridpact.community.preview import Preview

NAMES_MAX = 5
"""Of members without readings that the page names."""
NAMES = {*(f"{name}{end}" for name in WORDS["file"] for end in (".html", ".csv")), DIFFERENCES}


def is_page(name: str) -> bool:
    """Tell whether `write_pages` may have written a file of this name."""
    return name in NAMES or name.endswith(".pdf")


def write_pages(found: Preview, folder: Path) -> list[str]:
    """Write a PDF for each document, and a page and a table for all members.

    Returns:
        the names of the files, the page for all members first.
    """
    files: dict[str, bytes] = {}
    links: dict[str, str] = {}
    for one in found.outcomes:
        for document in one.documents:
            stem = f"{id_of(one.member.name)}-{id_of(found.wording.say(document.kind))}"
            name = free_name(f"{stem}.pdf", files)
            files[name] = write_pdf(document)
            links.setdefault(one.member.name, name)
    name, rows = say(found.wording, "file"), _rows(found)
    separator = ";" if found.wording.language == "de" else ","
    files = {
        f"{name}.html": _gained_page(found, rows, links).encode(),
        f"{name}.csv": csv_bytes([[cell_text(row[0]), *row[1:]] for row in rows], separator),
        **files,
    }
    if found.differences:
        files[DIFFERENCES] = csv_bytes([Difference._fields, *found.differences])
    for name, data in files.items():
        (folder / name).write_bytes(data)
    return list(files)


def csv_bytes(rows: Iterable[Iterable[object]], separator: str = ",") -> bytes:
    """Write a table that spreadsheets open with its umlauts."""
    stream = io.StringIO()
    csv.writer(stream, delimiter=separator).writerows(rows)
    return stream.getvalue().encode("utf-8-sig")  # without the mark Excel garbles umlauts


def _rows(found: Preview) -> list[list[str]]:
    """Write a heading, a row for each member, the largest gain first, and one for all."""
    wording = found.wording
    ordered = sorted(found.outcomes, key=lambda one: (-one.gain_cents, one.member.name))
    table = [
        (
            one.gain_cents,
            *one.owed_cents,
            *(side.shared_wh for side in (one.taken, one.fed_in)),
        )
        for one in ordered
    ]
    names = [*(one.member.name for one in ordered), wording.say("total")]
    sums = tuple(map(sum, zip(*table, strict=True)))
    return [
        say(wording, "columns").split("|"),
        *(
            [
                name,
                *(wording.number(Decimal(cents).scaleb(-2), 2) for cents in row[:3]),
                *(wording.number(round(Decimal(wh).scaleb(-3), 1), 1) for wh in row[3:]),
            ]
            for name, row in zip(names, [*table, sums], strict=True)
        ),
    ]


def _basis(found: Preview) -> str:
    """Say at which prices gains are computed, and of whom readings are missing."""
    wording, prices = found.wording, found.prices
    got = found.got if found.got != found.paid else ()
    ranges = (found.paid, got, [prices.retail], [prices.feed_in], [prices.network_fee])
    parts = (
        "\N{EN DASH}".join(wording.number(Decimal(each).scaleb(-4)) for each in range_) + f" {what}"
        for what, range_ in zip(say(wording, "prices").split("|"), ranges, strict=True)
        if range_
    )
    said = [say(wording, "assumed", ", ".join(parts))]
    if prices.fee_per_month:
        fee = wording.euros(Decimal(prices.fee_per_month).scaleb(-6))
        said.append(say(wording, "monthly", fee))
    if found.lacking:
        names, more = ", ".join(found.lacking[:NAMES_MAX]), len(found.lacking) - NAMES_MAX
        names = say(wording, "more", names, more) if more > 0 else names
        said.append(say(wording, "lacking", names))
    return " ".join(said)


def _gained_page(found: Preview, rows: list[list[str]], links: Mapping[str, str]) -> str:
    """Write the table as a page, with links to the members' documents."""
    wording, outcomes = found.wording, found.outcomes
    taken, fed_in = ([one.taken for one in outcomes], [one.fed_in for one in outcomes])
    shares = [
        100 * sum(side.shared_wh for side in sides) // max(1, sum(side.whole_wh for side in sides))
        for sides in (taken, fed_in)
    ]
    shared = wording.energy(round(sum(side.shared_wh for side in taken), -2))
    gain_cents = sum(one.gain_cents for one in outcomes)
    lost = "_lost" if gain_cents < 0 else ""
    headline = say(wording, f"headline{lost}", wording.money(abs(gain_cents)))
    explained = [say(wording, f"explained{lost}"), say(wording, "shared", shared, *shares)]
    if kept := found.kept_cents:
        explained.append(say(wording, "keeps" if kept > 0 else "tops_up", wording.money(abs(kept))))
    period = wording.period(found.days[0], found.days[-1])
    head, *members, total = rows
    linked = (
        [tag("a", name, href=links[name]) if name in links else name, *cells]
        for name, *cells in members
    )
    table = tag(
        "table",
        tag("thead", tag("tr", *(tag("th", name, scope="col") for name in head))),
        tag("tbody", *(tag("tr", *(tag("td", cell) for cell in row)) for row in linked)),
        tag("tfoot", tag("tr", *(tag("td", cell) for cell in total))),
    )
    masthead = tag("span", found.community), tag("span", wording.say("preview"))
    body = joined(
        tag(
            "header",
            tag("p", *masthead, class_="masthead"),
            tag("h1", headline),
            tag("p", period),
            tag("p", " ".join(explained)),
            tag("p", _basis(found)),
        ),
        tag("main", tag("section", tag("div", table, class_="scroll"), class_="energy")),
    )
    return still_document(f"{headline}, {period}", body, wording.language)
