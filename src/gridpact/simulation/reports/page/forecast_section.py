"""Section of the HTML report on forecast errors."""

from gridpact.core.model import Forecasting, RunResult
from gridpact.core.text.amounts import count_text, real_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.page.elements import Heading, Section, pairs, wide_table
from gridpact.simulation.reports.physics import forecast_sentence, is_naive_forecast

KIND_TEXTS = {
    Forecasting.SEASONAL_NAIVE: "seasonal naive: the same slot of an earlier day",
    Forecasting.LEARNED: "learned: boosted trees trained on past readings",
    Forecasting.BACKTESTED: "backtested: the most accurate of three rules, as for real members",
}


def forecasts_section(result: RunResult) -> Section | None:
    """Show errors and skill of forecasts; None when nothing was compared."""
    errors = result.forecast
    if not errors.values:
        return None
    comparison = {
        "Same, for the naive forecast": f"{real_text(errors.naive_mae_wh, 1)}{NO_BREAK}Wh",
        "Skill": f"{real_text(100 * errors.skill, 1, signed=True)}{NO_BREAK}%; 100 is perfect, "
        "and 0 equals the naive forecast",
    }
    facts = {
        "Forecast": KIND_TEXTS[result.scenario.forecasting],
        "Compared": f"{count_text(errors.values)} values of net energy, one per member and slot",
        "Mean absolute error": f"{real_text(errors.mae_wh, 1)}{NO_BREAK}Wh",
        **({} if is_naive_forecast(result) else comparison),
        "Root mean square error": f"{real_text(errors.rmse_wh, 1)}{NO_BREAK}Wh",
        "Bias": f"{real_text(errors.bias_wh, 1, signed=True)}{NO_BREAK}Wh; positive if the "
        "forecast was too high",
    }
    body = joined(tag("p", forecast_sentence(result)), pairs(facts), _quantiles(result))
    return Section("forecasts", "Forecasts", body)


def _quantiles(result: RunResult) -> Html:
    """Render the calibration and pinball loss of each quantile; empty if there are none."""
    errors = result.forecast
    if not errors.pinball_wh:
        return Html()
    rows = (
        (
            f"{real_text(100 * level, 0)}{NO_BREAK}%",
            f"{real_text(100 * errors.below.get(level, float('nan')), 1)}{NO_BREAK}%",
            real_text(loss, 2),
        )
        for level, loss in sorted(errors.pinball_wh.items())
    )
    headings = (
        Heading("Quantile"),
        Heading("Readings at or below it"),
        Heading("Mean pinball loss", "Wh"),
    )
    return joined(tag("h3", "Quantiles"), wide_table("Quantiles", headings, rows))
