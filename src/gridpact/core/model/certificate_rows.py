"""Certificate table with one row per device and slot, as exchanged with other registries."""

from dataclasses import dataclass
from enum import Enum


class Status(Enum):
    """Lifecycle status of certificates."""

    ACTIVE = "active"
    LOCKED = "locked"
    RETIRED = "retired"


@dataclass(frozen=True, slots=True, kw_only=True)
class CertificateRow:
    """Certificates of one device and slot that have the same status and history."""

    device: str
    first: int
    """Serial number of the first certificate, counted from 0."""
    count: int
    certificate_wh: int
    start_s: int
    end_s: int
    status: Status
    technology: str
    capacity_w: int
    commissioned: str
    """Commissioning date, YYYY-MM-DD."""
    location: str
    zone: str
    issuer: str
    support: str
    """Subsidy that the plant received: `none`, `investment`, `production` or `both`."""
    official: bool
    """False if the certificates are only an internal claim."""
    expires: str
    """Last day of validity; empty if unknown."""
    trade: str
    """Id of the trade that sold the energy, as on bills; `shared` in markets without numbered
    trades; empty if it was not sold to a member."""
    lineage: str
    """Hash of the bundle, in hexadecimal."""
