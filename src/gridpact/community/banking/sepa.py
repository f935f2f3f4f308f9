"""Files with which a community's bank collects from members and pays them.

Direct debits are pain.008.001.08, transfers pain.001.001.09 of ISO 20022, as the SEPA schemes take
them. Ids follow from the contents, so that files written twice on a day, as after a crash, have the
same ids, and the bank refuses the second.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from unicodedata import normalize

from lxml import etree
from stdnum import iban
from stdnum.eu import at_02

from gridpact.community.banking.items import (
    BankRow,
    Batch,
    BatchItem,
    OpenItem,
    Payment,
    open_items,
)
from gridpact.community.invoicing.types import Document, Party
from gridpact.core.errors import InputError, Problem

LEAD = timedelta(days=6)
"""From writing a file to its collection. Two business days are in it, also over Easter: the scheme
wants one between the banks, the other is for the hour at which one's own bank stops taking files.
Where a day is none on which banks settle, they take the next one."""
MANDATE_LASTS = timedelta(days=3 * 365)
"""From the last use of a mandate to its end, 36 months."""
LACK_OF_MONEY = "AM04"
NO_BIC = "FinInstnId/Othr/Id"
"""Where to say that there is none: banks find each other by IBAN. Transfers leave out the
receiver's bank, as some banks allow only a BIC there."""
_LETTERS = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "Ä": "Ae", "Ö": "Oe", "Ü": "Ue", "ß": "ss", "&": "+"}
    | dict(zip("łŁøØđĐ", "lLoOdD", strict=True))
)
_Group = tuple[Batch, str, list[OpenItem]]
"""A batch, FRST or RCUR for whether its mandates were used before, nothing for payouts, and what it
consists of."""


@dataclass(frozen=True, slots=True)
class SepaFiles:
    """What goes to the bank, each file empty where there is nothing to send."""

    collection: bytes
    payout: bytes
    batches: tuple[Batch, ...]
    """Contents of both, to be kept: they are not sent again, unless they come back."""
    left_out: tuple[Problem, ...]
    """Members whose data the bank would refuse."""


def sepa_files(
    community: Party,
    documents: Sequence[Document],
    payments: Sequence[Payment],
    batches: Sequence[Batch],
    created: datetime,
) -> SepaFiles:
    """Collect what members with a mandate owe, and transfer what the community owes, when due.

    Nothing is sent twice. What came back is sent again after lack of money, and otherwise only with
    another mandate or IBAN, as every return costs a fee.

    Args:
        community: with IBAN, and with a creditor identifier if it collects.
        documents: all of them, as for `match`.
        payments: all that are booked.
        batches: all that were sent before.
        created: when the files are written, by the community's clock.
    Raises:
        InputError: the community's own data are wrong.
    """
    used = {part.route: batch.day for batch in batches for part in batch.items}
    items: dict[tuple[date, str], list[OpenItem]] = {}
    left_out = []
    for booked in open_items(documents, payments).values():
        if not booked.open_cents:
            continue
        sent, back = underway(booked.reference, batches, payments)
        sent_cents = sum(cents for _, cents in sent)
        item = booked.after(sent_cents)
        route, lead, sequence = _route(item), timedelta(0), ""
        if not route or item.open_cents * sent_cents < 0:  # what was sent may change it
            continue
        if item.open_cents > 0:
            lead, sequence = LEAD, "RCUR" if route in used else "FRST"
        day = max(item.due, created.date() + lead)
        faults = [back[route]] if back.get(route) else _faults(item.member)
        if faults := faults or _mandate_faults(item, day, used):
            where = f"{item.member.name}, {item.reference}"
            left_out += [Problem(where, fault) for fault in faults]
            continue
        used[route] = day
        items.setdefault((day, sequence), []).append(item)
    collects = any(sequence for _, sequence in items)
    if items and (faults := _faults(community, collects=collects)):
        raise InputError([Problem(f"community {community.id}", fault) for fault in faults])
    groups = [
        (batch_of(created.date(), day, map(_part, some)), sequence, some)
        for (day, sequence), some in sorted(items.items())
    ]
    return SepaFiles(
        _file("pain.008.001.08", community, [group for group in groups if group[1]], created),
        _file("pain.001.001.09", community, [group for group in groups if not group[1]], created),
        tuple(batch for batch, _, _ in groups),
        tuple(left_out),
    )


def _route(item: OpenItem) -> str:
    """Return the mandate or the IBAN by which an item can be settled; nothing when it cannot."""
    if item.open_cents > 0:
        return item.mandate.reference or "-" if item.mandate else ""
    return iban.compact(item.member.iban) or "-" if item.open_cents else ""


def underway(
    reference: str, batches: Iterable[Batch], payments: Iterable[Payment]
) -> tuple[list[tuple[date, int]], dict[str, str]]:
    """Return what was sent for a reference and is not booked, and by which routes it came back.

    Returns:
        days and cents, and why nothing more may go by some mandates and IBANs.
    """
    booked = [
        (one.row, cents) for one in payments for name, cents in one.parts if name == reference
    ]

    def take(cents: int, day: date) -> BankRow | None:
        """Take the first row with an amount from those that are left."""
        for row, part in booked:
            if part == cents and row.day >= day:
                booked.remove((row, part))
                return row
        return None

    sent = ((batch.day, part) for batch in batches for part in batch.items)
    rows = [(day, part, take(part.cents, day)) for day, part in sent if part.reference == reference]
    back = {}
    for _, part, row in rows:
        returned = take(-part.cents, row.day) if row else None
        back[part.route] = ""
        if returned and returned.reason != LACK_OF_MONEY:
            why = f"came back on {returned.day} {returned.reason}".strip()
            back[part.route] = f"{why}; let the member transfer, or use another mandate or IBAN"
    return [(day, part.cents) for day, part, row in rows if row is None], back


def _faults(party: Party, *, collects: bool = False) -> list[str]:
    """List what the bank would refuse about a party."""
    faults = []
    if not iban.is_valid(party.iban):
        faults.append(f"IBAN {party.iban!r} is not valid; copy it from a statement of the account")
    if not _latin(party.name):
        faults.append(f"name {party.name!r} has no Latin letters; write it with some")
    if collects and not at_02.is_valid(party.creditor_id):
        fault = f"creditor identifier {party.creditor_id!r} is not valid"
        faults.append(f"{fault}; ask the bank for one, such as AT61ZZZ01234567890")
    return faults


def _mandate_faults(item: OpenItem, day: date, used: Mapping[str, date]) -> list[str]:
    """List what the bank would refuse about a mandate, if the item is collected."""
    if item.open_cents < 0 or item.mandate is None:
        return []
    name, signed = item.mandate.reference, item.mandate.signed
    last = used.get(name, signed)
    if not signed <= day <= last + MANDATE_LASTS:
        fault = f"mandate of {signed}, last used {last}, is not valid on {day}"
        return [f"{fault}; it ends 36 months after its use: ask for another one"]
    if not 0 < len(name) <= 35 or _latin(name) != name or "//" in f"{name[0]}{name}{name[-1]}":
        fault = f"mandate {name!r} is not allowed; allowed: 1 to 35 of A-Z, a-z, 0-9"
        return [f"{fault}, '-', '.', and '/' inside; ask for another one"]
    return []


def _part(item: OpenItem) -> BatchItem:
    return BatchItem(item.reference, item.open_cents, _route(item))


def batch_of(created: date, day: date, items: Iterable[BatchItem]) -> Batch:
    """Put items together under an id that follows from them and the day of writing."""
    parts = tuple(items)
    digest = hashlib.sha256(repr((str(created), str(day), parts)).encode()).hexdigest()
    return Batch(f"{day:%Y%m%d}-{digest[:16]}", day, parts)


def _file(kind: str, community: Party, groups: Sequence[_Group], created: datetime) -> bytes:
    """Write collections or payouts; nothing without groups."""
    if not groups:
        return b""
    collects = bool(groups[0][1])
    own, other = ("Cdtr", "Dbtr") if collects else ("Dbtr", "Cdtr")
    space = f"urn:iso:std:iso:20022:tech:xsd:{kind}"
    root = etree.Element(f"{{{space}}}Document", nsmap={None: space})
    whole = _add(root, "CstmrDrctDbtInitn" if collects else "CstmrCdtTrfInitn", {
        "GrpHdr/MsgId": groups[0][0].id,
        "GrpHdr/CreDtTm": created.replace(tzinfo=None).isoformat(timespec="seconds"),
        "GrpHdr/NbOfTxs": str(sum(len(items) for _, _, items in groups)),
        "GrpHdr/CtrlSum": _euro(sum(batch.cents for batch, _, _ in groups)),
        "GrpHdr/InitgPty/Nm": _latin(community.name),
    })  # fmt: skip
    for batch, sequence, items in groups:
        block = _add(whole, "PmtInf", {
            "PmtInfId": batch.id,
            "PmtMtd": "DD" if collects else "TRF",
            "NbOfTxs": str(len(items)),
            "CtrlSum": _euro(batch.cents),
            "PmtTpInf/SvcLvl/Cd": "SEPA",
            "PmtTpInf/LclInstrm/Cd": "CORE" * collects,
            "PmtTpInf/SeqTp": sequence,
            "ReqdColltnDt" if collects else "ReqdExctnDt/Dt": str(batch.day),
            **_party(own, community),
            f"{own}Agt/{NO_BIC}": "NOTPROVIDED",
            "ChrgBr": "SLEV",
            "CdtrSchmeId/Id/PrvtId/Othr/Id": at_02.compact(community.creditor_id) * collects,
            "CdtrSchmeId/Id/PrvtId/Othr/SchmeNm/Prtry": "SEPA" * collects,
        })  # fmt: skip
        for item in items:
            mandate = item.mandate if collects else None
            numbers = " ".join(dict.fromkeys((item.reference, *item.documents)))
            added = _add(block, "DrctDbtTxInf" if collects else "CdtTrfTxInf", {
                # Banks refuse some slashes here; `match` does not mind which signs are between.
                "PmtId/EndToEndId": _latin(item.reference.replace("/", "-"), 35) or "NOTPROVIDED",
                "InstdAmt" if collects else "Amt/InstdAmt": _euro(item.open_cents),
                "DrctDbtTx/MndtRltdInf/MndtId": mandate.reference if mandate else "",
                "DrctDbtTx/MndtRltdInf/DtOfSgntr": str(mandate.signed) if mandate else "",
                f"{other}Agt/{NO_BIC}": "NOTPROVIDED" * collects,
                **_party(other, item.member),
                "RmtInf/Ustrd": _latin(numbers, 140),
            })  # fmt: skip
            added.find(".//{*}InstdAmt").set("Ccy", "EUR")
    xml: bytes = etree.tostring(root, encoding="UTF-8", xml_declaration=True, pretty_print=True)
    return xml


def _party(role: str, party: Party) -> dict[str, str]:
    """Name a party, its address in parts, as banks refuse whole lines, and its account."""
    address = {
        "StrtNm": _latin(party.street),
        "PstCd": _latin(party.post_code, 16),
        "TwnNm": _latin(party.town, 35),
        "Ctry": party.country,
    }
    if not address["TwnNm"] or not re.fullmatch("[A-Z]{2}", party.country):
        address = {}  # none is better than one without town and country
    return {
        f"{role}/Nm": _latin(party.name),
        **{f"{role}/PstlAdr/{tag}": text for tag, text in address.items()},
        f"{role}Acct/Id/IBAN": iban.compact(party.iban),
    }


def _add(parent: etree._Element, name: str, texts: Mapping[str, str]) -> etree._Element:
    """Add an element with texts by their paths in it, in the order of the schema; no empty ones."""
    space = f"{{{etree.QName(parent).namespace}}}"
    added = etree.SubElement(parent, space + name)
    for path, text in texts.items():
        if not text:
            continue
        element = added
        for tag in path.split("/"):
            known = len(element) and element[-1].tag == space + tag
            element = element[-1] if known else etree.SubElement(element, space + tag)
        element.text = text
    return added


def _latin(text: str, longest: int = 70) -> str:
    """Write a text in the characters that every bank of SEPA takes.

    >>> _latin("Jörg Groß & Söhne, Łódź")
    'Joerg Gross + Soehne, Lodz'
    """
    plain = normalize("NFKD", normalize("NFC", text).translate(_LETTERS))
    plain = "".join(sign for sign in plain if sign.isascii())
    return " ".join(re.sub(r"[^A-Za-z0-9/\-?:().,'+ ]", " ", plain).split())[:longest].strip()


def _euro(cents: int) -> str:
    return f"{abs(cents) // 100}.{abs(cents) % 100:02}"
