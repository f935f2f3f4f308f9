"""Microgrid reports agree with the slot results.

Method: two slots of two microgrids, written by hand; pages are parsed as a browser reads them.
"""

import csv
import io
from dataclasses import replace

import msgspec
import pytest
from tests.unit.simulation.reports.conftest import member, run_result, scenario, slot
from tests.unit.simulation.reports.pages import (
    Page,
    embedded_files,
    figures_of,
    parse_report,
    plain,
    trace,
    words,
)

from gridpact.core.model import Agreement, Flow, RunResult
from gridpact.markets.microgrid.outcome import MicrogridOutcome, MicrogridSlot
from gridpact.markets.microgrid.report.figures import (
    DRAWN_MAX,
    PlotData,
    cost_figure,
    penalty_figure,
    position_figure,
    storage_figure,
)
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.member.bill import TO_PAY, bill_groups
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.reports.timeline import timeline_of
from gridpact.simulation.reports.totals import Account

MINUS = "\N{MINUS SIGN}"


def agreement(transfer_nano: int, sold_wh: int, bought_wh: int) -> Agreement:
    sales = [Flow("west", sold_wh, 300_000)] if sold_wh else []
    purchases = [Flow("east", bought_wh, 300_000)] if bought_wh else []
    return Agreement(transfer_nano, 0, 0, 0, 0, sales, purchases, 0)


TRADED = MicrogridSlot(
    refused="",
    agreements=(agreement(700_000_000, 4000, 0), agreement(-700_000_000, 0, 4000)),
    window_surplus_nano=900_000_000,
    first_surplus_nano=400_000_000,
    content_uwh=(2 * 10**9, 3 * 10**9),
    sent_wh=(3000, 0),
    received_wh=(0, 3000),
    missing_wh=(1000, 0),
    penalty_nano=(300_000_000, 0),
    transfer_nano=(700_000_000, -700_000_000),
    cost_nano=(-400_000_000, 900_000_000),
)
ALONE = (-200_000_000, 1_100_000_000)
"""Cost of the same slot without trade."""
IDLE = MicrogridSlot(
    refused="ALONE_GAP_TOO_WIDE",
    agreements=(),
    window_surplus_nano=0,
    first_surplus_nano=0,
    content_uwh=(10**9, 10**9),
    sent_wh=(0, 0),
    received_wh=(0, 0),
    missing_wh=(0, 0),
    penalty_nano=(0, 0),
    transfer_nano=(0, 0),
    cost_nano=(1_000_000_000, 2_000_000_000),
)
SLOTS = (TRADED, IDLE)


def run_of(*slots: MicrogridSlot, names: tuple[str, ...] = ("east", "west")) -> RunResult:
    """Build a run result from these slots, one of which has trade."""
    alone = tuple(
        ALONE if slot_result is not IDLE else slot_result.cost_nano for slot_result in slots
    )
    energies = [0 if slot_result.refused else 4000 for slot_result in slots]
    whole = tuple(slot(place, traded_wh=wh) for place, wh in enumerate(energies))
    return replace(
        run_result(whole, ()),
        scenario=replace(
            scenario(),
            name="two <farms>",
            mechanism="microgrid",
            members=tuple(member(name, "") for name in names),
        ),
        own=MicrogridOutcome(slots, alone),
    )


def drawing_of(result: RunResult) -> PlotData:
    assert isinstance(result.own, MicrogridOutcome)
    return PlotData(result, result.own, timeline_of(result))


def page_of(*slots: MicrogridSlot) -> Page:
    return parse_report(run_of(*(slots or SLOTS)))


def rows(text: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(text)))


def test_positions_are_sold_less_bought() -> None:
    figure = position_figure(drawing_of(run_of(*SLOTS)))
    assert [trace["name"] for trace in figure.data] == ["east", "west"]
    # One more step beyond each end keeps the first and the last from being halves.
    assert figure.data[0]["y"] == [4.0, 4.0, 0.0, 0.0]
    assert figure.data[1]["y"] == [-4.0, -4.0, 0.0, 0.0]
    assert figure.data[0]["x"][1:3] == ["2016-06-09 00:00:00", "2016-06-09 00:15:00"]
    assert [row["sold_wh"] for row in rows(figure.csv)] == ["4000", "-4000", "0", "0"]


def test_storages_are_stacked_in_kwh_at_their_output() -> None:
    figure = storage_figure(drawing_of(run_of(*SLOTS)))
    assert [trace["y"][1:3] for trace in figure.data] == [[2.0, 1.0], [3.0, 1.0]]
    assert {trace["stackgroup"] for trace in figure.data} == {"all"}
    assert rows(figure.csv)[0] == {
        "slot_start": "2016-06-08T22:00:00Z",
        "microgrid": "east",
        "content_uwh": "2000000000",
    }


def test_costs_are_those_of_two_days() -> None:
    before, after = cost_figure(drawing_of(run_of(*SLOTS))).data
    assert before["y"][1:3] == [pytest.approx(0.9), 3.0]
    assert after["y"][1:3] == [0.5, 3.0]


def test_penalties_stack_by_slot() -> None:
    figure = penalty_figure(drawing_of(run_of(*SLOTS)))
    assert figure.layout["barmode"] == "stack"
    assert [trace["y"] for trace in figure.data] == [[0.3, 0.0], [0.0, 0.0]]


def test_a_long_run_is_drawn_by_day() -> None:
    """Flows are summed by day, and storage shows its content at the end of the day."""
    result = run_of(*SLOTS)
    timeline = timeline_of(result)
    day = replace(timeline, steps=timeline.steps[:1], by_day=True)
    drawing = replace(drawing_of(result), timeline=day)
    assert drawing.by_step([1, 2]) == [3]
    assert storage_figure(drawing).data[0]["y"][1] == 1.0
    assert cost_figure(drawing).layout["yaxis"]["title"]["text"] == "EUR per day"


def run_of_many(*, gains_nano: tuple[int, ...], penalties_nano: tuple[int, ...]) -> RunResult:
    """One slot of microgrids m0, m1, ... that trade 5, 0, 9, 1, 7, 3, 8, 2, 0, ... Wh."""
    count = len(gains_nano)
    nothing = (0,) * count
    traded = (5, 0, 9, 1, 7, 3, 8, 2, *nothing)[:count]
    busy = replace(
        TRADED,
        agreements=(agreement(0, 0, 0),) * count,
        sent_wh=traded,
        received_wh=nothing,
        content_uwh=(0, *[10**9] * 3, *nothing)[:count],
        cost_nano=tuple(-gain for gain in gains_nano),
        penalty_nano=penalties_nano,
        transfer_nano=(0,) * len(penalties_nano),
        missing_wh=penalties_nano,
    )
    result = run_of(busy, names=tuple(f"m{i}" for i in range(count)))
    return replace(result, own=MicrogridOutcome((busy,), (nothing,)))


def test_plots_of_many_show_the_largest_and_stack_the_rest() -> None:
    count = DRAWN_MAX + 2
    penalties = (1_000, 7_000, 6_000, 5_000, 4_000, 3_000, 2_000, 1_000)
    result = run_of_many(gains_nano=(0,) * count, penalties_nano=penalties)
    drawing = drawing_of(result)
    traded = position_figure(drawing)
    assert [trace["name"] for trace in traded.data] == ["m0", "m2", "m4", "m5", "m6", "m7"]
    paid = penalty_figure(drawing)
    assert [trace["name"] for trace in paid.data] == ["m1", "m2", "m3", "m4", "m5", "3 others"]
    assert paid.data[-1]["y"] == [pytest.approx(4e-6)]
    assert len(rows(paid.csv)) == count
    held = storage_figure(drawing)
    assert [trace["name"] for trace in held.data] == ["m1", "m2", "m3"], "others have no storage"
    page = parse_report(result)
    assert "The plot shows the 6 largest traders; the CSV has all of them." in words(page, "trade")
    assert "The plot shows" not in words(page_of(), "trade")


def test_the_short_table_of_many_has_the_outer_ends_and_the_sum() -> None:
    gains = tuple(10**9 * gain for gain in (*range(1, 13), -1, -2))
    report = market_report(run_of_many(gains_nano=gains, penalties_nano=(0,) * 14))
    heading, *shown = report.table()
    assert heading[-2:] == ("cost", "gain")
    assert [row[0] for row in shown] == ["m11", "m10", "m9", "m8", "m7", "m12", "m13", "all 14"]
    assert [row[-1] for row in shown[-3:]] == [f"{MINUS}1.00", f"{MINUS}2.00", "+75.00"]
    assert report.facts()["Microgrids"] == (
        "2 of 14 lost money by trading. The table shows the largest gains and losses; "
        "report.html and run.json list all"
    )
    few = market_report(run_of(*SLOTS))
    assert [row[0] for row in few.table()] == ["EUR", "east", "west"]
    assert "Microgrids" not in few.facts()


def test_texts_use_the_terms_of_microgrids() -> None:
    """Pairwise flows are not unique, so a trade count or mean price would mean little."""
    result = run_of(*SLOTS)
    facts = facts_of(result)
    assert facts["Traded"] == "4.0 kWh, 200.0\N{NO-BREAK SPACE}% of consumption"
    assert facts["Tariffs"] == "feed-in 0.10, retail 0.30"
    assert "Mean price" not in facts
    assert "; renewables 0.6 kWh; " in facts["Consumption"]
    page = parse_report(result)
    assert "their renewables produced 0.6 kWh" in words(page, "energy")
    assert trace(figures_of(page)["energy"], "Renewables")["y"][1] == 0.6
    assert "Every bid, reading and payment" in words(page, "ledger")


def brought(page: Page) -> str:
    """Return the market's benefit as shown below the headline."""
    (sentence,) = page.all("p", **{"class": "lead brought"})
    return plain(sentence.text)


def test_a_loss_by_trade_is_called_one() -> None:
    dear = replace(TRADED, cost_nano=(300_000_000, 900_000_000))
    page = page_of(dear)
    assert "lost 0.30 EUR" in plain(page.all("h1")[0].text)
    assert "1 of 2 microgrids gained 0.20 EUR, 1 lost 0.50 EUR." in plain(page.all("p")[0].text)
    assert brought(page).endswith("4.0 kWh, which cost 0.30 EUR.")
    assert "0.30 EUR more than without trade" in plain(page.all("dl")[0].text)


def test_page_has_the_sums_of_the_day() -> None:
    text = words(page_of(), "microgrids")
    assert "east+0.200.600.803.00.01.00.30+0.70" in text
    assert f"west+0.202.903.100.03.00.00.00{MINUS}0.70" in text
    assert "All together+0.403.503.903.03.01.00.300.00" in text
    file = embedded_files(page_of(), "two <farms>")["-microgrids.csv"]
    assert rows(file)[0]["alone_cost_nano"] == "800000000"


def test_page_begins_with_traded_energy_and_savings() -> None:
    (title,) = page_of().all("h1")
    assert plain(title.text) == "Both microgrids gained, 0.40 EUR in total."
    assert brought(page_of()) == "Microgrids sold each other 4.0 kWh, which saved 0.40 EUR."
    assert brought(page_of(IDLE, TRADED)) == brought(page_of())
    assert brought(page_of(IDLE)) == "Microgrids sold each other nothing."


def test_page_reports_undelivered_energy_and_uncleared_slots() -> None:
    page = page_of()
    assert "1.0 kWh were sold but not delivered" in words(page, "penalties")
    facts = plain(page.all("dl", **{"class": "facts"})[0].text)
    assert "Total cost3.50 EUR0.40 EUR less than without trade" in facts
    assert "Delivered75.0 %3.0 of 4.0 kWh agreed" in facts
    assert "Slots cleared1 of 2" in facts
    complete = page_of(
        replace(TRADED, sent_wh=(4000, 0), missing_wh=(0, 0), penalty_nano=(0, 0)),
    )
    assert "Everything that was sold was delivered." in words(complete, "penalties")
    assert "penalties" not in figures_of(complete)


def test_slots_with_a_loss_to_share_are_counted() -> None:
    lost = replace(TRADED, first_surplus_nano=-100_000_000)
    facts = plain(page_of(lost, IDLE).all("dl", **{"class": "facts"})[0].text)
    assert "Slots cleared1 of 21 with a loss that pays off in later slots" in facts


def test_page_has_the_general_sections_and_a_plot_for_each_placeholder() -> None:
    page = page_of()
    figures = figures_of(page)
    assert set(figures) == {"positions", "costs", "penalties", "storage", "energy"}
    for name in figures:
        assert page.all("div", id=f"plot-{name}")
    assert trace(figures["costs"], "With trade")["y"][1] == 0.5
    files = embedded_files(page, "two <farms>")
    assert rows(files["-penalties.csv"])[0]["penalty_nano"] == "300000000"
    names = [section.attributes["id"] for section in page.all("section")]
    assert names == [
        *("energy", "microgrids", "trade", "costs", "bills"),
        *("penalties", "storage", "ledger", "method"),
    ]


def test_json_has_the_sums_of_each() -> None:
    result = run_json(run_of(*SLOTS), None)
    assert (result["market"], result["cleared"], result["slots"]) == ("microgrid", 1, 2)
    assert list(result["refused"].values()) == ["ALONE_GAP_TOO_WIDE"]  # type: ignore[attr-defined]
    assert msgspec.json.decode(msgspec.json.encode(result["microgrids"]))["east"] == {
        "sold_wh": 3000,
        "purchased_wh": 0,
        "missing_wh": 1000,
        "penalty_nano": 300_000_000,
        "transfer_nano": 700_000_000,
        "cost_nano": 600_000_000,
        "alone_cost_nano": 800_000_000,
    }


@pytest.mark.parametrize(("sold_wh", "bought_wh"), [(4000, 0), (0, 4000), (1000, 3000)])
def test_network_fees_are_for_energy_sold_and_bought(sold_wh: int, bought_wh: int) -> None:
    """Both sides pay the fee, so its price follows from both energies."""
    amounts = dict.fromkeys(Account.__dataclass_fields__, 0)
    amounts |= {"sold_wh": sold_wh, "bought_wh": bought_wh, "fees_nano": -20_000 * 4000}
    account = Account(**amounts | {"participant_id": "west"})  # type: ignore[arg-type]
    groups = bill_groups(account, market_report(run_of(*SLOTS)), TO_PAY, 2)
    (fees,) = (group.parts for group in groups if group.words == "Network fees")
    assert fees[0].energy_wh == 4000
