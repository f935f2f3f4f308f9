"""The tables [consensus] and [[misconduct]] of a scenario file."""

from typing import TYPE_CHECKING

from gridpact.consensus.engines import ENGINES, PROFILES, VOTERS, check_engine
from gridpact.core.errors import closest, shown
from gridpact.core.model.consensus_policy import (
    DEFAULT_CONSENSUS,
    ConsensusPolicy,
    Misconduct,
    Offence,
)
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.core.model import Member
    from gridpact.energy.tables.toml_table import TableReader

SCORES = ("xiong23", "wang24")
BAN_DAYS_MAX = 366


def read_consensus(table: TableReader, *, elects: bool) -> ConsensusPolicy:
    """Read the [consensus] table of a scenario whose market `elects` delegates, or does not."""

    def choose(key: str, words: Iterable[str]) -> str | None:
        return table.choice(key, {word: word for word in words}) if table.has(key) else None

    policy = ConsensusPolicy(
        engine=table.text("engine", " | ".join(ENGINES), default="") or None,
        profile=choose("profile", PROFILES),
        validators=table.integer("validators", 1, VOTERS[-1]) if table.has("validators") else None,
        score=choose("score", SCORES),
        ban_days=table.integer("ban_days", 0, BAN_DAYS_MAX, default=DEFAULT_CONSENSUS.ban_days),
        order_lead_s=table.integer(
            "order_lead_s", 0, SECONDS_PER_DAY, default=DEFAULT_CONSENSUS.order_lead_s
        ),
        daily_elections=table.boolean("daily_elections", default=DEFAULT_CONSENSUS.daily_elections),
    )
    if policy.score == "wang24" and not elects:
        message = 'the ledger keeps the score "wang24" only for elections; set market.voting'
        table.problem("score", f'{message} = "delegates", or choose "xiong23"')
    if policy.engine and table.is_valid:
        for problem in check_engine(policy.engine, policy.validators, profile=policy.profile):
            table.problem(problem.where, problem.message)
    table.finish()
    return policy


def read_misconduct(row: TableReader, members: Sequence[Member]) -> Misconduct:
    """Read one [[misconduct]] table."""
    ids = dict.fromkeys(member.participant_id for member in members)
    names = row.text("members", "a list of members' ids", joined="\n").splitlines()
    for name in names:
        if name not in ids:
            row.problem("members", f"{shown(name)} is not a member{closest(name, ids)}")
    offence = row.choice("does", {offence.value: offence for offence in Offence})
    first_day = row.day("from", FIRST_DATE, LAST_DATE) if row.has("from") else FIRST_DATE
    last_day = row.day("to", first_day, LAST_DATE) if row.has("to") else LAST_DATE
    row.finish()
    return Misconduct(tuple(names), offence, first_day, last_day)
