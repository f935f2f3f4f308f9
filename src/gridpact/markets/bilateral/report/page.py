"""What reports say of contracts: who signed what, who kept it, who paid for it."""

from __future__ import annotations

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
from gridpact.markets.bilateral.report.member_page import Own, own_by_member, own_section
from gridpact.markets.bilateral.report.totals import Answered, Conduct, answers_to, conduct_of
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import Heading, Section, rest_note, wide_table

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.simulation.reports.timeline import Timeline

CONTRACTS_SHOWN = 100


class BilateralReport(MarketReport):
    """Contracts, what was not kept, penalties."""

    placed = "contract"
    lost = "Damages and fines"
    corrected = (
        "readings came late, or contracts were not kept, which is settled when the day is over"
    )
    why_worse = "they did not keep contracts, or paid for contracts more than they gained by them"

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, BilateralOutcome):
            raise InvariantError("this run is of another market")
        self.contracts, self.labels = result.own.contracts, labels_of(result)
        self.conduct = conduct_of(result, self.contracts)
        self.offers = answers_to(result.own.offers, self.contracts)
        self._own: dict[str, Own] | None = None

    def facts(self) -> dict[str, str]:
        """Add what was not kept and what that cost."""
        paid_nano = sum(one.damages_paid_nano + one.fines_nano for one in self.conduct.values())
        contracted_wh = sum(one.energy_wh for one in self.contracts)
        # Not the sum of what members missed: where both sides did, it is in there twice.
        missing_wh = contracted_wh - self.totals.curtailed_wh - self.totals.traded_wh
        offered_wh = sum(one.offer.energy_wh for one in self.offers)
        return super().facts() | {
            "Offers": f"{counted(len(self.offers), 'offer')} to sell; "
            f"{percent_text(contracted_wh, offered_wh)} of their energy was contracted",
            "Contracts": f"{counted(len(self.contracts), 'contract')} over "
            f"{energy_text(contracted_wh)}; {percent_text(missing_wh, contracted_wh)} of it was "
            "not delivered, for which members paid "
            f"{money_with_code(paid_nano, self.currency)} of damages and fines",
        }

    def details(self, timeline: Timeline) -> list[Section]:
        """Write conduct and penalties, and the contracts."""
        return [
            Section("penalties", "Who kept contracts, and who paid", self._penalties()),
            Section("offers", "Offers, and what came of them", self._published()),
            Section("contracts", "Contracts", self._contracts()),
        ]

    def own_contracts(self, participant: str, digits: int) -> Html:
        """Show a member its contracts, what they came to, and its credit."""
        if self._own is None:  # for the first of many pages
            self._own = own_by_member(self.result, self.contracts)
        return own_section(self.result, self._own.get(participant), participant, digits)

    def words(self) -> dict[str, str]:
        """Explain what penalties are."""
        return super().words() | {
            "Damages": "What a side that did not keep a contract pays the other, which then has as "
            "much as if it had been kept.",
            "Fine": "What it pays on top. Members who kept their contracts of the day share it.",
            "Credit, score": "Credit, 0 to 100 points, says how well a member keeps contracts. It "
            "is one part of the score.",
        }

    def summary(self) -> dict[str, object]:
        """Give each member's conduct, and the scores of each day."""
        last = self.result.scores[-1] if self.result.scores else None
        return {
            "contracts": len(self.contracts),
            "offers": len(self.offers),
            "offered_wh": sum(one.offer.energy_wh for one in self.offers),
            "weights": {} if last is None else last.weights,
            "members": {
                name: asdict(one)
                | {
                    "credit_micro": 0 if last is None else last.credit_micro.get(name, 0),
                    "score_micro": 0 if last is None else last.score_micro.get(name, 0),
                }
                for name, one in self.conduct.items()
            },
        }

    def _penalties(self) -> Html:
        headings = (
            Heading("Member", holds="words"),
            Heading("Contracts"),
            Heading("Contracted", "kWh"),
            Heading("Not kept", "%"),
            Heading("Damages\npaid", self.currency),
            Heading("Damages\nreceived", self.currency),
            Heading("Fines\npaid", self.currency),
            Heading("Shares\nof fines", self.currency),
            Heading("Together", self.currency),
            Heading("Credit", "points"),
            Heading("Score", "points"),
        )
        digits = money_digits(one.penalties_nano for one in self.conduct.values())
        rows = [self._row(name, one, digits) for name, one in self.conduct.items() if one.contracts]
        if not rows:
            return tag("p", "Nobody signed a contract.")
        words = (
            "Not kept is what a member's own meters did not give, or did not take, of what it "
            "contracted. What the grid could not carry does not count."
        )
        return joined(tag("p", words), wide_table("Conduct by member", headings, rows))

    def _row(self, name: str, one: Conduct, digits: int) -> tuple[str, ...]:
        last = self.result.scores[-1] if self.result.scores else None
        points = (last.credit_micro, last.score_micro) if last else ({}, {})
        return (
            member_name(name, self.labels),
            str(one.contracts),
            kwh_text(one.contracted_wh),
            percent_text(one.missing_wh, one.contracted_wh),
            money_text(one.damages_paid_nano, digits),
            money_text(one.damages_received_nano, digits),
            money_text(one.fines_nano, digits),
            money_text(one.fine_shares_nano, digits),
            money_text(one.penalties_nano, digits, signed=True),
            *(fixed(each.get(name, 0), POINT_MICRO, 1) for each in points),
        )

    def _published(self) -> Html:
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
        words = (
            "Sellers publish what they expect to have left, and what they ask for it. Buyers "
            "answer the cheapest first, and both meet halfway between what is asked and bid."
        )
        rows = [self._answer(one) for one in self.offers[:CONTRACTS_SHOWN]]
        rest = rest_note(CONTRACTS_SHOWN, len(self.offers), "the ledger has all")
        return joined(tag("p", words), wide_table("Offers", headings, rows), rest)

    def _answer(self, one: Answered) -> tuple[str, ...]:
        agreed = one.price_micro_per_kwh
        return (
            start_text(one.offer.first_start_s, zone_of(self.result.scenario.time_zone)),
            member_name(one.offer.seller, self.labels),
            str(one.offer.slots),
            kwh_text(one.offer.energy_wh),
            kwh_text(one.energy_wh),
            str(one.contracts),
            price_text(one.offer.price_micro_per_kwh),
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
                start_text(one.first_start_s, zone),
                member_name(one.seller, self.labels),
                member_name(one.buyer, self.labels),
                str(one.slots),
                kwh_text(one.energy_wh),
                price_text(one.price_micro_per_kwh),
            )
            for one in self.contracts[:CONTRACTS_SHOWN]
        )
        rest = rest_note(CONTRACTS_SHOWN, len(self.contracts), "the ledger has all")
        return joined(wide_table("Contracts", headings, rows), rest)
