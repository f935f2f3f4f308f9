"""Claims of [CESDT23]: homes that request energy from their neighbours."""

from collections.abc import Callable, Sequence

from gridpact.papers.cesdt23.community.costs import PAPER_COSTS, list_costs, name_cost
from gridpact.papers.cesdt23.community.days import (
    ALL,
    CONSUMERS,
    GENERATORS,
    Day,
    cost_share,
    per_home_kwh,
)
from gridpact.papers.cesdt23.community.figures import HALF, local_supply_share
from gridpact.papers.cesdt23.community.homes import PEAK_HOURS
from gridpact.papers.cesdt23.community.price import requests_by_minute, staggered_requests_by_minute
from gridpact.papers.cesdt23.community.study import MINUTE_HOMES, SIZES, SIZES_SHARE
from gridpact.papers.claims import (
    Answer,
    Control,
    PaperClaim,
    Studies,
    by_construction,
    compare_with_control,
    from_numbers,
    numbers,
    on_stand_in,
    unknown,
)
from gridpact.papers.page import MINUS, percent

WITH, WITHOUT = "with_market", "without_market"
NO_MARKET = "there is no market"
DAYTIME = range(9, 17)
NOON = range(11, 14)
OUR_INPUTS = "our loads, plants and tariff are stand-ins"
NOON_INPUTS = f"{SIZES_SHARE} % of the homes generate, and {OUR_INPUTS}"
ABSTRACT = 0.6
"""Fraction of their costs that customers save. Source: abstract."""
EARNS_FROM = 70
"""Percentage of generating households from which generators earn money. Source: 4.2."""


def _days(studies: Studies, share: int, kind: str = WITH) -> Sequence[Day]:
    days: Sequence[Day] = numbers(studies, "community", kind, share)
    return days


def _costs(share: int, group: str) -> Callable[[Studies], float]:
    return lambda studies: cost_share(_days(studies, share), group)


def _list_imports(studies: Studies, energies: str, hours: range, kind: str = WITH) -> list[float]:
    """Return a household's import in these hours, for each group of days of this kind."""
    return [
        sum(per_home_kwh(days, energies)[hour] for hour in hours)
        for days in numbers(studies, "community", kind).values()
    ]


def _by_size(studies: Studies) -> list[float]:
    """Return a household's daily demand, by number of households."""
    sizes = numbers(studies, "community", "sizes").values()
    return [sum(per_home_kwh(days, "need_wh")) for days in sizes]


def _ends(values: Sequence[float], digits: int) -> str:
    """Format the first and the last value of a series as a range, `first to last`."""
    return f"{values[0]:.{digits}f} to {values[-1]:.{digits}f}".replace("-", MINUS)


def _falls(values: Sequence[float]) -> bool:
    rounded = [round(value, 6) for value in values]  # floating-point noise is no trend
    return rounded == sorted(rounded, reverse=True) and rounded[-1] < rounded[0]


def _group(studies: Studies, group: str, kind: str = WITH) -> list[float]:
    return list_costs(numbers(studies, "community", kind), group)


def _falling_import(energies: str, hours: range) -> Answer:
    """Return a claim check that households import less as more of them generate."""
    return on_stand_in(
        compare_with_control(
            lambda studies: _list_imports(studies, energies, hours),
            _falls,
            lambda kwh: f"{_ends(kwh, 2)} kWh per home from {hours[0]}:00 to {hours[-1] + 1}:00",
            Control(NO_MARKET, lambda studies: _list_imports(studies, energies, hours, WITHOUT)),
            chosen="the range is from 10 to 90 % generating homes",
        )
    )


def _untested_amount(
    place: str, claim: str, theirs: float, ours: Callable[[Studies], float]
) -> PaperClaim:
    """Return a claim of an amount, which our result from stand-in data cannot test."""
    answer = unknown(f"untested, because {OUR_INPUTS}", lambda studies: percent(ours(studies)))
    return PaperClaim(place, claim, percent(theirs), answer)


def _describe_requests(by_minute: Sequence[int]) -> str:
    """Describe the peak and the total of a day's requests."""
    return (
        f"at most {max(by_minute)} of {MINUTE_HOMES} homes request at once, with "
        f"{sum(by_minute):,} requests a day"
    )


def _describe_noon_imports(studies: Studies) -> str:
    fewest, *_, most = _list_imports(studies, "grid_wh", NOON, "sizes")
    return (
        f"{fewest:.2f} kWh per home from {NOON[0]}:00 to {NOON[-1] + 1}:00 with {SIZES[0]} homes, "
        f"{most:.2f} with {SIZES[-1]}"
    )


def _grid_kwh(studies: Studies, kind: str) -> list[float]:
    """Return a household's hourly grid import where half of the households generate."""
    return per_home_kwh(_days(studies, HALF, kind), "grid_wh")


def _peak_kwh(studies: Studies, kind: str) -> float:
    return sum(_grid_kwh(studies, kind)[hour] for hour in PEAK_HOURS)


CLAIMS = (
    PaperClaim(
        "4.1, table 1",
        "parameters of the simulation",
        "not in our copy",
        unknown("our copy gives only the plants' 5 kW and the batteries' 5 kWh", "30 homes"),
    ),
    PaperClaim(
        "4.1, table 2",
        "price of energy by hour",
        "not in our copy",
        unknown("our copy gives only the feed-in price of 10 cents", "13 to 53 cents, invented"),
    ),
    PaperClaim(
        "4.1, figures 3 and 4",
        "hourly loads of 15 homes and generation of 3",
        "not in our copy",
        unknown("our copy lacks both figures", "16 homes of that state and month"),
    ),
    PaperClaim(
        "4.1",
        "random settlement intervals relieve the network",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda _: requests_by_minute(MINUTE_HOMES),
                lambda by_minute: max(by_minute) < MINUTE_HOMES / 2,
                _describe_requests,
                Control(
                    "every home requests hourly, at a time of its own",
                    lambda _: staggered_requests_by_minute(MINUTE_HOMES),
                ),
                chosen="the claim holds if hourly requests would all come on the hour, and not if "
                "they would be staggered; the intervals are ours, and we count simultaneous "
                "requests instead of simulating a network",
            ),
            "untested, because our copy gives no distribution of the intervals",
        ),
    ),
    PaperClaim(
        "4.2, figure 5",
        "neighbours supply part of the demand",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: local_supply_share(_days(studies, HALF)),
                lambda served: served > 0,
                lambda served: (
                    f"{percent(served)} of the daily demand, if half of the homes generate"
                ),
                Control(
                    NO_MARKET, lambda studies: local_supply_share(_days(studies, HALF, WITHOUT))
                ),
                chosen="any trade passes the test, and the amount depends on our loads",
            )
        ),
    ),
    PaperClaim(
        "4.2, figure 6",
        "demand per home is independent of the number of homes",
        "yes",
        on_stand_in(
            by_construction(
                "as in the paper, all homes are sampled from the same profiles; the "
                "means differ by less than 10 %",
                from_numbers(
                    lambda studies: (
                        f"{min(_by_size(studies)):.1f} to {max(_by_size(studies)):.1f} kWh "
                        f"a day, with {SIZES[0]} to {SIZES[-1]} homes"
                    ),
                    lambda studies: max(_by_size(studies)) < 1.1 * min(_by_size(studies)),
                ),
            )
        ),
    ),
    PaperClaim(
        "4.2, figure 7",
        "grid import per home at noon falls as the number of homes grows",
        "yes",
        on_stand_in(
            from_numbers(
                _describe_noon_imports,
                lambda studies: _falls(_list_imports(studies, "grid_wh", NOON, "sizes")),
                NOON_INPUTS,
                otherwise=NOON_INPUTS,
            )
        ),
    ),
    PaperClaim(
        "4.2, figure 8",
        "demand after 9:00 falls as more homes generate",
        "yes",
        _falling_import("need_wh", DAYTIME),
    ),
    PaperClaim(
        "4.2, figure 9",
        "grid import at noon falls as more homes generate",
        "yes",
        _falling_import("grid_wh", NOON),
    ),
    PaperClaim(
        "4.2, figure 9",
        "some energy is wasted if more than half of the homes generate",
        "yes",
        unknown("our copy lacks the loads of figure 4", "all unsold energy goes to the grid"),
    ),
    *(
        _untested_amount("4.2, figure 10", name_cost(group, share), theirs, _costs(share, group))
        for (group, share), theirs in PAPER_COSTS.items()
    ),
    PaperClaim(
        "4.2, figure 10",
        f"generators earn money if {EARNS_FROM} % of homes generate",
        "yes",
        unknown(
            f"{OUR_INPUTS}; our generators earn money at every share of generating homes",
            lambda studies: f"their cost is {percent(_costs(EARNS_FROM, GENERATORS)(studies))}",
        ),
    ),
    PaperClaim(
        "4.2, figure 10",
        "consumers' cost falls as more homes generate",
        "yes",
        on_stand_in(
            compare_with_control(
                lambda studies: _group(studies, CONSUMERS)[:-1],
                _falls,
                lambda paid: f"{_ends(paid, 0)} %",
                Control(NO_MARKET, lambda studies: _group(studies, CONSUMERS, WITHOUT)[:-1]),
                chosen="the range is from 10 to 70 % generating homes, because at 90 % the draw of "
                f"the last three consumers decides the trend; {OUR_INPUTS}",
            )
        ),
    ),
    PaperClaim(
        "4.2, figure 10",
        "generators' cost falls as more homes generate",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: f"{_ends(_group(studies, GENERATORS), 0)} %",
                lambda studies: _falls(_group(studies, GENERATORS)),
                OUR_INPUTS,
                "our generators earn money, and each sells less as their number grows",
            )
        ),
    ),
    PaperClaim(
        "4.2, figure 10",
        "if 30 % of homes generate, consumers pay less than generators do without the market",
        "yes",
        unknown(
            f"{OUR_INPUTS}; our generators earn money even without a market",
            lambda studies: (
                f"{percent(_costs(30, CONSUMERS)(studies))}; "
                f"{percent(cost_share(_days(studies, 30, WITHOUT), GENERATORS))}"
            ),
        ),
    ),
    _untested_amount(
        "Abstract", "customers' saving", ABSTRACT, lambda studies: 1 - _costs(HALF, ALL)(studies)
    ),
    PaperClaim(
        "Abstract and 5",
        "the market shifts grid import out of the peak hours",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: (
                    f"{_peak_kwh(studies, WITH):.2f} instead of {_peak_kwh(studies, WITHOUT):.2f} "
                    "kWh per home in the tariff's peak hours; "
                    f"{max(_grid_kwh(studies, WITH)):.2f} instead of "
                    f"{max(_grid_kwh(studies, WITHOUT)):.2f} kWh in the hour of the highest import"
                ),
                lambda studies: _peak_kwh(studies, WITH) < _peak_kwh(studies, WITHOUT),
                "the test reads the peak as our tariff's peak hours, not as the highest import; "
                f"section 4.2 names noon; {OUR_INPUTS}",
            )
        ),
    ),
)
