"""The VAT within the amounts of a member's account that will never be paid.

A write-off names one document, but its VAT depends on others too: later documents correct its rows,
and it may have brought earlier amounts forward. So the loss is divided among *supplies*, each of
which is a document's own rows together with all corrections of them.
"""

from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.invoicing.types import Vat, VatTotal
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.invoicing.types import Document

REMAINDER_MAX_CENTS = 100
"""The largest write-off that counts as a remainder, and not as a bad debt."""
_REVERSE_CHARGE = -1
"""Stands for the rate of a purchase whose VAT the community owes, and which states none."""


def split_write_offs(
    documents: Sequence[Document], written_off: Mapping[str, int], balance_cents: int
) -> Iterator[tuple[Document, VatTotal]]:
    """Yield the amounts by which write-offs reduce each document's supply, if it is taxed.

    Args:
        documents: all documents between a member and the community, in order of issue.
        written_off: the cents by payment reference; positive if the member owed them.
        balance_cents: the balance of the account; positive if the member owes it.
    """
    for sign in (1, -1):  # Sales and purchases have separate VAT.
        issued = [item for item in documents if item.sign == sign]
        side, losses = _find_valid(issued), _list_losses(issued, written_off)
        lost_cents = sum(losses.values())
        if lost_cents > REMAINDER_MAX_CENTS:
            # A correction has taken back its own VAT. While its credit is unused, it covers a
            # part of the debt, whose VAT would otherwise be taken back twice.
            credited_cents = sum(
                max(0, -item.total_cents - item.withheld_cents) for item in side.values()
            )
            lost_cents -= min(lost_cents, credited_cents, max(0, -sign * balance_cents))
        if lost_cents > 0:
            yield from _split_debts(side, losses, lost_cents)
        elif lost_cents < 0:
            yield from _split_credits(side, losses, lost_cents)


def _find_valid(issued: Sequence[Document]) -> dict[str, Document]:
    """Return the latest document of each reference. What was brought forward stays on it."""
    latest: dict[str, Document] = {}
    for document in issued:
        earlier = latest.get(document.reference, document)
        valid = replace(document, lines=()) if document.cancels else document
        latest[document.reference] = replace(valid, brought_forward=earlier.brought_forward)
    return latest


def _list_losses(issued: Sequence[Document], written_off: Mapping[str, int]) -> dict[str, int]:
    """Return the cents that the seller loses, without overpayments and opening balances."""
    documents = _find_valid(issued)
    billed = {name: item.total_cents + item.withheld_cents for name, item in documents.items()}
    # If a cancelled document was paid, its difference from the replacement is open.
    changes = defaultdict(list)
    for item in (item for item in issued if not item.cancels):
        own_cents = item.total_cents + item.withheld_cents
        changes[item.reference].append(billed[item.reference] - own_cents)
    losses = {}
    for reference, document in documents.items():
        for amount in document.brought_forward or ():
            cents = document.sign * amount.cents
            billed[reference] += limit_cents(cents, billed.get(amount.reference, 0))
        lost_cents = document.sign * written_off.get(reference, 0)
        bounds = billed[reference], *changes[reference]
        if cents := max((limit_cents(lost_cents, bound) for bound in bounds), key=abs):
            losses[reference] = cents
    return losses


def _split_debts(
    documents: Mapping[str, Document], losses: Mapping[str, int], lost_cents: int
) -> Iterator[tuple[Document, VatTotal]]:
    """Assign a loss to the written-off supplies, and any excess to those connected with them."""
    supplies, connected = _sum_supplies(documents)
    near = {other for reference in losses for other in connected[reference]}
    positions = {reference: index for index, reference in enumerate(documents)}
    last = max(positions[reference] for reference in losses)
    order = sorted(
        documents,
        key=lambda name: (name not in losses, name not in near, abs(positions[name] - last)),
    )
    shares = Counter[str]()
    for reference, cents in [*losses.items(), *((name, lost_cents) for name in order)]:
        free_cents = supplies[reference].total() - shares[reference]
        shares[reference] += max(0, min(cents, free_cents, lost_cents - shares.total()))
    for reference, cents in (+shares).items():
        yield from _split_by_rate(documents[reference], supplies[reference], cents)


def _split_credits(
    documents: Mapping[str, Document], losses: Mapping[str, int], lost_cents: int
) -> Iterator[tuple[Document, VatTotal]]:
    """Treat credits that are never paid out as a higher price for the supplies that they correct.

    The credit's own rows would be wrong after a correction of VAT, where they nearly cancel out.
    """
    supplies, connected = _sum_supplies(documents)
    for reference, cents in losses.items():
        if (share_cents := max(cents, lost_cents)) >= 0:
            continue
        lost_cents -= share_cents
        others = (supplies[name] for name in documents if name in connected[reference])
        corrected, own = sum(others, Counter[int]()), -supplies[reference]
        if documents[reference].replaces and documents[reference].total_cents > 0:
            corrected = +supplies[reference] or corrected  # It has corrected its own supply.
        # A refund that corrects nothing, or the whole of a supply, has only its own rates.
        rates = own if own.total() >= -share_cents else corrected
        rates = rates or -_sum_gross(documents[reference])
        yield from _split_by_rate(documents[reference], rates, share_cents)


def _sum_supplies(
    documents: Mapping[str, Document],
) -> tuple[dict[str, Counter[int]], dict[str, set[str]]]:
    """Return each supply's gross cents by rate, and the documents that share amounts with it."""
    supplies = {reference: _sum_gross(document) for reference, document in documents.items()}
    connected = defaultdict[str, set[str]](set)
    for reference, document in documents.items():
        connected[reference] |= {amount.reference for amount in document.brought_forward or ()}
        corrections = defaultdict(list)
        for line in document.lines:
            originals = (
                other.reference
                for other in (document, *documents.values())
                if other.purpose == document.purpose
                and other.first_day <= (line.first_day or document.first_day) <= other.last_day
            )
            if (original := next(originals, reference)) != reference:
                corrections[original].append(line)
        for original, lines in corrections.items():
            gross = _sum_gross(replace(document, lines=tuple(lines)))
            supplies[reference].subtract(gross)
            supplies[original].update(gross)
            connected[reference].add(original)
            connected[original].add(reference)
    return supplies, connected


def _sum_gross(document: Document) -> Counter[int]:
    """Return a document's cents with VAT, by the rate in thousandths."""
    cents = Counter[int]()
    for total in document.vat_totals:
        is_owed = total.vat.category == "AE" and document.kind == "self_billed"
        rate = _REVERSE_CHARGE if is_owed else total.vat.rate_permille
        cents[rate] += total.net_cents + total.vat_cents
    return cents


def _split_by_rate(
    document: Document, gross: Counter[int], lost_cents: int
) -> Iterator[tuple[Document, VatTotal]]:
    """Divide a loss among the VAT rates, in proportion to their gross amounts."""
    total_cents, running_cents, assigned_cents = gross.total(), 0, 0
    for rate, cents in gross.items():
        # Rounding the running sum makes the parts add up to the loss.
        running_cents += cents
        part_cents = _round(running_cents * lost_cents, total_cents) - assigned_cents
        assigned_cents += part_cents
        if rate == _REVERSE_CHARGE:
            if part_cents:
                yield document, VatTotal(Vat("AE"), part_cents, 0)
        elif vat_cents := _round(part_cents * rate, 1000 + rate):
            yield document, VatTotal(Vat("S", rate), part_cents - vat_cents, vat_cents)


def limit_cents(cents: int, bound_cents: int) -> int:
    """Return the part of an amount that lies between zero and a limit of either sign."""
    return sorted((0, cents, bound_cents))[1]


def _round(numerator: int, denominator: int) -> int:
    """Divide by a positive number, rounding a half away from zero."""
    quotient = floor_divide(2 * abs(numerator) + denominator, 2 * denominator)
    return quotient if numerator >= 0 else -quotient
