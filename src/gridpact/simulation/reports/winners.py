"""Members' gains and losses from the market, with which every report opens."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import RunResult
from gridpact.core.text.amounts import (
    count_text,
    counted,
    kwh_text,
    money_fixed,
    money_with_code,
    percent_text,
)
from gridpact.core.text.formatting import NO_BREAK, round_money
from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.page.elements import member_link
from gridpact.simulation.reports.totals import Totals

ENDS_SHOWN = 5
"""Number of members listed at each end of the ranking."""
COIN_DIGITS = 2
"""Number of decimals to which a result is rounded before it counts as a gain or a loss."""


class Sides(NamedTuple):
    """Members' results, grouped into gains, losses and unchanged."""

    gained: list[int]
    lost: list[int]
    """Losses, as negative amounts."""
    as_before: int
    """Number of members that neither gained nor lost."""


def change_of(gain_nano: int) -> int:
    """Classify a result as a gain (1), a loss (-1) or unchanged (0).

    Amounts that round to zero in the smallest coin count as unchanged. All pages and totals use
    this function, so that they agree.
    """
    shown_nano = round_money(gain_nano, COIN_DIGITS)
    return (shown_nano > 0) - (shown_nano < 0)


def sides_of(gains_nano: Iterable[int]) -> Sides:
    """Group members' results into gains, losses, and amounts that round to 0.00."""
    sides: dict[int, list[int]] = {1: [], -1: [], 0: []}
    for nano in gains_nano:
        sides[change_of(nano)].append(nano)
    return Sides(sides[1], sides[-1], len(sides[0]))


def describe_net_gain(gains_nano: Mapping[str, int], noun: str, currency: str) -> Html:
    """State the sum of all members' gains and losses."""
    gain_nano = sum(gains_nano.values())
    verb = "lost" if change_of(gain_nano) < 0 else "gained"
    amount = money_with_code(abs(gain_nano), currency) if change_of(gain_nano) else "nothing"
    return joined(f"The {noun}s {verb} ", tag("b", amount), " in total.")


def describe_gain(gains_nano: Mapping[str, int], noun: str, currency: str) -> tuple[str, str]:
    """Return a sentence on the total gain and its baseline, and one on the winners and losers."""
    gained, lost, _ = sides_of(gains_nano.values())
    total = money_with_code(sum(gains_nano.values()), currency, signed=True)
    winners = f"{count_text(len(gained))} of {counted(len(gains_nano), noun)} gained"
    losers = f", and {count_text(len(lost))} lost" if lost else ""
    return f"The gain over the same days without a market is {total}.", f"{winners}{losers}."


def winners_headline(
    gains_nano: Mapping[str, int], noun: str, currency: str, why_none: str = ""
) -> Html:
    """Summarize the number and size of gains and losses; add `why_none` if there are neither."""
    gained, lost, as_before = sides_of(gains_nano.values())
    everybody = counted(len(gains_nano), noun)
    if not gained and not lost:
        why = f": {why_none}." if why_none else "."
        return joined("Nobody gained from the market, and ", tag("b", "nobody lost"), why)
    won, paid = (tag("b", money_with_code(abs(sum(side)), currency)) for side in (gained, lost))
    if len(gained) == len(gains_nano) > 1:
        everyone = f"Both {noun}s" if len(gained) == 2 else f"All {everybody}"
        return joined(everyone, " gained, ", won, " in total.")
    parts = [joined(tag("b", count_text(len(gained))), f" of {everybody} gained ", won)]
    if not gained:
        count = count_text(len(lost))
        parts = [joined("Nobody gained: ", count, f" of {everybody} lost ", paid)]
    elif lost:
        parts.append(joined(tag("b", count_text(len(lost))), " lost ", paid))
    if as_before:
        parts.append(joined(count_text(as_before), " unchanged"))
    return joined(parts[0], *(joined(", ", part) for part in parts[1:]), ".")


def ends_text(
    gains_nano: Mapping[str, int], labels: Mapping[str, str], currency: str
) -> Iterator[str]:
    """Yield a line with the best and worst result; nothing if there is no difference to report."""
    order = _rank_by_gain(gains_nano)
    titles = _choose_titles(order)
    if len(order) > 1 and titles:
        first, *rest = (
            f"{title}: {labels.get(name, name)}, {money_with_code(abs(nano), currency)}"
            for title, (name, nano) in zip(titles, (order[0], order[-1]), strict=True)
            if change_of(nano)
        )
        yield "; ".join([first, *(f"{end[0].lower()}{end[1:]}" for end in rest)])


def winners_lists(
    gains_nano: Mapping[str, int],
    pages: Mapping[str, str],
    labels: Mapping[str, str],
    digits: int,
) -> Html:
    """Render the members at the top and bottom of the ranking, with their amounts."""
    order = _rank_by_gain(gains_nano)
    first = _keep_same_class(order[: min(ENDS_SHOWN, (len(order) + 1) // 2)])
    last = _keep_same_class(order[len(first) :][-ENDS_SHOWN:][::-1])
    lists = [
        _render_ranking(title, members, pages, labels, digits)
        for title, members in zip(_choose_titles(order), (first, last), strict=False)
        if members
    ]
    return tag("div", *lists, class_="winners") if lists else Html()


def _keep_same_class(members: Sequence[tuple[str, int]]) -> list[tuple[str, int]]:
    """Keep the members that gained, lost or were unchanged, as the first in the list did."""
    return [member for member in members if change_of(member[1]) == change_of(members[0][1])]


def _rank_by_gain(gains_nano: Mapping[str, int]) -> list[tuple[str, int]]:
    return sorted(gains_nano.items(), key=lambda item: (-item[1], item[0]))


def _or_zero(gain_nano: int) -> int:
    """Return a gain or loss, or 0 if it is too small to count."""
    return gain_nano if change_of(gain_nano) else 0


def _choose_titles(order: Sequence[tuple[str, int]]) -> tuple[str, ...]:
    """Return the titles for the top and bottom of a ranking; empty if all are unchanged."""
    best, worst = change_of(order[0][1]), change_of(order[-1][1])
    if not best and not worst:
        return ()
    return (
        {1: "Gained most", 0: "Unchanged", -1: "Lost least"}[best],
        {1: "Gained least", 0: "Unchanged", -1: "Lost most"}[worst],
    )


def _render_ranking(
    title: str,
    members: Sequence[tuple[str, int]],
    pages: Mapping[str, str],
    labels: Mapping[str, str],
    digits: int,
) -> Html:
    items = (
        tag(
            "li",
            member_link(name, pages, labels),
            tag(
                "span",
                money_fixed(_or_zero(nano), digits, signed=True),
                class_=change_class(nano),
            ),
        )
        for name, nano in members
    )
    return tag("div", tag("h2", title), tag("ol", *items))


def change_class(nano: int) -> str | bool:
    """Return the CSS class of a gain or loss, or False if it is neither."""
    change = change_of(nano)
    if not change:
        return False
    return "better" if change > 0 else "worse"


def headline(result: RunResult, totals: Totals, consumption: str) -> Html:
    """Summarize sellers' gain, buyers' saving, and the traded energy with its share."""
    gains, currency = result.gains, result.scenario.currency
    income, cost = gains.seller_income_nano, gains.buyer_cost_nano
    sellers = _describe_side(
        income, gains.seller_baseline_nano, currency, "Sellers earned", "Nobody fed energy in"
    )
    nobody = "nobody took energy from the network"
    buyers = _describe_side(cost, gains.buyer_baseline_nano, currency, "buyers paid", nobody)
    return joined(sellers, ", ", buyers, ", ", *_describe_traded_energy(totals, consumption), ".")


def _describe_side(nano: int, baseline_nano: int, currency: str, verb: str, nothing: str) -> Html:
    """Describe how the sellers' income or the buyers' cost differs from that without a market."""
    if baseline_nano < 0 or nano < 0 < baseline_nano:
        # With negative prices, a percentage would hide that sellers pay or buyers are paid.
        amount, before = (money_with_code(value, currency) for value in (nano, baseline_nano))
        return joined(verb, " ", tag("b", amount), f" instead of {before}")
    if baseline_nano:
        return joined(verb, " ", _format_change(nano, baseline_nano))
    if nano:
        return joined(verb, " ", tag("b", money_with_code(nano, currency)), " instead of nothing")
    return joined(nothing)


def _format_change(value: int, baseline: int) -> Html:
    """Format `12.3 % more`, `4.5 % less` or `the same`; the baseline must not be zero."""
    if value == baseline:
        return tag("b", "the same")
    share = percent_text(abs(value - baseline), abs(baseline))
    return tag("b", f"{share}{NO_BREAK}{'more' if value > baseline else 'less'}")


def _describe_traded_energy(totals: Totals, consumption: str) -> tuple[str, ...]:
    if not totals.delivered_wh:
        return ("and ", tag("b", "nothing"), " was traded locally")
    energy = tag("b", f"{kwh_text(totals.delivered_wh)}{NO_BREAK}kWh")
    if not totals.load_wh:
        return ("and ", energy, " were traded locally")
    share = percent_text(totals.delivered_wh, totals.load_wh)
    return ("and ", energy, " were traded locally: ", tag("b", share), f" of {consumption}")
