"""Traced carbon reaches the ledger as exact integers, and any off-by-one is rejected.

Method: Hypothesis draws households with arbitrary energies and traced floats, which are rounded to
micrograms as the grid operator rounds them. The bench checks the audit invariants after every
block. Before the valid allotment come some that are off by one Wh or microgram in a total or a
member's part. Each must be rejected, on execution or at the barrier.
"""

from dataclasses import dataclass

import msgspec
from hypothesis import given
from hypothesis import strategies as st
from tests.support.allotment import allot
from tests.support.carbon_harness import (
    IMPORT_MG_PER_KWH,
    RULES,
    barrier,
    event_of,
    fresh,
    held_ug,
    part,
    slot_sums,
    statement,
    sums,
)
from tests.support.ledger_harness import LENGTH_S, SLOT, Bench
from tests.support.searches import examples

from gridpact.core.model import MemberCarbon, Phase, SlotCarbon, Verdict

MEMBERS = ("ann", "bob", "cyd")
HOURS = 0.25
UG_PER_T = 1e12
replace = msgspec.structs.replace

energies = st.one_of(st.just(0), st.integers(1, 5), st.integers(1, 10**5))
weights = st.one_of(st.just(0.0), st.floats(0.0, 1.0), st.floats(1e-9, 1e9))


@dataclass(frozen=True)
class Home:
    """A household's energies in one slot, and the permille of stored carbon it discharges."""

    load_wh: int
    generated_wh: int
    charged_wh: int
    discharged_wh: int
    given_permille: int


homes = st.builds(Home, energies, energies, energies, energies, st.integers(0, 1_000))
days = st.lists(
    st.tuples(
        st.tuples(*(homes for _ in MEMBERS)),
        st.integers(-3, 50),  # lost Wh
        st.integers(0, 100),  # Wh that pass through
        st.lists(weights, min_size=8, max_size=8),
    ),
    min_size=1,
    max_size=3,
)


@dataclass(frozen=True)
class OffByOne:
    """An off-by-one change to one field of an allotment."""

    slot: int
    field: int
    by: int
    member: int | None
    """Index of the member whose part is changed, or None for the slot totals."""


bends = st.builds(
    OffByOne,
    st.integers(0, 2),
    st.integers(0, 99),
    st.sampled_from([-1, 1]),
    st.one_of(st.none(), st.integers(0, 2)),
)

Slot = tuple[tuple[Home, ...], int, int, list[float]]


def allot_slot(slot: Slot, held: list[int]) -> tuple[list[MemberCarbon], SlotCarbon]:
    """Allot one slot in integers, and update `held`, the carbon in each member's storage."""
    row, lost_wh, through_wh, floats = slot
    given = [
        held[i] * home.given_permille // 1_000 if home.discharged_wh else 0
        for i, home in enumerate(row)
    ]
    drawn_wh = sum(home.load_wh + home.charged_wh for home in row) + lost_wh
    needed_wh = drawn_wh - sum(home.generated_wh + home.discharged_wh for home in row)
    exported_wh = max(0, -needed_wh) + through_wh
    imported_wh = needed_wh + exported_wh
    generated_wh = sum(home.generated_wh for home in row)
    total_ug = imported_wh * IMPORT_MG_PER_KWH + generated_wh * RULES.generation_mg_per_kwh
    total_ug += sum(given)
    scale = total_ug / (sum(floats) or 1.0) / HOURS / UG_PER_T
    parts = allot(
        total_ug,
        [item * scale for item in floats] if any(floats) else [total_ug / HOURS / UG_PER_T / 8] * 8,
        [
            *(home.load_wh for home in row),
            *(home.charged_wh for home in row),
            exported_wh,
            lost_wh,
        ],
        HOURS,
        slack_ug=IMPORT_MG_PER_KWH,
    )
    assert sum(parts) == total_ug
    member_parts = [
        part((home.load_wh, parts[i]), home.generated_wh, (home.charged_wh, parts[3 + i]),
             (home.discharged_wh, given[i]))
        for i, home in enumerate(row)
    ]  # fmt: skip
    for i, item in enumerate(member_parts):
        held[i] += item.charged_ug - item.discharged_ug
    return member_parts, sums(
        member_parts, imported_wh, (lost_wh, parts[7]), (exported_wh, parts[6])
    )


def settled_bench(net_wh: list[list[int]]) -> Bench:
    bench = fresh()
    bench.join(*MEMBERS)
    slots = len(net_wh[0])
    bench.open(slots=slots)
    bench.walk(Phase.DELIVERED, slots=slots)
    for member, seen in zip(MEMBERS, net_wh, strict=True):
        bench.accept(bench.batch(member, seen, sender=f"{member}.meter"))
    bench.walk(Phase.SETTLED, slots=slots)
    return bench


def apply_change(
    value: MemberCarbon | SlotCarbon, bend: OffByOne
) -> MemberCarbon | SlotCarbon | None:
    """Apply a change; return None if it makes a value negative or has no effect."""
    fields = type(value).__struct_fields__
    name = fields[bend.field % len(fields)]
    if name == "import_mg_per_kwh" and not value.imported_wh:
        return None  # what nothing would have emitted
    number = getattr(value, name) + bend.by
    return replace(value, **{name: number}) if number >= 0 or name == "lost_wh" else None


@examples(25, 60)
@given(days, st.lists(bends, max_size=4))
def test_traced_carbon_adds_up_and_an_off_by_one_is_rejected(
    day: list[Slot], tampered: list[OffByOne]
) -> None:
    held = [0] * len(MEMBERS)
    allotments = [allot_slot(slot, held) for slot in day]
    parts = [[mine[i] for mine, _ in allotments] for i in range(len(MEMBERS))]
    slots = [slot for _, slot in allotments]
    bench = settled_bench(
        [
            [p.generated_wh + p.discharged_wh - p.load_wh - p.charged_wh for p in mine]
            for mine in parts
        ]
    )
    for time, bend in enumerate(tampered):
        assert_rejected(bench, parts, slots, bend, 1 + time)
    asked = send(bench, parts, slots, 99)
    barrier(bench)
    assert event_of(bench, asked) == Verdict.ACCEPTED
    for i, member in enumerate(MEMBERS):
        assert held_ug(bench, member) == held[i]
        assert statement(bench, member).load_ug == sum(
            member_part.load_ug for member_part in parts[i]
        )
    for place, slot in enumerate(slots):
        assert slot_sums(bench, SLOT + place * LENGTH_S) == slot
        assert (slot.residual_wh, slot.residual_ug) == (0, 0)


def send(
    bench: Bench, parts: list[list[MemberCarbon]], slots: list[SlotCarbon], time: int
) -> tuple[bytes, bytes]:
    """Submit all parts and the totals, and return the totals' transaction."""
    for member, mine in zip(MEMBERS, parts, strict=True):
        bench.decide(bench.member_carbon(member, *mine, submitted_ms=time))
    asked = bench.slot_carbon(*slots, submitted_ms=time)
    bench.decide(asked)
    return asked


def assert_rejected(
    bench: Bench,
    parts: list[list[MemberCarbon]],
    slots: list[SlotCarbon],
    bend: OffByOne,
    time: int,
) -> None:
    """Assert that an allotment with one changed unit writes nothing."""
    place = bend.slot % len(slots)
    wrong_parts, wrong_slots = [list(mine) for mine in parts], list(slots)
    row = wrong_slots if bend.member is None else wrong_parts[bend.member]
    other = apply_change(row[place], bend)
    if other is None:
        return
    row[place] = other
    if bend.member is not None:
        mine = wrong_parts[bend.member]
        first = bench.member_carbon(MEMBERS[bend.member], *mine, submitted_ms=time)
        if bench.decide(first).receipts[0].verdict != Verdict.ACCEPTED:
            return  # rejected at admission
    asked = send(bench, wrong_parts, wrong_slots, time)
    barrier(bench)
    assert event_of(bench, asked) != Verdict.ACCEPTED
    assert not list(bench.application.state.group("slot-carbon"))
