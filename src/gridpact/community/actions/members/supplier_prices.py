"""The action that enters the prices of a member's own supplier."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.database.connection import write_database
from gridpact.community.database.supplier_prices import (
    SupplierHistory,
    SupplierPrices,
    read_supplier_history,
    save_supplier_history,
)
from gridpact.community.findings import Level, list_findings
from gridpact.community.member_types import Person
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.tariffs.own_windows import merge_windows, parse_own_windows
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
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.rules.own_prices import do_prices_bind
from gridpact.ledger.rules.time_of_day import WINDOWS_MAX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.office import Office
    from gridpact.ledger.rules.time_of_day import Window


@dataclass(frozen=True)
class SetSupplierPrices(Action[tuple[Person, SupplierPrices], date | None]):
    """Replace the prices of a member's own supplier; None is the community's price.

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
    name = "supplier-prices"
    title = Message("Own supplier's prices")

    @classmethod
    def from_texts(cls, member: str, retail: str, feed_in: str) -> SetSupplierPrices:
        """Read prices in cents per kWh, such as `28.5; 22:00-06:00 19`, or raise InputError."""
        retail_micro, retail_windows = _split_text(retail, "retail")
        feed_in_micro, feed_in_windows = _split_text(feed_in, "feed_in")
        return cls(member, retail_micro, feed_in_micro, retail_windows, feed_in_windows)

    def plan(self, office: Office, today: date) -> Plan[tuple[Person, SupplierPrices]]:
        """Find the member, and reject a price that has the wrong unit or lacks the grid's part."""
        person = person_named(read_people(office.folder), self.member, "member")
        prices = SupplierPrices(
            self.retail_micro_per_kwh,
            self.feed_in_micro_per_kwh,
            _parse_windows(self.retail_windows, "retail"),
            _parse_windows(self.feed_in_windows, "feed_in"),
        )
        _require_plausible(office, prices, today)
        _require_usable_windows(office, person, prices)
        # Released callers give no passphrase, and the agents can sign the record later.
        return Plan((person, prices), member=person.id, needs_key=False)

    def apply(
        self, session: Session, preview: tuple[Person, SupplierPrices]
    ) -> ActionOutcome[date | None]:
        """Store the prices, and sign the member's record if they bind."""
        office = session.office
        person, prices = preview
        if find_binding_day(office, person):
            office.read()  # A day may have opened while somebody typed the passphrase.
        # The database comes first, because after a crash the agents sign what it has.
        _store_prices(office, person, prices, session.today)
        if find_binding_terms(office.view) is None:
            text = Message("The comparison prices are saved.")
            if prices.retail_windows or prices.feed_in_windows:  # Only bills divide energy by them.
                text = Message(
                    "The comparison prices are saved, but savings ignore the hours with other "
                    "prices."
                )
            return ActionOutcome(None, text)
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
        day = find_binding_day(office, person) or day  # A day may have opened meanwhile.
        return ActionOutcome(day, Message("The prices hold for all trades from {day} on.", day=day))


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
    except (ValueError, OverflowError):
        message = Message("{value} is not a price. Enter one such as 28.5.", value=shown(first))
        raise InputError([Problem(key, message)]) from None


def _parse_windows(text: str, key: str) -> tuple[Window, ...]:
    try:
        return parse_own_windows(text, key)
    except ValueError:
        message = Message(
            "{value} cannot be read. Give each span of hours once with its price, as in "
            "“{example}”.",
            value=shown(text.strip()),
            example="22:00-06:00 19; 17:00-21:00 mon-fri oct-mar 42",
        )
        raise InputError([Problem(key, message)]) from None


def _require_plausible(office: Office, prices: SupplierPrices, today: date) -> None:
    highest = micro_per_kwh(office.settings.general_profile.max_price)
    network_fee = office.settings.get_comparison(today).network_fee
    lowest = {"retail": network_fee + MICRO_PER_CENT, "feed_in": 0}
    entered = [("retail", prices.retail_micro_per_kwh), ("feed_in", prices.feed_in_micro_per_kwh)]
    for window in (*prices.retail_windows, *prices.feed_in_windows):
        entered += get_window_prices(window).items()
    problems = [
        Problem(
            key,
            Message(
                "{price} {unit} is not plausible. Enter a price from {lowest} to {highest}.",
                price=Decimal(cents_text(price)),
                unit=get_price_unit(office.settings.currency),
                lowest=Decimal(cents_text(lowest[key])),
                highest=Decimal(cents_text(highest)),
            ),
        )
        for key, price in entered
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
        raise InputError([Problem("retail", text)])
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
                raise InputError([Problem(key, error.args[0])]) from None


def _store_prices(office: Office, person: Person, prices: SupplierPrices, today: date) -> None:
    """Store prices from the next day to open, or for all days if the member's never bind."""
    history = read_supplier_history(office.folder)[person.id]
    serial = 1 + max(history.serial, read_record(office.view, person.id).serial)
    can_bind = bool(person.sealed_key) and any(map(do_prices_bind, office.terms.terms))
    if can_bind or any(day > date.min for day, _ in history.entries):
        history = history.replace_from(find_next_day(office.view) or today, prices)
    else:
        history = SupplierHistory(() if prices == SupplierPrices() else ((date.min, prices),))
    with write_database(office.folder) as db:
        save_supplier_history(db, person.id, history._replace(serial=serial))
