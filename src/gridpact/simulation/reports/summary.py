"""The one JSON object of a run, for other tools."""

from __future__ import annotations

from dataclasses import asdict
from math import isfinite
from pathlib import Path

from gridpact.core.model import RunResult
from gridpact.core.version import __version__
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
        "days": scenario.days,
        "slots": len(result.slots),
        "participants": len(scenario.members),
        "orders": totals.orders,
        "trades": totals.trades,
        "traded_wh": totals.traded_wh,
        "seller_gain_pct": result.gains.seller_gain_pct,
        "buyer_saving_pct": result.gains.buyer_saving_pct,
        "energy_residual_wh": result.energy_residual_wh,
        "money_residual_nano": result.money_residual_nano,
        "grid": _grid(result),
        "homes": _homes(result),
        "forecast": _forecast(result),
        "credit_notes": {
            "count": len(result.credits),
            "change_nano": sum(each.note.change.total_nano for each in result.credits),
        },
        "certificates": _certificates(result),
        "origins": _origins(result),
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


def _grid(result: RunResult) -> dict[str, object] | None:
    totals = grid_totals(result)
    if totals is None or result.grid is None:
        return None
    return {"network": result.grid.reference, **{name: getattr(totals, name) for name in OF_GRID}}


def _origins(result: RunResult) -> dict[str, int] | None:
    if not result.origins:
        return None
    sums = ("bought_wh", "near_wh", "green_wh")
    return {name: sum(getattr(one, name) for one in result.origins) for name in sums}


def _certificates(result: RunResult) -> dict[str, object] | None:
    found = result.certificates
    if found is None:
        return None
    sums = ("generated_wh", "issued", "retired", "expired", "withdrawn")
    return {
        "scheme": found.scheme,
        "certificate_wh": found.certificate_wh,
        **{name: found.total(name) for name in sums},
        "used_wh": found.used_wh,
        "matched_permille": found.matched_permille,
        "premiums_nano": found.premiums_nano,
        "turnover_nano": found.turnover_nano,
        "by_technology": {
            technology: {name: getattr(source, name) for name in sums}
            for technology, source in found.sources.items()
        },
    }


def _homes(result: RunResult) -> dict[str, object] | None:
    if not result.homes:
        return None
    return {
        "count": len(result.homes),
        "charged_wh": sum(home.charged_wh for home in result.homes),
        "discharged_wh": sum(home.discharged_wh for home in result.homes),
        "shortfalls": sum(len(home.shortfalls) for home in result.homes),
    }


def _forecast(result: RunResult) -> dict[str, object] | None:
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
