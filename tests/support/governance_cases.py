"""The transactions of governance, with their golden cases."""

from tests.support.governance import changes, policy_changes, seat_of
from tests.support.ledger_harness import AUDITOR, NEVER, OPERATOR, Bench, genesis_with
from tests.support.timetables import TERMS

from gridpact.core.model import Role
from gridpact.ledger.governance.types import (
    NO_CHANGES,
    Admission,
    ChangeProposal,
    Changes,
    Enact,
    KeyChange,
    Proposals,
    ProposalStatus,
    Propose,
    RoleChange,
    TakeSeat,
    Vote,
)
from gridpact.ledger.policy.office import (
    NO_POLICY,
    DeclareFees,
    Deputy,
    FeeBasis,
    FeeRate,
    FeeTable,
    MemberFee,
    PolicyProposal,
    PolicyProposals,
    ProposePolicy,
    Takeovers,
)
from gridpact.ledger.rules.seats import Seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

KEY = b"\xa5" * 32
APPOINTMENT = changes(roles=[RoleChange(AUDITOR, int(Role.ISSUER), 1)])
EVERYTHING = Changes(
    [TERMS],
    APPOINTMENT.roles,
    [KeyChange(OPERATOR, KEY)],
    [Admission(seat_of("val-4"), b"\x5a" * 32)],
    ["val-3"],
    7,
)
METER_FEE = MemberFee("meter", "Meter", FeeBasis.METER_MONTH, [FeeRate("2026-01-01", 1_500_000)])
FEES = FeeTable([MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", 2_000_000)]), METER_FEE])
WHOLE_POLICY = policy_changes(FEES, 100 * 10**9, Deputy("val-2", KEY))
GOVERNANCE_BODIES = {
    Kind.PROPOSE: (Propose(APPOINTMENT, 5, 9, "A reason."), None),
    Kind.VOTE: (Vote(1, 1), None),
    Kind.ENACT: (Enact(1, EVERYTHING), None),
    Kind.TAKE_SEAT: (TakeSeat(3), None),
    Kind.PROPOSE_POLICY: (ProposePolicy(WHOLE_POLICY, 5, 9, "A reason."), None),
    Kind.DECLARE_FEES: (DeclareFees(FEES), None),
}
GOVERNANCE_VALUES = (
    Proposals(
        [
            ChangeProposal(
                1,
                "val-1",
                Propose(EVERYTHING, 5, 9, ""),
                ["val-1"],
                [],
                ProposalStatus.OPEN,
                [TERMS],
            )
        ]
    ),
    Seats([seat_of("val-1")], [seat_of("val-4")], [seat_of("val-3")]),
    WHOLE_POLICY.values,
    PolicyProposals([PolicyProposal(1, WHOLE_POLICY, NO_POLICY)]),
    Takeovers([Deputy("val-2", KEY)]),
)


def world():
    """Return a chain on which proposal 1 is approved, 2 is approved but not due, and 3 is new."""
    keys = SimulatedKeys(7)
    bench = Bench(genesis_with(keys), keys)
    for number, effective_s in enumerate((0, NEVER + 1, 0), 1):
        body = Propose(APPOINTMENT, effective_s, NEVER + 2, "")
        bench.accept(bench.write("val-1", Kind.PROPOSE, body), time_s=NEVER)
        voters = ("val-2", "val-3") if number < 3 else ()
        for name in voters:
            bench.accept(bench.write(name, Kind.VOTE, Vote(number, 1)), time_s=NEVER)
    return bench


def _propose_rows(make, _):
    def body(what, expires_s=NEVER + 1):
        return Propose(what, 0, expires_s, "")

    dismissal = changes(roles=[RoleChange(OPERATOR, int(Role.OPERATOR), 0)])
    return [
        make("no seat, expired", OPERATOR, body(APPOINTMENT, NEVER)),
        make("expired", "val-1", body(APPOINTMENT, NEVER)),
        make("changes nothing", "val-1", body(NO_CHANGES)),
        make("the last operator", "val-1", body(dismissal)),
        make("all validators", "val-1", body(changes(remove=["val-1", "val-2", "val-3"]))),
        make("", "val-1", body(APPOINTMENT)),
    ]


def _vote_rows(make, _):
    return [
        make("no seat, no proposal", OPERATOR, Vote(4, 1)),
        make("no proposal", "val-2", Vote(4, 1)),
        make("", "val-2", Vote(3, 1)),
    ]


def _enact_rows(make, _):
    return [
        make("not due", "val-2", Enact(2, APPOINTMENT)),
        make("no seat", OPERATOR, Enact(1, APPOINTMENT)),
        make("other changes", "val-2", Enact(1, NO_CHANGES)),
        make("no proposal", "val-2", Enact(4, APPOINTMENT)),
        make("one approval of three", "val-2", Enact(3, APPOINTMENT)),
        make("", "val-2", Enact(1, APPOINTMENT)),
    ]


def _policy_rows(make, _):
    def body(expires_s=NEVER + 1, **values):
        return ProposePolicy(policy_changes(**values), 0, expires_s, "")

    return [
        make("no seat, expired", OPERATOR, body(NEVER, fees=FEES)),
        make("expired", "val-1", body(NEVER, fees=FEES)),
        make("changes nothing", "val-1", body()),
        make("a repeated fee", "val-1", body(fees=FeeTable([METER_FEE] * 2))),
        make("a deputy without a seat", "val-1", body(deputy=Deputy(AUDITOR, KEY))),
        make("", "val-1", body(fees=FEES)),
    ]


def _declaration_rows(make, _):
    high = MemberFee("", "", FeeBasis.WHOLE_MONTH, [FeeRate("", 10**9)])
    return [
        make("not the office", AUDITOR, DeclareFees(FEES)),
        make("above the maximum", OPERATOR, DeclareFees(FeeTable([high]))),
        make("a repeated fee", OPERATOR, DeclareFees(FeeTable([METER_FEE] * 2))),
        make("", OPERATOR, DeclareFees(FEES)),
    ]


ROWS = {
    Kind.PROPOSE: _propose_rows,
    Kind.VOTE: _vote_rows,
    Kind.ENACT: _enact_rows,
    Kind.TAKE_SEAT: lambda make, _: [make("not admitted", AUDITOR, TakeSeat(0))],
}
POLICY_ROWS = {Kind.PROPOSE_POLICY: _policy_rows, Kind.DECLARE_FEES: _declaration_rows}
