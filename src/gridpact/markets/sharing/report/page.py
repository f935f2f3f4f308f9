"""Report of an energy-sharing community."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.model import LineKind, RunResult
from gridpact.core.text.amounts import (
    count_text,
    counted,
    kwh_text,
    mean_price_text,
    money_digits,
    money_text,
    money_with_code,
    percent_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import duration_text
from gridpact.markets.sharing.outcome import SharingOutcome
from gridpact.markets.sharing.report.figure import pairs_figure
from gridpact.markets.sharing.rules import MIDDLE, SharingKey
from gridpact.markets.sharing.settings import agreement_of
from gridpact.simulation.reports.baseline import WITHOUT_MARKET, describe_baseline
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    plot,
    wide_table,
)
from gridpact.simulation.reports.page.market_figures import price_figure
from gridpact.simulation.reports.totals import Account, accounts_of, all_accounts, range_text
from gridpact.simulation.reports.winners import sides_of

if TYPE_CHECKING:
    from gridpact.simulation.reports.timeline import Timeline


_SPLIT = {
    SharingKey.DYNAMIC: "in proportion to each member's consumption",
    SharingKey.STATIC: "by fixed shares",
    SharingKey.STATIC_THEN_DYNAMIC: (
        "by fixed shares, and the remainder in proportion to unmet consumption"
    ),
    SharingKey.PRIORITY: "by priority group, and in proportion to consumption within each group",
    SharingKey.PAIRS: "by fixed shares of each plant",
}


class SharingReport(MarketReport):
    """Report with the energy shared between members, and each member's gain."""

    rules = "members' feed-in is allocated to their consumption by a sharing key"
    fee_payer = "the buyer pays it"
    charged = frozenset({LineKind.PURCHASE})

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, SharingOutcome):
            raise InvariantError("this run used a different market")
        self.outcome = result.own
        self.everybody, self.labels = all_accounts(result), labels_of(result)
        self.accounts = {account.participant_id: account for account in accounts_of(result)}

    def headline(self) -> Html:
        """State the shared energy and the total gain."""
        shared_wh = self.everybody.bought_wh
        if not shared_wh:
            return joined("Members shared ", tag("b", "nothing"), ".")
        energy = tag("b", f"{kwh_text(shared_wh)}{NO_BREAK}kWh")
        gain_nano = self.everybody.difference_nano
        amount = tag("b", money_with_code(abs(gain_nano), self.currency))
        verb = "cost" if gain_nano < 0 else "saved"
        return joined("Members shared ", energy, f", which {verb} them ", amount, ".")

    def lead(self) -> str:
        """Describe the baseline of the gain, and the allocation key."""
        return (
            f"{describe_baseline(self.result)} "
            f"{counted(len(self.result.scenario.members), 'member')}, "
            f"{counted(len(self.result.slots), 'slot')} of "
            f"{duration_text(self.result.scenario.slot_length_s)}. The feed-in is split "
            f"{_SPLIT[agreement_of(self.result.scenario).key]}."
        )

    @property
    def why_worse(self) -> str:
        """Explanation of how a bill can be worse than without sharing."""
        if self.result.scenario.own_tariffs:
            return "their own supplier had a better price than the shared energy"
        return "late corrections were settled at different prices"

    @property
    def price_rule(self) -> str:
        """Description of how the price of shared energy is set."""
        feed_in = range_text(self.totals.feed_in_micro_per_kwh)
        retail = range_text(self.totals.retail_micro_per_kwh)
        if agreement_of(self.result.scenario).price_micro_per_kwh != MIDDLE:
            return (
                f"as the community agreed; the feed-in tariff is {feed_in} and the retail tariff "
                f"{retail}"
            )
        _, highest = fees = self.totals.network_fee_micro_per_kwh
        less = f" less {range_text(fees)} network fee" if highest else ""
        return (
            f"the midpoint of the feed-in tariff, {feed_in}, and the retail tariff, {retail}{less}"
        )

    def amounts(self) -> Sequence[tuple[str, str, str]]:
        """Return the key figures: shares of consumption and feed-in, gain and mean price."""
        all_, totals = self.everybody, self.totals
        worse = len(sides_of(self.gains_nano().values()).lost)
        fees = money_with_code(-all_.fees_nano, self.currency)
        losers = count_text(worse) if worse else "nobody"
        return (
            (
                "Supplied by members",
                percent_text(all_.bought_wh, all_.bought_wh + all_.grid_import_wh),
                f"{kwh_text(all_.bought_wh)} kWh of the metered consumption",
            ),
            (
                "Shared with members",
                percent_text(all_.sold_wh, all_.sold_wh + all_.grid_export_wh),
                "of the metered feed-in",
            ),
            (
                "All members together",
                money_with_code(all_.difference_nano, self.currency, signed=True),
                f"after {fees} of network fees; {losers} worse off",
            ),
            (
                "Mean price",
                mean_price_text(totals.turnover_nano, totals.traded_wh, self.currency),
                self.price_rule,
            ),
        )

    def facts(self) -> dict[str, str]:
        """Report the shared energy in place of the traded energy."""
        all_ = self.everybody
        share = percent_text(all_.bought_wh, all_.bought_wh + all_.grid_import_wh)
        slots = counted(self.outcome.slots, "slot")
        text = (
            f"{kwh_text(all_.bought_wh)} kWh shared in {slots}, {share} of the metered consumption"
        )
        totals = self.totals
        price = mean_price_text(totals.turnover_nano, totals.traded_wh, self.currency)
        return super().facts() | {"Traded": text, "Mean price": f"{price}; {self.price_rule}"}

    def sections(self, timeline: Timeline) -> list[Section]:
        """Return the section on prices over time."""
        caption = (
            "Shared energy costs more than the feed-in tariff pays, and with the network fee less "
            f"than the retail tariff. {timeline.note}"
        )
        figure = price_figure(self.result, timeline)
        return [
            build_plot_section(
                "prices", "Prices and volumes", caption, figure, self.result.scenario.name
            )
        ]

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the sections on totals by member and by pair."""
        return [Section("shared", "Shared energy by member", self._sums()), self._pairs()]

    def words(self) -> dict[str, str]:
        """Return the glossary entries on the baseline and on shared energy."""
        return {
            "Without the market": WITHOUT_MARKET,
            "Shared": (
                "Energy that members fed in and consumed in the same slot, as allocated by the "
                "sharing key. A household that did both may be allocated some of its own energy. "
                "The rest is exchanged with the grid."
            ),
        }

    def summary(self) -> dict[str, object]:
        """Return each member's shared energy and gain."""
        return {
            "shared_slots": self.outcome.slots,
            "members": {
                name: {
                    "received_wh": account.bought_wh,
                    "given_wh": account.sold_wh,
                    "gain_nano": account.difference_nano,
                }
                for name, account in self.accounts.items()
            },
        }

    def _sums(self) -> Html:
        headings = (
            Heading("Member", holds="words"),
            Heading("Consumed", "kWh"),
            Heading("From members", "kWh"),
            Heading("", "%"),
            Heading("Fed in", "kWh"),
            Heading("To members", "kWh"),
            Heading("", "%"),
            Heading("Gain", self.currency),
        )
        accounts = [*self.accounts.values(), self.everybody]
        digits = money_digits(account.difference_nano for account in accounts)
        rows = [self._row(account, digits) for account in accounts]
        caption = describe_baseline(self.result)
        return joined(tag("p", caption), wide_table("Shared energy by member", headings, rows))

    def _row(self, account: Account, digits: int) -> tuple[str, ...]:
        taken_wh = account.bought_wh + account.grid_import_wh
        fed_in_wh = account.sold_wh + account.grid_export_wh
        return (
            member_name(account.participant_id, self.labels) or "All",
            kwh_text(taken_wh),
            kwh_text(account.bought_wh),
            percent_text(account.bought_wh, taken_wh),
            kwh_text(fed_in_wh),
            kwh_text(account.sold_wh),
            percent_text(account.sold_wh, fed_in_wh),
            money_text(account.difference_nano, digits, signed=True),
        )

    def _pairs(self) -> Section:
        name, title = "pairs", "Shared energy by pair of members"
        if not self.outcome.given_wh.any():
            return Section(name, title, tag("p", "No energy was shared."))
        names = [member.participant_id for member in self.result.scenario.members]
        figure = pairs_figure(names, self.outcome.given_wh)
        caption = (
            "A member who receives a share of the total feed-in receives that share from each "
            "plant, unless shares are set per plant."
        )
        shown = plot(figure, self.result.scenario.name)
        return Section(name, title, joined(tag("p", caption), shown), (figure,))
