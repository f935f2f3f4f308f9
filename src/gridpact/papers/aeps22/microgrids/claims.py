"""Claims of [AEPS22] about its bargaining, compared with our results on the stand-in day."""

from collections.abc import Sequence

from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.papers.aeps22.microgrids.bargain import Bargain
from gridpact.papers.aeps22.microgrids.penalties import CONSTANT, Comparison, SeedResult
from gridpact.papers.page import MINUS, Claim, percent

PAPER_GAIN = 2133
PAPER_PENALTIES = {"MG2": (18.8, 0.150), "MG3": (13.5, 0.142)}
"""Penalty that rolling clearing saves, in USD and as a fraction. Source: [AEPS22], 3.2."""


def _amounts(values: Sequence[float]) -> str:
    return " / ".join(f"{value:,.0f}" for value in values)


def _names(window: MicrogridWindow, bargain: Bargain, sign: int) -> str:
    named = zip(window.ids, bargain.net_sales_kwh, strict=True)
    return ", ".join(name for name, kwh in named if sign * kwh > 0) or "none"


def format_change(before: float, after: float) -> str:
    """Format a relative change in percent, which is undefined if `before` is zero."""
    return f"{100 * (after / before - 1):+.0f} %" if before else "n/a"


def bargain_claims(window: MicrogridWindow, green: Bargain, plain: Bargain) -> list[Claim]:
    """Compare the gains and traded energy of a whole-day clearing with the paper's."""
    spread = max(green.gains) - min(green.gains)
    more = format_change(plain.traded_kwh, green.traded_kwh)
    return [
        Claim(
            "each microgrid's gain over the day",
            f"{PAPER_GAIN:,} USD",
            f"{green.gains[0]:,.1f} USD; surplus {green.surplus:,.1f}",
            "with one clearing for the whole day, whose transfers make the gains equal to within "
            f"{max(1, round(1000000000.0 * spread))} nano-USD; the amount depends on the "
            "stand-in day",
        ),
        Claim(
            "buyers; sellers",
            "MG1, MG4; MG2, MG3",
            f"{_names(window, green, -1)}; {_names(window, green, 1)}",
            "we built the stand-in day with these roles, so the match is no evidence",
        ),
        Claim(
            "traded energy with and without the green attribute",
            "more with it",
            f"{green.traded_kwh:,.0f} kWh, {plain.traded_kwh:,.0f} kWh",
            f"{more}; plans of equal cost can have different volumes",
        ),
    ]


def penalty_claims(
    window: MicrogridWindow, compared: Sequence[Comparison], sellers: Sequence[int]
) -> list[Claim]:
    """Compare sellers' penalty savings with the paper's table 3, for each forecast error model."""
    claims = []
    for comparison in compared:
        for number in sellers:
            name = window.ids[number]
            saved, saving = PAPER_PENALTIES.get(name, (0.0, 0.0))
            known = f"{saved:g} USD less, {percent(-saving)}" if saving else "not given"
            ours = comparison.cut(number)
            claims.append(
                Claim(
                    f"penalty of {name}, from unified to rolling clearing; forecast error "
                    f"{comparison.error}",
                    known,
                    f"{comparison.mean_unified(number):.1f} to "
                    f"{comparison.mean_rolling(number):.1f} USD, "
                    f"{percent(-ours)}",
                    "rolling clearing saves nothing if errors do not grow with the lead time"
                    if comparison.error == CONSTANT
                    else "the amount follows from our error model; our copy lacks the paper's",
                )
            )
        claims.append(
            Claim(
                "seeds in which rolling clearing lowers the penalties; forecast error "
                f"{comparison.error}",
                "lower on the one day shown",
                f"{comparison.better} of {len(comparison.played)}",
                f"clearings without an accepted proof: {comparison.refused}",
            )
        )
    return claims


def compute_rolling_gains(green: Bargain, perfect: SeedResult) -> list[float]:
    """Return each microgrid's gain from a day of rolling clearing, against a day without trade.

    The gain that each clearing shares is no substitute: its disagreement point starts from storage
    levels that earlier trades have changed. With perfect forecasts, a microgrid without trade
    follows its optimal plan for the whole day, which costs `green.alone`.
    """
    return [alone - cost for alone, cost in zip(green.alone, perfect.rolling_costs, strict=True)]


def perfect_claims(perfect: SeedResult) -> list[Claim]:
    """Compare rolling and unified clearing under perfect forecasts."""
    difference = sum(perfect.rolling_costs) - sum(perfect.unified_costs)
    return [
        Claim(
            "perfect forecasts: total cost of rolling minus unified clearing",
            "not given",
            f"{difference:+.6f}".replace("-", MINUS) + f" of {sum(perfect.unified_costs):,.2f} USD",
            f"due to rounding to whole Wh; the penalties are {sum(perfect.rolling):g} and "
            f"{sum(perfect.unified):g} USD",
        )
    ]


def payment_claims(
    compared: Sequence[Comparison], perfect: SeedResult, green: Bargain
) -> list[Claim]:
    """Describe the consequences of the paper's rule of settling only the next hour."""
    days = sum(len(comparison.played) for comparison in compared)
    hours = sorted(
        {
            hour
            for comparison in compared
            for sample in comparison.played
            for hour in sample.negative_slots
        }
    )
    return [
        Claim(
            "each microgrid's gain with hourly rolling clearing and perfect forecasts",
            f"{PAPER_GAIN:,} USD each",
            _amounts(compute_rolling_gains(green, perfect)) + " USD",
            "against a day without trade; each hour's bargain ignores how earlier trades changed "
            "the storage levels",
        ),
        Claim(
            "hours with a negative first-period surplus, for which the logarithm in eq. (18) is "
            "undefined",
            "none mentioned",
            f"{sum(comparison.negative for comparison in compared)} in {days} days; "
            f"{len(perfect.negative_slots)} with perfect forecasts",
            "eq. (18) is our reconstruction; affected hours of the day: "
            + (", ".join(str(hour) for hour in hours) or "none"),
        ),
    ]
