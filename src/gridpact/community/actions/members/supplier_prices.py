"""The action that enters the prices of a member's own supplier."""

from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.database.connection import write_database
from gridpact.community.database.supplier_prices import (
    PRICE_KEYS,
    SupplierHistory,
    SupplierPrices,
    read_supplier_history,
    save_supplier_history,
)
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.member_types import Person
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.tariffs.own_windows import merge_windows, parse_own_windows
from gridpact.community.tariffs.plausibility import check_start
from gridpact.community.tariffs.prices import cents_text, micro_per_kwh
from gridpact.community.tariffs.window_notation import check_fit, get_window_prices
from gridpact.community.trading.own_prices import (
    build_record,
    find_binding_day,
    find_binding_terms,
    find_next_day,
    read_record,
    sign_records,
)
from gridpact.community.value_checks import check_cents
from gridpact.community.views.trading.default_quotes import DefaultQuotes
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.rules.own_prices import do_prices_bind
from gridpact.ledger.rules.time_of_day import WINDOWS_MAX

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.office import Office
    from gridpact.ledger.rules.time_of_day import Window


@dataclass(frozen=True)
class SetSupplierPrices(Action[tuple[Person, SupplierPrices], date | None]):
    """Change the given prices of a member's own supplier, and keep the other one.

    Without any price or `reset`, it deletes the entry of `first_day`, or else all entries.
    The result is the first day on which they bind in the market, or None if they do not.
    """

    member: str
    """The member's id, number, name or e-mail address."""
    retail_micro_per_kwh: int | None = None
    """With network charges and all taxes."""
    feed_in_micro_per_kwh: int | None = None
    """Without VAT."""
    retail_windows: str = ""
    """Hours with another price in cents per kWh, such as `22:00-06:00 19; 17:00-21:00 sat 42`."""
    feed_in_windows: str = ""
    first_day: date | None = None
    """Each given price holds from this day until its next entry. None means all days.

    Prices that apply to trades never change a day that has opened.
    """
    reset: tuple[str, ...] = ()
    """The prices, `retail` or `feed_in`, that become the community's unless they are given."""
    deleted: tuple[str, ...] = PRICE_KEYS
    """The prices that deleting the entry of `first_day` removes."""
    moved_from: date | None = None
    """The former first day of the given prices, whose entry is deleted in the same change."""
    name = "supplier-prices"
    title = Message("Supplier's prices")

    @classmethod
    def from_texts(
        cls, member: str, retail: str | None, feed_in: str | None, first_day: date | None = None
    ) -> SetSupplierPrices:
        """Read prices in cents per kWh, such as `28.5; 22:00-06:00 19`, or raise InputError.

        An empty text is the community's price, and None keeps the stored one.
        """
        retail_micro, retail_windows = _split_text(retail or "", "retail")
        feed_in_micro, feed_in_windows = _split_text(feed_in or "", "feed_in")
        texts = {"retail": retail, "feed_in": feed_in}
        reset = tuple(key for key, text in texts.items() if text is not None)
        prices = retail_micro, feed_in_micro, retail_windows, feed_in_windows
        return cls(member, *prices, first_day, reset)

    def plan(self, office: Office, today: date) -> Plan[tuple[Person, SupplierPrices]]:
        """Find the member, and reject a price that has the wrong unit or lacks the grid's part."""
        person = person_named(read_people(office.folder), self.member, "member")
        given = self._parse_prices()
        _require_plausible(office, given, today)
        stored = read_supplier_history(office.folder)[person.id]
        first_day = find_first_day(office, person, self.first_day, today)
        history = self._change_history(self._vacate(office, person, stored, today), first_day)
        for day, prices in history.entries:
            if day >= first_day:  # A new price also meets the other one's later windows.
                _require_usable_windows(office, person, prices)
        prices = history.on(first_day)
        findings = DefaultQuotes(office).check(person, prices)
        if self.first_day and self.first_day > date.min and self._list_keys():
            findings += check_start(self.title, self.first_day, today)
        keys = self._list_keys() or PRICE_KEYS
        has_dates = any(_is_dated(stored.list_steps(key)) for key in keys)
        if first_day == date.min and has_dates and not self.first_day:
            text = Message(
                "These prices have no first day, so they replace the stored prices of all days. "
                "Give a first day to keep the earlier ones."
            )
            findings.append(Finding("supplier_prices_replaced", Level.CONFIRM, text))
        # Released callers give no passphrase, and the agents can sign the record later.
        return Plan((person, prices), findings, member=person.id, needs_key=False)

    def apply(
        self, session: Session, preview: tuple[Person, SupplierPrices]
    ) -> ActionOutcome[date | None]:
        """Store the prices, and sign the member's record if they bind."""
        office = session.office
        person, _ = preview
        if find_binding_day(office, person):
            office.read()  # A day may have opened while somebody typed the passphrase.
        # The database comes first, because after a crash the agents sign what it has.
        first_day = find_first_day(office, person, self.first_day, session.today)
        history = self._store_prices(office, person, first_day, session.today)
        keys = self._list_keys()
        steps = (day for key in keys or PRICE_KEYS for day in history.list_steps(key))
        later = sorted(day for day in steps if day > first_day)
        if find_binding_terms(office.view) is None:
            if self.first_day and not keys:
                return ActionOutcome(None, _describe_deletion(first_day))
            return ActionOutcome(None, _describe_comparison(first_day, later))
        if not person.sealed_key:
            text = Message(
                "The prices change only comparisons, because the member holds its own key and "
                "enters the prices for its trades with `{command}`.",
                command="gridpact meter instruct FILE --set supplier_retail=CENTS",
            )
            return ActionOutcome(None, text)
        if (day := find_binding_day(office, person)) is None:
            text = Message("The member's key is suspended, or not on the ledger yet.")
            return _describe_unsigned([Problem(person.id, text)])
        try:
            sign_records(office, session.key)
        except InputError as error:  # The key is locked, or the node is down.
            return _describe_unsigned(error.problems)
        # A day may have opened meanwhile.
        day = max(find_binding_day(office, person) or day, first_day)
        if self.first_day and not keys:
            return ActionOutcome(day, _describe_deletion(first_day))
        if later and later[0] > day:
            last = later[0] - timedelta(days=1)
            text = Message("The prices hold for trades from {day} to {last}.", day=day, last=last)
            return ActionOutcome(day, text)
        return ActionOutcome(day, Message("The prices hold for all trades from {day} on.", day=day))

    def _parse_prices(self) -> SupplierPrices:
        if unknown := [key for key in (*self.reset, *self.deleted) if key not in PRICE_KEYS]:
            text = Message("{value} is no price. Name retail or feed_in.", value=shown(unknown[0]))
            raise InputError([Problem("reset", text)])
        return SupplierPrices(
            self.retail_micro_per_kwh,
            self.feed_in_micro_per_kwh,
            _parse_windows(self.retail_windows, "retail"),
            _parse_windows(self.feed_in_windows, "feed_in"),
        )

    def _list_keys(self) -> list[str]:
        """Return the prices that the action enters; none if it deletes entries."""
        given = self._parse_prices()
        return [
            key
            for key in PRICE_KEYS
            if key in self.reset or given.has_price(is_sale=key == "feed_in")
        ]

    def _vacate(
        self, office: Office, person: Person, history: SupplierHistory, today: date
    ) -> SupplierHistory:
        """Return the history without the entry that moves."""
        if self.moved_from is None:
            return history
        earliest = find_first_day(office, person, self.moved_from, today)
        return _delete_entry(history, self.moved_from, earliest, self._list_keys())

    def _change_history(self, history: SupplierHistory, first_day: date) -> SupplierHistory:
        keys = self._list_keys()
        if not keys and self.first_day:
            return _delete_entry(history, self.first_day, first_day, self.deleted)
        if not keys and first_day == date.min:
            return SupplierHistory()
        prices = self._parse_prices()
        # Windows alone leave the price of the other hours as it is.
        stored = history.on(first_day if first_day > date.min else date.max)
        keeps_retail, keeps_feed_in = (key not in self.reset for key in PRICE_KEYS)
        if self.retail_micro_per_kwh is None and prices.retail_windows and keeps_retail:
            prices = prices._replace(retail_micro_per_kwh=stored.retail_micro_per_kwh)
        if self.feed_in_micro_per_kwh is None and prices.feed_in_windows and keeps_feed_in:
            prices = prices._replace(feed_in_micro_per_kwh=stored.feed_in_micro_per_kwh)
        for key in keys or PRICE_KEYS:
            steps = history.list_steps(key)
            # In a market, a price without a day begins on the next one and keeps later entries.
            if not self.first_day and (first_day == date.min or not keys):
                steps = {day: step for day, step in steps.items() if day < first_day}
            history = history.replace_steps(key, steps | {first_day: prices})
        return history

    def _store_prices(
        self, office: Office, person: Person, first_day: date, today: date
    ) -> SupplierHistory:
        stored = read_supplier_history(office.folder)[person.id]
        serial = 1 + max(stored.serial, read_record(office.view, person.id).serial)
        history = self._change_history(self._vacate(office, person, stored, today), first_day)
        with write_database(office.folder) as db:
            save_supplier_history(db, person.id, history._replace(serial=serial))
        return history


def _delete_entry(
    history: SupplierHistory, day: date, earliest: date, keys: Iterable[str]
) -> SupplierHistory:
    """Return a history without the entry of a day, which must not be before `earliest`."""
    if day not in dict(history.entries):
        text = Message(
            "No prices begin on this day. `{command}` lists the entries.",
            command="gridpact community supplier FOLDER MEMBER",
        )
        raise InputError([Problem(str(day), text)])
    if day < earliest:
        text = Message(
            "These prices may have applied to trades. Enter others from {day} on.", day=earliest
        )
        raise InputError([Problem(str(day), text)])
    for key in keys:
        steps = history.list_steps(key)
        steps.pop(day, None)
        history = history.replace_steps(key, steps)
    return history


def find_first_day(office: Office, person: Person, wanted: date | None, today: date) -> date:
    """Return the day from which prices that are entered now hold; `date.min` means all days."""
    if any(map(do_prices_bind, office.terms.terms)):
        next_day = find_next_day(office.view) or today
        if person.sealed_key:
            return max(wanted or date.min, next_day)
        # The member may have traded with its stored prices before it took over its key.
        if _is_dated(dict(read_supplier_history(office.folder)[person.id].entries)):
            return wanted or next_day
    return wanted or date.min


def _is_dated(first_days: Iterable[date]) -> bool:
    return any(day > date.min for day in first_days)


def _describe_deletion(first_day: date) -> Message:
    if first_day == date.min:
        return Message("The price is deleted.")
    return Message("The entry of {day} is deleted.", day=first_day)


def _describe_comparison(first_day: date, later: Sequence[date]) -> Message:
    if first_day == date.min:
        return Message("The comparison prices are saved.")
    if not later:
        return Message("The comparison prices hold from {day} on.", day=first_day)
    last = later[0] - timedelta(days=1)
    return Message("The comparison prices hold from {day} to {last}.", day=first_day, last=last)


def _describe_unsigned(problems: Iterable[Problem]) -> ActionOutcome[date | None]:
    text = Message(
        "The prices are saved, but hold for trades only after the office has signed them, which "
        "it does as soon as it can."
    )
    findings = list_findings("supplier_prices_unsigned", Level.WARNING, problems)
    return ActionOutcome(None, text, findings)


def _split_text(text: str, key: str) -> tuple[int | None, str]:
    """Return the price outside the windows, if there is one, and the text of the windows."""
    first, _, windows = text.partition(";")
    if not first.strip() or ":" in first:
        return None, text
    try:
        return micro_per_kwh(float(first.replace(",", "."))), windows
    except ValueError, OverflowError:
        message = Message("{value} is not a price. Enter one such as 28.5.", value=shown(first))
        raise InputError([Problem(key, message)]) from None


def _parse_windows(text: str, key: str) -> tuple[Window, ...]:
    """Return the windows of the price `retail` or `feed_in`, or raise InputError."""
    where = f"{key}_windows"
    try:
        return parse_own_windows(text, key)
    except ValueError as error:
        if isinstance(advice := error.args[0], Message):  # Its other texts are on a market's terms.
            raise InputError([Problem(where, advice)]) from None
        message = Message(
            "{value} cannot be read. Give each span of hours once, in quarter hours and with its "
            "price, as in “{example}”.",
            value=shown(text.strip()),
            example="22:00-06:00 19; 17:00-21:00 mon-fri oct-mar 42",
        )
        raise InputError([Problem(where, message)]) from None


def _require_plausible(office: Office, prices: SupplierPrices, today: date) -> None:
    highest = micro_per_kwh(office.settings.general_profile.max_price)
    network_fee = office.settings.get_comparison(today).network_fee
    lowest = {"retail": network_fee + MICRO_PER_CENT, "feed_in": 0}
    entered = [
        ("retail", "retail", prices.retail_micro_per_kwh),
        ("feed_in", "feed_in", prices.feed_in_micro_per_kwh),
    ]
    for window in (*prices.retail_windows, *prices.feed_in_windows):
        entered += ((f"{key}_windows", key, p) for key, p in get_window_prices(window).items())
    problems = [
        Problem(where, doubt, "low_price")
        for where, _, price in entered
        if (doubt := check_cents(price))
    ] or [
        Problem(
            where,
            Message(
                "{price} {unit} is not plausible. Enter a price from {lowest} to {highest}.",
                price=Decimal(cents_text(price)),
                unit=get_price_unit(office.settings.currency),
                lowest=Decimal(cents_text(lowest[key])),
                highest=Decimal(cents_text(highest)),
            ),
        )
        for where, key, price in entered
        if price is not None and not lowest[key] <= price <= highest
    ]
    if problems:
        raise InputError(problems)


def _require_usable_windows(office: Office, person: Person, prices: SupplierPrices) -> None:
    """Raise InputError unless the ledger could take the windows, also if they do not bind yet."""
    count = len(merge_windows(prices.retail_windows, prices.feed_in_windows))
    if count > WINDOWS_MAX:
        text = Message(
            "The two prices have {count} windows, if each overlap counts as one. Enter at most "
            "{most}.",
            count=count,
            most=WINDOWS_MAX,
        )
        raise InputError(
            [Problem("retail_windows" if prices.retail_windows else "feed_in_windows", text)]
        )
    if day := find_next_day(office.view):
        terms = office.terms.on(day.isoformat())
        for key, part in (
            ("retail", SupplierPrices(retail_windows=prices.retail_windows)),
            ("feed_in", SupplierPrices(feed_in_windows=prices.feed_in_windows)),
        ):
            try:
                record = build_record(office.settings, terms, person, part, day)
                check_fit(record.time_of_day, office.market.slot_length_s)
            except ValueError as error:
                raise InputError([Problem(f"{key}_windows", error.args[0])]) from None
