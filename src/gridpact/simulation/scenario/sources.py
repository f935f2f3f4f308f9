"""Names and hashes of a scenario's data files, which identify the inputs of a run."""

from typing import TYPE_CHECKING

from gridpact.energy.grid.reference import list_network_files
from gridpact.energy.metering.series import describe_source

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Scenario


def list_sources(scenario: Scenario, profile_sources: Sequence[str]) -> tuple[str, ...]:
    """Return `NAME SHA256` for the files of profiles, prices, weather, network and carbon."""
    prices = (source for series in scenario.price_series for source in series.sources)
    sources = [*profile_sources, *dict.fromkeys(prices)]
    weather, network, carbon = scenario.weather, scenario.network, scenario.carbon
    if weather is not None and weather.source and weather.source not in profile_sources:
        sources.append(weather.source)
    files = [] if network is None else list_network_files(network.reference, network.folder)
    if carbon is not None and carbon.imports is not None:
        files.append(carbon.imports)
    return (*sources, *(describe_source(file) for file in files if file.is_file()))
