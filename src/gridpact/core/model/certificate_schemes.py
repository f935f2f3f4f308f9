"""Built-in certificate schemes. A zone either names one or defines its own."""

from gridpact.core.model.certificates import Scheme

MWH = 1_000_000
"""One megawatt-hour, in Wh."""
SOLAR = ("pv-rooftop", "pv-utility")
RENEWABLE = [
    "biomass",
    "geothermal",
    "hydro",
    *SOLAR,
    "wind-offshore",
    "wind-onshore",
]

SCHEMES = {
    scheme.scheme: scheme
    for scheme in (
        Scheme(
            scheme="granular",
            certificate_wh=1,
            technologies=sorted([*RENEWABLE, "storage"]),
            valid_days=365,
            transfers_max=0,
            same_slot=1,
            with_trades=1,
            correctable_days=60,
            official=0,
        ),
        Scheme(
            scheme="eu-go",
            certificate_wh=MWH,
            technologies=[*RENEWABLE],
            valid_days=365,
            transfers_max=0,
            same_slot=0,
            with_trades=0,
            correctable_days=60,
            official=0,
        ),
        Scheme(
            scheme="cn-gec",
            certificate_wh=MWH,
            technologies=[name for name in RENEWABLE if name != "hydro"],
            valid_days=730,
            transfers_max=1,
            same_slot=0,
            with_trades=0,
            correctable_days=60,
            official=0,
        ),
    )
}
"""Built-in schemes by name."""
