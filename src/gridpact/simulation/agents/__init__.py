"""Decision logic of simulated participants: forecasting, home planning and quoting."""

from gridpact.operations.agents.seasonal import forecast_errors, seasonal_path
from gridpact.simulation.agents.gradient_boosting import LearnedForecast
from gridpact.simulation.agents.lp_planner import LinearSolver
from gridpact.simulation.agents.planner import HomePlanner
from gridpact.simulation.agents.prices import expected_prices
from gridpact.simulation.agents.quote_strategies import next_shade, quotes
from gridpact.simulation.agents.solar import pv_energy_wh, pv_simple

__all__ = [
    "HomePlanner",
    "LearnedForecast",
    "LinearSolver",
    "expected_prices",
    "forecast_errors",
    "next_shade",
    "pv_energy_wh",
    "pv_simple",
    "quotes",
    "seasonal_path",
]
