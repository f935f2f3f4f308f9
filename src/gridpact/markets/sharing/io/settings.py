"""Reading the scenario keys of a sharing community."""

from typing import TYPE_CHECKING

from gridpact.core.errors import Problem
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.days.types import WHOLE_PERCENT
from gridpact.markets.sharing.io.terms import PPM_PER_PERCENT
from gridpact.markets.sharing.rules import KEYS, MIDDLE, WITH_SHARES, SharingKey, rule_problems
from gridpact.markets.sharing.settings import Agreement, agreement_of, rules_of
from gridpact.simulation.scenario.market_settings import OF_ORDERS, SettingsReader

if TYPE_CHECKING:
    from gridpact.core.model import Scenario
    from gridpact.energy.tables.toml_table import TableReader

OF_QUOTES = ("quoting", "shade_max_percent")


class SharingSettings(SettingsReader):
    """Reader of the `[market]` keys for key, price, shares, participation and priorities."""

    def market(self, market: TableReader, agents: TableReader) -> Agreement:
        """Read the community's sharing agreement."""
        market.refuse(OF_ORDERS, "members share metered energy and place no orders")
        agents.refuse(OF_QUOTES, "members share metered energy and place no orders")
        key = market.choice("key", KEYS, default="dynamic")
        price = MIDDLE
        if market.has("price_micro_per_kwh"):
            price = market.integer("price_micro_per_kwh", 0, QUANTITY_MAX)
        of_pairs = key is SharingKey.PAIRS
        if key not in WITH_SHARES:
            market.refuse(("shares",), f"key {key.name.lower()} does not use shares")
        if key is not SharingKey.PRIORITY:
            market.refuse(("priority",), 'priorities apply only with key = "priority"')
        shares = market.table("shares")
        percents, priorities = market.table("participation_percent"), market.table("priority")
        return Agreement(
            key=key,
            price_micro_per_kwh=price,
            shares_ppm={} if of_pairs else _shares_ppm(shares),
            pairs_ppm={plant: _shares_ppm(shares.table(plant)) for plant in shares.names()}
            if of_pairs
            else {},
            percents={name: percents.integer(name, 1, WHOLE_PERCENT) for name in percents.names()},
            priorities={
                name: priorities.integer(name, 0, QUANTITY_MAX) for name in priorities.names()
            },
        )

    def problems(self, scenario: Scenario) -> list[Problem]:
        """Report unknown participants, missing shares, and shares above 100 %."""
        agreement = agreement_of(scenario)
        members = {member.participant_id for member in scenario.members}
        named = {
            "shares": {*agreement.shares_ppm, *agreement.pairs_ppm}.union(
                *agreement.pairs_ppm.values()
            ),
            "participation_percent": set(agreement.percents),
            "priority": set(agreement.priorities),
        }
        errors = [
            Problem(
                f"market.{table}", f"{name} is not a participant; correct the name or remove it"
            )
            for table, names in named.items()
            for name in sorted(names - members)
        ]
        if agreement.key in WITH_SHARES and not (agreement.shares_ppm or agreement.pairs_ppm):
            key = next(name for name, key in KEYS.items() if key is agreement.key)
            message = (
                f"is missing, but key {key} needs shares; add [market.shares] with the percentage"
            )
            errors.append(Problem("market.shares", f"{message} of each participant"))
        if not errors:
            errors = [Problem("market.shares", text) for text in rule_problems(rules_of(scenario))]
        return errors


def _shares_ppm(table: TableReader) -> dict[str, int]:
    """Read shares that are given in percent with up to four decimals, and return them in ppm."""
    return {
        name: round(PPM_PER_PERCENT * table.real(name, 0, WHOLE_PERCENT, default=0))
        for name in table.names()
    }
