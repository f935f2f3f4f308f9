"""Carbon emission flow: attribution of emissions to consumers by tracing solved power flows.

The data types are in `core.model.carbon`.
"""

from gridpact.energy.carbon.allocation import allocate
from gridpact.energy.carbon.checks import TracingError, check_flow
from gridpact.energy.carbon.emissions import FACTORS, CoalCurve, fuel_t_per_mwh
from gridpact.energy.carbon.meters import MeterPolicy, metered
from gridpact.energy.carbon.storage import Store, trace_with_stores
from gridpact.energy.carbon.tracing import Tracer, dense_shares, trace, trace_bounds, trace_many

__all__ = [
    "FACTORS",
    "CoalCurve",
    "MeterPolicy",
    "Store",
    "Tracer",
    "TracingError",
    "allocate",
    "check_flow",
    "dense_shares",
    "fuel_t_per_mwh",
    "metered",
    "trace",
    "trace_bounds",
    "trace_many",
    "trace_with_stores",
]
