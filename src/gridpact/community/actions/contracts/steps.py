"""Actions on supply contracts: offer, withdraw, accept, change the price and end.

Each action is a step, which is signed with the office's copy of the member's key. If an `author` is
given, it signs instead; see `signed_steps`. Each function returns the updated offer or contract. If
the step is not allowed, it changes nothing and raises InputError with the name of the invalid
field. Callers hold the folder's lock.
"""

from datetime import date, timedelta
from typing import TYPE_CHECKING, NoReturn
from unicodedata import category

from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.contracts.clauses import (
    choose_clauses,
    get_notice_limit,
    suggest_notice_days,
)
from gridpact.community.contracts.records import find_contract
from gridpact.community.ledger_days import find_first_correctable_day, unsettled_days
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import require_enrolled
from gridpact.community.members.keys import is_key_suspended
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, send_with_shared_keys
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.trading.agents import SUSPENDED, may_sign_for, open_author
from gridpact.community.value_checks import check_cents
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.energy.tables.calendar import LAST_DATE
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.terms import (
    compute_earliest_end,
    compute_earliest_price_change,
    compute_earliest_start,
    compute_free_share_ppm,
)
from gridpact.ledger.supply.types import (
    OPEN_END,
    REASON_LENGTH_MAX,
    WHOLE_PPM,
    ContractStep,
    EndNotice,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
    SupplyStep,
    SupplyTerms,
)
from gridpact.node.client.submitter import TransactionRequest

if TYPE_CHECKING:
    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.core.codec import Wire
    from gridpact.ledger.supply.types import SupplyContract
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.node.transactions.signing import Author

PPM_PER_PERCENT = WHOLE_PPM // 100
_DAY = timedelta(days=1)


def offer(  # noqa: PLR0913 - one argument for each term
    office: Office,
    seller: Person,
    key: SigningKey,
    today: date,
    *,
    share_ppm: int,
    price_micro_per_kwh: int,
    first_day: date,
    last_day: date | None = None,
    buyer: Person | None = None,
    plant: str = "",
    notice_days: int | None = None,
    through_organiser: bool = False,
    author: Author | None = None,
) -> SupplyContract:
    """Offer a share of a plant's feed-in to one member or to anybody.

    Args:
        plant: the seller's metering point; it can be left out if there is only one.
        notice_days: by default those of the settings.
    """
    if not office.settings.has_contracts:
        _reject("market", Message("Only an organiser's market has contracts between members."))
    notice_days = suggest_notice_days(office.settings) if notice_days is None else notice_days
    if not 0 <= notice_days <= (limit := get_notice_limit(office.settings)):
        text = Message("Enter a notice period from 0 to {limit} days.", limit=limit)
        _reject("notice_days", text)
    require_valid_price(office, price_micro_per_kwh)
    if through_organiser and not office.settings.sender.iban:
        text = Message(
            "The organiser has no bank account for payments. Choose direct payment, or have the "
            "organiser enter its IBAN as the sender's in the settings."
        )
        _reject("payment", text)
    if buyer is not None and (buyer.id == seller.id or not _list_points(buyer, gives=False)):
        text = Message(
            "{name} cannot buy this energy. Choose another member who consumes electricity.",
            name=buyer.member.name,
        )
        _reject("buyer", text)
    if buyer is None and first_day <= today:
        text = Message(
            "An offer to anybody starts on {day} at the earliest. To record an existing "
            "agreement, offer it to that member.",
            day=today + _DAY,
        )
        _reject("first_day", text)
    _check_range("first_day", first_day, find_first_correctable_day(office), LAST_DATE)
    if last_day is not None:
        _check_range("last_day", last_day, first_day, LAST_DATE)
    holding = _choose_point(office, seller, plant, "plant", first_day, last_day or LAST_DATE)
    days = first_day.isoformat(), last_day.isoformat() if last_day else OPEN_END
    plant = ledger_point_id(office, holding.point)
    free_ppm = compute_free_share_ppm(list_contracts(office, seller.id), plant, *days)
    if share_ppm <= 0:
        _reject("share", Message("Enter a share above 0 %."))
    if share_ppm > free_ppm:
        text = Message(
            "A share of {share} % is too much: only {free} % of this plant is free on these days. "
            "Lower the share, withdraw an offer or end a contract.",
            share=f"{share_ppm / PPM_PER_PERCENT:g}",
            free=f"{free_ppm / PPM_PER_PERCENT:g}",
        )
        _reject("share", text)
    terms = SupplyTerms(
        plant,
        share_ppm,
        price_micro_per_kwh,
        *days,
        notice_days,
        buyer.id if buyer else "",
        int(through_organiser),
        choose_clauses(office.settings),
    )
    _send(office, seller, key, Kind.OFFER_SHARE, ShareOffer(today.isoformat(), terms), author)
    return list_contracts(office, seller.id)[-1]


def withdraw(
    office: Office,
    seller: Person,
    key: SigningKey,
    today: date,
    contract_id: str,
    *,
    author: Author | None = None,
) -> SupplyContract:
    """Withdraw an open offer, and return it as it was."""
    contract = _find_own(office, seller, contract_id, as_seller=True)
    if contract.accepted:
        _reject("contract", Message("This offer has been accepted. End the contract instead."))
    _send(
        office, seller, key, Kind.WITHDRAW_SHARE, ContractStep(*_identify(contract, today)), author
    )
    return contract


def accept(  # noqa: PLR0913 - all but five are optional
    office: Office,
    buyer: Person,
    key: SigningKey,
    today: date,
    contract_id: str,
    *,
    point: str = "",
    first_day: date | None = None,
    author: Author | None = None,
    by_member: bool = False,
) -> SupplyContract:
    """Accept an offer.

    Args:
        point: the buyer's metering point; it can be left out if there is only one.
        first_day: by default the earliest possible day.
        by_member: whether the buyer takes the step without the organiser.
    """
    contract = find_contract(office, contract_id)
    if contract.accepted or contract.seller == buyer.id or contract.buyer not in ("", buyer.id):
        text = Message(
            "This offer is not open to {name}. It may have been accepted already.",
            name=buyer.member.name,
        )
        _reject("contract", text)
    earliest, last_day = find_earliest_start(office, contract, today), _get_last_day(contract)
    if earliest > last_day:
        _reject("contract", Message("This offer expired on {day}.", day=last_day))
    first_day = first_day or earliest
    _check_range("first_day", first_day, earliest, last_day)
    holding = _choose_point(office, buyer, point, "point", first_day, last_day)
    point = ledger_point_id(office, holding.point)
    if by_member and first_day <= today:
        _protect_other_sellers(office, contract, point, first_day, today)
    details = contract.terms, point, first_day.isoformat()
    acceptance = ShareAcceptance(*_identify(contract, today), *details)
    _send(office, buyer, key, Kind.ACCEPT_SHARE, acceptance, author)
    settle_again(office, key, first_day)
    return find_contract(office, contract_id)


def change_price(  # noqa: PLR0913 - the signer, the contract and the notice
    office: Office,
    seller: Person,
    key: SigningKey,
    today: date,
    contract_id: str,
    *,
    price_micro_per_kwh: int,
    first_day: date | None = None,
    reason: str = "",
    author: Author | None = None,
) -> SupplyContract:
    """Announce a new price, by default from the earliest day that the notice period allows."""
    contract = _find_own(office, seller, contract_id, as_seller=True)
    _require_accepted(contract)
    require_valid_price(office, price_micro_per_kwh)
    if len(reason) > REASON_LENGTH_MAX:
        _reject("reason", Message("Enter at most {limit} characters.", limit=REASON_LENGTH_MAX))
    if any(category(character) in {"Cc", "Cs"} for character in reason):
        _reject("reason", Message("Remove the line breaks and invisible control characters."))
    earliest = date.fromisoformat(
        compute_earliest_price_change(contract, today.isoformat(), price_micro_per_kwh)
    )
    if earliest > _get_last_day(contract):
        _reject("first_day", Message("The contract ends before a new price could apply."))
    first_day = first_day or earliest
    if first_day < earliest:
        text = Message(
            "This price can apply from {day} at the earliest. The notice period applies, and an "
            "increase needs at least one month's notice. For an earlier day, both parties end the "
            "contract by agreement on the day before, and make a new one.",
            day=earliest,
        )
        _reject("first_day", text)
    _check_range("first_day", first_day, earliest, _get_last_day(contract))
    details = first_day.isoformat(), price_micro_per_kwh, reason
    notice = PriceNotice(*_identify(contract, today), *details)
    _send(office, seller, key, Kind.CHANGE_SUPPLY_PRICE, notice, author)
    return find_contract(office, contract_id)


def end(
    office: Office,
    person: Person,
    key: SigningKey,
    today: date,
    contract_id: str,
    *,
    last_day: date | None = None,
    by_agreement: bool = False,
    author: Author | None = None,
) -> SupplyContract:
    """End a contract, by default on the earliest day that the notice period allows.

    Args:
        by_agreement: waive the notice period. The contract changes once both parties have signed
            the same last day; by default that is the day that the other party asked for.
    """
    contract = _find_own(office, person, contract_id, as_seller=False)
    _require_accepted(contract)
    latest = _get_last_day(contract) - _DAY
    if by_agreement:
        first_day = date.fromisoformat(contract.first_day)
        earliest = max(first_day, find_first_correctable_day(office)) - _DAY
        request = contract.get_end_request(today.isoformat())
        requested = date.fromisoformat(request.last_day) if request else today
        last_day = last_day or max(earliest, requested)
    else:
        earliest = date.fromisoformat(compute_earliest_end(contract, person.id, today.isoformat()))
        last_day = last_day or earliest
        if last_day < earliest:
            text = Message(
                "With the notice period, the earliest last day is {day}. To end the contract "
                "sooner, both parties must agree.",
                day=earliest,
            )
            _reject("last_day", text)
    if last_day > latest:
        _reject(
            "last_day", Message("The last day of the contract is already {day}.", day=latest + _DAY)
        )
    _check_range("last_day", last_day, earliest, latest)
    notice = EndNotice(*_identify(contract, today), last_day.isoformat(), int(by_agreement))
    _send(office, person, key, Kind.END_SUPPLY, notice, author)
    settle_again(office, key, last_day + _DAY)
    return find_contract(office, contract_id)


def find_earliest_start(office: Office, contract: SupplyContract, today: date) -> date:
    """Return the first day of the contract that accepting an offer today would make."""
    earliest = date.fromisoformat(compute_earliest_start(contract, today.isoformat()))
    return max(earliest, find_first_correctable_day(office))


def settle_again(office: Office, key: SigningKey, first_day: date) -> None:
    """Settle the days from `first_day` on, after a change to their contracts."""
    # A day that was waiting for a party's readings may no longer need them.
    days = [day for day in {*office.open_days(), *unsettled_days(office)} if day >= first_day]
    office.write(plan_settlement(office, read_people(office.folder), days, {}).tasks, key)


def _send(
    office: Office,
    person: Person,
    key: SigningKey,
    kind: Kind,
    payload: Wire,
    author: Author | None,
) -> None:
    require_confirmed_restore(office)
    require_issued(office)
    require_enrolled(office, read_people(office.folder))
    if is_key_suspended(office, person):
        _reject("member", SUSPENDED)
    if author is None and not may_sign_for(office, person):
        text = Message(
            "{name} holds their own key, so the office cannot sign in their name.",
            name=person.member.name,
        )
        _reject("member", text)
    office.finish(key)
    written = TransactionRequest(
        author or open_author(person, key), kind, SupplyStep(MARKET), payload
    )
    send_with_shared_keys(office.folder, [written])
    office.read()


def _identify(contract: SupplyContract, today: date) -> tuple[str, str, int]:
    return today.isoformat(), contract.seller, contract.number


def _get_last_day(contract: SupplyContract) -> date:
    return date.fromisoformat(contract.last_day)


def _find_own(
    office: Office, person: Person, contract_id: str, *, as_seller: bool
) -> SupplyContract:
    contract = find_contract(office, contract_id)
    name = person.member.name
    if as_seller and person.id != contract.seller:
        _reject("member", Message("{name} is not the seller of {id}.", name=name, id=contract_id))
    if person.id not in (contract.seller, contract.buyer):
        _reject("member", Message("{name} is not a party to {id}.", name=name, id=contract_id))
    return contract


def _require_accepted(contract: SupplyContract) -> None:
    if not contract.accepted:
        text = Message("This is still an offer. The seller can withdraw it and make a new one.")
        _reject("contract", text)


def _protect_other_sellers(
    office: Office, offer: SupplyContract, point: str, first_day: date, today: date
) -> None:
    """Reject a backdated contract that overlaps the buyer's contract with another seller."""
    first, last = first_day.isoformat(), min(today.isoformat(), offer.last_day)
    for other in list_contracts(office):
        is_rival = other.point == point and other.seller != offer.seller
        if is_rival and max(first, other.first_day) <= min(last, other.last_day):
            text = Message(
                "You also had contract {id} on these days, and a start in the past could reduce "
                "that seller's sales. Choose a later day, or ask the organiser to record it.",
                id=other.id,
            )
            _reject("first_day", text)


def _list_points(person: Person, *, gives: bool) -> list[Holding]:
    return [row for row in person.member.holdings if (row.gives if gives else row.takes)]


def _choose_point(
    office: Office, person: Person, point: str, field: str, first_day: date, last_day: date
) -> Holding:
    """Return the named metering point of a member, or its only one on these days."""
    holdings = {
        ledger_point_id(office, row.point): row
        for row in _list_points(person, gives=field == "plant")
        if row.first_day <= last_day and first_day <= row.last_day
    }
    name = person.member.name
    if not holdings:
        text = (
            Message("{name} has no metering point that feeds in on these days.", name=name)
            if field == "plant"
            else Message("{name} has no metering point that consumes on these days.", name=name)
        )
        _reject(field, text)
    if not point and len(holdings) == 1:
        return next(iter(holdings.values()))
    # A step that the member has signed names the point by its id on the ledger.
    chosen = holdings.get(point) or holdings.get(ledger_point_id(office, point))
    if chosen is None:
        points = ", ".join(row.point for row in holdings.values())
        _reject(field, Message("Choose one of these metering points: {points}", points=points))
    return chosen


def require_valid_price(office: Office, price_micro_per_kwh: int) -> None:
    """Reject a price that is above the limit, or seems to have the wrong unit."""
    limit = office.settings.general_profile.max_price
    if not 0 <= price_micro_per_kwh <= limit * MICRO_PER_CENT:
        text = Message(
            "{price} is not a plausible price. Enter cents per kWh, from 0 to {limit}.",
            price=f"{price_micro_per_kwh / MICRO_PER_CENT:g}",
            limit=f"{limit:g}",
        )
        _reject("price", text)
    if doubt := check_cents(price_micro_per_kwh):
        raise InputError([Problem("price", doubt, "low_price")])


def _check_range(field: str, day: date, earliest: date, latest: date) -> None:
    if day < earliest:
        text = Message("{day} is too early. Choose {limit} or later.", day=day, limit=earliest)
        _reject(field, text)
    if day > latest:
        text = Message("{day} is too late. Choose {limit} or earlier.", day=day, limit=latest)
        _reject(field, text)


def _reject(field: str, text: Message) -> NoReturn:
    raise InputError([Problem(field, text)])
