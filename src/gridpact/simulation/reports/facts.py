"""Key figures of a run, as shown both in the terminal and in `report.md`."""

from gridpact.core.model import CertificateResult, LineKind, RunResult
from gridpact.core.text.amounts import (
    count_text,
    counted,
    energy_text,
    kwh_text,
    money_with_code,
    percent_text,
    real_text,
    seconds_text,
)
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.times import days_text
from gridpact.simulation.reports.baseline import collect_baseline_facts
from gridpact.simulation.reports.changes import PENALTIES
from gridpact.simulation.reports.consensus import collect_consensus_facts
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.page.allowance_section import allowances_sentence
from gridpact.simulation.reports.physics import (
    NO_CURTAILMENT,
    can_curtail,
    carbon_sentence,
    carbon_totals,
    credits_sentence,
    describe_spot_check,
    grid_totals,
    is_naive_forecast,
    shortfalls_text,
)
from gridpact.simulation.reports.totals import elapsed_s, refusals_text, totals_of

DOT = "\N{MIDDLE DOT}"


def heading_of(result: RunResult, *, is_short: bool = False) -> str:
    """Return a heading with the scenario, days, member count, slot count and engine."""
    scenario, run = result.scenario, result.consensus
    members = counted(len(scenario.members), "member")
    size = (days_text(result), members, counted(len(result.slots), "slot"))
    if is_short:
        size = (counted(scenario.days, "day"), members, scenario.mechanism)
    engine = f"{run.protocol} ({run.profile}), simulated" if run else f"{result.engine} engine"
    return f" {DOT} ".join((scenario.name, *size, engine))


def facts_of(result: RunResult) -> dict[str, str]:
    """Return the run's key figures by label, omitting those that do not apply."""
    totals = totals_of(result)
    market = market_report(result)
    energy_facts = {
        market.consumption.capitalize(): f"{kwh_text(totals.load_wh)} kWh; "
        f"{market.generation} {kwh_text(totals.pv_wh)} kWh; "
        f"from grid {kwh_text(totals.grid_import_wh)} kWh, "
        f"to grid {kwh_text(totals.grid_export_wh)} kWh",
    }
    market_facts = {"Rules": market.rules} | market.facts() | energy_facts
    market_facts |= collect_baseline_facts(result)
    return market_facts | _collect_physical_facts(result) | _collect_ledger_facts(result)


def _collect_physical_facts(result: RunResult) -> dict[str, str]:
    facts = {}
    grid = grid_totals(result)
    if grid is not None:
        facts["Grid"] = (
            f"{real_text(grid.vm_min_pu, 3)} to {real_text(grid.vm_max_pu, 3)} pu, "
            f"loading up to {real_text(grid.loading_max_percent, 1)}{NO_BREAK}%, "
            f"losses {energy_text(grid.losses_wh)}"
            if grid.is_complete
            else f"no totals; solved in {counted(grid.converged_slots, 'slot')} of {grid.slots:,}"
        )
        curtailed = "nothing" if can_curtail(result) else NO_CURTAILMENT
        if grid.has_curtailed:
            at = f", most at {grid.most_cut_at}" if grid.most_cut_at else ""
            curtailed = f"{energy_text(grid.curtailed_wh)} of {counted(grid.cuts, 'trade')}{at}"
        if grid.violations:
            despite = " despite curtailment" if grid.has_curtailed else ""
            curtailed += f"; {counted(grid.violations, 'limit')} violated{despite}"
        facts["Curtailed"] = curtailed
    if result.homes:
        into_wh = sum(home.charged_wh for home in result.homes)
        out_wh = sum(home.discharged_wh for home in result.homes)
        facts["Homes"] = (
            f"{counted(len(result.homes), 'member')} with batteries, loads or vehicles; batteries "
            f"charged {energy_text(into_wh)}, discharged {energy_text(out_wh)}; "
            f"{shortfalls_text(result)}"
        )
    carbon = carbon_totals(result)
    if carbon is not None:
        facts["Carbon"] = carbon_sentence(carbon)
    if result.origins:
        facts["Partners"] = origins_sentence(result)
    if result.certificates is not None:
        facts["Certificates"] = certificates_sentence(result.certificates)
        premiums_nano = result.certificates.premiums_nano
        if premiums_nano:
            paid = money_with_code(premiums_nano, result.scenario.currency)
            facts["Premiums"] = f"{paid} paid by members to take over other members' certificates"
    if result.allowances:
        facts["Allowances"] = allowances_sentence(result)
    errors = result.forecast
    if errors.values:
        facts["Forecast"] = f"mean absolute error {real_text(errors.mae_wh, 1)} Wh"
        if not is_naive_forecast(result):
            skill = real_text(100 * errors.skill, 1, signed=True)
            naive = real_text(errors.naive_mae_wh, 1)
            facts["Forecast"] += f", naive {naive} Wh; skill {skill}{NO_BREAK}%"
    # Fines and premiums also follow a bill on a credit note, but they have facts of their own.
    additions = PENALTIES | {LineKind.PREMIUM}
    corrections = [
        credit
        for credit in result.credits
        if not credit.lines or any(line.kind not in additions for line in credit.lines)
    ]
    if corrections:
        change = sum(credit.note.change.total_nano for credit in corrections)
        facts["Corrections"] = (
            f"{credits_sentence(corrections)}, by "
            f"{money_with_code(change, result.scenario.currency, signed=True)} in total"
        )
    return facts


def origins_sentence(result: RunResult) -> str:
    """Describe the local and the certified share of the energy bought from members."""
    bought_wh = sum(origin.bought_wh for origin in result.origins)
    near = percent_text(sum(origin.near_wh for origin in result.origins), bought_wh)
    sentence = f"{near} of the energy bought from members came from the buyer's own area"
    if result.certificates is None:
        return sentence
    green = percent_text(sum(origin.green_wh for origin in result.origins), bought_wh)
    return f"{sentence}, {green} from certified plants"


def certificates_sentence(found: CertificateResult) -> str:
    """Describe the certificates issued and retired, and the share of consumption they match."""
    unit = (
        "Wh"
        if found.certificate_wh == 1
        else f"certificates of {kwh_text(found.certificate_wh)} kWh"
    )
    issued, retired = found.total("issued"), found.total("retired")
    sentence = f"{count_text(issued)} {unit} issued, {count_text(retired)} retired"
    if found.matched_permille is None:
        return sentence
    share = real_text(found.matched_permille / 10, 1)
    return f"{sentence}; {share}{NO_BREAK}% of consumption matched in the same slot"


def _format_carbon_residual(result: RunResult) -> str:
    if result.carbon is None:
        return ""
    return f", carbon {count_text(result.carbon.residual_ug)} \N{MICRO SIGN}g"


def _collect_ledger_facts(result: RunResult) -> dict[str, str]:
    timings = result.timings_s
    currency = result.scenario.currency
    grid = f", power flow {seconds_text(timings['grid'])}" if timings.get("grid") else ""
    ledger = result.ledger
    blocks = "none" if ledger.path is None else counted(ledger.height, "block")
    facts = collect_consensus_facts(result, result.consensus) if result.consensus else {}
    if result.spot_check:
        facts["Spot check"] = describe_spot_check(result.spot_check)
    if result.anchoring:
        facts["Anchoring"] = f"{counted(result.anchoring.blocks, 'block')} on a parent chain"
    return facts | {
        "Ledger": f"{blocks}, {counted(ledger.transactions, 'transaction')}; "
        f"{refusals_text(result)}",
        **({"Market root": ledger.market_state_root} if ledger.path is not None else {}),
        "Residuals": f"energy {count_text(result.energy_residual_wh)} Wh, "
        f"money {count_text(result.money_residual_nano)} nano-{currency}"
        f"{_format_carbon_residual(result)}",
        "Time": f"{seconds_text(elapsed_s(result))}, of which clearing "
        f"{seconds_text(timings.get('clearing', 0.0))}{grid}",
    }
