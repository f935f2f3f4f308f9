"""Devices behind a meter earn certificates, and no Wh is certified twice."""

import msgspec
import pytest
from tests.support.certificate_harness import GRANULAR, ISSUER, ROOF, CertificateBench, next_slot
from tests.support.ledger_harness import DAY

from gridpact.core.model import Verdict
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.ledger.certificates import issuance
from gridpact.ledger.certificates.balance import beyond_capacity

INSIDE = msgspec.structs.replace(ROOF, meter="ann.meter", submetered=1)
BATTERY = msgspec.structs.replace(INSIDE, technology="storage", efficiency_ppm=900_000)


def with_battery() -> CertificateBench:
    """Ann has a plant and a battery behind her meter."""
    bench = CertificateBench()
    bench.accept(bench.device("ann", "loft", INSIDE), bench.device("ann", "battery", BATTERY))
    bench.barrier()
    return bench


def test_self_consumed_solar_energy_is_certified_and_counted_as_consumption() -> None:
    """1,000 generated, 300 used at once, 700 fed in: the meter alone would see 700 and no use."""
    bench = with_battery()
    bench.trade_day(ann=[700])
    bench.accept(bench.device_readings("ann", "loft", (0, 1_000)))
    bench.end_day()
    bench.accept(bench.issue(1_000, "loft"))
    bench.barrier()
    assert bench.use("ann").used_wh == [300]
    bench.accept(bench.retire("ann"))
    assert (bench.use("ann").retired_wh, bench.held("ann")) == ([300], [700])


def test_battery_output_is_certified_up_to_its_certified_charging() -> None:
    """Charged with 1,000 at noon, it gives 950 in the evening; 900 of them have certificates."""
    bench = with_battery()
    bench.trade_day(ann=[0, -50])
    bench.accept(
        bench.device_readings("ann", "loft", (0, 1_000), (0, 0)),
        bench.device_readings("ann", "battery", (1_000, 0), (0, 950)),
    )
    bench.end_day(slots=2)
    assert bench.use("ann").used_wh == [0, 1_000]
    bench.accept(bench.issue(1_000, "loft"))
    bench.barrier()
    bench.accept(bench.retire("ann", storage="battery"))
    assert bench.held("ann") == []
    assert bench.use("ann").retired_wh == [0, 0]
    bench.accept(bench.issue(900, "battery"))
    bench.barrier()
    bench.accept(bench.retire("ann"))
    assert bench.use("ann").retired_wh == [0, 900]


def test_charging_at_noon_does_not_cover_the_previous_night() -> None:
    bench = with_battery()
    bench.trade_day(ann=[0, 0])
    bench.accept(
        bench.device_readings("ann", "loft", (0, 0), (0, 1_000)),
        bench.device_readings("ann", "battery", (0, 500), (1_000, 0)),
    )
    bench.end_day(slots=2)
    bench.accept(bench.issue(1_000, "loft"))
    bench.barrier()
    bench.accept(bench.retire("ann", storage="battery"))
    bench.accept(bench.issue(500, "battery"))
    bench.barrier()
    nonce = bench.party(ISSUER).nonce
    assert bench.events[f"claim/{ISSUER}/{nonce}"] == Verdict.ALREADY_CERTIFIED


def test_a_meter_counts_for_one_plant() -> None:
    bench = with_battery()
    fields = {"meter": "ann.meter", "submetered": 0}
    bench.refuse(
        bench.device("ann", "second", msgspec.structs.replace(ROOF, **fields)), Verdict.DEVICE_WRONG
    )
    bench.refuse(
        bench.device("sun", "wing", msgspec.structs.replace(ROOF, submetered=1)),
        Verdict.DEVICE_WRONG,
    )


def test_china_certifies_no_hydro() -> None:
    bench = CertificateBench(SCHEMES["cn-gec"])
    mill = msgspec.structs.replace(ROOF, meter="bob.meter", technology="hydro")
    bench.refuse(bench.device("bob", "mill", mill), Verdict.DEVICE_WRONG)
    bench = CertificateBench(SCHEMES["eu-go"])
    bench.accept(bench.device("bob", "mill", mill))


def test_a_second_market_has_no_certificates() -> None:
    """Meters report to every market, so each Wh would be certified twice."""
    bench = CertificateBench()
    bench.refuse(bench.zone(GRANULAR, zone="hill", market="lv2"), Verdict.ZONE_WRONG)


def test_official_certificates_withdraw_local_ones() -> None:
    bench = CertificateBench()
    bench.trade_day(sun=[900], ann=[-300])
    bench.end_day()
    bench.accept(bench.issue(900))
    bench.barrier()
    bench.accept(bench.transfer("sun", "ann", [200]))
    bench.barrier()
    bench.accept(bench.official("roof"))
    bench.barrier()
    assert (bench.held("sun"), bench.held("ann")) == ([], [200])
    assert bench.device_of("sun", "roof").deficit_wh == 200
    bench.refuse(bench.issue(900, "roof"), Verdict.OFFICIAL_CERTIFICATE)
    bench.accept(bench.correct("sun", 0, 1_000))
    bench.barrier()
    bench.refuse(bench.issue(100, "roof"), Verdict.OFFICIAL_CERTIFICATE)


def test_remainder_is_carried_per_device() -> None:
    """With 1 kWh certificates, 900 and 700 Wh make one in the second slot and 600 Wh carry over."""
    scheme = msgspec.structs.replace(GRANULAR, certificate_wh=1_000, same_slot=0)
    bench = CertificateBench(scheme)
    bench.trade_day(sun=[900, 700], ann=[-300, -800])
    bench.end_day(slots=2)
    bench.accept(bench.issue(1_600))
    bench.barrier()
    assert bench.held("sun") == [0, 1]
    assert bench.device_of("sun", "roof").carried_wh == 600
    bench.accept(bench.transfer("sun", "ann"))
    bench.barrier()
    bench.refuse(bench.retire("ann"), Verdict.USE_MISSING)
    bench.accept(bench.retire("ann", used=[DAY]))
    assert bench.use("ann").retired_wh == [300, 700]


def test_expired_certificates_are_removed_from_all_holdings() -> None:
    bench = CertificateBench(msgspec.structs.replace(GRANULAR, valid_days=1))
    bench.trade_day(sun=[900])
    bench.end_day()
    bench.accept(bench.issue(900))
    bench.barrier()
    bench.refuse(bench.expire(), Verdict.NOT_EXPIRED)
    bench.trade_day("later", first_s=next_slot(97), sun=[1])
    bench.accept(bench.expire())
    bench.barrier()
    assert (bench.held("sun"), bench.sums().expired) == ([], 900)


def test_a_wrong_reading_gets_no_certificates_beyond_the_capacity() -> None:
    """A roof of 9 kW gives 2,250 Wh in a quarter of an hour, and at most a tenth more."""
    bench = CertificateBench()
    bench.trade_day(sun=[900])
    bench.end_day()
    bench.accept(bench.correct("sun", 0, 50_000_000))
    bench.barrier()
    bench.refuse(bench.issue(50_000_000), Verdict.BEYOND_CAPACITY)
    bench.accept(bench.issue(2_475))
    bench.barrier()
    assert bench.held("sun") == [2_475]
    bench.refuse(bench.issue(50_000_000 - 2_475), Verdict.BEYOND_CAPACITY)


def test_an_auditor_sees_certificates_beyond_the_capacity(monkeypatch: pytest.MonkeyPatch) -> None:
    """A mutant that issues without the capacity limit is caught by the audit."""
    bench = CertificateBench()
    bench.trade_day(sun=[3_000])
    bench.end_day()
    with monkeypatch.context() as patch:
        patch.setattr(issuance, "output_max_wh", lambda *_: 3_000)
        bench.accept(bench.issue(3_000))
        bench.barrier()
    problems = beyond_capacity(bench.application.rules, bench.application.state, [DAY])
    text = "they cover more energy than the device's capacity allows"
    assert problems == [f"certificates of roof, {DAY}: {text}"]
