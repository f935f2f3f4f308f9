"""Cloud provider processes and the grid operator's client for them; see `docs/outsourcing.md`."""

from gridpact.simulation.outsourcing.providers.client import Outcome, Terms, outsource
from gridpact.simulation.outsourcing.providers.provider import HONEST, Provider

__all__ = ["HONEST", "Outcome", "Provider", "Terms", "outsource"]
