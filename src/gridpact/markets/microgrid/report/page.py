"""Report of the microgrid market."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, astuple, fields
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.model import OPERATOR, LineKind, RunResult
from gridpact.core.text.amounts import (
    count_text,
    counted,
    kwh_text,
    money_text,
    money_with_code,
    percent_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import lengths_text, start_text, zone_of
from gridpact.markets.microgrid.outcome import MicrogridOutcome
from gridpact.markets.microgrid.report.figures import (
    DRAWN_MAX,
    PlotData,
    cost_figure,
    penalty_figure,
    position_figure,
    storage_figure,
)
from gridpact.markets.microgrid.report.totals import Sums, select_table_rows, sums_of, together
from gridpact.simulation.reports.baseline import describe_final_energy_column
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    csv_link,
    save_row,
    wide_table,
)
from gridpact.simulation.reports.totals import Account, accounts_of, tariffs_text
from gridpact.simulation.reports.winners import change_of, sides_of

if TYPE_CHECKING:
    from gridpact.simulation.reports.page.plots import Figure
    from gridpact.simulation.reports.timeline import Timeline


class MicrogridReport(MarketReport):
    """Report with trades, savings, undelivered energy and storage contents."""

    placed = "bid"
    generation = "renewables"
    member = "microgrid"
    bought, sold = "Paid for trade", "Received for trade"
    gains_omit_premiums = True

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, MicrogridOutcome):
            raise InvariantError("this run used a different market")
        self.outcome = result.own
        self.names = [member.participant_id for member in result.scenario.members]
        final_nano = {
            entry.participant_id: entry.final_energy_nano for entry in accounts_of(result)
        }
        self.sums = [
            sums_of(self.outcome, number, final_nano.get(name, 0))
            for number, name in enumerate(self.names)
        ]
        self.together = together(self.sums)

    @property
    def _has_papers_rules(self) -> bool:
        """Whether the run is settled as in [AEPS22], instead of as a real community."""
        return self.result.scenario.version == 1

    @property
    def fee_payer(self) -> str:
        """Phrase that says which side pays the network fee on traded energy."""
        return "buyer and seller both pay it" if self._has_papers_rules else "the buyer pays it"

    @property
    def charged(self) -> frozenset[LineKind]:
        """Kinds of bill lines whose energy incurs the network fee."""
        sides = {LineKind.SALE} if self._has_papers_rules else set()
        return frozenset({LineKind.PURCHASE, *sides})

    @property
    def _cleared_count(self) -> int:
        return sum(not slot.refused for slot in self.outcome.slots)

    @property
    def _with_loss(self) -> int:
        """Number of slots with a negative surplus, whose gain falls in later slots."""
        return sum(slot.first_surplus_nano < 0 for slot in self.outcome.slots)

    def gains_nano(self) -> dict[str, int]:
        """Return each microgrid's savings compared with the run without a market."""
        return {name: totals.gain_nano for name, totals in zip(self.names, self.sums, strict=True)}

    def bills_text(self) -> str:
        """Explain why the bills alone do not show the gain from trade."""
        return (
            "A bill covers only metered energy. It omits turbine fuel and the cost of unmet green "
            "demand. The amount without the market is adjusted for both, so that the difference "
            "is the saving from trade."
        )

    def comparison(self, account: Account, digits: int) -> str:
        """Describe a microgrid's savings from trade, which its bill alone does not show."""
        gain_nano = self.gains_nano()[account.participant_id]
        brought = "changed nothing for you"
        if change := change_of(gain_nano):
            verb = "cost" if change < 0 else "saved"
            brought = f"{verb} you {money_with_code(abs(gain_nano), self.currency)}"
        return (
            f"Trade {brought} compared with your own plan without trade. This includes the costs "
            "of your turbine and of unmet green demand, and the energy left in your storage."
        )

    def own_energy(self, account: Account) -> str:
        """Return no note on buying back one's own energy, because trades are agreed in advance."""
        return ""

    def headline(self) -> Html:
        """State the traded energy and the savings."""
        if not self.totals.traded_wh:
            return joined("Microgrids sold each other ", tag("b", "nothing"), ".")
        energy = tag("b", f"{kwh_text(self.totals.traded_wh)}{NO_BREAK}kWh")
        gain_nano = self.together.gain_nano
        amount = tag("b", money_with_code(abs(gain_nano), self.currency))
        verb = "cost" if gain_nano < 0 else "saved"
        return joined("Microgrids sold each other ", energy, f", which {verb} ", amount, ".")

    def lead(self) -> str:
        """Describe the rolling clearing and the baseline of the savings."""
        return (
            f"{counted(len(self.names), 'microgrid')}, {counted(len(self.result.slots), 'slot')} "
            f"{lengths_text(self.result)}. Before each slot, the rest of the day is cleared again "
            "with updated forecasts, and only that slot is executed. Savings are relative to the "
            "same days without trade."
        )

    def amounts(self) -> Sequence[tuple[str, str, str]]:
        """Return the key figures: cost, delivery, compensation and cleared slots."""
        sums = self.together
        sold_wh = sum(slot.state.traded_wh for slot in self.result.slots)
        delivered_wh = sold_wh - sums.missing_wh
        less = "more" if sums.gain_nano < 0 else "less"
        later = f"{count_text(self._with_loss)} with a loss that pays off in later slots"
        return (
            (
                "Total cost",
                money_with_code(sums.cost_nano, self.currency),
                f"{money_with_code(abs(sums.gain_nano), self.currency)} {less} than without trade",
            ),
            (
                "Delivered",
                percent_text(delivered_wh, sold_wh),
                f"{kwh_text(delivered_wh)} of {kwh_text(sold_wh)} kWh agreed",
            ),
            (
                "Compensation",
                money_with_code(sums.penalty_nano, self.currency),
                "paid for undelivered energy",
            ),
            (
                "Slots cleared",
                f"{count_text(self._cleared_count)} of {count_text(len(self.outcome.slots))}",
                later if self._with_loss else "each with a proof",
            ),
        )

    def table(self) -> list[tuple[str, ...]]:
        """Return a row per microgrid; if many, only the largest gains and losses, and the total."""
        chosen = select_table_rows(self.sums)
        rows = [(self.names[i], self.sums[i]) for i in chosen]
        if len(chosen) < len(self.names):
            rows.append((f"all {count_text(len(self.names))}", self.together))
        heading = ("sold kWh", "bought kWh", "missing kWh", "penalty", "transfer", "cost", "gain")
        return [
            (self.currency, *heading),
            *(
                (
                    name,
                    kwh_text(totals.sold_wh),
                    kwh_text(totals.purchased_wh),
                    kwh_text(totals.missing_wh),
                    money_text(totals.penalty_nano),
                    money_text(totals.transfer_nano, signed=True),
                    money_text(totals.cost_nano),
                    money_text(totals.gain_nano, signed=True),
                )
                for name, totals in rows
            ),
        ]

    def facts(self) -> dict[str, str]:
        """Return the volume, tariffs and cleared slots, and note the rows `table` omits."""
        totals, shown = self.totals, len(select_table_rows(self.sums))
        slots = f"{count_text(self._cleared_count)} of {counted(len(self.outcome.slots), 'slot')}"
        losses = f"; {count_text(self._with_loss)} with a loss that pays off in later slots"
        facts = {
            "Traded": f"{kwh_text(totals.traded_wh)} kWh, "
            f"{percent_text(totals.traded_wh, totals.load_wh)} of consumption",
            "Tariffs": tariffs_text(totals),
            "Cleared": f"{slots} cleared with proof{losses if self._with_loss else ''}",
        }
        solved = Counter(slot.solver for slot in self.outcome.slots if slot.solver)
        if solved.keys() - {OPERATOR}:
            facts["Solved by"] = ", ".join(f"{name} ({n})" for name, n in sorted(solved.items()))
        if shown == len(self.names):
            return facts
        lost = len(sides_of(sums.gain_nano for sums in self.sums).lost)
        note = (
            f"{count_text(lost)} of {count_text(len(self.names))} lost money by trading. The "
            f"table shows the largest gains{' and losses' if lost else ''}; report.html and "
            "run.json list all"
        )
        return {"Microgrids": note} | facts

    def sections(self, timeline: Timeline) -> list[Section]:
        """Return the sections on totals, trade and costs."""
        drawing = PlotData(self.result, self.outcome, timeline)
        many = len(self.names) > DRAWN_MAX
        some = f" {timeline.note}" if timeline.note else ""
        some += (
            f" The plot shows the {DRAWN_MAX} largest traders; the CSV has all of them."
            if many
            else ""
        )
        return [
            Section("microgrids", "Microgrids", self._sums_table()),
            self._plot_section(
                "trade",
                "Sales and purchases",
                "Agreed sales are above zero and purchases below. The bargain fixes each "
                "microgrid's net payment for a slot, but not the flows or prices between "
                f"pairs.{some}",
                position_figure(drawing),
            ),
            self._plot_section(
                "costs",
                "Costs",
                "Total cost of all microgrids, with trade and on the same days without it. "
                "Storage shifts gains between slots, so a single slot can cost more with trade.",
                cost_figure(drawing),
            ),
        ]

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the sections on penalties and storage."""
        drawing = PlotData(self.result, self.outcome, timeline)
        return [
            *([self._penalties(drawing)] if self._has_papers_rules else []),
            self._plot_section(
                "storage",
                "Storage",
                "Stacked storage contents after each slot, measured as deliverable energy. Only "
                "green energy is stored.",
                storage_figure(drawing),
            ),
            *self._solvers(),
        ]

    def words(self) -> dict[str, str]:
        """Return the glossary entries on the proof and the baseline."""
        return {
            "Proof": (
                "Every clearing includes dual values that prove it to be nearly optimal. Replicas "
                "verify them in integer arithmetic, without a solver."
            ),
            "Without the market": (
                "The bill of each microgrid's own plan without trade, adjusted by the difference "
                "in turbine fuel, unmet green demand and energy left in storage, which no bill "
                "shows."
            ),
        }

    def summary(self) -> dict[str, object]:
        """Return the clearing counts and each microgrid's totals."""
        slots = list(zip(self.result.slots, self.outcome.slots, strict=True))
        return {
            "cleared": self._cleared_count,
            "refused": {
                str(slot.slot.start_s): result.refused for slot, result in slots if result.refused
            },
            "solved_by": {
                str(slot.slot.start_s): result.solver for slot, result in slots if result.solver
            },
            "passed_over": {
                str(slot.slot.start_s): dict(result.passed_over)
                for slot, result in slots
                if result.passed_over
            },
            "negative_first_surplus": self._with_loss,
            "microgrids": {
                name: asdict(totals) for name, totals in zip(self.names, self.sums, strict=True)
            },
        }

    def _sums_table(self) -> Html:
        headings = (
            Heading("Microgrid", holds="words"),
            Heading("Gain", self.currency),
            Heading("Cost", self.currency),
            Heading("Without trade", self.currency),
            Heading("Sold", "kWh"),
            Heading("Bought", "kWh"),
            Heading("Not delivered", "kWh"),
            Heading("Penalties", self.currency),
            Heading("Transfers", f"{self.currency}, + received"),
        )
        rows = [
            (
                name,
                money_text(totals.gain_nano, signed=True),
                money_text(totals.cost_nano),
                money_text(totals.alone_cost_nano),
                kwh_text(totals.sold_wh),
                kwh_text(totals.purchased_wh),
                kwh_text(totals.missing_wh),
                money_text(totals.penalty_nano),
                money_text(totals.transfer_nano, signed=True),
            )
            for name, totals in (
                *zip(self.names, self.sums, strict=True),
                ("All together", self.together),
            )
        ]
        payment = (
            "Transfers pay for the agreed energy, and penalties compensate buyers for any part "
            "that was not delivered."
            if self._has_papers_rules
            else "They include the shared remainder, and transfers pay for all of it."
        )
        caption = (
            f"Sold and Bought are delivered energy. {payment} Cost includes the "
            "grid, the turbine, fees, unmet green demand, transfers and penalties. Gain is the "
            f"cost without trade minus this cost. {describe_final_energy_column(self.result)}"
        ).rstrip()
        table = wide_table("Totals by microgrid", headings, rows[:-1], rows[-1])
        columns = [field.name for field in fields(Sums)]
        csv = csv_text(
            ["microgrid", *columns],
            [[name, *astuple(totals)] for name, totals in zip(self.names, self.sums, strict=True)],
        )
        link = csv_link(csv, f"{self.result.scenario.name}-microgrids.csv")
        return joined(tag("p", caption), table, save_row(link))

    def _solvers(self) -> list[Section]:
        """Return the section on each slot's solver, unless it was the operator throughout."""
        if all(s.solver in {"", OPERATOR} and not s.passed_over for s in self.outcome.slots):
            return []
        zone = zone_of(self.result.scenario.time_zone)
        rows = [
            (
                start_text(slot.slot.start_s, zone),
                result.solver or "nobody",
                "; ".join(f"{name}: {reason}" for name, reason in result.passed_over),
            )
            for slot, result in zip(self.result.slots, self.outcome.slots, strict=True)
        ]
        headings = [Heading(name, holds="words") for name in ("Slot", "Solved by", "Passed over")]
        caption = (
            "The validator that leads a slot solves it and signs the clearing, and all validators "
            "verify its proof. If it proposes a wrong result or none, the next one takes over."
        )
        table = wide_table("Solver of each slot", headings, rows)
        return [Section("solvers", "Solvers", joined(tag("p", caption), table))]

    def _penalties(self, drawing: PlotData) -> Section:
        missing_wh = self.together.missing_wh
        if not missing_wh:
            note = tag("p", "Everything that was sold was delivered.")
            return Section("penalties", "Penalties", note)
        caption = (
            f"{kwh_text(missing_wh)} kWh were sold but not delivered. For each kWh, the seller "
            "pays the retail price plus the buyer's cost of lacking green energy."
        )
        return self._plot_section("penalties", "Penalties", caption, penalty_figure(drawing))

    def _plot_section(self, name: str, title: str, caption: str, figure: Figure) -> Section:
        return build_plot_section(name, title, caption, figure, self.result.scenario.name)
