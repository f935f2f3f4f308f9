"""numba's disk cache of machine code, whose failures only cost the time to compile again."""

from contextlib import suppress
from typing import Any

from numba.core.caching import FunctionCache


class OptionalCache(FunctionCache):
    """A cache that treats a damaged file as a miss, and skips what it cannot save."""

    def load_overload(self, sig: Any, target_context: Any) -> Any:
        """Return the cached code for a signature, or None."""
        try:
            return super().load_overload(sig, target_context)  # type: ignore[no-untyped-call]
        # numba does not sync its files, and unpickling a damaged one can raise any error.
        except Exception:  # noqa: BLE001
            self._clear()
            return None

    def save_overload(self, sig: Any, data: Any) -> None:
        """Save compiled code, unless the disk is full or the index cannot be read."""
        try:
            super().save_overload(sig, data)  # type: ignore[no-untyped-call]
        except Exception:  # noqa: BLE001
            self._clear()  # The index is written first, and may now name a file of older code.

    def _clear(self) -> None:
        with suppress(OSError):
            self.flush()  # type: ignore[no-untyped-call]
