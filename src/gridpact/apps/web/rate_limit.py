"""How often passwords may be tried: a few times, then after a pause that grows.

Tries count for the name and for the address they come from. With nothing else, anybody could keep a
member out by wrong passwords; so tries in a browser in which the member has signed in before count
for that browser alone.
"""

from __future__ import annotations

from collections import OrderedDict
from ipaddress import IPv6Address, ip_address

FREE, FREE_OF_ADDRESS = 5, 30
"""Wrong passwords before the first pause; several people may share an address."""
FIRST_PAUSE_S, LONGEST_PAUSE_S = 60, 3600
KEYS_MAX = 10_000
HOST_BITS = 64
"""Of an IPv6 address: who has one of them has all."""


class TooManyTriesError(Exception):
    """Somebody has to wait."""

    def __init__(self, wait_s: int) -> None:
        super().__init__(f"try again in {wait_s} s")
        self.wait_s = wait_s


class Tries:
    """Tries without success, by name or known browser, and by address."""

    def __init__(self) -> None:
        self._names, self._addresses = _Counts(FREE), _Counts(FREE_OF_ADDRESS)

    def begin(self, name: str, address: str, now_s: int) -> None:
        """Count a try.

        Args:
            name: as typed, or the token of a known browser.
            address: from where; empty for a known browser.
            now_s: the time.
        Raises:
            TooManyTriesError: it came too soon after others, and does not count.
        """
        counts = [(self._names, name)]
        if address:
            counts.append((self._addresses, _network(address)))
        if (wait_s := max(each.wait_s(key, now_s) for each, key in counts)) > 0:
            raise TooManyTriesError(wait_s)
        for each, key in counts:
            each.add(key, now_s)

    def succeed(self, name: str, address: str) -> None:
        """Begin anew for a name; other tries from the address were for other names, and stay."""
        self._names.forget(name)
        if address:
            self._addresses.take_back(_network(address))


class _Counts:
    """Tries by key; those longest ago are forgotten first."""

    def __init__(self, free: int) -> None:
        self._free = free
        self._known: OrderedDict[str, tuple[int, int]] = OrderedDict()
        """Key -> number of tries, time of the last one."""

    def wait_s(self, key: str, now_s: int) -> int:
        """Return how long the next try has to wait."""
        count, last_s = self._known.get(key, (0, now_s))
        more = count - self._free
        if more < 0:
            return 0
        if last_s > now_s:  # the clock was set back: nobody waits for longer than the pause
            last_s = now_s
            self._known[key] = count, now_s
        return last_s + min(FIRST_PAUSE_S << min(more, 10), LONGEST_PAUSE_S) - now_s

    def add(self, key: str, now_s: int) -> None:
        count, _ = self._known.get(key, (0, now_s))
        self._known[key] = count + 1, now_s
        self._known.move_to_end(key)
        if len(self._known) > KEYS_MAX:
            self._known.popitem(last=False)

    def take_back(self, key: str) -> None:
        count, last_s = self._known.get(key, (0, 0))
        if count:
            self._known[key] = count - 1, last_s

    def forget(self, key: str) -> None:
        self._known.pop(key, None)


def _network(address: str) -> str:
    """Return what all addresses of one owner have in common."""
    try:
        found = ip_address(address)
    except ValueError:  # what a proxy calls its client may be no address
        return address
    if isinstance(found, IPv6Address) and found.ipv4_mapped is None:
        return f"{int(found) >> HOST_BITS:x}"
    return str(found)
