"""The offers and contracts that a member may see, with their states and news."""

from contextlib import suppress
from datetime import date, timedelta
from typing import NamedTuple

from litestar.exceptions import NotFoundException

from gridpact.community.contracts.notices import describe_step, format_share, list_steps
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.member_types import Holding, Person
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.views.contracts.savings import add_vat, get_vat_permille
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Translator
from gridpact.ledger.supply.terms import compute_earliest_start
from gridpact.ledger.supply.types import OPEN_END, SupplyContract

PATH = "/me/contracts"
NEWS_DAYS = 14
"""Days for which the overview shows a step of the other party, after it has taken effect."""


class Row(NamedTuple):
    """An offer or contract as one member sees it."""

    contract: SupplyContract
    is_seller: bool
    other: str
    """The other party's name; empty for the member's own offer to anybody."""
    state: Message
    tone: str
    share: str
    first_day: date
    """For an open offer to the member, the earliest day on which it can start."""
    last_day: date | None
    is_over: bool
    price_micro_per_kwh: int
    """The net price of today, or of the nearest day of the contract."""
    gross_micro_per_kwh: int | None
    """That price with the seller's VAT; None if its rate is unknown."""

    @property
    def path(self) -> str:
        """The address of its page."""
        return f"{PATH}/{self.contract.id}"


class ContractReader:
    """Reads one member's own offers and contracts, and the offers that it can accept."""

    def __init__(self, snapshot: Snapshot, person: Person, today: date) -> None:
        self.office, self.people = snapshot.office, snapshot.people
        self.person, self.today = person, today
        self._first_open_day = find_first_correctable_day(self.office)
        self.own: list[SupplyContract] = []
        self.offers: list[SupplyContract] = []
        for contract in list_contracts(self.office):
            if contract.seller == person.id or (contract.accepted and contract.buyer == person.id):
                self.own.append(contract)
            elif (
                not contract.accepted
                and contract.buyer in ("", person.id)
                and self.list_points(contract)
            ):
                self.offers.append(contract)

    def _find_start(self, offer: SupplyContract) -> date:
        earliest = date.fromisoformat(compute_earliest_start(offer, self.today.isoformat()))
        return max(earliest, self._first_open_day)

    def can_see(self, contract_id: str) -> bool:
        """Return whether an offer or contract is the member's own, or open to it."""
        return any(contract.id == contract_id for contract in (*self.own, *self.offers))

    def find(self, contract_id: str) -> SupplyContract:
        """Return an offer or contract; those of other members do not exist for this one."""
        for contract in (*self.own, *self.offers):
            if contract.id == contract_id:
                return contract
        raise NotFoundException

    def list_points(self, offer: SupplyContract) -> list[Holding]:
        """Return the member's metering points for which it can accept an offer today."""
        first_day = self._find_start(offer)
        last_day = date.fromisoformat(offer.last_day)
        # An offer outlives its seller's membership, but could then supply nothing.
        seller = self.people.get(offer.seller)
        plants = seller.member.holdings if seller else ()
        ends = [
            row.last_day
            for row in plants
            if ledger_point_id(self.office, row.point) == offer.terms.plant
        ]
        last_day = min(last_day, max(ends, default=date.min))
        points = {
            row.point: row
            for row in self.person.member.holdings
            if row.takes and max(first_day, row.first_day) <= min(last_day, row.last_day)
        }
        return list(points.values())

    def list_plants(self) -> list[Holding]:
        """Return the member's metering points that feed in, today or later."""
        rows = self.person.member.holdings
        return list({r.point: r for r in rows if r.gives and r.last_day >= self.today}.values())

    def get_name(self, member: str) -> str:
        """Return the name of a party."""
        person = self.people.get(member)
        return (person and person.member.name) or member

    def describe(self, contract: SupplyContract, translator: Translator) -> Row:
        """Return the values that pages show of an offer or contract."""
        is_seller = contract.seller == self.person.id
        first_day, last_day = map(date.fromisoformat, (contract.first_day, contract.last_day))
        if not contract.accepted:
            earliest = self._find_start(contract)
            is_over, first_day = earliest > last_day, first_day if is_seller else earliest
        else:
            is_over = last_day < max(first_day, self.today)
        day = max(first_day, min(self.today, last_day))
        price, gross = contract.get_price(day.isoformat()), None
        buyer = self.people.get(contract.buyer) if is_seller else self.person
        with suppress(InputError):
            rate_permille = get_vat_permille(self.office, self.people[contract.seller], buyer, day)
            gross = add_vat(price, rate_permille)
        return Row(
            contract,
            is_seller,
            self.get_name(contract.buyer if is_seller else contract.seller),
            *_describe_state(contract, self.today.isoformat(), is_over=is_over),
            format_share(contract.terms.share_ppm, translator),
            first_day,
            None if contract.last_day == OPEN_END else last_day,
            is_over,
            price,
            gross,
        )

    def list_news(self, translator: Translator) -> list[tuple[str, Message]]:
        """Return the path and text of other parties' recent or pending actions, latest first."""
        since, news = (self.today - timedelta(days=NEWS_DAYS)).isoformat(), []
        for contract in (*self.own, *(offer for offer in self.offers if offer.buyer)):
            request = contract.get_end_request(self.today.isoformat())
            for step in list_steps(contract):
                if step.kind == "offer":
                    is_news = not contract.accepted
                elif step.kind == "request":
                    is_pending = request is not None and request.signature == step.signature
                    is_news = is_pending and since <= contract.last_day
                else:
                    is_news = since <= max(step.signature.day, min(step.day, contract.last_day))
                if is_news and (party := step.signature.party) != self.person.id:
                    text = describe_step(contract, step, self.get_name(party), translator)
                    news.append((step.signature.day, f"{PATH}/{contract.id}", text))
        return [(path, text) for _, path, text in sorted(news, key=lambda item: item[0])[::-1]]


def _describe_state(contract: SupplyContract, today: str, *, is_over: bool) -> tuple[Message, str]:
    """Return the status label of an offer or contract, and the label's colour style."""
    if not contract.accepted:
        if is_over:
            return Message("Expired", context="contract"), ""
        return Message("Offer", context="contract"), "sun"
    if contract.last_day < contract.first_day:
        return Message("Cancelled", context="contract"), ""
    if is_over:
        return Message("Ended", context="contract"), ""
    if contract.endings:
        return Message("Ending", context="contract"), "wait"
    if today < contract.first_day:
        return Message("Signed", context="contract"), "wait"
    return Message("Active", context="contract"), "ok"
