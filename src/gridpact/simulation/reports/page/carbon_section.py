"""Carbon section of the HTML report, with traced and market-based figures kept apart."""

from typing import TYPE_CHECKING

from gridpact.core.text.amounts import counted, kwh_text, percent_text
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.text.times import slot_text, zone_of
from gridpact.simulation.reports.carbon.figures import map_figure, sankey_figure
from gridpact.simulation.reports.carbon.time_series import (
    member_figure,
    mix_figure,
    store_figure,
    use_of,
)
from gridpact.simulation.reports.export.carbon_columns import CARBON_SLOTS, CARBON_STATEMENTS
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    plot,
    rest_note,
    saved_table,
    small_table,
    wide_table,
)
from gridpact.simulation.reports.physics import (
    CarbonTotals,
    carbon_totals,
    intensity_text,
    mass_text,
)
from gridpact.simulation.reports.timeline import Timeline

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.simulation.reports.page.plots import Figure

MEMBERS_SHOWN = 20
PHYSICAL = (
    "Traced emissions follow the power flow: the power that leaves a bus has the same "
    "mix of sources as the power that enters it, and each household counts as a bus. Households "
    "near a plant therefore use its energy, regardless of who bought it."
)
CONTRACTUAL = (
    "Market-based emissions follow the contracts: energy bought from members has the emission "
    "factor of members' plants, and energy from a supplier has the factor that the supplier "
    "declares. Self-consumed generation is not included."
)


def carbon_section(result: RunResult, timeline: Timeline) -> Section | None:
    """Render carbon totals, time series and one snapshot; None without carbon tracing."""
    if result.carbon is None:
        return None
    totals = carbon_totals(result)
    if totals is None:
        untraced = counted(result.carbon.slots.count(None), "slot")
        missing = (
            "totals of carbon or allowances" if result.scenario.allowances else "carbon totals"
        )
        words = (
            f"{untraced} could not be traced, so the run has no {missing}. "
            f"tables/{CARBON_SLOTS.name}.parquet lists the traced slots."
        )
        return Section("carbon", "Carbon", tag("p", words))
    stated = bool(result.carbon.statements)
    over_time = []
    if stated:
        use = use_of(result, timeline)
        over_time += [
            ("Intensity and sources over time", mix_figure(result, timeline, use)),
            ("Intensity by member, lowest first", member_figure(result, timeline, use)),
        ]
    stores = store_figure(result, timeline)
    if stores is not None:
        over_time.append(("Carbon in storage", stores))
    moment, words = _draw_snapshot(result)
    body = joined(
        tag("p", _describe_totals(totals)),
        tag(
            "div",
            _render_physical_totals(totals),
            _render_contractual_totals(result, totals) if stated else Html(),
            class_="columns",
        ),
        tag("p", PHYSICAL),
        tag("p", CONTRACTUAL) if stated else Html(),
        *(
            joined(tag("h3", title), plot(figure, result.scenario.name))
            for title, figure in over_time
        ),
        tag("h3", "Slot with the largest differences between members") if moment else Html(),
        tag("p", words) if moment else Html(),
        *(plot(figure, result.scenario.name) for figure in moment),
        _render_members(result) if stated else Html(),
    )
    return Section("carbon", "Carbon", body, (*(figure for _, figure in over_time), *moment))


def _describe_totals(totals: CarbonTotals) -> str:
    return (
        f"Members' consumption caused {mass_text(totals.load_ug)} of CO2, "
        f"{intensity_text(totals.load_ug, totals.load_wh)} on average; imported energy had "
        f"{intensity_text(totals.imported_ug, totals.imported_wh)}. The residual of the carbon "
        f"balance is {totals.residual_ug} \N{MICRO SIGN}g."
    )


def _render_physical_totals(totals: CarbonTotals) -> Html:
    rows = [
        ("Imported", mass_text(totals.imported_ug)),
        ("Emitted by members", mass_text(totals.generated_ug)),
        ("Consumed", mass_text(totals.load_ug)),
        ("Lost in the network", mass_text(totals.lost_ug)),
        ("Stored", mass_text(totals.stored_ug)),
        ("Exported", mass_text(totals.exported_ug)),
    ]
    return small_table("Traced (by power flow)", rows)


def _render_contractual_totals(result: RunResult, totals: CarbonTotals) -> Html:
    bought, supplied = totals.contractual_bought_wh, totals.contractual_supplied_wh
    # With certificates, only a retired certificate makes energy count as the members'.
    own = "Covered by certificates" if result.certificates else "Bought from members"
    rest = "Not covered" if result.certificates else "Bought from suppliers"
    rows = [
        (f"{own}, {kwh_text(bought)} kWh", mass_text(totals.contractual_bought_ug)),
        (f"{rest}, {kwh_text(supplied)} kWh", mass_text(totals.contractual_supplied_ug)),
    ]
    return small_table("Market-based (by contract)", rows)


def _draw_snapshot(result: RunResult) -> tuple[tuple[Figure, ...], str]:
    """Draw map and flows of the slot in which members differ most, and explain them."""
    carbon = result.carbon
    if carbon is None or carbon.mix.mixed is None:
        return (), ""
    place, trace = carbon.mix.mixed
    when = slot_text(result.slots[place].slot, zone_of(result.scenario.time_zone))
    words = (
        f"Members' carbon intensities differ most in the slot {when}. The map colours each bus "
        "and household by its intensity. The diagram below it shows the power from the largest "
        "sources to the largest loads and to losses."
    )
    return (map_figure(trace), sankey_figure(trace)), words


def _render_members(result: RunResult) -> Html:
    """List the members with the highest traced emissions, and their market-based ones."""
    statements = result.carbon.statements if result.carbon is not None else ()
    ranked = sorted(statements, key=lambda daily: -daily.statement.load_ug)
    labels = labels_of(result)
    rows = (
        (
            member_name(daily.participant_id, labels),
            daily.day,
            kwh_text(daily.statement.load_wh, 2),
            mass_text(daily.statement.load_ug),
            intensity_text(daily.statement.load_ug, daily.statement.load_wh),
            percent_text(daily.statement.supplied_wh, daily.statement.load_wh),
            mass_text(daily.statement.bought_ug + daily.statement.supplied_ug),
        )
        for daily in ranked[:MEMBERS_SHOWN]
    )
    headings = (
        Heading("Member", holds="words"),
        Heading("Day", holds="time"),
        Heading("Consumed", "kWh"),
        Heading("Carbon", "traced"),
        Heading("Intensity", "traced"),
        Heading("From suppliers", "share of consumption"),
        Heading("Carbon", "market-based"),
    )
    return joined(
        tag("h3", "Highest daily emissions by member"),
        wide_table("Carbon statements", headings, rows),
        rest_note(MEMBERS_SHOWN, len(statements)),
        saved_table(result, CARBON_STATEMENTS),
    )
