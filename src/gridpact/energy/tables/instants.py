"""Parsing of timestamps with a time zone in files and options."""

from datetime import datetime

INSTANT_RULE = "write 2024-06-01T12:00:00Z, or an offset such as +02:00 in place of the Z"


def instant_s(text: str) -> int | None:
    """Return integer Unix seconds, or None if the text is not a timestamp with a time zone.

    >>> instant_s("1970-01-01T02:00:00+01:00"), instant_s("1970-01-01T02:00:00")
    (3600, None)
    """
    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        return None
    return None if time.utcoffset() is None or time.microsecond else int(time.timestamp())
