"""The page: it loads nothing, escapes everything, and its numbers are those of the run.

Method: pages of small runs are parsed with the standard library's parser, as a browser would
read them, and compared with numbers worked out by hand.
"""

import base64
import copy
import dataclasses
import hashlib
import re
from pathlib import Path

import msgspec
import pytest
from tests.unit.simulation.reports.pages import (
    Page,
    embedded_files,
    figures_of,
    parse_report,
    plain,
    trace,
    words,
)

from gridpact.core.model import AccountMode, AccountPolicy, Estimated, LineKind, RunResult
from gridpact.simulation.reports.baseline import describe_final_energy_column
from gridpact.simulation.reports.erasure import _erase_from_page
from gridpact.simulation.reports.estimates import MARK
from gridpact.simulation.reports.export.bill_columns import BILLS
from gridpact.simulation.reports.export.tables import table_csv
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.markdown import report_markdown
from gridpact.simulation.reports.member.page import MemberPages
from gridpact.simulation.reports.page.report import report_page, write_report
from gridpact.simulation.reports.timeline import SLOTS_DRAWN_MAX, timeline_of

MINUS = "\N{MINUS SIGN}"


def test_page_loads_nothing(trading_run: RunResult) -> None:
    page = parse_report(trading_run)
    for element in page.elements:
        assert element.name not in {"link", "iframe", "object", "embed", "img", "base"}
        for name, value in element.attributes.items():
            assert name != "src"
            assert not name.startswith("on")
            if name == "href":
                assert value.startswith(("#", "data:text/csv"))
    (style,) = page.all("style")
    assert "url(" not in style.text
    assert "@import" not in style.text


def test_policy_names_exactly_the_scripts_of_the_page(trading_run: RunResult) -> None:
    page = parse_report(trading_run)
    (policy,) = (meta for meta in page.all("meta") if "http-equiv" in meta.attributes)
    allowed = re.findall(r"'sha256-([^']+)'", policy.attributes["content"])
    scripts = [script for script in page.all("script") if "type" not in script.attributes]
    hashes = [hashlib.sha256(script.text.encode()).digest() for script in scripts]
    assert [base64.b64encode(digest).decode() for digest in hashes] == allowed
    assert policy.attributes["content"].startswith("default-src 'none';")


def test_name_is_escaped_everywhere(trading_run: RunResult) -> None:
    name = trading_run.scenario.name
    assert name not in report_page(trading_run)
    page = parse_report(trading_run)
    assert page.all("title")[0].text.startswith(name)
    assert f"{name}-bills.csv" in {link.attributes.get("download") for link in page.all("a")}
    assert any(name in element.text for element in page.all("div", **{"class": "masthead"}))


def test_page_begins_with_gains_and_losses(trading_run: RunResult) -> None:
    page = parse_report(trading_run)
    (headline,) = page.all("h1")
    assert plain(headline.text) == "1 of 2 members gained 0.0150 EUR, 1 unchanged."
    (named,) = page.all("div", **{"class": "winners"})
    assert named.text == "Gained mostann+0.0150Unchangedben0.0000"
    assert plain(page.all("p", **{"class": "lead brought"})[0].text) == (
        "Sellers earned 90.0 % more, buyers paid 25.0 % less, "
        "and 0.5 kWh were traded locally: 25.0 % of consumption."
    )


@pytest.mark.parametrize(("argument", "words"), [("", ""), ("my street", "'my street' ")])
def test_header_gives_the_command_that_compares_with_sharing(
    trading_run: RunResult, argument: str, words: str
) -> None:
    scenario = dataclasses.replace(trading_run.scenario, argument=argument)
    page = parse_report(dataclasses.replace(trading_run, scenario=scenario))
    (command,) = (element.text for element in page.all("pre") if "header" in element.parents)
    assert command == f"gridpact compare markets {words}--market auction,sharing"


@pytest.mark.parametrize(("market", "source"), [("auction", "[WANG24]"), ("muda", "[MUDA]")])
def test_header_names_the_market_and_its_source(
    trading_run: RunResult, market: str, source: str
) -> None:
    scenario = dataclasses.replace(trading_run.scenario, mechanism=market)
    run = dataclasses.replace(trading_run, scenario=scenario)
    first = parse_report(run).all("p", **{"class": "lead"})[0]
    assert market in first.text
    assert source in first.text


def test_bills_add_up_to_the_totals_row(trading_run: RunResult) -> None:
    cells = [
        cell for cell in parse_report(trading_run).all("td") if "data-value" in cell.attributes
    ]
    width = 9
    rows = [cells[start : start + width] for start in range(0, len(cells), width)]
    assert [row[0].text for row in rows] == ["ann", "ben", "All members"]
    for column in range(1, width):
        ann, ben, both = (int(row[column].attributes["data-value"]) for row in rows)
        assert ann + ben == both
    assert rows[2][0].parents[-2:] == ("tfoot", "tr")
    assert [cell.text for cell in rows[1]] == [
        "ben",
        *(f"{MINUS}0.0050", f"{MINUS}0.1950", f"{MINUS}0.1900", f"{MINUS}0.0100"),
        *("0.50", "0.00", "0.30", "0.00"),
    ]
    assert rows[0][1].text == "+0.0150"
    assert rows[1][1].attributes["title"] == f"{MINUS}0.004999999"


def test_each_row_of_the_bills_adds_up_as_it_is_shown(trading_run: RunResult) -> None:
    """0.0151 less 0.0050 is 0.0101, although both sides would round to something else."""
    ann, ben = trading_run.bills
    total = msgspec.structs.replace(ann.bill, total_nano=15_060_000)
    odd = dataclasses.replace(ann, bill=total, baseline_nano=10_030_000)
    page = parse_report(dataclasses.replace(trading_run, bills=(odd, ben)))
    cells = [cell.text for cell in page.all("td") if "data-value" in cell.attributes]
    assert cells[:4] == ["ann", "+0.0050", "0.0151", "0.0101"]


def test_estimated_bills_are_marked(trading_run: RunResult) -> None:
    estimated = {("ben", "2016-06-09"): Estimated(own_wh={LineKind.GRID_IMPORT: 200})}
    page = parse_report(dataclasses.replace(trading_run, estimated=estimated))
    cells = [plain(cell.text) for cell in page.all("td") if MARK in cell.text]
    assert cells == [f"{MARK} {MINUS}0.1950", f"{MARK} {MINUS}0.1900"], "of ben and of all"


def test_background_is_folded_and_the_rest_is_open(full_run: RunResult) -> None:
    page = parse_report(full_run)
    parts = [(part.attributes["id"], part.attributes.get("class")) for part in page.all("section")]
    assert parts[:4] == [(name, None) for name in ("energy", "prices", "order-book", "bills")]
    assert {kind for _, kind in parts[4:]} == {"folded"}
    assert "open" not in {name for element in page.all("details") for name in element.attributes}


def test_bills_can_be_searched_and_lead_to_the_pages(trading_run: RunResult) -> None:
    page = Page()
    page.feed(report_page(trading_run, {"ben": "members/ben.html"}))
    (field,) = page.all("input", type="search")
    assert page.all("table", id=field.attributes["aria-controls"])
    links = page.all("a", href="members/ben.html")
    assert [link.text for link in links] == ["ben", "ben"]
    assert not page.all("a", href="members/ann.html")


def test_labels_are_shown_found_and_escaped(full_run: RunResult) -> None:
    """The id stays in every row, so that `forget` can find a member's data."""
    ann, ben = full_run.scenario.members
    label = 'Frau <b>Großmann</b> & "Söhne"'
    members = (ann, dataclasses.replace(ben, label=label))
    scenario = dataclasses.replace(full_run.scenario, members=members)
    run = dataclasses.replace(full_run, scenario=scenario)
    text = report_page(run, {"ben": "members/ben.html"})
    assert "<b>Großmann" not in text
    page = Page()
    page.feed(text)
    page.close()
    assert [link.text for link in page.all("a", href="members/ben.html")] == [label, label]
    (cell,) = page.all("td", **{"data-value": f"{label} ben"})
    assert cell.text == f"{label}ben"
    assert "Großmann" not in _erase_from_page(text, "ben")
    own = MemberPages(run).page("ben")
    assert "<b>Großmann" not in own
    assert "<h1>Frau &lt;b&gt;Großmann" in own


def test_difference_says_its_sign_without_colour(trading_run: RunResult) -> None:
    ann, ben = trading_run.bills
    worse = dataclasses.replace(ben, baseline_nano=-100_000_000)
    page = parse_report(dataclasses.replace(trading_run, bills=(ann, worse)))
    assert page.all("td", **{"class": "worse"})
    assert all(cell.text[0] == "+" for cell in page.all("td", **{"class": "better"}))
    assert all(cell.text[0] == MINUS for cell in page.all("td", **{"class": "worse"}))


def test_plots_show_the_run(trading_run: RunResult) -> None:
    figures = figures_of(parse_report(trading_run))
    assert list(figures) == ["energy", "prices", "order-book"]
    prices = figures["prices"]
    # Lines go one step beyond both ends of the axis.
    assert trace(prices, "Mean trade price")["y"] == [0.19, 0.19, None, None]
    assert trace(prices, "Retail tariff")["y"] == [0.3] * 4
    assert trace(prices, "Traded energy")["y"] == [0.5, 0]
    assert trace(prices, "Traded energy")["x"] == ["2016-06-09 00:00:00", "2016-06-09 00:15:00"]
    assert trace(figures["energy"], "From the grid")["y"] == [0.4, 1]
    book = figures["order-book"]
    assert trace(book, "Bids, highest first")["x"] == [0, 1]
    assert trace(book, "Offers, lowest first")["y"] == [0.1, 0.1]
    assert trace(book, "Clearing point")["x"] == [0.5]
    assert trace(book, "Clearing point")["y"] == [0.19]


def test_second_stage_is_drawn_where_it_traded(second_stage_run: RunResult) -> None:
    page = parse_report(second_stage_run)
    book = figures_of(page)["order-book"]
    assert trace(book, "Clearing point")["x"] == [0.3]
    stage = trace(book, "Second stage, at the reference price")
    assert (stage["x"], stage["y"]) == ([0.3, 0.5], [0.19, 0.19])
    text = " ".join(paragraph.text for paragraph in page.all("p"))
    assert "In a second stage 0.200 kWh more were traded at the reference price, 0.19." in text


def test_links_hold_exact_csv(trading_run: RunResult) -> None:
    links = embedded_files(parse_report(trading_run), trading_run.scenario.name)
    assert set(links) == {"-prices.csv", "-order-book.csv", "-energy.csv", "-bills.csv"}
    assert links["-bills.csv"] == table_csv(trading_run, BILLS)
    assert (
        links["-prices.csv"]
        .splitlines()[1]
        .endswith(",300000,100000,20000,2,1,500,0,95000000,0.3,0.1,0.02,0.095")
    )
    assert links["-order-book.csv"] == (
        "side,price_micro_per_kwh,energy_wh,added_up_wh\n"
        "bid,280000,1000,1000\noffer,100000,800,800\n"
    )


def test_bills_say_when_amounts_include_final_energy(trading_run: RunResult) -> None:
    assert not describe_final_energy_column(trading_run)
    first, *others = trading_run.bills
    bills = (dataclasses.replace(first, final_energy_nano=-400_000_000), *others)
    run = dataclasses.replace(trading_run, bills=bills)
    note = describe_final_energy_column(run)
    assert note
    assert note in words(parse_report(run), "bills")
    assert note in report_markdown(run)


def test_ledger_part_says_how_to_check(trading_run: RunResult) -> None:
    commands = [element.text for element in parse_report(trading_run).all("pre")]
    root = trading_run.ledger.record_hash
    assert commands == [
        f"gridpact ledger audit 'out/a b/ledger' --root {root}",
        "gridpact ledger prove 'out/a b/ledger' --bill ann -o ann.proof",
        f"gridpact verify ann.proof --root {root}",
    ]


def test_deposits_that_nobody_paid_are_explained(trading_run: RunResult) -> None:
    ledger = words(parse_report(trading_run), "ledger")
    assert "the account bank offsets the members' initial deposits" in ledger
    assert "only notional" not in ledger
    for deposit_micro, explained in ((50_000_000, True), (0, False)):
        account = AccountPolicy(AccountMode.POSTPAID, 0, deposit_micro)
        members = tuple(
            dataclasses.replace(member, account=account) for member in trading_run.scenario.members
        )
        scenario = dataclasses.replace(trading_run.scenario, members=members)
        run = dataclasses.replace(trading_run, scenario=scenario)
        assert ("deposits are only notional" in words(parse_report(run), "ledger")) is explained


def test_options_of_commands_stay_whole(trading_run: RunResult) -> None:
    """A narrow page may break a line after a hyphen, but not inside a span."""
    options = {span.text for span in parse_report(trading_run).all("span") if "pre" in span.parents}
    assert options == {"--root", "--bill", "-o"}


def test_zero_timings_and_missing_sources_are_not_listed(trading_run: RunResult) -> None:
    timings = {"grid": 0.0, "trading": 3.0}
    run = dataclasses.replace(trading_run, timings_s=timings, sources=())
    method = words(parse_report(run), "method")
    assert "Timetrading 3.0 s" in method
    assert "Sourcesnone" in method
    assert "power flow" not in facts_of(run)["Time"]


def test_same_run_gives_the_same_bytes(trading_run: RunResult) -> None:
    assert report_page(trading_run) == report_page(copy.deepcopy(trading_run))


def test_empty_run_has_a_page(empty_run: RunResult) -> None:
    page = parse_report(empty_run)
    assert "nothing was traded locally" in page.all("h1")[0].text
    assert "n/a" in [value.text for value in page.all("dd", **{"class": "value"})]
    assert list(figures_of(page)) == ["energy", "prices"]
    assert trace(figures_of(page)["prices"], "Mean trade price")["y"] == [None] * 4
    text = " ".join(paragraph.text for paragraph in page.all("p"))
    assert "Nobody placed an order." in text
    assert "There are no bills." in text


def test_orders_without_trades_have_a_book(trading_run: RunResult) -> None:
    first = trading_run.slots[0]
    state = msgspec.structs.replace(first.state, trades=0, traded_wh=0, turnover_nano=0)
    untraded = dataclasses.replace(first, state=state)
    assert trading_run.fullest_book is not None
    book = dataclasses.replace(trading_run.fullest_book, orders=trading_run.fullest_book.orders[:1])
    run = dataclasses.replace(trading_run, slots=(untraded,), own=book)
    page = parse_report(run)
    names = [series["name"] for series in figures_of(page)["order-book"]["data"]]
    assert names == ["Bids, highest first", "Offers, lowest first"]
    text = " ".join(paragraph.text for paragraph in page.all("p"))
    assert "0 bids and 1 offer, so nobody could trade." in text


def test_energy_section_mentions_only_flows_that_occurred(
    trading_run: RunResult, empty_run: RunResult
) -> None:
    assert words(parse_report(trading_run), "energy").startswith(
        "EnergyMembers consumed 2.0 kWh; their PV produced 0.6 kWh. "
        "In addition to their trades, they imported "
        "1.4 kWh from the grid."
    )
    assert words(parse_report(empty_run), "energy").startswith(
        "EnergyMembers consumed 2.0 kWh. They imported 2.0 kWh from the grid."
    )


def test_registers_of_connections_are_not_called_consumption(trading_run: RunResult) -> None:
    ann, ben = trading_run.scenario.members
    members = (dataclasses.replace(ann, registers=True), ben)
    scenario = dataclasses.replace(trading_run.scenario, members=members)
    run = dataclasses.replace(trading_run, scenario=scenario)
    page = parse_report(run)
    assert words(page, "energy").startswith(
        "EnergyMembers drew 2.0 kWh at their connections and fed in 0.6 kWh. "
    )
    whole = plain(page.all("header")[0].text + page.all("main")[0].text)
    assert "onsum" not in whole
    assert "PV" not in words(page, "energy")
    assert "Energy taken" in facts_of(run)


def test_a_mix_of_registers_and_gross_values_is_not_consumption(trading_run: RunResult) -> None:
    ann, ben = trading_run.scenario.members
    members = (
        dataclasses.replace(ann, registers=True),
        dataclasses.replace(ben, pv_column=ann.pv_column),
    )
    scenario = dataclasses.replace(trading_run.scenario, members=members)
    run = dataclasses.replace(trading_run, scenario=scenario)
    assert "onsum" not in words(parse_report(run), "energy")
    assert "Demand" in facts_of(run)


def test_long_run_is_drawn_by_day(trading_run: RunResult) -> None:
    count = SLOTS_DRAWN_MAX + 96
    first = trading_run.slots[0]
    slots = []
    for index in range(count):
        tariff = msgspec.structs.replace(first.state.tariff, billing_day=f"day {index // 96:02}")
        state = msgspec.structs.replace(first.state, tariff=tariff)
        slots.append(dataclasses.replace(first, state=state))
    timeline = timeline_of(dataclasses.replace(trading_run, slots=tuple(slots)))
    assert timeline.by_day
    assert len(timeline.steps) == count // 96
    first_day = timeline.steps.row(0, named=True)
    assert first_day["traded_wh"] == 96 * 500
    assert first_day["mean_micro"] == 190_000
    assert first_day["retail_micro"] == 300_000


def test_clock_change_keeps_the_axis_even(trading_run: RunResult) -> None:
    """Three hours around 2016-03-27 01:00 UTC, when clocks in Berlin jump from 02:00 to 03:00."""
    first = trading_run.slots[0]
    hours = tuple(
        dataclasses.replace(
            first, slot=dataclasses.replace(first.slot, start_s=start_s, length_s=3600)
        )
        for start_s in range(1_459_036_800, 1_459_036_800 + 3 * 3600, 3600)
    )
    scenario = dataclasses.replace(trading_run.scenario, slot_length_s=3600)
    timeline = timeline_of(dataclasses.replace(trading_run, slots=hours, scenario=scenario))
    assert [start[11:16] for start in timeline.starts] == ["01:00", "02:00", "03:00"]
    assert timeline.axis_title == "Time in UTC+01:00"
    assert "Clocks in Europe/Berlin change" in timeline.note


def test_zone_may_be_an_offset(trading_run: RunResult) -> None:
    scenario = dataclasses.replace(trading_run.scenario, time_zone="-03:30")
    timeline = timeline_of(dataclasses.replace(trading_run, scenario=scenario))
    assert timeline.starts[0] == "2016-06-08 18:30:00"


def test_report_is_one_file(trading_run: RunResult, tmp_path: Path) -> None:
    path = tmp_path / "report.html"
    write_report(trading_run, path)
    assert list(tmp_path.iterdir()) == [path]
    assert path.read_bytes() == report_page(trading_run).encode()
