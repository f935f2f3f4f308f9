"""An in-memory ledger with a certificate zone: Sun has rooftop PV, and Ann and Bob consume."""

from collections.abc import Sequence

import msgspec
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    OPERATOR,
    SLOT,
    Bench,
    Signed,
    genesis_with,
)
from tests.support.ledger_harness import TARIFF as TARIFF_OF_DAY

from gridpact.core.model import AccountMode, Phase, Quality, Role, Side
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import (
    DailyUse,
    Device,
    DeviceTerms,
    Holding,
    MeasuredDay,
    Scheme,
    SourceSums,
    Support,
    ZoneDay,
)
from gridpact.ledger.certificates.balance import certificate_residuals, days_of, zone_residuals
from gridpact.ledger.certificates.keys import (
    REGISTER,
    device_key,
    holding_key,
    measured_key,
    use_key,
    zone_day_key,
)
from gridpact.ledger.certificates.own_generation import own_counts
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
from gridpact.ledger.goods.types import (
    CancelGoodsOrder,
    GoodsOrderPayload,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Scoring
from gridpact.ledger.rules.transactions import BatchPayload, Kind, SlotReading
from gridpact.node import SimulatedKeys

ISSUER, OTHER_ISSUER, ZONE = "issuer", "far-issuer", "valley"
GRANULAR = msgspec.structs.replace(SCHEMES["granular"], with_trades=0)
"""A scheme whose certificates are sold separately from energy, so tests choose the recipient."""
GOOD = f"{ZONE}/pv-rooftop/{SLOT}"
"""Instrument name of the first slot's certificates on the order book."""
ROOF = DeviceTerms(
    zone=ZONE,
    meter="sun.meter",
    submetered=0,
    technology="pv-rooftop",
    location="valley",
    capacity_w=9_000,
    p_min_w=0,
    p_max_w=9_000,
    q_min_var=-3_000,
    q_max_var=3_000,
    power_factor_permille=1_000,
    commissioned="2021-05-01",
    support=Support.NONE,
    official_go=0,
    efficiency_ppm=0,
)


class CertificateBench(Bench):
    """A bench that signs certificate transactions and queries the registry."""

    def __init__(
        self, scheme: Scheme = GRANULAR, *, is_open: bool = True, scores: Scoring | None = None
    ) -> None:
        keys = SimulatedKeys(7)
        issuers = [(ISSUER, Role.ISSUER), (OTHER_ISSUER, Role.ISSUER)]
        genesis = genesis_with(keys, parties=issuers)
        scored = msgspec.structs.replace(genesis.markets[0], scores=scores)
        genesis = msgspec.structs.replace(genesis, markets=[scored, *genesis.markets[1:]])
        super().__init__(genesis, keys)
        self.join("sun", "ann", "bob", mode=AccountMode.POSTPAID)
        if is_open:
            self.accept(self.zone(scheme))
        self.barrier()
        if is_open:
            self.accept(self.device("sun", "roof", ROOF))
            self.barrier()

    def check(self) -> None:
        """Check the ledger invariants, and that every certified Wh is counted exactly once."""
        super().check()
        state = self.application.state
        violations = certificate_residuals(state, days_of(state.entries)) + zone_residuals(state)
        assert not violations, "\n".join(violations)

    def barrier(self) -> None:
        """Apply deferred transactions by opening a slot of the other market."""
        start_s = 2 * SLOT + 1_800 * self.application.phase
        self.accept(self.tariff(first_s=start_s, market="lv2"))
        self.accept(self.phase(Phase.OPEN, first_s=start_s, market="lv2"))

    def zone(
        self,
        scheme: Scheme = GRANULAR,
        *,
        zone: str = ZONE,
        issuer: str = ISSUER,
        market: str = MARKET,
        sender: str = OPERATOR,
    ) -> Signed:
        return self.write(sender, Kind.OPEN_ZONE, OpenZone(market, zone, issuer, scheme, 0))

    def device(
        self, owner: str, device: str, terms: DeviceTerms, *, sender: str = ISSUER
    ) -> Signed:
        body = RegisterDevice(device, owner, 0)
        return self.write(sender, Kind.REGISTER_DEVICE, body, DevicePayload(terms))

    def device_readings(
        self,
        owner: str,
        device: str,
        *energies_wh: tuple[int, int],
        sender: str = "",
        version: int = 1,
        first_s: int = SLOT,
    ) -> Signed:
        """Sign a device's (import, export) readings of consecutive slots."""
        body = ReportDevice(MARKET, first_s, owner, device)
        readings = [SlotReading(Quality.MEASURED, *pair) for pair in energies_wh]
        return self.write(
            sender or f"{owner}.meter", Kind.DEVICE_READINGS, body, BatchPayload(version, readings)
        )

    def issue(
        self,
        energy_wh: int,
        *devices: str,
        day: str = DAY,
        zone: str = ZONE,
        sender: str = ISSUER,
    ) -> Signed:
        body = IssueCertificates(zone, day, 0)
        payload = IssuePayload(list(devices), energy_wh)
        return self.write(sender, Kind.ISSUE_CERTIFICATES, body, payload)

    def transfer(
        self, sender: str, receiver: str, counts: Sequence[int] = (), *, day: str = DAY
    ) -> Signed:
        payload = TransferPayload(receiver, [Pick(day, None, list(counts))])
        return self.write(sender, Kind.TRANSFER_CERTIFICATES, TransferCertificates(0), payload)

    def retire(
        self,
        sender: str,
        counts: Sequence[int] = (),
        *,
        day: str = DAY,
        used: Sequence[str] = (),
        storage: str | None = None,
    ) -> Signed:
        payload = RetirePayload([Pick(day, None, list(counts))], list(used), storage)
        return self.write(sender, Kind.RETIRE_CERTIFICATES, RetireCertificates(0), payload)

    def lock(self, sender: str, counts: Sequence[int] = (), *, day: str = DAY) -> Signed:
        payload = LockPayload([Pick(day, None, list(counts))])
        return self.write(sender, Kind.LOCK_CERTIFICATES, LockCertificates(0), payload)

    def free(self, sender: str, nonce: int, *, day: str = DAY) -> Signed:
        payload = FreePayload(nonce, [day])
        return self.write(sender, Kind.FREE_CERTIFICATES, FreeCertificates(0), payload)

    def book(
        self,
        sender: str,
        side: Side,
        price: int,
        quantity: int,
        *,
        good: str = GOOD,
        submitted_ms: int = 0,
    ) -> Signed:
        """Sign an order for certificates; the price is per kWh."""
        payload = GoodsOrderPayload(side, price, quantity, submitted_ms)
        return self.write(sender, Kind.GOODS_ORDER, PlaceGoodsOrder(REGISTER, good), payload)

    def take_back(self, sender: str, nonce: int, *, good: str = GOOD) -> Signed:
        return self.write(sender, Kind.GOODS_CANCEL, CancelGoodsOrder(REGISTER, good, nonce))

    def match(self, *, good: str = GOOD) -> Signed:
        return self.write(OPERATOR, Kind.GOODS_MATCHING, MatchGoods(REGISTER, good, 0))

    def premium(self, sender: str, micro_per_kwh: int, *, day: str = DAY) -> Signed:
        payload = PremiumPayload(micro_per_kwh)
        return self.write(sender, Kind.CERTIFICATE_PREMIUM, StatePremium(day), payload)

    def correct(
        self,
        owner: str,
        import_wh: int,
        export_wh: int,
        *,
        slot_s: int = SLOT,
        device: str | None = None,
        sender: str = "",
    ) -> Signed:
        """Sign a corrected reading for a final slot."""
        body = CorrectReading(MARKET, slot_s, owner, 0)
        payload = CorrectionPayload(f"{owner}.meter", device, import_wh, export_wh)
        return self.write(sender or f"{owner}.meter", Kind.CORRECT_READING, body, payload)

    def official(
        self, device: str, *slots: int, day: str = DAY, zone: str = ZONE, sender: str = ISSUER
    ) -> Signed:
        body = ReportOfficial(zone, day, 0)
        return self.write(sender, Kind.REPORT_OFFICIAL, body, OfficialPayload(device, list(slots)))

    def expire(self, *, day: str = DAY, zone: str = ZONE, sender: str = ISSUER) -> Signed:
        return self.write(sender, Kind.EXPIRE_CERTIFICATES, ExpireCertificates(zone, day, 0))

    def trade_day(self, day: str = DAY, *, first_s: int = SLOT, **net_wh: Sequence[int]) -> None:
        """Settle consecutive slots with these net readings; + is export, and the default is 0."""
        slots = len(next(iter(net_wh.values())))
        tariff = msgspec.structs.replace(TARIFF_OF_DAY, billing_day=day)
        self.open(first_s=first_s, slots=slots, prices=tariff)
        self.walk(Phase.DELIVERED, first_s=first_s, slots=slots)
        for member in ("sun", "ann", "bob"):
            seen = net_wh.get(member, [0] * slots)
            self.accept(self.batch(member, seen, sender=f"{member}.meter", first_s=first_s))
        self.walk(Phase.SETTLED, first_s=first_s, slots=slots)

    def end_day(self, *, first_s: int = SLOT, slots: int = 1) -> None:
        self.walk(Phase.FINAL, first_s=first_s, slots=slots)

    # State queries

    def held(self, owner: str, day: str = DAY) -> list[int]:
        """Return a member's certificates in each slot of a day, or [] without a holding."""
        if self.entry(holding_key(owner, day)) is None:
            return []
        bundles = self.value(holding_key(owner, day), Holding).bundles
        return [sum(counts) for counts in zip(*(bundle.counts for bundle in bundles), strict=True)]

    def own(self, owner: str) -> list[tuple[str, int]]:
        """Certificates that count for a member's score, by day of production."""
        return own_counts(Draft(self.application.state, 0), owner, ZONE)

    def use(self, owner: str, day: str = DAY) -> DailyUse:
        return self.value(use_key(owner, day), DailyUse)

    def measured(self, owner: str, day: str = DAY) -> MeasuredDay:
        return self.value(measured_key(owner, day), MeasuredDay)

    def device_of(self, owner: str, device: str) -> Device:
        return self.value(device_key(owner, device), Device)

    def sums(self, day: str = DAY, zone: str = ZONE) -> SourceSums:
        (source_sums,) = self.value(zone_day_key(zone, day), ZoneDay).sources
        return source_sums


def next_slot(places: int = 1) -> int:
    """Start of a slot after the first one."""
    return SLOT + places * LENGTH_S
