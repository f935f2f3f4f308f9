"""Checks of the clock: against NTP, the last block and the peers."""

import ctypes
import sys
from collections.abc import Iterator, Mapping

from gridpact.node.engine import clock
from gridpact.node.health.gauges import compute_clock_offset_s
from gridpact.node.p2p.status import ReceivedStatus
from gridpact.operations.doctor.facts import LedgerFacts
from gridpact.operations.doctor.findings import Finding

WARN_S = 5
"""Difference between clocks that shows that one of them is not synchronised."""
_REMEDY = "Synchronise it with NTP, for example with `timedatectl set-ntp true`."
_TIME_ERROR = 5
"""Result of adjtimex(2) while the kernel's clock is not synchronised."""


def check_clocks(
    ledger: LedgerFacts | None, statuses: Mapping[str, ReceivedStatus]
) -> Iterator[Finding]:
    """Check this computer's clock, and name the peers whose clocks are wrong."""
    if (is_synchronised := read_ntp_state()) is None:
        yield Finding("ntp", "ok", "The state of NTP cannot be read on this system.")
    elif is_synchronised:
        yield Finding("ntp", "ok", "The kernel reports a synchronised clock.")
    else:
        yield Finding("ntp", "warning", "The kernel reports an unsynchronised clock.", _REMEDY)
    if ledger is not None:
        yield from _compare_with_last_block(ledger)
    if statuses:
        yield from _compare_with_peers(statuses)


def read_ntp_state() -> bool | None:
    """Return whether the kernel's clock is synchronised, or None if that cannot be read."""
    if sys.platform != "linux":
        return None
    # With all fields zero, `struct timex` asks for the state and sets nothing.
    state: int = ctypes.CDLL(None).adjtimex(ctypes.create_string_buffer(512))
    return None if state < 0 else state != _TIME_ERROR


def _compare_with_last_block(ledger: LedgerFacts) -> Iterator[Finding]:
    rehearsal = ledger.genesis.rehearsal
    if ledger.last_block_s is None or clock.is_stepped(ledger.genesis):
        return
    now_s = clock.compute_market_time_s(ledger.genesis, clock.read_wall_s())
    lag_s = (ledger.last_block_s - now_s) // (rehearsal.speed if rehearsal else 1)
    if lag_s > clock.CLOCK_TOLERANCE_S:
        remedy = f"{_REMEDY} If it is right now, market time resumes when it has caught up."
        yield Finding(
            "last-block", "error", f"The clock is {lag_s} s behind the last block.", remedy
        )
    else:
        yield Finding("last-block", "ok", "The last block is not dated in the future.")


def _compare_with_peers(statuses: Mapping[str, ReceivedStatus]) -> Iterator[Finding]:
    own_s = compute_clock_offset_s(statuses.values())
    yield _rate_offset("own-clock", "This clock", own_s, "the peers' median", _REMEDY)
    median_s = clock.read_wall_s() - own_s
    for name, received in statuses.items():
        if abs(offset_s := received.read_clock_s() - median_s) > WARN_S:
            remedy = f"Ask the administrator of {name} to synchronise it with NTP."
            yield _rate_offset("peer-clock", f"The clock of {name}", offset_s, "the others", remedy)


def _rate_offset(check: str, subject: str, offset_s: float, reference: str, remedy: str) -> Finding:
    direction = "ahead of" if offset_s > 0 else "behind"
    message = f"{subject} is {abs(offset_s):.1f} s {direction} {reference}"
    if abs(offset_s) <= WARN_S:
        return Finding(check, "ok", f"{message}.")
    message += f"; the limit is {clock.CLOCK_TOLERANCE_S} s."
    is_beyond = abs(offset_s) > clock.CLOCK_TOLERANCE_S
    return Finding(check, "error" if is_beyond else "warning", message, remedy)
