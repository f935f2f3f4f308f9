"""Account statements of ISO 20022, CAMT.053 in its versions from 2 on."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date
from decimal import Decimal

from lxml import etree

from gridpact.community.banking.items import BankRow
from gridpact.core.errors import InputError, Problem

_TOLD = {
    "AddtlInf", "AddtlNtryInf", "AddtlTxInf", "EndToEndId", "IBAN", "MndtId", "MsgId", "Nm",
    "PmtInfId", "Ref", "Ustrd",
}  # fmt: skip
"""Elements whose text names somebody or something."""


def read_camt(data: bytes, name: str) -> list[BankRow]:
    """Read the booked rows of all statements in a file; pending ones come with a later file.

    Raises:
        InputError: no CAMT.053, or rows without date or amount in euro.
    """
    parser = etree.XMLParser(
        resolve_entities=False, no_network=True, remove_comments=True, remove_pis=True
    )
    try:
        root = etree.fromstring(data, parser)
    except etree.XMLSyntaxError as error:
        message = f"is not readable as XML: {error}; download it again"
        raise InputError([Problem(name, message)]) from error
    statements = root.findall("{*}BkToCstmrStmt/{*}Stmt")
    # A document type could name entities, which stand for other files; no bank writes one.
    if not statements or root.getroottree().docinfo.doctype:
        kind = etree.QName(root).namespace or etree.QName(root).localname
        message = f"is {kind.rpartition(':')[2]}, no account statement; download CAMT.053 or CSV"
        raise InputError([Problem(name, message)])
    rows: list[BankRow] = []
    problems = []
    for statement in statements:
        owner = {text for account in statement.iterfind("{*}Acct") for text in _told(account)}
        for entry in statement.iterfind("{*}Ntry"):
            place = f"{name}:{entry.sourceline}"
            status = _text(entry, "{*}Sts/{*}Cd") or _text(entry, "{*}Sts")
            try:
                rows += _rows(entry, owner, place) if status in {"", "BOOK"} else ()
            except ValueError as error:
                problems.append(Problem(place, str(error)))
    if problems:
        raise InputError(problems)
    return rows


def _rows(entry: etree._Element, owner: set[str], place: str) -> Iterator[BankRow]:
    """Read an entry: one row, or one for each transaction where all of them have amounts."""
    written = _text(entry, "{*}BookgDt/{*}Dt") or _text(entry, "{*}BookgDt/{*}DtTm")
    try:
        day = date.fromisoformat(written[:10])
    except ValueError:
        raise ValueError(f"BookgDt {written!r} is no date; download the file again") from None
    total = _cents(entry, "")
    parts = entry.findall("{*}NtryDtls/{*}TxDtls")
    cents = [_cents(part, _text(entry, "{*}CdtDbtInd")) for part in parts] if parts[1:] else []
    if not cents or sum(cents) != total:
        parts, cents = [entry], [total]
    for part, amount in zip(parts, cents, strict=True):
        bank_id = _text(part, ".//{*}Refs/{*}AcctSvcrRef") or _text(entry, "{*}AcctSvcrRef")
        if not amount:  # banks announce things so
            continue
        text = " | ".join(told for told in dict.fromkeys(_told(part)) if told not in owner)
        reason = _text(part, ".//{*}RtrInf/{*}Rsn/{*}Cd")
        yield BankRow(day, amount, text, bank_id, reason, place)


def _cents(element: etree._Element, sign: str) -> int:
    """Read the signed amount of an entry, or of a transaction, which may have the entry's sign."""
    for path in ("{*}Amt", "{*}AmtDtls/{*}TxAmt/{*}Amt", "{*}AmtDtls/{*}InstdAmt/{*}Amt"):
        if (amount := element.find(path)) is not None:
            break
    else:
        return 0
    try:
        cents = Decimal(amount.text or "") * 100
        whole = int(cents)
    except (ArithmeticError, ValueError):
        cents, whole = Decimal(0), -1
    if cents != whole or amount.get("Ccy") != "EUR":
        found = f"{amount.text} {amount.get('Ccy')}"
        raise ValueError(f"Amt {found!r} is not allowed; allowed: EUR with two decimals")
    return -whole if (_text(element, "{*}CdtDbtInd") or sign) == "DBIT" else whole


def _told(element: etree._Element) -> Iterator[str]:
    """List what is said about an account or a transaction, but for the banks' names."""
    for child in element:
        text = " ".join((child.text or "").split())
        if etree.QName(child).localname in _TOLD and text not in {"", "NOTPROVIDED"}:
            yield text
        elif etree.QName(child).localname not in {"RltdAgts", "Svcr"}:
            yield from _told(child)


def _text(element: etree._Element, path: str) -> str:
    return (element.findtext(path) or "").strip()
