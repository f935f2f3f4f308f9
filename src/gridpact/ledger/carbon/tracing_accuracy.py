"""The accuracy of the validators' own carbon results, by which EA-DPoS ranks them.

Source: [SUN23], 3.2, "calculation accuracy C", which our copy does not define. Ours: the share of
recent slots for which a validator's report matched the grid operator's allocation. The grid
operator's result alone is not trusted: a slot counts only when so many validators match it that at
least one of them is correct.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Annotated

from msgspec import Meta
from msgspec.structs import astuple

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import SlotCarbon, Verdict
from gridpact.core.units import PPB
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.interfaces import Call, DeferredContext, slots_of_range
from gridpact.ledger.rules.keys import Leaf, slot_carbon_key
from gridpact.ledger.rules.terms import terms_key

ACCURACY = "accuracy"
WINDOW_SLOTS = 96
"""Number of a market's latest checked slots that count."""
DIFFERENCE_MAX_PPB = 1
"""Tolerance relative to a slot's carbon, for floating-point differences between processors."""
UG_ALWAYS = 1000
"""Absolute tolerance of one milligram, for rounding in slots with almost no flow."""


class CarbonTotals(Wire, frozen=True):
    """A slot's total carbon by destination: loads, storage charging, losses and export."""

    load_ug: Natural
    charged_ug: Natural
    lost_ug: Natural
    exported_ug: Natural


class ReportCarbon(Wire, frozen=True):
    """A validator's own tracing results for consecutive slots."""

    market: Name
    first_start_s: Natural
    results: Annotated[list[CarbonTotals], Meta(min_length=1)]
    submitted_ms: Natural


class CheckedSlot(Wire, frozen=True):
    """The validators whose carbon result for a slot was accurate or wrong, sorted by name."""

    start_s: Natural
    accurate: list[Name]
    wrong: list[Name]


class CarbonChecks(Wire, frozen=True):
    """A market's latest checked slots, in time order."""

    slots: list[CheckedSlot]


ACCURACY_LEAF = Leaf(ACCURACY, CarbonChecks, Privacy.PUBLIC)


def accuracy_key(market: str) -> str:
    """Return the key of a market's `CarbonChecks`."""
    return f"{ACCURACY}/{market}"


def summarize_carbon(slot: SlotCarbon) -> CarbonTotals:
    """Return a slot's traced carbon totals: loads, storage charging, losses and export."""
    return CarbonTotals(slot.load_ug, slot.charged_ug, slot.lost_ug, slot.exported_ug)


def compute_tolerance_ug(slot: SlotCarbon) -> int:
    """Return the largest difference between two correct tracings of a slot."""
    total_ug = slot.imported_ug + slot.generated_ug + slot.discharged_ug
    return UG_ALWAYS + total_ug * DIFFERENCE_MAX_PPB // PPB


def report_carbon(call: Call, body: ReportCarbon, _: None) -> Verdict:
    """Submit a validator's own carbon results.

    Rejections: UNKNOWN_MARKET, RANGE_WRONG, CARBON_UNRULED, also in a market with terms.
    """
    market = call.rules.markets.get(body.market)
    if market is None:
        return Verdict.UNKNOWN_MARKET
    if slots_of_range(call.rules, market, body.first_start_s, len(body.results)) is None:
        return Verdict.RANGE_WRONG
    # Reports are rejected in real markets, where honest nodes never send them. A few validators
    # could otherwise copy the public totals, and all others would then count as wrong.
    is_real = call.draft.entry(terms_key(body.market)) is not None
    return Verdict.CARBON_UNRULED if market.carbon is None or is_real else Verdict.ACCEPTED


def apply_carbon_report(claimed: DeferredContext, body: ReportCarbon, _: None) -> Verdict:
    """Compare the results with the allocations in force; only a slot's first result counts.

    Rejections: UNKNOWN_SLOT, if one of the slots has no carbon allocated.
    """
    draft, sender, key = claimed.draft, claimed.sender, accuracy_key(body.market)
    length_s = claimed.rules.markets[body.market].slot_length_s
    starts = [body.first_start_s + offset * length_s for offset in range(len(body.results))]
    is_accurate = True
    for start_s, result in zip(starts, body.results, strict=True):
        allocated = draft.get(slot_carbon_key(body.market, start_s), SlotCarbon)
        if allocated is None:
            return Verdict.UNKNOWN_SLOT
        # One wrong slot spoils the report, because even a wrong grid model gives the right totals
        # in slots without losses or storage.
        pairs = zip(astuple(result), astuple(summarize_carbon(allocated)), strict=True)
        tolerance_ug = compute_tolerance_ug(allocated)
        is_accurate &= all(abs(own - other) <= tolerance_ug for own, other in pairs)
    stored = draft.get(key, CarbonChecks) or CarbonChecks([])
    slots = {slot.start_s: slot for slot in stored.slots}
    for start_s in starts:
        slot = slots.get(start_s, CheckedSlot(start_s, [], []))
        if sender in slot.accurate or sender in slot.wrong:
            continue
        if is_accurate:
            slots[start_s] = CheckedSlot(start_s, sorted([*slot.accurate, sender]), slot.wrong)
        else:
            slots[start_s] = CheckedSlot(start_s, slot.accurate, sorted([*slot.wrong, sender]))
    draft.put(key, CarbonChecks([slots[start_s] for start_s in sorted(slots)[-WINDOW_SLOTS:]]))
    return Verdict.ACCEPTED


def compute_accuracy(
    checks: Iterable[CarbonChecks], validators: Sequence[str]
) -> tuple[tuple[str, int], ...]:
    """Return each validator's accuracy in permille, by name; empty if no slot is confirmed.

    A missing result counts as a wrong one, or silence would hide a validator's errors.
    """
    max_faults = (len(validators) - 1) // 3
    matches = ({*slot.accurate} & {*validators} for market in checks for slot in market.slots)
    confirmed = [names for names in matches if len(names) > max_faults]
    if not confirmed:
        return ()
    counts = Counter(name for names in confirmed for name in names)
    return tuple((name, 1000 * counts[name] // len(confirmed)) for name in sorted(validators))
