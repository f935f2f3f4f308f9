"""Market-specific part of a report, which each market design can extend in its own folder.

The base class fits every market in which members buy and sell energy slot by slot.
"""

from functools import cached_property
from typing import TYPE_CHECKING

from gridpact.core.model import FeePayer, LineKind, RunResult, Scenario, Settlement
from gridpact.core.registry import MARKETS, load
from gridpact.core.text.amounts import (
    count_text,
    counted,
    kwh_text,
    mean_price_text,
    money_digits,
    money_fixed,
    money_text,
    money_with_code,
    percent_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, text_of
from gridpact.core.text.times import duration_text, lengths_text
from gridpact.simulation.reports.baseline import (
    WITHOUT_MARKET,
    describe_baseline,
    describe_own_readings,
)
from gridpact.simulation.reports.off_bill import (
    describe_off_bill_money,
    sum_off_bill_costs_nano,
)
from gridpact.simulation.reports.page.elements import Section, build_plot_section
from gridpact.simulation.reports.page.market_figures import price_figure
from gridpact.simulation.reports.totals import (
    Account,
    accounts_of,
    all_accounts,
    as_shown,
    differs_from_meters,
    has_export_registers,
    range_text,
    tariffs_text,
    totals_of,
)
from gridpact.simulation.reports.winners import change_of, headline, sides_of, winners_headline

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.simulation.reports.timeline import Timeline


QUARTER_S = 900
"""Slot length up to which few households both import and export much energy in one slot."""

_FEE_PAYERS = {
    FeePayer.BUYER: "the buyer pays it",
    FeePayer.SELLER: "the seller pays it",
    FeePayer.SHARED: "buyer and seller pay half each",
}
_CHARGED = {
    FeePayer.BUYER: frozenset({LineKind.PURCHASE}),
    FeePayer.SELLER: frozenset({LineKind.SALE}),
    FeePayer.SHARED: frozenset({LineKind.PURCHASE, LineKind.SALE}),
}


def market_report(result: RunResult) -> MarketReport:
    """Return the `MarketReport` of a run's market design."""
    report: MarketReport = load(MARKETS[result.scenario.mechanism].report)(result)
    return report


class MarketReport:
    """Default report of a market: sellers, buyers and prices."""

    placed = "order"
    """Noun for the transaction by which members take part."""
    consumption, generation = "consumption", "PV"
    """Labels for members' consumption and generation."""
    member = "member"
    """Noun for a participant."""
    bought, sold = "From members", "To members"
    """Labels on bills for energy traded between members."""
    lost = "Lost deposits"
    """Label on bills for `lost_deposits_nano`."""
    fees = "Network fees"
    """Label on bills for `fees_nano`."""
    corrected = "later readings replaced the ones that had been billed"
    """Explanation of why credit notes were issued."""
    gains_omit_premiums = False
    """Whether `gains_nano` leaves out the certificate premiums that are on the bills."""

    def __init__(self, result: RunResult) -> None:
        self.result, self.totals = result, totals_of(result)
        self.currency = result.scenario.currency
        if result.scenario.has_fuels:
            self.generation = "generation"
        if has_export_registers(result.scenario.members):
            self.consumption, self.generation = "energy taken", "energy fed in"
            if differs_from_meters(result):
                self.consumption, self.generation = "demand", "supply"

    @property
    def why_worse(self) -> str:
        """Explanation of how a bill can be worse than without the market."""
        if self.result.scenario.settlement is Settlement.METERED:
            return "readings arrived after the day was settled, or a deposit was lost"
        return (
            "they traded on forecasts that their meters did not confirm and settled the rest with "
            "the grid"
        )

    def explain_losses(self, accounts: Sequence[Account]) -> str:
        """Return the possible causes of these members' losses, as a clause."""
        causes = []
        if any(account.spilled_wh > account.spilled_without_market_wh for account in accounts):
            causes.append("their generation was switched off")
        changed = [a for a in accounts if a.participant_id in self.result.changed_members]
        with_devices = {home.participant_id for home in self.result.homes}
        if any(account.participant_id in with_devices for account in changed):
            causes.append("their batteries or loads ran differently than without the market")
        if any(account.location_fees_nano for account in accounts):
            causes.append("fees by distance and grid level exceeded their savings")
        savings_nano = (a.total_nano - a.location_fees_nano - a.at_tariffs_nano for a in accounts)
        if not causes or any(change_of(nano) < 0 for nano in savings_nano):
            causes.append(self.why_worse)
        return ", or ".join(causes)

    @property
    def fee_payer(self) -> str:
        """Phrase that says which side pays the network fee on traded energy."""
        return _FEE_PAYERS[self.result.scenario.fee_payer]

    @property
    def charged(self) -> frozenset[LineKind]:
        """Kinds of bill lines whose energy incurs the network fee."""
        return _CHARGED[self.result.scenario.fee_payer]

    @property
    def rules(self) -> str:
        """One-line description of the clearing rule."""
        return self.describe_rules(self.result.scenario)

    @classmethod
    def describe_rules(cls, scenario: Scenario) -> str:
        """Describe the market's clearing rule in one line, from the scenario alone."""
        return MARKETS[scenario.mechanism].summary

    def gains_nano(self) -> dict[str, int]:
        """Return each member's gain from the market, by id; losses are negative."""
        return {
            account.participant_id: account.difference_nano for account in accounts_of(self.result)
        }

    def winners(self) -> Html:
        """Return a headline on members' gains and losses; empty if there are no bills."""
        gains_nano = self.gains_nano()
        if not gains_nano:
            return Html()
        fed_in_wh = self.totals.traded_wh + self.totals.grid_export_wh
        why = "" if fed_in_wh else "nobody fed energy in"
        winners = winners_headline(gains_nano, self.member, self.currency, why)
        left_out = describe_off_bill_money(self.result, with_premiums=self.gains_omit_premiums)
        return joined(winners, " ", left_out) if left_out else winners

    def off_bill_text(self) -> str:
        """Restate gains and losses with the money that is on no bill; empty if unchanged."""
        if not describe_off_bill_money(self.result, with_premiums=self.gains_omit_premiums):
            return ""
        costs_nano = sum_off_bill_costs_nano(self.result, with_premiums=self.gains_omit_premiums)
        net_nano = {name: nano - costs_nano[name] for name, nano in self.gains_nano().items()}
        winners = text_of(winners_headline(net_nano, self.member, self.currency))
        if winners == text_of(winners_headline(self.gains_nano(), self.member, self.currency)):
            return ""
        return (
            "Including these amounts, and compared with the same members without a market, "
            f"allowances or certificates: {winners[0].lower()}{winners[1:]}"
        )

    def bills_text(self) -> str:
        """Describe how many bills are better and worse than without the market, and why."""
        gains_nano = self.gains_nano().values()
        gained, lost, _ = sides_of(gains_nano)
        words = (
            f"{count_text(len(gained))} of {counted(len(gains_nano), self.member)} pay less, or "
            "receive more, than without the market"
        )
        if gained:
            words += f", up to {money_with_code(max(gained), self.currency)}"
        if not lost:
            return f"{words}."
        losers = [a for a in accounts_of(self.result) if change_of(a.difference_nano) < 0]
        return (
            f"{words}; {count_text(len(lost))} lost, up to "
            f"{money_with_code(-min(lost), self.currency)}, because {self.explain_losses(losers)}."
        )

    def comparison(self, account: Account, digits: int) -> str:
        """Compare a member's bill with its bill in the run without a market."""
        shown = as_shown(account, digits)
        verb = "cost" if shown.baseline_nano < 0 else "earned"

        def money(nano: int) -> str:
            return f"{money_fixed(abs(nano), digits)}{NO_BREAK}{self.currency}"

        without = money(shown.baseline_nano)
        is_changed = account.participant_id in self.result.changed_members
        energy = "your energy" if is_changed else "the same meter readings"
        words = f"Without the market {energy} would have {verb} you {without}. "
        change, amount = change_of(account.difference_nano), money(shown.difference_nano)
        if not change:
            less = (
                f"less than 0.01{NO_BREAK}{self.currency}" if shown.difference_nano else "nothing"
            )
            words += f"The market changed {less} for you."
        elif change > 0:
            words += f"The market left you {amount} better off."
        else:
            words += (
                f"The market left you {amount} worse off. Members can lose because "
                f"{self.explain_losses([account])}."
            )
        readings = describe_own_readings(self.result, account, money(account.at_tariffs_nano))
        return f"{words} {readings}".rstrip()

    @cached_property
    def _members_with_registers(self) -> frozenset[str]:
        """Ids of the members whose import and export within a slot are not netted."""
        return frozenset(m.participant_id for m in self.result.scenario.members if m.registers)

    def own_energy(self, account: Account) -> str:
        """Explain why a member that imported and exported may have bought its own energy."""
        metered = self.result.scenario.settlement is Settlement.METERED
        is_two_way = account.participant_id in self._members_with_registers
        if not (metered and is_two_way and account.bought_wh and account.sold_wh):
            return ""
        length_s = self.result.scenario.slot_length_s
        part = "a small part" if length_s <= QUARTER_S else "a part"
        return (
            f"Your consumption and your feed-in within the same {duration_text(length_s)} are "
            f"counted separately, so {part} of the energy that you bought from members can be "
            "your own."
        )

    def own_contracts(self, participant: str, digits: int) -> Html:
        """Render a member's bilateral contracts; empty in markets that match trades centrally."""
        return Html()

    def headline(self) -> Html:
        """Summarize the market's benefit in one sentence."""
        return headline(self.result, self.totals, self.consumption)

    def lead(self) -> str:
        """Name the baseline of the gains, and count the run's members, slots, orders and trades."""
        result, totals = self.result, self.totals
        return (
            f"{describe_baseline(result)} "
            f"{counted(len(result.scenario.members), 'member')}, "
            f"{counted(len(result.slots), 'slot')} {lengths_text(result)}, "
            f"{counted(totals.orders, 'order')}, {counted(totals.trades, 'trade')}."
        )

    def amounts(self) -> Sequence[tuple[str, str, str]]:
        """Return four key amounts, each as (name, value, comparison)."""
        gains, totals, currency = self.result.gains, self.totals, self.currency
        everybody = all_accounts(self.result)
        fees = money_with_code(-everybody.fees_nano, currency)
        better = "better off, after" if everybody.difference_nano > 0 else "worse off, with"
        costs = f"{fees} of {self.fees.lower()}"
        if everybody.location_fees_nano:
            by_location = money_with_code(-everybody.location_fees_nano, currency)
            costs += f" and {by_location} of fees by distance and grid level"
        if change_of(everybody.final_energy_nano):
            final = money_with_code(everybody.final_energy_nano, currency, signed=True)
            costs += f" and {final} for the energy left in devices"
        together = f"{better} {costs}" if everybody.difference_nano else "no difference"
        return (
            (
                "Sellers received",
                money_with_code(gains.seller_income_nano, currency),
                f"{money_with_code(gains.seller_baseline_nano, currency)} without the market",
            ),
            (
                "Buyers paid",
                money_with_code(gains.buyer_cost_nano, currency),
                f"{money_with_code(gains.buyer_baseline_nano, currency)} without the market",
            ),
            (
                "All members together",
                money_with_code(everybody.difference_nano, currency, signed=True),
                together,
            ),
            (
                "Mean trade price",
                mean_price_text(totals.turnover_nano, totals.traded_wh, currency),
                tariffs_text(totals),
            ),
        )

    def table(self) -> list[tuple[str, ...]]:
        """Return the summary table for the terminal and `report.md`: headings, then rows."""
        gains = self.result.gains
        rows = (
            ("Sellers received", gains.seller_income_nano, gains.seller_baseline_nano),
            ("Buyers paid", gains.buyer_cost_nano, gains.buyer_baseline_nano),
        )
        digits = money_digits(nano for _, *amounts in rows for nano in amounts)
        baseline = "without the market" if self.result.changed_members else "feed-in, retail only"
        return [
            (self.currency, "with the market", baseline, "difference", "share"),
            *(
                (
                    name,
                    money_text(with_market, digits),
                    money_text(without, digits),
                    money_text(with_market - without, digits, signed=True),
                    percent_text(with_market - without, without, signed=True),
                )
                for name, with_market, without in rows
            ),
        ]

    def facts(self) -> dict[str, str]:
        """Return traded volume and prices by label, for the terminal and `report.md`."""
        totals = self.totals
        price = mean_price_text(totals.turnover_nano, totals.traded_wh, self.currency)
        trades = counted(totals.trades, "trade")
        share = f"{percent_text(totals.delivered_wh, totals.load_wh)} of {self.consumption}"
        traded = f"{kwh_text(totals.delivered_wh)} kWh in {trades}, {share}"
        if totals.delivered_wh < totals.traded_wh:
            traded += f"; {kwh_text(totals.traded_wh)} kWh before curtailment"
        shared = [slot.shared for slot in self.result.slots if slot.shared is not None]
        agreed_wh = sum(sharing.contracted_wh for sharing in shared)
        if shared and agreed_wh < totals.traded_wh:
            parts = f"{kwh_text(agreed_wh)} kWh in {trades}, the rest shared after metering"
            traded = f"{kwh_text(totals.traded_wh)} kWh, {share}: {parts}"
        facts = {"Traded": traded, "Mean price": f"{price}; {tariffs_text(totals)}"}
        _, highest = fees = totals.network_fee_micro_per_kwh
        if highest:
            facts["Network fee"] = f"{range_text(fees)} {self.currency}/kWh; {self.fee_payer}"
        return facts

    def sections(self, timeline: Timeline) -> list[Section]:
        """Return the market's sections that follow the bills, prices first."""
        return [self.prices(timeline)]

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the market's sections that are collapsed by default."""
        return []

    def prices(self, timeline: Timeline) -> Section:
        """Draw prices between the tariffs, and volumes, over time."""
        totals = self.totals
        words = "Nothing was traded, so there is no trade price."
        if totals.trading_slots:
            words = (
                f"Members traded in {count_text(totals.trading_slots)} of "
                f"{counted(len(self.result.slots), 'slot')}. A trade is better for both sides than "
                f"the grid as long as its price lies above the feed-in tariff{self._room()}."
            )
        if timeline.note:
            words += f" {timeline.note}"
        figure = price_figure(self.result, timeline)
        return build_plot_section(
            "prices", "Prices and volumes", words, figure, self.result.scenario.name
        )

    def _room(self) -> str:
        """Describe the upper end of the price band and which side pays the network fee."""
        _, highest = self.totals.network_fee_micro_per_kwh
        if not highest:
            return " and below the retail tariff"
        fee = f"the network fee of {range_text(self.totals.network_fee_micro_per_kwh)}"
        fee = f"{fee} {self.currency}/kWh"
        match self.result.scenario.fee_payer:
            case FeePayer.SELLER:
                return f" plus {fee}, which the seller pays, and below the retail tariff"
            case FeePayer.SHARED:
                return f" and below the retail tariff, each with a margin of half {fee}"
            case _:
                return f" and below the retail tariff minus {fee}, which the buyer pays"

    def words(self) -> dict[str, str]:
        """Return glossary entries for the terms in this market's sections."""
        return {
            "Seller, buyer": "A member counts as a seller in the slots in which it fed energy in, "
            "and as a buyer in all others.",
            "Without the market": WITHOUT_MARKET,
            "Traded": "Energy that members received from other members. The rest is settled with "
            "the grid.",
        }

    def summary(self) -> dict[str, object]:
        """Return market-specific keys for `run.json`."""
        return {}
