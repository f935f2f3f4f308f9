"""The checks at the end of a rehearsal."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date
from pathlib import Path

from gridpact.core.files import walk_files
from gridpact.lab.faults.history import Chain, History, Write, list_divergences, whole_chain
from gridpact.lab.faults.rehearsal.documents import list_stored
from gridpact.lab.faults.rehearsal.invoices import Recomputation
from gridpact.lab.faults.rehearsal.village import Village
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.guard.report import read_report

ALARMS = (b"double signing", b"a second copy of a validator is running")


def check_ledgers(chains: Mapping[str, Chain], receipts: Sequence[Receipt]) -> list[str]:
    """Describe ledgers that diverge, or that lack a receipt which a client received.

    In a ledger restored from a snapshot, the first block's hash covers the earlier receipts.
    """
    history, whole = History(), whole_chain(chains)
    history.writes = [Write(0, "", 0, item.transaction, 0, receipt=item) for item in receipts]
    problems = list_divergences(chains)
    for name, chain in chains.items():
        if lost := history.list_lost_writes(chain, whole):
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


def check_numbers(earlier: Path, office: Path) -> list[str]:
    """Describe each document of the lost office that the new one lacks, and each repeated number.

    Args:
        earlier: a folder with the documents that the lost office had issued.
    """
    old, new = list_stored(earlier), list_stored(office)
    lost = [entry for entry in old if entry not in new]
    numbers = Counter(document["number"] for _, _, document in (*new, *lost))
    problems = [f"lost: the new office lacks {document['number']}" for _, _, document in lost]
    for pdf in sorted(earlier.glob("documents/*/*.pdf")):
        own = office / pdf.relative_to(earlier)
        if not own.exists() or own.read_bytes() != pdf.read_bytes():
            problems.append(f"lost: the new office's {pdf.name} is missing or differs")
    return problems + [
        f"numbers: {number} is on {count} documents"
        for number, count in sorted(numbers.items())
        if count > 1
    ]


def check_signing(folder: Path, validators: Iterable[str]) -> list[str]:
    """Describe evidence of double signing in the validators' folders, and in any node's log."""
    return [
        f"signing: {name} has evidence of double signing by {evidence.validator}"
        for name in validators
        for evidence in read_report(folder / name / "signer").evidence
    ] + [
        f"signing: {log.name} reports `{alarm.decode()}`"
        for log in sorted(folder.glob("logs/*-node.log"))
        for alarm in ALARMS
        if alarm in log.read_bytes()
    ]


def search_folders(folders: Iterable[Path], secrets: Mapping[str, Sequence[str]]) -> list[str]:
    """Describe each file whose bytes have one of the secrets, in upper or lower case."""
    problems = []
    for folder in folders:
        for path in sorted(walk_files(folder)):
            with suppress(FileNotFoundError):  # A running node replaces files.
                data = path.read_bytes().lower()
                problems += [
                    f"privacy: {path.relative_to(folder.parent)} has a member's {kind}"
                    for kind, texts in secrets.items()
                    if any(text.lower().encode() in data for text in texts)
                ]
    return problems
