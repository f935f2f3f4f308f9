"""The prices and fees that apply to one member today, with the changes that are announced."""

from collections.abc import Iterator
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple, get_args

from gridpact.community.billing.agreed_fees import get_billed_fees
from gridpact.community.billing.drafts import NO_VAT
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import split_by_price
from gridpact.community.modes.lookup import get_mode
from gridpact.community.settings import get_status_on
from gridpact.community.tariffs.fees import charge_one_off
from gridpact.community.tariffs.prices import GRID_KEYS, get_fee_micro, get_grid_price, get_price
from gridpact.community.tariffs.steps import convert_tariffs
from gridpact.community.tariffs.time_of_day import TimePrice, Weekday
from gridpact.community.tariffs.window_notation import format_hours, format_times
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Vat
    from gridpact.community.member_types import Holding, Person
    from gridpact.community.views.snapshot import Snapshot
    from gridpact.ledger.rules.time_of_day import Window

_PAY, _GET = Message("You pay for shared energy"), Message("You get for shared energy")
_GRID_LABELS = Message("You pay for energy from the grid"), Message("You get for your surplus")


class Item(NamedTuple):
    """Something that has a price."""

    label: Message | str
    per: str = "kwh"
    """`kwh`, `once`, or the `per` of a recurring fee."""
    detail: str = ""
    """The metering point, if the member has several; or the contract."""
    hours: TimePrice | None = None


class Price(NamedTuple):
    """A price without VAT, in millionths of the currency."""

    net_micro: int
    vat: Vat | None
    """None if the tax profile has no rate."""


class PriceLine(NamedTuple):
    """An item's prices by their first day, which is today or later; None ends the item."""

    item: Item
    steps: list[tuple[date, Price | None]]


_Key = tuple[object, ...]
_Entry = tuple[_Key, Item, Price]


def list_member_prices(snapshot: Snapshot, person: Person, today: date) -> list[PriceLine]:
    """Return a member's prices and fees. They are empty if it no longer takes part."""
    prices = _MemberPrices(snapshot, person)
    days = sorted({today, *(day for day in prices.list_changes() if today < day < LAST_DATE)})
    lines: dict[_Key, PriceLine] = {}
    for day in days:
        entries = {key: (item, price) for key, item, price in prices.list_entries(day)}
        for key, (item, _) in entries.items():
            lines.setdefault(key, PriceLine(item, []))
        for key, line in lines.items():
            price = entries[key][1] if key in entries else None
            if not line.steps or line.steps[-1][1] != price:
                line.steps.append((day, price))
    one_off = [
        PriceLine(
            Item(fee.text, "once"),
            [(fee.day, prices.sell(fee.price_micro, fee.day, is_untaxed=fee.is_untaxed))],
        )
        for fee in charge_one_off(person.member, prices.fees.others)
        if fee.price_micro and fee.day >= today
    ]
    return [*sorted(lines.values(), key=lambda line: line.item.per != "kwh"), *one_off]


def _convert_window(window: Window) -> TimePrice:
    """Return the times of a market's window as a table of the settings, without prices."""
    weekdays = tuple(get_args(Weekday)[index] for index in window.weekdays)
    return TimePrice(format_hours(window), {}, 0, weekdays=weekdays, months=window.months)


class _MemberPrices:
    def __init__(self, snapshot: Snapshot, person: Person) -> None:
        self._people, self._person, self._member = snapshot.people, person, person.member
        self._settings, self._mode = snapshot.office.billed_settings, get_mode(snapshot.office)
        self.fees = get_billed_fees(snapshot.office)
        self._office = snapshot.office
        self._contracts = [
            contract
            for contract in list_contracts(snapshot.office)
            if contract.accepted and person.id in (contract.seller, contract.buyer)
        ]

    def list_changes(self) -> Iterator[date]:
        """Yield the days on which any price may change."""
        settings, common = self._settings, self._settings.prices
        timed = settings.time_of_day.values()
        for dated in (
            *(common.shared, common.delivered, common.retail, common.feed_in),
            *(self.fees.per_month, settings.vat, *settings.tariffs.values()),
            *(fee.amount for fee in self.fees.others.values()),
            *(steps for price in timed for steps in (price.shared, price.delivered)),
            *(getattr(table, key) for table in (common, *timed) for key in GRID_KEYS),
            *(status.rates for status in settings.general_profile.vat.values()),
        ):
            yield from dated if isinstance(dated, dict) else ()
        ends = [settings.sharing_until, *(price.last_day for price in timed)]
        parties = {party for item in self._contracts for party in (item.seller, item.buyer)}
        for party in {self._person.id, *parties} & self._people.keys():
            yield from (day for day, _ in self._people[party].member.vat_steps)
        yield from (day for day, _ in self._member.group_steps)
        for holding in self._member.holdings:
            yield holding.first_day
            ends.append(holding.last_day)
        for contract in self._contracts:
            yield date.fromisoformat(contract.first_day)
            yield from (date.fromisoformat(item.first_day) for item in contract.price_changes)
            ends.append(date.fromisoformat(contract.last_day))
        yield from (day + timedelta(days=1) for day in ends if day and day < LAST_DATE)

    def list_entries(self, day: date) -> Iterator[_Entry]:
        """Yield a day's prices, each with a key that is the same on other days."""
        holdings = [own for own in self._member.holdings if own.first_day <= day <= own.last_day]
        if not holdings:
            return
        if self._mode.issuer == "seller":
            yield from self._list_contract_prices(day)
        elif self._settings.has_own_prices(day):
            yield from self._list_shared_prices(holdings, day)
            yield from self._list_grid_prices(holdings, day)
        else:
            yield from self._list_market_limits(holdings, day)
        if micro := get_fee_micro(self.fees.per_month, day):
            yield ("fee",), Item(self._mode.fee_label, "member-month"), self.sell(micro, day)
        for key, fee in self.fees.others.items():
            micro = get_fee_micro(fee.amount, day)
            if micro and fee.cycle not in ("joining", "once") and fee.is_for(self._member, day):
                price = self.sell(micro, day, is_untaxed=fee.outside_vat)
                yield ("fee", key), Item(fee.text, fee.per), price

    def sell(self, net_micro: int, day: date, *, is_untaxed: bool = False) -> Price:
        """Return a price at which the community sells to the member."""
        if is_untaxed:
            return Price(net_micro, NO_VAT)
        return self._tax(net_micro, self._settings.vat, self._member.vat_timeline, day)

    def _buy(self, net_micro: int, day: date) -> Price:
        return self._tax(net_micro, self._member.vat_timeline, self._settings.vat, day)

    def _tax(
        self, net_micro: int, seller: str | dict[date, str], buyer: str | dict[date, str], day: date
    ) -> Price:
        statuses = get_status_on(seller, day), get_status_on(buyer, day)
        try:
            return Price(net_micro, self._settings.tax.get_vat(*statuses, day, "en"))
        except InputError:
            return Price(net_micro, None)

    def _list_shared_prices(self, holdings: list[Holding], day: date) -> Iterator[_Entry]:
        settings = self._settings
        for side, label, tax in (("takes", _PAY, self.sell), ("gives", _GET, self._buy)):
            name = "shared" if side == "takes" else "delivered"
            # Points are named if any has had a price of its own, so that a line keeps its key.
            points = [own for own in self._member.holdings if getattr(own, side)]
            are_named = len({own.point for own in points}) > 1 and any(
                own.tariff or own.price_micro_per_kwh is not None for own in points
            )
            for holding in (own for own in holdings if own in points):
                point = holding.point if are_named else ""
                spans = split_by_price(holding, convert_tariffs(settings.tariffs))
                own = next((p for at, p in spans if at.first_day <= day <= at.last_day), None)
                price = get_price(getattr(settings.prices, name), day) if own is None else own
                yield (side, point), Item(label, detail=point), tax(price, day)
                # A price of its own applies at every hour.
                for key, timed in settings.time_of_day.items() if own is None else ():
                    if min(timed.shared) <= day <= timed.last_day:
                        price = get_price(getattr(timed, name), day)
                        yield (side, point, key), Item(label, "kwh", point, timed), tax(price, day)

    def _list_grid_prices(self, holdings: list[Holding], day: date) -> Iterator[_Entry]:
        tables = self._settings.time_of_day.items()
        timed = {key: own for key, own in tables if min(own.shared) <= day <= own.last_day}
        sides = zip(
            GRID_KEYS, _GRID_LABELS, ("takes", "gives"), (self.sell, self._buy), strict=True
        )
        for name, label, side, tax in sides:
            for key in ("", *timed) if any(getattr(own, side) for own in holdings) else ():
                table = timed.get(key)
                if price := get_grid_price(getattr(table or self._settings.prices, name), day):
                    yield (name, key), Item(label, hours=table), tax(price, day)

    def _list_market_limits(self, holdings: list[Holding], day: date) -> Iterator[_Entry]:
        limits = self._settings.prices.get_comparison(day)
        time_of_day = self._office.terms.on(day.isoformat()).time_of_day
        windows = time_of_day.windows if time_of_day else ()
        if any(own.takes for own in holdings):
            label = Message("Highest market price, with the network fee")
            yield ("highest",), Item(label), self.sell(limits.retail, day)
            for window in windows:
                if (price := window.retail_micro_per_kwh) is not None:
                    item = Item(label, hours=_convert_window(window))
                    yield ("highest", format_times(window)), item, self.sell(price, day)
        if any(own.gives for own in holdings):
            label = Message("Lowest market price for your feed-in")
            yield ("lowest",), Item(label), self._buy(limits.feed_in, day)
            for window in windows:
                if (price := window.feed_in_micro_per_kwh) is not None:
                    item = Item(label, hours=_convert_window(window))
                    yield ("lowest", format_times(window)), item, self._buy(price, day)

    def _list_contract_prices(self, day: date) -> Iterator[_Entry]:
        for contract in self._contracts:
            if contract.supplies_on(day.isoformat()):
                seller, buyer = (self._people[m].member for m in (contract.seller, contract.buyer))
                label = (
                    Message("You buy from {name}", name=seller.name)
                    if contract.buyer == self._person.id
                    else Message("You sell to {name}", name=buyer.name)
                )
                net_micro = contract.get_price(day.isoformat())
                price = self._tax(net_micro, seller.vat_timeline, buyer.vat_timeline, day)
                yield (contract.id,), Item(label, detail=contract.id), price
