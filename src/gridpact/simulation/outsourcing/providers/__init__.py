"""Cloud provider processes and their client; see `docs/explanation/outsourcing.md`."""

from gridpact.simulation.outsourcing.providers.client import Terms, outsource
from gridpact.simulation.outsourcing.providers.provider import HONEST, Provider

__all__ = ["HONEST", "Provider", "Terms", "outsource"]
