"""Rate limit for password attempts, with exponential backoff after a few failures.

Attempts are counted per name and per client address. That alone would let anyone lock a member out
with wrong passwords, so attempts from a browser in which the member has signed in before are
counted for that browser only.
"""

from collections import OrderedDict
from ipaddress import IPv6Address, ip_address

FREE, FREE_OF_ADDRESS = 5, 30
"""Failures allowed before the first delay, per name and per address, which users may share."""
FIRST_PAUSE_S, LONGEST_PAUSE_S = 60, 3600
KEYS_MAX = 10_000
HOST_BITS = 64
"""Host bits of an IPv6 address. They are ignored, because one client controls a whole /64."""


class RateLimitError(Exception):
    """The client must wait before the next attempt."""

    def __init__(self, wait_s: int) -> None:
        super().__init__(f"try again in {wait_s} s")
        self.wait_s = wait_s


class RateLimiter:
    """Counters of failed attempts by name or known browser, and by address."""

    def __init__(self) -> None:
        self._names, self._addresses = _Counts(FREE), _Counts(FREE_OF_ADDRESS)

    def begin(self, name: str, address: str, now_s: int) -> None:
        """Count an attempt.

        Args:
            name: the name as entered, or the token of a known browser.
            address: client address; empty for a known browser.
            now_s: current time in Unix seconds.

        Raises:
            RateLimitError: the attempt came too early and is not counted.
        """
        counts = [(self._names, name)]
        if address:
            counts.append((self._addresses, _network(address)))
        if (wait_s := max(counter.wait_s(key, now_s) for counter, key in counts)) > 0:
            raise RateLimitError(wait_s)
        for counter, key in counts:
            counter.add(key, now_s)

    def succeed(self, name: str, address: str) -> None:
        """Reset the name's counter. The address keeps its other failures, for other names."""
        self._names.forget(name)
        if address:
            self._addresses.take_back(_network(address))


class _Counts:
    """Attempt counters by key; the least recently used are evicted first."""

    def __init__(self, free: int) -> None:
        self._free = free
        self._known: OrderedDict[str, tuple[int, int]] = OrderedDict()
        """Number of attempts and time of the last one, by key."""

    def wait_s(self, key: str, now_s: int) -> int:
        """Return how long the next attempt has to wait."""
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
    """Return the rate-limit key of an address: its /64 prefix for IPv6, else the address."""
    try:
        ip = ip_address(address)
    except ValueError:  # a proxy may report a client name that is not an IP address
        return address
    if isinstance(ip, IPv6Address) and ip.ipv4_mapped is None:
        return f"{int(ip) >> HOST_BITS:x}"
    return str(ip)
