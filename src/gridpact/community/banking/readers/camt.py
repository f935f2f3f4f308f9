"""Reader for ISO 20022 account reports, statements and notifications (CAMT.052, .053, .054)."""

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import date
from decimal import Decimal

from lxml import etree
from lxml.etree import _Element as Element

from gridpact.community.banking.items import Balances, BankRow, SkippedRow, Statement, date_balances
from gridpact.community.banking.readers.options import (
    ReadOptions,
    check_balances,
    compact,
    reference_or_empty,
    rejection,
)
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

_MESSAGES = {"BkToCstmrAcctRpt", "BkToCstmrStmt", "BkToCstmrDbtCdtNtfctn"}
_REPORTS = {"Rpt", "Stmt", "Ntfctn"}
_NOT_EXECUTED = {"PDNG", "INFO", "FUTR"}
_SIGNS = {"CRDT": 1, "DBIT": -1}
_AMOUNTS = ("Amt", "AmtDtls/TxAmt/Amt", "AmtDtls/InstdAmt/Amt")
_DESCRIPTIVE = {
    "AddtlInf", "AddtlNtryInf", "AddtlTxInf", "EndToEndId", "IBAN", "MndtId", "MsgId", "Nm",
    "PmtInfId", "Ref", "Ustrd",
}  # fmt: skip
"""Elements that make up the text of a row."""


def read_camt(data: bytes, name: str, options: ReadOptions) -> Statement:
    """Read all reports of a CAMT file. An entry with itemized transactions gives a row for each.

    Raises:
        InputError: the file is not CAMT, belongs to another account, has an invalid entry, or
            contradicts its balances.
    """
    rows: list[BankRow] = []
    skipped: list[SkippedRow] = []
    problems: list[Problem] = []
    checked = []
    balances: list[Balances] = []
    accounts: list[str] = []
    rows_in_line: Counter[int] = Counter()

    def next_place(entry: Element) -> str:
        # People address a row by its place, and many banks write the whole file in one line.
        rows_in_line[entry.sourceline] += 1
        count = rows_in_line[entry.sourceline]
        return f"{name}:{entry.sourceline}" + (f".{count}" if count > 1 else "")

    for report in _parse_reports(data, name):
        place = f"{name}:{report.sourceline}"
        number = _text(report, "Acct/Id/IBAN", "Acct/Id/Othr/Id")
        options.check_account(number, place)
        options.check_currency(_text(report, "Acct/Ccy").replace("XXX", ""), place)
        owner = {text for account in _all(report, "Acct") for text in _describe(account)}
        first_row = len(rows)
        for entry in _all(report, "Ntry"):
            status = _text(entry, "Sts/Cd", "Sts/Prtry", "Sts") or "BOOK"
            if status in _NOT_EXECUTED:
                text = " | ".join((status, _text(entry, "Amt"), *_describe(entry)))
                skipped.append(SkippedRow(next_place(entry), "not_executed", text))
                continue
            try:
                if status != "BOOK":
                    raise _invalid(entry, name, "Sts", status)
                for row in _read_entry(entry, name, owner, options):
                    if row.cents:
                        rows.append(replace(row, place=next_place(entry)))
                    else:  # Banks send announcements as entries of zero.
                        text = f"0.00 | {row.text}"
                        skipped.append(SkippedRow(next_place(entry), "no_transaction", text))
            except InputError as error:
                problems += error.problems
        own_rows, account = rows[first_row:], options.identify(number)
        stated = None if problems else _read_balances(report, account, own_rows, name, options)
        checked.append(stated is not None)
        balances += stated or ()
        accounts += [account] * len(own_rows)
    if problems:
        raise InputError(problems)
    return Statement(
        name, tuple(rows), tuple(skipped), all(checked), tuple(balances), tuple(accounts)
    )


def _parse_reports(data: bytes, name: str) -> list[Element]:
    parser = etree.XMLParser(
        resolve_entities=False, no_network=True, remove_comments=True, remove_pis=True
    )
    try:
        root = etree.fromstring(data.lstrip(), parser)
    except etree.XMLSyntaxError as error:
        message = Message(
            "The file is not readable as XML: {error}. Download it again.", error=str(error)
        )
        raise rejection(name, message) from error
    # A document type could declare entities that include other files; no bank writes one.
    if not root.getroottree().docinfo.doctype:
        messages = root.iter(*(f"{{*}}{tag}" for tag in _MESSAGES))
        reports = [child for parent in messages for child in parent if _tag(child) in _REPORTS]
        if reports:
            return reports
    message = Message(
        "The file is {kind} and holds no account statement. Download CAMT.053, MT940 or CSV.",
        kind=shown((etree.QName(root).namespace or _tag(root)).rpartition(":")[2]),
    )
    raise rejection(name, message)


def _read_balances(
    report: Element, account: str, rows: list[BankRow], name: str, options: ReadOptions
) -> list[Balances] | None:
    """Verify a report's rows against its balances and return those; None if it lacks them."""
    balances = {_text(balance, "Tp/CdOrPrtry/Cd"): balance for balance in _all(report, "Bal")}
    opening, closing = balances.get("OPBD", balances.get("PRCD")), balances.get("CLBD")
    if opening is None or closing is None:
        return None
    opening_cents, closing_cents = (_signed_cents(end, name, options) for end in (opening, closing))
    total_cents = sum(row.cents for row in rows)
    check_balances(opening_cents, total_cents, closing_cents, f"{name}:{closing.sourceline}")
    closed, opened = _read_balance_day(closing), _read_balance_day(opening)
    return date_balances(account, rows, opening_cents, closing_cents, closed, opened)


def _read_balance_day(balance: Element) -> date | None:
    with suppress(ValueError):  # The rows' days are enough.
        return date.fromisoformat(_text(balance, "Dt/Dt", "Dt/DtTm")[:10])
    return None


def _read_entry(entry: Element, name: str, owner: set[str], options: ReadOptions) -> list[BankRow]:
    """Return rows that add up to the entry: one per transaction if all of them have amounts."""
    day = _read_day(entry, name)
    total = _signed_cents(entry, name, options)
    sign, currency = _SIGNS[_text(entry, "CdtDbtInd")], options.currency
    batches = _all(entry, "NtryDtls/Btch")
    batch_id = (
        reference_or_empty(_text(batches[0], "PmtInfId", "MsgId")) if len(batches) == 1 else ""
    )

    def row(source: Element, cents: int, charge_cents: int) -> BankRow:
        return BankRow(
            day,
            cents,
            " | ".join(text for text in dict.fromkeys(_describe(source)) if text not in owner),
            _text(source, ".//Refs/AcctSvcrRef") or _text(entry, "AcctSvcrRef"),
            _text(source, ".//RtrInf/Rsn/Cd"),
            batch_id=batch_id,
            charge_cents=charge_cents,
        )

    parts = _all(entry, "NtryDtls/TxDtls")
    if len(parts) > 1 and all(amounts := [_amounts(part, sign, currency) for part in parts]):
        gross = [part_amounts[0] for part_amounts in amounts]
        net = [a + _charges(part, currency) for a, part in zip(gross, parts, strict=True)]
        for split in (gross, net):
            rest = total - sum(split)
            if rest in {0, _charges(entry, currency)}:
                rows = [
                    _add_details(
                        row(part, cents, _included_charge([part], cents, sign, currency)),
                        part,
                        owner,
                        options,
                    )
                    for part, cents in zip(parts, split, strict=True)
                ]
                # The charge for a whole batch belongs to none of its transactions.
                charge = BankRow(day, rest, "Chrgs", _text(entry, "AcctSvcrRef"), charge_cents=rest)
                return [*rows, charge] if rest else rows
    if len(parts) != 1:
        return [row(entry, total, _included_charge([entry], total, sign, currency))]
    single = row(entry, total, _included_charge([parts[0], entry], total, sign, currency))
    return [_add_details(single, parts[0], owner, options)]


def _read_day(entry: Element, name: str) -> date:
    """Return the booking date, or else the value date, or else the only day of the report."""
    for tag in ("BookgDt", "ValDt"):
        if written := _text(entry, f"{tag}/Dt", f"{tag}/DtTm", tag):
            try:
                return date.fromisoformat(written[:10])
            except ValueError:
                raise _invalid(entry, name, tag, written) from None
    first, last = (_text(entry.getparent(), f"FrToDt/{end}")[:10] for end in ("FrDtTm", "ToDtTm"))
    if first == last:
        with suppress(ValueError):
            return date.fromisoformat(first)
    message = Message(
        "The entry has neither a booking date nor a value date. Download the statement in "
        "another format, or one for each day."
    )
    raise rejection(f"{name}:{entry.sourceline}", message)


def _add_details(row: BankRow, part: Element, owner: set[str], options: ReadOptions) -> BankRow:
    """Add the counterparty and the references of a transaction to its row."""
    parties = {
        role: (
            _text(part, f"RltdPties/{role}/Nm", f"RltdPties/{role}/Pty/Nm"),
            compact(_text(part, f"RltdPties/{role}Acct/Id/IBAN")),
        )
        for role in ("Dbtr", "Cdtr")
    }
    # Banks disagree on whether a return keeps the roles of the original payment.
    entry = part.getparent().getparent()
    is_return = bool(_all(part, "RtrInf")) or _text(entry, "RvslInd") in {"true", "1"}
    roles = parties if is_return else ["Dbtr" if row.cents > 0 else "Cdtr"]
    others = [
        (name, iban)
        for name, iban in map(parties.__getitem__, roles)
        if (name or iban) and (iban or name) not in owner and not (iban and options.owns(iban))
    ]
    name, iban = others[0] if len(others) == 1 else ("", "")
    paths = ("RmtInf/Ustrd", "RmtInf/Strd/CdtrRefInf/Ref", "RmtInf/Strd/AddtlRmtInf")
    texts = [element.text or "" for path in paths for element in _all(part, path)]
    entry_id = _text(entry, "AcctSvcrRef") if options.currency == "CHF" else ""
    family = _text(part, "BkTxCd/Domn/Fmly/Cd") or _text(entry, "BkTxCd/Domn/Fmly/Cd")
    return replace(
        row,
        is_transfer=family in {"RCDT", "RRCT"},  # received credit transfers, also instant ones
        iban=iban,
        name=name,
        remittance=" ".join(" ".join(texts).split()),
        end_to_end_id=reference_or_empty(_text(part, "Refs/EndToEndId")),
        mandate_id=reference_or_empty(_text(part, "Refs/MndtId")),
        batch_id=entry_id
        or reference_or_empty(_text(part, "Refs/PmtInfId"))
        or row.batch_id
        or reference_or_empty(_text(part, "Refs/MsgId")),
    )


def _included_charge(elements: list[Element], cents: int, sign: int, currency: str) -> int:
    """Return the charge inside a booked amount; zero if the bank may have billed it separately."""
    amounts = [amount for element in elements for amount in _amounts(element, sign, currency)]
    for element in elements:
        charge = _charges(element, currency)
        flags = {_text(record, "ChrgInclInd") for record in _all(element, "Chrgs/Rcrd")}
        if charge and (cents - charge in amounts or (flags and flags <= {"true", "1"})):
            return charge
    return 0


def _charges(element: Element, currency: str) -> int:
    """Return the charges of an entry or a transaction as a negative number of cents."""
    # Version 2 repeats Chrgs; later versions list records inside one.
    records = _all(element, "Chrgs/Rcrd") or _all(element, "Chrgs")
    cents = sum(
        _cents(amount) or 0
        for record in records
        for amount in _all(record, "Amt") or _all(record, "TtlChrgsAndTaxAmt")
        if amount.get("Ccy") == currency
    )
    return -cents


def _amounts(element: Element, sign: int, currency: str) -> list[int]:
    """List an element's signed amounts in the account's currency, the booked amount first."""
    sign = _SIGNS.get(_text(element, "CdtDbtInd"), sign)
    amounts = (amount for path in _AMOUNTS for amount in _all(element, path))
    values = (_cents(amount) for amount in amounts if amount.get("Ccy") == currency)
    return [sign * cents for cents in values if cents is not None]


def _signed_cents(element: Element, name: str, options: ReadOptions) -> int:
    """Return the signed amount of an entry or a balance, which must be complete."""
    amount = element.find("{*}Amt")
    if amount is None or (cents := _cents(amount)) is None:
        raise _invalid(element, name, "Amt", _text(element, "Amt"))
    options.check_currency(amount.get("Ccy", ""), f"{name}:{element.sourceline}")
    indicator = _text(element, "CdtDbtInd")
    if indicator not in _SIGNS:
        raise _invalid(element, name, "CdtDbtInd", indicator)
    return _SIGNS[indicator] * cents


def _cents(amount: Element) -> int | None:
    text = (amount.text or "").strip()
    valid = re.fullmatch(r"\d{1,13}(\.\d{0,2}0*)?|\.\d\d?0*", text, re.ASCII)
    return int(Decimal(text) * 100) if valid else None


def _invalid(element: Element, name: str, tag: str, value: str) -> InputError:
    message = Message(
        "The field {field} has the invalid value {value}. Download the file again.",
        field=tag,
        value=shown(value),
    )
    return rejection(f"{name}:{element.sourceline}", message)


def _describe(element: Element) -> Iterator[str]:
    """Yield the names and references below an element, except for the names of banks."""
    for child in element:
        text = " ".join((child.text or "").split())
        if _tag(child) in _DESCRIPTIVE and text not in {"", "NOTPROVIDED"}:
            yield text
        elif _tag(child) not in {"RltdAgts", "Svcr"}:
            yield from _describe(child)


def _tag(element: Element) -> str:
    return str(etree.QName(element).localname)


def _all(element: Element, path: str) -> list[Element]:
    """Find elements by a path without namespaces, which differ between versions."""
    steps = (step if step in {".", ""} else f"{{*}}{step}" for step in path.split("/"))
    return list(element.iterfind("/".join(steps)))


def _text(element: Element, *paths: str) -> str:
    """Return the first text at any of the paths."""
    texts = (
        " ".join((match.text or "").split()) for path in paths for match in _all(element, path)
    )
    return next(filter(None, texts), "")
