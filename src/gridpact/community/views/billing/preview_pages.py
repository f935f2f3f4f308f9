"""Write the files of a preview: each member's documents and a summary of the gains."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.csv_files import csv_bytes
from gridpact.community.invoicing import write_pdf
from gridpact.community.invoicing.labels import name_kind
from gridpact.community.readings.operator_report import DIFFERENCES, Difference
from gridpact.core.files import OWNER_ONLY, free_name, write_atomically
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.html_page import still_document
from gridpact.core.text.markup import joined, tag
from gridpact.core.text.translation import Energy, Message, list_languages
from gridpact.energy.metering.detection.vocabulary import id_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping
    from pathlib import Path

    from gridpact.community.views.billing.preview import Preview

NAMES_MAX = 5
"""Maximum number of members without readings that the page names."""
SUMMARY_FILE = Message("who-gained", context="file name")


def list_page_names() -> list[str]:
    """Return the name of a preview's page in each language."""
    return [f"{id_of(SUMMARY_FILE.translate(language))}.html" for language in list_languages()]


def write_pages(
    preview: Preview, folder: Path, progress: Callable[[int, int], None] = lambda *_: None
) -> list[str]:
    """Write a PDF for each document, and a page and a table for all members.

    Returns:
        the names of the files, the page for all members first.
    """
    files: dict[str, bytes] = {}
    links: dict[str, str] = {}
    for done, outcome in enumerate(preview.outcomes):
        progress(done, len(preview.outcomes))
        for document in outcome.documents:
            kind = preview.translator.render(name_kind(document))
            stem = f"{id_of(outcome.member.name)}-{id_of(kind)}"
            name = free_name(f"{stem}.pdf", files)
            files[name] = write_pdf(document)
            links.setdefault(outcome.member.name, name)
    name, rows = id_of(preview.translator.render(SUMMARY_FILE)), _tabulate_gains(preview)
    separator = preview.translator.list_separator
    files = {
        f"{name}.html": _write_summary_page(preview, rows, links).encode(),
        f"{name}.csv": csv_bytes([[cell_text(row[0]), *row[1:]] for row in rows], separator),
        **files,
    }
    if preview.differences:
        files[DIFFERENCES] = csv_bytes([Difference._fields, *preview.differences])
    for name, data in files.items():
        write_atomically(folder / name, data, OWNER_ONLY)
    return list(files)


def _tabulate_gains(preview: Preview) -> list[list[str]]:
    """Return the summary table: header, members with the largest gain first, and a total."""
    translator = preview.translator
    ordered = sorted(
        preview.outcomes, key=lambda outcome: (-outcome.gain_cents, outcome.member.name)
    )
    table = [
        (
            outcome.gain_cents,
            *outcome.owed_cents,
            *(side.shared_wh for side in (outcome.taken, outcome.fed_in)),
        )
        for outcome in ordered
    ]
    names = [*(outcome.member.name for outcome in ordered), translator.gettext("Total")]
    symbol = "€" if translator.currency == "EUR" else translator.currency
    sums = tuple(map(sum, zip(*table, strict=True)))
    return [
        [
            translator.gettext("Member"),
            translator.gettext("gains {currency}", currency=symbol),
            translator.gettext("pays {currency}", currency=symbol),
            translator.gettext("gets {currency}", currency=symbol),
            translator.gettext("took kWh"),
            translator.gettext("delivered kWh"),
        ],
        *(
            [
                name,
                *(translator.format_fraction(cents, 100, 2) for cents in row[:3]),
                *(translator.format_fraction(wh, 1000, 1) for wh in row[3:]),
            ]
            for name, row in zip(names, [*table, sums], strict=True)
        ),
    ]


def _describe_assumptions(preview: Preview) -> str:
    """Describe the assumed prices and name the members with missing readings."""
    translator, prices = preview.translator, preview.prices

    def format_range(*prices_micro: int) -> str:
        cents = (Decimal(price).scaleb(-4) for price in prices_micro)
        return "\N{EN DASH}".join(map(translator.format_number, cents))

    parts = [translator.gettext("{price} from the community", price=format_range(*preview.paid))]
    if preview.got != preview.paid:
        parts.append(
            translator.gettext("{price} for delivery to it", price=format_range(*preview.got))
        )
    sentences = [
        translator.gettext(
            "Assumed, in cents per kWh: {shared}, {retail} from own suppliers, "
            "{feed_in} for feed-in, {network_fee} network fee.",
            shared=", ".join(parts),
            retail=format_range(prices.retail),
            feed_in=format_range(prices.feed_in),
            network_fee=format_range(prices.network_fee),
        )
    ]
    if prices.fee_per_month:
        fee = translator.format_price(prices.fee_per_month, translator.currency)
        sentences.append(translator.gettext("Membership fee: {fee} per month.", fee=fee))
    if preview.lacking:
        names, more = ", ".join(preview.lacking[:NAMES_MAX]), len(preview.lacking) - NAMES_MAX
        if more > 0:
            names = translator.gettext("{names} and {more} more", names=names, more=more)
        sentences.append(
            translator.gettext("Readings are missing or estimated for: {names}.", names=names)
        )
    return " ".join(sentences)


def _summarize(preview: Preview) -> Iterator[Message]:
    """Yield the headline of the page, then the sentences that explain it."""
    outcomes, format_cents = preview.outcomes, preview.translator.format_cents
    gain_cents = sum(outcome.gain_cents for outcome in outcomes)
    if gain_cents < 0:
        yield Message("Lost {amount} together", amount=format_cents(-gain_cents))
        yield Message("Together, members are this much worse off than without the community.")
    else:
        yield Message("Gained {amount} together", amount=format_cents(gain_cents))
        yield Message("Together, members are this much better off than without the community.")
    taken = [outcome.taken for outcome in outcomes]
    fed_in = [outcome.fed_in for outcome in outcomes]
    consumption_percent, feed_in_percent = (
        100 * sum(side.shared_wh for side in sides) // max(1, sum(side.whole_wh for side in sides))
        for sides in (taken, fed_in)
    )
    yield Message(
        "They shared {energy}: {consumption}% of their consumption "
        "and {feed_in}% of their feed-in.",
        energy=Energy(round(sum(side.shared_wh for side in taken), -2)),
        consumption=consumption_percent,
        feed_in=feed_in_percent,
    )
    if preview.kept_cents > 0:
        yield Message("The community keeps {amount}.", amount=format_cents(preview.kept_cents))
    elif preview.kept_cents < 0:
        yield Message(
            "The community pays {amount} on top.", amount=format_cents(-preview.kept_cents)
        )


def _write_summary_page(preview: Preview, rows: list[list[str]], links: Mapping[str, str]) -> str:
    """Write the table as a page, with links to the members' documents."""
    translator = preview.translator
    headline, *explained = map(translator.render, _summarize(preview))
    period = translator.format_period(preview.days[0], preview.days[-1])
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
    masthead = tag("span", preview.community), tag("span", translator.gettext("Preview"))
    body = joined(
        tag(
            "header",
            tag("p", *masthead, class_="masthead"),
            tag("h1", headline),
            tag("p", period),
            tag("p", " ".join(explained)),
            tag("p", _describe_assumptions(preview)),
        ),
        tag("main", tag("section", tag("div", table, class_="scroll"), class_="energy")),
    )
    return still_document(f"{headline}, {period}", body, translator.language.replace("_", "-"))
