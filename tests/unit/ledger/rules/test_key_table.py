"""The manual's tables of what one key can do are checked against the ledger."""

import copy
import re
from collections import defaultdict
from functools import cache
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support.governance import enact, propose, vote
from tests.support.governance_cases import APPOINTMENT
from tests.support.ledger_harness import (
    LENGTH_S,
    MARKET,
    OPERATOR,
    PRICES,
    SLOT,
    UNIT,
    Bench,
    genesis_with,
)
from tests.support.lifecycle_cases import pass_barrier
from tests.support.oversight_cases import FILE_TERMS
from tests.support.timetables import TERMS, with_terms
from tests.unit.ledger.app.test_roles import WRITERS
from tools.reference.permissions import PERMISSIONS

from gridpact.community.actions.founding import _OFFICE_ROLES
from gridpact.core.model import AccountMode, Phase, Role, Side, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.application import Application
from gridpact.ledger.app.transaction_types import KINDS
from gridpact.ledger.days.types import (
    Charge,
    Issued,
    IssuedDocument,
    IssueDocuments,
    Membership,
    Participation,
    SetMemberKey,
    SetMembership,
)
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import GenesisParty, Validator
from gridpact.ledger.rules.transactions import (
    Barrier,
    CloseAccount,
    Deposit,
    Kind,
    MoneyPayload,
    OrderPayload,
    SetDayTariff,
)
from gridpact.ledger.rules.witness import WitnessKey
from gridpact.node import SimulatedKeys
from gridpact.node.duty_key import DUTY_ROLES

FORMATS = Path(__file__).parents[4] / "docs/reference/formats.md"
NEWEST = [(kind, row.answers) for row in PERMISSIONS for kind in row.kinds]
SEATS = {
    "node": DUTY_ROLES,
    "standby": DUTY_ROLES,
    "third": Role.VALIDATOR,
    "fourth": Role.VALIDATOR,
}
COLUMNS = ([OPERATOR], ["node", "standby"], ["third"], ["ann"], ["ann.meter"])
"""The keys of each column. The harness calls the office `operator`."""
WITNESSES = defaultdict(lambda: ("fourth",) * 2, {n: (n, "fourth") for n in ("standby", "third")})
"""For each key, the witness if that key is the witness where it can be, and if it is not."""
NOW_S, OPEN_S, NEXT_DAY_S = (SLOT + slots * LENGTH_S for slots in (2, 3, 4))
LARGE_NANO = 1_000_000 * UNIT
CONDITIONS = {Verdict.NOT_DERIVED: "checked", Verdict.APPROVAL_MISSING: "limited"}
DENIED = {
    Verdict.ROLE_MISSING,
    Verdict.NOT_A_VALIDATOR,
    Verdict.PROPOSAL_REQUIRED,
    Verdict.APPROVALS_MISSING,
    Verdict.APPROVER_WRONG,
    Verdict.NOT_MOVABLE,
    Verdict.ANCHORER_FOREIGN,
    Verdict.UNKNOWN_KIND,
    Verdict.DUTY_KEY_FORBIDDEN,
    Verdict.WITNESS_WRONG,
}
"""Codes that mean that no body would help this sender."""


class Consortium(Bench):
    """A ledger with a founded community's roles, in the middle of a short first day.

    Args:
        witness: the validator that is the witness, if any.
    """

    now_s = SLOT - 3_600

    def __init__(self, rules, witness=""):
        keys = SimulatedKeys(7)
        roles = {OPERATOR: _OFFICE_ROLES, PRICES: Role.PRICE_AUTHORITY, "auditor": Role.AUDITOR}
        roles |= {"metering": Role.AUDITOR, **SEATS}
        roles |= {witness: SEATS[witness] | Role.WITNESS} if witness else {}
        genesis = replace(
            genesis_with(keys),
            markets=[book_market(MARKET, LENGTH_S)],
            parties=[GenesisParty(name, keys.pair(name)[0], int(r)) for name, r in roles.items()],
            validators=[Validator(name, 1) for name in SEATS],
        )
        super().__init__(with_terms(genesis, FILE_TERMS if witness else TERMS), keys, rules)
        self.join("ann", mode=AccountMode.POSTPAID)
        self.accept(self.register("eve", AccountMode.POSTPAID))
        terms = Membership([Participation("ann.point", 0, 2**40, 100, 0)], [], [])
        self.accept(self.write(OPERATOR, Kind.MEMBERSHIP, SetMembership(MARKET, "ann", 0), terms))
        self.open(slots=4)
        self.now_s = NOW_S
        for phase in (Phase.CLOSED, Phase.CLEARED, Phase.DELIVERED):
            self.move(phase)
        self.accept(propose(self, "fourth", APPOINTMENT, 0, NOW_S + SECONDS_PER_DAY))
        if rules >= 7:
            self.accept(WRITERS[Kind.REQUEST_APPROVAL](self, OPERATOR))

    def block(self, *transactions, time_s=0):
        return super().block(*transactions, time_s=time_s or self.now_s)

    def write(self, sender, kind, body, payload=None, **_):
        nonces = self.__dict__.setdefault("nonces", {})
        nonces[sender] = nonces.get(sender, 0) + 1
        return self.sign(sender, kind, body, payload, nonce=nonces[sender])

    def check(self):
        """Skip the invariants, which would take most of the time."""

    def fork(self):
        twin, old = copy.copy(self), self.application
        twin.nonces, twin.events = dict(self.nonces), {}
        twin.application = Application(old.genesis, old.engine, old.verify_signature)
        twin.application.restore(old.state.entries.items(), old.height, old.last_hash)
        return twin


def _write(kind, body, payload=None):
    return lambda bench, sender: bench.write(sender, kind, body, payload)


DOCUMENT = Issued(1, [Charge("service", -LARGE_NANO)], [IssuedDocument(bytes(32), -LARGE_NANO)])
SHORT_DAY = SetDayTariff(MARKET, NEXT_DAY_S, 88, LENGTH_S, TERMS.build_tariff("2023-11-15"), 0)
VALID = {
    Kind.REGISTER_PARTICIPANT: lambda b, s: b.register("zoe", AccountMode.POSTPAID, sender=s),
    Kind.CLOSE_ACCOUNT: _write(Kind.CLOSE_ACCOUNT, CloseAccount("eve", 0)),
    Kind.DEPOSIT: _write(Kind.DEPOSIT, Deposit("ann", 0), MoneyPayload(LARGE_NANO, "")),
    Kind.PAYOUT: _write(Kind.PAYOUT, Deposit("ann", 0), MoneyPayload(LARGE_NANO, "")),
    Kind.ISSUE_DOCUMENTS: _write(
        Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, "ann", "2020-01", 1, 0), DOCUMENT
    ),
    Kind.MEMBER_KEY: _write(Kind.MEMBER_KEY, SetMemberKey(MARKET, "eve", b"\xa5" * 32, 1, 0)),
    Kind.DAY_TARIFF: _write(Kind.DAY_TARIFF, SHORT_DAY),
    Kind.ORDER_BATCH: lambda b, s: b.order_batch(
        s, [OPEN_S], [OrderPayload(Side.BID, 200_000, 1, 200_000, 0)]
    ),
    Kind.ORDER: lambda bench, sender: bench.bid(sender, 200_000, 1, slot_s=OPEN_S),
    Kind.PHASE: lambda b, s: b.phase(Phase.CLOSED, first_s=SLOT + LENGTH_S, sender=s),
    Kind.BARRIER: lambda b, s: b.write(s, Kind.BARRIER, Barrier(b.application.phase + 1)),
    Kind.PROPOSE: lambda bench, sender: propose(bench, sender, APPOINTMENT, 0, NOW_S + 60),
    Kind.WITNESS_KEY: _write(Kind.WITNESS_KEY, WitnessKey(SimulatedKeys(7).pair("fourth")[0], b"")),
    Kind.VOTE: lambda bench, sender: vote(bench, sender, 1),
    Kind.ENACT: lambda bench, sender: enact(bench, sender, 1, APPOINTMENT),
} | {
    kind: WRITERS[kind]
    for kind in (
        *(Kind.REGISTER_METER, Kind.METER_SERVICE, Kind.REPLACE_METER, Kind.UNIT_LIMITS),
        *(Kind.REQUEST_APPROVAL, Kind.DECIDE_APPROVAL, Kind.SUSPEND_KEY, Kind.RATING),
        *(Kind.MEMBERSHIP, Kind.DAY_ENERGY, Kind.MARKED_DAY_ENERGY, Kind.READING),
        *(Kind.READING_BATCH, Kind.ROTATE_KEY, Kind.REQUEST_KEY, Kind.STANDING_INSTRUCTIONS),
    )
}
"""Transactions that take effect if the sender may send them. The others reach their handler."""
make_consortium = cache(Consortium)


def send(rules, kind, sender, witness=""):
    """Return the result of a transaction on a fresh ledger, at the barrier if it is deferred."""
    bench = make_consortium(rules, witness).fork()
    signed = (WRITERS | VALID)[kind](bench, sender)
    if isinstance(verdict := bench.application.readable(signed[0]), Verdict):
        return verdict
    verdict = Verdict(bench.decide(signed, time_s=NOW_S).receipts[0].verdict)
    claim = f"claim/{sender}/{bench.nonces[sender]}"
    if bench.entry(claim) is None:
        return verdict
    pass_barrier(bench)
    return bench.events[claim]


def classify(kind, sender):
    """Return the table's word for what a key can do with a kind."""
    if KINDS[kind].since >= 8:
        verdicts = [send(KINDS[kind].since, kind, sender, name) for name in WITNESSES[sender]]
        if set(verdicts) == {Verdict.NOT_DERIVED}:
            return "checked"
        is_allowed = [verdict not in DENIED for verdict in verdicts]
        return {(0, 0): "no", (1, 0): "the witness", (0, 1): "not the witness", (1, 1): "yes"}[
            *is_allowed
        ]
    old, new, latest = (send(rules, kind, sender) for rules in (6, 7, 8))
    if latest in DENIED and DENIED.isdisjoint({old, new}):
        return "rules 6, 7"
    assert latest == new
    if kind in VALID:
        assert {old, new} <= {Verdict.ACCEPTED, *CONDITIONS, *DENIED}, (sender, old, new)
    if new in DENIED:
        return "no" if old in DENIED else "rules 6"
    assert old not in DENIED - {Verdict.UNKNOWN_KIND}
    return CONDITIONS.get(new, "yes")


@cache
def read_earlier_table():
    """Return the kind and the cells of the keys for each kind that differs under earlier rules."""
    text = FORMATS.read_text("utf-8")
    section = text.partition("## Keys under earlier rules")[2].partition("\n#")[0]
    rows = [line.strip("| ").split(" | ") for line in section.splitlines() if line.startswith("| ")]
    return [
        (Kind[name.upper()], cells)
        for _, names, *cells in rows[1:]
        for name in re.findall(r"`(\w+)`", names)
    ]


def test_the_table_names_every_kind_once():
    assert sorted(kind for kind, _ in NEWEST) == sorted(Kind)


@pytest.mark.parametrize("kind", Kind, ids=lambda kind: kind.name.lower())
def test_each_single_key_can_do_what_the_table_says(kind):
    cells = list(dict(NEWEST)[kind])
    for column, earlier in enumerate(dict(read_earlier_table()).get(kind, ())):
        if earlier != "unchanged":
            assert cells[column] == "no"
            cells[column] = earlier
    expected = {key: cell for keys, cell in zip(COLUMNS, cells, strict=True) for key in keys}
    if expected["standby"] == "standby":  # The standby is a partner like the other validators.
        expected |= {"node": "no", "standby": expected["third"]}
    assert {key: classify(kind, key) for key in expected} == expected
