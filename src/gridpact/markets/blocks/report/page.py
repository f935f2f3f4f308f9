"""Report of the block auction: accepted blocks, their start times and their prices."""

from dataclasses import asdict
from typing import TYPE_CHECKING

from gridpact.core.errors import InvariantError
from gridpact.core.text.amounts import counted, fixed, kwh_text, money_with_code
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import start_text, zone_of
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.markets.blocks.outcome import BlockOutcome, BlockResult
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import Heading, Section, rest_note, wide_table

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.simulation.reports.timeline import Timeline

BLOCKS_SHOWN = 200


class BlockReport(MarketReport):
    """Market report with the results of the block orders."""

    why_worse = "readings arrived after the day was settled"

    def __init__(self, result: RunResult) -> None:
        super().__init__(result)
        if not isinstance(result.own, BlockOutcome):
            raise InvariantError("this run used a different market")
        self.days = result.own.days
        self.blocks = [block for day in self.days for block in day.blocks]

    def facts(self) -> dict[str, str]:
        """Add the number of accepted blocks and the optimality gap."""
        accepted = [block for block in self.blocks if block.accepted_s is not None]
        text = (
            f"{len(accepted)} of {counted(len(self.blocks), 'block')} accepted, "
            f"{kwh_text(sum(block.energy_wh for block in accepted))} kWh"
        )
        if missed := sum(block.regretted for block in self.blocks):
            text += f"; {missed} rejected although the prices met the limit"
        if gap_nano := sum(day.gap_nano for day in self.days):
            gap_text = money_with_code(gap_nano, self.currency)
            text += f"; the best possible selection would gain at most {gap_text} more"
        return super().facts() | {"Blocks": text}

    def details(self, timeline: Timeline) -> list[Section]:
        """Return the section with each block's result."""
        return [Section("blocks", "Blocks", self._table())]

    def words(self) -> dict[str, str]:
        """Explain blocks and why some are rejected."""
        return super().words() | {
            "Block": (
                "An all-or-nothing order over several slots, for a load that cannot be interrupted."
            ),
            "Rejected although the prices met the limit": (
                "Accepting the block would have moved the prices beyond its own limit or that of "
                "another block."
            ),
        }

    def summary(self) -> dict[str, object]:
        """Return the welfare of each day and the result of each block."""
        return {
            "block_days": [
                {"slot_start_s": day.start_s, "gain_nano": day.gain_nano, "gap_nano": day.gap_nano}
                for day in self.days
            ],
            "blocks": [asdict(block) | {"side": block.side.name.lower()} for block in self.blocks],
        }

    def _table(self) -> Html:
        if not self.blocks:
            return tag("p", "No member placed a block order.")
        headings = (
            Heading("Member", holds="words"),
            Heading("Energy", "kWh"),
            Heading("Could begin", holds="time"),
            Heading("to", holds="time"),
            Heading("Begins", holds="time"),
            Heading("Limit", f"{self.currency}/kWh"),
            Heading("Mean price", f"{self.currency}/kWh"),
        )
        rows = [self._row(block) for block in self.blocks[:BLOCKS_SHOWN]]
        rest = rest_note(BLOCKS_SHOWN, len(self.blocks), "run.json has all of them")
        caption = (
            "Loads that can be deferred but not interrupted. The loads of rejected blocks ran as "
            "their homes had planned them."
        )
        return joined(tag("p", caption), wide_table("Blocks", headings, rows), rest)

    def _row(self, block: BlockResult) -> tuple[str, ...]:
        zone = zone_of(self.result.scenario.time_zone)
        begins, price = "rejected", ""
        if block.accepted_s is not None:
            begins = start_text(block.accepted_s, zone)
            price = fixed(block.paid_nano, block.energy_wh * MICRO_PER_CURRENCY, 4)
        elif block.regretted:
            begins = "rejected, although within its limit"
        return (
            member_name(block.participant_id, labels_of(self.result)),
            kwh_text(block.energy_wh),
            start_text(block.earliest_s, zone),
            start_text(block.latest_s, zone),
            begins,
            fixed(block.price_micro_per_kwh, MICRO_PER_CURRENCY, 4),
            price,
        )
