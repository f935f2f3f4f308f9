"""The one source of what members owe, have paid and have saved."""

from collections import Counter, defaultdict
from datetime import date, timedelta
from fractions import Fraction
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.bank import State
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.members.directory import read_people
from gridpact.community.payments.balances import dues, entries_of, read_owners
from gridpact.community.payments.direct import DirectItem, read_direct_items
from gridpact.community.settings import get_status_on
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.views.energy.savings import get_sales_rate
from gridpact.community.views.energy.types import add_totals
from gridpact.community.views.summary.documents import (
    Comparer,
    Supply,
    round_cents,
    round_mean,
    sum_corrected_vat_cents,
)
from gridpact.community.views.summary.member_prices import MemberPrices
from gridpact.community.views.summary.stated_days import sum_stated_days
from gridpact.community.views.summary.types import Accrual, MeanPrice, MoneySummary, Saving
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from gridpact.community.invoicing.types import Document
    from gridpact.community.office import Office
    from gridpact.community.views.energy.types import Totals


class MoneyView:
    """Summarizes the members' money at one moment, and computes each part only once.

    A saving after fees comes from the valid documents, so a correction counts in the period of the
    document that bills it. Ranges include both ends.
    """

    def __init__(self, office: Office) -> None:
        self._office = office
        self._prices = MemberPrices(office)
        self._compared: dict[tuple[str, str], tuple[Saving, list[Supply]]] = {}
        self._get_stated_days = cache(self._find_stated_days)
        self.sum_savings = cache(self._sum_savings)
        """Returns the saving after fees of each member that has a document within a range."""

    def summarize(self, member: str, first: date = date.min, last: date = date.max) -> MoneySummary:
        """Return a member's summary of a range of days; raise InputError if it is reversed."""
        if last < first:
            text = Message("The last day is before the first, {day}. Swap them.", day=first)
            raise InputError([Problem(str(last), text)])
        open_cents, payments = (amounts.get(member, ()) for amounts in (self._open, self._payments))
        # The open amounts have such a debit twice: as a debt, and as its later refund.
        excess_cents = sum(self.excess_debits.get(member, {}).values())
        return MoneySummary(
            member,
            owed_cents=sum(cents for _, cents in open_cents if cents > 0) - excess_cents,
            credit_cents=-sum(cents for _, cents in open_cents if cents < 0) - excess_cents,
            paid_cents=sum(cents for day, cents in payments if first <= day <= last),
            saving=self.sum_saving(member, first, last),
        )

    def sum_saving(self, member: str, first: date, last: date) -> Saving:
        """Return a member's saving after fees in the invoiced periods within a range."""
        savings = (
            self._compare(member, document, is_sale)[0]
            for document, is_sale in self._documents.get(member, ())
            if first <= document.first_day and document.last_day <= last
        )
        return sum(savings, Saving())

    def sum_latest_year(self, member: str, year: int) -> tuple[int, Saving]:
        """Return a year with its saving, or the year before until a period of it is invoiced."""
        for candidate in (year, year - 1):
            saving = self.sum_saving(member, date(candidate, 1, 1), date(candidate, 12, 31))
            if saving.periods:
                return candidate, saving
        return year, Saving()

    def compare_document(self, member: str, document: Document) -> Saving | None:
        """Return the saving after fees on one of a member's documents; None unless it is valid."""
        for valid, is_sale in self._documents.get(member, ()):
            if valid.number == document.number:
                return self._compare(member, valid, is_sale)[0]
        return None

    def is_corrected(self, member: str, days: Mapping[date, Totals]) -> bool:
        """Return whether the days of invoiced periods differ from those periods' documents."""
        billed_wh = 0
        for document, _ in self._documents.get(member, ()):
            is_own = any(document.first_day <= day <= document.last_day for day in days)
            if any(is_own or day in days for day in document.revalued_days):
                return True
            for line in document.lines:
                if document.is_correction(line) and (is_own or line.first_day in days):
                    return True
                if is_own:
                    billed_wh += line.energy_wh
        # New readings change the days before any document bills the difference.
        return billed_wh != sum(totals.bought_wh + totals.sold_wh for totals in days.values())

    def get_comparison(self, member: str, day: date, start_s: int | None = None) -> Comparison:
        """Return the prices that a member would have on a day without the community.

        Args:
            start_s: the start of one of the day's slots; by default a time outside the windows.
        """
        return self._prices.get(member, day, start_s)

    def get_purchase_rate(self, member: str, day: date) -> int:
        """Return the VAT that the community charges a member, in permille."""
        status = get_status_on(self._statuses[member], day)
        try:
            return self._office.settings.get_vat_permille(day, status)
        except InputError:  # `close` reports the missing tax rate.
            return 0

    def estimate_saving(self, member: str, days: Mapping[date, Totals]) -> Saving:
        """Return a member's saving before fees on any days, with their VAT as it was invoiced."""
        invoiced = [
            supply
            for document, is_sale in self._documents.get(member, ())
            if document.last_day >= min(days, default=date.max)  # Later ones may correct the days.
            for supply in self._compare(member, document, is_sale)[1]
        ]
        saved_nano: Fraction | int = 0
        cost_nano: Fraction | int = 0
        retail, feed_in, network_fees = set(), set(), set()
        has_mean_prices = False
        retail_mean = feed_in_mean = MeanPrice()
        for day, totals in days.items():
            supplies = [row for row in invoiced if row.first_day <= day <= row.last_day]
            day_nano, bought, sold = self._compare_day(member, day, totals, supplies)
            saved_nano += day_nano
            retail_mean += MeanPrice.weigh(totals.bought_wh, bought.retail)
            feed_in_mean += MeanPrice.weigh(totals.sold_wh, sold.feed_in)
            if totals.bought_wh:
                cost_nano += self._add_vat_nano(member, day, totals, supplies)
                cost_nano += totals.bought_wh * bought.network_fee
            if _has_mean_prices(totals) or self._has_windows(member, day, totals):
                has_mean_prices = True
                bought, sold = round_mean(bought), round_mean(sold)
            if totals.bought_wh:
                retail.add(bought.retail)
                network_fees.add(bought.network_fee)
            if totals.sold_wh:
                feed_in.add(sold.feed_in)
        return Saving(
            round_cents(saved_nano),
            retail_micro_per_kwh=frozenset(retail),
            feed_in_micro_per_kwh=frozenset(feed_in),
            network_fee_micro_per_kwh=frozenset(network_fees),
            bought_wh=sum(totals.bought_wh for totals in days.values()),
            cost_nano=round(cost_nano),
            has_mean_prices=has_mean_prices,
            retail_mean=retail_mean,
            feed_in_mean=feed_in_mean,
        )

    def estimate_savings(
        self, sum_members: Callable[[date, date], dict[str, Totals]], first: date, last: date
    ) -> dict[str, Saving]:
        """Return the saving before fees of each member that has energy within a month.

        Args:
            sum_members: the method of that name of the history.
        """
        parts: dict[str, dict[date, Totals]] = defaultdict(dict)
        for start, end, _ in self._prices.list_common(first, last):
            for member, totals in sum_members(start, end).items():
                parts[member][start] = totals
        for member in parts:
            if not self._prices.histories[member].is_constant:  # Its days cannot be added up first.
                parts[member] = self._prices.energy.list_days(member, first, last)
        return {member: self.estimate_saving(member, days) for member, days in parts.items()}

    def sum_accrual(
        self, list_days: Callable[[str, date, date], dict[date, Totals]], member: str
    ) -> Accrual | None:
        """Return a member's amounts after the last invoiced period; None without such days.

        Args:
            list_days: the method of that name of the history.
        """
        first = self.periods[0][1] + timedelta(days=1) if self.periods else date.min
        days = list_days(member, first, date.max)
        return _sum_days(days) if days else None

    def select_uninvoiced(
        self, member: str, first: date, last: date, days: Mapping[date, Totals]
    ) -> dict[date, Totals]:
        """Return the days of a range that none of a member's documents within it has billed."""
        # A tenant's first document also bills the days of earlier periods, in which it had none.
        billed: set[tuple[date, date]] = set()
        for document, is_sale in self._documents.get(member, ()):
            if first <= document.first_day and document.last_day <= last:
                _, supplies = self._compare(member, document, is_sale)
                billed.add((document.first_day, document.last_day))
                billed.update((supply.first_day, supply.last_day) for supply in supplies)
        return {
            day: totals
            for day, totals in days.items()
            if not any(start <= day <= end for start, end in billed)
        }

    def sum_cost(self, member: str, first: date, last: date, others: Mapping[date, Totals]) -> int:
        """Return the cents that a range costs a member; negative for earnings.

        Args:
            others: its days outside the invoiced periods, which count without fees and VAT.
        """
        invoiced_cents = sum(
            -document.total_cents if is_sale else document.total_cents
            for document, is_sale in self._documents.get(member, ())
            if first <= document.first_day and document.last_day <= last
        )
        return invoiced_cents + (_sum_days(others).cents if others else 0)

    @cached_property
    def periods(self) -> list[tuple[date, date]]:
        """The first and last day of each period that has a valid document, the latest first."""
        documents = (document for own in self._documents.values() for document, _ in own)
        return sorted({(item.first_day, item.last_day) for item in documents}, reverse=True)

    def _sum_savings(self, first: date, last: date) -> dict[str, Saving]:
        savings = ((member, self.sum_saving(member, first, last)) for member in self._documents)
        return {member: saving for member, saving in savings if saving.periods}

    def _compare(
        self, member: str, document: Document, is_sale: bool
    ) -> tuple[Saving, list[Supply]]:
        if known := self._compared.get((member, document.number)):
            return known
        comparer = Comparer(
            member,
            self._prices,
            partial(self._get_sales_rate, member),
            self._office.settings.prices,
            self._get_stated_days(member, is_sale),
        )
        saving, supplies = comparer.compare(document, is_sale=is_sale)
        if is_sale and any(line.type == "vat-correction" for line in document.lines):
            earlier = [
                supply
                for other, is_sold in self._documents[member]
                if is_sold and other.last_day < document.first_day
                if other.buyer.id == document.buyer.id
                for supply in self._compare(member, other, is_sold)[1]
            ]
            rows = [supply for supply in supplies if not supply.energy_wh]
            vat_cents = sum_corrected_vat_cents(rows, earlier)
            saving += Saving(fees_cents=vat_cents, corrections_cents=-vat_cents)
        self._compared[member, document.number] = saving, supplies
        return saving, supplies

    def _find_stated_days(self, member: str, is_sale: bool) -> set[date]:
        documents = (document for document, _ in self._documents[member] if not document.organiser)
        return {
            day
            for day, stated in sum_stated_days(documents, is_sale=is_sale).items()
            if stated.tariffs == {self._prices.name_tariff(member, day, is_sale=is_sale)}
        }

    def _compare_day(
        self, member: str, day: date, totals: Totals, supplies: list[Supply]
    ) -> tuple[Fraction | int, Comparison, Comparison]:
        """Return a day's saving before fees, and the prices for its purchases and its sales."""
        ((_, _, standing),) = self._prices.list_common(day, day)
        common = _average_slot_prices(standing, totals)
        own = common
        for is_sale in _list_sides(totals):
            if self._prices.has_entered(member, day, is_sale=is_sale):
                own = self._prices.apply(member, day, own, is_sale=is_sale)
        if not supplies:  # The history has compared the day with the community's or binding prices.
            saved_nano = totals.saved_nano + totals.bought_wh * (own.retail - common.retail)
            if lost_nano := totals.sold_wh * (own.feed_in - common.feed_in):
                saved_nano -= lost_nano * (PERMILLE + self._get_sales_rate(member, day)) // PERMILLE
            return saved_nano, own, own
        (bought, buyer_vat), (sold, seller_vat) = (
            _average([row for row in supplies if row.is_sale == is_sale], own)
            for is_sale in (False, True)
        )
        elsewhere_nano = totals.bought_wh * bought.get_price(delivered=False)
        sales_nano = totals.earned_nano - totals.sold_wh * sold.feed_in
        return elsewhere_nano - totals.paid_nano * buyer_vat + sales_nano * seller_vat, bought, sold

    def _has_windows(self, member: str, day: date, totals: Totals) -> bool:
        own = self._prices.histories[member].on(day)
        return any(own.get_windows(is_sale=is_sale) for is_sale in _list_sides(totals))

    def _add_vat_nano(
        self, member: str, day: date, totals: Totals, supplies: list[Supply]
    ) -> Fraction | int:
        """Return the amount of a day's purchases with VAT."""
        ((_, _, common),) = self._prices.list_common(day, day)
        if supplies:
            _, ratio = _average([row for row in supplies if not row.is_sale], common)
            return totals.paid_nano * ratio
        if not self._office.settings.has_contracts:
            return totals.paid_nano * (PERMILLE + self.get_purchase_rate(member, day)) // PERMILLE
        # Each seller by contract has its own VAT, which the history has only within the saving.
        sales_nano = totals.earned_nano - totals.sold_wh * common.feed_in
        if sales_nano:
            sales_nano = sales_nano * (PERMILLE + self._get_sales_rate(member, day)) // PERMILLE
        return totals.bought_wh * common.get_price(delivered=False) + sales_nano - totals.saved_nano

    def _get_sales_rate(self, member: str, day: date) -> int:
        try:
            return get_sales_rate(self._office.settings, self._statuses[member], day)
        except InputError:  # `close` reports the missing tax rate.
            return 0

    @cached_property
    def _statuses(self) -> dict[str, str | dict[date, str]]:
        return {
            person.id: person.member.vat_timeline for person in read_people(self._office.folder)
        }

    @cached_property
    def _documents(self) -> dict[str, list[tuple[Document, bool]]]:
        """The valid documents by member, each with whether that member is its seller."""
        issued, documents = issued_documents(self._office), defaultdict(list)
        cancelled = {document.cancels for _, _, document in issued}
        for _, member, document in issued:
            if not document.cancels and document.number not in cancelled:
                documents[member].append((document, document.kind == "self_billed"))
                if document.organiser:
                    documents[parse_issuer(document.number)].append((document, True))
        return dict(documents)

    @cached_property
    def _open(self) -> dict[str, list[tuple[date, int]]]:
        """The open cents by member, with their due dates."""
        own = ((due.item.reference, due.item.due, due.cents) for due in dues(self._office))
        direct = ((item, item.document.due, item.open_cents) for item in self._direct_items)
        return self._group(own, direct)

    @cached_property
    def excess_debits(self) -> dict[str, dict[str, int]]:
        """The cents of pending direct debits that are no longer owed, by member and reference."""
        amounts, owners, sent_cents = dues(self._office), read_owners(self._office), Counter[str]()
        for due in amounts:
            if due.sent:
                sent_cents[due.item.reference] += due.cents
        excess: dict[str, dict[str, int]] = defaultdict(dict)
        for due in amounts:
            reference = due.item.reference
            cents = min(sent_cents[reference], -due.cents)
            if cents > 0 and not (due.sent or due.waits_for):
                excess[owners[reference]][reference] = cents
        return dict(excess)

    @cached_property
    def _payments(self) -> dict[str, list[tuple[date, int]]]:
        """The paid cents by member, with their days."""
        entries = (item for item in entries_of(self._office).values() if item.state is State.BOOKED)
        own = (
            (name, item.row.day, cents) for item in entries for name, cents in item.payment.parts
        )
        direct = (
            (item, item.marked, item.paid_cents) for item in self._direct_items if item.marked
        )
        return self._group(own, direct)

    @cached_property
    def _direct_items(self) -> list[DirectItem]:
        return list(read_direct_items(self._office).values())

    def _group(
        self, own: Iterator[tuple[str, date, int]], direct: Iterator[tuple[DirectItem, date, int]]
    ) -> dict[str, list[tuple[date, int]]]:
        """Sort amounts by member. A direct invoice also counts for its seller, in reverse."""
        owners, amounts = read_owners(self._office), defaultdict(list)
        for reference, day, cents in own:
            amounts[owners[reference]].append((day, cents))
        for item, day, cents in direct:
            amounts[owners[item.document.reference]].append((day, cents))
            amounts[parse_issuer(item.document.number)].append((day, -cents))
        return dict(amounts)


def _sum_days(days: Mapping[date, Totals]) -> Accrual:
    totals = add_totals(days.values())
    named_nano = totals.penalty_nano, totals.certificates_nano, totals.allowances_nano
    other_nano = totals.grid_paid_nano - totals.grid_earned_nano + totals.fees_nano
    named_cents = [round_cents(nano) for nano in named_nano]
    return Accrual(
        *(min(days), max(days)),
        *(totals.bought_wh, round_cents(totals.paid_nano)),
        *(totals.sold_wh, round_cents(totals.earned_nano)),
        # Each part is rounded by itself, so that no cent is left over for charges that never arose.
        round_cents(other_nano - sum(named_nano)) + sum(named_cents),
        bool(totals.estimated_days),
        round_cents(totals.transfer_nano),
        *named_cents,
    )


def _list_sides(totals: Totals) -> list[bool]:
    """Return `is_sale` for each direction with energy, unless the bill lines have the prices."""
    energies_wh = {False: totals.bought_wh, True: totals.sold_wh}
    return [is_sale for is_sale, wh in energies_wh.items() if wh and not totals.own_price_days]


def _list_excesses(totals: Totals) -> list[tuple[int, int]]:
    """Return the excess of each comparison price with its energy, which is never 0."""
    return [
        (totals.retail_excess_nano, totals.bought_wh or 1),
        (totals.feed_in_excess_nano, totals.sold_wh or 1),
        (totals.network_fee_excess_nano, totals.bought_wh or 1),
    ]


def _has_mean_prices(totals: Totals) -> bool:
    return any(excess_nano % energy_wh for excess_nano, energy_wh in _list_excesses(totals))


def _average_slot_prices(standing: Comparison, totals: Totals) -> Comparison:
    """Return the mean comparison prices of a member's energy, given the day's standing ones."""
    pairs = zip(standing, _list_excesses(totals), strict=True)
    return Comparison(*(price + round(nano / energy_wh) for price, (nano, energy_wh) in pairs))


def _average(supplies: list[Supply], default: Comparison) -> tuple[Comparison, Fraction]:
    """Return the prices of a day's invoiced supplies, and their mean ratio of gross to net."""
    if not supplies:
        return default, Fraction(1)
    net_cents = sum(row.net_cents for row in supplies)
    vat = sum(row.net_cents * row.rate_permille for row in supplies)
    rate = Fraction(vat, net_cents) if net_cents else Fraction(supplies[0].rate_permille)
    return default if supplies[0].is_by_slot else supplies[0].prices, 1 + rate / PERMILLE
