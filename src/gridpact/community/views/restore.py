"""The latest restore of a folder, and what the office has to know about it."""

from gridpact.community.restore import ENDED_ACCESS, LOST_DECISIONS, read_restore

__all__ = ["ENDED_ACCESS", "LOST_DECISIONS", "read_restore"]
