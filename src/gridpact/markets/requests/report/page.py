"""Report of the request market: the locally served demand, and the costs by group."""

from dataclasses import asdict
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.text.amounts import (
    counted,
    kwh_text,
    money_digits,
    money_text,
    percent_text,
    price_text,
)
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import slot_text, start_text, zone_of
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.markets.requests.outcome import RequestOutcome
from gridpact.simulation.reports.baseline import describe_baseline, describe_final_energy_column
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.page.elements import Heading, Section, rest_note, wide_table
from gridpact.simulation.reports.totals import Account, accounts_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import RunResult, SlotResult
    from gridpact.simulation.reports.timeline import Timeline

GATES_SHOWN = 200


def _import_w(slot: SlotResult) -> int:
    """Return the members' mean import power from the grid."""
    return slot.state.grid_import_wh * SECONDS_PER_HOUR // slot.slot.length_s


class RequestReport(MarketReport):
    """Report with the costs of consumers and generators, and the gates' suggested prices."""

    placed = "request, offer"
    why_worse = "readings arrived after the day was settled"

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, RequestOutcome):
            raise InvariantError("this run used a different market")
        self.gates = result.own.gates
        self.peak = max(result.slots, key=_import_w)
        generators = {
            member.participant_id for member in result.scenario.members if member.pv_column
        }
        accounts = accounts_of(result)
        self.groups = {
            "Consumers": [member for member in accounts if member.participant_id not in generators],
            "With generation": [
                member for member in accounts if member.participant_id in generators
            ],
            "All": accounts,
        }

    def facts(self) -> dict[str, str]:
        """Add the share of requests served locally, and the peak grid import."""
        requested_wh = sum(gate.requested_wh for gate in self.gates)
        accepted_wh = sum(gate.accepted_wh for gate in self.gates)
        suppliers = "Sharing and the grid" if self.result.scenario.version > 1 else "The grid"
        return super().facts() | {
            "Requested": (
                f"{kwh_text(requested_wh)} kWh at {counted(len(self.gates), 'gate')}; neighbours "
                f"agreed to supply {percent_text(accepted_wh, requested_wh)}. {suppliers} supplied "
                "the rest, including trades that the meters did not confirm"
            ),
            "Grid peak": f"{kwh_text(_import_w(self.peak))} kW, "
            f"{slot_text(self.peak.slot, zone_of(self.result.scenario.time_zone))}",
        }

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the sections on costs by group and on gates."""
        return [
            Section("groups", "Consumers and generators", self._costs()),
            Section("gates", "Requests and offers", self._table()),
        ]

    def words(self) -> dict[str, str]:
        """Explain gates and the suggested price."""
        return super().words() | {
            "Gate": "Members request energy until a gate closes, then others offer it until the "
            "next phase. The cheapest offers are accepted first.",
            "Suggested price": (
                "Reference price for offers: the mean of recent trades, optionally adjusted for "
                "scarcity."
            ),
        }

    def summary(self) -> dict[str, object]:
        """Return the grid peak, the gate results and the costs by group."""
        return {
            "grid_peak": {
                "power_w": _import_w(self.peak),
                "slot_start_s": self.peak.slot.start_s,
            },
            "gates": [asdict(gate) for gate in self.gates],
            "groups": {
                name.lower().replace(" ", "_"): {
                    "members": len(accounts),
                    "cost_nano": -sum(account.total_nano for account in accounts),
                    "cost_without_nano": -sum(account.baseline_nano for account in accounts),
                }
                for name, accounts in self.groups.items()
            },
        }

    def _costs(self) -> Html:
        headings = (
            Heading("Members", holds="words"),
            Heading("Number"),
            Heading("Cost without the market", self.currency),
            Heading("Cost with the market", self.currency),
            Heading("", "%"),
        )
        costs_nano = [
            account.total_nano for accounts in self.groups.values() for account in accounts
        ]
        digits = money_digits(costs_nano)
        rows = [self._group(name, accounts, digits) for name, accounts in self.groups.items()]
        caption = (
            f"Net cost of each group (payments minus income). {describe_baseline(self.result)} "
            f"{describe_final_energy_column(self.result)}"
        ).rstrip()
        return joined(tag("p", caption), wide_table("Costs by group", headings, rows))

    def _group(self, name: str, accounts: Sequence[Account], digits: int) -> tuple[str, ...]:
        cost_nano = -sum(account.total_nano for account in accounts)
        without_nano = -sum(account.baseline_nano for account in accounts)
        return (
            name,
            str(len(accounts)),
            money_text(without_nano, digits),
            money_text(cost_nano, digits),
            percent_text(cost_nano, without_nano) if without_nano > 0 else "",
        )

    def _table(self) -> Html:
        if not self.gates:
            return tag("p", "No member requested energy.")
        headings = (
            Heading("Slot", holds="time"),
            Heading("Requests"),
            Heading("Requested", "kWh"),
            Heading("Offers"),
            Heading("Offered", "kWh"),
            Heading("Accepted", "kWh"),
            Heading("Suggested price", f"{self.currency}/kWh"),
        )
        shown = [gate for gate in self.gates if gate.offers] or self.gates
        zone = zone_of(self.result.scenario.time_zone)
        rows = [
            (
                start_text(gate.slot_start_s, zone),
                str(gate.requests),
                kwh_text(gate.requested_wh),
                str(gate.offers),
                kwh_text(gate.offered_wh),
                kwh_text(gate.accepted_wh),
                price_text(gate.suggested_micro_per_kwh),
            )
            for gate in shown[:GATES_SHOWN]
        ]
        rest = rest_note(GATES_SHOWN, len(shown), "run.json has all of them")
        caption = (
            "Gates with at least one offer." if shown[0].offers else "No member offered energy."
        )
        return joined(tag("p", caption), wide_table("Gates", headings, rows), rest)
