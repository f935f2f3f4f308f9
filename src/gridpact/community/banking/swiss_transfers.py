"""Domestic transfers in francs: payment type D of the Swiss Payment Standards.

Source: [SPS], sections 3.11, 3.12 and 4.
"""

from typing import TYPE_CHECKING

from stdnum import iban

from gridpact.community.banking.sepa_area import is_outside_sepa
from gridpact.community.banking.sepa_xml import Scheme, describe_address
from gridpact.community.invoicing.qr_bill import is_qr_iban, is_swiss_iban, split_street
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.invoicing.types import Party


def check_swiss_parties(community: Party, holder: Party) -> Iterator[Message]:
    """Yield the reasons why a domestic transfer to an account's holder is not possible."""
    account = iban.compact(holder.iban)
    # The rules for every transfer report an invalid IBAN, and one outside the SEPA area.
    if iban.is_valid(account) and not (is_swiss_iban(account) or is_outside_sepa(account)):
        yield Message(
            "Account {iban} is not in Switzerland or Liechtenstein. Ask the member for a domestic "
            "account, or settle the amount by an international transfer.",
            iban=holder.iban,
        )
    for party in (holder, community):
        # A QR-IBAN cannot be debited, and takes only payments with its holder's QR reference.
        if is_qr_iban(iban.compact(party.iban)):
            yield Message(
                "{iban} is a QR-IBAN, which a payout cannot use. Enter the ordinary IBAN of "
                "{name}.",
                iban=party.iban,
                name=party.name,
            )
    if not describe_address(holder):
        yield Message("Banks need the payee's town. Add it to the member's address.")


def _describe_bank(role: str, party: Party, *, is_required: bool) -> dict[str, str]:
    """Name the payer's bank by the number in its IBAN. The payee's bank can be omitted."""
    if not is_required:
        return {}
    path, number = f"{role}Agt/FinInstnId/ClrSysMmbId", iban.compact(party.iban)[4:9]
    return {f"{path}/ClrSysId/Cd": "CHBCC", f"{path}/MmbId": number.lstrip("0")}


def _describe_address(party: Party) -> dict[str, str]:
    """Return a structured address with the house number apart, as the standard recommends."""
    if not (address := describe_address(party)):
        return {}
    street, number = split_street(address.pop("StrtNm"))
    return {"StrtNm": street, "BldgNb": number, **address}


SWISS = Scheme("CHF", "", "", _describe_bank, _describe_address)
