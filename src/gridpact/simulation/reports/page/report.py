"""HTML report of a run: one self-contained page that assumes no knowledge of the program."""

from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType

from gridpact.core.files import write_atomically
from gridpact.core.model import RunResult
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import days_text
from gridpact.simulation.reports.baseline import SHARES_NOTHING, collect_baseline_facts
from gridpact.simulation.reports.commands import paper_markets_command
from gridpact.simulation.reports.market import MarketReport, market_report
from gridpact.simulation.reports.page.allowance_section import allowances_section
from gridpact.simulation.reports.page.carbon_section import carbon_section
from gridpact.simulation.reports.page.certificate_section import certificates_section
from gridpact.simulation.reports.page.consensus_section import consensus_sections, voters_section
from gridpact.simulation.reports.page.corrections_section import corrections_section
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import Section, command_list, fact_list, pairs
from gridpact.simulation.reports.page.forecast_section import forecasts_section
from gridpact.simulation.reports.page.grid_section import grid_section
from gridpact.simulation.reports.page.household_section import homes_section
from gridpact.simulation.reports.page.market_figures import energy_figure
from gridpact.simulation.reports.page.score_section import score_sections
from gridpact.simulation.reports.page.sections import (
    bills_section,
    energy_section,
    ledger_section,
    list_winners,
    method_section,
    render_header,
    render_opening,
)
from gridpact.simulation.reports.page.story import paper_sections, render_loop
from gridpact.simulation.reports.papers import get_joint_loop
from gridpact.simulation.reports.timeline import Timeline, timeline_of

NO_PAGES: Mapping[str, str] = MappingProxyType({})


def write_report(result: RunResult, path: Path, pages: Mapping[str, str] = NO_PAGES) -> None:
    """Write the HTML report of a run.

    Members that have a URL in `pages` are shown as links.

    Raises:
        StoreError: the write failed; the previous content of `path` is intact.
    """
    write_atomically(path, report_page(result, pages).encode(errors="replace"))


def report_page(result: RunResult, pages: Mapping[str, str] = NO_PAGES) -> str:
    """Return the page as text."""
    market, timeline = market_report(result), timeline_of(result)
    bills = bills_section(result, market, pages)
    flows = energy_figure(result, timeline, market.consumption, market.generation)
    energy = energy_section(result, market, flows)
    results = [*market.sections(timeline), *_compare_runs(result), bills]
    folded = [
        *market.details(timeline),
        *score_sections(result),
        *_background(result, market, timeline),
    ]
    gains = joined(
        tag("p", market.headline(), class_="lead brought") if market.gains_nano() else Html(),
        fact_list(market.amounts()),
        list_winners(result, market, pages),
    )
    if run := get_joint_loop(result):
        shown = paper_sections(result, run, market, timeline)
        drawn = {figure.name for section in shown for figure in section.figures}
        results = [part for part in results if drawn.isdisjoint(f.name for f in part.figures)]
        folded = [_summarize_gains(result, market, gains), energy, *results, *folded]
        header = render_header(result, render_loop(result, run, market), ())
        main = [section.html for section in shown]
    else:
        shown = [energy, *results, *consensus_sections(result)]
        header = render_header(result, render_opening(result, market), [*shown, *folded])
        main = [energy.html, gains, *(section.html for section in shown[1:])]
    body = joined(header, tag("main", *main, *(section.folded for section in folded)))
    figures = [figure for section in (*shown, *folded) for figure in section.figures]
    return document(f"{result.scenario.name}, {days_text(result)}", body, figures)


def _summarize_gains(result: RunResult, market: MarketReport, gains: Html) -> Section:
    """Return the gains as a section, for a page that opens with the papers instead."""
    words = " ".join(filter(None, (market.off_bill_text(), SHARES_NOTHING, market.lead())))
    command = paper_markets_command(result)
    commands = command_list([(command.purpose, command.line)]) if command else Html()
    return Section(
        "gains", "Gains", joined(tag("p", market.winners(), " ", words), gains, commands)
    )


def _compare_runs(result: RunResult) -> list[Section]:
    facts = collect_baseline_facts(result)
    return [Section("baseline", "With and without the market", pairs(facts))] if facts else []


def _background(result: RunResult, market: MarketReport, timeline: Timeline) -> list[Section]:
    """Return the background sections that apply to this run."""
    sections = (
        voters_section(result),
        grid_section(result, timeline),
        homes_section(result, timeline),
        carbon_section(result, timeline),
        certificates_section(result),
        allowances_section(result),
        forecasts_section(result),
        corrections_section(result),
        ledger_section(result, market),
        method_section(result, market),
    )
    return [section for section in sections if section is not None]
