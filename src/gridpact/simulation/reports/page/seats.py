"""The members that a report follows through the elections, and why they lost their seats."""

from collections import Counter
from datetime import timedelta
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.text.amounts import counted, fixed, money_with_code, percent_text, real_text
from gridpact.core.text.markup import Html, tag
from gridpact.ledger.settlement.score_parts import POINT_MICRO
from gridpact.simulation.reports.consensus import list_defaults, list_elections, list_failures
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.names import labels_of, member_name

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_policy import Standing
    from gridpact.core.model.consensus_rounds import ConsensusRun, Election

COLOURS = ("#d55e00", "#2f8fd6", "#cc79a7", "#009e73", "#c99700", "#8d78e0")
"""One colour for each member that is followed. They stay apart on a light and on a dark page."""
OFFENDERS_MAX = 2
"""Number of members with the same offence that are followed."""
FOLLOWED_MIN = 4
COMPONENTS = ("credit", "volume", "participation", "certificates", "carbon")


class SeatLoss(NamedTuple):
    """An election after which a voter had no seat."""

    election: int
    """Number of the day for which the election was held; the first day is 0."""
    member: str
    reason: str


def name_day(result: RunResult, number: int) -> str:
    """Format a day of the run without its year; the first day is 0."""
    day = result.scenario.first_day + timedelta(days=number)
    return f"{day.day} {day:%B}"


def choose_colours(result: RunResult, run: ConsensusRun) -> dict[str, str]:
    """Choose the members that all charts follow, and give each its colour.

    They are offenders of each kind, a member that was overtaken, and those that led most rounds.
    """
    candidates = {row.member for row in run.next_election.standings}
    offenders = {"default": [name for name in list_defaults(result) if name in candidates]}
    for name, failure in list_failures(result, run).items():
        offenders.setdefault(failure.cause, []).append(name)
    names = [name for group in offenders.values() for name in group[:OFFENDERS_MAX]]
    # The first day's seats are not earned, so that their loss would be a poor example.
    losers = [loss.member for loss in list_seat_losses(result, run) if loss.election > 1]
    offended = {name for group in offenders.values() for name in group}
    names += [name for name in losers if name not in offended][-1:]
    leads = Counter(row.commit.leader for row in run.rounds)
    leaders = [name for name, _ in leads.most_common() if name not in names]
    names += leaders[: max(0, FOLLOWED_MIN - len(names))]
    return dict(zip(dict.fromkeys(names), COLOURS, strict=False))


def find_lowest_seated_micro(election: Election) -> int:
    """Return the lowest score that won a seat."""
    return min(election.scores_micro.get(name, 0) for name in election.weights)


def list_seat_losses(result: RunResult, run: ConsensusRun) -> list[SeatLoss]:
    """Return every loss of a seat with its reason, in the order of the elections."""
    defaults, losses = list_defaults(result), []
    for number, (before, after) in enumerate(pairwise(list_elections(run)), 1):
        needed = _format_points(find_lowest_seated_micro(after))
        for name in sorted(before.weights.keys() - after.weights.keys()):
            old, new = (row.scores_micro.get(name, 0) for row in (before, after))
            scores = f"it had {_format_points(new)} points, and a seat took {needed}"
            if name in after.banned:
                reason = "it was banned"
            elif not before.scores_micro:
                reason = f"the first seats had gone by name, and now {scores}"
            elif new < old and number - 1 in defaults.get(name, ()):
                reason = f"its score fell from {_format_points(old)} after a default: {scores}"
            else:
                reason = f"others overtook it: {scores}"
            losses.append(SeatLoss(number, name, reason))
    return losses


def render_member_stories(result: RunResult, run: ConsensusRun, colours: dict[str, str]) -> Html:
    """Tell what each followed member did, and what became of its seat or weight.

    Each member has a list item of its own, which `erasure` can remove.
    """
    labels, losses = labels_of(result), list_seat_losses(result, run)
    items = []
    for name, colour in colours.items():
        sentences = _describe_conduct(result, run, name)
        own_losses = [loss for loss in losses if loss.member == name]
        if run.elects:
            sentences += _describe_seat(result, run, name, own_losses)
        else:
            sentences.append(_describe_weight(run, name))
        # The page's security policy forbids style attributes, so the colour is that of a shape.
        dot = tag("svg", tag("circle", cx="1", cy="1", r="1", fill=colour), viewBox="0 0 2 2")
        title = tag("b", dot, member_name(name, labels))
        items.append(tag("li", title, tag("span", " ".join(sentences))))
    return tag("ul", *items, class_="members")


def _format_points(score_micro: int) -> str:
    return fixed(score_micro, POINT_MICRO, 1)


def _get_standing(election: Election, name: str) -> Standing:
    return next(row for row in election.standings if row.member == name)


def _describe_conduct(result: RunResult, run: ConsensusRun, name: str) -> list[str]:
    sentences, elections = [], list_elections(run)
    if days := list_defaults(result).get(name):
        # Of the two papers' scores, only that of [XIONG23] has a credit.
        field, noun = ("wang24", "score") if run.score == "wang24" else ("credit", "credit")
        old, new = (
            real_text(getattr(_get_standing(elections[number], name), field), 1)
            for number in (days[0], days[-1] + 1)
        )
        sentences.append(
            f"It defaulted on {counted(len(days), 'day')} from {name_day(result, days[0])}, in "
            f"which its {noun} went from {old} to {new} points."
        )
        if (gain_nano := market_report(result).gains_nano().get(name, 0)) < 0:
            loss = money_with_code(-gain_nano, result.scenario.currency)
            sentences.append(f"It ended {loss} worse off than without a market.")
    if failure := list_failures(result, run).get(name):
        when = name_day(result, failure.days[0])
        when = when if len(failure.days) == 1 else f"{len(failure.days)} days, first on {when}"
        sentences.append(
            f"It {failure.cause} on {when}, and was replaced as leader in "
            f"{counted(len(failure.rounds), 'round')}."
        )
    return sentences


def _describe_seat(
    result: RunResult, run: ConsensusRun, name: str, losses: list[SeatLoss]
) -> list[str]:
    elections = list_elections(run)
    seated = [number for number, row in enumerate(elections) if name in row.weights]
    if not seated:
        return ["Its score never won it a seat."]
    if not losses:
        words = f"It never lost the seat that it had from {name_day(result, seated[0])}"
        if run.score == "xiong23":
            standing = _get_standing(run.next_election, name)
            points = Counter({part: getattr(standing, part) for part in COMPONENTS})
            best = " and ".join(f"{value:.0f} for {part}" for part, value in points.most_common(2))
            words += (
                ", because its whole score stayed high enough. That is a weighted sum of its "
                f"points, of which it had {best} at the end"
            )
        return [f"{words}."]
    # A ban says more about a member than the loss of an unearned seat after the first day.
    loss = next((row for row in losses if name in elections[row.election].banned), losses[-1])
    words = f"It lost its seat {_name_election(result, loss.election)} because {loss.reason}"
    election = elections[loss.election]
    if name in election.banned:
        words += f" for {counted(result.scenario.consensus.ban_days, 'day')}"
        score_micro = election.scores_micro.get(name, 0)
        if score_micro > find_lowest_seated_micro(election):
            words += f", although its {_format_points(score_micro)} points were enough"
    returns = [_name_election(result, number) for number in seated if number > loss.election]
    return [f"{words}.", *(f"It was elected again {when}." for when in returns[:1])]


def _name_election(result: RunResult, number: int) -> str:
    is_last = number == result.scenario.days
    return "in the election after the last day" if is_last else f"on {name_day(result, number)}"


def _describe_weight(run: ConsensusRun, name: str) -> str:
    led = sum(row.commit.leader == name for row in run.rounds)
    weights = run.days[-1].weights
    return (
        f"It led {led:,} of {counted(len(run.rounds), 'round')}, and had "
        f"{percent_text(weights[name], sum(weights.values()))} of the votes on the last day."
    )
