"""Carbon allocation is atomic and exact to the microgram, and each fault has its own code.

The expected values of the valid day are hand-calculated in `carbon_harness`.
"""

from collections.abc import Callable
from itertools import permutations

import msgspec
import pytest
from tests.support.carbon_harness import (
    ANN,
    BOB,
    DSO,
    NEXT,
    SLOTS,
    allotment,
    barrier,
    carbon_of,
    deliver,
    documents_of,
    event_of,
    fresh,
    held_ug,
    lines_of,
    part,
    settle,
    slot_sums,
    statement,
    sums,
    waiting_parts,
    with_carbon,
)
from tests.support.ledger_harness import (
    AUDITOR,
    DAY,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    OTHER_LENGTH_S,
    OTHER_MARKET,
    PRICES,
    SLOT,
    UNIT,
    Bench,
    genesis_with,
)

from gridpact.core.codec import encode
from gridpact.core.model import (
    CarbonLine,
    CarbonStatement,
    MemberCarbon,
    Phase,
    Verdict,
)
from gridpact.ledger.app.proof_values import open_claim
from gridpact.ledger.carbon.balance import carbon_residuals
from gridpact.ledger.kernel.proofs import ProofError, ProvedDocument, StateClaim
from gridpact.ledger.rules.keys import carbon_key
from gridpact.node import SimulatedKeys

NEXT_DAY = "2023-11-15"
replace = msgspec.structs.replace


@pytest.fixture
def bench() -> Bench:
    """Both slots are settled."""
    bench = fresh()
    settle(bench)
    return bench


@pytest.fixture
def allotted(bench: Bench) -> Bench:
    """Both slots have their carbon and are not final yet."""
    bench.accept(*allotment(bench))
    barrier(bench)
    return bench


# A valid day


def test_nothing_happens_before_the_barrier(bench: Bench) -> None:
    before = {member: bench.account(member) for member in ("ann", "bob")}
    bench.accept(*allotment(bench))
    assert carbon_of(bench) == {}
    assert waiting_parts(bench) == {}
    barrier(bench)
    assert set(carbon_of(bench)) == {
        f"carbon/ann/{DAY}",
        f"carbon/bob/{DAY}",
        f"carbon-store/bob/{MARKET}",
        f"slot-carbon/{MARKET}/{SLOT}",
        f"slot-carbon/{MARKET}/{NEXT}",
    }
    assert waiting_parts(bench) == {}
    assert {member: bench.account(member) for member in before} == before


def test_pure_consumer_gets_the_carbon_mix_of_its_line(allotted: Bench) -> None:
    """Flow-traced: 194.3 and 382.7 g. Market-based: 600 Wh from Bob, the rest from the supplier."""
    assert lines_of(allotted, "ann") == [
        CarbonLine(
            SLOT,
            MemberCarbon(1_000, 0, 0, 0, 194_285_714, 0, 0),
            bought_wh=600,
            bought_ug=24_000_000,
            supplied_wh=400,
            supplied_ug=200_000_000,
        ),
        CarbonLine(NEXT, MemberCarbon(1_000, 0, 0, 0, 382_692_308, 0, 0), 0, 0, 1_000, 500_000_000),
    ]
    stated = statement(allotted, "ann")
    assert (stated.load_wh, stated.load_ug) == (2_000, 576_978_022)
    assert (stated.bought_wh, stated.bought_ug) == (600, 24_000_000)
    assert (stated.supplied_wh, stated.supplied_ug) == (1_400, 700_000_000)
    assert (stated.generated_wh, stated.charged_wh, stated.discharged_wh) == (0, 0, 0)
    assert (stated.charged_ug, stated.discharged_ug, stated.lines) == (0, 0, 2)
    assert held_ug(allotted, "ann") == 0


def test_carbon_stays_in_a_prosumers_storage(allotted: Bench) -> None:
    """8 g are charged, 6 g discharged and 2 g remain; Bob buys and imports nothing."""
    assert lines_of(allotted, "bob") == [
        CarbonLine(SLOT, MemberCarbon(100, 900, 200, 0, 4_000_000, 8_000_000, 0), 0, 0, 0, 0),
        CarbonLine(NEXT, MemberCarbon(100, 0, 0, 150, 4_000_000, 0, 6_000_000), 0, 0, 0, 0),
    ]
    stated = statement(allotted, "bob")
    assert (stated.load_wh, stated.load_ug, stated.generated_wh) == (200, 8_000_000, 900)
    assert (stated.charged_wh, stated.charged_ug) == (200, 8_000_000)
    assert (stated.discharged_wh, stated.discharged_ug) == (150, 6_000_000)
    assert (
        (stated.bought_wh, stated.bought_ug) == (stated.supplied_wh, stated.supplied_ug) == (0, 0)
    )
    assert held_ug(allotted, "bob") == 2_000_000


def test_the_sums_are_public_and_balance(allotted: Bench) -> None:
    first, second = slot_sums(allotted), slot_sums(allotted, NEXT)
    assert (first, second) == SLOTS
    assert (first.imported_ug, first.generated_ug) == (180_000_000, 36_000_000)
    assert (first.load_ug, first.charged_ug, first.lost_ug) == (198_285_714, 8_000_000, 9_714_286)
    assert (second.imported_ug, second.discharged_ug) == (396_000_000, 6_000_000)
    for slot in (first, second):
        assert (slot.residual_wh, slot.residual_ug) == (0, 0)
    for start_s in (SLOT, NEXT):
        entry = allotted.entry(f"slot-carbon/{MARKET}/{start_s}")
        assert entry is not None
        assert entry.salt == b""
    assert carbon_residuals(allotted.application.state) == []


def test_export_carries_carbon_out_of_the_market() -> None:
    """Bob's 1,000 Wh of solar energy are exported, less 10 Wh of losses; Ann consumes nothing."""
    bench = fresh()
    bench.join("ann", "bob", deposit_nano=UNIT)
    bench.open()
    bench.walk(Phase.DELIVERED)
    bench.accept(bench.batch("ann", [0], sender="ann.meter"))
    bench.accept(bench.batch("bob", [1_000], sender="bob.meter"))
    bench.walk(Phase.SETTLED)
    sun = part(generated_wh=1_000)
    slot = sums([sun], 0, lost=(10, 400_000), exported=(990, 39_600_000))
    bench.accept(
        bench.member_carbon("ann", part()),
        bench.member_carbon("bob", sun),
        bench.slot_carbon(slot),
    )
    barrier(bench)
    assert slot_sums(bench).exported_ug == 39_600_000
    assert statement(bench, "bob").load_ug == statement(bench, "ann").load_ug == 0
    assert statement(bench, "ann").lines == 1


def test_slots_of_two_billing_days_are_on_two_statements() -> None:
    bench = fresh()
    settle(bench, second_day=NEXT_DAY)
    bench.accept(*allotment(bench))
    barrier(bench)
    for day, start_s, load_ug in ((DAY, SLOT, 194_285_714), (NEXT_DAY, NEXT, 382_692_308)):
        (line,) = lines_of(bench, "ann", day)
        assert (line.slot_start_s, line.physical.load_ug) == (start_s, load_ug)
        assert (statement(bench, "ann", day).lines, statement(bench, "ann", day).load_ug) == (
            1,
            load_ug,
        )
    assert [document.index for document in documents_of(bench, "bob", NEXT_DAY)] == [0]
    assert held_ug(bench, "bob") == 2_000_000


@pytest.mark.parametrize("together", [False, True], ids=["two barriers", "one barrier"])
def test_allocating_per_slot_or_together_gives_the_same_result(
    bench: Bench, allotted: Bench, together: bool
) -> None:
    other = fresh()
    settle(other)
    results: list[CarbonLine] = []
    proved: list[ProvedDocument] = []
    for place, start_s in enumerate((SLOT, NEXT)):
        other.accept(
            other.member_carbon("ann", ANN[place], first_s=start_s),
            other.member_carbon("bob", BOB[place], first_s=start_s),
            other.slot_carbon(SLOTS[place], first_s=start_s),
        )
        if not together or start_s == NEXT:
            barrier(other)
            results += lines_of(other, "ann")
            proved += [ProvedDocument(d.salt, d.data) for d in documents_of(other, "ann")]
            last = documents_of(other, "ann")[-1]
            assert last.index == place
    assert results == lines_of(allotted, "ann")
    claim = replace(proof_of(other, "ann"), documents=proved)
    assert list(open_claim(claim).carbon) == results
    for member in ("ann", "bob"):
        stated = replace(statement(other, member), frontier=[])
        assert stated == replace(statement(allotted, member), frontier=[])
    assert held_ug(other, "bob") == 2_000_000


def test_lines_are_proved_by_the_tree_in_the_statement(allotted: Bench) -> None:
    claim = proof_of(allotted, "ann")
    opened = open_claim(claim)
    assert opened.value == statement(allotted, "ann")
    assert list(opened.carbon) == lines_of(allotted, "ann")
    assert opened.lines == ()


def proof_of(bench: Bench, member: str) -> StateClaim:
    """Return a statement with its lines as a host serves it, without the Merkle path."""
    entry = bench.entry(carbon_key(member, DAY))
    assert entry is not None
    proved = [ProvedDocument(d.salt, d.data) for d in documents_of(bench, member)]
    return StateClaim(carbon_key(member, DAY), entry.salt, encode(entry.value), b"", proved)


@pytest.mark.parametrize(
    "tamper",
    [
        lambda lines: lines[:-1],
        lambda lines: lines[::-1],
        lambda lines: [*lines, lines[0]],
        lambda lines: [lines[0], ProvedDocument(bytes(32), lines[1].data)],
        lambda lines: [lines[0], ProvedDocument(lines[1].salt, lines[0].data)],
    ],
)
def test_other_lines_do_not_belong_to_the_statement(
    allotted: Bench, tamper: Callable[[list[ProvedDocument]], list[ProvedDocument]]
) -> None:
    claim = proof_of(allotted, "ann")
    with pytest.raises(ProofError, match=f"lines differ from the 2 in 'carbon/ann/{DAY}'"):
        open_claim(replace(claim, documents=tamper(claim.documents)))


@pytest.mark.parametrize("field", CarbonStatement.__struct_fields__[:11])
def test_statement_whose_lines_have_another_sum_is_rejected(allotted: Bench, field: str) -> None:
    claim = proof_of(allotted, "bob")
    stated = statement(allotted, "bob")
    other = replace(stated, **{field: getattr(stated, field) + 1})
    with pytest.raises(ProofError, match="do not sum to the statement"):
        open_claim(replace(claim, value=encode(other)))


def test_malformed_line_is_rejected(allotted: Bench) -> None:
    claim = proof_of(allotted, "ann")
    with pytest.raises(ProofError, match="not a CarbonLine"):
        open_claim(replace(claim, documents=[ProvedDocument(bytes(32), b"\x90")]))


# Senders and ordering


@pytest.mark.parametrize("sender", [OPERATOR, DSO])
def test_authorized_senders(bench: Bench, sender: str) -> None:
    sent = [
        bench.member_carbon("ann", *ANN, sender=sender),
        bench.member_carbon("bob", *BOB, sender=sender),
        bench.slot_carbon(*SLOTS, sender=sender),
    ]
    bench.accept(*sent)
    barrier(bench)
    assert [event_of(bench, transaction) for transaction in sent] == [Verdict.ACCEPTED] * 3


@pytest.mark.parametrize("sender", ["ann", "ann.meter", METERING, PRICES, AUDITOR])
def test_unauthorized_senders(bench: Bench, sender: str) -> None:
    bench.refuse(bench.member_carbon("ann", *ANN, sender=sender), Verdict.ROLE_MISSING)
    bench.refuse(bench.slot_carbon(*SLOTS, sender=sender), Verdict.ROLE_MISSING)


def test_the_order_inside_a_phase_does_not_matter() -> None:
    """The totals arrive before their parts with a reading in between; the barrier sorts them."""
    roots = set()
    for order in permutations(range(3)):
        bench = fresh()
        settle(bench)
        sent = [
            [bench.member_carbon("ann", *ANN), bench.member_carbon("bob", *BOB)],
            [bench.slot_carbon(*SLOTS, sender=DSO)],
            [bench.batch("bob", [600, 50], version=2, sender="bob.meter")],
        ]
        bench.accept(*(transaction for place in order for transaction in sent[place]))
        barrier(bench)
        assert statement(bench, "ann").load_ug == 576_978_022
        roots.add(bench.market_root)
    assert len(roots) == 1


def test_parts_may_come_a_barrier_before_their_sums(bench: Bench) -> None:
    bench.accept(bench.member_carbon("ann", *ANN), bench.member_carbon("bob", *BOB))
    barrier(bench)
    assert waiting_parts(bench) == {"ann": 2, "bob": 2}
    assert carbon_of(bench) == {}
    bench.accept(bench.slot_carbon(*SLOTS))
    barrier(bench)
    assert waiting_parts(bench) == {}
    assert statement(bench, "ann").load_ug == 576_978_022


def test_later_part_replaces_an_earlier_one(bench: Bench) -> None:
    """The signed time decides, not the order of arrival."""
    wrong = [replace(part, load_ug=1) for part in ANN]
    bench.accept(
        bench.member_carbon("ann", *ANN, submitted_ms=2),
        bench.member_carbon("ann", *wrong, submitted_ms=1),
        bench.member_carbon("bob", BOB[0]),
    )
    barrier(bench)
    assert waiting_parts(bench) == {"ann": 2, "bob": 1}
    bench.accept(bench.member_carbon("bob", *BOB), bench.slot_carbon(*SLOTS))
    barrier(bench)
    assert statement(bench, "ann").load_ug == 576_978_022


def test_earliest_signed_totals_win(bench: Bench) -> None:
    bench.accept(bench.member_carbon("ann", *ANN), bench.member_carbon("bob", *BOB))
    first = bench.slot_carbon(*SLOTS, submitted_ms=1)
    second = bench.slot_carbon(*SLOTS, sender=DSO)
    overlapping = bench.slot_carbon(SLOTS[1], first_s=NEXT, submitted_ms=3)
    bench.accept(first, second, overlapping)
    barrier(bench)
    assert event_of(bench, second) == Verdict.ACCEPTED
    assert event_of(bench, first) == event_of(bench, overlapping) == Verdict.CARBON_ALLOTTED
    assert statement(bench, "ann").lines == 2


# Rejections before the barrier, in code order; none changes the state


def test_an_unknown_market(bench: Bench) -> None:
    """This code takes precedence over a misaligned range and an unknown member."""
    part_of_nobody = bench.member_carbon("nobody", *ANN, market="lv9", first_s=1)
    bench.refuse(part_of_nobody, Verdict.UNKNOWN_MARKET)
    bench.refuse(bench.slot_carbon(*SLOTS, market="lv9", first_s=1), Verdict.UNKNOWN_MARKET)


@pytest.mark.parametrize("first_s", [SLOT - LENGTH_S, NEXT, 0])
def test_a_range_with_a_slot_that_is_not_there(bench: Bench, first_s: int) -> None:
    bench.refuse(bench.member_carbon("nobody", *ANN, first_s=first_s), Verdict.UNKNOWN_SLOT)
    bench.refuse(bench.slot_carbon(*SLOTS, first_s=first_s), Verdict.UNKNOWN_SLOT)


@pytest.mark.parametrize("participant", ["nobody", OPERATOR, "ann.meter"])
def test_member_without_an_account(bench: Bench, participant: str) -> None:
    """This code takes precedence over any fault of the slots or the part."""
    odd = [replace(part, load_wh=0) for part in ANN]
    bench.refuse(bench.member_carbon(participant, *odd), Verdict.UNKNOWN_PARTY)


def test_range_that_ends_beyond_64_bits(bench: Bench) -> None:
    first_s = 2**63 - LENGTH_S
    bench.refuse(bench.member_carbon("ann", *ANN, first_s=first_s), Verdict.RANGE_WRONG)
    bench.refuse(bench.slot_carbon(*SLOTS, first_s=first_s), Verdict.RANGE_WRONG)


def test_a_range_longer_than_the_limits_allow() -> None:
    keys = SimulatedKeys(7)
    genesis = with_carbon(genesis_with(keys))
    limits = replace(genesis.limits, slots_per_phase=2)
    bench = Bench(replace(genesis, limits=limits), keys)
    settle(bench)
    bench.refuse(bench.member_carbon("ann", *ANN, ANN[0]), Verdict.RANGE_WRONG)
    bench.refuse(bench.slot_carbon(*SLOTS, SLOTS[0]), Verdict.RANGE_WRONG)
    bench.accept(*allotment(bench))


def test_no_carbon_without_rules() -> None:
    bench = fresh(rules=None)
    settle(bench)
    bench.refuse(bench.member_carbon("ann", *ANN), Verdict.CARBON_UNRULED)
    bench.refuse(bench.slot_carbon(*SLOTS), Verdict.CARBON_UNRULED)


def test_the_rules_of_one_market_are_not_those_of_another(bench: Bench) -> None:
    first_s = SLOT + 100 * OTHER_LENGTH_S
    bench.accept(bench.tariff(first_s=first_s, market=OTHER_MARKET))
    bench.accept(bench.phase(Phase.OPEN, first_s=first_s, market=OTHER_MARKET))
    sent = bench.member_carbon("ann", ANN[0], first_s=first_s, market=OTHER_MARKET)
    bench.refuse(sent, Verdict.CARBON_UNRULED)
    sent = bench.slot_carbon(SLOTS[0], first_s=first_s, market=OTHER_MARKET)
    bench.refuse(sent, Verdict.CARBON_UNRULED)


def test_allocation_needs_settled_slots_that_are_not_final() -> None:
    """This code takes precedence over any fault in the numbers."""
    bench = fresh()
    deliver(bench)
    odd = [replace(part, load_wh=0) for part in ANN]
    wrong = [replace(slot, lost_ug=0) for slot in SLOTS]
    for phase in (Phase.METERED, Phase.SETTLED):
        bench.refuse(bench.member_carbon("ann", *odd), Verdict.NOT_SETTLED)
        bench.refuse(bench.slot_carbon(*wrong), Verdict.NOT_SETTLED)
        bench.move(phase, first_s=NEXT)
    # only one of the two slots qualifies
    bench.refuse(bench.slot_carbon(*SLOTS), Verdict.NOT_SETTLED)
    bench.walk(Phase.SETTLED)
    bench.accept(bench.member_carbon("ann", *ANN))
    bench.walk(Phase.FINAL)
    bench.refuse(bench.member_carbon("ann", *odd), Verdict.NOT_SETTLED)
    bench.refuse(bench.slot_carbon(*wrong), Verdict.NOT_SETTLED)


def test_nothing_is_allotted_twice(allotted: Bench) -> None:
    odd = [replace(part, load_wh=0) for part in ANN]
    for first_s, places in ((SLOT, slice(2)), (SLOT, slice(1)), (NEXT, slice(1, 2))):
        again = allotted.member_carbon("ann", *odd[places], first_s=first_s)
        allotted.refuse(again, Verdict.CARBON_ALLOTTED)
        wrong = [replace(slot, lost_wh=0) for slot in SLOTS[places]]
        allotted.refuse(allotted.slot_carbon(*wrong, first_s=first_s), Verdict.CARBON_ALLOTTED)


def test_a_range_in_which_one_slot_has_its_carbon(bench: Bench) -> None:
    sun = part(generated_wh=50)
    mine = part(load=(1_000, 382_000_000))
    bench.accept(
        bench.member_carbon("ann", mine, first_s=NEXT),
        bench.member_carbon("bob", sun, first_s=NEXT),
        bench.slot_carbon(sums([mine, sun], 950), first_s=NEXT),
    )
    barrier(bench)
    bench.refuse(bench.member_carbon("ann", *ANN), Verdict.CARBON_ALLOTTED)
    bench.refuse(bench.slot_carbon(*SLOTS), Verdict.CARBON_ALLOTTED)
    bench.accept(bench.member_carbon("ann", ANN[0]), bench.slot_carbon(SLOTS[0]))


@pytest.mark.parametrize("field", ["load_wh", "charged_wh", "discharged_wh"])
def test_a_part_with_carbon_where_no_energy_is(bench: Bench, field: str) -> None:
    carbon = field.replace("_wh", "_ug")
    empty = replace(BOB[0], **{field: 0, carbon: 1})
    bench.refuse(bench.member_carbon("bob", BOB[0], empty), Verdict.CARBON_WITHOUT_ENERGY)
    bench.accept(bench.member_carbon("bob", BOB[0], replace(empty, **{field: 1})))
    bench.accept(bench.member_carbon("bob", BOB[0], replace(empty, **{carbon: 0})))


@pytest.mark.parametrize(("lost_wh", "exported_wh"), [(0, 50), (-10, 60), (50, 0)])
def test_sums_with_carbon_where_no_energy_is(bench: Bench, lost_wh: int, exported_wh: int) -> None:
    """This includes negative losses caused by the rounding of a power flow."""
    slot = replace(SLOTS[0], lost_wh=lost_wh, exported_wh=exported_wh, lost_ug=714_286)
    slot = replace(slot, exported_ug=9_000_000)
    bench.refuse(bench.slot_carbon(slot, SLOTS[1]), Verdict.CARBON_WITHOUT_ENERGY)


@pytest.mark.parametrize("place", [0, 1])
@pytest.mark.parametrize(
    "field",
    [
        "imported_wh",
        "generated_wh",
        "discharged_wh",
        "load_wh",
        "charged_wh",
        "lost_wh",
        "exported_wh",
    ],
)
def test_energy_that_does_not_add_up(bench: Bench, field: str, place: int) -> None:
    """An energy imbalance takes precedence over a carbon imbalance."""
    slots = list(SLOTS)
    slots[place] = replace(SLOTS[place], **{field: getattr(SLOTS[place], field) + 1}, lost_ug=0)
    bench.refuse(bench.slot_carbon(*slots), Verdict.CARBON_ENERGY_WRONG)


@pytest.mark.parametrize("place", [0, 1])
@pytest.mark.parametrize(
    "field",
    [
        "imported_ug",
        "generated_ug",
        "discharged_ug",
        "load_ug",
        "charged_ug",
        "lost_ug",
        "exported_ug",
    ],
)
def test_carbon_that_does_not_add_up(bench: Bench, field: str, place: int) -> None:
    slots = list(SLOTS)
    slots[place] = replace(SLOTS[place], **{field: getattr(SLOTS[place], field) + 1})
    bench.refuse(bench.slot_carbon(*slots), Verdict.CARBON_UNBALANCED)


@pytest.mark.parametrize(
    ("source", "other"), [("imported_ug", "generated_ug"), ("generated_ug", "imported_ug")]
)
def test_emissions_are_factor_times_energy(bench: Bench, source: str, other: str) -> None:
    """These totals balance, because a source's extra microgram is offset elsewhere."""
    slot = SLOTS[0]
    for balanced in (
        replace(slot, **{source: getattr(slot, source) + 1, other: getattr(slot, other) - 1}),
        replace(slot, **{source: getattr(slot, source) + 1}, lost_ug=slot.lost_ug + 1),
        replace(slot, import_mg_per_kwh=slot.import_mg_per_kwh + 1),
    ):
        assert balanced.residual_ug == 0
        bench.refuse(bench.slot_carbon(balanced, SLOTS[1]), Verdict.CARBON_UNBALANCED)


def test_malformed_bodies(bench: Bench) -> None:
    bench.refuse(bench.member_carbon("ann"), Verdict.MALFORMED_PAYLOAD)
    too_much = replace(ANN[0], load_ug=2**62 + 1)
    bench.refuse(bench.member_carbon("ann", too_much), Verdict.MALFORMED_PAYLOAD)
    below = replace(ANN[0], load_wh=-1)
    bench.refuse(bench.member_carbon("ann", below), Verdict.MALFORMED_PAYLOAD)
    for body in (bench.slot_carbon(), bench.slot_carbon(replace(SLOTS[0], load_wh=-1))):
        assert bench.application.readable(body[0]) == Verdict.MALFORMED_BODY
