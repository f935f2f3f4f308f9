"""Certificates one slot a row, as files for other registers have them."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum


class Status(Enum):
    """What has become of certificates."""

    ACTIVE = "active"
    LOCKED = "locked"
    RETIRED = "retired"


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateRow:
    """Certificates of one device and slot that share one fate."""

    device: str
    first: int
    """Number of the first, from 0."""
    count: int
    certificate_wh: int
    start_s: int
    end_s: int
    status: Status
    technology: str
    capacity_w: int
    commissioned: str
    """YYYY-MM-DD."""
    location: str
    zone: str
    issuer: str
    support: str
    """`none`, `investment`, `production` or `both`."""
    official: bool
    """False: an internal claim."""
    expires: str
    """Last day on which they can be used; empty when not known."""
    trade: str
    """With which the energy was sold, as bills name it; `shared` where sales of the market have no
    numbers; empty where it was not sold to a member."""
    lineage: str
    """Hash of the bundle, in hexadecimal."""
