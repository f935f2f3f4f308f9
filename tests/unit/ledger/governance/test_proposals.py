"""Proposals on the ledger: thresholds, times, and the changes that they can and cannot make."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from tests.support.governance import (
    WEEK_S,
    admission,
    adopt,
    changes,
    enact,
    propose,
    read,
    seat_of,
    seats,
    take_seat,
    vote,
)
from tests.support.ledger_harness import (
    AUDITOR,
    MARKET,
    METERING,
    OPERATOR,
    PRICES,
    Bench,
    decided_by,
    engine_of,
)
from tests.support.lifecycle_cases import apply, pass_barrier
from tests.support.timetables import TERMS, with_terms
from tests.unit.ledger import test_seat_keys

from gridpact.consensus.engines import ENGINES
from gridpact.core.errors import StoreError
from gridpact.core.model import CarbonRules, Role, Verdict
from gridpact.ledger.app import executor
from gridpact.ledger.governance import support
from gridpact.ledger.governance.handlers import (
    LIFETIME_MAX_S,
    OPEN_MAX,
    PHASES_BEHIND_MAX,
    RECENT_MAX,
)
from gridpact.ledger.governance.types import (
    Admission,
    KeyChange,
    ProposalStatus,
    RoleChange,
    TakeSeat,
    find_proposal,
    list_proposals,
)
from gridpact.ledger.rules.interfaces import RULES_VERSION
from gridpact.ledger.rules.keys import RULES, RulesInForce
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.terms_changes import SetTerms
from gridpact.ledger.rules.transactions import CloseAccount, Kind, RaiseRules, SetDayTariff
from gridpact.node import SimulatedKeys

ISSUER = changes(roles=[RoleChange(AUDITOR, int(Role.ISSUER), 1)])
NEXT = RULES_VERSION + 1


def consortium(names="abcd", engine="pbft", *, terms=False):
    keys = SimulatedKeys(7)
    genesis = decided_by(names, keys)
    bench = Bench(with_terms(genesis, TERMS) if terms else genesis, keys)
    bench.application.engine = engine_of(bench.genesis, engine)
    return bench


def approve(bench, what, names, **times):
    """Propose as the first of the names, and approve as the others."""
    bench.accept(propose(bench, names[0], what, **times))
    number = list_proposals(read(bench))[-1].number
    for name in names[1:]:
        bench.accept(vote(bench, name, number))
    return number


def list_voters(bench):
    return "".join(name for name, _ in bench.application.engine_state.validators)


def with_fee(fee, days=0):
    first_day = f"{TERMS.first_day[:-2]}{int(TERMS.first_day[-2:]) + days:02}"
    start_s = TERMS.start_s + days * 86_400
    return replace(TERMS, first_day=first_day, start_s=start_s, network_fee_micro_per_kwh=fee)


@pytest.mark.parametrize(("names", "needed"), [("a", 1), ("abc", 3), ("abcd", 3), ("abcdef", 5)])
def test_a_change_needs_more_than_two_thirds_of_the_seats(names, needed):
    bench = consortium(names)
    bench.accept(propose(bench, "a", ISSUER))
    for name in names[1:needed]:
        bench.accept(vote(bench, "a", 1))  # a repeated approval counts once
        bench.refuse(enact(bench, "a", 1, ISSUER), Verdict.APPROVALS_MISSING)
        bench.accept(vote(bench, name, 1))
    bench.accept(enact(bench, "a", 1, ISSUER))
    assert bench.party(AUDITOR).roles == Role.AUDITOR | Role.ISSUER
    bench.refuse(enact(bench, "a", 1, ISSUER), Verdict.PROPOSAL_CLOSED)


def test_an_operator_alone_changes_neither_roles_nor_terms_nor_prices_nor_rules():
    bench = consortium(terms=True)
    bench.block(time_s=TERMS.start_s)
    for sign in (
        lambda: bench.grant(OPERATOR, Role.PRICE_AUTHORITY),
        lambda: bench.write(OPERATOR, Kind.MARKET_TERMS, SetTerms(with_fee(1), 0)),
        lambda: bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(NEXT, 0)),
    ):
        bench.refuse(sign(), Verdict.PROPOSAL_REQUIRED)
    for terms, verdict in ((with_fee(1), Verdict.PROPOSAL_REQUIRED), (TERMS, Verdict.ACCEPTED)):
        body = SetDayTariff(MARKET, TERMS.start_s, 4, 900, terms.build_tariff(TERMS.first_day), 0)
        assert apply(bench, bench.write(PRICES, Kind.DAY_TARIFF, body)) == verdict


def test_the_validator_role_without_a_seat_has_no_vote():
    bench = consortium()
    bench.accept(propose(bench, "a", ISSUER))
    bench.refuse(vote(bench, "val-1", 1), Verdict.NOT_A_VALIDATOR)


def test_a_proposal_takes_effect_between_its_start_and_its_expiry():
    bench = consortium()
    first, second = (approve(bench, ISSUER, "abc", effective_s=100, expires_s=200) for _ in "12")
    bench.refuse(enact(bench, "a", first, ISSUER), Verdict.TOO_EARLY, time_s=99)
    bench.accept(enact(bench, "a", first, ISSUER), time_s=100)
    bench.refuse(vote(bench, "d", second), Verdict.PROPOSAL_CLOSED, time_s=200)
    bench.refuse(enact(bench, "a", second, ISSUER), Verdict.PROPOSAL_CLOSED, time_s=200)
    # An earlier header time cannot revive it, although this ledger has no timetable.
    assert bench.told(enact(bench, "a", second, ISSUER), time_s=150) == [Verdict.PROPOSAL_CLOSED]


@pytest.mark.parametrize(("effective_s", "expires_s"), [(0, 0), (9, 9), (0, LIFETIME_MAX_S + 1)])
def test_impossible_times_are_rejected(effective_s, expires_s):
    bench = consortium()
    bench.refuse(propose(bench, "a", ISSUER, effective_s, expires_s), Verdict.PROPOSAL_WRONG)


def test_rejections_end_a_proposal_only_when_it_can_no_longer_pass():
    bench = consortium()
    approve(bench, ISSUER, "abc")
    bench.accept(vote(bench, "b", 1, 0))
    bench.refuse(enact(bench, "a", 1, ISSUER), Verdict.APPROVALS_MISSING)
    assert find_proposal(read(bench), 1).outcome == ProposalStatus.OPEN
    bench.accept(vote(bench, "d", 1, 0))
    assert find_proposal(read(bench), 1).outcome == ProposalStatus.REJECTED
    bench.accept(vote(bench, "a", approve(bench, ISSUER, "a"), 0))
    assert find_proposal(read(bench), 2).outcome == ProposalStatus.WITHDRAWN


def test_the_list_of_proposals_stays_bounded_and_keeps_the_open_ones():
    bench = consortium()
    bench.accept(propose(bench, "b", ISSUER, 0, 100 * 86_400))
    for round_s in range(0, 6 * WEEK_S, WEEK_S):
        own = [propose(bench, "a", ISSUER, 0, round_s + WEEK_S) for _ in range(OPEN_MAX + 1)]
        verdicts = bench.told(*own, time_s=round_s)
        assert verdicts == [Verdict.ACCEPTED] * OPEN_MAX + [Verdict.TOO_MANY_PROPOSALS]
    numbers = [item.number for item in list_proposals(read(bench))]
    assert numbers == [1, *range(2 + 5 * OPEN_MAX - RECENT_MAX, 2 + 6 * OPEN_MAX)]


def test_new_terms_end_the_proposals_that_would_undo_them():
    bench = consortium(terms=True)
    stale = changes(
        terms=[replace(with_fee(TERMS.network_fee_micro_per_kwh, 9), correction_days=5)]
    )
    approve(bench, stale, "abc")
    approve(bench, ISSUER, "a")
    adopt(bench, changes(terms=[with_fee(1, 2)]))
    outcomes = [item.outcome for item in list_proposals(read(bench))]
    assert outcomes == [ProposalStatus.SUPERSEDED, ProposalStatus.OPEN, ProposalStatus.ENACTED]
    assert get_terms(read(bench), MARKET, TERMS.start_s) == TERMS
    assert get_terms(read(bench), MARKET, 2**40) == with_fee(1, 2)


def test_terms_are_checked_again_when_they_take_effect():
    bench, what = consortium(terms=True), changes(terms=[with_fee(1)])
    bench.block(time_s=TERMS.start_s)
    approve(bench, what, "abc", expires_s=TERMS.start_s + WEEK_S)
    body = SetDayTariff(MARKET, TERMS.start_s, 4, 900, TERMS.build_tariff(TERMS.first_day), 0)
    apply(bench, bench.write(PRICES, Kind.DAY_TARIFF, body))
    bench.refuse(enact(bench, "a", 1, what), Verdict.TERMS_TOO_LATE)
    backwards = changes(terms=[with_fee(1, 3), with_fee(2, 2)])
    bench.refuse(propose(bench, "a", backwards, 0, TERMS.start_s + WEEK_S), Verdict.TERMS_WRONG)


def test_a_newcomer_counts_only_once_it_has_caught_up():
    bench = consortium()
    adopt(bench, changes(admit=[admission(bench, "e")]))
    assert (list_voters(bench), seats(bench).list_connected()) == ("abcd", list("abcde"))
    number = approve(bench, ISSUER, "abc")
    bench.refuse(vote(bench, "e", number), Verdict.NOT_A_VALIDATOR)
    for _ in range(PHASES_BEHIND_MAX + 1):
        pass_barrier(bench)
    bench.refuse(bench.write("e", Kind.TAKE_SEAT, TakeSeat(0)), Verdict.NOT_CAUGHT_UP)
    bench.accept(take_seat(bench, "e"))
    assert list_voters(bench) == "abcde"
    # Three approvals were enough among four, but the threshold is that of the current seats.
    bench.refuse(enact(bench, "a", number, ISSUER), Verdict.APPROVALS_MISSING)
    bench.accept(vote(bench, "e", number), enact(bench, "e", number, ISSUER))


def test_a_removal_needs_the_approval_of_a_quorum_of_those_who_stay():
    bench, what = consortium(), changes(remove=["c"])
    pending = approve(bench, ISSUER, "ac")
    number = approve(bench, what, "abc")
    bench.refuse(enact(bench, "a", number, what), Verdict.APPROVALS_MISSING)  # d may be lost
    bench.accept(vote(bench, "d", number), enact(bench, "a", number, what))
    assert (list_voters(bench), bench.party("c").roles) == ("abd", 0)
    bench.accept(vote(bench, "b", pending))
    bench.refuse(enact(bench, "a", pending, ISSUER), Verdict.APPROVALS_MISSING)
    bench.refuse(vote(bench, "c", pending), Verdict.ROLE_MISSING)


def test_a_minority_cannot_remove_the_others():
    bench, what = consortium(), changes(remove=["c", "d"])
    bench.refuse(enact(bench, "a", approve(bench, what, "ab"), what), Verdict.APPROVALS_MISSING)


def test_a_removed_validator_gets_no_role_back():
    bench, roles = consortium(), [RoleChange("d", int(Role.OPERATOR), 1)]
    bench.refuse(propose(bench, "a", changes(remove=["d"], roles=roles)), Verdict.UNKNOWN_PARTY)
    adopt(bench, changes(remove=["d"]))
    bench.refuse(propose(bench, "a", changes(roles=roles)), Verdict.UNKNOWN_PARTY)


def test_the_rules_never_go_back():
    bench = consortium()
    for version in (RULES_VERSION - 1, RULES_VERSION):
        bench.refuse(propose(bench, "a", changes(rules=version)), Verdict.RULES_VERSION_WRONG)


def test_names_and_keys_are_never_reused_but_an_address_may_be():
    bench = consortium()
    adopt(bench, changes(admit=[admission(bench, "e"), admission(bench, "f")]))
    adopt(bench, changes(remove=["e"]))
    key, fresh = bench.keys.pair("g")[0], seat_of("g")
    for seat, public_key, verdict in (
        (replace(fresh, name="e"), key, Verdict.ALREADY_REGISTERED),
        (fresh, bench.party("a").public_key, Verdict.ALREADY_REGISTERED),
        (replace(fresh, consensus_key=seat_of("e").consensus_key), key, Verdict.SEAT_WRONG),
        (replace(fresh, certificate=b""), key, Verdict.SEAT_WRONG),
        (replace(fresh, host="f"), key, Verdict.SEAT_WRONG),
    ):
        bench.refuse(propose(bench, "a", changes(admit=[Admission(seat, public_key)])), verdict)
    adopt(bench, changes(admit=[Admission(replace(fresh, host="e"), key)]))


def test_validators_take_a_stolen_operator_key_back_without_any_operator():
    bench = consortium()
    apply(bench, bench.rotate(OPERATOR, "thief"))
    phase, key = bench.application.phase, bench.keys.pair("new")[0]
    adopt(bench, changes(keys=[KeyChange(OPERATOR, key)]))
    assert (bench.party(OPERATOR).public_key, bench.application.phase) == (key, phase)


def test_validators_cannot_replace_a_members_key():
    bench = consortium()
    apply(bench, bench.register("ann"))
    what = changes(keys=[KeyChange("ann", bench.keys.pair("new")[0])])
    bench.refuse(propose(bench, "a", what), Verdict.KEY_FOREIGN)


def test_the_last_operator_stays_also_on_a_single_validator():
    bench = Bench()
    assert apply(bench, bench.grant(OPERATOR, Role.OPERATOR, granted=0)) == Verdict.ROLE_VACANT
    apply(bench, bench.register("ann"))
    apply(bench, bench.grant("ann", Role.OPERATOR))
    closure = bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0))
    assert apply(bench, closure) == Verdict.ACCOUNT_IN_USE
    assert apply(bench, bench.grant(OPERATOR, Role.OPERATOR, granted=0)) == Verdict.ACCEPTED


def test_an_office_does_not_replace_the_last_validator_that_operates_the_market():
    genesis = decided_by("abcd", SimulatedKeys(7))
    roles = int(Role.VALIDATOR | Role.OPERATOR)
    parties = [replace(p, roles=roles) if p.party == "d" else p for p in genesis.parties]
    bench = Bench(replace(genesis, parties=parties))
    bench.application.engine = engine_of(genesis, "pbft")
    bench.refuse(propose(bench, "a", changes(remove=["d"])), Verdict.ROLE_VACANT)
    newcomer = {"admit": [admission(bench, "e")], "roles": [RoleChange("e", int(Role.OPERATOR), 1)]}
    bench.refuse(propose(bench, "a", changes(remove=["d"], **newcomer)), Verdict.ROLE_VACANT)
    adopt(bench, changes(remove=["d"], roles=[RoleChange("a", int(Role.OPERATOR), 1)]))


def test_a_market_with_carbon_keeps_a_validator_that_allocates_it():
    genesis = decided_by("abcd", SimulatedKeys(7))
    roles = int(Role.VALIDATOR | Role.GRID_COMPANY)
    parties = [replace(p, roles=roles) if p.party == "d" else p for p in genesis.parties]
    for carbon, verdict in ((None, Verdict.ACCEPTED), (CarbonRules(0, 1), Verdict.ROLE_VACANT)):
        markets = [replace(genesis.markets[0], carbon=carbon)]
        bench = Bench(replace(genesis, parties=parties, markets=markets), engine="pbft")
        assert bench.told(propose(bench, "a", changes(remove=["d"]))) == [verdict]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("rules", [8, 9])
def test_every_network_changes_its_validators_from_rules_9(engine, rules):
    bench = Bench(consortium().genesis, engine=engine, rules=rules)
    candidate = bench.candidate(*propose(bench, "a", changes(remove=["d"])))
    is_able = ENGINES[engine].network if rules == 9 else engine in {"pbft", "cometbft"}
    expected = Verdict.ACCEPTED if is_able else Verdict.SEATS_FIXED
    assert bench.application.check_tx(candidate) == expected


def test_older_software_withholds_its_vote_and_stops_when_the_rules_take_effect(monkeypatch):
    old, new, what = consortium(), consortium(), changes(rules=NEXT)
    votes = [propose(old, "a", what), vote(old, "b", 1), vote(old, "c", 1)]
    last = enact(old, "a", 1, what)
    assert old.application.check_tx(old.candidate(*votes[0])) == Verdict.UNKNOWN_VERSION
    assert [receipt.verdict for receipt in old.decide(*votes).receipts] == [0, 0, 0]
    with pytest.raises(StoreError, match=f"rules version {NEXT} is of a newer gridpact"):
        old.decide(last)
    for module in (executor, support):
        monkeypatch.setattr(module, "RULES_VERSION", NEXT)
    new.accept(*votes)
    assert new.application.last_hash == old.application.last_hash
    new.accept(last)
    assert new.value(RULES, RulesInForce).version == NEXT


NAMES = st.sampled_from("abcdef")
ROLE_CHANGES = st.builds(
    RoleChange,
    st.sampled_from([OPERATOR, PRICES, METERING, "a", "e"]),
    st.sampled_from([1, 8, 2048]),
    st.sampled_from([0, 0, 1]),
)
STEPS = st.tuples(
    st.lists(ROLE_CHANGES, max_size=2),
    st.lists(st.sampled_from("ef"), max_size=1),
    st.lists(NAMES, max_size=3),
    st.sets(NAMES, max_size=1),
)


@settings(max_examples=30, derandomize=True)
@given(st.lists(STEPS, min_size=2, max_size=6))
def test_no_sequence_of_proposals_leaves_the_market_without_an_operator_or_a_quorum(steps):
    """All proposals are made first, so each is valid alone; some validators are down for good."""
    bench, down = consortium(), steps[0][3]
    wanted = [
        changes(roles=roles, admit=[admission(bench, name) for name in admit], remove=remove)
        for roles, admit, remove, _ in steps
    ]
    for what in wanted:
        bench.told(propose(bench, min(set("abcd") - down), what))
    for proposal in list_proposals(read(bench)):
        for name in sorted(set(seats(bench).list_active()) - down):
            bench.told(vote(bench, name, proposal.number))
        sender = min(set(seats(bench).list_active()) - down)
        bench.told(enact(bench, sender, proposal.number, proposal.request.changes))
        for seat in seats(bench).joining:
            if seat.name not in down:
                bench.accept(take_seat(bench, seat.name))
        voters = set(list_voters(bench))
        assert 3 * len(voters - down) > 2 * len(voters)
        parties = [bench.application.party(name) for name in (OPERATOR, PRICES, METERING, *"ae")]
        for role in (Role.OPERATOR, Role.PRICE_AUTHORITY, Role.METERING_OPERATOR):
            assert any(party and party.roles & role for party in parties)


def test_a_retired_signing_key_cannot_be_admitted():
    bench = test_seat_keys.make_bench()
    own = test_seat_keys.OWN
    bench.application.engine = engine_of(bench.genesis, "pbft")
    bench.accept(test_seat_keys.rotate(bench, own, "second"))
    newcomer = admission(bench, "e")
    seat = replace(newcomer.seat, consensus_key=test_seat_keys.key(own).public)
    stolen = changes(admit=[replace(newcomer, seat=seat)])
    assert bench.told(propose(bench, own, stolen)) == [Verdict.SEAT_WRONG]
    bench.accept(propose(bench, own, changes(admit=[newcomer])))
