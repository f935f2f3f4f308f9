"""Build the lines and totals of invoices and credit notes, for real ones and for previews."""

from bisect import bisect_left, bisect_right
from calendar import monthrange
from collections import defaultdict
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import TYPE_CHECKING, Literal, NamedTuple

import numpy as np
from msgspec import UNSET, UnsetType

from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.comparison_note import note_comparison
from gridpact.community.invoicing import Day, Document, Line, Party, Vat, round_to_cents
from gridpact.community.invoicing.shown_rows import round_lines
from gridpact.community.invoicing.types import Adjustment, ComparedPart, Item, compute_amount_nano
from gridpact.community.readings.series import FED_IN
from gridpact.community.tariffs.fees import FeeCharge, charge_whole_months
from gridpact.community.tariffs.prices import SHARED_CENTS, Comparison, micro_per_kwh
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import MICRO_PER_CURRENCY, floor_divide, money_nano

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Holding, Member
    from gridpact.community.readings.series import Energies

Kind = Literal["invoice", "self_billed"]
DUE = timedelta(days=14)
"""Payment term of a preview."""
NO_VAT = Vat("O")
MEMBERSHIP_FEE = Message("Membership fee")
ENERGY_LINES = {
    "invoice": Message("Energy from the community"),
    "self_billed": Message("Energy delivered to the community"),
}
GRID_LINES = {
    "invoice": Message("Energy from the grid"),
    "self_billed": Message("Energy fed into the grid"),
}
SHARED_ROUNDING = Message("Only the total is rounded, so a row can be one cent higher or lower.")


@dataclass(frozen=True, slots=True, kw_only=True)
class Prices:
    """Prices of a preview, in millionths of the currency per kWh."""

    retail: int
    """Price of a member's own supplier, with all charges."""
    feed_in: int
    """Feed-in tariff for energy that the community does not need."""
    network_fee: int
    """Network fee for energy from the community."""
    taken: int | None = None
    """Price that members pay for shared energy; None means the default of new communities."""
    delivered: int | None = None
    """Price that members receive for shared energy; None means the price that they pay."""
    tariffs: Mapping[str, int] = field(default_factory=dict)
    """Prices of shared energy by the tariff that the member table names."""
    fee_per_month: int = 0
    """Fee of each member that takes part, in millionths of the currency."""

    @property
    def shared(self) -> int:
        """The price for members without a price or tariff of their own."""
        return micro_per_kwh(SHARED_CENTS) if self.taken is None else self.taken

    def of(self, holding: Holding, kind: Kind) -> int:
        """Return the price of a metering point's shared energy."""
        if holding.price_micro_per_kwh is not None:
            return holding.price_micro_per_kwh
        if holding.tariff in self.tariffs:
            return self.tariffs[holding.tariff]
        if kind == "self_billed" and self.delivered is not None:
            return self.delivered
        return self.shared

    @property
    def comparison(self) -> Comparison:
        """The prices of energy without the community."""
        return Comparison(self.retail, self.feed_in, self.network_fee)


class Row(NamedTuple):
    """A line of a document before its amount is rounded."""

    what: str
    quantity_milli: int
    """Quantity in Wh or grams, or in thousandths of a month or piece."""
    price_micro: int
    first_day: date | None = None
    """First day of delivery. If it and `last_day` are None, the document's period applies."""
    last_day: date | None = None
    unit: Literal["kWh", "kg", "month", "piece"] = "kWh"
    vat: Vat = NO_VAT
    one_off_fee: str | UnsetType = UNSET
    item: Item | UnsetType = UNSET
    adjustment: Adjustment | UnsetType = UNSET
    is_outside_scope: bool | UnsetType = UNSET
    is_untaxed_fee: bool | UnsetType = UNSET

    @property
    def amount_nano(self) -> int:
        """The amount before the document's rows are rounded together."""
        return compute_amount_nano(self.to_line())

    def to_line(self) -> Line:
        """Return the row as a line without an amount."""
        return Line(**self._asdict(), net_cents=0)


def fee_rows(
    charges: Iterable[FeeCharge], period: tuple[date, date], get_vat: Callable[[date], Vat]
) -> list[Row]:
    """Add up the charges with the same text, price and VAT."""
    groups: dict[Row, list[FeeCharge]] = defaultdict(list)
    for charge in charges:
        if charge.price_micro:
            row = Row(
                *(charge.text, 0, charge.price_micro),
                unit="piece" if charge.one_off_fee else "month",
                vat=NO_VAT if charge.is_untaxed else get_vat(charge.day),
                one_off_fee=charge.one_off_fee or UNSET,
                is_untaxed_fee=charge.is_untaxed or UNSET,
            )
            groups[row].append(charge)
    rows = []
    for row, group in groups.items():
        quantity_milli = round(1000 * sum(charge.quantity for charge in group))
        first, last = group[0], group[-1]
        span = first.day, last.day
        if last.quantity == 1 and not row.one_off_fee:  # The charges are for whole months.
            month_end = last.day.replace(day=monthrange(last.day.year, last.day.month)[1])
            span = max(period[0], first.day.replace(day=1)), min(period[1], month_end)
        first_day, last_day = (None, None) if span == period and not row.one_off_fee else span
        rows.append(
            row._replace(quantity_milli=quantity_milli, first_day=first_day, last_day=last_day)
        )
    return rows


def _unify_exemptions(rows: Sequence[Row]) -> Sequence[Row]:
    """Give the rows without VAT one category and one reason, which changes no amount.

    EN 16931 allows one group of exempt rows (BR-E-01), and no other category beside O (BR-O-11).
    """
    exempt = list(dict.fromkeys(row.vat for row in rows if row.vat.category in ("E", "O")))
    is_outside = all(row.vat.category == "O" for row in rows)
    reasons = list(dict.fromkeys(vat.reason for vat in exempt))
    # A reason may be one that was joined for an earlier document.
    parts = (text for text in reasons if not any(text in other != text for other in reasons))
    vat = Vat("O" if is_outside else "E", 0, " ".join(parts))
    return [
        row._replace(vat=vat, is_outside_scope=row.vat.category != vat.category or UNSET)
        if row.vat in exempt
        else row
        for row in rows
    ]


def note_estimates(estimated_days: int, total_days: int) -> Message:
    """Return the note on a document that rests on missing or estimated readings."""
    return Message(
        "On {estimated} of {total} days readings are missing or estimated.",
        estimated=estimated_days,
        total=total_days,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Writer:
    """Writes the documents of a period, without numbers."""

    community: Party
    """The seller on invoices and the buyer on credit notes."""
    translator: Translator
    first_day: date
    last_day: date
    issued: date
    due: date
    sepa: bool = True
    is_rehearsal: bool = False
    qr_bill: bool = False
    qr_iban: str = ""
    payout_file: bool = False
    account_holder: str = ""
    is_between_members: bool = False
    """Whether the invoices are in the name of a member who sells by contract."""

    def write(
        self,
        member: Member,
        kind: Kind,
        rows: Sequence[Row],
        days: Sequence[Day],
        compared: Sequence[ComparedEnergy],
        notes: Sequence[str] = (),
    ) -> Document:
        """Write a member's invoice or credit note."""
        translator = self.translator
        lines = tuple(row.to_line() for row in _unify_exemptions(rows))
        energy_wh = sum(line.energy_wh for line in lines)
        # A correction changes the saving also if it takes energy back or only changes its price.
        is_compared = (
            energy_wh > 0
            or any(part.revalued_nano for part in compared)
            or any(
                line.is_energy and (line.first_day or self.first_day) < self.first_day
                for line in lines
            )
        )
        comparison = note_comparison(
            kind, compared, self.first_day, translator, is_between_members=self.is_between_members
        )
        own = [(part.energy_wh, part.prices) for part in compared if part.day >= self.first_day]
        fee = average_network_fee(own) if kind == "invoice" else 0
        collects = kind == "invoice" and self.sepa and self.community.creditor_id
        has_other_holder = self.account_holder not in ("", self.community.name)
        pair = (self.community, member.party)
        seller, buyer = pair if kind == "invoice" else pair[::-1]
        holdings = [
            holding
            for holding in member.holdings
            if (holding.takes if kind == "invoice" else holding.gives)
            and holding.first_day <= self.last_day
            and holding.last_day >= self.first_day
        ]
        draft = Document(
            number="",
            kind=kind,
            issued=self.issued,
            due=self.due,
            first_day=self.first_day,
            last_day=self.last_day,
            seller=seller,
            buyer=buyer,
            metering_points=tuple(dict.fromkeys(holding.point for holding in holdings)),
            held_days=self._find_held_days(holdings) if holdings else UNSET,
            lines=lines,
            reference="",
            mandate=member.mandate if collects else None,
            days=tuple(days) if energy_wh else (),
            elsewhere_cents=price_elsewhere(kind, compared) if is_compared else None,
            language=translator.language,
            non_sepa_currency=UNSET if self.sepa else translator.currency,
            rehearsal=self.is_rehearsal or UNSET,
            qr_bill=self.qr_bill or UNSET,
            qr_iban=(self.qr_bill and self.qr_iban) or UNSET,
            payout_file=self.payout_file or UNSET,
            community_holder=self.account_holder if has_other_holder else UNSET,
            network_fee_micro_per_kwh=fee if is_compared else UNSET,
            compared_parts=self._sum_parts(compared) if _has_slot_prices(compared) else UNSET,
        )
        lines, has_shifted_cents = round_lines(draft)
        if has_shifted_cents:
            notes = [*notes, translator.render(SHARED_ROUNDING)]
        if comparison and is_compared:
            notes = [*notes, comparison]
        return replace(draft, lines=lines, notes=tuple(notes))

    def _find_held_days(self, holdings: Sequence[Holding]) -> tuple[date, date] | UnsetType:
        first_day = max(self.first_day, min(holding.first_day for holding in holdings))
        last_day = min(self.last_day, max(holding.last_day for holding in holdings))
        days = first_day, last_day
        return UNSET if days == (self.first_day, self.last_day) else days

    def _sum_parts(self, compared: Sequence[ComparedEnergy]) -> tuple[ComparedPart, ...]:
        """Add up the energy with the same prices and VAT; corrections and months stay apart."""
        groups: dict[object, list[ComparedEnergy]] = defaultdict(list)
        for part in sorted(compared, key=lambda part: part.day):
            span = part.day < self.first_day, part.day.replace(day=1)
            groups[span, part.vat, part.prices, part.source].append(part)
        return tuple(
            ComparedPart(
                first_day=group[0].day,
                last_day=group[-1].day,
                energy_wh=energy_wh,
                net_nano=sum(part.net_nano for part in group),
                rate_permille=group[0].vat.rate_permille,
                prices_micro_per_kwh=group[0].prices[:],
                is_own=group[0].source == "own",
            )
            for group in groups.values()
            if (energy_wh := sum(part.energy_wh for part in group))
        )


def _has_slot_prices(compared: Sequence[ComparedEnergy]) -> bool:
    return any(part.source for part in compared)


def average_network_fee(parts: Sequence[tuple[int, Comparison]]) -> int:
    """Return the mean network fee of pairs of Wh and prices; 0 without energy."""
    total_wh = sum(energy_wh for energy_wh, _ in parts)
    fees_nano = sum(energy_wh * prices.network_fee for energy_wh, prices in parts)
    return fees_nano // total_wh if total_wh > 0 else 0


def price_elsewhere(kind: Kind, compared: Sequence[ComparedEnergy]) -> int:
    """Return the cents that the energy would have cost or earned without the community."""
    delivered = kind == "self_billed"
    total_nano = 0
    for part in compared:
        amount_nano = money_nano(part.prices.get_price(delivered=delivered), part.energy_wh)
        amount_nano += part.revalued_nano
        if delivered:  # The grid pays the same VAT, whereas retail prices include theirs.
            amount_nano += floor_divide(amount_nano * part.vat.rate_permille, 1000)
        total_nano += amount_nano
    return round_to_cents([total_nano])[0]


@dataclass(frozen=True, slots=True)
class Side:
    """A member's consumption or feed-in during a period, with its document."""

    whole_wh: int
    shared_wh: int
    """The part of the energy that was shared within the community."""
    gain_nano: int
    """The member's exact gain on that energy, after fees."""
    document: Document | None
    """The invoice or credit note; None if nothing was shared and no fee is due."""


@dataclass(frozen=True, slots=True)
class MemberPreview:
    """A member's result in a preview."""

    member: Member
    taken: Side
    fed_in: Side

    @property
    def gain_nano(self) -> int:
        """The member's exact gain on consumption and feed-in together."""
        return self.taken.gain_nano + self.fed_in.gain_nano

    @property
    def gain_cents(self) -> int:
        """The member's gain in cents, computed from the rounded totals on the documents."""
        return sum(
            (-1 if document.kind == "self_billed" else 1)
            * ((document.elsewhere_cents or 0) - document.total_cents)
            for document in self.documents
        )

    @property
    def owed_cents(self) -> tuple[int, int]:
        """Return the totals of the invoice and of the credit note, 0 where there is none."""
        pays, gets = self.taken.document, self.fed_in.document
        return pays.total_cents if pays else 0, gets.total_cents if gets else 0

    @property
    def documents(self) -> tuple[Document, ...]:
        """The member's invoice and credit note, where they exist."""
        return tuple(filter(None, (self.taken.document, self.fed_in.document)))


class Billing:
    """Writes the documents of a period.

    Args:
        energies: the members' energy on the days of the period.
        prices: the prices of that energy.
        community: the seller of the members' consumption and the buyer of their feed-in.
        translator: provides the documents' language.
    """

    def __init__(
        self, energies: Energies, prices: Prices, community: Party, translator: Translator
    ) -> None:
        self._energies, self._prices = energies, prices
        first_day, last_day = energies.days[0], energies.days[-1]
        self._writer = Writer(
            community=community,
            translator=translator,
            first_day=first_day,
            last_day=last_day,
            issued=last_day + timedelta(days=1),
            due=last_day + DUE,
            sepa=translator.currency == "EUR",  # A preview needs only the currency.
        )
        self._rows = {point: row for row, point in enumerate(energies.points)}

    def outcome(self, member: Member) -> MemberPreview:
        """Return a member's invoice, credit note and gain for a preview."""
        return MemberPreview(
            member, self._side(member, "invoice"), self._side(member, "self_billed")
        )

    def _side(self, member: Member, kind: Kind) -> Side:
        """Bill either a member's consumption or its feed-in."""
        days, wh = self._energies.days, self._energies.wh
        all_wh, shared_wh = wh[:FED_IN] if kind == "invoice" else wh[FED_IN:]
        whole, part = (np.zeros(len(days), dtype=np.int64) for _ in range(2))
        unread = np.zeros(len(days), dtype=np.bool_)
        sold: list[tuple[Holding, Sequence[date], int, int]] = []
        for holding in member.holdings:
            row = self._rows.get(holding.point)
            own = slice(bisect_left(days, holding.first_day), bisect_right(days, holding.last_day))
            if row is None or own.start == own.stop:
                continue
            whole[own] += all_wh[row, own]
            part[own] += shared_wh[row, own]
            if energy_wh := int(shared_wh[row, own].sum()):
                unread[own] |= self._energies.unread[row, own]
                sold.append((holding, days[own], energy_wh, self._prices.of(holding, kind)))
        translator = self._writer.translator
        rows = [
            Row(
                translator.render(ENERGY_LINES[kind]) + f", {holding.point}" * (len(sold) > 1),
                energy_wh,
                price,
                *((None, None) if span == days else (span[0], span[-1])),
            )
            for holding, span, energy_wh, price in sold
        ]
        if kind == "invoice":
            fee = self._prices.fee_per_month / MICRO_PER_CURRENCY
            charges = charge_whole_months(member, fee, translator.render(MEMBERSHIP_FEE), days)
            rows += fee_rows(charges, (days[0], days[-1]), lambda _: NO_VAT)
        compared = ComparedEnergy(days[0], int(part.sum()), self._prices.comparison)
        elsewhere_price = compared.prices.get_price(delivered=kind == "self_billed")
        elsewhere_nano = money_nano(elsewhere_price, compared.energy_wh)
        amounts_nano = (row.amount_nano for row in rows)
        sign = 1 if kind == "invoice" else -1
        gain_nano = sign * (elsewhere_nano - sum(amounts_nano))
        if not rows or member.is_own:
            return Side(int(whole.sum()), int(part.sum()), gain_nano, None)
        by_day = map(Day, days, part.tolist(), (whole - part).tolist(), strict=True)
        missing = int(unread.sum())
        notes = [translator.render(note_estimates(missing, len(days)))] if missing else []
        document = self._writer.write(
            member,
            kind,
            rows,
            list(by_day),
            [compared],
            [*notes, translator.gettext("Without VAT.")],
        )
        return Side(int(whole.sum()), int(part.sum()), gain_nano, document)
