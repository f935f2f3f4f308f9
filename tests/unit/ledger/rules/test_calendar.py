"""A market's slots never overlap, regardless of the length of a day's last slot."""

from hypothesis import given
from hypothesis import strategies as st
from tests.support.ledger_harness import LENGTH_S, MARKET, PRICES, SLOT, TARIFF, Bench

from gridpact.core.model import SlotTariff, Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Draft, State
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.calendar import Calendar, Run, calendar_key, with_run
from gridpact.ledger.rules.keys import tariff_key
from gridpact.ledger.rules.transactions import Kind, SetDayTariff

LENGTH = 4
RUNS = st.lists(
    st.tuples(st.integers(0, 40), st.integers(1, 5), st.integers(1, 2 * LENGTH - 1)), max_size=6
)


def slots_of(run: Run) -> dict[int, int]:
    """Start -> end of each slot, written out."""
    starts = [run.first_start_s + i * LENGTH for i in range(run.slots)]
    ends = [start_s + LENGTH for start_s in starts]
    ends[-1] = starts[-1] + run.last_length_s
    return dict(zip(starts, ends, strict=True))


def fits(have: dict[int, int], more: dict[int, int]) -> bool:
    """Return whether no two distinct slots overlap."""
    return all(
        (start_s, end_s) == (other_s, other_end_s) or end_s <= other_s or other_end_s <= start_s
        for start_s, end_s in more.items()
        for other_s, other_end_s in have.items()
    )


@given(RUNS)
def test_run_is_accepted_exactly_if_it_overlaps_nothing(rows: list[tuple[int, int, int]]) -> None:
    market = book_market(MARKET, LENGTH)
    draft = Draft(State(LEAVES.values()), 0)
    have: dict[int, int] = {}
    for row in rows:
        run = Run(*row)
        calendar = with_run(draft, market, run)
        assert (calendar is not None) == fits(have, slots_of(run))
        if calendar is None:
            continue
        have |= slots_of(run)
        draft.put(calendar_key(MARKET), calendar)
        written = {start: end for run in calendar.runs for start, end in slots_of(run).items()}
        assert written == have


def day_tariff(bench: Bench, first_s: int, slots: int, last_s: int, told_ms: int = 0) -> None:
    body = SetDayTariff(MARKET, first_s, slots, last_s, TARIFF, told_ms)
    bench.accept(bench.write(PRICES, Kind.DAY_TARIFF, body))


def test_the_next_day_starts_where_a_longer_last_slot_ends() -> None:
    bench = Bench()
    day_tariff(bench, SLOT, 3, 1_200)
    next_s = SLOT + 2 * LENGTH_S + 1_200
    day_tariff(bench, next_s, 2, LENGTH_S, 1)
    day_tariff(bench, next_s - 300, 1, LENGTH_S, 2)
    bench.open(slots=1, first_s=SLOT + 10_000 * LENGTH_S)
    assert [verdict for _, verdict in sorted(bench.events.items())][:3] == [
        Verdict.ACCEPTED,
        Verdict.ACCEPTED,
        Verdict.SLOTS_OVERLAP,
    ]
    runs = bench.value(calendar_key(MARKET), Calendar).runs
    assert runs[:2] == [Run(SLOT, 3, 1_200), Run(next_s, 2, LENGTH_S)]
    assert bench.value(tariff_key(MARKET, next_s), SlotTariff) == TARIFF
    assert bench.entry(tariff_key(MARKET, next_s - 300)) is None
