"""ISO 20022 messages for direct debits (pain.008.001.08) and transfers (pain.001.001.09)."""

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, NamedTuple
from unicodedata import category, normalize

from anyascii import anyascii
from lxml import etree
from stdnum import bic, iban
from stdnum.eu import at_02

from gridpact.community.banking.items import Creditor
from gridpact.community.banking.sepa_area import is_outside_eea

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from datetime import date, datetime

    from gridpact.community.banking.items import Batch, BatchItem, OpenItem
    from gridpact.community.invoicing.types import Party

_CREDITOR = re.compile(r"<Cdtr>\s*<Nm>([^<]+)<.*?<CdtrSchmeId>.*?<Othr>\s*<Id>([^<]+)<", re.DOTALL)
_GERMAN_SPELLING = str.maketrans(
    {"ä": "ae", "ö": "oe", "ü": "ue", "Ä": "Ae", "Ö": "Oe", "Ü": "Ue", "&": "+"}
)


class Amendment(NamedTuple):
    """The changes to a mandate that the debtor's bank has not accepted yet."""

    original_reference: str = ""
    original_creditor_name: str = ""
    original_creditor_id: str = ""
    has_new_account: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Transaction:
    """One direct debit or transfer."""

    item: OpenItem
    batch_item: BatchItem
    account_holder: Party
    day: date
    """Requested date of execution."""
    sequence: Literal["FRST", "RCUR", ""]
    """First or recurring use of the mandate; empty for a transfer."""
    amendment: Amendment


class PaymentBlock(NamedTuple):
    """A batch with its transactions, which all have the same date and sequence type."""

    batch: Batch
    transactions: Sequence[Transaction]


class Scheme(NamedTuple):
    """The parts of a message that differ between SEPA and a country's own payment system."""

    currency: str
    service_level: str
    charge_bearer: str
    describe_bank: Callable[..., dict[str, str]]
    """Returns the elements for the bank of a party, like `_describe_bank`."""
    describe_address: Callable[[Party], dict[str, str]]


def write_message(
    community: Party, blocks: Sequence[PaymentBlock], created: datetime, scheme: Scheme
) -> bytes:
    """Return the XML of either direct debits or transfers; empty without any blocks."""
    if not blocks:
        return b""
    collects = blocks[0].batch.cents > 0
    role = "Cdtr" if collects else "Dbtr"
    space = f"urn:iso:std:iso:20022:tech:xsd:{'pain.008.001.08' if collects else 'pain.001.001.09'}"
    root = etree.Element(f"{{{space}}}Document", nsmap={None: space})
    message = _add(root, "CstmrDrctDbtInitn" if collects else "CstmrCdtTrfInitn", {
        "GrpHdr/MsgId": blocks[0].batch.id,
        "GrpHdr/CreDtTm": created.replace(tzinfo=None).isoformat(timespec="seconds"),
        "GrpHdr/NbOfTxs": str(sum(len(block.transactions) for block in blocks)),
        "GrpHdr/CtrlSum": _format_amount(sum(block.batch.cents for block in blocks)),
        "GrpHdr/InitgPty/Nm": to_latin(community.name),
    })  # fmt: skip
    creditor = _describe_scheme("CdtrSchmeId", describe_creditor(community).identifier)
    for batch, transactions in blocks:
        element = _add(message, "PmtInf", {
            "PmtInfId": batch.id,
            "PmtMtd": "DD" if collects else "TRF",
            "NbOfTxs": str(len(transactions)),
            "CtrlSum": _format_amount(batch.cents),
            "PmtTpInf/SvcLvl/Cd": scheme.service_level,
            "PmtTpInf/LclInstrm/Cd": "CORE" if collects else "",
            "PmtTpInf/SeqTp": transactions[0].sequence,
            "ReqdColltnDt" if collects else "ReqdExctnDt/Dt": str(batch.day),
            **_describe_party(role, community, scheme),
            **scheme.describe_bank(role, community, is_required=True),
            "ChrgBr": scheme.charge_bearer,
            **(creditor if collects else {}),
        })  # fmt: skip
        for transaction in transactions:
            _add_transaction(element, transaction, scheme)
    xml: bytes = etree.tostring(root, encoding="UTF-8", xml_declaration=True, pretty_print=True)
    return xml


def describe_creditor(community: Party) -> Creditor:
    """Return the identifier and the name with which a community's direct debits are written."""
    return Creditor(at_02.compact(community.creditor_id), to_latin(community.name))


def find_creditor(xml: str) -> Creditor | None:
    """Return the creditor in the beginning of direct debits that `write_message` has written."""
    match = _CREDITOR.search(xml)
    return Creditor(match[2], match[1]) if match else None


def format_bic(party: Party) -> str:
    """Return a party's BIC as the schemas accept it; empty if it is missing or invalid."""
    return str(bic.compact(party.bic)) if bic.is_valid(party.bic) else ""


def has_full_address(party: Party) -> bool:
    """Tell whether the files give a party's street, town and country."""
    return bool(describe_address(party).get("StrtNm"))


def _add_transaction(block: etree._Element, transaction: Transaction, scheme: Scheme) -> None:
    item, sent = transaction.item, transaction.batch_item
    collects = sent.cents > 0
    role = "Dbtr" if collects else "Cdtr"
    numbers = " ".join(dict.fromkeys((item.reference, *item.documents)))
    element = _add(block, "DrctDbtTxInf" if collects else "CdtTrfTxInf", {
        "PmtId/EndToEndId": sent.end_to_end_id,
        "InstdAmt" if collects else "Amt/InstdAmt": _format_amount(sent.cents),
        **(_describe_mandate(sent, transaction.amendment) if collects else {}),
        **scheme.describe_bank(role, transaction.account_holder, is_required=collects),
        **_describe_party(role, transaction.account_holder, scheme),
        "RmtInf/Ustrd": to_latin(numbers, 140),
    })  # fmt: skip
    element.find(".//{*}InstdAmt").set("Ccy", scheme.currency)


def _describe_mandate(sent: BatchItem, amendment: Amendment) -> dict[str, str]:
    details = {
        "MndtId": sent.route,
        "DtOfSgntr": str(sent.signed),
        "AmdmntInd": "true" if any(amendment) else "",
        "AmdmntInfDtls/OrgnlMndtId": amendment.original_reference,
        "AmdmntInfDtls/OrgnlCdtrSchmeId/Nm": amendment.original_creditor_name,
        **_describe_scheme("AmdmntInfDtls/OrgnlCdtrSchmeId", amendment.original_creditor_id),
        # SMNDA means "same mandate, new debtor account", at the same bank or at another one.
        "AmdmntInfDtls/OrgnlDbtrAcct/Id/Othr/Id": "SMNDA" if amendment.has_new_account else "",
    }
    return {f"DrctDbtTx/MndtRltdInf/{path}": text for path, text in details.items()}


def _describe_scheme(path: str, creditor_id: str) -> dict[str, str]:
    return {
        f"{path}/Id/PrvtId/Othr/Id": creditor_id,
        f"{path}/Id/PrvtId/Othr/SchmeNm/Prtry": "SEPA" if creditor_id else "",
    }


def _describe_bank(role: str, party: Party, *, is_required: bool) -> dict[str, str]:
    """Return the BIC of a bank outside the EEA. Within it, banks route by IBAN."""
    if is_outside_eea(party.iban) and (code := format_bic(party)):
        return {f"{role}Agt/FinInstnId/BICFI": code}
    # A transfer omits the payee's bank altogether, because some banks accept only a BIC there.
    return {f"{role}Agt/FinInstnId/Othr/Id": "NOTPROVIDED"} if is_required else {}


def _describe_party(role: str, party: Party, scheme: Scheme) -> dict[str, str]:
    address = scheme.describe_address(party)
    return {
        f"{role}/Nm": to_latin(party.name),
        **{f"{role}/PstlAdr/{tag}": text for tag, text in address.items()},
        f"{role}Acct/Id/IBAN": iban.compact(party.iban),
    }


def describe_address(party: Party) -> dict[str, str]:
    """Return a structured address, which needs town and country; banks reject address lines."""
    address = {
        "StrtNm": to_latin(party.street),
        "PstCd": to_latin(party.post_code, 16),
        "TwnNm": to_latin(party.town, 35),
        "Ctry": party.country,
    }
    return address if address["TwnNm"] and re.fullmatch("[A-Z]{2}", party.country) else {}


SEPA = Scheme("EUR", "SEPA", "SLEV", _describe_bank, describe_address)


def _add(parent: etree._Element, name: str, texts: Mapping[str, str]) -> etree._Element:
    """Append an element with the non-empty texts, given by path and in the schema's order."""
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


def to_latin(text: str, max_length: int = 70) -> str:
    """Transliterate a text to the character set that every SEPA bank accepts.

    >>> to_latin("Jörg Groß & Söhne, Łódź")
    'Joerg Gross + Soehne, Lodz'
    """
    spelt = normalize("NFKC", normalize("NFC", text).translate(_GERMAN_SPELLING))
    # A symbol is no part of a name, and would become a word such as ":sunny:".
    plain = "".join(anyascii(char) for char in spelt if category(char) != "So")
    return " ".join(re.sub(r"[^A-Za-z0-9/\-?:().,'+ ]", " ", plain).split())[:max_length].strip()


def _format_amount(cents: int) -> str:
    return f"{abs(cents) // 100}.{abs(cents) % 100:02}"
