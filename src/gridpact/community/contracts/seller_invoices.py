"""Invoices that an organiser issues in sellers' names: one for each seller, buyer and month."""

from collections import defaultdict
from dataclasses import replace
from functools import cache, cached_property, partial
from itertools import groupby
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.billing.bill_items import get_day, get_energy_wh, get_purpose
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.daily_energy import read_days
from gridpact.community.billing.documents import (
    check_draft,
    make_writer,
    party_of,
    sum_days,
)
from gridpact.community.billing.drafts import Row
from gridpact.community.billing.issue_log import Numbering, name_bill
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.provenance import (
    add_claim,
    list_billed_days,
    rate_days,
    read_entries,
)
from gridpact.community.billing.recipients import (
    list_identity_keys,
)
from gridpact.community.billing.series import Series
from gridpact.community.contracts.records import find_holding
from gridpact.community.database.identity_salts import read_salts
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing.readings_claim import ReadingsClaim
from gridpact.community.invoicing.references import make_reference
from gridpact.community.invoicing.types import Day, Document, Line, Party, Vat
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.identity_hashes import derive_opening
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import BillLine, LineKind
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.supply.bills import parse_contract
from gridpact.ledger.supply.types import SupplyContract

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from datetime import date

    from gridpact.community.billing.bill_lines import BillLines
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.node.storage.store import LedgerStore

GIFT = Message("This energy is a gift. Nothing is charged for it.")
CORRECTED = Message("Correction: readings or contracts of those days were added or changed later.")
MIXED_PAYMENT = Message(
    "Not all of these contracts are paid through the organiser, "
    "so the whole invoice is settled directly with the seller."
)


def draft_seller_bills(
    store: LedgerStore, index: BillLines, rows: OfficeRows, period: str, issue_date: date, code: str
) -> Iterator[ClosedBill]:
    """Yield a closed bill for each seller and buyer, with an invoice unless its energy is zero.

    Args:
        code: the period's check code.
    Raises:
        InputError: details that the law or the bank requires are missing; it names all of them.
    """
    office, people = rows.facts.office, rows.facts.people
    pairs = [(seller, buyer) for buyer in people for seller in index.list_sellers(buyer, period)]
    # A correction of VAT is due even if the contract has ended since.
    known = set(pairs)
    pairs += [
        pair
        for series in rows.facts.lines
        if series.issuer in people
        and series.member in people
        and (pair := series.parties) not in known
        and rows.list_rows(series, period)
    ]
    keys = [bill_key(buyer, name_bill(period, seller)) for seller, buyer in pairs]
    invoices = SellerInvoices(rows, period, issue_date)
    get_numbering = cache(partial(Numbering, office, issue_date))
    entries = read_entries(office, [period])
    sources = [msgspec.json.encode(office.cache.prove(store, [key])[0]) for key in entries]
    hashed = list_identity_keys(office, people)
    identities = dict(zip(hashed, office.cache.prove(store, hashed) if hashed else (), strict=True))
    problems: list[Problem] = []
    for (seller, buyer), proof in zip(pairs, office.cache.prove(store, keys), strict=True):
        if seller not in people:  # Nobody can invoice in the name of an erased member.
            continue
        lines = index.list_invoiced(buyer, period, seller)
        try:
            drafts = invoices.write(people[seller], people[buyer], lines)
        except InputError as error:
            problems += error.problems
            continue
        name = name_bill(period, seller)
        if entries:
            bills = {name: index.read_all(buyer, name)}
            drafts = [
                add_claim(office, draft, rate_days(list_billed_days(draft, bills), entries, name))
                for draft in drafts
            ]
        numbering = get_numbering(seller)
        sequence, documents = numbering.next_sequence, []
        for draft in drafts:
            number = numbering.take_number()
            documents.append(
                replace(draft, number=number, reference=make_reference(number), check_code=code)
            )
        encoded = msgspec.json.encode(proof)
        parties = (identities[key] for key in list_identity_keys(office, (buyer, seller)))
        further = [*sources, *map(msgspec.json.encode, parties)]
        yield ClosedBill(buyer, sequence, documents, encoded, name, source_proofs=further)
    if problems:
        raise InputError(problems)


class SellerInvoices:
    """Writes the sellers' invoices of a period, without numbers."""

    def __init__(self, rows: OfficeRows, period: str, issue_date: date) -> None:
        self._rows, self._period, self._office = rows, period, rows.facts.office
        self._writer = replace(
            make_writer(self._office, period, issue_date), is_between_members=True
        )
        self._days = list(days_between(self._writer.first_day, self._writer.last_day))

    @cached_property
    def _contracts(self) -> dict[str, SupplyContract]:
        return {contract.id: contract for contract in list_contracts(self._office)}

    def write(self, seller: Person, buyer: Person, lines: Sequence[BillLine]) -> list[Document]:
        """Return a seller's invoice to a buyer, or nothing if the bill lines cancel out.

        Raises:
            InputError: a detail that the law or the bank requires is missing.
        """
        settings, translator = self._office.settings, self._writer.translator
        lines = [line for line in lines if get_purpose(line) == "invoice"]
        series = Series(buyer.id, "invoice", seller.id)
        energies, adjustments = _sum_energy(lines), self._rows.list_rows(series, self._period)
        if not energies and not adjustments:
            return []
        is_gift = not adjustments and not any(price for _, _, price in energies)
        gift = Vat("O", 0, translator.render(GIFT))
        vats = {day: gift if is_gift else self._get_vat(series, day) for _, day, _ in energies}
        get_vat = vats.__getitem__
        contracts = [self._contracts[name] for name in dict.fromkeys(key[0] for key in energies)]
        # The organiser may collect only what both parties have agreed that it collects.
        routes = {
            self._contracts[name].terms.through_organiser for name, _, price in energies if price
        }
        if adjustments and not routes:  # The VAT takes the route of the last invoice.
            routes = {int(not self._rows.facts.lines[series][-1].document.is_direct)}
        through_organiser = routes == {1}
        _, messages = read_days(self._office, buyer, LineKind.PURCHASE, self._days)
        if any(day not in self._days for _, day, _ in energies):
            messages.append(CORRECTED)
        if len(routes) > 1:
            messages.append(MIXED_PAYMENT)
        if plants := _name_points(self._office, seller, (item.terms.plant for item in contracts)):
            messages.insert(
                0, Message("Metering point of the plant: {points}", points=", ".join(plants))
            )
        # The organiser's own notes may name its bank account.
        notes = [*map(translator.render, messages), *(settings.notes if through_organiser else ())]
        daily_wh = sum_days(lines)
        compared = [
            ComparedEnergy(day, energy_wh, settings.get_comparison(day), get_vat(day))
            for day, energy_wh in daily_wh.items()
            if energy_wh
        ]
        # The seller gets a copy, so the chart omits the rest of the buyer's consumption.
        days = [Day(day, daily_wh.get(day, 0), 0) for day in self._days]
        draft = self._writer.write(
            replace(buyer.member, party=party_of(buyer)),
            "invoice",
            [*self._make_rows(energies, get_vat), *adjustments],
            days if any(day.community_wh for day in days) else (),
            compared,
            notes,
        )
        salt = read_salts(self._office.folder).get(seller.id)
        document = replace(
            draft,
            blinding=derive_opening(salt, "invoice", buyer.id).hex() if salt else msgspec.UNSET,
            seller=self._name_seller(seller, draft.lines),
            organiser=draft.seller,
            readings=ReadingsClaim(),  # The caller adds what a witness has confirmed.
            through_organiser=through_organiser or msgspec.UNSET,
            account_holder=(not is_gift and seller.member.account_holder) or msgspec.UNSET,
            mandate=draft.mandate if through_organiser else None,
            qr_iban=draft.qr_iban if through_organiser else msgspec.UNSET,
            metering_points=_name_points(self._office, buyer, (item.point for item in contracts)),
        )
        check_draft(document, settings.tax)
        return [document]

    def _get_vat(self, series: Series, day: date) -> Vat:
        vat, seller = self._rows.facts.get_vat(series, day), self._rows.facts.people[series.issuer]
        if vat.category == "AE":
            text = Message(
                "The VAT status {status} is for sales to a reseller, but neighbours consume the "
                "energy. Give this seller another status, such as standard or small_business.",
                status=seller.member.get_vat_status(day),
            )
            raise InputError([Problem(seller.member.name, text)])
        return vat

    def _name_seller(self, seller: Person, lines: Sequence[Line]) -> Party:
        """Return a seller with only those details that its invoice needs."""
        party = party_of(seller)
        party = replace(party, email=party.email or self._writer.community.email)
        if all(line.vat.category == "O" for line in lines):
            party = replace(party, vat_id="", tax_number="")
        if not any(line.price_micro for line in lines):
            return replace(party, iban="", bic="")
        if not (party.street and party.town):
            text = Message("Invoices in this seller's name need its street and town. Enter them.")
            raise InputError([Problem(party.name, text)])
        return party

    def _make_rows(
        self, energies: dict[tuple[str, date, int], int], get_vat: Callable[[date], Vat]
    ) -> Iterator[Row]:
        """Yield a row for each run of days with one contract, price and VAT, then corrections."""
        translator = self._writer.translator

        def describe(contract: str, price_micro: int) -> str:
            if price_micro:
                return translator.gettext("Energy under contract {id}", id=contract)
            return translator.gettext("Energy as a gift under contract {id}", id=contract)

        current = (key for key in energies if key[1] in self._days)
        for (contract, price, vat), run in groupby(
            current, lambda key: (key[0], key[2], get_vat(key[1]))
        ):
            days = [day for _, day, _ in run]
            energy_wh = sum(energies[contract, day, price] for day in days)
            yield Row(describe(contract, price), energy_wh, price, days[0], days[-1], vat=vat)
        for (contract, day, price), energy_wh in energies.items():
            if day not in self._days:
                text = translator.gettext(
                    "Correction: {description}", description=describe(contract, price)
                )
                yield Row(text, energy_wh, price, day, day, vat=get_vat(day))


def _sum_energy(lines: Iterable[BillLine]) -> dict[tuple[str, date, int], int]:
    """Return the Wh by contract, day and price, in that order and without sums of zero."""
    sums: dict[tuple[str, date, int], int] = defaultdict(int)
    for line in lines:
        price_micro = line.price_sum_micro_per_kwh // 2
        sums[parse_contract(line), get_day(line), price_micro] += get_energy_wh(line)
    return {key: energy_wh for key, energy_wh in sorted(sums.items()) if energy_wh}


def _name_points(office: Office, person: Person, points: Iterable[str]) -> tuple[str, ...]:
    """Return metering points as the grid operator names them, given their ids on the ledger."""
    holdings = (find_holding(office, person, point) for point in points)
    return tuple(dict.fromkeys(holding.point for holding in holdings if holding))
