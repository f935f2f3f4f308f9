"""Text forms of proved values, with every digit that the ledger holds."""


def time_text(time_s: int) -> str:
    """Write a time with its offset in the zone of this computer: a proof names no zone."""
    from datetime import UTC, datetime

    local = datetime.fromtimestamp(time_s, UTC).astimezone()
    return local.isoformat(sep=" ", timespec="minutes")


def grams(carbon_ug: int) -> str:
    """Micrograms as grams with all six digits."""
    whole, ug = divmod(abs(carbon_ug), 10**6)
    return f"{'-' if carbon_ug < 0 else ''}{whole}.{ug:06d}"


def money(amount_nano: int) -> str:
    """Nano-currency as currency with all nine digits and a sign."""
    whole, nano = divmod(abs(amount_nano), 10**9)
    return f"{'-' if amount_nano < 0 else '+'}{whole}.{nano:09d}"
