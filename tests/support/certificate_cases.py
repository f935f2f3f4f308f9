"""Verdict table rows for green certificates.

Certificates are valid for one day and can be transferred once; readings can be corrected for one
day. The old day has ended. On the new day, two slots are final and one is delivered. Sun has
rooftop PV, and so has Bob, with official certificates. Ann has a battery, a loft plant without
certificates so far, and some of Sun's certificates.
"""

from collections.abc import Callable

import msgspec
from tests.support.certificate_harness import (
    GRANULAR,
    ISSUER,
    OTHER_ISSUER,
    ROOF,
    ZONE,
    CertificateBench,
)
from tests.support.goods_cases import GOODS_BODIES
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, OTHER_MARKET, SLOT

from gridpact.core.codec import Wire
from gridpact.core.model import Phase, Quality
from gridpact.core.model.certificates import DeviceTerms
from gridpact.ledger.certificates.transactions import (
    CorrectionPayload,
    CorrectReading,
    DevicePayload,
    ExpireCertificates,
    FreeCertificates,
    FreePayload,
    IssueCertificates,
    IssuePayload,
    LockCertificates,
    LockPayload,
    OfficialPayload,
    OpenZone,
    Pick,
    PremiumPayload,
    RegisterDevice,
    ReportDevice,
    ReportOfficial,
    RetireCertificates,
    RetirePayload,
    StatePremium,
    TransferCertificates,
    TransferPayload,
)
from gridpact.ledger.rules.transactions import BatchPayload, Kind, SlotReading

SHORT = msgspec.structs.replace(GRANULAR, valid_days=1, transfers_max=1, correctable_days=1)
NEW_DAY = "2023-11-18"
NEW_S = SLOT + 4 * 96 * LENGTH_S
DELIVERED_S = NEW_S + 2 * LENGTH_S
NOWHERE_S = NEW_S + 90 * LENGTH_S
BATTERY = msgspec.structs.replace(
    ROOF, meter="ann.meter", submetered=1, technology="storage", efficiency_ppm=900_000
)
OFFICIAL = msgspec.structs.replace(ROOF, meter="bob.meter", official_go=1)
LOFT = msgspec.structs.replace(ROOF, meter="ann.meter", submetered=1, capacity_w=214)
"""A plant that generates at most 59 Wh per slot."""
SEEN = BatchPayload(2, [SlotReading(Quality.MEASURED, 0, 0)])
AUDITOR, OPERATOR = "auditor", "operator"

CERTIFICATE_BODIES: dict[Kind, tuple[Wire, Wire | None]] = {
    **GOODS_BODIES,
    Kind.OPEN_ZONE: (OpenZone(MARKET, ZONE, ISSUER, GRANULAR, 1), None),
    Kind.REGISTER_DEVICE: (RegisterDevice("roof", "sun", 1), DevicePayload(ROOF)),
    Kind.DEVICE_READINGS: (ReportDevice(MARKET, SLOT, "sun", "roof"), SEEN),
    Kind.ISSUE_CERTIFICATES: (IssueCertificates(ZONE, DAY, 1), IssuePayload(["roof"], 1_300)),
    Kind.TRANSFER_CERTIFICATES: (
        TransferCertificates(1),
        TransferPayload("ann", [Pick(DAY, "roof", [500, 0, 400])]),
    ),
    Kind.RETIRE_CERTIFICATES: (
        RetireCertificates(0),
        RetirePayload([Pick(DAY, None, [])], [DAY], "battery"),
    ),
    Kind.LOCK_CERTIFICATES: (LockCertificates(0), LockPayload([Pick(DAY, None, [1])])),
    Kind.FREE_CERTIFICATES: (FreeCertificates(0), FreePayload(12, [DAY])),
    Kind.CORRECT_READING: (
        CorrectReading(MARKET, SLOT, "sun", 1),
        CorrectionPayload("sun.meter", None, 0, 1_000),
    ),
    Kind.REPORT_OFFICIAL: (ReportOfficial(ZONE, DAY, 1), OfficialPayload("roof", [0, 2])),
    Kind.EXPIRE_CERTIFICATES: (ExpireCertificates(ZONE, DAY, 1), None),
    Kind.CERTIFICATE_PREMIUM: (StatePremium(DAY), PremiumPayload(20_000)),
}
"""One valid body and payload for each transaction kind."""


def world() -> CertificateBench:
    """Build the ledger state that the rows refer to."""
    bench = CertificateBench(SHORT)
    bench.accept(
        bench.device("bob", "official", OFFICIAL),
        bench.device("ann", "battery", BATTERY),
        bench.device("ann", "loft", LOFT),
    )
    bench.barrier()
    bench.trade_day(sun=[900], ann=[-300])
    bench.end_day()
    bench.accept(bench.issue(900))
    bench.barrier()
    bench.trade_day(NEW_DAY, first_s=NEW_S, sun=[900, 400], ann=[-300, -200], bob=[70, 0])
    bench.accept(bench.device_readings("ann", "loft", (0, 60), first_s=NEW_S))
    bench.end_day(first_s=NEW_S, slots=2)
    bench.accept(bench.issue(900 + 400, "roof", day=NEW_DAY))
    bench.barrier()
    bench.accept(bench.transfer("sun", "ann", [400, 200], day=NEW_DAY))
    bench.barrier()
    bench.accept(bench.lock("sun", [500], day=NEW_DAY), bench.lock("sun", [0, 50], day=NEW_DAY))
    bench.open(first_s=DELIVERED_S)
    bench.walk(Phase.DELIVERED, first_s=DELIVERED_S)
    bench.accept(bench.device_readings("ann", "battery", (10, 0), first_s=DELIVERED_S))
    return bench


Make = Callable[..., object]


class Odd(Wire, frozen=True):
    """A payload that is invalid for every transaction kind."""

    odd: int


def zones(make: Make) -> list[object]:
    """Rows of zones."""

    def body(market: str, zone: str, issuer: str = ISSUER) -> OpenZone:
        return OpenZone(market, zone, issuer, GRANULAR, 0)

    return [
        make("expired, no role, no market, zone is there", AUDITOR, body("lv9", ZONE), None, 0),
        make("no role, no market, zone is there", AUDITOR, body("lv9", ZONE)),
        make("no market, zone is there", OPERATOR, body("lv9", ZONE)),
        make("zone is there, second market", OPERATOR, body(OTHER_MARKET, ZONE)),
        make("second market", OPERATOR, body(OTHER_MARKET, "hill")),
        make("", OPERATOR, body(MARKET, "hill")),
    ]


def devices(make: Make) -> list[object]:
    """Rows of devices."""
    taken, new = RegisterDevice("roof", "sun", 0), RegisterDevice("wing", "sun", 0)
    coal = DevicePayload(msgspec.structs.replace(ROOF, technology="coal"))
    mill = DevicePayload(msgspec.structs.replace(ROOF, meter="ann.meter", submetered=1))
    return [
        make("expired, odd payload, no role, id taken", AUDITOR, taken, Odd(1), 0),
        make("odd payload, no role, id taken", AUDITOR, taken, Odd(1)),
        make("no role, id taken", AUDITOR, taken, coal),
        make("id taken, another's zone", OTHER_ISSUER, taken, coal),
        make("another's zone, coal", OTHER_ISSUER, new, coal),
        make("coal", ISSUER, new, coal),
        make("the meter counts for another roof", ISSUER, new, DevicePayload(ROOF)),
        make("", ISSUER, RegisterDevice("mill", "ann", 0), mill),
    ]


def device_readings(make: Make) -> list[object]:
    """Rows of readings of devices."""

    def body(start_s: int, device: str = "battery", market: str = MARKET) -> ReportDevice:
        return ReportDevice(market, start_s, "ann", device)

    first = msgspec.structs.replace(SEEN, version=1)
    long = BatchPayload(1, SEEN.readings * 4_097)
    none = body(NOWHERE_S, "none", "lv9")
    return [
        make("expired, odd payload, no role, no market", AUDITOR, none, Odd(1), 0),
        make("odd payload, no role, no market", AUDITOR, none, Odd(1)),
        make("no role, no market", AUDITOR, none, SEEN),
        make("no market, no device", "sun.meter", none, SEEN),
        make("no slot, no device", "sun.meter", body(NOWHERE_S, "none"), SEEN),
        make("too long, no device", "sun.meter", body(NOWHERE_S, "none"), long),
        make("another's meter, version is there", "sun.meter", body(DELIVERED_S), first),
        make("version is there", "ann.meter", body(DELIVERED_S), first),
        make("slot is final", "ann.meter", body(NEW_S), SEEN),
        make("no device", "ann.meter", body(DELIVERED_S, "none"), SEEN),
        make("", "ann.meter", body(DELIVERED_S), SEEN),
    ]


def issuances(make: Make) -> list[object]:
    """Rows of issuances."""

    def body(zone: str = ZONE, day: str = NEW_DAY) -> IssueCertificates:
        return IssueCertificates(zone, day, 0)

    def payload(energy_wh: int, *names: str) -> IssuePayload:
        return IssuePayload(list(names), energy_wh)

    return [
        make("expired, odd payload, no role, no zone", AUDITOR, body("hill"), Odd(1), 0),
        make("odd payload, no role, no zone", AUDITOR, body("hill"), Odd(1)),
        make("no role, no zone", AUDITOR, body("hill"), payload(1, "none")),
        make("no zone, no device", OTHER_ISSUER, body("hill"), payload(1, "none")),
        make("another's zone, no device", OTHER_ISSUER, body(), payload(1, "none")),
        make("no device, no slot is final", ISSUER, body(day="2024-01-01"), payload(1, "none")),
        make("no slot is final", ISSUER, body(day="2024-01-01"), payload(1, "roof")),
        make("official certificates elsewhere", ISSUER, body(), payload(70, "official", "roof")),
        make("issued already", ISSUER, body(), payload(1_300, "roof")),
        make("less than was metered", ISSUER, body(), payload(58, "loft")),
        make("as metered, more than it can give", ISSUER, body(), payload(60, "loft")),
        make("", ISSUER, body(), payload(59)),
    ]


def _picks(counts: list[int], day: str = NEW_DAY) -> list[Pick]:
    return [Pick(day, None, counts)]


def transfers(make: Make) -> list[object]:
    """Rows of transfers."""
    body = TransferCertificates(0)

    def payload(counts: list[int], *, receiver: str = "bob", day: str = NEW_DAY) -> TransferPayload:
        return TransferPayload(receiver, _picks(counts, day))

    none = payload([9_999], receiver="nobody")
    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role, no receiver, too many", AUDITOR, body, none),
        make("no receiver, too many", "sun", body, none),
        make("too many", "sun", body, payload([501])),
        make("Ann's", "sun", body, payload([0, 201])),
        make("locked", "sun", body, payload([1])),
        make("too old", "sun", body, payload([1], day=DAY)),
        make("sold once", "ann", body, payload([1])),
        make("", "sun", body, payload([0, 150])),
    ]


def retirements(make: Make) -> list[object]:
    """Rows of retirements."""
    body = RetireCertificates(0)

    def payload(
        counts: list[int], *, day: str = NEW_DAY, storage: str | None = None
    ) -> RetirePayload:
        return RetirePayload(_picks(counts, day), [], storage)

    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role, no storage", AUDITOR, body, payload([9_999], storage="none")),
        make("no storage, too many", "ann", body, payload([9_999], storage="none")),
        make("too many", "ann", body, payload([401])),
        make("locked, no use", "sun", body, payload([1])),
        make("too old, no use", "sun", body, payload([1], day=DAY)),
        make("no use", "sun", body, payload([0, 1])),
        make("more than was used", "ann", body, payload([361])),
        make("", "ann", body, payload([300])),
    ]


def locks(make: Make) -> list[object]:
    """Rows of locks."""
    body = LockCertificates(0)
    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role, too many", AUDITOR, body, LockPayload(_picks([9_999]))),
        make("too many", "sun", body, LockPayload(_picks([501]))),
        make("locked", "sun", body, LockPayload(_picks([1]))),
        make("too old", "sun", body, LockPayload(_picks([1], DAY))),
        make("sold once", "ann", body, LockPayload(_picks([1]))),
        make("", "sun", body, LockPayload(_picks([0, 1]))),
    ]


def releases(make: Make) -> list[object]:
    """Rows of lock releases."""
    body, none = FreeCertificates(0), FreePayload(99, [NEW_DAY])
    return [
        make("expired, odd payload, no role", AUDITOR, body, Odd(1), 0),
        make("odd payload, no role", AUDITOR, body, Odd(1)),
        make("no role, nothing is locked by it", AUDITOR, body, none),
        make("nothing is locked by it", "sun", body, none),
        make("", "sun", body, FreePayload(2, [NEW_DAY])),
    ]


def corrections(make: Make) -> list[object]:
    """Rows of corrections."""

    def body(start_s: int) -> CorrectReading:
        return CorrectReading(MARKET, start_s, "sun", 0)

    def payload(device: str | None = None) -> CorrectionPayload:
        return CorrectionPayload("sun.meter", device, 0, 100)

    return [
        make("expired, odd payload, no role, no slot", AUDITOR, body(1), Odd(1), 0),
        make("odd payload, no role, no slot", AUDITOR, body(1), Odd(1)),
        make("no role, no slot", AUDITOR, body(1), payload()),
        make("no slot, another's meter", "ann.meter", body(1), payload("none")),
        make("another's meter, no device", "ann.meter", body(SLOT), payload("none")),
        make("no device, too late", "sun.meter", body(SLOT), payload("none")),
        make("slot is not final", "sun.meter", body(DELIVERED_S), payload()),
        make("too late", "sun.meter", body(SLOT), payload()),
        make("", "sun.meter", body(NEW_S), payload()),
    ]


def officials(make: Make) -> list[object]:
    """Rows of official certificates."""

    def body(zone: str = ZONE, day: str = NEW_DAY) -> ReportOfficial:
        return ReportOfficial(zone, day, 0)

    none, roof = OfficialPayload("none", []), OfficialPayload("roof", [])
    return [
        make("expired, odd payload, no role, no zone", AUDITOR, body("hill"), Odd(1), 0),
        make("odd payload, no role, no zone", AUDITOR, body("hill"), Odd(1)),
        make("no role, no zone", AUDITOR, body("hill"), none),
        make("no zone, no device", OTHER_ISSUER, body("hill"), none),
        make("another's zone, no device", OTHER_ISSUER, body(), none),
        make("no device, no slot is final", ISSUER, body(day="2024-01-01"), none),
        make("no slot is final", ISSUER, body(day="2024-01-01"), roof),
        make(
            "one slot is not final, others are known",
            ISSUER,
            body(),
            OfficialPayload("official", [0, 2]),
        ),
        make("known", ISSUER, body(), OfficialPayload("official", [])),
        make("", ISSUER, body(), roof),
    ]


def expiries(make: Make) -> list[object]:
    """Rows of expiries."""

    def body(zone: str = ZONE, day: str = NEW_DAY) -> ExpireCertificates:
        return ExpireCertificates(zone, day, 0)

    return [
        make("expired, no role, no zone", AUDITOR, body("hill"), None, 0),
        make("no role, no zone", AUDITOR, body("hill")),
        make("no zone", OTHER_ISSUER, body("hill")),
        make("another's zone, still valid", OTHER_ISSUER, body()),
        make("still valid", ISSUER, body()),
        make("", ISSUER, body(day=DAY)),
    ]


def barrier_rows(row: Callable[[Kind], Make]) -> list[object]:
    """Return rows whose verdict is only known at the next barrier."""
    terms: DeviceTerms = msgspec.structs.replace(ROOF, meter="none.meter")
    return [
        row(Kind.OPEN_ZONE)(
            "its issuer is none", OPERATOR, OpenZone(MARKET, "hill", "ann", GRANULAR, 0)
        ),
        row(Kind.REGISTER_DEVICE)(
            "no such meter", ISSUER, RegisterDevice("wing", "sun", 0), DevicePayload(terms)
        ),
        row(Kind.REGISTER_DEVICE)(
            "no such zone",
            ISSUER,
            RegisterDevice("wing", "ann", 0),
            DevicePayload(
                msgspec.structs.replace(ROOF, meter="ann.meter", zone="hill", submetered=1)
            ),
        ),
        row(Kind.ISSUE_CERTIFICATES)(
            "less than was metered, all devices",
            ISSUER,
            IssueCertificates(ZONE, NEW_DAY, 0),
            IssuePayload([], 58),
        ),
        row(Kind.TRANSFER_CERTIFICATES)(
            "", "sun", TransferCertificates(0), TransferPayload("bob", _picks([0, 150]))
        ),
    ]


def premiums(make: Make) -> list[object]:
    """Rows of premiums."""
    payload = PremiumPayload(20_000)
    return [
        make("expired, odd payload, no role, late", AUDITOR, StatePremium(DAY), Odd(-1), 0),
        make("odd payload, no role, late", AUDITOR, StatePremium(DAY), Odd(-1)),
        make("no role, late", AUDITOR, StatePremium(DAY), payload),
        make("a gate of the day is closed", "ann", StatePremium(DAY), payload),
        make("", "ann", StatePremium("2023-11-19"), payload),
    ]


ROWS: dict[Kind, Callable[[Make], list[object]]] = {
    Kind.OPEN_ZONE: zones,
    Kind.REGISTER_DEVICE: devices,
    Kind.DEVICE_READINGS: device_readings,
    Kind.ISSUE_CERTIFICATES: issuances,
    Kind.TRANSFER_CERTIFICATES: transfers,
    Kind.RETIRE_CERTIFICATES: retirements,
    Kind.LOCK_CERTIFICATES: locks,
    Kind.FREE_CERTIFICATES: releases,
    Kind.CORRECT_READING: corrections,
    Kind.REPORT_OFFICIAL: officials,
    Kind.EXPIRE_CERTIFICATES: expiries,
    Kind.CERTIFICATE_PREMIUM: premiums,
}
"""Row builders, in the order of the transaction kinds."""
