"""Report of the bilateral market: contracts, defaults and penalties."""

from dataclasses import asdict
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.text.amounts import (
    counted,
    energy_text,
    fixed,
    kwh_text,
    money_digits,
    money_text,
    money_with_code,
    percent_text,
    price_text,
)
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import start_text, zone_of
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.markets.bilateral.outcome import BilateralOutcome
from gridpact.markets.bilateral.report.member_page import (
    MemberContracts,
    own_by_member,
    own_section,
)
from gridpact.markets.bilateral.report.totals import (
    Conduct,
    OfferResponse,
    total_by_member,
    total_by_offer,
)
from gridpact.markets.bilateral.settings import get_bilateral_config, negotiates
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import Heading, Section, rest_note, wide_table

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.simulation.reports.timeline import Timeline

CONTRACTS_SHOWN = 100


class BilateralReport(MarketReport):
    """Report with offers, contracts, defaults and penalties."""

    placed = "contract"
    lost = "Damages and fines"
    corrected = "readings arrived late, or damages and fines were charged at the end of the day"
    why_worse = "they defaulted on contracts, or their contracts cost more than they saved"

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, BilateralOutcome):
            raise InvariantError("this run used a different market")
        self.contracts, self.labels = result.own.contracts, labels_of(result)
        self.conduct = total_by_member(result, self.contracts)
        self.offers = total_by_offer(result.own.offers, self.contracts)
        self._own: dict[str, MemberContracts] | None = None
        if get_bilateral_config(result.scenario).rules.handling_fee_nano:
            self.fees = "Network and handling fees"

    def facts(self) -> dict[str, str]:
        """Add the offered, contracted and undelivered energy, and the penalties."""
        paid_nano = sum(
            conduct.damages_paid_nano + conduct.fines_nano for conduct in self.conduct.values()
        )
        contracted_wh = sum(contract.energy_wh for contract in self.contracts)
        sums = [slot.shared for slot in self.result.slots if slot.shared]
        remainder_wh = sum(shared.shared_wh - shared.contracted_wh for shared in sums)
        delivered_wh = self.totals.traded_wh - remainder_wh
        # Do not sum the members' shortfalls: a joint default would count twice.
        missing_wh = contracted_wh - self.totals.curtailed_wh - delivered_wh
        offered_wh = sum(response.offer.energy_wh for response in self.offers)
        return super().facts() | {
            "Offers": f"{counted(len(self.offers), 'offer')} to sell; "
            f"{percent_text(contracted_wh, offered_wh)} of their energy was contracted",
            "Contracts": f"{counted(len(self.contracts), 'contract')} over "
            f"{energy_text(contracted_wh)}; {percent_text(missing_wh, contracted_wh)} of it was "
            "not delivered, for which members paid "
            f"{money_with_code(paid_nano, self.currency)} of damages and fines",
        }

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the sections on penalties, offers and contracts."""
        return [
            Section("penalties", "Defaults and penalties", self._penalties()),
            Section("offers", "Offers and their outcomes", self._offers_table()),
            Section("contracts", "Contracts", self._contracts()),
        ]

    def own_contracts(self, participant: str, digits: int) -> Html:
        """Return the section with a member's own contracts, their settlement and its credit."""
        if self._own is None:  # computed once for the pages of all members
            self._own = own_by_member(self.result, self.contracts)
        return own_section(self.result, self._own.get(participant), participant, digits)

    def words(self) -> dict[str, str]:
        """Add the glossary entries on penalties."""
        return super().words() | {
            "Damages": (
                "Compensation that a defaulting party pays to the other party. It covers exactly "
                "that party's loss."
            ),
            "Fine": (
                "An additional payment by a defaulting party. It is shared among the members who "
                "fulfilled their contracts on that day."
            ),
            "Credit, score": (
                "Credit (0 to 100 points) measures how reliably a member fulfils its contracts. "
                "It is one component of the score."
            ),
        }

    def summary(self) -> dict[str, object]:
        """Return the contract totals, and each member's performance and latest scores."""
        last = self.result.scores[-1] if self.result.scores else None
        return {
            "contracts": len(self.contracts),
            "offers": len(self.offers),
            "offered_wh": sum(response.offer.energy_wh for response in self.offers),
            "weights": {} if last is None else last.weights,
            "members": {
                name: asdict(conduct)
                | {
                    "credit_micro": 0 if last is None else last.credit_micro.get(name, 0),
                    "score_micro": 0 if last is None else last.score_micro.get(name, 0),
                }
                for name, conduct in self.conduct.items()
            },
        }

    def _penalties(self) -> Html:
        headings = (
            Heading("Member", holds="words"),
            Heading("Contracts"),
            Heading("Contracted", "kWh"),
            Heading("Shortfall", "%"),
            Heading("Damages\npaid", self.currency),
            Heading("Damages\nreceived", self.currency),
            Heading("Fines\npaid", self.currency),
            Heading("Shares\nof fines", self.currency),
            Heading("Net", self.currency),
            Heading("Credit", "points"),
            Heading("Score", "points"),
        )
        digits = money_digits(conduct.penalties_nano for conduct in self.conduct.values())
        rows = [
            self._row(name, conduct, digits)
            for name, conduct in self.conduct.items()
            if conduct.contracts
        ]
        if not rows:
            return tag("p", "Nobody signed a contract.")
        caption = (
            "The shortfall is the contracted energy that a member did not feed in or consume, "
            "according to its own meters. Energy that the grid could not carry does not count."
        )
        return joined(tag("p", caption), wide_table("Performance by member", headings, rows))

    def _row(self, name: str, conduct: Conduct, digits: int) -> tuple[str, ...]:
        last = self.result.scores[-1] if self.result.scores else None
        points = (last.credit_micro, last.score_micro) if last else ({}, {})
        return (
            member_name(name, self.labels),
            str(conduct.contracts),
            kwh_text(conduct.contracted_wh),
            percent_text(conduct.missing_wh, conduct.contracted_wh),
            money_text(conduct.damages_paid_nano, digits),
            money_text(conduct.damages_received_nano, digits),
            money_text(conduct.fines_nano, digits),
            money_text(conduct.fine_shares_nano, digits),
            money_text(conduct.penalties_nano, digits, signed=True),
            *(fixed(by_member.get(name, 0), POINT_MICRO, 1) for by_member in points),
        )

    def _offers_table(self) -> Html:
        headings = (
            Heading("First slot", holds="time"),
            Heading("Seller", holds="words"),
            Heading("Slots"),
            Heading("Offered", "kWh"),
            Heading("Contracted", "kWh"),
            Heading("Contracts"),
            Heading("Asked", f"{self.currency}/kWh"),
            Heading("Agreed, mean", f"{self.currency}/kWh"),
        )
        caption = "Sellers publish a part of their expected surplus and an asking price. "
        if negotiates(self.result.scenario):
            caption += "The cheapest offer goes first, at the midpoint of asking price and bid."
        else:
            caption += "Buyers accept the cheapest offers, and a lot decides who is served first."
        rows = [self._offer_row(response) for response in self.offers[:CONTRACTS_SHOWN]]
        rest = rest_note(CONTRACTS_SHOWN, len(self.offers), "the ledger has all of them")
        return joined(tag("p", caption), wide_table("Offers", headings, rows), rest)

    def _offer_row(self, response: OfferResponse) -> tuple[str, ...]:
        agreed = response.price_micro_per_kwh
        return (
            start_text(response.offer.first_start_s, zone_of(self.result.scenario.time_zone)),
            member_name(response.offer.seller, self.labels),
            str(response.offer.slots),
            kwh_text(response.offer.energy_wh),
            kwh_text(response.energy_wh),
            str(response.contracts),
            price_text(response.offer.price_micro_per_kwh),
            "" if agreed is None else price_text(agreed),
        )

    def _contracts(self) -> Html:
        headings = (
            Heading("First slot", holds="time"),
            Heading("Seller", holds="words"),
            Heading("Buyer", holds="words"),
            Heading("Slots"),
            Heading("Energy", "kWh"),
            Heading("Price", f"{self.currency}/kWh"),
        )
        zone = zone_of(self.result.scenario.time_zone)
        rows = (
            (
                start_text(contract.first_start_s, zone),
                member_name(contract.seller, self.labels),
                member_name(contract.buyer, self.labels),
                str(contract.slots),
                kwh_text(contract.energy_wh),
                price_text(contract.price_micro_per_kwh),
            )
            for contract in self.contracts[:CONTRACTS_SHOWN]
        )
        rest = rest_note(CONTRACTS_SHOWN, len(self.contracts), "the ledger has all of them")
        return joined(wide_table("Contracts", headings, rows), rest)
