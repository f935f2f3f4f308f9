"""The opening of a report whose run joins the five papers: their loop, and a section on each."""

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import counted, energy_text, mean_price_text, real_text
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import UG_PER_G, UG_PER_KG
from gridpact.simulation.reports.consensus import list_defaults
from gridpact.simulation.reports.export.carbon_columns import CARBON_STATEMENTS
from gridpact.simulation.reports.export.tables import table_csv
from gridpact.simulation.reports.page.consensus_figures import (
    commits_figure,
    draw_members,
    scores_figure,
)
from gridpact.simulation.reports.page.consensus_section import (
    describe_commits,
    describe_protocols,
    describe_simulation,
    describe_voters,
)
from gridpact.simulation.reports.page.elements import Section, plot
from gridpact.simulation.reports.page.household_section import storage_figure
from gridpact.simulation.reports.page.plots import Figure, level
from gridpact.simulation.reports.page.seats import choose_colours, render_member_stories
from gridpact.simulation.reports.papers import AUTHORS, PAPER_MARKETS, list_steps, sum_batteries_wh
from gridpact.simulation.reports.physics import (
    carbon_totals,
    describe_overload,
    describe_spot_check,
    intensity_text,
    mass_text,
)
from gridpact.simulation.reports.totals import tariffs_text
from gridpact.simulation.reports.winners import describe_gain

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusRun
    from gridpact.simulation.reports.market import MarketReport
    from gridpact.simulation.reports.timeline import Timeline

TITLES = {
    "CESDT23": "Homes plan their batteries",
    "WANG24": "An auction, and elected delegates",
    "SUN23": "Carbon follows the power flow",
    "XIONG23": "Conduct earns a score",
    "AEPS22": "A few delegates commit each round",
}
PROPOSALS = {
    "CESDT23": "Each home plans its own battery and loads, and requests energy from its neighbours "
    "before it turns to the grid.",
    "WANG24": "A double auction in two stages matches bids and offers. The traders with the best "
    "scores become the delegates who keep the ledger, and a leader that fails is banned.",
    "SUN23": "Carbon is traced along the lines, from each plant to each load. Untrusted cloud "
    "providers do that work on masked equations, and a parent chain keeps the ledger's hashes.",
    "XIONG23": "A member's say in the consensus follows its score. The score counts credit for "
    "fulfilled contracts, traded volume, green certificates and unused carbon allowances.",
    "AEPS22": "Microgrids bargain over their trades, and delegates confirm the result with the "
    "protocol SDBFT. They take turns as leader, check its block, and answer only the leader. That "
    "takes fewer messages than the usual PBFT, in which all write to all.",
}
FOLLOWED = "Each line is a member. The next section tells the story of those with a colour."


def render_loop(result: RunResult, run: ConsensusRun, market: MarketReport) -> Html:
    """Render the headline, the picture of the loop, and the limits of the simulation."""
    scenario = result.scenario
    steps = (
        tag(
            "li",
            tag(
                "a",
                tag(
                    "small",
                    f"{number} \N{MIDDLE DOT} {step.source}" if step.source else str(number),
                ),
                tag("strong", step.title),
                tag("b", step.value),
                tag("span", step.rest),
                href=f"#{step.section.lower()}",
            ),
        )
        for number, step in enumerate(list_steps(result, run), 1)
    )
    lead = (
        f"{counted(len(scenario.members), 'member')} trade electricity for "
        f"{counted(scenario.days, 'day')}. How they trade decides who keeps the ledger, and no "
        "order counts until those voters have committed it. "
    )
    limits = describe_simulation(run)
    if result.spot_check:
        limits += " The masked trace is a spot check, on which no bill depends."
    *others, last = (text for name, text in PAPER_MARKETS.items() if name != scenario.mechanism)
    markets = f" A run has one market, so {', '.join(others)} and {last} need the option "
    gain = describe_gain(market.gains_nano(), market.member, market.currency)
    return joined(
        tag("h1", "Five papers, ", tag("b", "one loop")),
        tag("p", lead, " ".join(gain), " ", tag("b", describe_overload(result)), class_="lead"),
        tag("ol", *steps, class_="loop", aria_label="The loop, whose last step leads to the first"),
        tag(
            "p",
            tag("b", "What is simulated. "),
            limits + markets,
            tag("code", "--market"),
            ".",
            class_="note",
        ),
    )


def paper_sections(
    result: RunResult, run: ConsensusRun, market: MarketReport, timeline: Timeline
) -> list[Section]:
    """Return a section for each paper, with its idea, its part in this run and one chart."""
    colours = choose_colours(result, run)
    has_batteries = any(slot.stored_wh for slot in result.slots)
    storage = replace(storage_figure(result, timeline), name="batteries") if has_batteries else None
    trades = next((figure for part in market.sections(timeline) for figure in part.figures), None)
    trading = f"{_describe_market(result, market)} {describe_voters(result, run)}"
    commits = describe_commits(result, run)
    if run.protocol != "sdbft":
        commits = f"SDBFT is off. {commits}"
    parts = {
        "CESDT23": (_describe_batteries(result, market), storage),
        "WANG24": (trading, trades),
        "SUN23": (_describe_carbon(result), _draw_carbon(result, colours)),
        "XIONG23": (_describe_scores(result, run), scores_figure(result, run, colours)),
        "AEPS22": (commits, commits_figure(result, run, colours)),
    }
    notes = {"SUN23": FOLLOWED, "AEPS22": describe_protocols(run)}
    sections = []
    for key, (words, figure) in parts.items():
        manual = tag("code", f"gridpact manual {key.lower()}")
        body = joined(
            tag("p", f"{key}, {AUTHORS[key]} \N{MIDDLE DOT} ", manual, class_="note"),
            tag(
                "div",
                tag("p", tag("b", "The paper. "), PROPOSALS[key]),
                tag("p", tag("b", "In this run. "), words),
                class_="paper",
            ),
            plot(figure, result.scenario.name) if figure else "",
            tag("p", notes[key], class_="note") if figure and key in notes else "",
            render_member_stories(result, run, colours) if key == "XIONG23" else "",
        )
        sections.append(Section(key.lower(), TITLES[key], body, (figure,) if figure else ()))
    return sections


def _describe_batteries(result: RunResult, market: MarketReport) -> str:
    imported = f"The members imported {energy_text(market.totals.grid_import_wh)} from the grid."
    charged_wh, discharged_wh = sum_batteries_wh(result)
    if not charged_wh and not discharged_wh:
        return f"This part is off, because no home used a battery. {imported}"
    owners = counted(
        sum(bool(home.charged_wh + home.discharged_wh) for home in result.homes), "home"
    )
    planners = f"{owners} planned their own" if result.homes else "The market planned the homes'"
    return (
        f"{planners} batteries, which took {energy_text(charged_wh)} and supplied "
        f"{energy_text(discharged_wh)}. {imported}"
    )


def _describe_market(result: RunResult, market: MarketReport) -> str:
    name, totals = result.scenario.mechanism, market.totals
    price = mean_price_text(totals.turnover_nano, totals.traded_wh, market.currency)
    shared = [slot.shared for slot in result.slots if slot.shared]
    agreed_wh = sum(row.contracted_wh for row in shared) if shared else totals.delivered_wh
    words = "" if name == "auction" else f"The auction is off, and the market is {name}. "
    words += f"Members traded {energy_text(agreed_wh)}"
    if agreed_wh < totals.delivered_wh:
        words += f", and shared {energy_text(totals.delivered_wh - agreed_wh)} more after metering"
    if name == "microgrid":  # Its members divide their joint gain, and have no price.
        return f"{words}."
    return f"{words}, at a mean of {price} ({tariffs_text(totals)})."


def _describe_carbon(result: RunResult) -> str:
    sentences = ["No carbon total is known, because tracing is off or missed a slot."]
    if totals := carbon_totals(result):
        mass, intensity = mass_text(totals.load_ug), intensity_text(totals.load_ug, totals.load_wh)
        sentences = [f"The members' consumption caused {mass} of CO2, or {intensity}."]
    if result.allowances:
        sentences.append(
            "Each member has allowances for a daily amount of carbon, and earns points for its "
            "score if it stays below them."
        )
    check, anchoring = result.spot_check, result.anchoring
    sentences.append(
        f"{describe_spot_check(check)}." if check else "No slot was traced under masks."
    )
    if anchoring:
        sentences.append(
            f"The ledger stores its rounds in {counted(anchoring.blocks, 'block')}, whose hashes "
            "the parent chain keeps, so that a later change would show."
        )
    else:
        sentences.append("No block is anchored.")
    return " ".join(sentences)


def _draw_carbon(result: RunResult, colours: Mapping[str, str]) -> Figure | None:
    """Draw each member's traced carbon of each day, against its daily allowances."""
    if result.carbon is None or not result.carbon.statements:
        return None
    mass_ug = Counter(
        {(row.participant_id, row.day): row.statement.load_ug for row in result.carbon.statements}
    )
    days = sorted({day for _, day in mass_ug})
    names = dict.fromkeys(name for name, _ in mass_ug)
    mass_kg = {name: [round(mass_ug[name, day] / UG_PER_KG, 3) for day in days] for name in names}
    data, layout = draw_members(result, days, mass_kg, colours, "kg of CO2 per member and day")
    if (policy := result.scenario.allowances) and policy.per_member_day:
        allowed = level(policy.per_member_day * policy.unit_g * UG_PER_G / UG_PER_KG, "dot")
        layout["shapes"] = [allowed | {"name": "allowances", "showlegend": True}]
    label = "Traced carbon of each member on each day"
    return Figure("member-carbon", label, data, layout, table_csv(result, CARBON_STATEMENTS))


def _describe_scores(result: RunResult, run: ConsensusRun) -> str:
    last = run.next_election
    words = f"This score is off, and the score {run.score} ranks the members."
    if run.score == "xiong23":
        credit, volume, certificates, carbon = (
            real_text(sum(getattr(row, part) for row in last.standings) / len(last.standings), 1)
            for part in ("credit", "volume", "certificates", "carbon")
        )
        words = (
            f"At the end, the average member had {credit} of 100 points for credit, {volume} for "
            f"volume, {certificates} for certificates and {carbon} for carbon."
        )
    if list_defaults(result):
        words += " To default is to deliver or take much less energy than one has contracted."
    if run.elects:
        words += " On the first day nobody has a score, so the seats go by name."
    return words
