"""The check for direct debits that a pending correction would pay back."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.invoicing.types import round_to_cents
from gridpact.community.modes.lookup import get_mode
from gridpact.community.views.corrections.pending import iterate_adjustments, iterate_waiting_energy
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT, PERMILLE, floor_divide

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.office import Office

_ROUNDING_CENTS = 2
"""A document rounds its rows and its VAT, so it can differ from their exact reversal."""


def check_corrected_debits(office: Office, debits: Sequence[tuple[str, int]]) -> Iterator[Finding]:
    """Warn of corrections that cover a debit, which is given as member and cents."""
    if not debits:
        return
    facts = get_mode(office).read_facts()
    try:
        rows = [(series, row.vat, row.amount_nano) for series, row in iterate_adjustments(facts)]
        energy = iterate_waiting_energy(facts, facts.closed)
        rows += ((series, facts.get_vat(series, day), nano) for series, day, _, nano in energy)
    except InputError:  # `close` reports the missing tax rate.
        return
    credit_nano: Counter[str] = Counter()
    for series, vat, net_nano in rows:
        gross_nano = floor_divide(net_nano * (PERMILLE + vat.rate_permille), PERMILLE)
        credit_nano[series.member] += -gross_nano if series.kind == "invoice" else gross_nano
    for member, nano in credit_nano.items():
        (credit_cents,) = round_to_cents([nano])
        own = [cents for debtor, cents in debits if debtor == member]
        covered = [cents for cents in own if cents <= credit_cents + _ROUNDING_CENTS]
        if credit_cents > 0 and covered:
            text = Message(
                "{name} is debited {amount}, although pending corrections give about {credit} "
                "back. To set them off, bill the next period first. Withdraw a file that is "
                "already written, unless the bank has it.",
                name=facts.people[member].member.name,
                amount=Money(max(covered) * NANO_PER_CENT, office.settings.currency),
                credit=Money(credit_cents * NANO_PER_CENT, office.settings.currency),
            )
            yield Finding("debit_corrected", Level.CONFIRM, text)
