"""The interface between the loop and the duties and agents that it runs.

A duty is a pure function of the ledger and the time, so a restart needs no journal and any party
with the role can take over. An agent has the same signature, but may keep state of its own.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from gridpact.core.codec import Wire
from gridpact.core.model import Role, Verdict
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.client.submitter import NEVER_S, Author
from gridpact.operations.view import LedgerView


class Context(NamedTuple):
    """The input of a duty or agent."""

    view: LedgerView
    """The ledger's current state, which is valid only during the call."""
    market: Market
    party: str
    """The party that will sign; empty when the duty is only asked what is overdue."""
    now_s: int
    """Market time, in Unix seconds."""
    plans: Sequence[DayPlan] = ()
    """The unfinished days of a simulation, whose ledger has no timetable."""
    on_solved: Callable[[object], None] = lambda _: None
    """Receives a solver's whole result, of which the ledger stores only a part."""
    is_held: Callable[[Request], bool] = lambda _: False
    """Tells whether the loop would hold a request back, for example after its rejection."""

    def list_plans(self) -> Sequence[DayPlan]:
        """Return the market's unfinished days in chronological order."""
        return self.plans or self.view.list_plans(self.market)


class Request(NamedTuple):
    """A transaction to send now. The submitter numbers phases and barriers whose number is 0."""

    kind: Kind
    body: Wire
    payload: Wire | None = None
    what: str = ""
    """Description for logs and the overdue list, such as `set the tariff of 2026-06-01`."""
    due_s: int | None = None
    """Market time at which the transaction became due; with None it is never listed as overdue."""
    expiry_s: int = NEVER_S
    """Start time of a slot; the transaction expires when that slot's gate closes."""
    on_verdict: Callable[[Verdict], None] | None = None
    """Called with the result code. A crash may skip the call, so only the ledger is reliable."""
    stage: Hashable = None
    """The state that the transaction advances, if equal transactions take successive steps. The
    loop would otherwise hold the next step back, as a repetition that has no effect."""
    settles_day: str = ""
    """The day whose settlement the transaction is a step of. Days are settled one at a time."""


class Wake(NamedTuple):
    """A request to call the duty again at a future time, besides the call after every block."""

    at_s: int


class Job(NamedTuple):
    """A slow computation, such as a solver run, that must not hold up other duties.

    The loop starts it once in the background, and sends its result if the duty still yields a job
    with the same description.
    """

    what: str
    """Description that identifies the job, such as `solve the day 2026-06-01`."""
    compute: Callable[[], Iterable[Request]]
    """Runs in another thread, so it must not use the view."""
    due_s: int | None = None


class OverdueWork(NamedTuple):
    """Work that should have been done, and that the duty cannot do now."""

    what: str
    since_s: int
    responsible: str
    """The role or party whose job it is."""


Step = Request | Wake | Job | OverdueWork
Duty = Callable[[Context], Iterable[Step]]


@dataclass(frozen=True, slots=True, eq=False)
class Assignment:
    """A duty or agent with the party that signs its transactions."""

    name: str
    """Unique name for logs and the overdue list, such as `phases` or `agent of m-0007`."""
    author: Author
    market: Market
    duty: Duty
    role: Role | None = None
    """The role that the party needs; the duty is skipped while the party lacks it."""
