"""A community that settles whole days, by hand: two homes take, a roof gives."""

import msgspec
import pytest
from tests.support.community_cases import DAY, LATER, NEXT, PERIOD, REPORT, Community, marked
from tests.support.ledger_harness import MARKET, METERING

from gridpact.core.model import Bill, Role, Verdict
from gridpact.ledger.days.types import (
    CommunityDay,
    DayEnergy,
    DayMarks,
    DocumentCount,
    EndDay,
    MemberDay,
    MemberKey,
    Membership,
    Participation,
    PointEnergy,
    PointPrice,
    ReportDay,
    SetMemberKey,
    SetMembership,
    count_key,
    day_key,
    energy_key,
    join_marks,
    marks_key,
    member_day_key,
    member_key_key,
    midnight_s,
)
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.transactions import Kind, RotateKey
from gridpact.markets.sharing.days.balance import unbalanced_days
from gridpact.markets.sharing.rules import ALWAYS_S, SharingKey


def test_a_day_by_hand() -> None:
    """Shared are 540 + 100 and 360 + 100 Wh; the community keeps 0.05 of each kWh."""
    chain = Community()
    chain.report()
    assert chain.settle() == Verdict.ACCEPTED
    assert chain.total("ann") == -640 * 200_000
    assert chain.total("ben") == -460 * 200_000
    assert chain.total("sun") == 1_100 * 150_000
    day = chain.value(day_key(MARKET, DAY), CommunityDay)
    assert (day.taken_wh, day.given_wh, day.shared_wh) == ([1000, 200], [900, 500], [900, 200])


def test_a_corrected_roof_changes_three_bills_by_a_pair_of_lines_each() -> None:
    """The roof gave 450, not 900: the November bills are issued, so December's have the change."""
    chain = Community()
    chain.report()
    chain.settle()
    for number, name in enumerate(("ann", "ben", "sun"), 1):
        assert chain.issue(name, number) == Verdict.ACCEPTED
    november = {name: chain.total(name) for name in ("ann", "ben", "sun")}
    chain.accept(chain.saw("sun", [], [450, 500], version=2))
    assert chain.settle() == Verdict.BILL_ISSUED
    assert chain.settle(period=LATER) == Verdict.ACCEPTED
    assert {name: chain.total(name) for name in november} == november
    assert chain.total("ann", LATER) == 270 * 200_000
    assert chain.total("ben", LATER) == 180 * 200_000
    assert chain.total("sun", LATER) == -450 * 150_000
    assert chain.value(bill_key("ann", LATER), Bill).lines == 2
    assert chain.settle(period=LATER) == Verdict.ACCEPTED, "nothing has changed"
    assert chain.value(bill_key("ann", LATER), Bill).lines == 2


def test_members_take_part_from_their_first_to_their_last_day() -> None:
    chain = Community()
    chain.accept(chain.joins("ben", since=NEXT), chain.joins("ann", until_s=midnight_s(NEXT)))
    chain.barrier()
    for day in (DAY, NEXT):
        seen = ("ann", [600], []), ("ben", [600], []), ("sun", [], [300])
        chain.accept(*(chain.saw(*reading, day=day) for reading in seen))
        chain.settle(day)
    assert [chain.value(bill_key(name, PERIOD), Bill).bought_wh for name in ("ann", "ben")] == [
        300,
        300,
    ]


def test_a_metering_point_can_have_a_price_of_its_own() -> None:
    """Ann pays 0.18 until the end of the day, and Ben pays the community price."""
    chain = Community()
    spans = "ann.point", 0, midnight_s(NEXT)
    own = Membership(
        [Participation("ann.point", 0, ALWAYS_S, 100, 1)], [], [PointPrice(*spans, 180_000)]
    )
    chain.accept(chain.ask(Kind.MEMBERSHIP, SetMembership(MARKET, "ann", 0), own))
    chain.barrier()
    for day, price in ((DAY, 180_000), (NEXT, 200_000)):
        before = chain.total("ann") if day == NEXT else 0
        chain.report(day)
        chain.settle(day)
        assert chain.total("ann") - before == -640 * price
    assert chain.total("ben") == -2 * 460 * 200_000


def test_what_the_grid_operator_says_is_billed_where_that_was_agreed() -> None:
    chain = Community()
    chain.accept(
        *(
            chain.ask(
                Kind.DAY_ENERGY,
                ReportDay(MARKET, name, DAY, 1),
                DayEnergy(1, [PointEnergy(f"{name}.point", *lists, [])]),
                METERING,
            )
            for name, lists in (
                ("ann", ([600], [], [100], [])),
                ("ben", ([400], [], [200], [])),
                ("sun", ([], [900], [], [300])),
            )
        )
    )
    assert chain.settle(stated=True) == Verdict.ACCEPTED
    assert (chain.total("ann"), chain.total("ben")) == (-100 * 200_000, -200 * 200_000)


def test_refused_days_change_nothing() -> None:
    chain = Community()
    chain.accept(chain.saw("ann", [600], []), chain.saw("sun", [], [900]))
    assert chain.settle() == Verdict.READINGS_MISSING
    chain.accept(chain.saw("ben", [1, 2], []))
    assert chain.settle() == Verdict.RANGE_WRONG
    assert bill_key("ann", PERIOD) not in chain.application.state.entries
    chain.refuse(chain.saw("ben", [1], []), Verdict.VERSION_STALE)


@pytest.mark.parametrize("stated", [False, True])
@pytest.mark.parametrize(("rules", "verdict"), [(5, Verdict.ACCEPTED), (6, Verdict.DAY_UNBALANCED)])
def test_a_metering_point_is_billed_to_its_holder_only_from_rules_6(rules, verdict, stated):
    chain = Community(rules=rules)
    chain.report()
    points = [PointEnergy(f"{name}.point", [1, 1], [], [1, 1], [], []) for name in ("ann", "ben")]
    body = ReportDay(MARKET, "ben", DAY, 2)
    chain.accept(chain.ask(Kind.DAY_ENERGY, body, DayEnergy(2, points), METERING))
    assert chain.settle(stated=stated) == verdict
    is_billed = bill_key("ben", PERIOD) in chain.application.state.entries
    assert is_billed == (verdict == Verdict.ACCEPTED)


def test_a_stated_split_is_binding_although_its_sums_differ():
    chain = Community()
    for name, registers in (
        ("ann", ([600], [], [100], [])),
        ("ben", ([400], [], [201], [])),
        ("sun", ([], [900], [], [300])),
    ):
        energy = DayEnergy(1, [PointEnergy(f"{name}.point", *registers, [])])
        chain.accept(chain.ask(Kind.DAY_ENERGY, ReportDay(MARKET, name, DAY, 1), energy, METERING))
    assert chain.settle(stated=True) == Verdict.ACCEPTED
    assert (chain.total("ben"), chain.total("sun")) == (-201 * 200_000, 300 * 150_000)


def test_a_metering_point_is_in_one_hand_at_a_time_and_shares_sum_to_the_whole() -> None:
    chain = Community(SharingKey.STATIC)
    stolen = Membership([Participation("sun.point", 0, ALWAYS_S, 100, 1)], [], [])
    chain.accept(chain.ask(Kind.MEMBERSHIP, SetMembership(MARKET, "ann", 0), stolen))
    chain.barrier()
    assert list(chain.events.values())[-1] == Verdict.MEMBERSHIP_WRONG
    for share, verdict in ((600_000, Verdict.ACCEPTED), (400_001, Verdict.MEMBERSHIP_WRONG)):
        chain.accept(chain.joins("ann" if share > 500_000 else "ben", share=share))
        chain.barrier()
        assert list(chain.events.values())[-1] == verdict


@pytest.mark.parametrize(("number", "off", "verdict"), [(2, 0, 228), (1, 1, 229), (1, 0, 0)])
def test_documents_have_the_next_number_and_the_amount_of_the_bill(
    number: int, off: int, verdict: int
) -> None:
    chain = Community()
    chain.report()
    chain.settle()
    assert chain.issue("ann", number, charge=-1_500_000_000, off=off) == verdict
    paid = -640 * 200_000 - (0 if verdict else 1_500_000_000)
    assert chain.value(account_key("ann"), Account).available_nano == paid
    if not verdict:
        assert chain.value(count_key(MARKET), DocumentCount).issued == 1
        assert chain.issue("ann", 2) == Verdict.BILL_ISSUED


def test_an_auditor_sees_energy_that_has_one_side_only() -> None:
    chain = Community()
    chain.report()
    chain.settle()
    state, key = chain.application.state, day_key(MARKET, DAY)
    assert unbalanced_days(state, [key]) == []
    held = member_day_key("ann", MARKET, DAY)
    day = chain.value(held, MemberDay)
    more = msgspec.structs.replace(day.points[0], allocated_wh=day.points[0].allocated_wh + 1)
    state.put(
        held,
        msgspec.structs.replace(
            chain.entry(held), value=msgspec.structs.replace(day, points=[more])
        ),
    )
    assert unbalanced_days(state, [key]) == [
        f"{key}: members received 1101 Wh of shared energy and supplied 1100 Wh"
    ]


def test_an_ended_day_leaves_only_what_everybody_may_know() -> None:
    chain = Community()
    chain.report()
    chain.settle()
    chain.accept(chain.ask(Kind.END_DAY, EndDay(MARKET, DAY, 0)))
    chain.barrier()
    assert energy_key("ann", MARKET, DAY) not in chain.application.state.entries
    assert chain.value(day_key(MARKET, DAY), CommunityDay).ended
    chain.refuse(chain.saw("ann", [1], [], version=2), Verdict.DAY_ENDED)
    assert chain.settle() == Verdict.DAY_ENDED


@pytest.mark.parametrize(("rules", "is_removed"), [(7, False), (8, True)])
def test_the_readings_of_an_unsettled_day_can_be_removed_from_rules_8(rules, is_removed):
    chain = Community(rules=rules)
    chain.accept(chain.saw("ann", [1] * 4, []), chain.ask(Kind.END_DAY, EndDay(MARKET, DAY, 0)))
    chain.barrier()
    assert (energy_key("ann", MARKET, DAY) not in chain.application.state.entries) == is_removed


def test_quality_marks_are_stored_with_the_readings_and_replaced_with_them():
    chain, key = Community(), marks_key("ann", MARKET, DAY)
    chain.accept(chain.ask(Kind.MARKED_DAY_ENERGY, REPORT, marked([0], [1, 2]), METERING))
    energy = chain.value(energy_key("ann", MARKET, DAY), DayEnergy)
    assert join_marks(energy, chain.value(key, DayMarks)) == marked([0], [1, 2])
    chain.refuse(
        chain.ask(Kind.MARKED_DAY_ENERGY, REPORT, marked([], [0]), METERING), Verdict.VERSION_STALE
    )
    chain.accept(chain.saw("ann", [1, 2, 3, 4], [], version=3))
    assert key not in chain.application.state.entries


def test_ending_a_day_removes_its_quality_marks():
    chain = Community()
    chain.accept(
        chain.ask(Kind.MARKED_DAY_ENERGY, REPORT, marked([0], [1]), METERING),
        chain.saw("ben", [1] * 4, []),
        chain.saw("sun", [], [9] * 4),
    )
    assert chain.settle() == Verdict.ACCEPTED
    chain.accept(chain.ask(Kind.END_DAY, EndDay(MARKET, DAY, 0)))
    chain.barrier()
    assert marks_key("ann", MARKET, DAY) not in chain.application.state.entries


def test_rules_5_reject_quality_marks():
    chain = Community(rules=5)
    report = chain.ask(Kind.MARKED_DAY_ENERGY, REPORT, marked([0], []), METERING)
    assert chain.candidate(*report).verdict == Verdict.UNKNOWN_KIND


def test_the_operator_replaces_keys_of_members_that_only_take_part() -> None:
    """Ann's old key signs nothing more; her new one does, and may be rotated by her alone."""
    chain = Community()

    def give(name: str, key_of: str) -> Verdict:
        public_key = chain.keys.pair(key_of)[0]
        chain.accept(chain.ask(Kind.MEMBER_KEY, SetMemberKey(MARKET, name, public_key, 1, 0)))
        chain.barrier()
        return list(chain.events.values())[-1]

    assert give("ann", "own") == Verdict.ACCEPTED
    assert chain.value(member_key_key("ann", MARKET), MemberKey).own
    body = RotateKey(chain.keys.pair("later")[0], 0)
    old, new = (
        chain.sign("ann", Kind.ROTATE_KEY, body, nonce=1, key_of=key) for key in ("ann", "own")
    )
    assert chain.decide(old).receipts[0].verdict == Verdict.BAD_SIGNATURE
    chain.accept(new)
    chain.barrier()
    assert chain.party("ann").public_key == body.public_key
    chain.accept(chain.grant("ben", Role.VALIDATOR), chain.meter("sun"))
    chain.barrier()
    for name in ("ben", "sun"):
        before = chain.party(name)
        assert give(name, "own") == Verdict.KEY_FOREIGN
        assert chain.party(name) == before
    assert give("prices", "own") == Verdict.UNKNOWN_PARTY


@pytest.mark.parametrize("rules", [5, 6])
def test_an_impossible_date_is_rejected_at_the_barrier(rules: int) -> None:
    assert Community(rules=rules).settle("2026-13-45") == Verdict.RANGE_WRONG
