"""The parts that all documents share: the parties, the billed energy and the checks of a draft."""

import dataclasses
from collections import defaultdict
from datetime import date, timedelta
from typing import TYPE_CHECKING

from stdnum import bic

from gridpact.community.billing.bill_items import classify_line, get_day, get_energy_wh, get_purpose
from gridpact.community.billing.drafts import Kind, Writer
from gridpact.community.invoicing.types import Document, Party
from gridpact.community.invoicing.validation import check_document
from gridpact.community.members.fields import LABELS
from gridpact.community.office import SETTINGS
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

KINDS: dict[LineKind, Kind] = {LineKind.PURCHASE: "invoice", LineKind.SALE: "self_billed"}
ENERGY_KINDS: dict[LineKind, Kind] = {
    **KINDS,
    LineKind.GRID_IMPORT: "invoice",
    LineKind.GRID_EXPORT: "self_billed",
}
"""The kind of document for each bill line of energy, whether it is shared or the grid's."""


def make_writer(office: Office, period: str, today: date) -> Writer:
    """Return the writer of a period's documents that are issued on a day."""
    settings = office.settings
    first_day, last_day = settings.days_of(period)
    return Writer(
        community=community_of(office),
        translator=Translator(settings.language, settings.country, settings.currency),
        first_day=first_day,
        last_day=last_day,
        issued=today,
        due=today + timedelta(days=settings.due_days),
        sepa=settings.tax.sepa,
        is_rehearsal=office.is_rehearsal,
        qr_bill=settings.tax.qr_bill,
        qr_iban=settings.sender.compact_qr_iban,
        payout_file=settings.writes_swiss_payouts,
        account_holder=settings.account_holder,
    )


def check_draft(document: Document, profile: TaxProfile) -> None:
    """Check a document before it gets a number; name the setting or cell that is wrong."""
    member = document.member.name
    try:
        check_document(dataclasses.replace(document, number=member, reference="draft"), profile)
    except InputError as error:
        problems = [
            Problem(_locate(problem.where, document), problem.message_source)
            for problem in error.problems
        ]
        raise InputError(problems) from error


def _locate(where: str, document: Document) -> str | Message:
    """Name the setting or the member's field that a field of a document comes from."""
    field = where.removeprefix(f"document {document.member.name}, ")
    role, _, key = field.partition(".")
    if role not in {"seller", "buyer", "organiser"}:
        return where
    label = LABELS.get(key.replace("post_code", "postcode"), key.replace("qr_iban", "QR-IBAN"))
    party = getattr(document, role)
    if party is document.community:
        return Message("{file}, [sender] {key}", file=SETTINGS, key=key).in_browser(
            Message("Settings, {field}", field=label)
        )
    return Message("document {name}, {field}", name=party.name, field=field).in_browser(
        Message("Member {name}, {field}", name=party.name, field=label)
    )


def sum_days(lines: Sequence[BillLine]) -> dict[date, int]:
    """Return the energy that lines bill for each day, in Wh."""
    sums: dict[date, int] = defaultdict(int)
    for line in lines:
        if classify_line(line) == (get_purpose(line), "energy"):
            sums[get_day(line)] += get_energy_wh(line)
    return sums


def party_of(person: Person) -> Party:
    """Return a member's name, address, tax and bank details for its documents."""
    return dataclasses.replace(person.member.party, bic=bic.compact(person.member.party.bic))


def community_of(office: Office) -> Party:
    """Return the community's name, address, tax and bank details for documents and payments."""
    sender = office.settings.sender
    fields = {name: getattr(sender, name) for name in sender.__struct_fields__}
    # Documents hold these outside their parties, whose stored form is fixed.
    del fields["qr_iban"], fields["account_holder"]
    fields["iban"] = "".join(sender.iban.split())  # people write it in groups of four
    fields["bic"] = bic.compact(sender.bic)
    return Party(id="1", name=office.settings.name, country=office.settings.country, **fields)


def account_of(office: Office) -> Party:
    """Return the community under the name of its account's holder, for everything a bank reads."""
    return dataclasses.replace(community_of(office), name=office.settings.account_holder)
