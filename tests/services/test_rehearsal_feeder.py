"""`gridpact lab rehearse --script feeder`, and whether its recomputation notices other inputs."""

import importlib.util
from datetime import date

import pytest
from msgspec.structs import replace
from tests.services.test_rehearsal import list_processes_in
from tests.unit.apps.cli.small_run import call

from gridpact.lab.faults.rehearsal.documents import (
    compare_documents,
    compute_documents,
    read_documents,
)
from gridpact.lab.faults.rehearsal.feeder.contracts import ContractRecomputation
from gridpact.lab.faults.rehearsal.feeder.homes import Neighbourhood
from gridpact.lab.faults.rehearsal.transcript import read_transcript


@pytest.mark.skipif(not importlib.util.find_spec("pandapower"), reason="needs pandapower")
def test_all_options_work_together_on_five_validators(tmp_path):
    result = call("lab", "rehearse", "--script", "feeder", "-o", tmp_path, "--json")
    report = result.json
    assert (result.code, report["violations"]) == (0, []), report
    assert [claim["holds"] for claim in report["claims"]] == [True] * 12
    assert list_processes_in(tmp_path) == []

    office = tmp_path / f"speed-{report['speed']}" / "operator"
    issued = read_documents(
        office, call("community", "invoices", office, "--json").json["invoices"]
    )
    terms = Neighbourhood([date(2027, 6, 28)], seed=1).build_terms()
    transcript = read_transcript(office / "ledger")

    def compare(transactions):
        recomputed = compute_documents(ContractRecomputation(transactions), terms, ["2027-06"])
        return " ".join(compare_documents(issued, recomputed))

    def raise_price(item):
        return item._replace(payload=replace(item.payload, price_micro_per_kwh=200_000))

    assert compare(transcript) == ""
    dearer = [raise_price(item) if item.kind == "accept_offer" else item for item in transcript]
    assert "m5 penalties) has" in compare(dearer)
    assert "m1 self_billed) has" in compare(t for t in transcript if t.kind != "match_books")
    *_, correction = (item for item in transcript if item.kind == "day_energy")
    assert "m5 penalties) has" in compare(item for item in transcript if item is not correction)
