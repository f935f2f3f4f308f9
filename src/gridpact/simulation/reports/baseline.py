"""Texts and figures on the paired run without a market, from which all gains are measured."""

from bisect import bisect_left, bisect_right
from operator import attrgetter
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import counted, energy_text, money_with_code, real_text
from gridpact.simulation.reports.export.columns import HOMES, SLOTS
from gridpact.simulation.reports.export.tables import build_frame, frame_of
from gridpact.simulation.reports.off_bill import describe_grid_charges
from gridpact.simulation.reports.totals import accounts_of, all_accounts, find_import_peak_w
from gridpact.simulation.reports.winners import change_of
from gridpact.simulation.scenario.profiles import has_planners

if TYPE_CHECKING:
    import polars as pl

    from gridpact.core.model import RunResult
    from gridpact.simulation.reports.totals import Account

WITHOUT_MARKET = (
    "The same scenario and seed, simulated without a market: nothing is curtailed, households plan "
    "by the grid's tariffs, and all energy is sold at the feed-in tariff and bought at the retail "
    "tariff. A household uses the plain controller there if its own planner would cost more. "
    "Gains also count the difference in the energy that is left in batteries and cars at the end."
)
"""Glossary entry for the baseline of all gains."""
SHARES_NOTHING = (
    "The baseline shares nothing: without the market, members buy from the grid and sell to it."
)
"""Qualification of the gain with which a report opens."""
AGAINST_PLAIN = "measured against the plain controller, which beats the planner without a market"
"""Explanation of the gains of the homes that `list_plain_homes` returns."""
FORESIGHT = (
    "homes plan with perfect foresight, with and without sharing, so their costs can be lower "
    "than with the forecasts that order books use"
)

PAIRED_COLUMNS = {
    "missing_wh": "missing_without_market_wh",
    "unfinished_wh": "unfinished_without_market_wh",
    "cold_mkh": "cold_without_market_mkh",
    "stored_left_wh": "stored_left_without_market_wh",
    "heat_left_wh": "heat_left_without_market_wh",
}
"""Columns of the table `homes` that no bill prices, and their names for the paired run."""
RESERVE_TOLERANCE_WH = 50
"""Difference of a reserve that is not reported: it is worth about a cent."""
UNPRICED = {"missing_wh": "Missed energy", "cold_mkh": "Too cold", "heat_left_wh": "Heat left"}
"""Labels of the `PAIRED_COLUMNS` that gains do not price either."""


def list_plain_homes(homes: pl.DataFrame, homes_without_market: pl.DataFrame) -> list[str]:
    """Return the ids of the homes whose planner the plain controller replaces in the paired run."""
    both = homes.join(homes_without_market, on="participant")
    return sorted(both["participant"].filter(both["planning"] != both["planning_right"]))


def describe_baseline(result: RunResult) -> str:
    """Return a sentence that names the baseline of the gains."""
    words = "Compared with the feed-in and retail tariffs alone, for the same meter readings."
    if result.changed_members:
        words = (
            "Compared with the same days simulated without a market, in which the meter readings "
            f"of {counted(len(result.changed_members), 'member')} differ."
        )
    if count := sum(member.tariff is not None for member in result.scenario.members):
        words += f" Bills and gains follow the own tariff of {counted(count, 'member')}."
    return words


def describe_own_readings(result: RunResult, account: Account, at_tariffs: str) -> str:
    """Describe the market's effect on a member's readings, and the curtailed generation.

    Args:
        at_tariffs: the formatted size of `account.at_tariffs_nano`.
    """
    sentences = []
    if account.participant_id in result.changed_members:
        verb = "cost" if account.at_tariffs_nano < 0 else "earned"
        sentences.append(
            "Your meter readings differ without the market. At the grid's tariffs alone, the "
            f"readings on this bill would have {verb} you {at_tariffs}."
        )
    if account.spilled_wh or account.spilled_without_market_wh:
        sentences.append(
            f"Of your generation, {energy_text(account.spilled_wh)} had to be switched off, "
            f"against {energy_text(account.spilled_without_market_wh)} without the market."
        )
    # Homes are sorted by id; a scan for each member's page would take quadratic time.
    name, key = account.participant_id, attrgetter("participant_id")
    homes, alone = (
        build_frame(run[bisect_left(run, name, key=key) : bisect_right(run, name, key=key)], HOMES)
        for run in (result.homes, result.homes_without_market)
    )
    facts = _compare_final_energy(homes, alone, account, result.scenario.currency)
    facts |= compare_homes(homes, alone)
    sentences += [f"{label}: {text}." for label, text in facts.items()]
    return " ".join(sentences)


def compare_homes(homes: pl.DataFrame, homes_without_market: pl.DataFrame) -> dict[str, str]:
    """Return by label the controllers and the unpriced figures that differ between the runs."""
    figures, facts = _sum_paired_columns(homes, homes_without_market), {}
    if count := len(list_plain_homes(homes, homes_without_market)):
        owners = f"{count:,} of {len(homes):,} homes with devices"
        subject = "the home with devices" if len(homes) == 1 else owners
        facts["Baseline"] = f"the gain of {subject} is {AGAINST_PLAIN}"
    for column, label in UNPRICED.items():
        values = figures[column], figures[PAIRED_COLUMNS[column]]
        if abs(values[0] - values[1]) > (RESERVE_TOLERANCE_WH if column == "heat_left_wh" else 0):
            own, paired = (
                f"{real_text(value / 1000, 1)} K h" if column == "cold_mkh" else energy_text(value)
                for value in values
            )
            facts[label] = f"{own}, without the market {paired}; not priced in the gain"
    return facts


def _compare_final_energy(
    homes: pl.DataFrame, homes_without_market: pl.DataFrame, account: Account, currency: str
) -> dict[str, str]:
    """Return by label the final energy of both runs and its value; empty if that rounds to 0.00."""
    if not change_of(account.final_energy_nano):
        return {}
    figures, facts = _sum_paired_columns(homes, homes_without_market), {}
    for column, label in (("stored_left_wh", "Still stored"), ("unfinished_wh", "Still needed")):
        own_wh, paired_wh = figures[column], figures[PAIRED_COLUMNS[column]]
        if own_wh != paired_wh:
            facts[label] = f"{energy_text(own_wh)}, without the market {energy_text(paired_wh)}"
    amount = money_with_code(account.final_energy_nano, currency, signed=True)
    # Microgrids have no table of homes, and so no lines with the energies.
    cause = "this difference" if facts else "the difference in stored energy"
    return facts | {"Final energy": f"{amount} for {cause}, in the gain but on no bill"}


def describe_final_energy_column(result: RunResult) -> str:
    """Return the note on amounts without the market that include final energy; empty if none do."""
    if not any(change_of(account.final_energy_nano) for account in accounts_of(result)):
        return ""
    return (
        "Amounts without the market are adjusted for the difference in the energy left in "
        "batteries and cars at the end."
    )


def summarize_baseline(result: RunResult) -> dict[str, int]:
    """Return the object `baseline` of `run.json`."""
    everybody, slots = all_accounts(result), frame_of(result, SLOTS)
    homes_without_market = build_frame(result.homes_without_market, HOMES)
    return {
        "changed_members": len(result.changed_members),
        "plain_homes": len(list_plain_homes(frame_of(result, HOMES), homes_without_market)),
        "difference_nano": everybody.difference_nano,
        "total_nano": everybody.total_nano,
        "without_market_nano": everybody.baseline_nano,
        "at_tariffs_nano": everybody.at_tariffs_nano,
        "final_energy_nano": everybody.final_energy_nano,
        "spilled_wh": everybody.spilled_wh,
        "spilled_without_market_wh": everybody.spilled_without_market_wh,
        "import_peak_w": find_import_peak_w(slots, "metered_net_wh"),
        "import_peak_without_market_w": find_import_peak_w(slots, "net_without_market_wh"),
        **_sum_paired_columns(frame_of(result, HOMES), homes_without_market),
    }


def has_foresight(result: RunResult) -> bool:
    """Return whether a run's homes plan with their actual energy instead of a forecast."""
    scenario = result.scenario
    return scenario.version == 1 and scenario.mechanism == "sharing" and has_planners(scenario)


def collect_baseline_facts(result: RunResult) -> dict[str, str]:
    """Return by label the figures that explain the gains beyond the bills; empty if none do."""
    figures, facts = summarize_baseline(result), {}
    if has_foresight(result):
        facts["Foresight"] = FORESIGHT
    if charges := describe_grid_charges(result):
        facts["Grid charges"] = charges
    if figures["spilled_wh"] or figures["spilled_without_market_wh"]:
        own, paired = (energy_text(figures[f"spilled{run}_wh"]) for run in ("", "_without_market"))
        facts["Spilled"] = f"{own}, without the market {paired}"
    homes = frame_of(result, HOMES), build_frame(result.homes_without_market, HOMES)
    facts |= _compare_final_energy(*homes, all_accounts(result), result.scenario.currency)
    if not result.changed_members:
        return facts
    peak_kw, baseline_kw = (
        real_text(figures[name] / 1000, 1)
        for name in ("import_peak_w", "import_peak_without_market_w")
    )
    facts["Peak import"] = f"{peak_kw} kW, without the market {baseline_kw} kW"
    return facts | compare_homes(*homes)


def _sum_paired_columns(homes: pl.DataFrame, homes_without_market: pl.DataFrame) -> dict[str, int]:
    sums = {}
    for column, paired_name in PAIRED_COLUMNS.items():
        sums[column] = int(homes[column].sum())
        sums[paired_name] = int(homes_without_market[column].sum())
    return sums
