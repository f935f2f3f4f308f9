"""The contents of an invoice or a self-billed credit note, in integers and dates.

The seller delivers the energy: the community on an invoice, the member on a self-billed credit
note, which the community writes as the buyer. So it is always the buyer who owes the total.
Amounts are in cents: hundredths of the document's currency.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date
from typing import Literal

from msgspec import UNSET, UnsetType

from gridpact.community.invoicing.readings_claim import ReadingsClaim
from gridpact.core.units import NANO_PER_CENT, floor_divide, money_nano

Item = Literal[
    "energy", "certificates", "allowances", "grid-energy", "network-fee", "handling-fee", "penalty"
]
"""The kinds of charge that a market bills, in the order in which an invoice lists them."""
RowType = Item | Literal["recurring-fee", "one-off-fee", "manual", "vat-correction"]
"""The thing that a row bills: an item of the ledger, or one of the office's own amounts."""
Purpose = Literal["invoice", "self_billed", "penalties"]
"""The purpose of a document. A member has at most one valid document per purpose and period.

A contractual penalty is not a supply, and EN 16931 allows no other line beside one that is outside
the scope of VAT (BR-O-11). So penalties are on an invoice of their own.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Party:
    """Name, address, tax and bank details of a community or member; unknown fields are empty."""

    id: str
    """The party's member number."""
    name: str
    street: str = ""
    """Street and number."""
    extra: str = ""
    """Second line of the address, such as a staircase or who receives the mail."""
    post_code: str = ""
    town: str = ""
    country: str = "AT"
    """Two-letter country code (ISO 3166)."""
    vat_id: str = ""
    """VAT identification number, with its country prefix."""
    tax_number: str = ""
    """Number at the local tax office."""
    register_id: str = ""
    """Number in a public register of companies or associations."""
    iban: str = ""
    bic: str = ""
    creditor_id: str = ""
    """SEPA creditor identifier, with which a community collects direct debits."""
    email: str = ""


@dataclass(frozen=True, slots=True)
class Mandate:
    """A buyer's consent to direct debits from the buyer's IBAN."""

    reference: str
    signed: date


@dataclass(frozen=True, slots=True)
class Vat:
    """The VAT category and rate of an invoice line."""

    category: Literal["S", "E", "AE", "O"]
    """EN 16931 category: S (standard), E (exempt), AE (reverse charge) or O (outside VAT)."""
    rate_permille: int = 0
    reason: str = ""
    """The legally required sentence that explains why no VAT is charged."""


@dataclass(frozen=True, slots=True)
class Adjustment:
    """The origin of a line that corrects a fee or VAT, or that the office has added by hand."""

    kind: Literal["fee", "vat", "manual"]
    key: str
    """The fee's own text, `supply` or `other` for the net amount of VAT, or a manual row's id."""
    period: str
    """The period that the line corrects; empty for a manual row that corrects none."""
    is_untaxed: bool = False
    """Whether a manual row is outside VAT, whatever the seller's status is."""
    is_energy: bool | UnsetType = UNSET
    """Set if a manual row corrects the energy of days that have ended."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Line:
    """One priced row. Quantity times price is exact in billionths of the currency."""

    what: str
    quantity_milli: int
    """Quantity in thousandths of `unit`, so in Wh if the unit is kWh."""
    unit: Literal["kWh", "kg", "month", "piece"] = "kWh"
    price_micro: int
    """Net price of one `unit` in millionths of the currency; never negative, unlike quantities."""
    net_cents: int
    """Amount without VAT, rounded together with the document's other lines."""
    vat: Vat
    first_day: date | None = None
    """First day of delivery. If it and `last_day` are None, the document's period applies."""
    last_day: date | None = None
    one_off_fee: str | UnsetType = UNSET
    """Key of the one-off fee that this line bills, so that no other invoice bills it again."""
    item: Item | UnsetType = UNSET
    """The item of the ledger; unset for energy shared by a key, and for the community's fees."""
    adjustment: Adjustment | UnsetType = UNSET
    is_outside_scope: bool | UnsetType = UNSET
    """Set if `vat` has category E only because EN 16931 allows no O beside other categories."""
    is_untaxed_fee: bool | UnsetType = UNSET
    """Set if the line bills a fee that is outside VAT, whatever the community's status is."""

    @property
    def is_untaxed(self) -> bool:
        """Whether the line is a fee or a manual row outside VAT."""
        return bool(self.is_untaxed_fee or (self.adjustment and self.adjustment.is_untaxed))

    def restore_category(self) -> Line:
        """Return the line with the VAT category that the books and later corrections need."""
        return replace(self, vat=replace(self.vat, category="O")) if self.is_outside_scope else self

    @property
    def type(self) -> RowType:
        """The thing that the line bills."""
        if self.adjustment and self.adjustment.kind != "fee":
            return "manual" if self.adjustment.kind == "manual" else "vat-correction"
        if self.item:
            return self.item
        if self.one_off_fee:
            return "one-off-fee"
        # The ledger has the hash of each issued document, so its stored form cannot get a type.
        return "energy" if self.unit == "kWh" else "recurring-fee"

    @property
    def is_energy(self) -> bool:
        """Whether the line is for energy between members."""
        return self.type == "energy"

    @property
    def is_fee(self) -> bool:
        """Whether the line is for one of the community's own fees, which no ledger line backs."""
        return self.type in ("recurring-fee", "one-off-fee")

    @property
    def is_due_anyway(self) -> bool:
        """Whether the member would have this row without the community too."""
        return self.type in ("grid-energy", "network-fee")

    @property
    def is_on_ledger(self) -> bool:
        """Whether the line adds up lines of the ledger's bill."""
        return not (self.is_fee or self.adjustment)

    @property
    def is_supply(self) -> bool:
        """Whether the line is part of the price of energy, as a premium for certificates is."""
        if self.adjustment:
            mark = self.adjustment
            return bool(mark.is_energy) or (mark.kind, mark.key) == ("vat", "supply")
        return self.type in ("energy", "certificates", "allowances", "grid-energy")

    @property
    def energy_wh(self) -> int:
        """The energy between members that the line bills; none if it is a lump sum."""
        return self.quantity_milli if self.is_energy and self.unit == "kWh" else 0


@dataclass(frozen=True, slots=True)
class VatTotal:
    """Sum of all lines with the same VAT."""

    vat: Vat
    net_cents: int
    vat_cents: int

    def multiply(self, factor: int) -> VatTotal:
        """Return the total with both amounts multiplied, as by -1 for a reversal."""
        return VatTotal(self.vat, factor * self.net_cents, factor * self.vat_cents)


@dataclass(frozen=True, slots=True)
class Day:
    """A member's energy on one day, for the chart on an invoice or credit note."""

    day: date
    community_wh: int
    """Energy bought from the community on an invoice, or sold to it on a credit note."""
    grid_wh: int
    """The remaining energy, which was bought from the member's supplier or sold to the grid."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparedPart:
    """The energy between members that a document compares with one price of a supplier."""

    first_day: date
    last_day: date
    energy_wh: int
    net_nano: int
    """The billed amount without VAT."""
    rate_permille: int
    prices_micro_per_kwh: tuple[int, int, int]
    """The retail price, the feed-in price and the network fee; only the second is without VAT."""
    is_own: bool
    """Whether these are the member's own prices, which bound in the market."""
    community_micro_per_kwh: tuple[int, int, int] | UnsetType = UNSET
    """The community's prices, if the member's replace them only for the comparison."""
    tariff: str | UnsetType = UNSET
    """The member's prices by time of day, as entered, if the compared price is their mean."""
    revalued_nano: int | UnsetType = UNSET
    """The change in worth of the day's energy on other documents, after new readings."""


@dataclass(frozen=True, slots=True)
class SetOff:
    """The part of a total that is settled against a document in the opposite direction."""

    number: str
    """Number of the invoice or credit note against which the amount is set off."""
    cents: int


@dataclass(frozen=True, slots=True)
class CarriedAmount:
    """An earlier open amount that is paid together with a later document."""

    reference: str
    """The payment reference on which it was open."""
    cents: int
    """Positive if the member owes it."""


@dataclass(frozen=True, slots=True)
class WriteOffReduction:
    """The part of a correction that lowers a written-off amount, and so moves no money."""

    number: str
    """The written-off document."""
    reference: str
    period: str
    """The corrected period."""
    cents: int
    """The amount with VAT; positive if the buyer owed it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Document:
    """An invoice, a self-billed credit note, or the cancellation of either."""

    number: str
    """Document number, such as `2026-0017`; empty for a preview."""
    kind: Literal["invoice", "self_billed"]
    """Kind of document; `self_billed` is a credit note issued by the buyer (EN 16931 type 389)."""
    cancels: str = ""
    """Number of the document that this one cancels in full; both have the same kind and lines."""
    replaces: str = ""
    """Number of the cancelled document that this one replaces."""
    paid_cents: int = 0
    """Amount that the buyer paid for the cancelled document; negative if the seller paid."""
    sent_cents: int = 0
    """Payment for the cancelled document that was still in transit; signed like `paid_cents`."""
    issued: date
    due: date
    first_day: date
    """First day of the billing period."""
    last_day: date
    seller: Party
    buyer: Party
    metering_points: tuple[str, ...] = ()
    lines: tuple[Line, ...]
    notes: tuple[str, ...] = ()
    """Notes to print below the table, besides the VAT exemption reasons of the lines."""
    reference: str
    """Payment reference, by which entries of a bank statement are matched to this document."""
    mandate: Mandate | None = None
    """The buyer's direct debit mandate; None if the buyer pays by bank transfer."""
    check_code: str = ""
    """Start of the block hash, printed on all documents of a period so members can compare it."""
    days: tuple[Day, ...] = ()
    elsewhere_cents: int | None = None
    """Cost or revenue of the same energy without the community, with VAT and without fees."""
    language: str = "de"
    """`en`, or the name of a translation catalogue."""
    # The ledger holds a hash of each document's JSON. A field that is UNSET stays out of the JSON,
    # so documents that were issued before the field existed keep their hash.
    non_sepa_currency: str | UnsetType = UNSET
    """ISO 4217 currency code if the document is paid outside SEPA; unset for euros by SEPA."""
    set_off: SetOff | UnsetType = UNSET
    """The amount netted against another document. It carries over to a replacement document."""
    rehearsal: bool | UnsetType = UNSET
    """Set on a document of a rehearsal, which nobody has to pay."""
    logo: str | UnsetType = UNSET
    """SHA-256 digest of the community's logo."""
    introduction: tuple[str, ...] | UnsetType = UNSET
    """Lines of the community's own text above the amount; `closing` is below the table."""
    closing: tuple[str, ...] | UnsetType = UNSET
    organiser: Party | UnsetType = UNSET
    """The organiser that issues an invoice in the name of a member who sells by contract."""
    through_organiser: bool | UnsetType = UNSET
    """Set if the organiser collects the total for the seller."""
    account_holder: str | UnsetType = UNSET
    """Holder of the seller's bank account, if not the seller. Banks verify it on a transfer."""
    account_cents: int | UnsetType = UNSET
    """The part of the total that earlier amounts on the member's account settle.

    It has the opposite sign if they add to the total.
    """
    brought_forward: tuple[CarriedAmount, ...] | UnsetType = UNSET
    """The amounts within `account_cents` that this document's reference has taken over."""
    carried_forward: bool | UnsetType = UNSET
    """Set if the amount due is not paid on its own, but added to the member's next document."""
    qr_bill: bool | UnsetType = UNSET
    """Set if a payment by the member is requested with a Swiss QR-bill."""
    qr_iban: str | UnsetType = UNSET
    """The QR-IBAN of the payee's account, if the QR-bill names it in place of the IBAN."""
    write_off_reductions: tuple[WriteOffReduction, ...] | UnsetType = UNSET
    """The corrections within the total that move no money. A cancellation reverses them."""
    layout: Literal[2] | UnsetType = UNSET
    """Set if corrections are shown as sums, and each row with its VAT rate if there are several."""
    correction_reasons: tuple[str, ...] | UnsetType = UNSET
    """The office's own words on why earlier periods are corrected."""
    earlier_cents: int | UnsetType = UNSET
    """The member's arrears at the issue, or its credit if negative. No amount here includes it."""
    readings: ReadingsClaim | UnsetType = UNSET
    """The parties that confirmed the readings; unset on a cancellation, and without readings."""
    community_holder: str | UnsetType = UNSET
    """Holder of the community's bank account, if the bank has another name than the community's."""
    payout_file: bool | UnsetType = UNSET
    """Set if it was issued while payouts went into Swiss files, so that none is made by hand."""
    network_fee_micro_per_kwh: int | UnsetType = UNSET
    """The mean network fee on the period's energy, with VAT, whoever bills it.

    If it is set, the document states its price with all charges and its saving after fees.
    """
    other_saved_cents: int | UnsetType = UNSET
    """The saving after fees on the member's other documents of the period."""
    compared_parts: tuple[ComparedPart, ...] | UnsetType = UNSET
    """Set if a market's price windows or the member's own prices decide `elsewhere_cents`."""
    blinding: str | UnsetType = UNSET
    """A secret in a seller's invoice on validators, so that its hash confirms no guessed name.

    The hash belongs to the buyer's records, and so outlasts the seller's erasure. A document with
    supplier's prices that the ledger does not have gets one too, so that no guess confirms those.
    """
    held_days: tuple[date, date] | UnsetType = UNSET
    """The member's first and last day with `metering_points`, unless they are the period's."""

    def drop_figures(self) -> Document:
        """Return the document as earlier versions wrote it, with a comparison before fees."""
        return replace(self, network_fee_micro_per_kwh=UNSET, other_saved_cents=UNSET)

    def is_correction(self, line: Line) -> bool:
        """Return whether a line changes what an earlier document has billed."""
        if line.adjustment:
            return bool(line.adjustment.period)
        return line.is_on_ledger and (line.first_day or self.first_day) < self.first_day

    @property
    def revalued_days(self) -> list[date]:
        """The days of earlier periods whose worth has changed with new readings."""
        days = (part.first_day for part in self.compared_parts or () if part.revalued_nano)
        return [day for day in days if day < self.first_day]

    @property
    def has_corrections(self) -> bool:
        """Whether the document changes an amount or a saving of an earlier one."""
        return bool(self.revalued_days) or any(map(self.is_correction, self.lines))

    @property
    def compares_by_day(self) -> bool:
        """Whether `compared_parts` is set, and none of them adds up several days."""
        parts = self.compared_parts
        return bool(parts and all(part.first_day == part.last_day for part in parts))

    @property
    def has_several_rates(self) -> bool:
        """Whether the lines differ in their VAT rate."""
        return len({line.vat.rate_permille for line in self.lines}) > 1

    @property
    def sign(self) -> int:
        """The factor that turns an amount owed by the buyer into one owed by the member."""
        return 1 if self.kind == "invoice" else -1

    @property
    def is_direct(self) -> bool:
        """Whether the buyer pays the selling member, so that the money bypasses the organiser."""
        return bool(self.organiser) and not self.through_organiser

    @property
    def is_gift(self) -> bool:
        """Whether all energy on a seller's document is a gift."""
        return bool(self.organiser) and not any(line.price_micro for line in self.lines)

    @property
    def purpose(self) -> Purpose:
        """`penalties` if the document bills a contractual penalty, and otherwise its `kind`."""
        return "penalties" if any(line.type == "penalty" for line in self.lines) else self.kind

    @property
    def energy_wh(self) -> int:
        """The billed energy between members."""
        return sum(line.energy_wh for line in self.lines)

    @property
    def has_grid_energy(self) -> bool:
        """Whether the document also bills energy from or to the grid."""
        return any(line.type == "grid-energy" for line in self.lines)

    @property
    def set_off_cents(self) -> int:
        """The part of the total that is set off."""
        return self.set_off.cents if self.set_off else 0

    @property
    def netted_cents(self) -> int:
        """Amount settled by set-off on issue; positive as a payment by the member."""
        if self.replaces:
            return 0
        return self.set_off_cents if self.kind == "invoice" else -self.set_off_cents

    @property
    def withheld_cents(self) -> int:
        """The credits that lower write-offs instead of the amount due, less any such charges."""
        return 0 if self.cancels else sum(item.cents for item in self.write_off_reductions or ())

    @property
    def write_off_changes(self) -> list[CarriedAmount]:
        """The amounts that stop being written off, and move onto this document's reference."""
        sign = -self.sign if self.cancels else self.sign
        reductions = self.write_off_reductions or ()
        return [CarriedAmount(item.reference, sign * item.cents) for item in reductions]

    @property
    def uses_sepa(self) -> bool:
        """Whether the document is paid by SEPA transfer or direct debit."""
        return self.non_sepa_currency is UNSET

    @property
    def currency(self) -> str:
        """ISO 4217 code of all amounts."""
        return self.non_sepa_currency or "EUR"

    @property
    def community(self) -> Party:
        """Party that writes the document."""
        return self.organiser or (self.seller if self.kind == "invoice" else self.buyer)

    @property
    def issuer(self) -> Party:
        """The party in whose name the document is issued, as shown in the letterhead."""
        return self.seller if self.organiser else self.community

    @property
    def payee(self) -> Party:
        """Party to which the member pays, under the name of its account's holder."""
        if self.is_direct:
            return replace(self.seller, name=self.account_holder or self.seller.name)
        return replace(self.community, name=self.community_holder or self.community.name)

    @property
    def member(self) -> Party:
        """The member to whom the document is addressed."""
        return self.buyer if self.kind == "invoice" else self.seller

    @property
    def vat_totals(self) -> tuple[VatTotal, ...]:
        """Net amount and VAT for each VAT category and rate; half a cent of VAT rounds up."""
        return _sum_by_vat(self.lines)

    @property
    def net_cents(self) -> int:
        """Total without VAT."""
        return sum(line.net_cents for line in self.lines)

    @property
    def total_cents(self) -> int:
        """Total with VAT, as printed; a cancellation has the cancelled document's total."""
        return self.net_cents + sum(total.vat_cents for total in self.vat_totals)

    @property
    def energy_cents(self) -> int:
        """Total of the energy lines with their VAT; the rest of the total is fees."""
        totals = _sum_by_vat([line for line in self.lines if line.is_energy])
        return sum(total.net_cents + total.vat_cents for total in totals)

    @property
    def compared_cents(self) -> int:
        """The part of `energy_cents` that pays for the energy which `elsewhere_cents` values.

        A price correction takes an earlier day's energy back and bills it again. Only the energy
        that it adds or removes counts, so its refund is no saving of this period.
        """
        lines = []
        earlier: dict[date, list[Line]] = {}
        for line in (line for line in self.lines if line.is_energy):
            day = line.first_day or self.first_day
            if line.item or self.first_day <= day <= self.last_day:  # A market's prices are final.
                lines.append(line)
            else:
                earlier.setdefault(day, []).append(line)
        for group in earlier.values():
            change_wh = sum(line.energy_wh for line in group)
            counted = [line for line in group if line.energy_wh * change_wh > 0]
            counted_wh = abs(sum(line.energy_wh for line in counted))
            lines += [
                replace(line, net_cents=floor_divide(line.net_cents * abs(change_wh), counted_wh))
                for line in counted
            ]
        return sum(total.net_cents + total.vat_cents for total in _sum_by_vat(lines))

    @property
    def saved_cents(self) -> int | None:
        """The member's saving after fees; None if corrections make it depend on other documents."""
        has_lump_sum = any(line.adjustment and line.is_supply for line in self.lines)
        if has_lump_sum or (self.energy_wh and self.elsewhere_cents is None):
            return None
        counted = replace(self, lines=tuple(line for line in self.lines if not line.is_due_anyway))
        return self.sign * ((self.elsewhere_cents or 0) - counted.total_cents)

    def sum_purchases(self, network_fee_micro_per_kwh: int) -> tuple[int, int]:
        """Return the period's Wh from members, and their cost in nano with VAT and network fee."""
        lines = [line for line in self.lines if line.is_energy and not self.is_correction(line)]
        energy_wh = sum(line.energy_wh for line in lines)
        # Amounts in cents would distort the price of a few kWh.
        gross_pico = sum(
            line.quantity_milli * line.price_micro * (1000 + line.vat.rate_permille)
            for line in lines
        )
        return energy_wh, floor_divide(gross_pico, 1000) + energy_wh * network_fee_micro_per_kwh

    @property
    def owed_cents(self) -> int:
        """The amount that the buyer owes the seller; negative if the seller owes it."""
        return -self.total_cents if self.cancels else self.total_cents

    @property
    def due_cents(self) -> int:
        """The amount owed, less what was set off, paid or sent to the bank."""
        settled_cents = self.set_off_cents + (self.account_cents or 0) - self.withheld_cents
        return self.owed_cents - settled_cents - self.paid_cents - self.sent_cents


def _sum_by_vat(lines: Sequence[Line]) -> tuple[VatTotal, ...]:
    nets: dict[Vat, int] = {}
    for line in lines:
        nets[line.vat] = nets.get(line.vat, 0) + line.net_cents
    return tuple(
        VatTotal(vat, net, floor_divide(net * vat.rate_permille + 500, 1000))
        for vat, net in nets.items()
    )


def compute_amount_nano(line: Line) -> int:
    """Return quantity times price. A market's row is in cents, so readers can recompute it."""
    amount_nano = money_nano(line.price_micro, line.quantity_milli)
    if line.item in (UNSET, "grid-energy"):
        return amount_nano
    (cents,) = round_to_cents([abs(amount_nano)])
    return (cents if amount_nano > 0 else -cents) * NANO_PER_CENT


def round_to_cents(amounts_nano: Sequence[int]) -> list[int]:
    """Round the lines of a document so that they add up to their rounded sum.

    Each amount is rounded down, and the remaining cents go to the largest remainders, with ties
    in input order. A half cent of the sum rounds up.

    >>> round_to_cents([13_340_000, 13_340_000, 13_340_000])  # 1.334 cents each, 4.002 together
    [2, 1, 1]
    """
    total = floor_divide(sum(amounts_nano) + NANO_PER_CENT // 2, NANO_PER_CENT)
    return split_cents(total, amounts_nano)


def split_cents(total: int, amounts_nano: Sequence[int]) -> list[int]:
    """Round amounts by largest remainder to a total that is within a cent of their sum."""
    cents = [floor_divide(amount, NANO_PER_CENT) for amount in amounts_nano]
    by_remainder = sorted(range(len(cents)), key=lambda i: (-(amounts_nano[i] % NANO_PER_CENT), i))
    for i in by_remainder[: total - sum(cents)]:
        cents[i] += 1
    return cents
