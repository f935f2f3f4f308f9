"""A community that divides its energy by a key, at the prices of its settings."""

from collections.abc import Iterable, Sequence
from datetime import date, timedelta

from gridpact.community.member_types import Member, Person
from gridpact.community.modes.base import Mode
from gridpact.community.modes.market_status import describe_node
from gridpact.community.readings.operator_report import Difference, differences
from gridpact.community.readings.series import Readings, rules_for
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.errors import InputError, Problem
from gridpact.core.units import PERMILLE, floor_divide


class Sharing(Mode):
    """The office settles each day as soon as its readings are complete and any witness agrees."""

    name = "sharing"
    setting_keys = frozenset(
        ("sharing_key", "energy_prices", "correction_days", "billing", "netting")
    )

    def describe_status(self, people: Sequence[Person], today: date) -> Iterable[str]:
        return describe_node(self.office, people) if self.office.has_partners else ()

    def compare_allocation(self, readings: Readings, members: Sequence[Member]) -> list[Difference]:
        zone = self.office.settings.zone
        return list(differences(readings, rules_for(members, self.office.sharing_key, zone), zone))

    def inherit_terms(self, first_day: date) -> dict[str, str]:
        # The settings' comparison prices include VAT, and a market's terms do not.
        settings = self.office.settings
        prices = settings.get_comparison(first_day)
        gross_permille = PERMILLE + settings.get_vat_permille(first_day)
        return {
            "retail": cents_text(floor_divide(prices.retail * PERMILLE, gross_permille)),
            "feed_in": cents_text(prices.feed_in),
            "network_fee": cents_text(floor_divide(prices.network_fee * PERMILLE, gross_permille)),
            "correction_days": str(settings.correction_days),
        }

    def list_move_settings(self, first_day: date) -> dict[str, object]:
        settings, last_day = self.office.settings, first_day - timedelta(days=1)
        earliest = min([*self.office.entries.list_days("day", "energy"), last_day])
        return {
            "sharing_from": settings.days_of(settings.period(earliest))[0],
            "sharing_until": last_day,
            "correction_days": None,
        }

    def require_movable(self) -> None:
        text = (
            "bills grid energy, which a market leaves to each member's own supplier; to move "
            "anyway, close all periods, remove this price, and leave them as invoiced"
        )
        if keys := self.office.settings.list_grid_prices():
            raise InputError([Problem(key, text) for key in keys])

    def describe_move(self, first_day: str) -> Iterable[str]:
        yield "the slot length is permanent; set --slot-minutes to that of your meter files"
        yield (
            f"days that are not traded before {first_day} are shared with the present key and "
            "prices"
        )
