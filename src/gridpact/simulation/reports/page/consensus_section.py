"""Sections of the HTML report on the voters and the cost of a run's simulated consensus."""

from collections import Counter
from statistics import fmean, median_low
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import count_text, counted, fixed, real_text, seconds_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import MS_PER_S
from gridpact.simulation.reports.consensus import (
    US_PER_MS,
    compare_protocols,
    cost_text,
    describe_late_orders,
    describe_saving,
    list_banned,
    list_failures,
    list_misbehaving_percent,
    name_protocol,
)
from gridpact.simulation.reports.export.consensus_columns import CONSENSUS
from gridpact.simulation.reports.names import labels_of, member_name
from gridpact.simulation.reports.page.consensus_figures import commits_figure, scores_figure
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    plot,
    rest_note,
    saved_table,
    wide_table,
)
from gridpact.simulation.reports.page.seats import (
    choose_colours,
    list_seat_losses,
    name_day,
    render_member_stories,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusRun

NAMED_MAX = 10
"""Number of members that a cell names; the CSV has all."""
LOSSES_SHOWN = 200
PROFILES = {
    "paper": "our reading of its paper",
    "hardened": "our hardened version, which real validators run",
}
BASELINES = {
    "raft": "The baseline is Raft with equal votes and the same leader.",
    "dpos": "The baseline is our classic DPoS, which commits once every delegate has added two "
    "more blocks. Our reading of the paper omits the hashes that all delegates exchange, so it "
    "sends too few messages. The paper compares only the share of malicious delegates.",
    "pbft": "The baseline is our PBFT, which unlike SDBFT stays safe if messages arrive late. "
    "Neither count includes the messages with which members send their bids.",
}


def describe_simulation(run: ConsensusRun) -> str:
    """Say which parts of the consensus are simulated, and are not on the ledger."""
    words = (
        "The voters run on a simulated network, with our link delays of 5 to 25 ms and unlimited "
        "bandwidth. They agree on each block's hash and execute nothing; one ledger then executes "
        "the block."
    )
    return (
        f"{words} An audit of that ledger checks the scores, but not the seats or bans."
        if run.elects
        else words
    )


def describe_protocols(run: ConsensusRun) -> str:
    """Say which version of the protocol ran, and how far its baseline is comparable."""
    protocol = f"The voters ran {name_protocol(run.protocol)} in {PROFILES[run.profile]}."
    return f"{protocol} {BASELINES.get(run.baseline, '')}".rstrip()


def describe_voters(result: RunResult, run: ConsensusRun) -> str:
    """Say how the voters were chosen, and how many members were banned."""
    last = run.next_election
    words = f"The votes of all {len(last.weights)} voters count equally."
    if run.elects:
        words = (
            f"{len(last.weights)} of {len(last.standings)} members vote as delegates. After each "
            "day, their seats go to the best scores among those who are not banned. "
        )
        ban = counted(result.scenario.consensus.ban_days, "day")
        banned = counted(len(list_banned(run)), "member")
        words += (
            f"Failing as leader cost {banned} a ban of {ban}."
            if list_banned(run)
            else "Nobody was banned."
        )
    elif run.has_scores:
        words = f"Each day, the scores of the {len(last.weights)} voters weighted their votes."
    return words


def _describe_misbehaviour(result: RunResult, run: ConsensusRun) -> str:
    shares = list_misbehaving_percent(result, run)
    if not any(shares):
        return ""
    first, mean, last = (
        f"{real_text(share, 0)}{NO_BREAK}%" for share in (shares[0], fmean(shares), shares[-1])
    )
    return (
        f" On average, {mean} of the voters were offline or proposed wrong blocks: {first} on the "
        f"first day, and {last} on the last."
    )


def describe_commits(result: RunResult, run: ConsensusRun) -> str:
    """Compare the cost of a round with the baseline's, and say what failed leaders cost."""
    own, *others = compare_protocols(run)
    against = "".join(f", and {name_protocol(row.protocol)} {cost_text(row)}" for row in others)
    first = (
        f"The voters committed {counted(len(run.rounds), 'round')}, each a batch of orders or "
        "readings. In the median, "
        f"{name_protocol(run.protocol)} needed {cost_text(own)}{against}."
    )
    sentences = [first]
    if saving := describe_saving(run):
        name = name_protocol(run.protocol)
        sentences.append(f"Over all compared rounds without a failure, {name} took {saving}.")
    times_us: dict[str, dict[int, int]] = {}
    for failure in list_failures(result, run).values():
        times_us.setdefault(failure.cause, {}).update(
            (row.round, row.commit.commit_us) for row in failure.rounds
        )
    for cause, times in times_us.items():
        median = seconds_text(median_low(times.values()) / (US_PER_MS * MS_PER_S))
        sentences.append(
            f"A leader that {cause} was replaced in {counted(len(times), 'round')}, which then "
            f"took about {median}."
        )
    if wrong := sum(row.commit.is_wrong for row in run.rounds):
        sentences.append(f"Too few voters rejected {counted(wrong, 'wrong block')}.")
    if late := describe_late_orders(result, run):
        sentences.append(f"The market closes each slot at a deadline, the gate, and {late}.")
    return " ".join(sentences)


def consensus_sections(result: RunResult) -> list[Section]:
    """Return the section on the simulated consensus; none if the run had no profile."""
    if (run := result.consensus) is None:
        return []
    stem, colours = result.scenario.name, choose_colours(result, run)
    figures = [commits_figure(result, run, colours)]
    parts = [tag("p", describe_commits(result, run)), plot(figures[0], stem)]
    parts.append(tag("p", describe_protocols(run), class_="note"))
    voters = describe_voters(result, run) + _describe_misbehaviour(result, run)
    parts += [tag("h3", "The voters"), tag("p", voters)]
    if run.has_scores:
        figures.append(scores_figure(result, run, colours))
        parts += [plot(figures[1], stem), render_member_stories(result, run, colours)]
    body = joined(*parts, tag("p", describe_simulation(run), class_="note"))
    return [Section("consensus", "Simulated consensus", body, tuple(figures))]


def voters_section(result: RunResult) -> Section | None:
    """Return the tables of each day's voters and of the protocols; None without a profile."""
    if (run := result.consensus) is None:
        return None
    labels, losses = labels_of(result), list_seat_losses(result, run)
    headings = [Heading("Day", holds="time"), Heading("Member", holds="words")]
    headings.append(Heading("It lost its seat because", holds="words"))
    rows = [
        (name_day(result, loss.election), member_name(loss.member, labels), loss.reason)
        for loss in losses[:LOSSES_SHOWN]
    ]
    body = joined(
        _tabulate_days(run, labels),
        joined(tag("h3", "Lost seats"), wide_table("Lost seats", headings, rows)) if rows else "",
        rest_note(LOSSES_SHOWN, len(losses), "tables/voters.parquet has all seats"),
        tag("h3", f"The median round among {len(run.days[-1].weights)} voters"),
        _tabulate_protocols(run),
        saved_table(result, CONSENSUS),
    )
    return Section("voters", "Voters and rounds", body)


def _tabulate_days(run: ConsensusRun, labels: Mapping[str, str]) -> Html:
    def list_members(counts: Counter[str]) -> str:
        is_equal = set(counts.values()) == {1}
        items = [
            joined(member_name(name, labels), "" if is_equal else f" ({count_text(count)})")
            for name, count in counts.most_common()
        ]
        shown = [part for item in items[:NAMED_MAX] for part in (", ", item)][1:]
        return joined(*shown, f" and {len(items) - NAMED_MAX} more" if items[NAMED_MAX:] else "")

    rows = (
        (
            day.day,
            list_members(Counter(day.weights)),
            list_members(Counter(row.commit.leader for row in day.rounds)),
        )
        for day in run.days
    )
    headings = [
        Heading("Day", holds="time"),
        Heading("Delegates" if run.elects else "Voters", "votes, unless 1 each", holds="words"),
        Heading("Leaders", "rounds, unless 1 each", holds="words"),
    ]
    return wide_table("Voters and leaders of each day", headings, rows)


def _tabulate_protocols(run: ConsensusRun) -> Html:
    headings = [
        Heading("Protocol", holds="words"),
        Heading("Messages"),
        Heading("Sent", "kB"),
        Heading("Leader commits", "ms"),
        Heading("All commit", "ms"),
    ]
    rows = (
        (
            name_protocol(figures.protocol),
            count_text(figures.messages),
            fixed(figures.sent_bytes, 1000, 1),
            fixed(figures.commit_us, 1000, 1),
            fixed(figures.everywhere_us, 1000, 1),
        )
        for figures in compare_protocols(run)
    )
    return wide_table("Cost of the median round", headings, rows)
