"""A carbon example with two households and two slots, small enough to check by hand.

Ann only draws. Bob has the sun and a storage. Members' plants emit 40 g/kWh, the external grid
400 g/kWh, what a supplier sells counts as 500 g/kWh. So 1 Wh of sun is 40,000 ug.

First slot: Bob's sun gives 900 Wh. His load takes 100 of them, his storage 200, and 600 are fed in
and sold to Ann. The grid adds 450 Wh, 50 Wh are lost on the way to Ann, who draws 1,000. What Ann
and the losses share is 600 x 40,000 + 450 x 400,000 = 204,000,000 ug on 1,050 Wh.

Second slot: no sun. The storage gives 150 Wh with 6,000,000 of its 8,000,000 ug; 100 Wh are Bob's
load, 50 are fed in. The grid adds 990 Wh, 40 are lost; 398,000,000 ug on 1,040 Wh.
"""

from collections.abc import Sequence

import msgspec
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    SLOT,
    TARIFF,
    UNIT,
    Bench,
    Signed,
    genesis_with,
)

from gridpact.core.codec import decode
from gridpact.core.model import (
    CarbonLine,
    CarbonRules,
    CarbonStatement,
    CarbonStore,
    MemberCarbon,
    MemberParts,
    Phase,
    Role,
    SlotCarbon,
    Verdict,
)
from gridpact.ledger.kernel import Document, Entry
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import carbon_key, carbon_store_key, slot_carbon_key
from gridpact.node import SimulatedKeys

DSO = "dso"
OF_CARBON = ("carbon", "carbon-store", "slot-carbon")
"""Namespaces that an allotment writes."""
RULES = CarbonRules(generation_mg_per_kwh=40_000, supplier_mg_per_kwh=500_000)
IMPORT_MG_PER_KWH = 400_000
NEXT = SLOT + LENGTH_S
FAR = SLOT + 1_000 * LENGTH_S
"""Start of the slots that tests open only to trigger a barrier."""


def with_carbon(genesis: Genesis, rules: CarbonRules | None = RULES) -> Genesis:
    """The genesis with carbon rules for its first market."""
    first, *others = genesis.markets
    markets = [msgspec.structs.replace(first, carbon=rules), *others]
    return msgspec.structs.replace(genesis, markets=markets)


def fresh(rules: CarbonRules | None = RULES) -> Bench:
    """Return a bench with a grid operator and carbon rules in its first market."""
    keys = SimulatedKeys(7)
    genesis = genesis_with(keys, parties=[(DSO, Role.GRID_COMPANY)])
    return Bench(with_carbon(genesis, rules), keys)


def part(
    load: tuple[int, int] = (0, 0),
    generated_wh: int = 0,
    charged: tuple[int, int] = (0, 0),
    discharged: tuple[int, int] = (0, 0),
) -> MemberCarbon:
    """Build one member's carbon part for one slot; the pairs are (Wh, ug)."""
    return MemberCarbon(
        load[0], generated_wh, charged[0], discharged[0], load[1], charged[1], discharged[1]
    )


def sums(
    parts: Sequence[MemberCarbon],
    imported_wh: int,
    lost: tuple[int, int] = (0, 0),
    exported: tuple[int, int] = (0, 0),
    rules: CarbonRules = RULES,
    import_mg_per_kwh: int = IMPORT_MG_PER_KWH,
) -> SlotCarbon:
    """Return the slot totals for these member parts, including the emissions at the sources."""

    def over_members(name: str) -> int:
        return sum(getattr(member_part, name) for member_part in parts)

    return SlotCarbon(
        import_mg_per_kwh=import_mg_per_kwh,
        imported_wh=imported_wh,
        generated_wh=over_members("generated_wh"),
        discharged_wh=over_members("discharged_wh"),
        load_wh=over_members("load_wh"),
        charged_wh=over_members("charged_wh"),
        lost_wh=lost[0],
        exported_wh=exported[0],
        imported_ug=imported_wh * import_mg_per_kwh,
        generated_ug=over_members("generated_wh") * rules.generation_mg_per_kwh,
        discharged_ug=over_members("discharged_ug"),
        load_ug=over_members("load_ug"),
        charged_ug=over_members("charged_ug"),
        lost_ug=lost[1],
        exported_ug=exported[1],
    )


ANN = (part(load=(1_000, 194_285_714)), part(load=(1_000, 382_692_308)))
BOB = (
    part(load=(100, 4_000_000), generated_wh=900, charged=(200, 8_000_000)),
    part(load=(100, 4_000_000), discharged=(150, 6_000_000)),
)
SLOTS = (
    sums([ANN[0], BOB[0]], 450, lost=(50, 9_714_286)),
    sums([ANN[1], BOB[1]], 990, lost=(40, 15_307_692)),
)


def deliver(bench: Bench, *, second_day: str = DAY) -> None:
    """Deliver both slots and submit all readings; Ann buys 600 Wh in the first."""
    bench.join("ann", "bob", deposit_nano=10 * UNIT)
    second = msgspec.structs.replace(TARIFF, billing_day=second_day)
    bench.accept(bench.tariff(), bench.tariff(second, first_s=NEXT))
    bench.move(Phase.OPEN, slots=2)
    bench.accept(bench.bid("ann", 200_000, 600), bench.offer("bob", 100_000, 600))
    bench.walk(Phase.DELIVERED, slots=2)
    bench.accept(bench.batch("ann", [-1_000, -1_000], sender="ann.meter"))
    bench.accept(bench.batch("bob", [600, 50], sender="bob.meter"))


def settle(bench: Bench, *, second_day: str = DAY) -> None:
    """Deliver and settle both slots, so that carbon can be allotted."""
    deliver(bench, second_day=second_day)
    bench.walk(Phase.SETTLED, slots=2)


def allotment(bench: Bench) -> list[Signed]:
    """Sign the operator's carbon transactions for both slots."""
    return [
        bench.member_carbon("ann", *ANN),
        bench.member_carbon("bob", *BOB),
        bench.slot_carbon(*SLOTS),
    ]


def barrier(bench: Bench) -> None:
    """Apply deferred transactions by opening a distant slot."""
    bench.open(first_s=FAR + bench.application.phase * LENGTH_S)


def event_of(bench: Bench, transaction: Signed) -> Verdict | None:
    """Return the verdict of a deferred transaction, or None while it is pending."""
    envelope = bench.candidate(*transaction).transaction.envelope  # type: ignore[union-attr]
    return bench.events.get(f"claim/{envelope.sender}/{envelope.nonce}")


def statement(bench: Bench, member: str, day: str = DAY) -> CarbonStatement:
    return bench.value(carbon_key(member, day), CarbonStatement)


def held_ug(bench: Bench, member: str) -> int:
    """Return the carbon in a member's storage, or 0 if the state has no entry for it."""
    key = carbon_store_key(member, bench.genesis.markets[0].market)
    return bench.value(key, CarbonStore).held_ug if bench.entry(key) is not None else 0


def slot_sums(bench: Bench, start_s: int = SLOT) -> SlotCarbon:
    return bench.value(slot_carbon_key(bench.genesis.markets[0].market, start_s), SlotCarbon)


def carbon_of(bench: Bench) -> dict[str, Entry]:
    """Return all state entries written by carbon allotments."""
    entries = bench.application.state.entries
    return {key: entry for key, entry in entries.items() if key.partition("/")[0] in OF_CARBON}


def waiting_parts(bench: Bench) -> dict[str, int]:
    """Return the number of slots in each member's parts that still await their totals."""
    entries = bench.application.state.entries.items()
    return {
        key.split("/")[1]: len(entry.value.slots)
        for key, entry in entries
        if isinstance(entry.value, MemberParts)
    }


def lines_of(bench: Bench, member: str, day: str = DAY) -> list[CarbonLine]:
    """Return the carbon statement lines that the last block produced for a member."""
    return [decode(CarbonLine, document.data) for document in documents_of(bench, member, day)]


def documents_of(bench: Bench, member: str, day: str = DAY) -> list[Document]:
    assert bench.result is not None
    key = carbon_key(member, day)
    return [document for document in bench.result.documents if document.series == key]
