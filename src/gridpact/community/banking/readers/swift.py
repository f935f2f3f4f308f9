"""Reader for SWIFT MT940 statements, with the German and Dutch structures of field 86."""

import re
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from typing import Any

import mt940

from gridpact.community.banking.items import Balances, BankRow, SkippedRow, Statement, date_balances
from gridpact.community.banking.readers.amounts import cents_of
from gridpact.community.banking.readers.options import (
    ReadOptions,
    check_balances,
    parse_iban,
    reference_or_empty,
    rejection,
)
from gridpact.community.banking.readers.vocabulary import TRANSFER_TYPES, normalize_word
from gridpact.community.banking.returns import GERMAN_REASONS
from gridpact.core.errors import InputError, shown
from gridpact.core.text.translation import Message

_FIELD = re.compile(r":(\d\d)[A-Z]?:")
_SLASH_CODES = re.compile(
    r"/(TRTP|IBAN|BIC|NAME|REMI|EREF|MARF|CSID|PREF|RTRN|CNTP|ORDP|BENM|ADDR|PURP|ULT[CD]|ISDT)/"
)
_GERMAN_RETURNS = {"109", "159"}
"""Transaction codes of a returned direct debit and a returned transfer."""
_GERMAN_TRANSFERS = {"152", "166", "167", "168"}
"""Transaction codes of a received standing order, and of ordinary and instant credit transfers."""


@dataclass(slots=True)
class _Field:
    """A tagged field with its continuation lines."""

    place: str
    tag: str
    text: str
    """The field as written, including its tag."""

    @property
    def value(self) -> str:
        return self.text.split(":", 2)[2].strip()


def remove_frame(data: bytes) -> bytes:
    """Remove the control bytes SOH and ETX, between which some banks put each MT940 message."""
    # Other files stay as they are, since in UTF-16 these bytes are parts of letters.
    return data.translate(None, b"\x01\x03") if re.search(rb"[\r\n]:25:", data) else data


def is_mt940(text: str) -> bool:
    """Return whether a text has the account and balance or entry fields of MT940."""
    return all(re.search(f"(?m)^:{tag}:", text) for tag in ("25", "6[01][FM]?"))


def read_mt940(text: str, name: str, options: ReadOptions) -> Statement:
    """Read all statements of an MT940 file and verify each against its balances.

    Raises:
        InputError: a field is invalid or missing, the account is another one, or the entries
            contradict the balances.
    """
    fields = _split_fields(text, name)
    rows: list[BankRow] = []
    opening: int | None = None
    opened: date | None = None
    balances: list[Balances] = []
    accounts: list[str] = []
    account, first_row, moved_cents = options.identify(""), 0, 0
    for index, field in enumerate(fields):
        if field.tag == "25":
            number = field.value.partition("\n")[0]
            options.check_account(number, field.place)
            account = options.identify(number)
        elif field.tag == "60" and opening is None:
            opening, opened = _read_balance(field, options)
            first_row, moved_cents = len(rows), 0
        elif field.tag == "61" and opening is not None:
            end = index + 1
            while end < len(fields) and fields[end].tag == "86":
                end += 1
            row = _read_entry(field, fields[index + 1 : end])
            moved_cents += row.cents
            rows.append(replace(row, balance_cents=opening + moved_cents))
            accounts += [account] if rows[-1].cents else []
        elif field.tag == "62" and opening is not None:
            own_rows, (closing, closed) = rows[first_row:], _read_balance(field, options)
            check_balances(opening, moved_cents, closing, field.place)
            balances += date_balances(account, own_rows, opening, closing, closed, opened)
            opening = None
        elif field.tag in {"60", "61", "62"}:
            raise _incomplete(field)
    if opening is not None:
        raise _incomplete(fields[-1])
    zero = (row for row in rows if not row.cents)
    skipped = tuple(SkippedRow(row.place, "no_transaction", f"0.00 | {row.text}") for row in zero)
    booked = tuple(row for row in rows if row.cents)
    return Statement(
        name,
        booked,
        skipped,
        balance_checked=True,
        balances=tuple(balances),
        accounts=tuple(accounts),
    )


def _split_fields(text: str, name: str) -> list[_Field]:
    """Split a file into fields, because the library does not report line numbers."""
    fields: list[_Field] = []
    is_open = False
    for number, line in enumerate(re.split(r"\r\n?|\n", text), start=1):
        start = _FIELD.match(line)
        # A wrapped time of day, such as ":12:30", starts like a field.
        if start and start[1] in {"20", "21", "25", "28", "60", "61", "62", "64", "65", "86"}:
            fields.append(_Field(f"{name}:{number}", start[1], line))
            is_open = True
        elif line.startswith((":NS:", "-}")) or line.strip() == "-":
            is_open = False
        elif is_open and line.strip():
            fields[-1].text += f"\n{line}"
    return fields


def _parse(field: _Field, text: str) -> mt940.models.Transactions:
    # The GLS variant of field 61 differs only in accepting references of any length.
    parser = mt940.models.Transactions(
        tags={61: mt940.tags.StatementGLS()}, options=mt940.Options.all()
    )
    try:
        parser.parse(text)
    except (RuntimeError, ValueError, ArithmeticError) as error:
        raise _invalid(field) from error
    return parser


def _read_balance(field: _Field, options: ReadOptions) -> tuple[int, date]:
    (balance,) = _parse(field, f":60F:{field.value}").data.values()
    options.check_currency(balance.amount.currency, field.place)
    day = balance.date
    return _to_cents(balance.amount.amount, field), date(day.year, day.month, day.day)


def _read_entry(field: _Field, details: list[_Field]) -> BankRow:
    narrative = "\n".join(detail.value for detail in details)
    data: dict[str, Any] = _parse(field, f"{field.text}\n:86:{narrative}")[0].data
    if not data["id"]:  # The amount ended at an unexpected character, such as a decimal point.
        raise _invalid(field)
    cents = _to_cents(data["amount"].amount, field)
    booked = data.get("entry_date") or data["date"]
    narrative = narrative.replace("\n", "")
    if "transaction_code" in data:
        values = _german_details(data, narrative)
        is_transfer = data["transaction_code"] in _GERMAN_TRANSFERS
        # Subfields 20 to 29 continue each other in the middle of a word.
        joined = re.sub(r"\?(2[1-9]|33|6[1-3])(?![A-Z]{4}[+:])", "", narrative)
        narrative = " | ".join(filter(None, re.split(r"\?\d\d", joined)[1:]))
    else:
        values = _dutch_details(narrative)
        is_transfer = normalize_word(values["type"]) in TRANSFER_TYPES
    texts = (narrative, data["customer_reference"], data["extra_details"])
    # OAMT is the amount of a returned debit before the banks added their charges.
    original = cents_of(data.get("original_amount") or "") or 0
    return BankRow(
        date(booked.year, booked.month, booked.day),
        cents,
        " | ".join(dict.fromkeys(filter(None, map(reference_or_empty, texts)))),
        reason=values["reason"],
        place=field.place,
        iban=parse_iban(values["iban"]),
        name=values["name"],
        remittance=values["remittance"],
        end_to_end_id=values["end_to_end_id"],
        mandate_id=values["mandate_id"],
        batch_id=values["batch_id"],
        charge_cents=cents + original if 0 < original < -cents else 0,
        is_transfer=is_transfer and cents > 0,
    )


def _german_details(data: dict[str, Any], narrative: str) -> dict[str, str]:
    """Extract the values of a field 86 with numbered subfields, such as `166?00...?20...`."""
    is_return = data["transaction_code"] in _GERMAN_RETURNS
    number = (data.get("return_debit_notes") or "").strip() if is_return else ""
    values = {
        "name": data.get("applicant_name"),
        "iban": data.get("applicant_iban") or data.get("gvc_applicant_iban"),
        "remittance": data.get("purpose"),
        "end_to_end_id": _german_reference(narrative, "EREF"),
        "mandate_id": _german_reference(narrative, "MREF"),
        "batch_id": _german_reference(narrative, "KREF"),
        "reason": GERMAN_REASONS.get(number, number),
    }
    return {key: reference_or_empty(value) for key, value in values.items()}


def _german_reference(narrative: str, code: str) -> str:
    """Return a reference without the free text that the library appends to it."""
    # A reference continues in the next subfield only if it fills the 27 characters of its own.
    pattern = rf"\?2\d{code}\+(?:([^?]{{22}})\?2\d(?![A-Z]{{4}}[+:])([^?]{{1,13}})(?![^?])|([^?]*))"
    match = re.search(pattern, narrative)
    return "".join(match.groups("")) if match else ""


def _dutch_details(narrative: str) -> dict[str, str]:
    """Extract the values of a field 86 with codes, such as `/EREF/.../REMI/...`."""
    before, *pieces = _SLASH_CODES.split(narrative)
    # In free text the codes could be the payer's own words.
    codes: dict[str, str] = (
        {} if before.strip() else dict(zip(pieces[::2], pieces[1::2], strict=True))
    )
    iban, _, name, *_ = (codes.get("CNTP", "") + "//").split("/")
    values = {
        "name": codes.get("NAME", name),
        "iban": codes.get("IBAN", iban),
        "remittance": re.sub("^(USTD//|STRD/(CUR|ISO)/)", "", codes.get("REMI", "")),
        "end_to_end_id": codes.get("EREF", ""),
        "mandate_id": codes.get("MARF", ""),
        "batch_id": codes.get("PREF", ""),
        "reason": codes.get("RTRN", "")[:4],
        "type": codes.get("TRTP", ""),
    }
    return {key: reference_or_empty(value.strip("/")) for key, value in values.items()}


def _to_cents(amount: Decimal, field: _Field) -> int:
    if amount * 100 % 1:
        raise _invalid(field)
    return int(amount * 100)


def _invalid(field: _Field) -> InputError:
    message = Message(
        "The field {field} has the invalid value {value}. Download the file again.",
        field=f":{field.tag}:",
        value=shown(field.value),
    )
    return rejection(field.place, message)


def _incomplete(field: _Field) -> InputError:
    message = Message(
        "The MT940 statement lacks its opening or closing balance. Download the file again."
    )
    return rejection(field.place, message)
