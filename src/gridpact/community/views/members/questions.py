"""The questions about the member table: tariffs, prices, direct debits, columns and plants."""

from datetime import date, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.database.answers import read_left_items
from gridpact.community.database.doubtful_columns import read_doubtful_columns
from gridpact.community.findings import Finding, Level
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.member_types import key_of
from gridpact.community.members.column_mapping import FEE, ColumnQuestion
from gridpact.community.members.terms import split_by_price
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import SETTINGS, command_line
from gridpact.community.question_types import Question
from gridpact.community.readings.checks.night_feed_in import find_night_producers
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.tariffs.prices import cents_text
from gridpact.community.tariffs.steps import convert_tariffs
from gridpact.community.views.members.fee_questions import ask_about_groups
from gridpact.core.model.members import SUN
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.energy.tables.calendar import LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Holding, Member, Person
    from gridpact.community.office import Office

NAMED_MAX = 5
"""The number of members that a question names."""
_LOW_PRICES = "low-prices"
_OWN_IBAN = "own-iban"
_PLANTS = "plant-sizes"
_Row = tuple["Member", "Holding"]


def ask_about_terms(office: Office, members: Sequence[Member]) -> Iterator[Question]:
    """Yield the questions about the members' prices and payments, which an import shows too."""
    settings, members = office.settings, [member for member in members if not member.is_own]
    yield from _ask_about_own_account(office, members)
    if "tariff" in get_mode(office).price_fields:
        # No answer could change an ended day, or one that has the prices of a market.
        first_day = max(list_ended_days(office), default=date.min) + timedelta(1)
        first_day = max(first_day, settings.first_billed_day or date.min)
        rows = [
            (member, holding)
            for member in members
            for holding in member.holdings
            if holding.last_day >= first_day
            and settings.has_own_prices(max(first_day, holding.first_day))
        ]
        yield from _ask_about_tariffs(office, rows)
        if settings.has_own_prices(LAST_DATE):
            yield from _ask_about_losses(office, rows)
    yield from ask_about_groups(office, members)
    has_mandates = any(member.mandate for member in members)
    if has_mandates and settings.general_profile.sepa and not settings.sender.creditor_id:
        text = Message(
            "Members have mandates, but the settings have no creditor id, so everybody pays by "
            "bank transfer."
        )
        finding = Finding("creditor_id_missing", Level.WARNING, text)
        yield Question("creditor-id", finding, changes_documents=False)


def _ask_about_own_account(office: Office, members: Sequence[Member]) -> Iterator[Question]:
    """Name the members with the community's IBAN that have days which are not invoiced yet."""
    account = key_of(office.settings.sender.iban)
    if not (same := [item for item in members if account and key_of(item.party.iban) == account]):
        return
    # The answer is stored without a member, so it must hold no names that an erasure would miss.
    numbers = " ".join(sorted(member.party.id for member in same))
    if set(numbers.split()) <= set(read_left_items(office.folder, _OWN_IBAN)):
        return
    first_day = first_unbilled_day(office)
    if not (names := [m.name for m in same if any(h.last_day >= first_day for h in m.points)]):
        return
    text = Message(
        "The IBAN of {names} is the community's own, so bank files leave these amounts out.",
        names=_name_some(", ", names),
    )
    remedy = Message(
        "Mark the community's own plant or charger as “Community-owned”, in the member form or in "
        "a column of that name. Otherwise correct the IBAN."
    )
    # An organiser may sell energy as a member, and be paid directly to the same account.
    is_organiser = get_mode(office).issuer == "seller"
    if is_organiser:
        remedy = Message("Correct the IBAN, unless this member is the organiser.")
    finding = Finding("own_iban", Level.CONFIRM, join_messages(" ", text, remedy))
    yield Question(_OWN_IBAN, finding, numbers, changes_documents=not is_organiser)


def _ask_about_tariffs(office: Office, rows: Sequence[_Row]) -> Iterator[Question]:
    first_days: dict[str, date] = {}
    for _, holding in rows:
        name, has_own_price = holding.tariff, holding.price_micro_per_kwh is not None
        if name and name not in office.settings.tariffs and not has_own_price:
            first_days[name] = min(holding.first_day, first_days.get(name, date.max))
    for name, first_day in sorted(first_days.items()):
        text = Message(
            "The tariff “{tariff}” has no price, so its members are billed at the common price.",
            tariff=name,
        )
        remedy = verbatim(f"Enter its price under [tariffs] in {SETTINGS}.")
        message = join_messages(" ", text, remedy).in_browser(text)
        finding = Finding("tariff_without_price", Level.CONFIRM, message)
        yield Question(f"tariff:{name}", finding, first_day=first_day)


def _ask_about_losses(office: Office, rows: Sequence[_Row]) -> Iterator[Question]:
    """Name consumers who pay less for shared energy than a producer gets for it."""
    tariffs = convert_tariffs(office.settings.tariffs)

    def get_latest_price(holding: Holding, common: int) -> int:
        return [common, *(price for _, price in split_by_price(holding, tariffs))][-1]

    shared, delivered = office.settings.prices.on(LAST_DATE)
    prices = (get_latest_price(holding, delivered) for _, holding in rows if holding.gives)
    highest = max(prices, default=0)
    low = {
        (holding.tariff or member.name, paid)
        for member, holding in rows
        if holding.takes and (paid := get_latest_price(holding, shared)) < highest
    }
    if not low:
        return
    # The answer covers the widest gap, so that members who join or leave within it raise nothing.
    lowest = min(paid for _, paid in low)
    covered = list(map(int, read_left_items(office.folder, _LOW_PRICES)))
    if covered and covered[0] <= lowest and highest <= covered[1]:
        return
    payers = [
        Message("{payer} pays {price}", payer=payer, price=Decimal(cents_text(paid)))
        for payer, paid in sorted(low)
    ]
    text = Message(
        "{payers} ct/kWh, while others get up to {price}. The community pays the difference.",
        payers=_name_some("; ", payers),
        price=Decimal(cents_text(highest)),
    )
    # A social tariff is ordinary. If no consumer pays nearly as much, a price may be mistyped.
    dearest = max(get_latest_price(holding, shared) for _, holding in rows if holding.takes)
    is_doubtful = 2 * highest > 3 * dearest
    finding = Finding("price_below_cost", Level.CONFIRM if is_doubtful else Level.WARNING, text)
    yield Question(_LOW_PRICES, finding, f"{lowest} {highest}", changes_documents=is_doubtful)


def ask_about_column(office: Office, column: ColumnQuestion) -> Question:
    """Return the question about an unused column of an imported table."""
    choice = f"{column.column}={column.field}"
    command = command_line("members", office.folder, "TABLE", "--column", choice)
    remedy = verbatim(f"To use it, run `{command}`.")
    message = join_messages(" ", column.doubt, remedy).in_browser(column.doubt)
    return Question(
        f"column:{column.column}",
        Finding("column_doubtful", Level.CONFIRM, message),
        column.field,
        changes_documents=column.field != FEE or office.settings.has_fees,
    )


def ask_about_columns(office: Office) -> Iterator[Question]:
    """Yield a question for each doubtful column that an import has left unused."""
    for name, field in read_doubtful_columns(office.folder).items():
        yield ask_about_column(office, ColumnQuestion(name, field))


def ask_about_plants(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield one question for all producers whose plant size a market lacks."""
    mode = get_mode(office)
    # An answer covers its members for good, also after another one's size has been entered.
    covered = set(read_left_items(office.folder, _PLANTS))
    if not (
        unknown := [item for item in mode.list_unknown_plants(people) if item.id not in covered]
    ):
        return
    text = Message(
        "The plant size of {count} producer is unknown: {names}.",
        "The plant sizes of {count} producers are unknown: {names}.",
        count=len(unknown),
        names=_name_some(", ", [person.member.name for person in unknown]),
    )
    if office.market.mechanism == "bilateral":
        effect = Message("Without it, a member cannot sell by contract.")
    else:
        effect = Message(
            "Without it, a member's offers have no limit, and its plant earns no certificates."
        )
    text = join_messages(" ", text, effect)
    remedy = verbatim("Enter the power in a column 'plant kW' of the member table.")
    message = join_messages(" ", text, remedy).in_browser(text)
    yield Question(
        _PLANTS,
        Finding("plant_size_missing", Level.WARNING, message),
        " ".join(sorted(covered | {person.id for person in unknown})),
        unknown[0].id if len(unknown) == 1 and not covered else "",
        changes_documents=False,
    )


def ask_about_fuels(office: Office, people: Sequence[Person]) -> Iterator[Question]:
    """Yield a question for each plant that counts as solar, but feeds in at night."""
    mode = get_mode(office)
    is_relevant = office.market.carbon is not None or office.settings.certificates
    if "technology" not in mode.site_fields or not is_relevant:
        return
    ids = find_night_producers(office)
    producers = [person for person in people if person.id in ids]
    sites = mode.read_sites(producers)
    for person in producers:
        site = sites[person.id]
        if site.technology in {"", SUN} and not site.battery_w:
            text = Message(
                "{name} has fed in on several nights, but counts as a solar plant without a "
                "battery. If the plant burns a fuel, enter that as its technology. If the member "
                "has a battery, enter its power.",
                name=person.member.name,
            )
            finding = Finding("fuel_unknown", Level.CONFIRM, text)
            yield Question(f"fuel:{person.id}", finding, member=person.id)


def _name_some(separator: str, names: Sequence[str | Message]) -> Message:
    return join_messages(separator, *names[:NAMED_MAX], "…" if names[NAMED_MAX:] else "")
