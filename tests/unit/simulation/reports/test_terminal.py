"""Terminal summary: its numbers, and its layout on narrow and ASCII-only terminals."""

import dataclasses
import io
from pathlib import Path

import pytest
from rich.console import Console
from tests.unit.simulation.reports.conftest import LINE, slot

from gridpact.apps.cli.output import trading_display
from gridpact.core.model import FeePayer, RunResult, SharedEnergy
from gridpact.simulation.reports.terminal import RunSummary, RunTable, slot_line


def render_table(result: RunResult, width: int, encoding: str = "utf-8") -> str:
    out = io.TextIOWrapper(io.BytesIO(), encoding=encoding, newline="\n")
    console = Console(file=out, width=width, color_system=None, legacy_windows=False)
    console.print(RunTable(result, Path("out/report.html")), crop=False)
    out.flush()
    buffer = out.buffer
    assert isinstance(buffer, io.BytesIO)
    return buffer.getvalue().decode(encoding)


@pytest.mark.parametrize("width", [80, 100, 200])
def test_fits_and_keeps_hashes_whole(trading_run: RunResult, width: int) -> None:
    text = render_table(trading_run, width)
    assert max(map(len, text.splitlines())) <= width
    assert f"--root {trading_run.ledger.record_hash}" in text
    assert trading_run.ledger.market_state_root in text


def test_headings_wrap_before_amounts(trading_run: RunResult) -> None:
    """At 60 columns the headings must wrap, but every digit still fits."""
    lines = render_table(trading_run, 60).splitlines()
    assert not any("feed-in, retail only" in line for line in lines)
    (sellers,) = (line for line in lines if line.startswith("Sellers received"))
    assert sellers.split()[2:] == ["0.0950", "0.0500", "+0.0450", "+90.0", "%"]


def test_amounts_have_lines_of_their_own_where_columns_do_not_fit(trading_run: RunResult) -> None:
    lines = render_table(trading_run, 40).splitlines()
    place = lines.index("Sellers received, EUR")
    assert [line.split()[-1] for line in lines[place + 1 : place + 4]] == [
        *("0.0950", "0.0500", "+0.0450")
    ]
    root = trading_run.ledger.record_hash
    assert f"  --root {root}" in lines, "a copied command has no line break in its hash"
    assert max(len(line) for line in lines if root not in line) <= 40


def test_lines_have_no_spaces_at_their_ends(full_run: RunResult) -> None:
    facts = render_table(full_run, 80).split("Rules", 1)[1]
    assert not any(line.endswith(" ") for line in facts.splitlines())


def with_bills(result: RunResult, **differences: int) -> RunResult:
    """Return the run with one bill per name, with the given difference from the baseline."""
    (some, *_) = result.bills
    bills = tuple(
        dataclasses.replace(
            some, participant_id=name, baseline_nano=some.bill.total_nano - difference
        )
        for name, difference in differences.items()
    )
    return dataclasses.replace(result, bills=bills)


@pytest.mark.parametrize(
    ("differences", "line"),
    [
        (
            {"ann": 50_000_000, "ben": 2_000_000_000, "cem": -10_000_000},
            "2 of 3 members gained 2.05 EUR, 1 lost 0.0100 EUR.",
        ),
        ({"ann": 50_000_000, "ben": 5_000_000}, "Both members gained, 0.0550 EUR in total."),
        ({"ann": 50_000_000, "ben": 4_999_999}, "1 of 2 members gained 0.0500 EUR, 1 unchanged."),
        (
            {"ann": 9_000_000_000, "ben": -1, "cem": -(10**9)},
            "1 of 3 members gained 9.00 EUR, 1 lost 1.00 EUR, 1 unchanged.",
        ),
        ({"ann": 5_000_000_000}, "1 of 1 member gained 5.00 EUR."),
        (
            {"ann": 0, "ben": -(10**9)},
            "Nobody gained: 1 of 2 members lost 1.00 EUR, 1 unchanged.",
        ),
        ({"ann": 1, "ben": -1}, "Nobody gained from the market, and nobody lost."),
        ({"ann": 0}, "Nobody gained from the market, and nobody lost."),
    ],
)
def test_opens_with_gains_and_losses(
    trading_run: RunResult, differences: dict[str, int], line: str
) -> None:
    lines = render_table(with_bills(trading_run, **differences), 80, "ascii").splitlines()
    assert lines[:2] == ["", line]
    why = "because readings arrived after"
    assert (why in " ".join(lines[2:6])) == (" lost " in line)


def test_names_the_largest_and_smallest_gain(trading_run: RunResult) -> None:
    run = with_bills(trading_run, ann=3_000_000, ben=2_000_000_000, cem=50_000_000)
    assert render_table(run, 80).splitlines()[2] == ("Gained most: ben, 2.00 EUR")
    nothing = render_table(with_bills(trading_run, ann=0, ben=0), 80)
    assert "most" not in nothing.split("Sellers received")[0]


def test_says_why_nobody_gained(trading_run: RunResult) -> None:
    """If nobody feeds energy in, there is nothing to trade."""
    slots = slot(0, traded_wh=0), slot(1, traded_wh=0)
    run = dataclasses.replace(with_bills(trading_run, ann=0, ben=0), slots=slots)
    assert render_table(run, 100).splitlines()[1] == (
        "Nobody gained from the market, and nobody lost: nobody fed energy in."
    )


def test_prints_five_warnings_and_points_to_the_rest(trading_run: RunResult) -> None:
    remarks = tuple(f"day-{number}.csv: 2 readings are missing" for number in range(1, 8))
    lines = render_table(dataclasses.replace(trading_run, remarks=remarks), 80).splitlines()
    place = lines.index(f"! {remarks[0]}")
    assert lines[place : place + 7] == [
        *(f"! {remark}" for remark in remarks[:5]),
        "  and 2 more in report.html",
        "",
    ]
    assert not any(line.startswith("!") for line in render_table(trading_run, 80).splitlines())


def test_reports_the_gains_from_the_market(trading_run: RunResult) -> None:
    text = render_table(trading_run, 100)
    assert "Sellers received" in text
    assert "+90.0 %" in text
    assert "\N{MINUS SIGN}25.0 %" in text
    assert "0.5 kWh in 1 trade, 25.0 % of consumption" in text
    assert "0.1900 EUR/kWh; feed-in 0.10, retail 0.30" in text
    assert "12 blocks, 1,234 transactions; 1,232 accepted, 2 rejected (expired 2)" in text
    assert "energy 0 Wh, money 0 nano-EUR" in text
    assert "6.0 s, of which clearing 250 ms" in text


def test_reports_shared_energy_and_the_fee_payer(trading_run: RunResult) -> None:
    first, *others = trading_run.slots
    shared = SharedEnergy(
        surplus_wh=900,
        need_wh=900,
        shared_wh=900,
        contracted_wh=400,
        turnover_nano=0,
        price_micro_per_kwh=None,
    )
    none = SharedEnergy(0, 0, 0, 0, 0, None)
    slots = (
        dataclasses.replace(first, shared=shared),
        *(dataclasses.replace(slot, shared=none) for slot in others),
    )
    scenario = dataclasses.replace(trading_run.scenario, fee_payer=FeePayer.SELLER)
    text = render_table(dataclasses.replace(trading_run, slots=slots, scenario=scenario), 120)
    assert "0.9 kWh, 45.0 % of consumption: 0.4 kWh in 1 trade, the rest shared" in text
    assert "EUR/kWh; the seller pays it" in text


def test_commands_can_be_typed(trading_run: RunResult) -> None:
    text = render_table(trading_run, 200)
    root = trading_run.ledger.record_hash
    assert f"gridpact ledger audit 'out/a b/ledger' --root {root}\n" in text
    assert "gridpact ledger prove 'out/a b/ledger' --bill ann -o ann.proof\n" in text
    assert f"gridpact verify ann.proof --root {root}\n" in text
    assert "out/report.html" in text


def test_wrapped_commands_have_line_continuations(trading_run: RunResult) -> None:
    root = trading_run.ledger.record_hash
    assert f"gridpact verify ann.proof \\\n  --root {root}\n" in render_table(trading_run, 80)


def test_plain_terminal_gets_plain_characters(trading_run: RunResult) -> None:
    text = render_table(trading_run, 80, "ascii")
    assert "-25.0 %" in text
    assert "?" not in text


def test_name_is_not_markup(trading_run: RunResult) -> None:
    assert trading_run.scenario.name in render_table(trading_run, 80)


def test_empty_run_has_no_percentages(empty_run: RunResult) -> None:
    text = render_table(empty_run, 80)
    assert text.count("n/a") == 3
    assert "gridpact ledger audit" in text
    assert "gridpact ledger prove" not in text


def test_grid_curtailment_and_corrections_have_their_lines(full_run: RunResult) -> None:
    full_run.timings_s["grid"] = 0.75
    text = render_table(full_run, 200)
    for fact in (
        "no totals; solved in 1 slot of 2",
        f"0.120 kWh of 1 trade, most at {LINE}",
        "cannot carry the load in 1 of 2 slots",
        "2 members with batteries, loads or vehicles; batteries charged 10.0 kWh",
        "discharged 9.0 kWh",
        "1 shortfall",
        "mean absolute error 84.0 Wh, naive 96.0 Wh; skill +12.5 %",
        "1 bill of 1 member was corrected after it was issued, by +0.0150 EUR in total",
        "power flow 750 ms",
    ):
        assert fact in text


def test_a_run_without_them_has_no_such_lines(trading_run: RunResult) -> None:
    text = render_table(trading_run, 100)
    for label in ("Grid", "Curtailed", "Homes", "Forecast", "Corrections", "power flow"):
        assert label not in text


def test_the_short_summary_has_one_hash_and_keeps_every_warning(full_run: RunResult) -> None:
    out = io.StringIO()
    Console(file=out, width=80).print(RunSummary(full_run, Path("out/report.html")), crop=False)
    text = out.getvalue()
    assert max(map(len, text.splitlines())) <= 80
    assert len(text.splitlines()) < len(render_table(full_run, 80).splitlines()) - 15
    assert full_run.ledger.record_hash in text
    assert full_run.ledger.market_state_root not in text
    for words in ("cannot carry the load", "0.120 kWh", "1 shortfall", *full_run.remarks[:1]):
        assert words in " ".join(text.split())


def test_slot_line_has_time_price_and_energies(full_run: RunResult) -> None:
    first, second = full_run.slots
    assert slot_line(first, "Europe/Berlin", "EUR") == (
        "2016-06-09 00:00  0.1900 EUR/kWh  0.50 kWh traded  0.12 kWh curtailed"
    )
    assert slot_line(dataclasses.replace(second, grid=None), "+00:00", "EUR") == (
        "2016-06-08 22:15  0.00 kWh traded"
    )


def test_display_follows_the_slots_on_a_terminal(full_run: RunResult) -> None:
    out = io.StringIO()
    console = Console(file=out, force_terminal=True, width=120, _environ={"TERM": "xterm"})
    with trading_display(full_run.scenario, quiet=False, console=console) as show:
        show(1, 2, full_run.slots[0])
    assert "1/2" in out.getvalue()
    assert "0.50 kWh traded  0.12 kWh curtailed" in out.getvalue()


@pytest.mark.parametrize("quiet", [True, False])
def test_display_is_silent_without_a_terminal(
    full_run: RunResult, quiet: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    with trading_display(full_run.scenario, quiet=quiet) as show:
        show(1, 2, full_run.slots[0])
    captured = capsys.readouterr()
    assert (captured.out, captured.err) == ("", "")
