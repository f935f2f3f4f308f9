"""Export of certificates as CSV files in the formats of other registries.

`energytag` has the columns of the open registry for granular certificates, [GCR]. `eu-go` has the
required content of a guarantee of origin, [AIB]; that source names no columns, so the names are
ours.
"""

import csv
import io
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime

from gridpact.core.model.certificate_rows import CertificateRow, Status

_SOURCES = {
    "pv-rooftop": "solar",
    "pv-utility": "solar",
    "wind-onshore": "wind",
    "wind-offshore": "wind",
}
"""Energy source of each technology; an unlisted technology is its own source."""
_ENERGYTAG_STATUS = {
    Status.ACTIVE: "Active",
    Status.LOCKED: "Locked",
    Status.RETIRED: "Cancelled",
}
"""Other registries call a retired certificate cancelled."""
_GO_STATUS = {Status.ACTIVE: "active", Status.LOCKED: "locked", Status.RETIRED: "cancelled"}
Write = Callable[[CertificateRow], object]


def _format_time(time_s: int) -> str:
    return datetime.fromtimestamp(time_s, UTC).isoformat().replace("+00:00", "Z")


def _source(row: CertificateRow) -> str:
    return _SOURCES.get(row.technology, row.technology)


def _number(row: CertificateRow) -> str:
    """Return a unique certificate number, made of the device, slot and serial range."""
    return f"{row.device}/{row.start_s}/{row.first}-{row.first + row.count - 1}"


FORMS: Mapping[str, Mapping[str, Write]] = {
    "energytag": {
        "issuance_id": lambda row: f"{row.device}/{row.start_s}",
        "hash": lambda row: row.lineage,
        "certificate_status": lambda row: _ENERGYTAG_STATUS[row.status],
        "bundle_id_range_start": lambda row: row.first,
        "bundle_id_range_end": lambda row: row.first + row.count - 1,
        "bundle_quantity": lambda row: row.count,
        "energy_carrier": lambda _: "electricity",
        "energy_source": _source,
        "face_value": lambda row: row.certificate_wh,
        "issuance_post_energy_carrier_conversion": lambda _: "false",
        "device_id": lambda row: row.device,
        "device_technology_type": lambda row: row.technology,
        "device_production_start_date": lambda row: row.commissioned,
        "device_capacity": lambda row: row.capacity_w,
        "production_starting_interval": lambda row: _format_time(row.start_s),
        "production_ending_interval": lambda row: _format_time(row.end_s),
        "expiry_datestamp": lambda row: row.expires,
        "is_storage": lambda row: str(row.technology == "storage").lower(),
        "issuing_body": lambda row: row.issuer,
        "legal_status": lambda row: "official" if row.official else "internal claim",
        "support_received": lambda row: row.support,
        "connected_grid_identification": lambda row: row.location,
        "issue_market_zone": lambda row: row.zone,
        "trade": lambda row: row.trade,
    },
    "eu-go": {
        "certificate_number": _number,
        "status": lambda row: _GO_STATUS[row.status],
        "certificates": lambda row: row.count,
        "certificate_wh": lambda row: row.certificate_wh,
        "energy_medium": lambda _: "electricity",
        "energy_source": _source,
        "technology": lambda row: row.technology,
        "production_start": lambda row: _format_time(row.start_s),
        "production_end": lambda row: _format_time(row.end_s),
        "installation": lambda row: row.device,
        "installation_location": lambda row: row.location,
        "installation_capacity_w": lambda row: row.capacity_w,
        "operational_since": lambda row: row.commissioned,
        "support": lambda row: row.support,
        "issuer": lambda row: row.issuer,
        "issuing_zone": lambda row: row.zone,
        "official": lambda row: str(row.official).lower(),
        "trade": lambda row: row.trade,
    },
}
"""For each format and column, the function that computes the column's value."""


def certificates_csv(rows: Iterable[CertificateRow], form: str) -> bytes:
    """Write certificates as CSV in one of the formats in `FORMS`."""
    columns, text = FORMS[form], io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows([write(row) for write in columns.values()] for row in rows)
    return text.getvalue().encode()
