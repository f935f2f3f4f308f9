"""Main sections of the HTML report, each of which opens with a summary sentence."""

from collections.abc import Mapping, Sequence

from gridpact.core.model import AccountMode, RunResult
from gridpact.core.registry import MARKETS
from gridpact.core.text.amounts import (
    count_text,
    energy_text,
    fixed,
    kwh_text,
    money_exact,
    seconds_text,
)
from gridpact.core.text.markup import Html, joined, tag, text_of
from gridpact.core.text.times import days_text, lengths_text
from gridpact.core.version import __version__
from gridpact.simulation.reports.baseline import SHARES_NOTHING
from gridpact.simulation.reports.commands import NO_LEDGER, checking_commands, sharing_command
from gridpact.simulation.reports.consensus import list_defaults
from gridpact.simulation.reports.market import MarketReport
from gridpact.simulation.reports.names import labels_of
from gridpact.simulation.reports.page.bill_table import bills_table
from gridpact.simulation.reports.page.elements import (
    Section,
    build_plot_section,
    command_list,
    pairs,
    small_table,
)
from gridpact.simulation.reports.page.plots import Figure
from gridpact.simulation.reports.papers import AUTHORS
from gridpact.simulation.reports.physics import describe_overload
from gridpact.simulation.reports.totals import (
    Totals,
    bill_digits,
    differs_from_meters,
    has_export_registers,
    verdict_text,
)
from gridpact.simulation.reports.winners import describe_net_gain, sides_of, winners_lists

SHOWN_S = 0.0005
"""Shortest timing that is shown; a shorter one would round to 0 ms."""


def render_header(result: RunResult, opening: Html, parts: Sequence[Section]) -> Html:
    """Render the page header, with links to the sections."""
    links = (tag("a", part.title, href=f"#{part.name}") for part in parts)
    return tag(
        "header",
        tag(
            "div",
            tag("strong", "gridpact"),
            tag("span", f"{result.scenario.name} \N{MIDDLE DOT} {days_text(result)}"),
            class_="masthead",
        ),
        opening,
        tag("nav", *links, aria_label="Parts of this page") if parts else Html(),
    )


def render_opening(result: RunResult, market: MarketReport) -> Html:
    """Render the gain in money, its baseline, and who gains and loses."""
    return joined(
        _render_gain(result, market) if market.gains_nano() else tag("h1", market.headline()),
        tag("p", _name_market(result), class_="lead"),
        tag("p", market.lead(), class_="lead"),
    )


def _render_gain(result: RunResult, market: MarketReport) -> Html:
    """State the gain and its baseline, and give the command for the comparison with sharing."""
    gains_nano = market.gains_nano()
    sides = sides_of(gains_nano.values())
    heading = market.winners()
    sentences = [market.off_bill_text(), SHARES_NOTHING]
    if sides.gained and sides.lost:
        # The winners' amount alone would overstate the gain.
        sentences.insert(0, text_of(heading))
        heading = describe_net_gain(gains_nano, market.member, market.currency)
    if overload := describe_overload(result):
        # An overloaded grid comes first, because the gains take no account of it.
        sentences.insert(0, text_of(heading))
        heading = joined(overload)
    command = sharing_command(result)
    return tag(
        "div",
        tag("h1", heading),
        tag("p", " ".join(filter(None, sentences))),
        command_list([(command.purpose, command.line)]) if command else Html(),
        class_="gain",
    )


def _name_market(result: RunResult) -> Html:
    """Name the market design, its rule, and the paper or other source on which it is based."""
    name = result.scenario.mechanism
    listing = MARKETS[name]
    text = f". {listing.summary}."
    if listing.source.startswith("["):  # A user's own market cites nothing.
        key = listing.source[1:].partition("]")[0]
        source = f"{AUTHORS[key]} {listing.source}" if key in AUTHORS else listing.source
        topic = key.lower() if key in AUTHORS else "sources"
        text += f" It is based on {source}; see "
        return joined(
            "Market: ", tag("strong", name), text, tag("code", f"gridpact manual {topic}"), "."
        )
    return joined("Market: ", tag("strong", name), text)


def list_winners(result: RunResult, market: MarketReport, pages: Mapping[str, str]) -> Html:
    """Render the members who gained most and least; empty if there are no gains."""
    if gains_nano := market.gains_nano():
        return winners_lists(gains_nano, pages, labels_of(result), bill_digits(result))
    return Html()


def energy_section(result: RunResult, market: MarketReport, figure: Figure) -> Section:
    """Show consumption, generation and exchange with the grid over time."""
    totals = market.totals
    words = f"Members consumed {kwh_text(totals.load_wh)} kWh"
    if has_export_registers(result.scenario.members):
        words = (
            f"Members drew {kwh_text(totals.load_wh)} kWh at their connections and fed in "
            f"{kwh_text(totals.pv_wh)} kWh"
        )
        if differs_from_meters(result):
            words = (
                f"Members had a demand of {kwh_text(totals.load_wh)} kWh and a supply of "
                f"{kwh_text(totals.pv_wh)} kWh: their recorded import and export with any "
                "other loads and plants, before batteries and curtailment"
            )
    elif totals.pv_wh:
        words += f"; their {market.generation} produced {kwh_text(totals.pv_wh)} kWh"
    words += ". "
    words += _exchange(totals)
    if totals.stored_wh:
        more, less = ("absorbed", "released") if totals.stored_wh > 0 else ("released", "absorbed")
        words += f" Batteries {more} {energy_text(abs(totals.stored_wh))} more than they {less}."
    if totals.spilled_wh:
        cause = "line capacity or export limits"
        if list_defaults(result):
            cause = f"sellers that default, {cause}"
        words += (
            f" {energy_text(totals.spilled_wh)} of generation were curtailed because of {cause}."
        )
    return build_plot_section("energy", "Energy", words, figure, result.scenario.name)


def _exchange(totals: Totals) -> str:
    """Describe the import from and export to the grid."""
    taken = f"imported {kwh_text(totals.grid_import_wh)} kWh from the grid"
    fed = f"exported {kwh_text(totals.grid_export_wh)} kWh"
    who = "In addition to their trades, they" if totals.delivered_wh else "They"
    return f"{who} {taken} and {fed}." if totals.grid_export_wh else f"{who} {taken}."


def bills_section(result: RunResult, market: MarketReport, pages: Mapping[str, str]) -> Section:
    """Return the section with the members' bills."""
    table = bills_table(result, market.bills_text(), pages, market.lost, market.fees)
    return Section("bills", "Bills", table)


def ledger_section(result: RunResult, market: MarketReport) -> Section:
    """Return the section with the ledger's statistics and the commands that verify it."""
    ledger, currency = result.ledger, result.scenario.currency
    hashes = {
        "Blocks": count_text(ledger.height),
        "Block hash": tag("code", ledger.record_hash),
        "State root": tag("code", ledger.state_root),
        "Market state root": tag("code", ledger.market_state_root),
    }
    facts = {
        "Transactions": count_text(ledger.transactions),
        **(hashes if ledger.path is not None else {}),
        "Energy residual": f"{count_text(result.energy_residual_wh)} Wh",
        "Money residual": f"{count_text(result.money_residual_nano)} nano-{currency}",
    }
    receipts = sorted(result.receipts.items())
    sizes = sorted(result.sizes.items())
    checks = command_list((command.purpose, command.line) for command in checking_commands(result))
    signed = (
        f"Every {market.placed}, reading and payment is a signed transaction in a chain of "
        "blocks. Anyone with the hash of the last block can verify them without trusting the "
        "operator."
    )
    body = joined(
        tag("p", NO_LEDGER if ledger.path is None else signed),
        pairs(facts),
        Html() if ledger.path is None else joined(tag("h3", "How to verify the ledger"), checks),
        tag(
            "div",
            small_table(
                "Transactions by result",
                ((verdict_text(name), count_text(count)) for name, count in receipts),
            ),
            small_table(
                f"System accounts, {currency}",
                ((name, money_exact(nano)) for name, nano in sorted(result.system_nano.items())),
            ),
            small_table("Size, MB", ((name, fixed(size, 1_000_000, 2)) for name, size in sizes)),
            class_="columns",
        ),
        _deposits(result),
    )
    return Section("ledger", "Ledger", body)


def _deposits(result: RunResult) -> Html:
    """Explain the bank account's balance, which could be mistaken for a real payment."""
    accounts = [member.account for member in result.scenario.members]
    if not any(account.deposit_micro for account in accounts):
        return Html()
    words = (
        "The negative balance of the account bank offsets the members' initial deposits, which "
        "do not appear on any bill."
    )
    if all(account.mode is AccountMode.POSTPAID for account in accounts):
        words += " All members pay in arrears, so these deposits are only notional."
    return tag("p", words, class_="note")


def method_section(result: RunResult, market: MarketReport) -> Section:
    """Return the section with the scenario, software, sources and glossary."""
    scenario = result.scenario
    facts = {
        "Scenario": f"{scenario.name}, seed {scenario.seed}",
        "Days": f"{days_text(result)}, {scenario.time_zone}",
        "Slots": f"{count_text(len(result.slots))} {lengths_text(result)}",
        "Market": scenario.market_id,
        "Rules": market.rules,
        "Currency": scenario.currency,
        "Network": scenario.network.reference if scenario.network else "none",
        "Engine": result.engine,
        "Sources": joined(*(tag("div", tag("code", source)) for source in result.sources))
        or "none",
        "Software": f"gridpact {__version__}",
        "Time": ", ".join(
            f"{name} {seconds_text(seconds)}"
            for name, seconds in result.timings_s.items()
            if seconds >= SHOWN_S
        ),
    }
    words = market.words() | {
        "Residual": "The error of a balance, which must be zero. The energy residual compares "
        "metered with billed energy, and the money residual is the sum of all accounts.",
        "Amounts": "The ledger stores amounts as whole billionths (nano) of the currency. This "
        "page rounds them; the CSV files are exact.",
    }
    remarks = [tag("li", remark) for remark in result.remarks]
    body = joined(
        pairs(facts),
        tag("h3", "Warnings, data corrections and exclusions") if remarks else Html(),
        tag("ul", *remarks, class_="remarks") if remarks else Html(),
        tag("h3", "Glossary"),
        pairs(words),
    )
    return Section("method", "How it was computed", body)
