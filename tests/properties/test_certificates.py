"""No sequence of actions by members, issuer and meters lets a Wh be claimed twice.

Method: Hypothesis generates histories of a small community. A simple model runs beside the ledger:
a count of each member's certificates per slot, and an order book kept as a list. After every step
both must agree, the ledger must have rejected everything that the model forbids, and every serial
number must occur once among all holdings and retirements. A final replay must give the same root.
Mutants show that these checks can fail.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from random import Random

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    rule,
    run_state_machine_as_test,
)
from tests.properties.certificate_book import Book, Order
from tests.support.certificate_harness import ZONE, CertificateBench
from tests.support.ledger_harness import LENGTH_S, SLOT, Bench, Signed

from gridpact.core.codec import decode
from gridpact.core.model import Phase as SlotPhase
from gridpact.core.model import Side, Verdict
from gridpact.core.model.certificates import FREE, ON_OFFER, DailyUse, Holding, UseLine
from gridpact.ledger.certificates import issuance, order_book, retirement, withdrawal
from gridpact.ledger.goods.types import GoodsOrders

MEMBERS = ("sun", "ann", "bob")
SLOTS = 2
ENERGY = st.integers(0, 9)
PLACE = st.integers(0, SLOTS - 1)
PLACES = st.lists(ENERGY, min_size=SLOTS, max_size=SLOTS)
MEMBER = st.sampled_from(MEMBERS)
QUICK = settings(
    max_examples=8,
    stateful_step_count=14,
    deadline=None,
)
Certificate = tuple[str, str, int, int]
"""(device, day, slot, number)"""


class RecordingBench(CertificateBench):
    """A bench that records its blocks for replay, and all statement lines."""

    def __init__(self) -> None:
        self.blocks: list[tuple[Signed, ...]] = []
        self.lines: list[UseLine] = []
        super().__init__()

    def block(self, *transactions: Signed, time_s: int = 0) -> object:
        self.blocks.append(transactions)
        result = super().block(*transactions, time_s=time_s)
        self.lines += [
            decode(UseLine, document.data)
            for document in result.documents
            if document.series.startswith("use/")
        ]
        return result

    def certificates(self) -> Iterator[Certificate]:
        """Yield every individual certificate that is held or retired."""
        runs = [
            (key.split("/")[2], bundle.origin.device, bundle.firsts, bundle.counts)
            for key, entry in self.application.state.entries.items()
            if isinstance(entry.value, Holding)
            for bundle in entry.value.bundles
        ]
        runs += [
            (bundle.produced, bundle.origin.device, bundle.firsts, bundle.counts)
            for line in self.lines
            if (bundle := line.retired) is not None
        ]
        for day, device, firsts, counts in runs:
            for place, (first, count) in enumerate(zip(firsts, counts, strict=True)):
                yield from ((device, day, place, first + number) for number in range(count))


class Community(RuleBasedStateMachine):
    """Sun generates and uses, Ann and Bob use; all of them trade certificates."""

    @initialize()
    def begin(self) -> None:
        self.bench = RecordingBench()
        self.days: list[str] = []
        self.held: Counter[tuple[str, str, int]] = Counter()
        """(member, day, slot) -> certificates."""
        self.retired: Counter[tuple[str, str, int]] = Counter()
        self.used: dict[tuple[str, str, int], int] = {}
        self.metered: dict[tuple[str, int], int] = {}
        """Output of the roof."""
        self.certified: Counter[tuple[str, int]] = Counter()
        self.postings: defaultdict[tuple[str, int], Book] = defaultdict(Book)
        """(day, slot) -> orders for its certificates."""
        self.deficit = 0
        self.day([9, 6], [5, 4], [3, 0])
        self._issue(self.days[0], 0)
        self._transfer(self.days[0], "sun", "ann", [6, 2])

    @rule(sun=PLACES, ann=PLACES, bob=PLACES)
    def day(self, sun: list[int], ann: list[int], bob: list[int]) -> None:
        """Run a day of two slots until it is final."""
        number = len(self.days)
        day, first_s = f"day-{number:03}", SLOT + number * SLOTS * LENGTH_S
        needs = {"ann": [-wh for wh in ann], "bob": [-wh for wh in bob]}
        self.bench.trade_day(day, first_s=first_s, sun=sun, **needs)
        self.bench.end_day(first_s=first_s, slots=SLOTS)
        self.days.append(day)
        for place in range(SLOTS):
            self.metered[day, place] = sun[place]
            self.used["sun", day, place] = 0
            self.used["ann", day, place], self.used["bob", day, place] = ann[place], bob[place]

    @rule(data=st.data(), more=st.sampled_from([0, 0, 0, 1]))
    def issue(self, data: st.DataObject, more: int) -> None:
        self._issue(data.draw(st.sampled_from(self.days)), more)

    def _issue(self, day: str, more: int) -> None:
        free = {p: self.metered[day, p] - self.certified[day, p] for p in range(SLOTS)}
        transaction = self.bench.issue(sum(free.values()) + more or 1, "roof", day=day)
        if not any(free.values()):
            self.bench.refuse(transaction, Verdict.ALREADY_CERTIFIED)
        elif more:
            self.bench.refuse(transaction, Verdict.BEYOND_METERED)
        else:
            self.bench.accept(transaction)
            self.bench.barrier()
            for place, energy_wh in free.items():
                offset = min(self.deficit, energy_wh)
                self.deficit -= offset
                self.certified[day, place] += energy_wh
                self.held["sun", day, place] += energy_wh - offset

    def _free(self, member: str, day: str) -> list[int]:
        """Return a member's certificates in each slot that are not on offer."""
        return [
            self.held[member, day, place] - self.postings[day, place].on_offer(member)
            for place in range(SLOTS)
        ]

    def _why_short(self, member: str, day: str, counts: list[int]) -> Verdict | None:
        """Return the expected rejection for spending these certificates, or None."""
        held = [self.held[member, day, place] for place in range(SLOTS)]

        def enough(have: list[int]) -> bool:
            covered = all(count <= there for count, there in zip(counts, have, strict=False))
            return covered and any(counts or have)

        if enough(self._free(member, day)):
            return None
        return Verdict.CERTIFICATES_LOCKED if enough(held) else Verdict.CERTIFICATES_NOT_HELD

    @rule(data=st.data(), sender=MEMBER, receiver=MEMBER, counts=PLACES)
    def transfer(self, data: st.DataObject, sender: str, receiver: str, counts: list[int]) -> None:
        self._transfer(data.draw(st.sampled_from(self.days)), sender, receiver, counts)

    def _transfer(self, day: str, sender: str, receiver: str, counts: list[int]) -> None:
        transaction = self.bench.transfer(sender, receiver, counts, day=day)
        refused = self._why_short(sender, day, counts)
        if refused is not None:
            self.bench.refuse(transaction, refused)
            return
        self.bench.accept(transaction)
        self.bench.barrier()
        for place, count in enumerate(counts):
            self.held[sender, day, place] -= count
            self.held[receiver, day, place] += count

    def _slot(self, data: st.DataObject) -> tuple[Book, str, str, int]:
        """Draw a slot; return its order book, instrument name, day and index in the day."""
        number, place = data.draw(st.integers(0, len(self.days) - 1)), data.draw(PLACE)
        good = f"{ZONE}/pv-rooftop/{SLOT + (number * SLOTS + place) * LENGTH_S}"
        return self.postings[self.days[number], place], good, self.days[number], place

    @rule(
        data=st.data(),
        member=MEMBER,
        side=st.sampled_from(Side),
        price=st.integers(1, 3),
        count=st.integers(1, 5),
    )
    def order(self, data: st.DataObject, member: str, side: Side, price: int, count: int) -> None:
        """Place an order for the certificates of one slot."""
        book, good, day, place = self._slot(data)
        transaction = self.bench.book(member, side, price, count, good=good)
        sells, free = side == Side.OFFER, self._free(member, day)[place]
        if sells and count > self.held[member, day, place]:
            self.bench.refuse(transaction, Verdict.CERTIFICATES_NOT_HELD)
        elif sells and count > free:
            self.bench.refuse(transaction, Verdict.CERTIFICATES_LOCKED)
        elif book.side_of(member) not in (None, side):
            self.bench.refuse(transaction, Verdict.OTHER_SIDE)
        else:
            self.bench.accept(transaction)
            nonce = self.bench.party(member).nonce
            book.orders.append(Order(member, nonce, side, price, count))

    @rule(data=st.data())
    def take_back(self, data: st.DataObject) -> None:
        """Cancel the oldest order for the certificates of a slot."""
        book, good, _, _ = self._slot(data)
        if book.orders:
            order = book.orders.pop(0)
            self.bench.accept(self.bench.take_back(order.member, order.nonce, good=good))

    @rule(data=st.data())
    def match(self, data: st.DataObject) -> None:
        book, good, day, place = self._slot(data)
        self.bench.accept(self.bench.match(good=good))
        self.bench.barrier()
        for seller, buyer, count in book.match():
            self.held[seller, day, place] -= count
            self.held[buyer, day, place] += count

    @rule(data=st.data(), member=MEMBER, counts=st.one_of(st.just([]), PLACES))
    def retire(self, data: st.DataObject, member: str, counts: list[int]) -> None:
        """Retire given counts per slot, or as many as consumption allows."""
        day = data.draw(st.sampled_from(self.days))
        places = [(member, day, place) for place in range(SLOTS)]
        held = self._free(member, day)
        room = [max(0, self.used[place] - self.retired[place]) for place in places]
        wanted = counts or [min(pair) for pair in zip(held, room, strict=True)]
        transaction = self.bench.retire(member, counts, day=day)
        refused = self._why_short(member, day, counts)
        if refused is not None:
            self.bench.refuse(transaction, refused)
        elif not any(wanted) or any(w > r for w, r in zip(wanted, room, strict=True)):
            self.bench.refuse(transaction, Verdict.USE_MISSING)
        else:
            self.bench.accept(transaction)
            for place, count in zip(places, wanted, strict=True):
                self.held[place] -= count
                self.retired[place] += count

    @rule(data=st.data(), place=PLACE, energy_wh=ENERGY)
    def correct(self, data: st.DataObject, place: int, energy_wh: int) -> None:
        """Correct the PV reading of a final slot."""
        number = data.draw(st.integers(0, len(self.days) - 1))
        day, slot_s = self.days[number], SLOT + (number * SLOTS + place) * LENGTH_S
        self.bench.accept(self.bench.correct("sun", 0, energy_wh, slot_s=slot_s))
        self.bench.barrier()
        excess = max(0, self.certified[day, place] - energy_wh)
        withdrawn = min(excess, self.held["sun", day, place])
        self.metered[day, place] = energy_wh
        self.certified[day, place] -= excess
        self.held["sun", day, place] -= withdrawn
        self.postings[day, place].cut("sun", self.held["sun", day, place])
        self.deficit += excess - withdrawn

    def check_invariants(self, *arguments: object, **more: object) -> None:
        """Assert after every step that the ledger matches the model."""
        super().check_invariants(*arguments, **more)
        if not hasattr(self, "bench"):
            return
        state = self.bench.application.state.entries
        own: Counter[tuple[str, str]] = Counter()
        for (member, day, _), count in (*self.held.items(), *self.retired.items()):
            own[member, day] += count
        for member in MEMBERS:
            counts = {day: count for (name, day), count in own.items() if name == member and count}
            assert dict(self.bench.own(member)) == counts, member
        for day in self.days:
            for member in MEMBERS:
                held = [self.held[member, day, place] for place in range(SLOTS)]
                assert (self.bench.held(member, day) or [0] * SLOTS) == held, (member, day)
                use = state[f"use/{member}/{day}"].value
                assert isinstance(use, DailyUse)
                assert use.retired_wh == [self.retired[member, day, p] for p in range(SLOTS)]
        assert self.bench.device_of("sun", "roof").deficit_wh == self.deficit
        assert self._orders_on_ledger() == {
            (order.member, order.nonce): order.left
            for book in self.postings.values()
            for order in book.orders
        }
        for (day, place), book in self.postings.items():
            for member in MEMBERS:
                assert self._locked_count(member, day, place) == book.on_offer(member), "not backed"
        every = list(self.bench.certificates())
        assert len(set(every)) == len(every), "a Wh is claimed twice"

    def _orders_on_ledger(self) -> dict[tuple[str, int], int]:
        return {
            (key.split("/")[1], order.nonce): order.quantity
            for key, entry in self.bench.application.state.entries.items()
            if isinstance(entry.value, GoodsOrders)
            for order in entry.value.orders
        }

    def _locked_count(self, member: str, day: str, place: int) -> int:
        entry = self.bench.application.state.entries.get(f"certificates/{member}/{day}")
        held = entry.value if entry is not None else None
        bundles = held.bundles if isinstance(held, Holding) else []
        return sum(bundle.counts[place] for bundle in bundles if bundle.locked_by == ON_OFFER)

    def teardown(self) -> None:
        """Assert that replaying the blocks gives the same root."""
        if not hasattr(self, "bench"):
            return
        again = Bench(self.bench.genesis, self.bench.keys)
        for transactions in self.bench.blocks:
            again.block(*transactions)
        assert again.market_root == self.bench.market_root


TestCommunity = Community.TestCase
TestCommunity.settings = QUICK


# Mutants

Patch = pytest.MonkeyPatch


def retired_ones_stay(patch: Patch) -> None:
    """A certificate can be retired and still be sold."""
    patch.setattr(retirement, "put_unretired", lambda *_: None)


def corrections_withdraw_nothing(patch: Patch) -> None:
    patch.setattr(withdrawal, "_take_back", lambda *_: None)


def issued_again_and_again(patch: Patch) -> None:
    """The certified energy of a register is not stored."""
    patch.setattr(issuance, "put_register", lambda *_: None)


def claims_without_use(patch: Patch) -> None:
    """Consumption that is already covered by certificates can be covered again."""
    patch.setattr(retirement._UncoveredUse, "cover", lambda *_: None)
    patch.setattr(retirement._UncoveredUse, "_read", lambda *_: [9] * SLOTS)


def offers_lock_nothing(patch: Patch) -> None:
    """Owners can retire and transfer certificates that are on offer."""
    patch.setattr(order_book, "ON_OFFER", FREE)


@pytest.mark.parametrize(
    "breaks",
    [
        retired_ones_stay,
        corrections_withdraw_nothing,
        issued_again_and_again,
        claims_without_use,
        offers_lock_nothing,
    ],
)
def test_mutants_are_caught(breaks: Callable[[Patch], None], monkeypatch: Patch) -> None:
    breaks(monkeypatch)
    hasty = settings(QUICK, max_examples=100, phases=[Phase.generate], print_blob=False)
    with pytest.raises(AssertionError):
        run_state_machine_as_test(Community, settings=hasty)


def test_the_order_inside_a_phase_does_not_matter() -> None:
    """As for all kinds: transactions of different senders commute between two barriers."""
    community = Community()
    community.begin()
    bench = community.bench
    day = community.days[0]
    by_sender = [
        [bench.book("sun", Side.OFFER, 1, 2), bench.lock("sun", [1, 0], day=day)],
        [bench.retire("ann", [3, 0], day=day), bench.transfer("ann", "bob", [1, 1], day=day)],
        [bench.book("bob", Side.BID, 2, 1)],
        [bench.match()],
        [bench.correct("sun", 0, 7)],
        [bench.official("roof", day=day)],
    ]
    barrier = [bench.tariff(first_s=SLOT * 3, market="lv2")]
    barrier.append(bench.phase(SlotPhase.OPEN, first_s=SLOT * 3, market="lv2"))
    roots = set()
    for seed in range(6):
        chances, left = Random(seed), [list(row) for row in by_sender]
        again = Bench(bench.genesis, bench.keys)
        for transactions in bench.blocks:
            again.block(*transactions)
        while any(left):
            row = chances.choice([row for row in left if row])
            again.accept(row.pop(0))
        again.accept(*barrier)
        roots.add(again.market_root)
    assert len(roots) == 1
