"""Exported certificate files have the columns that granular certificate registries expect."""

import csv
import io

from gridpact.core.model.certificate_rows import CertificateRow, Status
from gridpact.simulation.scenario.certificate_files import certificates_csv

ROW = CertificateRow(
    device="roof",
    first=300,
    count=200,
    certificate_wh=1,
    start_s=1_699_999_200,
    end_s=1_700_000_100,
    status=Status.RETIRED,
    technology="pv-rooftop",
    capacity_w=9_000,
    commissioned="2021-05-01",
    location="valley",
    zone="valley",
    issuer="issuer",
    support="none",
    official=False,
    expires="2024-11-13",
    trade="lv1.1699999200.4",
    lineage="ab" * 32,
)


def test_granular_certificates_have_the_columns_of_their_registry() -> None:
    (row,) = csv.DictReader(io.StringIO(certificates_csv([ROW], "energytag").decode()))
    assert row["certificate_status"] == "Cancelled"
    first, last = int(row["bundle_id_range_start"]), int(row["bundle_id_range_end"])
    assert int(row["bundle_quantity"]) == last - first + 1 == 200
    assert row["production_starting_interval"] == "2023-11-14T22:00:00Z"
    assert row["legal_status"] == "internal claim"
