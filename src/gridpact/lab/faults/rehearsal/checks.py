"""The checks at the end of a rehearsal."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import date

from gridpact.lab.faults.history import Chain, History, Write, list_divergences, whole_chain
from gridpact.lab.faults.rehearsal.invoices import Recomputation
from gridpact.lab.faults.rehearsal.village import Village
from gridpact.ledger.kernel.blocks import Receipt


def check_ledgers(chains: Mapping[str, Chain], receipts: Sequence[Receipt]) -> list[str]:
    """Describe ledgers that diverge, or that lack a receipt which a client received.

    In a ledger restored from a snapshot, the first block's hash covers the earlier receipts.
    """
    history, whole = History(), whole_chain(chains)
    history.writes = [Write(0, "", 0, item.transaction, 0, receipt=item) for item in receipts]
    problems = list_divergences(chains)
    for name, chain in chains.items():
        if lost := history.lost(chain, whole):
            problems.append(
                f"lost: {name} lacks {len(lost)} of the acknowledged transactions, such as "
                f"{lost[0].transaction.hex()}"
            )
    return problems


def check_readings(market: Recomputation, village: Village, days: Sequence[date]) -> list[str]:
    """Describe each day whose readings on the ledger differ from its final, correct meter file."""
    return [
        f"readings: the ledger's readings of {day} differ from the imported file"
        for day in days
        if market.files[str(day)] != village.measure(day)
    ]
