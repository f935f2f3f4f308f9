"""The comparison as one JSON object, for other tools."""

from dataclasses import asdict

from gridpact.core.version import __version__
from gridpact.simulation.comparison.metrics import Comparison, MarketDay, differences
from gridpact.simulation.comparison.rows import SHADING_PERCENT

FIGURES = (
    *("rules", "gain_nano", "plant_gain_nano", "paid_nano", "received_nano"),
    *("load_wh", "traded_wh", "shared_later_wh", "grid_import_wh", "self_sufficiency_permille"),
    *("gini_permille", "shading_gain_nano", "import_peak_w", "import_peak_at", "losses_wh"),
    *("transactions", "transaction_bytes", "elapsed_s", "engine"),
    *("paid_without_market_nano", "received_without_market_nano", "charges_saved_nano"),
    *("netting_nano", "net_import_wh", "violations", "vm_max_pu", "curtailed_wh", "spilled_wh"),
    *("final_energy_nano", "unsolved_slots"),
)
"""Attributes of `MarketDay` that are exported under their own names."""


def comparison_json(comparison: Comparison) -> dict[str, object]:
    """Return the object of `compare markets --json`; missing values are None."""
    shading = {"member": comparison.shading, "percent": SHADING_PERCENT}
    return {
        "version": __version__,
        "scenario": comparison.scenario,
        "day": comparison.day,
        "seed": comparison.seed,
        "currency": comparison.currency,
        "participants": comparison.members,
        "slots": comparison.slots,
        "markets": {day.market: _summarize_market(comparison, day) for day in comparison.days},
        "refused": {name: list(reasons) for name, reasons in comparison.refused.items()},
        "shading": shading if comparison.shading else None,
        "remarks": [f"{market}: {words}" for market, words in differences(comparison)],
    }


def _summarize_market(comparison: Comparison, day: MarketDay) -> dict[str, object]:
    worst_off, worst_nano = day.worst_off
    return {
        **{name: getattr(day, name) for name in FIGURES},
        "gain_over_sharing_nano": comparison.compute_added_nano(day),
        "losers": day.losers,
        "worst_off": {"participant": worst_off, "gain_nano": worst_nano},
        "carbon": None if day.carbon is None else asdict(day.carbon),
        "gains_nano": day.gains_nano,
    }
