"""Proposals and seats for tests of the in-memory ledger."""

from msgspec.structs import replace
from tests.support.ledger_harness import Bench, Signed

from gridpact.core.codec import sha256
from gridpact.ledger.governance.types import (
    NO_CHANGES,
    Admission,
    Changes,
    Enact,
    Propose,
    TakeSeat,
    Vote,
    list_proposals,
)
from gridpact.ledger.policy.office import (
    Deputy,
    FeeTable,
    OfficePolicy,
    PolicyChanges,
    ProposePolicy,
)
from gridpact.ledger.rules.genesis import Seat
from gridpact.ledger.rules.seats import Seats, get_seats
from gridpact.ledger.rules.transactions import Kind

WEEK_S = 7 * 86_400


def changes(**fields) -> Changes:
    return replace(NO_CHANGES, **fields)


def seat_of(name: str) -> Seat:
    """Return a seat with placeholder keys, which the ledger compares but never uses."""
    return Seat(name, sha256(name.encode()), f"certificate {name}".encode(), name, 7101, "", 0)


def admission(bench: Bench, name: str) -> Admission:
    return Admission(seat_of(name), bench.keys.pair(name)[0])


def read(bench: Bench):
    return bench.application.state.draft(bench.application.phase)


def seats(bench: Bench) -> Seats:
    return get_seats(bench.genesis, read(bench))


def propose(bench: Bench, sender: str, what: Changes, effective_s=0, expires_s=WEEK_S) -> Signed:
    return bench.write(sender, Kind.PROPOSE, Propose(what, effective_s, expires_s, ""))


def vote(bench: Bench, sender: str, number: int, approves: int = 1) -> Signed:
    return bench.write(sender, Kind.VOTE, Vote(number, approves))


def enact(bench: Bench, sender: str, number: int, what: Changes) -> Signed:
    return bench.write(sender, Kind.ENACT, Enact(number, what))


def take_seat(bench: Bench, sender: str) -> Signed:
    return bench.write(sender, Kind.TAKE_SEAT, TakeSeat(bench.application.phase))


def adopt(bench: Bench, what: Changes, time_s: int = 0) -> None:
    """Propose changes, let every validator approve them, and enact them."""
    first, *others = seats(bench).list_active()
    bench.accept(propose(bench, first, what, 0, time_s + WEEK_S), time_s=time_s)
    number = list_proposals(read(bench))[-1].number
    votes = [vote(bench, name, number) for name in others]
    bench.accept(*votes, enact(bench, first, number, what), time_s=time_s)


def policy_changes(
    fees: FeeTable | None = None,
    limit_nano: int | None = None,
    deputy: Deputy | None = None,
    removes_deputy: int = 0,
) -> PolicyChanges:
    values = ([] if value is None else [value] for value in (fees, limit_nano, deputy))
    return PolicyChanges(OfficePolicy(*values), removes_deputy, [])


def propose_policy(bench: Bench, sender: str, time_s: int = 0, **values) -> Signed:
    body = ProposePolicy(policy_changes(**values), 0, time_s + WEEK_S, "")
    return bench.write(sender, Kind.PROPOSE_POLICY, body)


def adopt_policy(bench: Bench, time_s: int = 0, **values) -> None:
    """Propose values of the office's policy, let every validator approve them, and enact them."""
    first, *others = seats(bench).list_active()
    bench.accept(propose_policy(bench, first, time_s, **values), time_s=time_s)
    number = list_proposals(read(bench))[-1].number
    votes = [vote(bench, name, number) for name in others]
    bench.accept(*votes, enact(bench, first, number, NO_CHANGES), time_s=time_s)
