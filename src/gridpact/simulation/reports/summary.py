"""Machine-readable summary of a run, as one JSON object."""

from dataclasses import asdict
from math import isfinite
from pathlib import Path

from gridpact.core.model import RunResult
from gridpact.core.version import __version__
from gridpact.simulation.reports.baseline import summarize_baseline
from gridpact.simulation.reports.consensus import summarize_consensus
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.physics import carbon_totals, grid_totals
from gridpact.simulation.reports.totals import elapsed_s, totals_of

TIMED = ("inputs", "compilation", "clearing", "grid", "ledger", "report")


OF_GRID = (
    *("converged_slots", "vm_min_pu", "vm_max_pu", "loading_max_percent", "losses_wh"),
    *("from_outside_wh", "curtailed_wh", "cuts", "violations"),
)
OF_FORECASTS = ("mae_wh", "rmse_wh", "bias_wh", "naive_mae_wh", "skill")


def run_json(result: RunResult, report_path: Path | None) -> dict[str, object]:
    """Return the object of `run --json`; parts that were not computed are None."""
    totals, carbon = totals_of(result), carbon_totals(result)
    scenario, ledger = result.scenario, result.ledger
    timings: dict[str, object] = dict.fromkeys(TIMED) | result.timings_s
    return {
        "version": __version__,
        "scenario": scenario.name,
        "seed": scenario.seed,
        "market": scenario.mechanism,
        "engine": result.engine,
        "consensus": result.consensus and summarize_consensus(result, result.consensus),
        "anchoring": result.anchoring and asdict(result.anchoring),
        "spot_check": _summarize_spot_check(result),
        "days": scenario.days,
        "slots": len(result.slots),
        "participants": len(scenario.members),
        "orders": totals.orders,
        "trades": totals.trades,
        "traded_wh": totals.traded_wh,
        "seller_gain_pct": result.gains.seller_gain_pct,
        "buyer_saving_pct": result.gains.buyer_saving_pct,
        "baseline": summarize_baseline(result),
        "energy_residual_wh": result.energy_residual_wh,
        "money_residual_nano": result.money_residual_nano,
        "grid": _summarize_grid(result),
        "homes": _summarize_households(result),
        "forecast": _summarize_forecast(result),
        "credit_notes": {
            "count": len(result.credits),
            "change_nano": sum(credit.note.change.total_nano for credit in result.credits),
        },
        "certificates": _summarize_certificates(result),
        "origins": _summarize_origins(result),
        "carbon": carbon and asdict(carbon),
        "allowances": [asdict(cycle) for cycle in result.allowances] or None,
        "market_state_root": ledger.market_state_root or None,
        "ledger": {
            "path": None if ledger.path is None else str(ledger.path),
            "height": ledger.height,
            "transactions": ledger.transactions,
            "state_root": ledger.state_root or None,
            "record_hash": ledger.record_hash or None,
        },
        "timings_s": timings | {"total": elapsed_s(result)},
        "receipts": dict(result.receipts),
        "bytes": {name: result.sizes.get(name) for name in ("envelopes", "payloads", "store")},
        "sources": list(result.sources),
        "remarks": list(result.remarks),
        "report": None if report_path is None else str(report_path),
    } | market_report(result).summary()


def _summarize_grid(result: RunResult) -> dict[str, object] | None:
    totals = grid_totals(result)
    if totals is None or result.grid is None:
        return None
    return {"network": result.grid.reference, **{name: getattr(totals, name) for name in OF_GRID}}


def _summarize_spot_check(result: RunResult) -> dict[str, object] | None:
    if (check := result.spot_check) is None:
        return None
    return asdict(check) | {"providers": [asdict(row) for row in check.providers]}


def _summarize_origins(result: RunResult) -> dict[str, int] | None:
    if not result.origins:
        return None
    sums = ("bought_wh", "near_wh", "green_wh")
    return {name: sum(getattr(origin, name) for origin in result.origins) for name in sums}


def _summarize_certificates(result: RunResult) -> dict[str, object] | None:
    certificates = result.certificates
    if certificates is None:
        return None
    sums = ("generated_wh", "issued", "retired", "expired", "withdrawn")
    return {
        "scheme": certificates.scheme,
        "certificate_wh": certificates.certificate_wh,
        **{name: certificates.total(name) for name in sums},
        "used_wh": certificates.used_wh,
        "matched_permille": certificates.matched_permille,
        "premiums_nano": certificates.premiums_nano,
        "turnover_nano": certificates.turnover_nano,
        "by_technology": {
            technology: {name: getattr(source, name) for name in sums}
            for technology, source in certificates.sources.items()
        },
    }


def _summarize_households(result: RunResult) -> dict[str, object] | None:
    if not result.homes:
        return None
    return {
        "count": len(result.homes),
        "charged_wh": sum(home.charged_wh for home in result.homes),
        "discharged_wh": sum(home.discharged_wh for home in result.homes),
        "shortfalls": sum(len(home.shortfalls) for home in result.homes),
    }


def _summarize_forecast(result: RunResult) -> dict[str, object] | None:
    errors = result.forecast
    if not errors.values:
        return None
    return {
        "values": errors.values,
        **{name: _finite(getattr(errors, name)) for name in OF_FORECASTS},
        "pinball_wh": {str(level): _finite(loss) for level, loss in errors.pinball_wh.items()},
        "below": {str(level): _finite(share) for level, share in errors.below.items()},
    }


def _finite(value: float) -> float | None:
    """Replace NaN and infinity, which JSON lacks, by None."""
    return value if isfinite(value) else None
