"""Member pages: displayed amounts add up, estimates are marked and names are harmless.

Method: a run written by hand, its pages parsed as a browser reads them.
"""

import dataclasses
import re
from datetime import date
from decimal import Decimal
from pathlib import Path

import msgspec
import pytest
from tests.unit.simulation.reports.pages import Page, plain

from gridpact.core.errors import StoreError
from gridpact.core.model import BillLine, Estimated, LineKind, RunResult
from gridpact.simulation.reports.export.bill_columns import MEMBERS
from gridpact.simulation.reports.markdown import report_markdown
from gridpact.simulation.reports.member.page import (
    DAYS_SHOWN_MAX,
    MemberPages,
    page_name,
    write_members,
)
from gridpact.simulation.reports.member.proofs import PAPERS_SHOWN_MAX
from gridpact.simulation.reports.page.report import report_page

MINUS = "\N{MINUS SIGN}"
ODD_NAMES = (
    *("../../etc/passwd", "a/b", "a\\b", ".", "..", "", " ", "ann.", "Ann", "ANN", "ann"),
    *(
        "con",
        "con.txt",
        "NUL",
        "com1",
        "lpt9.x",
        "\N{SUNFLOWER}",
        "\N{HONEYBEE}",
        "x" * 300,
        "x" * 299,
    ),
    *('<script>alert("1")</script>', "a\nb", "a\0b", "=1+1", "-rf"),
)


def page_of(result: RunResult, participant: str) -> Page:
    page = Page()
    page.feed(MemberPages(result).page(participant))
    page.close()
    assert page.open == []
    return page


def amounts(page: Page) -> list[Decimal]:
    """Return the last column of the bill's breakdown, ending with the total."""
    table = page.all("table")[0]
    rows = re.findall(rf"{MINUS}?[\d,]+\.\d\d(?:\d\d)?(?=\D|$)", table.text)
    return [Decimal(cell.replace(MINUS, "-").replace(",", "")) for cell in rows]


def due(page: Page) -> str:
    return plain(page.all("p", **{"class": "due"})[0].text)


def test_separates_the_amount_due_from_the_comparison(trading_run: RunResult) -> None:
    ben = page_of(trading_run, "ben")
    assert due(ben) == "To pay 0.1950 EUR"
    (beside,) = ben.all("section", **{"class": "comparison"})
    assert plain(beside.text).startswith(
        "For comparison onlyWithout the market the same meter readings would have cost you "
        "0.1900 EUR. The market changed less than 0.01 EUR for you."
    )
    ann = page_of(trading_run, "ann")
    assert due(ann) == "You get 0.0050 EUR"
    assert "The market left you 0.0150 EUR better off." in plain(ann.all("main")[0].text)
    first, second = trading_run.bills
    lost = dataclasses.replace(second, baseline_nano=-100_000_000)
    ben = page_of(dataclasses.replace(trading_run, bills=(first, lost)), "ben")
    assert "The market left you 0.0950 EUR worse off. Members can lose because " in plain(
        ben.all("main")[0].text
    )


def test_pages_and_tables_show_the_same_amounts(trading_run: RunResult) -> None:
    """A fee of 6.514 is 6.52 beside parts that are rounded down, and so in the report."""
    ann, ben = trading_run.bills
    bill = msgspec.structs.replace(
        ben.bill,
        total_nano=-20_006_000_000,
        purchases_nano=-6_996_000_000,
        fees_nano=-6_514_000_000,
        grid_import_nano=-6_496_000_000,
    )
    changed = dataclasses.replace(ben, bill=bill, baseline_nano=-41_205_400_000)
    run = dataclasses.replace(trading_run, bills=(ann, changed))
    own = plain(page_of(run, "ben").all("main")[0].text)
    report = Page()
    report.feed(report_page(run))
    cells = [cell.text for cell in report.all("td") if "data-value" in cell.attributes]
    _, difference, total, without, fees, *_ = cells[cells.index("ben") :]
    assert (difference, total, without) == ("+21.20", f"{MINUS}20.01", f"{MINUS}41.21")
    assert f"| ben | {total} | {without} | {difference} |" in report_markdown(run)
    assert f"cost you {without[1:]} EUR. The market left you {difference[1:]} EUR better" in own
    assert f"Network fees0.5013.0280{fees[1:]}" in own


def test_parts_add_up_as_they_are_shown(trading_run: RunResult) -> None:
    """Three parts that would all be rounded down, of bills large enough for cents."""
    ann, ben = trading_run.bills
    third = -1_004_000_000
    bill = msgspec.structs.replace(
        ben.bill,
        total_nano=3 * third,
        purchases_nano=third,
        fees_nano=third,
        grid_import_nano=third,
    )
    run = dataclasses.replace(trading_run, bills=(ann, dataclasses.replace(ben, bill=bill)))
    page = page_of(run, "ben")
    table = page.all("table")[0].text
    assert due(page) == "To pay 3.01 EUR"
    assert table == (
        "kWhEUR/kWhEURFrom members0.502.00801.01Network fees0.502.00801.00From the grid0.303.3467"
        "1.00If you have your own supplier, you pay this part through that supplier.To pay3.01"
    )


def test_grid_energy_has_its_own_subtotal(trading_run: RunResult) -> None:
    """A member that buys and sells gets subtotals, and those with and without the grid add up."""
    ann, ben = trading_run.bills
    amounts = {"purchases": -190, "sales": 900, "fees": -30, "grid_import": -1_450}
    bill = msgspec.structs.replace(
        ben.bill,
        total_nano=sum(amounts.values()) * 10**7 + 1,
        sold_wh=3_000,
        **{f"{name}_nano": cents * 10**7 for name, cents in amounts.items()},
        grid_export_nano=1,
        grid_export_wh=1,
    )
    run = dataclasses.replace(trading_run, bills=(ann, dataclasses.replace(ben, bill=bill)))
    page = page_of(run, "ben")
    assert due(page) == "To pay 7.70 EUR"
    assert (
        "If you have your own supplier, you get 6.80 EUR here and settle the grid energy "
        "with that supplier."
    ) in plain(page.all("header")[0].text)
    (_, whole) = MEMBERS.rows(run)
    assert whole.to_pay_own_supplier_nano == -6_800_000_000
    sums = [row.text for row in page.all("tr", **{"class": "sum"})]
    assert sums == [f"With members{MINUS}7.10", "With the grid14.50"]
    assert "you pay this part through" in page.all("table")[0].text


def change_members(run, **changes):
    members = tuple(dataclasses.replace(member, **changes) for member in run.scenario.members)
    return dataclasses.replace(run, scenario=dataclasses.replace(run.scenario, members=members))


def test_the_heading_has_the_days_of_the_membership(trading_run):
    run = dataclasses.replace(
        trading_run, scenario=dataclasses.replace(trading_run.scenario, days=9)
    )
    run = change_members(run, from_day=date(2016, 6, 11), to_day=date(2017, 1, 1))
    title = page_of(run, "ben").all("title")[0].text
    assert re.findall(r"\b\d\d?\b", title) == ["11", "17"]


def test_curtailed_energy_is_on_the_page_of_its_member(full_run):
    ann, ben = full_run.bills
    cut = BillLine(0, LineKind.UNDELIVERABLE, 0, "trade@line", 120, 0, 0)
    run = dataclasses.replace(full_run, bills=(ann, dataclasses.replace(ben, lines=(cut, cut))))
    assert "0.240 kWh were not delivered" in plain(page_of(run, "ben").all("main")[0].text)
    assert "not delivered" not in page_of(run, "ann").all("main")[0].text


def test_a_prosumer_is_told_that_it_may_buy_its_own_energy(trading_run: RunResult) -> None:
    ann, ben = trading_run.bills
    bill = msgspec.structs.replace(ben.bill, sold_wh=100)
    run = dataclasses.replace(trading_run, bills=(ann, dataclasses.replace(ben, bill=bill)))
    assert "are counted separately" not in page_of(run, "ben").all("main")[0].text  # netted
    run = change_members(run, registers=True)
    assert (
        "within the same 15 minutes are counted separately"
        in page_of(run, "ben").all("main")[0].text
    )
    assert "are counted separately" not in page_of(run, "ann").all("main")[0].text


def test_no_supplier_is_mentioned_without_grid_energy(trading_run: RunResult) -> None:
    ann, ben = trading_run.bills
    bill = msgspec.structs.replace(
        ben.bill, total_nano=-105_000_000, grid_import_nano=0, grid_import_wh=0
    )
    run = dataclasses.replace(trading_run, bills=(ann, dataclasses.replace(ben, bill=bill)))
    assert "supplier" not in page_of(run, "ben").all("html")[0].text


def test_estimates_are_marked_and_explained(trading_run: RunResult) -> None:
    own = Estimated(own_wh={LineKind.GRID_IMPORT: 200}, own_slots={0, 900})
    moved = Estimated(others_wh={LineKind.SALE: 300}, others_slots={0})
    day = "2016-06-09"
    run = dataclasses.replace(trading_run, estimated={("ben", day): own, ("ann", day): moved})
    ben, ann = (plain(page_of(run, name).all("main")[0].text) for name in ("ben", "ann"))
    assert "From the grid \N{ALMOST EQUAL TO}" in ben
    assert "From members \N{ALMOST EQUAL TO}" not in ben
    assert "9 June \N{ALMOST EQUAL TO}" in ben
    assert (
        "no measured reading for 2 slots of 15 minutes: 0.200 kWh on this bill are estimated" in ben
    )
    assert "To members \N{ALMOST EQUAL TO}" in ann
    assert "another member's reading is an estimate, which affects your share" in ann
    assert "\N{ALMOST EQUAL TO}" not in page_of(trading_run, "ben").all("main")[0].text


def test_the_amount_due_includes_corrections(full_run: RunResult) -> None:
    text = plain(page_of(full_run, "ben").all("html")[0].text)
    assert "To pay 0.1800 EUR" in text
    assert "changed it by 0.0150 EUR in your favour" in text


def test_commands_prove_the_bill_and_its_correction(full_run: RunResult) -> None:
    root = full_run.ledger.record_hash
    page = page_of(full_run, "ben")
    assert [plain(element.text) for element in page.all("p", **{"class": "proves"})] == [
        "These commands prove the bill for 9 June after corrections: to pay 0.1800 EUR",
        "These commands prove the bill for 9 June before corrections: to pay 0.1950 EUR",
    ]
    credit = "--state credit/ben/2016-06-09 -o ben-2016-06-09-corrected.proof"
    assert [element.text for element in page.all("pre")] == [
        f"gridpact ledger prove 'out/a b/ledger' {credit}",
        f"gridpact verify ben-2016-06-09-corrected.proof --root {root}",
        (
            "gridpact ledger prove 'out/a b/ledger' --bill ben --day 2016-06-09 -o "
            "ben-2016-06-09.proof"
        ),
        f"gridpact verify ben-2016-06-09.proof --root {root}",
    ]
    assert len(page_of(full_run, "ann").all("pre")) == 2


def test_every_day_has_a_proof_and_long_lists_are_truncated(trading_run: RunResult) -> None:
    _, ben = trading_run.bills
    for count, shown in ((1, 1), (3, 3), (366, PAPERS_SHOWN_MAX)):
        days = [date.fromordinal(date(2016, 6, 9).toordinal() + i) for i in range(count)]
        bills = tuple(dataclasses.replace(ben, day=day.isoformat()) for day in days)
        page = page_of(dataclasses.replace(trading_run, bills=bills), "ben")
        assert len(page.all("p", **{"class": "proves"})) == shown
        assert len(page.all("details")) == (count > 1)
        assert ("For a later day" in page.all("main")[0].text) == (count > shown)


def test_page_runs_and_loads_nothing(full_run: RunResult) -> None:
    page = page_of(full_run, "ann")
    assert full_run.scenario.name in page.all("header")[0].text
    assert full_run.scenario.name not in MemberPages(full_run).page("ann")
    names = {element.name for element in page.elements}
    assert names.isdisjoint({"script", "link", "img", "iframe", "a"})
    (policy,) = (meta for meta in page.all("meta") if "http-equiv" in meta.attributes)
    assert "script-src 'none'" in policy.attributes["content"]


def test_days_then_months(trading_run: RunResult) -> None:
    ann, ben = trading_run.bills
    days = [date.fromordinal(date(2016, 6, 9).toordinal() + i) for i in range(DAYS_SHOWN_MAX + 1)]
    bills = tuple(dataclasses.replace(ben, day=day.isoformat()) for day in days)
    for count, first, last in ((3, "9 June", "11 June"), (len(days), "June 2016", "August 2016")):
        scenario = dataclasses.replace(trading_run.scenario, days=count)
        run = dataclasses.replace(trading_run, scenario=scenario, bills=(ann, *bills[:count]))
        page = page_of(run, "ben")
        named = [cell.text for cell in page.all("td", **{"class": "time"})]
        assert (named[0], named[-1]) == (first, last)
        assert len(page.all("svg")) == 1


def test_every_name_has_a_file_of_its_own_everywhere() -> None:
    names = [page_name(name) for name in ODD_NAMES]
    assert len({name.lower() for name in names}) == len(ODD_NAMES)
    for name in names:
        assert re.fullmatch(r"[a-z0-9][a-z0-9._~-]{0,63}\.html", name)
        assert not re.fullmatch(r"(con|prn|aux|nul|com\d|lpt\d)\..*", name)


def test_pages_of_odd_names_stay_in_the_folder(trading_run: RunResult, tmp_path: Path) -> None:
    bills = tuple(
        dataclasses.replace(trading_run.bills[0], participant_id=name) for name in ODD_NAMES
    )
    run = dataclasses.replace(trading_run, bills=bills)
    pages = write_members(run, tmp_path / "members")
    assert set(pages) == set(ODD_NAMES)
    written = {f"members/{path.name}" for path in (tmp_path / "members").iterdir()}
    assert written == set(pages.values())
    assert [path.name for path in tmp_path.iterdir()] == ["members"]
    page = (tmp_path / pages['<script>alert("1")</script>']).read_text(encoding="utf-8")
    assert "<script" not in page
    assert "&lt;script&gt;" in page


def test_a_write_failure_is_an_expected_error(trading_run: RunResult, tmp_path: Path) -> None:
    (tmp_path / "members").write_text("in the way")
    with pytest.raises(StoreError, match="members: cannot be written"):
        write_members(trading_run, tmp_path / "members")
